"""What a host says about when its members could write. All times are Unix times."""

import msgspec

GAP_S_MAX = 86_400.0
"""A longer interruption is an absence. A night or an update is shorter."""
ABSENCES_MAX = 8
"""Absences that are listed: two months of weekends.

Older ones are merged, since a question may still wait for them.
"""

Absence = tuple[float, float]
"""When a host left, and when it returned."""


class Uptime(msgspec.Struct, frozen=True):
    """Until when a host is known to have served its members, and its absences before that."""

    until_s: float
    absences: tuple[Absence, ...] = ()

    def extended_to(self, now_s: float) -> Uptime:
        """Return the uptime of a host that serves its members now, even if the clock went back."""
        absences = [(left, min(back, now_s)) for left, back in self.absences if left < now_s]
        if now_s - self.until_s > GAP_S_MAX:
            absences.append((self.until_s, now_s))
        if len(absences) > ABSENCES_MAX:
            absences[:2] = [(absences[0][0], absences[1][1])]
        return Uptime(now_s, tuple(absences))

    def was_absent(self, from_s: float, to_s: float, now_s: float) -> bool:
        """Return whether the host was absent during any part of a period.

        The time after ``until_s`` counts as an interruption. So an outdated uptime is safe to use,
        and no timer has to notice sleep in time.
        """
        return any(left < to_s and from_s < back for left, back in self.extended_to(now_s).absences)
