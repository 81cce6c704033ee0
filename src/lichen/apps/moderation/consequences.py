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
    shared = [each for each in joined if feed in each.members]
    lost = [each for each in joined if feed in _stewards(each)]
    abandoned = (each for each in lost if each.steward == own)
    stranded = {member: None for each in abandoned for member in each.remaining()}
    has_host = any(is_host_in(each, one) for each in shared for one in (own, feed))
    return BlockPreview(
        is_blocked=peer.relation(feed) == BLOCKS,
        is_own_host=feed == peer.host,
        shared=_named(shared),
        stewarded=_named(each for each in shared if each.steward == own),
        handed_over=_named(e for e in shared if e.steward != own and own in _stewards(e)),
        cut_off=cut_off_by_block(peer, feed),
        cuts_off_later=has_host and peer.hosts().get(feed) != own,
        lost=_named(lost),
        stranded=[member for member in stranded if member not in (own, feed)],
    )


def _stewards(circle: Circle) -> set[FeedId]:
    return {circle.founder, *(each.state.steward for each in circle.minutes)}


def _named(circles: Iterable[Circle]) -> list[CircleName]:
    return [CircleName(each.id, clean_line(each.name, NAME_CHARACTERS_MAX)) for each in circles]
