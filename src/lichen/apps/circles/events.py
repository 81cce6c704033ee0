"""The type of an event that Activity, the owner's page of news, lists.

``polls/`` and ``membership/`` yield these, and ``news.py`` turns them into Activity's items.
"""

from typing import NamedTuple

from lichen.sdk import Statement
from lichen.words import Phrase

NAME = "{name}"
"""Give this as ``name`` to keep the placeholder in a sentence.

Activity fills in the item's author.
"""


class News(NamedTuple):
    """An event, or a reminder."""

    what: str
    """A key for what has happened, such as "asked".

    With the id of ``cause`` it makes the item's id. Read marks refer to that id, so a changed key
    shows the item as unread again.
    """
    cause: Statement
    """The message behind the event. For a reminder it is the one that the reminder is about."""
    sentence: Phrase
    """What the owner reads. It has no private or untrusted text, such as a title."""
    at_ms: float
    """When it becomes news, as a Unix time. For a reminder that can be in the future."""
    is_owed: bool = False
    """The owner has yet to do what the event asks of them, so it is listed however old it is."""


def since(what: str, cause: Statement, sentence: Phrase) -> News:
    """Return an event that is dated by the arrival of ``cause`` on this peer.

    The date that the message claims would not do: one that arrives days late is still news here.
    """
    return News(what, cause, sentence, cause.received_ms)
