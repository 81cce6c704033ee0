"""Tunnels: pairs of duplex calls whose bytes a room or an introducer forwards but cannot read.

A *room* (a server) or an *introducer* (a common friend) connects two peers that cannot dial each
other. The *origin* calls it, it calls the *target*, and ``Tunnels`` joins the two calls. Each call
is an ``End``, which belongs to a ``Party``. ``transports/tunnel.py`` has the two peers' side.

muxrpc, the protocol of calls, has no flow control per call: to throttle one tunnel, its sender's
whole connection must be paused. So bytes are first queued for a slow receiver, then the sender is
paused (a *stall*), and the tunnel ends if the pause holds up other tunnels. The peers resume from
what has arrived when they reconnect.

Only a room pauses senders. An introducer's connections also carry replication, so it just ends a
tunnel whose queue is too long.
"""

from math import inf
from typing import Protocol, Self

from lichen.node.net.listening import listening_time
from lichen.wire.events import BodyType, ItemsReceived, SendItems

TOO_SLOW = "the other end of the tunnel reads too slowly"
JOINED_BYTES_MAX = 64 << 10  # frames that arrived together are forwarded as one, up to this size


class Party(Protocol):
    """The connection at an end of tunnels."""

    ends: dict[int, End[Self]]
    """The ends of this connection's tunnels, by the number of their call."""

    @property
    def is_full(self) -> bool:
        """Return whether what is sent now has to wait."""

    @property
    def queued_bytes(self) -> int:
        """Return how many bytes wait to be sent."""

    def send(self, command: SendItems) -> None:
        """Send items, or queue them."""

    def end_tunnel(self, call: int, error: str | None) -> None:
        """End the call of a tunnel."""

    def hold(self, reason: End[Self]) -> None:
        """Pause reading until the end ``reason`` is released."""

    def release(self, reason: End[Self]) -> None:
        """Resume reading unless another end still holds this connection."""


class End[P: Party]:
    """One end of a tunnel, which adds itself to its party.

    The number of its call is negative at the origin, which made the call, and positive at the
    target.
    """

    __slots__ = ("call", "excess_bytes", "other", "party")

    def __init__(self, party: P, call: int) -> None:
        self.party = party
        self.call = call
        self.other = self
        """The opposite end, once ``Tunnels.join`` has set it."""
        self.excess_bytes = 0
        """The bytes that have come from this end since the receiver's queue became full."""
        party.ends[call] = self


class Tunnels[P: Party]:
    """All tunnels of a room or an introducer."""

    def __init__(self, queue_bytes_max: int, trickle_bytes_max: float = inf) -> None:
        """End a tunnel whose receiver would have more than ``queue_bytes_max`` queued.

        Pause a sender that adds more than ``trickle_bytes_max`` to a full queue. A tunnel that adds
        less is not what filled the queue.
        """
        self.count = 0
        """How many tunnels are open."""
        self.passed_bytes = 0
        self.slow_count = 0
        """How many tunnels were ended because their receiver was too slow."""
        self._queue_bytes_max = queue_bytes_max
        self._trickle_bytes_max = trickle_bytes_max
        self._stalled: dict[End[P], float] = {}
        """Since when each stalled end has paused its sender, on the listening clock."""

    def join(self, near: End[P], far: End[P]) -> None:
        """Make a tunnel of the origin's call and the call to its target."""
        near.other = far
        far.other = near
        self.count += 1

    def pass_on(self, end: End[P], event: ItemsReceived) -> None:
        """Forward items that have come from ``end`` to the other end."""
        receiver = end.other.party
        size = sum(map(len, event.items))
        if receiver.is_full:
            if receiver.queued_bytes + size > self._queue_bytes_max:
                self._close_slow(end)
                return
            end.excess_bytes += size
            if end.excess_bytes > self._trickle_bytes_max:
                self._stalled.setdefault(end, listening_time())
                end.party.hold(end)
        self.passed_bytes += size
        items = event.items
        if event.body_type is BodyType.BINARY and size <= JOINED_BYTES_MAX:
            items = [b"".join(items)]  # frame boundaries mean nothing in a tunnel
        receiver.send(SendItems(end.other.call, event.body_type, items))

    def drained(self, receiver: P) -> None:
        """Resume the senders that waited for a receiver."""
        for end in receiver.ends.values():
            self._release(end.other)

    def check_stalls(self, stall_s_max: float, alone_s_max: float) -> None:
        """End the tunnels that have held up their senders for too long. Call it regularly.

        A sender with no other tunnel, which nobody else waits for, gets ``alone_s_max``.
        """
        now = listening_time()
        for end, since in list(self._stalled.items()):
            limit_s = alone_s_max if len(end.party.ends) == 1 else stall_s_max
            # Closing an earlier tunnel of this loop may have released this end too.
            if end in self._stalled and now - since > limit_s:
                self._close_slow(end)

    def close(self, end: End[P], error: str | None) -> None:
        """End a tunnel at both ends, with an error text or, for None, normally."""
        self.count -= 1
        for side in (end, end.other):
            del side.party.ends[side.call]
            self._release(side)
            side.party.end_tunnel(side.call, error)
        # Without the cycle, the buffers of a lost connection are freed at once.
        del end.other.other, end.other

    def _close_slow(self, end: End[P]) -> None:
        self.slow_count += 1
        self.close(end, TOO_SLOW)

    def _release(self, end: End[P]) -> None:
        end.excess_bytes = 0
        if self._stalled.pop(end, None) is not None:
            end.party.release(end)
