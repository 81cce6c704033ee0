"""The view protocols, the rows that views fold, and the sources of those rows.

A view is a few tables and a fold that writes messages into them. Folds are commutative and
idempotent: any order and any repetition give the same rows. That lets the engine fold the newest
messages first, resume after a crash, and rebuild a view at any time.
"""

import re
from collections.abc import Sequence
from typing import Any, Protocol, runtime_checkable

import apsw
import msgspec
import orjson

from lichen.feed.canonical import JsonError, JsonValue, parse_json
from lichen.feed.message import FeedId, MsgId
from lichen.store.errors import DAMAGED, StoreReadFailed
from lichen.store.log import Stored

LATE = "late_"
"""The name prefix of a late view: one that is added to an open store when first needed.

A run that does not add it keeps its tables and folds nothing into them.
"""
# In canonical text, the only escapes with these digits are lone surrogates.
_LONE_SURROGATE = re.compile(rb"(?<!\\)((?:\\\\)*)\\ud[89a-f][0-9a-f]{2}")


class FoldRow(msgspec.Struct, frozen=True, gc=False):
    """One decoded message, as ``View.fold`` gets it.

    ``received_no``, ``key``, ``author``, ``sequence`` and ``received_ms`` are as in ``Stored``;
    ``feed`` is the same as ``author``. ``timestamp`` is the time that the author claims, in
    milliseconds.

    ``content`` is untrusted: an object that can hold anything or, for a message that was not
    decrypted, a string, in which case ``type`` is None. Lone surrogates, which SQLite cannot store,
    are replaced with U+FFFD. ``group`` is the private group whose key decrypted the message; if
    that key arrives later, the message is folded again.
    """

    received_no: int
    key: MsgId
    feed: FeedId
    sequence: int
    timestamp: float
    received_ms: float
    content: dict[str, JsonValue] | str
    type: str | None
    group: str | None = None
    original: "FoldRow | None" = None
    """For a valid edit or deletion, the same author's message that it revises, as signed."""
    is_envelope: bool = False
    """Whether the content was decrypted from a ``.box2``."""

    def __repr__(self) -> str:
        return f"FoldRow({self.key})"  # the content may be decrypted private text


class View(Protocol):
    """SQLite tables that are derived from the log, and the fold that fills them.

    Any object with these members is a view. It may also have ``types``, a frozenset of the content
    types that it wants; ``title``, a name for people; ``is_early``, to be folded before other
    views; and ``unfold(db, numbers)``, which removes the rows of deleted messages and so avoids a
    rebuild.
    """

    @property
    def name(self) -> str:
        """The view's name, unique among all views of a peer."""
        ...

    @property
    def version(self) -> int:
        """Increase this when the schema or the fold changes; the view is then rebuilt."""
        ...

    @property
    def schema(self) -> str:
        """The SQL that creates the view's tables and indexes, under names that are unique."""
        ...

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Write messages into the tables, inside a transaction that the engine manages.

        Messages arrive in any order and may be repeated; the resulting rows must be the same. If
        this raises, the offending message is set aside and folding continues.
        """
        ...


@runtime_checkable
class TypedView(View, Protocol):
    """A view that gets only messages of certain types."""

    @property
    def types(self) -> frozenset[str]:
        """The content types that the view wants."""
        ...


@runtime_checkable
class TitledView(View, Protocol):
    """A view with a display name."""

    @property
    def title(self) -> str:
        """A short translatable description of what the view holds."""
        ...


@runtime_checkable
class UnfoldingView(View, Protocol):
    """A view that can remove messages; other views are rebuilt when messages are deleted."""

    def unfold(self, db: apsw.Connection, numbers: Sequence[int]) -> None:
        """Remove everything that the messages with these ``received_no`` contributed."""
        ...


@runtime_checkable
class EarlyView(TypedView, Protocol):
    """A typed view that is folded before the others, because every page needs it."""

    @property
    def is_early(self) -> bool:
        """Whether the whole log is scanned for this view first."""
        ...


def decode_row(stored: Stored) -> FoldRow:
    """Decode a stored message for the views. Raises ``StoreReadFailed`` if it is corrupt."""
    value: dict[str, Any] = decode_value(stored.data)
    try:
        content = value["content"]
        return FoldRow(
            stored.received_no,
            stored.key,
            stored.feed,
            stored.sequence,
            float(value["timestamp"]),
            stored.received_ms,
            content,
            content["type"] if isinstance(content, dict) else None,
        )
    except (KeyError, TypeError, ValueError) as error:
        raise StoreReadFailed(DAMAGED) from error


def decode_value(data: bytes) -> dict[str, JsonValue]:
    """Decode the ``data`` of a stored message, replacing lone surrogates.

    Raises ``StoreReadFailed`` for invalid JSON, which can only mean disk corruption.
    """
    try:
        value: dict[str, JsonValue] = orjson.loads(data)
    except orjson.JSONDecodeError:
        value = _decode_odd(data)
    return value


def _decode_odd(data: bytes) -> dict[str, JsonValue]:
    text = _LONE_SURROGATE.sub(rb"\1\\ufffd", data)
    try:
        value: JsonValue = orjson.loads(text)
    except orjson.JSONDecodeError:
        try:
            value = parse_json(text)
        except JsonError as error:
            raise StoreReadFailed(DAMAGED) from error
    if not isinstance(value, dict):
        raise StoreReadFailed(DAMAGED)
    return value
