"""The state of one gossip.ping call."""

from enum import Enum

from lichen.gossip.limits import PING_ANSWER_S_MIN, PING_S, PING_S_MAX, PING_S_MIN


class PingAction(Enum):
    """How to respond to a received ping."""

    VOLLEY = "send it straight back, and serve after the interval"
    WAIT = "it was the answer to ours; the peer serves next"
    IGNORE = "it came too soon"


class PingCall:
    """A gossip.ping call. The receiver of a ping replies, waits and sends the next."""

    __slots__ = ("call", "has_served", "interval_s", "volleyed_at")

    def __init__(self, call: int, timeout_ms: object) -> None:
        self.call = call
        self.has_served = False
        """The next number that comes is the answer to ours."""
        if not isinstance(timeout_ms, int | float) or isinstance(timeout_ms, bool):
            timeout_ms = PING_S * 1000
        self.interval_s = min(max(timeout_ms / 1000, PING_S_MIN), PING_S_MAX)
        self.volleyed_at = float("-inf")

    def serve(self) -> None:
        """Record that we sent a ping and expect a reply."""
        self.has_served = True

    def receive(self, now: float) -> PingAction:
        """Handle a received ping or reply; return how to respond."""
        if self.has_served:
            self.has_served = False
            return PingAction.WAIT
        if now - self.volleyed_at < PING_ANSWER_S_MIN:
            return PingAction.IGNORE
        self.volleyed_at = now
        return PingAction.VOLLEY
