"""The type of an action that the peer takes by itself."""

from collections.abc import Awaitable, Callable
from typing import NamedTuple

from lichen.apps.circles import api
from lichen.sdk import Duty


class Step(NamedTuple):
    """An action that is due: its unique name, its description, and the function that takes it."""

    name: str
    duty: Duty
    take: Callable[[], Awaitable[api.Done | None]]
