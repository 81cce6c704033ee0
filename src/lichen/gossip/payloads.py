"""Lenient parsing of the JSON that peers send."""

from collections.abc import Mapping

import orjson


def parse_json(data: bytes) -> object:
    """Parse JSON; return None if it is invalid."""
    try:
        return orjson.loads(data)
    except orjson.JSONDecodeError:
        return None


def first_argument(args: bytes) -> object:
    """Return the first argument of a call, or None."""
    values = parse_json(args)
    return values[0] if isinstance(values, list) and values else None


def first_option(args: bytes) -> Mapping[str, object]:
    """Return the first argument of a call if it is an object, else an empty one."""
    options = first_argument(args)
    return options if isinstance(options, dict) else {}
