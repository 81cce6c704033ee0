"""What the ways of being reached have in common.

A way is a coroutine that runs until it is cancelled. It reports each change of its state, retries
by itself, and undoes what it has set up before it ends. A change of network restarts it.
"""

from collections.abc import Awaitable, Callable

import msgspec

from lichen.api.requests.ways import State
from lichen.node.runtime.context import Context
from lichen.words import Phrase

PERMANENT_SETTING = "mapping-permanent"
"""The mappings without a lease that routers may still hold."""


class WayState(msgspec.Struct, frozen=True):
    """The state that a running way reports."""

    state: State
    addresses: tuple[str, ...] = ()
    """The multiserver addresses that friends can dial."""
    cause: str = ""
    """For programs: the protocol that worked, or why none did, such as ``second-nat``."""
    explanation: Phrase | None = None
    """For people: what is wrong, and what they can do."""


Report = Callable[[WayState], None]
Way = Callable[[Context, int, Report], Awaitable[None]]
"""Takes the peer, the port on which it listens, and where to report."""
