"""What a part of the protocol tells of itself: the calls it serves, its deadlines and its events.

A part is one file with a subclass of ``CallPart``, and one line in ``table.Calls``. On calls that
stay open, of either side, it is heard as the ``Listener`` that it puts into ``Session.calls``.
"""

from collections.abc import Callable, Mapping
from typing import NamedTuple

import orjson

from lichen.gossip.connections.session import Session
from lichen.gossip.events import ConnectionId
from lichen.gossip.parts import Parts
from lichen.wire.events import CallKind, CallReceived

CallName = tuple[str, ...]


class Method(NamedTuple):
    """What remote peers may call: ``serve`` answers the call, ends it, or listens to it."""

    kind: CallKind
    serve: Callable[[Session, CallReceived, float], None]
    is_sync: bool = False
    """The manifest names it ``sync``, as JavaScript peers name what is answered at once."""


class CallPart:
    """One part of the protocol."""

    __slots__ = ("_parts", "events", "methods", "timers")

    def __init__(self, parts: Parts) -> None:
        self._parts = parts
        self.methods: Mapping[CallName, Method] = {}
        self.timers: Mapping[str, Callable[[ConnectionId, float], None]] = {}
        """What is done when a deadline of this name is due; those of a connection end with it."""
        self.events: Mapping[type, Callable[..., None]] = {}
        """What is done when the core is told such an event."""

    def connected(self, session: Session, now: float) -> None:
        """Call a peer that has just connected, if there is something to ask."""

    def disconnected(self, session: Session, now: float) -> None:
        """Drop what was exchanged on a connection that is closed."""


def first_option(args: bytes) -> Mapping[str, object]:
    """Return the first argument of a call if it is an object, else an empty one."""
    try:
        values = orjson.loads(args)
    except orjson.JSONDecodeError:
        return {}
    if isinstance(values, list) and values and isinstance(values[0], dict):
        return values[0]
    return {}
