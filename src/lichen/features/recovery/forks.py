"""Warns in ``health`` and ``doctor`` if a fork keeps the owner apart from people in their circles.

Findings can be shared, so they name nobody.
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
        words = N_(
            "People in your circles whose messages have split in two and no longer arrive: "
            "{number}. Home and lichen circle show name them.",
            number=len(apart.forked),
        )
        yield Finding("forks", "warn", words, receive_again(peer, apart.forked))
    hosted = service.shell.core.hosting.members  # the checks of hosting report these
    if number := sum(feed not in hosted for feed in apart.unreached):
        words = N_(
            "Your messages have split in two. People in your circles who no longer get them: "
            "{number}. Home and lichen circle show name them.",
            number=number,
        )
        yield Finding("forks", "warn", words, REACH_AGAIN)
