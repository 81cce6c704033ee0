"""Asks a connected peer whether it has blobs and own messages. The answer is not verified."""

from collections.abc import Sequence

from lichen.feed.message import FeedId
from lichen.node.net.relays import RefusalError
from lichen.node.shell import Shell

BLOBS_ASKED_MAX = 100
"""Blobs per request: the peer starts to fetch those that it lacks."""


async def has_copy(shell: Shell, feed: FeedId, blobs: Sequence[str], sequence: int) -> bool:
    """Return whether a peer confirms these blobs, and the own feed up to a sequence."""
    for start in range(0, len(blobs), BLOBS_ASKED_MAX):
        some = blobs[start : start + BLOBS_ASKED_MAX]
        try:
            if await shell.relays.ask(feed, ("blobs", "has"), [*some]) != [True] * len(some):
                return False
        except (RefusalError, OSError):
            return False
    return shell.copies.held_by(feed) >= sequence
