"""Conversions between seconds and dates that work for every year on every system.

Python's own raise ``OSError`` on Windows before 1970 and after 3000, and a message can claim any
time.
"""

import datetime as dt
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Protocol

from lichen.system.clocks import local_rules

_EPOCH = dt.datetime(1970, 1, 1, tzinfo=dt.UTC)


class NamedZone(Protocol):
    """A time zone with its name."""

    @property
    def name(self) -> str:
        """An IANA name or an offset."""

    @property
    def rules(self) -> dt.tzinfo:
        """The zone's offsets from UTC."""


_CHOICE: ContextVar[Callable[[], NamedZone | None] | None] = ContextVar("zone", default=None)


@contextmanager
def zone_from(choice: Callable[[], NamedZone | None]) -> Iterator[None]:
    """Let ``choice`` give the local zone within a block and its tasks.

    If ``choice`` returns None, the machine's zone applies.
    """
    token = _CHOICE.set(choice)
    try:
        yield
    finally:
        _CHOICE.reset(token)


def chosen_zone() -> NamedZone | None:
    """Return the zone that replaces the machine's in the running task, if any."""
    choice = _CHOICE.get()
    return choice() if choice else None


def moment_at(seconds: float, zone: dt.tzinfo | None = None) -> dt.datetime:
    """Return a Unix time in a zone, by default the local one."""
    if zone is None and (choice := _CHOICE.get()) and (chosen := choice()):
        zone = chosen.rules
    return (_EPOCH + dt.timedelta(seconds=seconds)).astimezone(zone or local_rules())


def seconds_at(moment: dt.datetime) -> float:
    """Return the Unix time of a moment. One without a zone is in the local one."""
    chosen = chosen_zone()
    zone = moment.tzinfo or (chosen.rules if chosen else local_rules())
    return moment.replace(tzinfo=zone).timestamp()
