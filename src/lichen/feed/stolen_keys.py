"""Which keys the minutes of a circle declare stolen.

A steward who answers that somebody else may have a member's old phone removes that key for good,
and admits a new one in its place. If the new one comes later, by a link, the removal says
``stolen`` meanwhile. Any other removal for good is about the person, who keeps their key.
"""

from lichen.feed.circles import Circle, excluded_by
from lichen.feed.message import FeedId


def stolen_in(circle: Circle) -> set[FeedId]:
    """Return the stolen keys. Only those that have joined count, as minutes can list anybody."""
    if not circle.removals.excluded:
        return set()
    declared = set(circle.replaced)
    for entry in circle.minutes:
        if entry.statement.content.get("stolen") is True:
            declared.update(excluded_by(entry))
    return declared & circle.removals.excluded & {circle.founder, *circle.requests}
