"""How much somebody may do in a while: a token bucket. The clock is an argument."""


class Allowance:
    """Grows by ``per_s`` each second, up to ``burst``."""

    __slots__ = ("_at", "_burst", "_left", "per_s")

    def __init__(self, per_s: float, burst: float, now: float) -> None:
        self.per_s = per_s
        self._burst = self._left = burst
        self._at = now

    def spend(self, amount: float, now: float) -> float:
        """Spend, even on credit; return the seconds until the debt is paid."""
        self._left = min(self._burst, self._left + (now - self._at) * self.per_s) - amount
        self._at = now
        return max(0.0, -self._left / self.per_s)

    def take(self, now: float, amount: float = 1) -> bool:
        """Spend without credit; tell whether there was enough."""
        if self.spend(amount, now):
            self._left += amount
            return False
        return True
