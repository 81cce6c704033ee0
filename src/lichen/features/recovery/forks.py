"""Warns in ``health`` and ``doctor`` if a fork keeps the owner apart from people in their circles.

A *fork* is two different messages at one position of a feed. A peer that has seen both accepts no
more of that feed. Findings can be shared, so they name nobody.
"""

from collections.abc import Iterator

from lichen.appkit.forks import REACH_AGAIN, apart_in_circles, receive_again
from lichen.node.runtime.feature_hooks import Finding
from lichen.node.runtime.service import Service
from lichen.words import N_


def findings(service: Service) -> Iterator[Finding]:
    """Yield a warning for each direction in which messages no longer arrive."""
    peer = service.peer_for("")
    apart = apart_in_circles(peer, service.circle_feeds.needs.fellows)
    if apart.forked:
        warning = N_(
            "People in your circles whose messages have split in two and no longer arrive: "
            "{number}. Home and lichen circle show name them.",
            number=len(apart.forked),
        )
        yield Finding("forks", "warn", warning, receive_again(peer, apart.forked))
    # The checks of hosting report the members who are hosted on this computer.
    hosted = service.shell.core.hosting.members
    if number := sum(feed not in hosted for feed in apart.unreached):
        warning = N_(
            "Your messages have split in two. People in your circles who no longer get them: "
            "{number}. Home and lichen circle show name them.",
            number=number,
        )
        yield Finding("forks", "warn", warning, REACH_AGAIN)
