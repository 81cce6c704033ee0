"""Old identities, and claims to be the new identity of a circle's member. Thread-safe.

Somebody who makes a claim is not admitted automatically, since they would count twice.
"""

from collections.abc import Collection, Iterable

from lichen.feed.circles import Circle
from lichen.feed.message import FeedId
from lichen.node.interface.peer import Peer
from lichen.node.interface.readers import moved_among
from lichen.people.moves import successions_around
from lichen.people.network import network_of


def old_identities(
    peer: Peer, feeds: Collection[FeedId], circles: Iterable[Circle] | None = None
) -> set[FeedId]:
    """Return the feeds whose move the owner has accepted, or that a circle has replaced.

    By default the circles are the owner's. Use it only for what is shown, since a replacement is
    no more than a steward's word.
    """
    if not feeds:
        return set()
    within = peer.circles.current() if circles is None else [*circles]
    replaced = {*replaced_keys(peer, within)}
    # An undone continuation gives a key its place back, but not the person their lost phone.
    replaced.update(*(circle.replaced for circle in within if peer.circles.reverted_to(circle)))
    return replaced.intersection(feeds).union(moved_among(peer, feeds))


def replaced_keys(peer: Peer, circles: Iterable[Circle] | None = None) -> dict[FeedId, FeedId]:
    """Return the newest key for each key that some circles have replaced; by default the owner's.

    Any member can continue a circle and name anybody there. So if the original is among the circles
    too, only the original says who its people are.
    """
    within = peer.circles.current() if circles is None else circles
    communities = [peer.circles.community(circle) for circle in within]
    line_ids = {circle.id for community in communities for circle in community.line}
    newest_keys: dict[FeedId, FeedId] = {}
    for community in communities:
        originals = [origin for origin in community.origins if origin.id in line_ids]
        of_originals = {feed for original in originals for feed in original.ever_members}
        newest_keys |= {
            old: new for old, new in community.replaced.items() if old not in of_originals
        }
    return newest_keys


def unreached_new_keys(peer: Peer, recipients: Collection[FeedId]) -> dict[FeedId, FeedId]:
    """Return the new key of each replaced recipient, unless the message reaches that key too.

    A replacement is a steward's word, so mention it and refuse nothing.
    """
    readers = {peer.id, *recipients}
    return {
        old: new
        for old, new in replaced_keys(peer).items()
        if old in recipients and old != peer.id and new not in readers
    }


def second_keys(peer: Peer, readers: Collection[FeedId], circle: Circle) -> dict[FeedId, FeedId]:
    """Return the replaced keys among a chat's readers whose new key reads too, with that key.

    Both keys are shown as one person, unless the owner has accepted the move: then somebody else
    may have the old key.
    """
    replaced = replaced_keys(peer, [circle])
    new_keys = {old: new for old, new in replaced.items() if old in readers and new in readers}
    moved = moved_among(peer, new_keys)
    return {old: new for old, new in new_keys.items() if old not in moved}


def claimed_predecessor(peer: Peer, circle: Circle, feed: FeedId) -> FeedId | None:
    """Return the member whose new identity somebody claims to be, unless that is dismissed.

    The claim may be false. It is unknown while the claimant's feed has not been fetched. A
    replacement in a continuation that was undone counts as a claim.
    """
    found = successions_around(peer, network_of(peer, peer.id), feed)
    undone = peer.circles.community(circle).undone if circle.ever_deputies else ()
    chain = [feed, *(old for each in undone for old in each.earlier_keys(feed))]
    members = present_keys(peer, circle) if found or chain[1:] else set()
    for new in chain:
        for each in found:
            is_claimed = any(c.new == new and c.state != "dismissed" for c in each.claims)
            if is_claimed and each.old not in chain:
                chain.append(each.old)
    return next((old for old in chain[1:] if old in members), None)


def present_keys(peer: Peer, circle: Circle) -> set[FeedId]:
    """Return the members besides the steward, and those of a continued circle who could follow.

    It goes by the minutes, since it decides whom the steward's peer admits without being asked.
    """
    old = peer.circles.get(circle.continues) if circle.continues else None
    following = {*old.members} - circle.refused if old else set()
    return following.union(circle.members) - {circle.steward}
