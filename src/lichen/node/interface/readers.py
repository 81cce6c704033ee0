"""The one check of who will read. A thief may have a key whose move the owner has accepted.

    an invitation or admission that gives it a group's key   refused
    anything else for a group that it can read               warned
    a deletion or a reaction                                 warned
    what the app's ``purpose_of`` calls a continuation       warned
    anything else that is sealed for it                      refused

So an app that declares nothing cannot write to an old key. What exists already only warns: its
other members still depend on it. ``anyway`` turns a refusal into a warning. Duties are not checked,
since nobody is there to answer. ``node/old_keys.py`` connects the check to sealing.

A key that a circle has declared stolen only warns, since that is no more than a steward's word.
"""

import asyncio
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Protocol

from lichen.feed.boxes.texts import read_recps
from lichen.feed.canonical import JsonValue
from lichen.feed.circles import CIRCLE, Circle, feeds_in
from lichen.feed.formats.publishable import group_of
from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id, is_msg_id
from lichen.feed.revisions import DELETIONS
from lichen.feed.stolen_keys import stolen_in
from lichen.feed.votes import VOTE
from lichen.node.errors import ApiError
from lichen.node.interface.circles import Circles
from lichen.node.old_keys import ANYWAY, OLD_READERS, Purpose, has_moved
from lichen.node.private.facts import FactsView
from lichen.node.private.groups import Groups
from lichen.node.private.messages import PrivateMessages
from lichen.node.runtime.automatic import is_automatic
from lichen.people.network import network_of
from lichen.people.records import Records
from lichen.words import N_, Phrase

Moves = dict[FeedId, FeedId]
"""Old keys, each with the person's newest."""


class _Peer(Records, Protocol):
    _app: str
    _as_given: bool

    @property
    def id(self) -> FeedId: ...
    @property
    def private(self) -> PrivateMessages: ...
    @property
    def groups(self) -> Groups: ...
    @property
    def circles(self) -> Circles: ...

    def _purpose_of(self, content: Mapping[str, JsonValue]) -> Purpose | None: ...


def moved_among(peer: _Peer, feeds: Collection[FeedId]) -> Moves:
    """Map those feeds whose move the owner has accepted to their new ids, unless moves loop."""
    network = network_of(peer, peer.id)
    latest = {feed: network.latest(feed) for feed in feeds if feed in network.successors}
    return {old: new for old, new in latest.items() if new not in network.successors}


def _stolen_keys(peer: _Peer) -> Moves:
    """Map the keys that the owner's circles have declared stolen to the newest. Thread-safe.

    One whose place is not taken yet maps to itself.
    """
    return {old: each.newest_key(old) for each in peer.circles.joined() for old in stolen_in(each)}


def stolen_readers(peer: _Peer, refs: Iterable[str]) -> Moves:
    """Return the stolen keys among feeds, and among the readers of groups. Thread-safe."""
    stolen = _stolen_keys(peer)
    readers = {feed for ref in refs for feed in _readers_of(peer, ref)} if stolen else set()
    return {old: stolen[old] for old in sorted(readers.intersection(stolen) - {peer.id})}


def old_readers(peer: _Peer, refs: Iterable[str]) -> Moves:
    """Return the old keys among feeds, and among the readers of groups and messages. Thread-safe.

    The owner's earlier keys are left out: ``Groups`` has a stricter rule for them.
    """
    if not network_of(peer, peer.id).successors:
        return {}
    readers = {feed for ref in refs for feed in _readers_of(peer, ref)}
    return moved_among(peer, sorted(readers.difference(peer.private.own_ids)))


def _readers_of(peer: _Peer, ref: str) -> Sequence[FeedId]:
    if is_feed_id(ref):
        return [ref]
    if is_msg_id(ref) and (opened := peer.private.get(ref)):
        return _readers_of(peer, opened.group) if opened.group else opened.recps
    group = peer.groups.get(ref)
    return group.readers if group else ()


def circles_to_remove_from(peer: _Peer, old: FeedId) -> list[Circle]:
    """Return the circles that a key can read, and whose steward the owner is. Thread-safe."""
    return [
        circle
        for circle in peer.circles.joined()
        if circle.steward == peer.id and old not in circle.removals.excluded
        if circle.group and old in _readers_of(peer, circle.group)
        if peer.groups.keys.status(circle.group).circle == circle.id  # no other can change the key
        if not peer.circles.is_continued(circle)
    ]


class OldKeyError(ApiError):
    """Something would be sealed for the old keys in ``moves``."""

    def __init__(self, moves: Moves, purpose: Purpose, *, is_form: bool) -> None:
        texts = _form_texts(purpose) if is_form else _call_texts(moves, purpose)
        super().__init__("refused", *texts)
        self.moves = moves
        self.purpose = purpose


def _form_texts(purpose: Purpose) -> tuple[Phrase, Phrase]:
    hint = N_("Leave out the note.") if purpose == "note" else N_("Choose the new identity.")
    return N_("This would go to the old identity of somebody who has moved."), hint


def _call_texts(moves: Moves, purpose: Purpose) -> tuple[Phrase, Phrase]:
    old, new = next(iter(moves.items()))
    hint = N_("Start again with this id instead: {id}", id=new)
    if purpose == "note":
        hint = N_("Leave out the note, and send it to this id instead: {id}", id=new)
    flag = N_("To let the old key read it all the same, add: --anyway")
    return has_moved(old), Phrase("{hint}\n{flag}", {"hint": hint, "flag": flag})


class ReaderCheck:
    """The check for one call or form of the app that has ``peer``."""

    def __init__(self, peer: _Peer, *, anyway: bool, is_form: bool = False) -> None:
        self._peer = peer
        self._anyway = anyway
        self._is_form = is_form
        self.is_running = False
        self.warned: Moves = {}
        """The old keys that can read what was let through."""
        self.refusal: OldKeyError | None = None
        """Kept here, because a page may catch the error."""

    @classmethod
    def for_call(cls, peer: _Peer, args: Sequence[JsonValue]) -> ReaderCheck:
        """Return the check for a call. Every method takes ``anyway`` without declaring it."""
        return cls(peer, anyway=any(isinstance(a, dict) and a.get(ANYWAY) == 1 for a in args))

    def applies_to(self, author: FeedId) -> bool:
        """Return whether it covers what the running task signs. A host runs several authors."""
        is_own = self.is_running and author == self._peer.id
        return is_own and self.is_needed and not is_automatic()

    @property
    def is_needed(self) -> bool:
        """Whether Lichen composes the contents. Raw methods get the peer that has no app."""
        return not self._peer._as_given and (self._is_form or bool(self._peer._app))

    def with_warning(self, result: JsonValue) -> JsonValue:
        """Add ``OLD_READERS`` to a result that is an object, or to each object of a list."""
        if isinstance(result, list) and self.warned:
            return [self.with_warning(each) for each in result]
        if isinstance(result, dict) and self.warned:
            return {**result, OLD_READERS: {str(old): new for old, new in self.warned.items()}}
        return result

    async def readers(self, contents: Sequence[object]) -> None:
        """Check the readers of contents. Raises ApiError."""
        for content in contents:
            if not isinstance(content, dict):
                continue
            recps = content.get("recps")
            named = read_recps(recps if isinstance(recps, list) else [recps])
            people = [each for each in named if is_feed_id(each) and each != self._peer.id]
            if moves := await self._moved(people):
                self._decide(moves, self._purpose_of(content))
            if people:
                await self._warn_of_stolen(people)
            if group := group_of(content):
                await self._check_group(group, content)

    async def newcomers(self, people: Collection[FeedId]) -> None:
        """Check people with whom something begins. Raises ApiError."""
        if moves := await self._moved(people):
            self._decide(moves, "beginning")

    async def _check_group(self, group: str, content: Mapping[str, JsonValue]) -> None:
        reading = await asyncio.to_thread(old_readers, self._peer, [group])
        if content.get("type") == CIRCLE:
            # A duty sends the key to whoever the minutes admit.
            await self.newcomers([f for f in feeds_in(content.get("add")) if f not in reading])
            if "until" in content:  # removal for good is the remedy, so it needs no warning
                return
        self.warned |= reading
        await self._warn_of_stolen([group])

    async def _warn_of_stolen(self, refs: Sequence[str]) -> None:
        stolen = await asyncio.to_thread(stolen_readers, self._peer, refs)
        self.warned = {old: new for old, new in stolen.items() if new != old} | self.warned

    async def _moved(self, people: Collection[FeedId]) -> Moves:
        private = self._peer.private
        if not people or private.facts.changes() is None:
            return {}
        await private.folded(FactsView.name)
        return await asyncio.to_thread(old_readers, self._peer, people)

    def _purpose_of(self, content: Mapping[str, JsonValue]) -> Purpose:
        if content.get("type") in (*DELETIONS, VOTE):
            return "continuation"
        return self._peer._purpose_of(content) or "beginning"

    def _decide(self, moves: Moves, purpose: Purpose) -> None:
        if purpose != "continuation" and not self._anyway:
            self.refusal = OldKeyError(moves, purpose, is_form=self._is_form)
            raise self.refusal
        self.warned |= moves
