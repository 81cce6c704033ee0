"""The base class of a protocol part, which declares its methods, timers and events.

A part is a module with a subclass of ``CallPart``, listed in ``table.Calls``. To receive data on an
open call of either side, it puts a ``Listener`` into ``Session.calls``.
"""

from collections.abc import Callable, Mapping
from typing import NamedTuple

from lichen.gossip.connections.session import Session
from lichen.gossip.events import ConnectionId
from lichen.gossip.state import CoreState
from lichen.wire.events import CallKind, CallReceived

CallName = tuple[str, ...]


class Method(NamedTuple):
    """A method that remote peers may call. ``serve`` answers, ends or listens to the call."""

    kind: CallKind
    serve: Callable[[Session, CallReceived, float], None]
    is_sync: bool = False
    """Listed as ``sync`` in the manifest, as JavaScript peers do for immediate answers."""


class CallPart:
    """One part of the protocol."""

    __slots__ = ("_state", "events", "methods", "timers")

    def __init__(self, state: CoreState) -> None:
        self._state = state
        self.methods: Mapping[CallName, Method] = {}
        self.timers: Mapping[str, Callable[[ConnectionId, float], None]] = {}
        """Handlers by timer name. A connection's timers are cancelled when it closes."""
        self.events: Mapping[type, Callable[..., None]] = {}
        """Handlers by event type."""

    def connected(self, session: Session, now: float) -> None:
        """Make the initial calls on a new connection, if any."""

    def disconnected(self, session: Session, now: float) -> None:
        """Drop the state of a closed connection."""
