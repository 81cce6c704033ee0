"""Members who have moved to a new identity, as their steward's peer sees them. Thread-safe.

Anybody can claim a move, so a claim alone replaces nobody. Once the steward has accepted it and
the new key has asked to join, in either order, the peer writes the replacement by itself.
"""

from collections.abc import Iterator
from functools import partial

from lichen.appkit.successors import present_keys
from lichen.apps.circles import api
from lichen.apps.circles.membership.replacement import replace
from lichen.apps.circles.paths import circle_path
from lichen.apps.circles.steps import Step
from lichen.feed.circles import replaced_by
from lichen.feed.message import FeedId
from lichen.sdk import Circle, Duty, Peer, network_of
from lichen.words import N_


def steps(peer: Peer) -> Iterator[Step]:
    """Yield a replacement for each accepted move of a member whose new key has asked to join."""
    network = network_of(peer, peer.id)
    for circle in peer.circles.joined() if network.successors else ():
        if circle.steward != peer.id:
            continue
        moved = present_keys(peer, circle) & network.successors.keys()
        # A steward who admits a replaced key again has undone the replacement.
        moved.difference_update(*map(replaced_by, circle.minutes if moved else ()))
        for old in sorted(moved):
            new = network.latest(old)
            if new != old and new not in network.blocks and _has_asked(peer, circle, new):
                words = N_("Admit a member's new identity in place of the old one")
                duty = Duty(words, circle_path(circle.id), "" if circle.group else circle.name)
                request = api.Replace(circle.id, new, old)
                yield Step(f"replace {circle.id} {old}", duty, partial(replace, peer, request))


def _has_asked(peer: Peer, circle: Circle, feed: FeedId) -> bool:
    by_poster = (each.feed for each in peer.circles.poster_requests(circle))
    return circle.has_joined(feed) or feed in by_poster
