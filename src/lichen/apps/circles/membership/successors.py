"""Members who have moved to a new identity, as their steward's peer sees them. Thread-safe.

Anybody can claim a move, so a claim only suggests a replacement. Once the steward has accepted it
and the new key has asked to join, in either order, the peer writes the replacement by itself.
"""

from collections.abc import Iterator
from functools import partial

from lichen.apps.circles import api
from lichen.apps.circles.paths import circle_path
from lichen.apps.circles.steps import Step
from lichen.feed.circles import replaced_by
from lichen.feed.message import FeedId
from lichen.sdk import Circle, Duty, Peer, later, network_of, successions_around
from lichen.words import N_

_replace = later("lichen.apps.circles.membership.replacement:replace")


def claimed_predecessor(peer: Peer, circle: Circle, feed: FeedId) -> FeedId | None:
    """Return the member whose new identity somebody claims to be, unless that is dismissed.

    The claim may be false. It is unknown while the claimant's feed has not been fetched.
    """
    found = successions_around(peer, network_of(peer, peer.id), feed)
    members = _replaceable(peer, circle) if found else set()
    chain = [feed]
    for new in chain:
        for each in found:
            is_claimed = any(c.new == new and c.state != "dismissed" for c in each.claims)
            if is_claimed and each.old not in chain:
                chain.append(each.old)
    return next((old for old in chain[1:] if old in members), None)


def steps(peer: Peer) -> Iterator[Step]:
    """Yield a replacement for each accepted move of a member whose new key has asked to join."""
    network = network_of(peer, peer.id)
    for circle in peer.circles.joined() if network.successors else ():
        if circle.steward != peer.id:
            continue
        moved = _replaceable(peer, circle) & network.successors.keys()
        # A steward who admits a replaced key again has undone the replacement.
        moved.difference_update(*map(replaced_by, circle.minutes if moved else ()))
        for old in sorted(moved):
            new = network.latest(old)
            if new != old and new not in network.blocks and _has_asked(peer, circle, new):
                words = N_("Admit a member's new identity in place of the old one")
                duty = Duty(words, circle_path(circle.id), "" if circle.group else circle.name)
                request = api.Replace(circle.id, new, old)
                yield Step(f"replace {circle.id} {old}", duty, partial(_replace, peer, request))


def _replaceable(peer: Peer, circle: Circle) -> set[FeedId]:
    """Return the members, and those of a continued circle who could still follow."""
    old = peer.circles.get(circle.continues) if circle.continues else None
    following = {*old.members} - circle.refused if old else set()
    return following.union(circle.members) - {circle.steward}


def _has_asked(peer: Peer, circle: Circle, feed: FeedId) -> bool:
    by_poster = (each.feed for each in peer.circles.poster_requests(circle))
    return circle.has_joined(feed) or feed in by_poster
