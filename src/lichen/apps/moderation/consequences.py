"""What a public block, or the removal of a feed, does to the owner's circles and to others.

Pages and commands warn with this before they act. As a rule, peers do not pass a feed to somebody
whom its author blocks in public. So such a block keeps the owner's answers from the other person
and, if the owner is a steward, the circle's minutes too. Removing a steward's feed deletes those
minutes here.

The *steward* leads a circle and records its members in the *minutes*. The *deputy* may take over by
founding a new circle, and a *community* is a circle with such continuations. A *host* is somebody
whose computer runs other members' peers, so a block of or by a host affects those people too.
``BlockPreview`` explains each field, and ``docs/reference/circle-rules.md`` has the rules.
"""

from collections.abc import Iterable

from lichen.appkit.blocks import cut_off_by_block
from lichen.appkit.hosts import is_host_in
from lichen.apps.moderation.api import BlockPreview, CircleName
from lichen.feed.circles import NAME_CHARACTERS_MAX
from lichen.feed.communities import Community
from lichen.feed.message import FeedId
from lichen.sdk import BLOCKS, Circle, Peer, clean_line


def preview_block(peer: Peer, feed: FeedId) -> BlockPreview:
    """Return what blocking ``feed`` in public, or removing it, would affect. Run it in a thread."""
    own = peer.id
    joined = peer.circles.joined()
    communities = map(peer.circles.community, peer.circles.current())
    current = [community for community in communities if community.latest.has_joined(own)]
    shared = [community.latest for community in current if _is_shared(community, feed)]
    # Earlier circles and stewards count too, since each steward's minutes are in their own feed.
    lost = [circle for circle in joined if feed in _ever_stewards(circle)]
    # If the owner is now the steward of a lost circle, its members are left without one.
    current_ids = {community.latest.id for community in current}
    abandoned = (circle for circle in lost if circle.steward == own and circle.id in current_ids)
    # A dict lists each member once, and keeps their order.
    stranded = dict.fromkeys(member for circle in abandoned for member in circle.remaining())
    has_host = any(is_host_in(circle, person) for circle in shared for person in (own, feed))
    # No block separates a host from their own members, until one moves out to their own computer.
    # That harms others only if it is a steward or deputy, who then misses the requests of
    # newcomers at this host.
    has_office = any(feed in (circle.steward, circle.deputy) for circle in shared)
    is_harmless_to_others = peer.hosts().get(feed) == own and not has_office
    return BlockPreview(
        is_blocked=peer.relation(feed) == BLOCKS,
        is_own_host=feed == peer.host,
        shared=_circle_names(shared),
        stewarded=_circle_names(
            circle for circle in shared if circle.steward == own and feed in circle.members
        ),
        handed_over=_circle_names(
            circle for circle in shared if circle.steward != own and own in _ever_stewards(circle)
        ),
        cut_off=cut_off_by_block(peer, feed),
        cuts_off_later=has_host and not is_harmless_to_others,
        lost=_circle_names(lost),
        stranded=[member for member in stranded if member not in (own, feed)],
        as_steward=_circle_names(circle for circle in shared if circle.steward == feed),
        as_deputy=_circle_names(circle for circle in shared if circle.deputy == feed),
    )


def _is_shared(community: Community, feed: FeedId) -> bool:
    """Return whether somebody is in a community, or has yet to join it from an earlier circle."""
    if feed in community.latest.members or community.is_here(feed):
        return True
    # If an ordinary member founded this circle to continue another, that one is ``origins[0]``. Its
    # members may still come over. A "stranger" has never been in this community, so has not left
    # it.
    is_stranger = community.member(feed).standing == "stranger"
    return is_stranger and any(feed in origin.remaining() for origin in community.origins[:1])


def _ever_stewards(circle: Circle) -> set[FeedId]:
    return {circle.founder, *(entry.state.steward for entry in circle.minutes)}


def _circle_names(circles: Iterable[Circle]) -> list[CircleName]:
    return [
        CircleName(circle.id, clean_line(circle.name, NAME_CHARACTERS_MAX)) for circle in circles
    ]
