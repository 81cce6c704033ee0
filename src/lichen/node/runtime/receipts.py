"""Receipts: how much of the own feed each peer has confirmed, stored in local.db.

The protocol has no acknowledgements. So the core asks each peer for the newest own message that it
claims to have, and compares the id. The result is a *receipt*: a sequence up to which that peer has
the own feed. If the peer does not answer, its claim serves as the receipt. The shell saves it here,
and pages read from it whether a message has left this computer or reached its reader.

If the own feed has forked into two *branches*, a peer that has the other one accepts no more of
this one, which is saved too. A *host* runs the peers of its members in one process, so a hosted
reader has what their host has. A *fellow* is another member of one of the owner's circles.

``Copies`` also asks a connected peer directly whether it has certain blobs (files) or messages.
"""

import asyncio
from collections.abc import Callable, Mapping, Sequence

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.gossip.calls.blobs import OFFERED_BLOBS
from lichen.gossip.calls.history import HISTORY
from lichen.gossip.exchange.replication import FOLLOW
from lichen.gossip.node import Node
from lichen.node.net.listening import peer_timeout
from lichen.node.net.relays import RefusalError, Relays
from lichen.node.runtime import limits
from lichen.store.log import Log
from lichen.store.store import Store
from lichen.wire.events import CallEnded, CallKind, ItemsReceived, MuxrpcEvent

SETTING = "receipts"
COMPARED = "receipts-compared"
"""The setting with the peers whose receipts compared ids. Earlier versions went by sequence."""
OTHER_BRANCH = "receipts-other-branch"
"""The setting with the peers that have another branch of the own feed.

Each has the length that the own feed had when that was found.
"""
PEERS_MAX = 256
"""How many receipts of strangers and distant peers are kept: twice as many as can connect.

Those of friends, fellows and group members are kept in addition.
"""


BLOBS_ASKED_MAX = 100
"""Blobs per request: the peer starts to fetch those that it lacks."""


class _Position(msgspec.Struct, frozen=True):
    """The fields of a message that say where it belongs."""

    author: str
    sequence: int


def _read_sequences(store: Store, setting: str) -> dict[str, int]:
    """Return the sequence of each peer in a setting, leaving out what is damaged."""
    saved = store.local.setting(setting)
    pairs = saved.items() if isinstance(saved, dict) else ()
    return {peer: sequence for peer, sequence in pairs if isinstance(sequence, int)}


class Copies:
    """The receipts of one peer. Reading is thread-safe."""

    __slots__ = (
        "_compared",
        "_core",
        "_held",
        "_other_branch",
        "_own",
        "_store",
        "hosts",
        "in_process",
        "on_change",
    )

    def __init__(self, store: Store, core: Node, own: FeedId) -> None:
        self._store = store
        self._core = core
        self._own = own
        held = _read_sequences(store, SETTING)
        # After a repair or restore the own feed may be shorter, and its sequences be used again.
        last = store.log.received(own)
        self._held = {peer: min(sequence, last) for peer, sequence in held.items()}
        if self._held != held:
            store.local.set_setting(SETTING, {**self._held})
        compared = store.local.setting(COMPARED)
        self._compared = {str(peer) for peer in compared} if isinstance(compared, list) else set()
        self._other_branch = _read_sequences(store, OTHER_BRANCH)
        self.on_change: Callable[[], None] = lambda: None
        """Called when it may have changed who has an own message, so that open pages update."""
        self.in_process: Mapping[FeedId, Log] = {}
        """The logs of the peers of the same host. They are read instead of receipts."""
        self.hosts: Mapping[FeedId, FeedId] = {}
        """The host of each hosted fellow."""

    def held_by(self, peer: FeedId) -> int:
        """Return the last own sequence that a peer has confirmed, or 0."""
        if (log := self.in_process.get(peer)) is not None:
            # A peer that has proof of a fork cannot be relied on to have this branch.
            return 0 if log.is_forked(self._own) else log.received(self._own)
        return self._held.get(peer, 0)

    def delivered_to(self, reader: FeedId) -> int:
        """Like ``held_by``; a reader who is hosted elsewhere has what the host has confirmed."""
        host = self.hosts.get(reader)
        held = self.held_by(reader)
        # A host in this process does not stand in for its members, whose own logs are read.
        if host is None or host in self.in_process or reader in self.in_process:
            return held
        # After a public block in either direction, the host's copy does not count for the reader.
        blocks = self._core.blocks_publicly
        is_blocked = blocks(reader, self._own) or blocks(self._own, reader)
        return held if is_blocked else max(held, self.held_by(host))

    def has_other_branch(self, reader: FeedId) -> bool:
        """Return whether a reader, or their host, is known to have another branch of the own feed.

        A peer speaks only for itself and those whom it hosts. The host's branch does not count for
        a reader who has since confirmed this one themselves.
        """
        if (log := self.in_process.get(reader)) is not None:
            return reader != self._own and log.is_forked(self._own)
        if reader in self._other_branch:
            return True
        length_then = self._other_branch.get(self.hosts.get(reader, ""))
        return length_then is not None and self.held_by(reader) < length_then

    def recall(self, peer: FeedId) -> int:
        """Like ``held_by``, for a new connection; drops a receipt that compared only sequences.

        A sequence alone would not show that the peer has another branch.
        """
        if self.held_by(peer) and peer not in self._compared:
            self.save(peer, 0)
        return self.held_by(peer)

    def count(self, sequence: int) -> int:
        """Return how many peers on other computers have an own message."""
        in_process = self.in_process
        return sum(held >= sequence and peer not in in_process for peer, held in self._held.items())

    def save(self, peer: FeedId, sequence: int) -> None:
        """Save that a peer has the own feed up to a sequence. It replaces even a higher receipt."""
        # Each dictionary is replaced instead of changed, since other threads read it.
        held = {**self._held, peer: sequence}
        if len(held) > PEERS_MAX:
            self._drop_one(held)
        self._held = held
        self._store.local.set_setting(SETTING, {**held})
        if peer not in self._compared:
            self._compared = {*self._compared, peer} & held.keys()
            self._store.local.set_setting(COMPARED, [*sorted(self._compared)])
        # A peer that has seen both branches may still confirm earlier messages of this one. So it
        # counts as being on the other branch until it confirms the length that was saved for it.
        other_branches = self._other_branch.items()
        self._set_other_branch(
            {
                other_peer: length
                for other_peer, length in other_branches
                if held.get(other_peer, length) < length
            }
        )
        self.on_change()

    def save_other_branch(self, peer: FeedId) -> None:
        """Save that a peer has another branch, until it confirms all that this one has now."""
        self.save(peer, 0)
        self._set_other_branch({**self._other_branch, peer: self._store.log.received(self._own)})

    def _set_other_branch(self, other_branch: dict[str, int]) -> None:
        if other_branch != self._other_branch:
            self._other_branch = other_branch
            self._store.local.set_setting(OTHER_BRANCH, {**other_branch} or None)

    def _drop_one(self, held: dict[str, int]) -> None:
        """Drop the lowest receipt of a stranger or, if there is none, of a friend of a friend.

        It drops none unless more than ``PEERS_MAX`` of those have one. Who receives private
        messages must not matter here: a saved receipt changes what a peer is asked, which would
        reveal to whom the owner writes.
        """
        core = self._core
        hops = self._core.hops()
        droppable = [
            peer
            for peer in map(FeedId, held)
            if core.graph.value(self._own, peer) != FOLLOW
            and not (core.is_member(peer) or core.is_fellow(peer))
        ]
        if len(droppable) > PEERS_MAX:
            # Strangers have no distance, and blocked feeds a negative one. Both sort first.
            del held[min(droppable, key=lambda peer: (hops.get(peer, -1) >= 0, held[peer]))]

    async def confirm(
        self, relays: Relays, peer: FeedId, blobs: Sequence[str], sequence: int
    ) -> bool:
        """Return whether a peer claims to have these blobs, and the own feed up to a sequence.

        The blobs are asked for through ``relays``, which makes calls on the peer's connection. The
        feed is judged by the saved receipt.
        """
        for start in range(0, len(blobs), BLOBS_ASKED_MAX):
            batch = blobs[start : start + BLOBS_ASKED_MAX]
            try:
                if await relays.ask(peer, ("blobs", "has"), [*batch]) != [True] * len(batch):
                    return False
            except RefusalError, OSError:
                return False
        return self.held_by(peer) >= sequence

    async def ask_offered(self, relays: Relays, peer: FeedId, blobs: Sequence[str]) -> set[str]:
        """Return the blobs that a peer claims to give to strangers; none if it does not say."""
        offered: set[str] = set()
        for start in range(0, len(blobs), BLOBS_ASKED_MAX):
            batch = blobs[start : start + BLOBS_ASKED_MAX]
            try:
                answers = await relays.ask(peer, OFFERED_BLOBS, [*batch])
            except RefusalError, OSError:
                break
            if isinstance(answers, list):
                pairs = zip(batch, answers, strict=False)
                offered.update(blob for blob, answer in pairs if answer is True)
        return offered

    async def confirm_message(
        self, relays: Relays, peer: FeedId, author: FeedId, sequence: int
    ) -> bool:
        """Return whether a connected peer hands out a message of any feed; False without an answer.

        The message is requested, because a peer that blocks the author may have it and withhold it.
        """
        options: JsonValue = {"id": author, "seq": sequence, "limit": 1, "keys": False}
        events: asyncio.Queue[MuxrpcEvent | None] = asyncio.Queue()
        try:
            call = relays.open(peer, HISTORY, CallKind.SOURCE, options)
        except ConnectionError:
            return False
        call.on_event = events.put_nowait
        try:
            async with peer_timeout(limits.ANSWER_S_MAX):
                answer = await events.get()
        except TimeoutError:
            return False
        finally:
            call.drop()
        if isinstance(answer, ItemsReceived):
            return any(_is_message(item, author, sequence) for item in answer.items[:1])
        # A peer that knows only EBT, the newer protocol for replication, refuses the call. But it
        # has said there how much of the feed it has.
        is_refused = isinstance(answer, CallEnded) and answer.error is not None
        sessions = (session for session in self._core.ebt_sessions() if session.peer == peer)
        return is_refused and any(session.claims.get(author, 0) >= sequence for session in sessions)


def _is_message(data: bytes, author: FeedId, sequence: int) -> bool:
    try:
        position = msgspec.json.decode(data, type=_Position)
    except msgspec.DecodeError, UnicodeError, RecursionError:
        return False
    return position == _Position(author, sequence)
