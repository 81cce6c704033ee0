"""The type of an action that the peer takes by itself, such as closing an overdue poll.

``membership/`` and ``polls/`` yield the steps that are due, and ``duties.py`` takes them.
"""

from collections.abc import Awaitable, Callable
from typing import NamedTuple

from lichen.apps.circles import api
from lichen.sdk import Duty


class Step(NamedTuple):
    """An action that is due."""

    name: str
    """What identifies it, such as "close POLL_ID".

    Once a step has published something, no step of that name is taken again until the peer
    restarts.
    """
    duty: Duty
    """The step's description, which the owner sees while publishing is paused."""
    take: Callable[[], Awaitable[api.Done | None]]
    """Performs it.

    After None, a result without messages or an ApiError, it is tried again later if it is still
    due.
    """
