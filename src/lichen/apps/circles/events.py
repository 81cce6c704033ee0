"""The type of an event that Activity lists."""

from typing import NamedTuple

from lichen.sdk import Statement
from lichen.words import Phrase

NAME = "{name}"


class News(NamedTuple):
    """An event, or a reminder."""

    what: str
    """A word for what has happened. With the cause it makes the id, to which read marks refer."""
    cause: Statement
    sentence: Phrase
    at_ms: float


def since(what: str, cause: Statement, sentence: Phrase) -> News:
    """Return an event that is news from the arrival of its message."""
    return News(what, cause, sentence, cause.received_ms)
