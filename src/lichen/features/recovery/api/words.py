"""The request that notes a check of the recovery words, and its result.

The words are the secret key. The caller compares them itself, and names only the id. Automatic
backups wait for this note, since the words open them.
"""

from collections.abc import Sequence
from typing import Self

from lichen.api.requests import OwnRequest, Record
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId


class WordsChecked(Record, frozen=True):
    """The identity whose recovery words the owner has."""

    id: FeedId
    is_checked: bool


class NoteWordsChecked(OwnRequest[WordsChecked]):
    """Note that the owner has the recovery words, which the caller has compared with the key."""

    METHOD = "lichen.noteWordsChecked"
    POSITIONAL = ("id",)

    id: str
    """The own id, only as a bare argument. Anything else is the error ``wrong-key``."""

    @classmethod
    def parse(cls, args: Sequence[JsonValue]) -> Self:
        """Return the request, with an empty id unless the first argument is a text."""
        return cls(args[0] if args and isinstance(args[0], str) else "")
