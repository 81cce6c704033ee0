"""The shares that the owner has given and those that the owner keeps, and their drills.

All of it is read from private messages, so it returns with the feeds after a restore. Only the
newest few messages of people whom the owner follows or followed are ever decrypted here.
"""

import asyncio
import time
from collections.abc import AsyncIterator, Iterable
from contextlib import asynccontextmanager, suppress
from typing import Final

import msgspec

from lichen.features.recovery.api.shares import GivenShares, Keeper, KeeperState, KeptShares, Shares
from lichen.features.recovery.share_messages import (
    Drill,
    Proof,
    Share,
    encode_letter,
    open_share,
    prove,
)
from lichen.features.recovery.view import SHARE, SharesView
from lichen.feed.canonical import JsonValue
from lichen.feed.marks import feed_mark
from lichen.feed.message import FeedId
from lichen.gossip.exchange.replication import BLOCK, FOLLOW
from lichen.node.errors import ApiError, store_errors
from lichen.node.interface.hooks import ActivityItem, Duty
from lichen.node.interface.peer import Peer
from lichen.node.interface.readers import moved_among
from lichen.node.recovery import earlier_keys
from lichen.node.runtime.context import Context
from lichen.node.runtime.keyring import Keyring
from lichen.node.runtime.service import Service
from lichen.node.tasks import wait_at_most
from lichen.people.moves import successions
from lichen.people.network import as_marks, feeds_marked, network_of
from lichen.store.log import Stored
from lichen.store.views.rows import decode_row
from lichen.words import N_

SETS_MAX: Final = 4
"""The newest shares of one person that are used. An answer carries them all."""
DRILL_PAUSE_S: Final = 3 * 86_400
"""The least time between two drills of a share, which keeps them within the limit on proofs."""
PROOFS_PER_WEEK_MAX: Final = 3
"""Automatic answers to one person. Each stays in the own feed for good."""
RETRY_S: Final = 60.0
"""How often an answer is tried again while it cannot be published."""

STATES: Final = {
    "unchecked": N_("Not checked yet"),
    "asked": N_("Has not answered yet"),
    "confirmed": N_("Has the share"),
    "failed": N_("Could not show that they have the share"),
    "moved": N_("Seems to have moved to a new identity. Give new shares."),
    "blocked": N_("One of you blocks the other. Give new shares."),
}


class _Letter[Content: (Share, Drill, Proof)](msgspec.Struct, frozen=True):
    stored: Stored
    content: Content

    @property
    def at_s(self) -> float:
        """When it was written. After a restore, the time of receipt is much later."""
        return max(0, min(decode_row(self.stored).timestamp, self.stored.received_ms)) / 1000


def _newest[Content: (Share, Drill, Proof)](
    peer: Peer, kind: type[Content], author: FeedId, reader: FeedId, count: int = 1
) -> list[_Letter[Content]]:
    """Return the well-formed ones among the newest messages of a kind, newest first."""
    rows = peer.private.views.read(
        "SELECT received_no FROM private_shares WHERE type = ? AND author = ? AND reader = ?"
        " ORDER BY sequence DESC LIMIT ?",
        (str(kind.__struct_config__.tag), feed_mark(author), feed_mark(reader), count),
    )
    letters = []
    for stored in peer.log.at_numbers([int(str(number)) for (number,) in rows]):
        if opened := peer.private.get(stored.key):
            with suppress(msgspec.ValidationError):
                letters.append(_Letter(stored, msgspec.convert(opened.content, kind)))
    return sorted(letters, key=lambda each: -each.stored.sequence)


def _owners(peer: Peer, feeds: Iterable[FeedId]) -> list[FeedId]:
    """Return the feeds among ``feeds`` that have sent a share."""
    rows = peer.private.views.read(
        "SELECT value FROM json_each(?)"
        " WHERE EXISTS (SELECT 1 FROM private_shares WHERE type = ? AND author = value)",
        (as_marks([*feeds]), SHARE),
    )
    return sorted(feeds_marked(peer, (mark for (mark,) in rows)))


def _moved(peer: Peer, feeds: list[FeedId]) -> set[FeedId]:
    """Return the feeds with a successor that is credible, and that the owner has not dismissed."""
    network = network_of(peer, peer.id)
    return {feed for feed in feeds if feed in network.successors} | {
        each.old
        for each in successions(peer, network, feeds)
        for claim in each.claims
        if claim.state != "dismissed" and (claim.is_signed or claim.is_near)
    }


async def read_shares(context: Context, peer: Peer) -> Shares:
    """Return the state of all shares."""
    await peer.folded()
    await peer.private.folded(SharesView.name)
    own = peer.id
    graph = context.shell.core.graph
    edges = {feed: (value, graph.value(feed, own)) for feed, value in peer.relations().items()}
    for feed in peer.private.own_ids:
        edges.pop(feed, None)
    blocked = {feed for feed, values in edges.items() if BLOCK in values}
    given = await asyncio.to_thread(_given, peer, [*edges], blocked)
    known = [feed for feed, values in edges.items() if values[0] != BLOCK]
    owners = await asyncio.to_thread(_owners, peer, known)
    moved = await asyncio.to_thread(_moved, peer, owners)
    faces = await peer.faces(owners)
    kept = [
        KeptShares(owner, faces[owner].public_name or "", boxes, owner in moved)
        for owner in owners
        if (boxes := await asyncio.to_thread(_boxes, peer, owner))
    ]
    mutual = [feed for feed, values in edges.items() if values == (FOLLOW, FOLLOW)]
    # The command publishes its shares raw, so the check of readers does not see them.
    old_keys = await asyncio.to_thread(moved_among, peer, mutual)
    friends = [feed for feed in mutual if feed not in old_keys]
    return Shares(
        given=given,
        kept=kept,
        friends=friends,
        name=faces[own].public_name or "",
        earlier_keys=context.store.local.setting(earlier_keys.SETTING),
    )


def _boxes(peer: Peer, owner: FeedId) -> list[str]:
    found = (_newest(peer, Share, owner, own, SETS_MAX) for own in peer.private.own_ids)
    return [share.content.box for shares in found for share in shares][:SETS_MAX]


def _given(peer: Peer, feeds: list[FeedId], blocked: set[FeedId]) -> GivenShares | None:
    rows = peer.private.views.read(
        "SELECT DISTINCT reader FROM private_shares WHERE type = ? AND author = ?",
        (SHARE, feed_mark(peer.id)),
    )
    readers = [feed for feed in feeds if (feed_mark(feed),) in rows]
    shares = {feed: each for feed in readers for each in _newest(peer, Share, peer.id, feed)}
    if not shares:
        return None
    last = max(shares.values(), key=lambda each: each.stored.sequence)
    gone: dict[FeedId, KeeperState] = dict.fromkeys(blocked, "blocked")
    gone |= dict.fromkeys(_moved(peer, readers), "moved")
    keepers = [
        _keeper(peer, feed, share, gone.get(feed))
        for feed, share in sorted(shares.items(), key=lambda item: item[1].stored.sequence)
        if share.content.set == last.content.set
    ]
    confirmed = sum(each.state == "confirmed" for each in keepers)
    return GivenShares(last.content.threshold, last.at_s, keepers, confirmed)


def _keeper(peer: Peer, feed: FeedId, share: _Letter[Share], gone: KeeperState | None) -> Keeper:
    state: KeeperState = "unchecked"
    proof = next(iter(_newest(peer, Proof, feed, peer.id)), None)
    answered_at = proof.at_s if proof and proof.content.fits(share.content) else None
    key = share.stored.key
    is_due = True
    for drill in _newest(peer, Drill, peer.id, feed):
        if drill.content.share != key:
            continue
        if proof is None or proof.content.drill != drill.stored.key:
            state = "asked"
            is_due = False  # the question stays open, so asking again adds nothing
        else:
            state = "failed" if answered_at is None else "confirmed"
            is_due = time.time() >= drill.at_s + DRILL_PAUSE_S
    return Keeper(feed, key, gone or state, answered_at, is_due and not gone)


async def start_drill(context: Context, peer: Peer) -> list[FeedId]:
    """Ask the keepers who are due, and return them. Raises ApiError."""
    async with context.lock("drill"):
        if (given := (await read_shares(context, peer)).given) is None:
            raise ApiError("not-found", N_("You have not given any shares."))
        due = [each for each in given.keepers if each.is_due]
        if due:
            await peer.publish([encode_letter(Drill(each.share), peer.id, each.id) for each in due])
    return [each.id for each in due]


async def answer_drills(context: Context, peer: Peer) -> bool:
    """Answer the newest drill of each followed owner; return False if something must wait."""
    async with context.lock("proofs"):
        with suppress(ApiError), store_errors():  # publishing waits, or the disk is full
            last_no = peer.log.last_no
            await peer.private.folded(SharesView.name)
            if not peer.private.views.shows(SharesView.name, last_no):
                return False  # the own earlier answers may be missing
            proofs, is_all = await _read_due(context, peer)
            if proofs:
                await peer.publish(proofs)
            return is_all
    return False


async def drill_duties(service: Service) -> list[Duty]:
    """Return a duty if any drill is unanswered."""
    peer = service.peer_for("")
    await peer.private.folded(SharesView.name)
    proofs, _ = await _read_due(service.context, peer)
    sentence = N_("Tell a friend that you still keep a share of their key")
    return [Duty(sentence, "/recovery/shares#kept")] if proofs else []


async def _read_due(context: Context, peer: Peer) -> tuple[list[JsonValue], bool]:
    follows = [feed for feed, value in peer.relations().items() if value == FOLLOW]
    return await asyncio.to_thread(_due_proofs, context.keyring, peer, follows)


def _due_proofs(keys: Keyring, peer: Peer, follows: list[FeedId]) -> tuple[list[JsonValue], bool]:
    proofs = []
    is_all = True
    for owner in _owners(peer, follows):
        for drill in _newest(peer, Drill, owner, peer.id):
            earlier = _newest(peer, Proof, peer.id, owner, PROOFS_PER_WEEK_MAX)
            if any(each.content.drill == drill.stored.key for each in earlier):
                continue
            if sum(each.at_s > time.time() - 7 * 86_400 for each in earlier) == PROOFS_PER_WEEK_MAX:
                is_all = False
                continue
            proofs += [
                encode_letter(prove(clear, drill.stored.key), peer.id, owner)
                for share in _newest(peer, Share, owner, peer.id, SETS_MAX)
                if share.stored.key == drill.content.share
                and (clear := open_share(keys, owner, share.content.box))
            ]
    return proofs, is_all


@asynccontextmanager
async def answering(service: Service) -> AsyncIterator[None]:
    """During the block, answer drills whenever the log has grown, at most once a second."""
    async with asyncio.TaskGroup() as tasks:
        task = tasks.create_task(_keep_answering(service.context, service.peer_for("")))
        yield
        task.cancel()


async def _keep_answering(context: Context, peer: Peer) -> None:
    while True:
        await asyncio.sleep(1)
        growth = peer.growth()
        if not peer.private.views.shows(SharesView.name, peer.log.last_no):
            continue  # waiting for the view would have it folded before more urgent ones
        await wait_at_most(None if await answer_drills(context, peer) else RETRY_S, growth.wait())


async def share_items(peer: Peer, _now_ms: float) -> list[ActivityItem]:
    """Return an item for Activity about each followed person whose share the owner keeps."""

    def read() -> list[ActivityItem]:
        sentence = N_("{name} gave you a share of their key to keep", name="{name}")
        return [
            ActivityItem(
                id=f"share {owner}",
                message=share.stored.key,
                author=owner,
                sentence=sentence,
                text="",
                path="/recovery/shares#kept",
                at_ms=share.stored.received_ms,
                is_private=True,
            )
            for owner in _owners(peer, network_of(peer, peer.id).follows)
            for share in _newest(peer, Share, owner, peer.id)
        ]

    await peer.private.folded(SharesView.name)
    return await asyncio.to_thread(read)
