"""What a transport tells of itself: which addresses it dials, and how peers come in over it.

A transport is one file with a ``Transport``, and one line in ``places.transports_over``. It carries
bytes: whatever speaks on it is an ``asyncio.Protocol``, and knows no difference. It gets its
sockets from the peer's ``Route``, and so uses the proxy.
"""

import asyncio
from collections.abc import Awaitable, Callable
from typing import NamedTuple, Protocol, TypeVar

from lichen.feed.addresses import NetAddress, OtherAddress
from lichen.feed.message import FeedId
from lichen.node.home import Settings

AnyAddress = NetAddress | OtherAddress
Speaker = TypeVar("Speaker", bound=asyncio.BaseProtocol)


class Place(Protocol):
    """One end that can be dialled; an address may lead to several."""

    async def connect(self, begin: Callable[[], Speaker | None]) -> Speaker | None:
        """Connect, then have speak what ``begin`` returns; if that is None, hang up.

        Raises OSError.
        """
        ...


class Entrance(Protocol):
    """Where peers come in. ``port`` is 0 until it is open."""

    port: int

    async def open(self, welcome: Callable[[], asyncio.BaseProtocol], host: str, port: int) -> None:
        """Listen; an empty host means everywhere. Raises ApiError with the next step."""
        ...

    def close(self) -> None:
        """Listen no longer."""
        ...

    def addresses(self, own: FeedId) -> list[str]:
        """Return the addresses at which this peer can be dialled, nearest first."""
        ...

    def is_reached_at(self, host: str) -> bool:
        """Tell whether peers come in at an own IPv4 address."""
        ...


class Transport(NamedTuple):
    """One way to reach peers, and to be reached."""

    dials: Callable[[AnyAddress], bool]
    """Tells whether an address is one of this transport."""
    look_up: Callable[[AnyAddress], Awaitable[list[Place]]]
    """Finds the places of such an address. Raises OSError or ValueError."""
    make_entrance: Callable[[], Entrance] | None = None
    """None: nobody comes in this way."""
    port_of: Callable[[Settings], int | None] = lambda settings: settings.port
    """Tells the port of the entrance; None: it stays closed in this run."""
