"""What a public block, or the removal of a feed, does to the owner's circles and to others."""

from collections.abc import Iterable

from lichen.appkit.blocks import cut_off_by_block
from lichen.appkit.hosts import is_host_in
from lichen.apps.moderation.api import BlockPreview, CircleName
from lichen.feed.circles import NAME_CHARACTERS_MAX
from lichen.feed.communities import Community
from lichen.feed.message import FeedId
from lichen.sdk import BLOCKS, Circle, Peer, clean_line


def preview_block(peer: Peer, feed: FeedId) -> BlockPreview:
    """Return the circles and people that depend on the owner and somebody else. Blocking."""
    own = peer.id
    joined = peer.circles.joined()
    communities = map(peer.circles.community, peer.circles.current())
    current = [community for community in communities if community.latest.has_joined(own)]
    shared = [community.latest for community in current if _is_shared(community, feed)]
    lost = [each for each in joined if feed in _stewards(each)]
    current_ids = {community.latest.id for community in current}
    abandoned = (each for each in lost if each.steward == own and each.id in current_ids)
    stranded = {member: None for each in abandoned for member in each.remaining()}
    has_host = any(is_host_in(each, one) for each in shared for one in (own, feed))
    # No block separates a host from their own members, until one moves out. A steward or deputy
    # who does so no longer gets the requests of newcomers at this host.
    has_office = any(feed in (circle.steward, circle.deputy) for circle in shared)
    is_harmless_to_others = peer.hosts().get(feed) == own and not has_office
    return BlockPreview(
        is_blocked=peer.relation(feed) == BLOCKS,
        is_own_host=feed == peer.host,
        shared=_named(shared),
        stewarded=_named(e for e in shared if e.steward == own and feed in e.members),
        handed_over=_named(e for e in shared if e.steward != own and own in _stewards(e)),
        cut_off=cut_off_by_block(peer, feed),
        cuts_off_later=has_host and not is_harmless_to_others,
        lost=_named(lost),
        stranded=[member for member in stranded if member not in (own, feed)],
        as_steward=_named(each for each in shared if each.steward == feed),
        as_deputy=_named(each for each in shared if each.deputy == feed),
    )


def _is_shared(community: Community, feed: FeedId) -> bool:
    """Return whether a circle lists somebody, or they have yet to follow into it."""
    if feed in community.latest.members or community.is_here(feed):
        return True
    is_stranger = community.member(feed).standing == "stranger"
    return is_stranger and any(feed in origin.remaining() for origin in community.origins[:1])


def _stewards(circle: Circle) -> set[FeedId]:
    return {circle.founder, *(each.state.steward for each in circle.minutes)}


def _named(circles: Iterable[Circle]) -> list[CircleName]:
    return [CircleName(each.id, clean_line(each.name, NAME_CHARACTERS_MAX)) for each in circles]
