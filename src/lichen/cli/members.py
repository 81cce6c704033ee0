"""Reads JSON whose shape is not Lichen's to define, such as the content of a message."""

from lichen.feed.canonical import JsonValue


def member(value: JsonValue, *path: str) -> JsonValue:
    """Return the value at a path of keys in nested JSON objects, or None if it is absent."""
    for key in path:
        value = value.get(key) if isinstance(value, dict) else None
    return value


def text_member(value: JsonValue, *path: str) -> str:
    """Return the string at a path of keys, or "" if there is none."""
    text = member(value, *path)
    return text if isinstance(text, str) else ""


def number_member(value: JsonValue, *path: str) -> float:
    """Return the number at a path of keys, or 0 if there is none."""
    number = member(value, *path)
    return number if isinstance(number, int | float) and not isinstance(number, bool) else 0


def list_member(value: JsonValue, *path: str) -> list[JsonValue]:
    """Return the list at a path of keys, or an empty one if there is none."""
    items = member(value, *path)
    return items if isinstance(items, list) else []
