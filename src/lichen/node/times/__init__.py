"""Parses dates, times and time zones as users type them (docs/reference/input.md).

An invalid or ambiguous text raises an ApiError that names the cause.
"""

from lichen.node.times.moments import parse_day, parse_past, parse_time, span_s
from lichen.node.times.zones import Zone, local_zone, parse_zone

__all__ = ["Zone", "local_zone", "parse_day", "parse_past", "parse_time", "parse_zone", "span_s"]
