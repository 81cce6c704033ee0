"""The shares that the owner has given and those that the owner keeps, and their drills.

A person splits their secret key into a *set* of *shares*, and sends one to each *keeper*, a friend.
Enough of them give the key back. A *drill* asks a keeper whether they can still open their share.
The keeper's peer answers by itself with a *proof*, which does not reveal the share. Each of the
three is a private message to one reader, here called a *letter* (``share_messages.py``).

This peer has both roles. For its owner's shares, it reports the keepers' states and starts drills.
As a keeper, it answers drills in the background (``answering``). In that role, a variable ``owner``
is the other person, whose key was split.

All of it is read from private messages, so it returns with the feeds after a restore. The index
``private_shares`` finds them, and names feeds by their *marks*, short integers. Only the newest few
messages of people whom the owner follows or followed are ever decrypted here.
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
"""How many of one person's newest shares are used: one for each set that they have given.

New shares do not cancel earlier ones, so the answer to a request for shares carries them all.
"""
DRILL_PAUSE_S: Final = 3 * 86_400
"""The least time between two drills of a share, which keeps them within the limit on proofs."""
PROOFS_PER_WEEK_MAX: Final = 3
"""The most proofs for one person in a week. Each stays in the own feed for good."""
RETRY_S: Final = 60.0
"""The pause before a proof is tried again, while it cannot be published."""

STATES: Final = {
    "unchecked": N_("Not checked yet"),
    "asked": N_("Has not answered yet"),
    "confirmed": N_("Has the share"),
    "failed": N_("Could not show that they have the share"),
    "moved": N_("Seems to have moved to a new identity. Give new shares."),
    "blocked": N_("One of you blocks the other. Give new shares."),
}
"""The text for each ``KeeperState``."""


class _Letter[Content: (Share, Drill, Proof)](msgspec.Struct, frozen=True):
    """A decrypted share, drill or proof, with its message."""

    stored: Stored
    content: Content

    @property
    def at_s(self) -> float:
        """When it was written, as a Unix time: its claimed date, unless it arrived earlier.

        The time of arrival alone would not do, since it is much later after a restore.
        """
        return max(0, min(decode_row(self.stored).timestamp, self.stored.received_ms)) / 1000


def _newest_letters[Content: (Share, Drill, Proof)](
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
    return sorted(letters, key=lambda letter: -letter.stored.sequence)


def _share_senders(peer: Peer, feeds: Iterable[FeedId]) -> list[FeedId]:
    """Return the feeds among ``feeds`` that have sent a share."""
    rows = peer.private.views.read(
        "SELECT value FROM json_each(?)"
        " WHERE EXISTS (SELECT 1 FROM private_shares WHERE type = ? AND author = value)",
        (as_marks([*feeds]), SHARE),
    )
    return sorted(feeds_marked(peer, (mark for (mark,) in rows)))


def _seemingly_moved(peer: Peer, feeds: list[FeedId]) -> set[FeedId]:
    """Return the feeds with a successor that is credible, and that the owner has not dismissed.

    That is one whom the owner has accepted, whose claim the old key has signed, or who ``is_near``:
    followed by the owner, or followed or accepted by somebody else whom the owner follows.
    """
    network = network_of(peer, peer.id)
    return {feed for feed in feeds if feed in network.successors} | {
        succession.old
        for succession in successions(peer, network, feeds)
        for claim in succession.claims
        if claim.state != "dismissed" and (claim.is_signed or claim.is_near)
    }


async def read_shares(context: Context, peer: Peer) -> Shares:
    """Return the state of all shares."""
    await peer.folded()
    await peer.private.folded(SharesView.name)
    own_id = peer.id
    graph = context.shell.core.graph
    # For each feed: the owner's relation to it, and its relation to the owner.
    edges = {feed: (value, graph.value(feed, own_id)) for feed, value in peer.relations().items()}
    for feed in peer.private.own_ids:
        edges.pop(feed, None)
    blocked = {feed for feed, relations in edges.items() if BLOCK in relations}
    given = await asyncio.to_thread(_given_shares, peer, [*edges], blocked)
    # The share of somebody whom the owner has unfollowed is still kept, unlike after a block.
    unblocked = [feed for feed, (own_relation, _) in edges.items() if own_relation != BLOCK]
    owners = await asyncio.to_thread(_share_senders, peer, unblocked)
    moved = await asyncio.to_thread(_seemingly_moved, peer, owners)
    faces = await peer.faces(owners)
    kept = [
        KeptShares(owner, faces[owner].public_name or "", boxes, owner in moved)
        for owner in owners
        if (boxes := await asyncio.to_thread(_kept_boxes, peer, owner))
    ]
    mutual_follows = [feed for feed, relations in edges.items() if relations == (FOLLOW, FOLLOW)]
    # A friend's old key must get no share, since a thief may have it. The command publishes shares
    # raw, which bypasses the usual refusal to write to such a key.
    old_keys = await asyncio.to_thread(moved_among, peer, mutual_follows)
    friends = [feed for feed in mutual_follows if feed not in old_keys]
    return Shares(
        given=given,
        kept=kept,
        friends=friends,
        name=faces[own_id].public_name or "",
        earlier_keys=context.store.local.setting(earlier_keys.SETTING),
    )


def _kept_boxes(peer: Peer, owner: FeedId) -> list[str]:
    """Return the sealed shares that ``owner`` gave to the present identity or an earlier one."""
    shares_by_id = (
        _newest_letters(peer, Share, owner, own_id, SETS_MAX) for own_id in peer.private.own_ids
    )
    return [share.content.box for shares in shares_by_id for share in shares][:SETS_MAX]


def _given_shares(peer: Peer, feeds: list[FeedId], blocked: set[FeedId]) -> GivenShares | None:
    """Return the newest set that the owner has given to any of ``feeds``; None without one.

    ``blocked`` has the feeds with a block in either direction.
    """
    rows = peer.private.views.read(
        "SELECT DISTINCT reader FROM private_shares WHERE type = ? AND author = ?",
        (SHARE, feed_mark(peer.id)),
    )
    readers = [feed for feed in feeds if (feed_mark(feed),) in rows]
    shares = {
        feed: share for feed in readers for share in _newest_letters(peer, Share, peer.id, feed)
    }
    if not shares:
        return None
    newest_share = max(shares.values(), key=lambda share: share.stored.sequence)
    lost_states: dict[FeedId, KeeperState] = dict.fromkeys(blocked, "blocked")
    lost_states |= dict.fromkeys(_seemingly_moved(peer, readers), "moved")
    keepers = [
        _keeper_status(peer, feed, share, lost_states.get(feed))
        for feed, share in sorted(shares.items(), key=lambda item: item[1].stored.sequence)
        if share.content.set == newest_share.content.set
    ]
    confirmed = sum(keeper.state == "confirmed" for keeper in keepers)
    return GivenShares(newest_share.content.threshold, newest_share.at_s, keepers, confirmed)


def _keeper_status(
    peer: Peer, feed: FeedId, share: _Letter[Share], lost_state: KeeperState | None
) -> Keeper:
    """Return the state of one keeper, from their newest proof and the owner's newest drill.

    ``lost_state`` is "moved" or "blocked" if the keeper cannot be counted on, whatever they have
    answered. Such a keeper is not asked again.
    """
    state: KeeperState = "unchecked"
    proof = next(iter(_newest_letters(peer, Proof, feed, peer.id)), None)
    answered_at = proof.at_s if proof and proof.content.fits(share.content) else None
    share_id = share.stored.key
    is_due = True
    drill = next(iter(_newest_letters(peer, Drill, peer.id, feed)), None)
    # A drill of an earlier share says nothing about this one.
    if drill is not None and drill.content.share == share_id:
        if proof is None or proof.content.drill != drill.stored.key:
            state = "asked"
            is_due = False  # the question stays open, so asking again adds nothing
        else:
            state = "failed" if answered_at is None else "confirmed"
            is_due = time.time() >= drill.at_s + DRILL_PAUSE_S
    return Keeper(
        id=feed,
        share=share_id,
        state=lost_state or state,
        answered_at=answered_at,
        is_due=is_due and not lost_state,
    )


async def start_drill(context: Context, peer: Peer) -> list[FeedId]:
    """Send a drill to the keepers who are due, and return their ids. Raises ApiError."""
    async with context.lock("drill"):
        if (given := (await read_shares(context, peer)).given) is None:
            raise ApiError("not-found", N_("You have not given any shares."))
        due = [keeper for keeper in given.keepers if keeper.is_due]
        if due:
            await peer.publish(
                [encode_letter(Drill(keeper.share), peer.id, keeper.id) for keeper in due]
            )
    return [keeper.id for keeper in due]


async def answer_drills(context: Context, peer: Peer) -> bool:
    """Answer the newest drill of each followed owner; return False if something must wait."""
    async with context.lock("proofs"):
        with suppress(ApiError), store_errors():  # publishing waits, or the disk is full
            last_no = peer.log.last_no
            await peer.private.folded(SharesView.name)
            if not peer.private.views.shows(SharesView.name, last_no):
                return False  # the index may lack own proofs, which would be published again
            proofs, is_complete = await _read_due_proofs(context, peer)
            if proofs:
                await peer.publish(proofs)
            return is_complete
    return False


async def drill_duties(service: Service) -> list[Duty]:
    """Return a duty if a proof is due: something that the peer would publish by itself.

    After a restore, duties are listed for the owner, and wait until they confirm.
    """
    peer = service.peer_for("")
    await peer.private.folded(SharesView.name)
    proofs, _ = await _read_due_proofs(service.context, peer)
    sentence = N_("Tell a friend that you still keep a share of their key")
    return [Duty(sentence, "/recovery/shares#kept")] if proofs else []


async def _read_due_proofs(context: Context, peer: Peer) -> tuple[list[JsonValue], bool]:
    follows = [feed for feed, value in peer.relations().items() if value == FOLLOW]
    return await asyncio.to_thread(_due_proofs, context.keyring, peer, follows)


def _due_proofs(
    keyring: Keyring, peer: Peer, follows: list[FeedId]
) -> tuple[list[JsonValue], bool]:
    """Return the contents of the proofs to publish, and whether the weekly limit held none back.

    A drill gets no answer if its share is not among the newest ``SETS_MAX``, or does not open.
    """
    proofs = []
    is_complete = True
    for owner in _share_senders(peer, follows):
        for drill in _newest_letters(peer, Drill, owner, peer.id):
            own_proofs = _newest_letters(peer, Proof, peer.id, owner, PROOFS_PER_WEEK_MAX)
            if any(proof.content.drill == drill.stored.key for proof in own_proofs):
                continue
            recent_count = sum(proof.at_s > time.time() - 7 * 86_400 for proof in own_proofs)
            if recent_count == PROOFS_PER_WEEK_MAX:
                is_complete = False
                continue
            proofs += [
                encode_letter(prove(clear, drill.stored.key), peer.id, owner)
                for share in _newest_letters(peer, Share, owner, peer.id, SETS_MAX)
                if share.stored.key == drill.content.share
                and (clear := open_share(keyring, owner, share.content.box))
            ]
    return proofs, is_complete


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
        # Taken before reading, so that a message that arrives meanwhile ends the wait below.
        growth = peer.growth()
        if not peer.private.views.shows(SharesView.name, peer.log.last_no):
            continue  # waiting for the view would have it indexed before more urgent ones
        is_done = await answer_drills(context, peer)
        await wait_at_most(None if is_done else RETRY_S, growth.wait())


async def share_items(peer: Peer, _now_ms: float) -> list[ActivityItem]:
    """Return an item for Activity about each followed person whose share the owner keeps."""

    def read() -> list[ActivityItem]:
        # The placeholder is kept: Activity fills in the name of the item's author.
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
            for owner in _share_senders(peer, network_of(peer, peer.id).follows)
            for share in _newest_letters(peer, Share, owner, peer.id)
        ]

    await peer.private.folded(SharesView.name)
    return await asyncio.to_thread(read)
