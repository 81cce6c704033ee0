"""Conversions between seconds and dates that work for every year on every system.

Python's own raise ``OSError`` on Windows before 1970 and after 3000, and a message can claim any
time.
"""

import datetime as dt

from lichen.system.clocks import local_rules

_EPOCH = dt.datetime(1970, 1, 1, tzinfo=dt.UTC)


def moment_at(seconds: float, zone: dt.tzinfo | None = None) -> dt.datetime:
    """Return a Unix time in a zone, by default that of this machine."""
    return (_EPOCH + dt.timedelta(seconds=seconds)).astimezone(zone or local_rules())


def seconds_at(moment: dt.datetime) -> float:
    """Return the Unix time of a moment. One without a zone is in that of this machine."""
    return moment.replace(tzinfo=moment.tzinfo or local_rules()).timestamp()
