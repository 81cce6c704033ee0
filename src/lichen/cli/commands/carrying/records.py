"""Members of the records that the peer sends."""

from lichen.cli.session import member, number_member
from lichen.cli.words import WORDS
from lichen.feed.canonical import JsonValue


def count_in(record: JsonValue, name: str) -> str:
    """Return a number as people read it."""
    return WORDS.number(int(number_member(record, name)))


def items_in(record: JsonValue, name: str) -> list[JsonValue]:
    """Return a member that is a list, else an empty one."""
    found = member(record, name)
    return found if isinstance(found, list) else []
