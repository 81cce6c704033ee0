"""The type of an event that Activity lists."""

from lichen.sdk import Statement
from lichen.words import Phrase

NAME = "{name}"

News = tuple[str, Statement, Phrase, float]
"""A word for what has happened, the message that caused it, its sentence, and its time."""


def since(what: str, cause: Statement, sentence: Phrase) -> News:
    """Return an event that is news from the arrival of its message."""
    return what, cause, sentence, cause.received_ms
