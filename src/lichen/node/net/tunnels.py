"""Tunnels: pairs of duplex calls whose bytes a room or an introducer forwards but cannot read.

muxrpc has no flow control per call: to throttle one tunnel, its sender's whole connection must be
paused. So bytes are first queued for a slow receiver, then the sender is paused, and the tunnel
ends if the pause holds up other tunnels. The peers resume from what has arrived when they
reconnect.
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
        """Pause reading until this reason is released."""

    def release(self, reason: End[Self]) -> None:
        """Resume reading unless another reason remains."""


class End[P: Party]:
    """One end of a tunnel. Its call is negative at the origin and positive at the target."""

    __slots__ = ("call", "excess_bytes", "other", "party")

    def __init__(self, party: P, call: int) -> None:
        self.party = party
        self.call = call
        self.other = self
        self.excess_bytes = 0
        """Sent from here since the receiver's queue became full."""
        party.ends[call] = self


class Tunnels[P: Party]:
    """All tunnels of a room or an introducer."""

    def __init__(self, queue_bytes_max: int, trickle_bytes_max: float = inf) -> None:
        """End a tunnel beyond the first limit, and pause its sender beyond the second."""
        self.count = 0
        self.passed_bytes = 0
        self.slow_count = 0
        self._queue_bytes_max = queue_bytes_max
        self._trickle_bytes_max = trickle_bytes_max
        self._stalled: dict[End[P], float] = {}

    def join(self, near: End[P], far: End[P]) -> None:
        """Make a tunnel of the origin's call and the call to its target."""
        near.other = far
        far.other = near
        self.count += 1

    def pass_on(self, end: End[P], event: ItemsReceived) -> None:
        """Forward items from one end to the other."""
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
        """End the tunnels that have held up their senders for too long."""
        now = listening_time()
        for end, since in list(self._stalled.items()):
            limit_s = alone_s_max if len(end.party.ends) == 1 else stall_s_max
            if end in self._stalled and now - since > limit_s:
                self._close_slow(end)

    def close(self, end: End[P], error: str | None) -> None:
        """End a tunnel at both ends."""
        self.count -= 1
        for each in (end, end.other):
            del each.party.ends[each.call]
            self._release(each)
            each.party.end_tunnel(each.call, error)
        # Without the cycle, the buffers of a lost connection are freed at once.
        del end.other.other, end.other

    def _close_slow(self, end: End[P]) -> None:
        self.slow_count += 1
        self.close(end, TOO_SLOW)

    def _release(self, end: End[P]) -> None:
        end.excess_bytes = 0
        if self._stalled.pop(end, None) is not None:
            end.party.release(end)
