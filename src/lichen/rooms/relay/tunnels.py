"""Tunnels: pairs of duplex calls whose bytes the room forwards but cannot read.

muxrpc has no flow control per call: to throttle one tunnel, the room must stop reading its sender's
whole connection. So it first queues for a slow receiver, then pauses the sender, and ends the
tunnel if the pause holds up other tunnels. Queued bytes still arrive, and the peers resume from
there when they reconnect.
"""

from time import monotonic

from lichen.feed.message import FeedId
from lichen.rooms import limits
from lichen.rooms.relay.visitor import End, Visitor
from lichen.wire.events import BodyType, CallKind, EndCall, ItemsReceived, SendItems

TOO_SLOW = "the other end of the tunnel reads too slowly"
GONE = "the other end of the tunnel has left the room"


class Tunnels:
    """All tunnels of a room."""

    def __init__(self, own: FeedId) -> None:
        self.count = 0
        self.passed_bytes = 0
        self.slow_count = 0
        self._own = own
        self._stalled: dict[End, float] = {}

    def open(self, origin: Visitor, call: int, target: Visitor, tunnels_max: int) -> None:
        """Call the target, or refuse. The origin is taken from the handshake, not the call."""
        if target.is_full:
            origin.perform(EndCall(call, TOO_SLOW))
        elif _has_too_many(origin, target, tunnels_max):
            origin.perform(EndCall(call, "too many tunnels"))
        else:
            options = {"portal": self._own, "target": target.id, "origin": origin.id}
            near = End(origin, call)
            far = End(target, target.call("tunnel.connect", CallKind.DUPLEX, options))
            near.other, far.other = far, near
            self.count += 1

    def pass_on(self, end: End, event: ItemsReceived) -> None:
        """Forward items from one end to the other."""
        receiver, size = end.other.visitor, sum(map(len, event.items))
        if receiver.is_full:
            if receiver.queued_bytes + size > limits.QUEUE_BYTES_MAX:
                self._close_slow(end)
                return
            end.excess_bytes += size
            if end.excess_bytes > limits.TRICKLE_BYTES_MAX:
                self._stalled.setdefault(end, monotonic())
                end.visitor.hold(end)
        self.passed_bytes += size
        items = event.items
        if event.body_type is BodyType.BINARY and size <= limits.JOINED_BYTES_MAX:
            items = [b"".join(items)]  # frame boundaries mean nothing in a tunnel
        receiver.send(SendItems(end.other.call, event.body_type, items))

    def drained(self, receiver: Visitor) -> None:
        """Resume the senders that waited for a receiver."""
        for end in receiver.ends.values():
            self._release(end.other)

    def check_stalls(self, now: float) -> None:
        """End the tunnels that have held up their senders for too long."""
        for end, since in list(self._stalled.items()):
            is_alone = len(end.visitor.ends) == 1
            stall_s_max = limits.STALL_ALONE_S_MAX if is_alone else limits.STALL_S_MAX
            if end in self._stalled and now - since > stall_s_max:
                self._close_slow(end)

    def close(self, end: End, error: str | None) -> None:
        """End a tunnel at both ends."""
        self.count -= 1
        for each in (end, end.other):
            visitor = each.visitor
            del visitor.ends[each.call]
            self._release(each)
            visitor.send(EndCall(each.call, error))
            if each.call > 0:
                visitor.unended.add(each.call)
                if len(visitor.unended) > limits.UNENDED_MAX:
                    visitor.abort("too-many-calls")
        # Without the cycle, the buffers of a lost connection are freed at once.
        del end.other.other, end.other

    def _close_slow(self, end: End) -> None:
        self.slow_count += 1
        self.close(end, TOO_SLOW)

    def _release(self, end: End) -> None:
        end.excess_bytes = 0
        if self._stalled.pop(end, None) is not None:
            end.visitor.release(end)


def _has_too_many(origin: Visitor, target: Visitor, tunnels_max: int) -> bool:
    called = [end.other.visitor for end in origin.ends.values() if end.call < 0]
    if len(called) >= tunnels_max or called.count(target) >= limits.PAIR_TUNNELS_MAX:
        return True
    if origin.is_member:
        return False
    strangers = sum(not end.other.visitor.is_member for end in target.ends.values())
    return strangers >= limits.STRANGER_TUNNELS_MAX
