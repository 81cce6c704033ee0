"""The circles whose steward moves, and handing them over before the key changes.

A circle's *steward* keeps its *minutes*, the record of members and decisions. Only the steward's
feed can extend them, and a move to a new identity ends that feed. So ``move.py`` first lets the
owner *hand over* each circle to an *heir*, a member who becomes the steward. A hand-over is an
ordinary entry in the minutes, so it holds even if the move is interrupted afterwards. A repeated
move lists such a circle with its heir, and does not hand it over again.

Without a hand-over, the *deputy* or another member must *continue* the circle as a new one. ``old``
is the identity that the owner moves from: the peer's own, or one whose key is lost.
"""

import asyncio
from collections.abc import Mapping
from typing import TYPE_CHECKING

from msgspec.structs import replace

from lichen.api.client import OfflineClient
from lichen.appkit.heirs import obstacles_of
from lichen.features.recovery import move_texts as texts
from lichen.features.recovery.api.move import MoveCircle
from lichen.feed.circles import NAME_CHARACTERS_MAX, Circle
from lichen.feed.message import FeedId
from lichen.gossip.events import ReceiptsWanted
from lichen.node.errors import ApiError
from lichen.node.interface.circles import CIRCLES
from lichen.node.interface.peer import Peer
from lichen.node.signing.rules import CERTAIN
from lichen.node.tasks import wait_at_most
from lichen.people.network import BLOCKS
from lichen.text.lines import clean_line

if TYPE_CHECKING:
    from lichen.node.runtime.service import Service

DELIVERY_S_MAX = 5.0
"""How long to wait for connected peers to store a hand-over.

After the restart, they may refuse a connection from the new identity.
"""
POLL_S = 0.05


def may_publish(service: "Service") -> bool:
    """Return whether the own feed is neither paused, forked nor waiting for its newest messages."""
    # The reasons against signing in ``CERTAIN`` hold for any message.
    return service.gate.reason() not in CERTAIN


async def stewarded(service: "Service", old: FeedId, *, is_cut: bool) -> list[MoveCircle]:
    """Return the circles with other members whose steward is ``old``, or was until just now.

    ``is_cut`` says that the owner disowns the end of the old feed, as after a theft. The new
    identity does not decrypt the disowned messages, and a hand-over published now would be among
    them. So it cannot return to the group in which a private circle lives.
    """
    peer = service.peer_for("")
    can_sign = old == peer.id and may_publish(service)
    await peer.circles.folded()
    # ``circles.folded`` waits only briefly for messages to be indexed (folded). If the index still
    # lacks own messages, wait without a time limit, or the owner could move without being offered
    # the hand-over of a circle.
    if can_sign and not await asyncio.to_thread(peer.circles.has_feed, old):
        folded = service.store.wait_folded(CIRCLES.public.name, CIRCLES.private.name)
        await asyncio.wrap_future(folded)

    def describe(circle: Circle) -> MoveCircle:
        candidates = _candidates(peer, circle) if can_sign and circle.steward == old else []
        return MoveCircle(
            id=circle.id,
            name=clean_line(circle.name, NAME_CHARACTERS_MAX),
            deputy=circle.deputy if circle.deputy in circle.remaining() else None,
            candidates=candidates,
            heir=None if circle.steward == old else circle.steward,
            needs_new_group=is_cut and circle.group is not None,
            # A poster is a reusable link for asking to join. The peers of these members may be too
            # old to show its requests, which matters if one becomes the steward.
            without_posters=[
                feed for feed in circle.members if circle.poster and not circle.knows_posters(feed)
            ],
            obstacles=obstacles_of(peer, circle, candidates),
        )

    return await asyncio.to_thread(lambda: [*map(describe, _circles_of_steward(peer, old))])


def _circles_of_steward(peer: Peer, old: FeedId) -> list[Circle]:
    """Return the circles that would lose their steward with ``old``, or that it has handed over."""
    circles = peer.circles.joined() if old == peer.id else peer.circles.of(old)
    return [
        circle
        for circle in circles
        # If ``old`` wrote the last entry and is not the steward, that entry is its hand-over.
        if old in (circle.steward, circle.minutes[-1].statement.author)
        # Leave out a circle that a lost identity has handed to the present one.
        if circle.steward != peer.id or old == peer.id
        if any(feed != old for feed in circle.remaining())
        if not peer.circles.is_continued(circle)
    ]


def _candidates(peer: Peer, circle: Circle) -> list[FeedId]:
    """Return the members who can be chosen as the heir, the deputy first.

    The owner's own identities are left out, and so is anybody whom the hand-over might not reach
    because of a block in either direction.
    """
    relations = peer.relations()
    members = [
        feed
        for feed in circle.remaining()
        if feed not in peer.private.own_ids and circle.has_joined(feed)
        if relations.get(feed) != BLOCKS and not peer.replication.is_blocked_by(feed)
    ]
    return sorted(members, key=lambda feed: feed != circle.deputy)


async def hand_over_circles(
    service: "Service", circles: list[MoveCircle], heirs: Mapping[str, FeedId]
) -> list[MoveCircle]:
    """Publish the hand-overs that are due; return the circles after them. Raises ApiError.

    ``heirs`` has the chosen heir for each circle's id. The result offers no more candidates.
    """
    due = _due_hand_overs(circles, heirs)
    chosen = [circle for circle in circles if circle.id in due]
    # ``check_heir`` raises for an heir with an obstacle. All are checked before the first
    # hand-over, since that cannot be taken back.
    for circle in chosen:
        texts.check_heir(circle, due[circle.id])
    # Circles are an app, whose method is called by name, within this process.
    client = OfflineClient(service)
    for circle in chosen:
        try:
            await client.call("circles.handOver", {"circle": circle.id, "to": due[circle.id]})
        except ApiError as error:
            raise texts.not_moved(circle.name or circle.id, error) from error
    if due:
        await wait_at_most(DELIVERY_S_MAX, delivered(service))
    return [
        replace(circle, candidates=[], obstacles={}, heir=due.get(circle.id, circle.heir))
        for circle in circles
    ]


def _due_hand_overs(circles: list[MoveCircle], heirs: Mapping[str, FeedId]) -> dict[str, FeedId]:
    """Return by circle the heirs who are not steward yet. Raises ApiError for one not offered."""
    done = {(circle.id, circle.heir) for circle in circles}
    offered = {(circle.id, feed) for circle in circles for feed in circle.candidates}
    if not heirs.items() <= done | offered:
        raise ApiError("refused", texts.NOT_OFFERED, texts.LOOK_AGAIN)
    return {circle_id: heir for circle_id, heir in heirs.items() if (circle_id, heir) in offered}


async def delivered(service: "Service") -> None:
    """Wait until the connected peers that fetch the own feed have confirmed all of it.

    It has no time limit of its own.
    """
    shell = service.shell
    last_sequence = service.store.log.received(service.keyring.id)
    shell.deliver(ReceiptsWanted(is_urgent=True))
    while True:
        if all(
            exchange.confirmed >= last_sequence
            for exchange in shell.core.exchanges()
            if exchange.wants_own
        ):
            return
        await asyncio.sleep(POLL_S)
