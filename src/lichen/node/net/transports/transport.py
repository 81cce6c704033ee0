"""The interface of a transport: which addresses it dials, and how it listens.

A transport is a module with a ``Transport``, listed in ``endpoints.transports_over``. It carries
the bytes of any ``asyncio.Protocol``. It gets its sockets from the peer's ``Route``, and so uses
the proxy.
"""

import asyncio
from collections.abc import Awaitable, Callable
from typing import NamedTuple, Protocol, TypeVar

from lichen.feed.addresses import NetAddress, OtherAddress
from lichen.feed.message import FeedId
from lichen.node.home import Settings

AnyAddress = NetAddress | OtherAddress
AnyProtocol = TypeVar("AnyProtocol", bound=asyncio.BaseProtocol)


class Endpoint(Protocol):
    """Something that can be dialled; an address may resolve to several."""

    async def connect(self, begin: Callable[[], AnyProtocol | None]) -> AnyProtocol | None:
        """Connect, and attach the protocol that ``begin`` returns; hang up if that is None.

        Raises OSError.
        """
        ...


class Listener(Protocol):
    """Accepts incoming connections. ``port`` is 0 until it is open."""

    port: int

    async def open(
        self, new_protocol: Callable[[], asyncio.BaseProtocol], host: str, port: int
    ) -> None:
        """Listen; an empty host means all interfaces. Raises ApiError."""
        ...

    def close(self) -> None:
        """Stop listening."""
        ...

    def addresses(self, own: FeedId) -> list[str]:
        """Return the addresses at which this peer can be dialled, nearest first."""
        ...

    def is_reached_at(self, host: str) -> bool:
        """Return whether peers can connect at an own IPv4 address."""
        ...


class Transport(NamedTuple):
    """One way to reach peers, and to be reached."""

    dials: Callable[[AnyAddress], bool]
    """Returns whether this transport supports an address."""
    look_up: Callable[[AnyAddress], Awaitable[list[Endpoint]]]
    """Resolves such an address to endpoints. Raises OSError or ValueError."""
    make_listener: Callable[[], Listener] | None = None
    """None for a transport that does not listen."""
    port_of: Callable[[Settings], int | None] = lambda settings: settings.port
    """Returns the listener's port, or None if it stays closed in this run."""
