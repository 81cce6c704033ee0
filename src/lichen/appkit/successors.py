"""Old identities, and claims to be the new identity of a circle's member. Thread-safe.

A person can get a new key, as after losing a phone. The *owner* of this peer learns of it in three
ways:

- A *claim* is the new key's own statement of who it was. It may be false. A claimant is not
  admitted to a circle automatically, since they would count twice.
- A *move* is a claim that the owner has accepted.
- A *replacement* is an entry in a circle's *minutes* by which its *steward* admits the new key in
  place of the old. It is only the steward's word, so it may be shown, but refuses nothing.

A *continuation* is a new circle that carries on an earlier one. That of the deputy takes the
earlier one's place in the ``line`` of their ``Community``, and is *undone* if the deputy is removed
for good. That of any other member is a community of its own, with the original among its
``origins``.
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
    """Return those of ``feeds`` whose move the owner has accepted, or that a circle has replaced.

    By default the circles are the owner's. Use the result only for what is shown.
    """
    if not feeds:
        return set()
    within = peer.circles.current() if circles is None else [*circles]
    replaced = {*replaced_keys(peer, within)}
    # An undone continuation gives a key its place back, but not the person their lost phone.
    replaced.update(*(circle.replaced for circle in within if peer.circles.reverted_to(circle)))
    return replaced.intersection(feeds).union(moved_among(peer, feeds))


def replaced_keys(peer: Peer, circles: Iterable[Circle] | None = None) -> dict[FeedId, FeedId]:
    """Map each key that some circles have replaced to the newest; by default the owner's circles.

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
    """Map each replaced recipient to their new key, unless the message reaches that key too.

    Callers warn of these, and send the message all the same.
    """
    readers = {peer.id, *recipients}
    return {
        old: new
        for old, new in replaced_keys(peer).items()
        if old in recipients and old != peer.id and new not in readers
    }


def second_keys(peer: Peer, readers: Collection[FeedId], circle: Circle) -> dict[FeedId, FeedId]:
    """Map each replaced key among a chat's readers to its new key, if that reads the chat too.

    Callers show and count the two as one person. A key whose move the owner has accepted is left
    out, since somebody else may have it.
    """
    replaced = replaced_keys(peer, [circle])
    new_keys = {old: new for old, new in replaced.items() if old in readers and new in readers}
    moved = moved_among(peer, new_keys)
    return {old: new for old, new in new_keys.items() if old not in moved}


def claimed_predecessor(peer: Peer, circle: Circle, feed: FeedId) -> FeedId | None:
    """Return the member whose new identity ``feed`` claims to be; None if there is none.

    The claim may be false, and does not count if the owner has dismissed it. It is unknown while
    the claimant's feed has not been fetched. A replacement in an undone continuation counts as a
    claim.
    """
    successions = successions_around(peer, network_of(peer, peer.id), feed)
    undone = peer.circles.community(circle).undone if circle.ever_deputies else ()
    # The claimant, and then the keys that it may have had before.
    chain = [feed, *(old for continuation in undone for old in continuation.earlier_keys(feed))]
    members = present_keys(peer, circle) if successions or chain[1:] else set()
    # The loop also visits what it appends, so it follows several moves in a row.
    for new in chain:
        for succession in successions:
            is_claimed = any(
                claim.new == new and claim.state != "dismissed" for claim in succession.claims
            )
            if is_claimed and succession.old not in chain:
                chain.append(succession.old)
    return next((old for old in chain[1:] if old in members), None)


def present_keys(peer: Peer, circle: Circle) -> set[FeedId]:
    """Return the keys whose place a newcomer could take: a circle's members except its steward.

    In a continuation, the members of the continued circle count too, unless the steward has refused
    them: they may yet follow. This goes by the minutes and not by ``Community``, which differs
    between readers, since it decides whom the steward's peer admits without being asked.
    """
    continued = peer.circles.get(circle.continues) if circle.continues else None
    may_follow = {*continued.members} - circle.refused if continued else set()
    return may_follow.union(circle.members) - {circle.steward}
