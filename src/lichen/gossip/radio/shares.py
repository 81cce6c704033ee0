"""How a station divides its budget, so that old messages leave airtime for new ones.

An urgent frame waits only while more than its share of the budget is used. Routine frames may fill
half of the budget. Beyond that, each kind of them has a small allowance, so that none starves.
"""

from typing import Literal

from lichen.gossip.radio.budget import HOUR_S, Budget

Kind = Literal["own-news", "own-repair", "request", "relay", "heads", "answer", "backlog"]

URGENT_SHARES: dict[Kind, float] = {
    "own-news": 1.0,
    "own-repair": 0.85,
    "request": 0.85,
    "relay": 0.8,
}
ALLOWANCES: dict[Kind, float] = {"heads": 0.1, "answer": 0.1, "backlog": 0.2}
"""The share that each kind of routine frame may use after ``ROUTINE_SHARE`` is full."""
ROUTINE_SHARE = 0.5
ROUTINE_SHARE_MAX = 0.65
"""The allowances end here; the rest is for urgent frames."""


class Shares:
    """A budget, and what each kind of routine frame has used of it."""

    __slots__ = ("_budget", "_frame_s", "_routine")

    def __init__(self, budget: Budget, frame_s_max: float) -> None:
        self._budget = budget
        self._frame_s = frame_s_max
        duty_percent = 100 * budget.airtime_s_max / HOUR_S
        # Kinds are not saved, and a restart must not give the backlog a second allowance.
        self._routine = {
            kind: Budget(duty_percent, budget.spent if kind == "backlog" else ())
            for kind in ALLOWANCES
        }

    def allows_at(self, kind: Kind, now: float) -> float:
        """Return when a frame of this kind may be sent, if no other is sent before it."""

        def below(share: float, budget: Budget = self._budget) -> float:
            return budget.allows_at(self._frame_s, share, now)

        if kind in URGENT_SHARES:
            return below(URGENT_SHARES[kind])
        # The frame itself counts, because at long range it takes a fifth of the budget.
        frame = self._frame_s / self._budget.airtime_s_max
        allowance_at = max(
            below(ALLOWANCES[kind], self._routine[kind]),
            below(max(ROUTINE_SHARE_MAX - frame, ROUTINE_SHARE)),
        )
        return min(below(ROUTINE_SHARE - frame), allowance_at)

    def spend(self, kind: Kind, airtime_s: float, now: float) -> None:
        """Record a frame."""
        self._budget.spend(airtime_s, now)
        if kind in self._routine:
            self._routine[kind].spend(airtime_s, now)
