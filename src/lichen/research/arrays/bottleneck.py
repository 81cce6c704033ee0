"""Flows through a bottleneck, under TCP's window, the raw rule of ants, or a colony.

The link is a fluid model: in each step all flows send, the excess over the buffer is dropped, and
the queue is served up to the capacity. A sender learns of an arrival or a loss one round trip
later. Windows grow by one per round trip (doubling until the first loss) and are halved at most
once per round trip (V. Jacobson, SIGCOMM 1988). Ants leave at a rate alpha that follows the returns
(B. Prabhakar and others, 2012) and decays with departures or, in a colony, with time: alpha <-
max(alpha + q g A - q alpha dt, floor). A colony also has a limited number of ants.

Senders send whole packets only, although a window or the number of ants may be a fraction.
"""

from enum import StrEnum

import msgspec
import numpy as np

from lichen.research.rng import ArrayRng, Floats

STEP_S = 0.01
ROUND_TRIP_S = 0.1
LEAK = 10.0
"""A colony's q per second: one round trip."""
FLOOR = 5.0
"""The minimum sending rate, in packets per second."""
_ROUNDING = 1e-9
"""Keeps a rounding error in the sum of packets in flight from holding a packet back."""


class Rule(StrEnum):
    """What decides how much a flow sends."""

    WINDOW = "AIMD"
    RAW = "raw"
    COLONY = "colony"


class CongestionControl(msgspec.Struct, frozen=True):
    """A rule with its parameters."""

    rule: Rule
    gain: float = 2.0
    pool: float = 1.25
    add: float = 4.0


class Carried(msgspec.Struct, frozen=True):
    """The packets served, queued, sent and lost."""

    served: Floats
    """Packets of each flow: steps by flows."""
    waiting: Floats
    sent: float
    lost: float
    dropped: Floats = msgspec.field(default_factory=lambda: np.zeros(0))
    """The packets lost in each step."""


class _Flows:
    """The state of each flow: its rate or window, and its packets in flight."""

    __slots__ = ("alpha", "control", "cut_at", "flying", "has_lost", "left", "rng", "window")

    def __init__(self, control: CongestionControl, flows: int, rng: ArrayRng) -> None:
        self.control = control
        self.rng = rng
        self.alpha = np.full(flows, FLOOR)
        self.left = np.zeros(flows)
        self.flying = np.zeros(flows)
        self.window = np.ones(flows)
        self.has_lost = np.zeros(flows, dtype=bool)
        self.cut_at = np.full(flows, -1.0)

    def send(self, now_s: float, came: Floats, lost: Floats) -> Floats:
        """Handle acknowledgements and losses; return the packets to send."""
        self.flying -= came + lost
        if self.control.rule is Rule.WINDOW:
            grown = np.where(self.has_lost, came / self.window, came)
            self.window += grown
            is_cut = (lost > 0) & (now_s - self.cut_at >= ROUND_TRIP_S)
            self.window = np.where(is_cut, np.maximum(1.0, self.window / 2), self.window)
            self.cut_at[is_cut] = now_s
            self.has_lost |= is_cut
            sent = self._room(self.window)
        else:
            sent = self._forage(came)
        self.flying += sent
        self.left = sent
        return sent

    def _forage(self, came: Floats) -> Floats:
        gain = LEAK * self.control.gain * came
        is_colony = self.control.rule is Rule.COLONY
        cost = LEAK * self.alpha * STEP_S if is_colony else LEAK * self.left
        self.alpha = np.maximum(self.alpha + gain - cost, FLOOR)
        wanted = self.rng.poisson(self.alpha * STEP_S).astype(np.float64)
        if not is_colony:
            return wanted
        ants = self.control.pool * self.alpha / self.control.gain * ROUND_TRIP_S + self.control.add
        return np.minimum(wanted, self._room(ants))

    def _room(self, limit: Floats) -> Floats:
        """Return how many whole packets fit under a limit on those in flight."""
        return np.maximum(0.0, np.floor(limit - self.flying + _ROUNDING))


def carry(
    control: CongestionControl, capacity: Floats, buffer: float, begins_s: Floats, rng: ArrayRng
) -> Carried:
    """Send through the link; ``capacity`` is packets a second, step by step."""
    steps = len(capacity)
    flows = len(begins_s)
    crowd = _Flows(control, flows, rng)
    later = round(ROUND_TRIP_S / STEP_S)
    came = np.zeros((steps + later + 1, flows))
    lost = np.zeros((steps + later + 1, flows))
    waiting = np.zeros(flows)
    served = np.zeros((steps, flows))
    queue = np.zeros(steps)
    sent_all = 0.0
    for step, servable in enumerate(capacity * STEP_S):
        now_s = step * STEP_S
        sent = crowd.send(now_s, came[step], lost[step])
        sent = np.where(begins_s <= now_s, sent, 0.0)
        crowd.flying = np.where(begins_s <= now_s, crowd.flying, 0.0)
        sent_all += float(sent.sum())
        waiting += sent
        total = float(waiting.sum())
        over = max(0.0, total - servable - buffer)
        dropped = sent * (over / sent.sum()) if over and sent.sum() else np.zeros(flows)
        waiting -= dropped
        total -= float(dropped.sum())
        passed = waiting * min(1.0, servable / total) if total else np.zeros(flows)
        waiting -= passed
        served[step], queue[step] = passed, waiting.sum()
        came[step + later] = passed
        lost[step + later] = dropped
    return Carried(served, queue, sent_all, float(lost.sum()), lost[later:-1].sum(axis=1))
