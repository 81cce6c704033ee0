"""A token bucket for rate limits. The caller supplies the time."""


class TokenBucket:
    """Refills at ``per_s`` tokens a second, up to ``burst``."""

    __slots__ = ("_at", "_burst", "_left", "per_s")

    def __init__(self, per_s: float, burst: float, now: float) -> None:
        self.per_s = per_s
        self._burst = self._left = burst
        self._at = now

    def spend(self, amount: float, now: float) -> float:
        """Spend tokens, going into debt if needed, and return the seconds until it is repaid."""
        self._left = min(self._burst, self._left + (now - self._at) * self.per_s) - amount
        self._at = now
        return max(0.0, -self._left / self.per_s)

    def take(self, now: float, amount: float = 1) -> bool:
        """Spend tokens if there are enough, and return whether there were."""
        if self.spend(amount, now):
            self._left += amount
            return False
        return True
