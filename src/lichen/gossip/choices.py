"""Why each link exists and why each other peer is not dialled, as values for people."""

from typing import Literal

import msgspec

from lichen.feed.message import FeedId

Why = Literal[
    # Of links.
    "room",  # a joined room
    "asked",  # a person asked for it, now or in an earlier run
    "friend",  # the only link to somebody whom we follow
    "new",  # the new neighbour of the day
    "covers",  # it carries scarce feeds
    "spare",  # there was a free place
    "called-us",
    # Of candidates.
    "dialling",
    "failed",  # it waits because the last dial failed
    "nothing-new",  # it waits because the last connection brought nothing
    "due",  # it is dialled as soon as it is its turn
    "not-needed",  # all places are taken
    "dismissed",
    "blocked",
]


class Choice(msgspec.Struct, frozen=True):
    """One link or candidate. ``next_at`` is on the clock that ``Node.handle`` is given."""

    peer: FeedId
    address: str
    source: str
    """How we met: ``address``, ``invite``, ``lan``, ``room``, ``pub`` or ``called-us``."""
    why: Why
    is_friend: bool
    carries: int
    """Wanted feeds that it carries."""
    scarce: int
    """Those of them that fewer than two other neighbours carry."""
    is_estimate: bool
    """It has sent no notes yet: both numbers come from the follow graph."""
    brought: int
    """New messages on this link; of a candidate, on its last one."""
    misses: int = 0
    """Tries in a row that brought nothing."""
    next_at: float | None = None
    last_error: str | None = None


class Choices(msgspec.Struct, frozen=True):
    """The neighbourhood at one moment."""

    links: tuple[Choice, ...] = ()
    candidates: tuple[Choice, ...] = ()
    """The best peers that are not connected, best first, each at its best address."""
    addresses: int = 0
    """All known addresses, listed or not."""
    dialled: int = 0
    """Links that count against ``dialled_max``."""
    dialled_max: int = 0
    is_metered: bool = False
    feeds_wanted: int = 0
    feeds_uncovered: int = 0
    """Wanted feeds that no neighbour carries."""
    feeds_single: int = 0
    """Wanted feeds that exactly one neighbour carries."""
