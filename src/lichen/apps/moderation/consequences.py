"""What a public block, or the removal of a feed, does to the owner's circles and to others."""

from collections.abc import Iterable

from lichen.appkit.blocks import cut_off_by_block
from lichen.appkit.hosts import is_host_in
from lichen.apps.moderation.api import BlockPreview, CircleName
from lichen.feed.circles import NAME_CHARACTERS_MAX
from lichen.feed.message import FeedId
from lichen.sdk import BLOCKS, Circle, Peer, clean_line


def preview_block(peer: Peer, feed: FeedId) -> BlockPreview:
    """Return the circles and people that depend on the owner and somebody else. Blocking."""
    own = peer.id
    joined = peer.circles.joined()
    current = [each for each in joined if _holds(peer, each)]
    shared = [each for each in current if feed in each.members or _is_awaited(peer, each, feed)]
    lost = [each for each in joined if feed in _stewards(each)]
    abandoned = (each for each in lost if each.steward == own and _holds(peer, each))
    stranded = {member: None for each in abandoned for member in each.remaining()}
    has_host = any(is_host_in(each, one) for each in shared for one in (own, feed))
    return BlockPreview(
        is_blocked=peer.relation(feed) == BLOCKS,
        is_own_host=feed == peer.host,
        shared=_named(shared),
        stewarded=_named(e for e in shared if e.steward == own and feed in e.members),
        handed_over=_named(e for e in shared if e.steward != own and own in _stewards(e)),
        cut_off=cut_off_by_block(peer, feed),
        cuts_off_later=has_host and peer.hosts().get(feed) != own,
        lost=_named(lost),
        stranded=[member for member in stranded if member not in (own, feed)],
        as_steward=_named(each for each in shared if each.steward == feed),
        as_deputy=_named(each for each in shared if each.deputy == feed),
    )


def _holds(peer: Peer, circle: Circle) -> bool:
    """Return whether a circle is neither continued by a deputy nor an undone continuation."""
    return not peer.circles.is_continued(circle) and peer.circles.reverted_to(circle) is None


def _is_awaited(peer: Peer, circle: Circle, feed: FeedId) -> bool:
    """Return whether somebody has yet to follow from the circle that this one continues."""
    old = peer.circles.get(circle.continues) if circle.continues else None
    return old is not None and feed in old.remaining() and feed not in circle.ever_members


def _stewards(circle: Circle) -> set[FeedId]:
    return {circle.founder, *(each.state.steward for each in circle.minutes)}


def _named(circles: Iterable[Circle]) -> list[CircleName]:
    return [CircleName(each.id, clean_line(each.name, NAME_CHARACTERS_MAX)) for each in circles]
