"""Replaces members who have moved to a new identity, as a duty of the steward's peer.

In a *move*, a new key claims to be the successor of an old one. Anybody can claim that, so a claim
alone replaces nobody. Once the steward has accepted it and the new key has asked to join, in either
order, the peer by itself admits the new key in place of the old. ``circles/duties.py`` takes these
steps before any other, so that the new key is not admitted beside the old one. Thread-safe.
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
    if not network.successors:  # the moves that the owner has accepted
        return
    for circle in peer.circles.joined():
        if circle.steward != peer.id:
            continue
        moved = present_keys(peer, circle) & network.successors.keys()
        if not moved:
            continue
        # A key that was replaced once is left alone: a steward who has admitted it again has
        # undone the replacement.
        moved.difference_update(*map(replaced_by, circle.minutes))
        for old in sorted(moved):
            new = network.latest(old)
            if new != old and new not in network.blocks and _has_asked(peer, circle, new):
                sentence = N_("Admit a member's new identity in place of the old one")
                # Duties are listed on Home, which browsers may cache, so a private name is left
                # out.
                duty = Duty(sentence, circle_path(circle.id), "" if circle.group else circle.name)
                request = api.Replace(circle.id, new, old)
                yield Step(f"replace {circle.id} {old}", duty, partial(replace, peer, request))


def _has_asked(peer: Peer, circle: Circle, feed: FeedId) -> bool:
    """Return whether somebody has asked to join, in their own feed or with the circle's poster."""
    by_poster = (request.feed for request in peer.circles.poster_requests(circle))
    return circle.has_joined(feed) or feed in by_poster
