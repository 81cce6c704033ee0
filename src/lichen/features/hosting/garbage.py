"""Moves Python's full garbage collections to times when no member uses the host's site.

A host runs all members' peers in one process, so a full collection visits the objects of all and
stops them all meanwhile. Python starts one after many objects were created, which is when somebody
is waiting. Only cycles that have outlived two collections of new objects need it, such as a stopped
peer. ``gc.freeze`` is not used, since frozen cycles are never freed.

A *promotion* is a collection of the middle generation, whose survivors become old. ``Host`` calls
``QuietCollector.check`` once a minute, and the site's router reports the members' requests.

Each check also returns free memory to the system. A member's first sync needs much more heap than
their peer does afterwards, and the C library would keep it.
"""

import gc

from lichen.system.memory import return_free_memory

QUIET_CHECKS = 5
"""After this many checks without a request, nobody is expected to notice a pause."""
PROMOTIONS_MIN = 10
"""A full collection is due after this many promotions, as by Python's default."""
PROMOTIONS_MAX = 50
"""After this many promotions, Python may collect even on a busy site.

Each can leave 1 MB of garbage, mostly closed connections.
"""
_BACKGROUND_PATHS = ("/live", "/-/poll")
"""What an open tab requests by itself, so it does not show that somebody is waiting."""


def postpone_collections() -> None:
    """Keep Python from starting a full collection in this process before ``PROMOTIONS_MAX``.

    The threshold is never put back, since two hosts in one process would do that out of order.
    """
    gc.set_threshold(*gc.get_threshold()[:2], PROMOTIONS_MAX)


class QuietCollector:
    """Runs the postponed collections."""

    def __init__(self) -> None:
        self._quiet_checks = 0
        self._promotions_at_collection = _promotions()

    def note_request(self, path: str) -> None:
        """Note a member's request, unless a tab that was left open would also make it."""
        if path not in _BACKGROUND_PATHS:
            self._quiet_checks = 0

    def check(self) -> None:
        """Collect if that is due and the site is quiet. In any case, return free memory."""
        self._quiet_checks += 1
        is_due = _promotions() - self._promotions_at_collection >= PROMOTIONS_MIN
        if is_due and self._quiet_checks >= QUIET_CHECKS:
            gc.collect()
            self._promotions_at_collection = _promotions()
        return_free_memory()


def _promotions() -> int:
    """Return how often the middle generation was collected, whose survivors become old."""
    return int(gc.get_stats()[1]["collections"])
