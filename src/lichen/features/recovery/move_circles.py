"""The circles whose steward moves, and handing them over before the key changes.

Only the steward's feed can extend the minutes, and a move ends that feed. A hand-over is an
ordinary entry in it, so it holds even if the move is interrupted afterwards.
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
"""How long connected peers may take to store a hand-over. They may refuse the new identity."""
POLL_S = 0.05


def may_publish(service: "Service") -> bool:
    """Return whether the own feed is neither paused, forked nor waiting for its newest messages."""
    return service.gate.reason() not in CERTAIN


async def stewarded(service: "Service", old: FeedId, *, is_cut: bool) -> list[MoveCircle]:
    """Return the circles with other members that ``old`` keeps, or has just handed over.

    ``is_cut`` says that the new identity will not decrypt the end of the old feed.
    """
    peer = service.peer_for("")
    can_sign = old == peer.id and may_publish(service)
    await peer.circles.folded()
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
            without_posters=[
                feed for feed in circle.members if circle.poster and not circle.knows_posters(feed)
            ],
            obstacles=obstacles_of(peer, circle, candidates),
        )

    return await asyncio.to_thread(lambda: [*map(describe, _kept_by(peer, old))])


def _kept_by(peer: Peer, old: FeedId) -> list[Circle]:
    circles = peer.circles.joined() if old == peer.id else peer.circles.of(old)
    return [
        circle
        for circle in circles
        if old in (circle.steward, circle.minutes[-1].statement.author)
        if circle.steward != peer.id or old == peer.id
        if any(feed != old for feed in circle.remaining())
        if not peer.circles.is_continued(circle)
    ]


def _candidates(peer: Peer, circle: Circle) -> list[FeedId]:
    """Return the members whom the entry can reach, the deputy first."""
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
    """Publish the hand-overs that are due; return the circles after them. Raises ApiError."""
    due = _due(circles, heirs)
    chosen = [each for each in circles if each.id in due]
    for each in chosen:  # all before the first, since a hand-over cannot be taken back
        texts.check_heir(each, due[each.id])
    client = OfflineClient(service)
    for each in chosen:
        try:
            await client.call("circles.handOver", {"circle": each.id, "to": due[each.id]})
        except ApiError as error:
            raise texts.not_moved(each.name or each.id, error) from error
    if due:
        await wait_at_most(DELIVERY_S_MAX, delivered(service))
    return [
        replace(each, candidates=[], obstacles={}, heir=due.get(each.id, each.heir))
        for each in circles
    ]


def _due(circles: list[MoveCircle], heirs: Mapping[str, FeedId]) -> dict[str, FeedId]:
    """Return the hand-overs that have not happened. Raises ApiError if one is not offered."""
    done = {(each.id, each.heir) for each in circles}
    offered = {(each.id, feed) for each in circles for feed in each.candidates}
    if not heirs.items() <= done | offered:
        raise ApiError("refused", texts.NOT_OFFERED, texts.LOOK_AGAIN)
    return {circle: heir for circle, heir in heirs.items() if (circle, heir) in offered}


async def delivered(service: "Service") -> None:
    """Wait until the connected peers that fetch the own feed have all of it."""
    shell = service.shell
    last = service.store.log.received(service.keyring.id)
    shell.deliver(ReceiptsWanted(is_urgent=True))
    while True:
        if all(each.confirmed >= last for each in shell.core.exchanges() if each.wants_own):
            return
        await asyncio.sleep(POLL_S)
