"""What the ways of being reached have in common.

A *way* lets friends connect to a peer behind a router: by a port that the router forwards
(``mapping.py``), or by an onion service of Tor (``onion.py``). ``reach.py`` imports a way only once
the owner has chosen it, so what it shares with them is here.

A way is a coroutine that runs until it is cancelled. It reports each change of its state, retries
by itself, and undoes what it has set up before it ends. A change of network restarts the mapping.
"""

from collections.abc import Awaitable, Callable

import msgspec

from lichen.api.requests.ways import State
from lichen.node.runtime.context import Context
from lichen.words import Phrase

PERMANENT_SETTING = "mapping-permanent"
"""The setting that lists forwarded ports which never expire, and which routers may still hold.

The UPnP client writes it, and ``reach.py`` warns of these ports while the way is off.
"""


class WayState(msgspec.Struct, frozen=True):
    """The state that a running way reports."""

    state: State
    """``trying``, ``ready`` or ``failed``; ``off`` while the way does not run."""
    addresses: tuple[str, ...] = ()
    """The addresses that friends can dial, such as ``net:HOST:PORT~shs:KEY``."""
    cause: str = ""
    """For programs: the protocol that worked, or why none did, such as ``second-nat``."""
    explanation: Phrase | None = None
    """For people: what is wrong, and what they can do."""


Report = Callable[[WayState], None]
Way = Callable[[Context, int, Report], Awaitable[None]]
"""Takes the peer, the port on which it listens, and where to report."""
