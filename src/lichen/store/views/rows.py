"""The view protocols, the rows that views fold, and the sources of those rows.

A view is a few tables and a fold that writes messages into them. Folds are commutative and
idempotent: any order and any repetition give the same rows. That lets the engine fold the newest
messages first, resume after a crash, and rebuild a view at any time.
"""

import re
from collections.abc import Callable, Collection, Iterable, Sequence
from concurrent.futures import Future
from typing import Any, Protocol, runtime_checkable

import apsw
import msgspec
import orjson

from lichen.feed.canonical import JsonError, JsonValue, parse_json
from lichen.feed.intervals import Interval
from lichen.feed.message import FeedId, MsgId
from lichen.feed.revisions import REVISES, original_of
from lichen.store.errors import DAMAGED, StoreReadFailed
from lichen.store.log import Log, Stored

LATE = "late_"
"""The name prefix of a late view: one that is added to an open store when first needed.

A run that does not add it keeps its tables and folds nothing into them.
"""
Values = list[tuple[Any, ...]]
"""The bindings of a statement for many rows."""
# In canonical text, the only escapes with these digits are lone surrogates.
_LONE_SURROGATE = re.compile(rb"(?<!\\)((?:\\\\)*)\\ud[89a-f][0-9a-f]{2}")


class FoldRow(msgspec.Struct, frozen=True, gc=False):
    """One decoded message, as ``View.fold`` gets it.

    ``received_no``, ``key``, ``author``, ``sequence`` and ``received_ms`` are as in ``Stored``.
    ``timestamp`` is the time that the author claims, in milliseconds.

    ``content`` is untrusted: an object that can hold anything or, for a message that was not
    decrypted, a string, in which case ``type`` is None. Lone surrogates, which SQLite cannot store,
    are replaced with U+FFFD. ``group`` is the private group whose key decrypted the message; if
    that key arrives later, the message is folded again.
    """

    received_no: int
    key: MsgId
    author: FeedId
    sequence: int
    timestamp: float
    received_ms: float
    content: dict[str, JsonValue] | str
    type: str | None
    group: str | None = None
    original: FoldRow | None = None
    """For a valid edit or deletion, the same author's message that it revises, as signed."""
    is_envelope: bool = False
    """Whether the content was decrypted from a ``.box2``."""
    key_hash: str = ""
    """The hash of the group's key that decrypted it; empty for the first key."""
    is_group_root: bool = False
    """Whether it is the message that created its group."""
    is_silenced: bool = False
    """Whether its group does not show it. Only a view with ``visibilities`` gets such rows."""

    def __repr__(self) -> str:
        return f"FoldRow({self.key})"  # the content may be decrypted private text


class View(Protocol):
    """SQLite tables that are derived from the log, and the fold that fills them.

    Any object with these members is a view. It may also have ``types``, a frozenset of the content
    types that it wants; ``title``, a name for people; ``is_early``, with ``types``, to be folded
    first; ``unfold(db, numbers)``, which removes the rows of deleted messages and so avoids a
    rebuild; and the two halves of its fold, ``prepare_rows(rows)`` and ``write_rows(db,
    prepared)``, of which the first can then run in another process.

    A private view gets no messages of people who are silenced in a group, unless it has
    ``visibilities``, a frozenset of each ``Visibility`` that it accepts.
    """

    @property
    def name(self) -> str:
        """The view's name, unique among all views of a peer."""

    @property
    def version(self) -> int:
        """Increase this when the schema or the fold changes; the view is then rebuilt."""

    @property
    def schema(self) -> str:
        """The SQL that creates the view's tables and indexes, under names that are unique."""

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Write messages into the tables, inside a transaction that the engine manages.

        Messages arrive in any order and may be repeated; the resulting rows must be the same. If
        this raises, the offending message is set aside and folding continues.
        """


@runtime_checkable
class UnfoldingView(View, Protocol):
    """A view that can remove messages; other views are rebuilt when messages are deleted."""

    def unfold(self, db: apsw.Connection, numbers: Sequence[int]) -> None:
        """Remove everything that the messages with these ``received_no`` contributed."""


class PreparingView(View, Protocol):
    """A view whose fold is ``write_rows(db, prepare_rows(rows))``. It must be picklable."""

    def prepare_rows(self, rows: Sequence[FoldRow]) -> Any:
        """Compute what to write, as values that ``marshal`` takes, from the rows alone."""

    def write_rows(self, db: apsw.Connection, prepared: Any, /) -> None:
        """Write a result of ``prepare_rows``."""


def types_of(views: Iterable[View]) -> frozenset[str] | None:
    """Return the content types that some views want; None for all."""
    wanted = [getattr(view, "types", None) for view in views]
    return None if None in wanted else frozenset().union(*filter(None, wanted))


def rows_for(view: View, rows: Sequence[FoldRow]) -> Sequence[FoldRow]:
    """Return the rows of the types that a view wants."""
    types = getattr(view, "types", None)
    return rows if types is None else [row for row in rows if row.type in types]


def delete_rows(db: apsw.Connection, numbers: Sequence[int], *tables: str) -> None:
    """Delete the rows with these ``received_no``; a table without such an index is scanned."""
    listed = orjson.dumps(list(numbers)).decode()
    for table in tables:
        gone = "WHERE received_no IN (SELECT value FROM json_each(?))"
        db.execute(f"DELETE FROM {table} {gone}", (listed,))  # noqa: S608 (fixed names)


def decode_row(stored: Stored) -> FoldRow:
    """Decode a stored message for the views. Raises ``StoreReadFailed`` if it is corrupt."""
    value: dict[str, Any] = decode_value(stored.data)
    try:
        content = value["content"]
        return FoldRow(
            stored.received_no,
            stored.key,
            stored.author,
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


class Source(Protocol):
    """Supplies the rows for an interval of the log, omitting messages that it cannot read.

    It is called in the writer thread, and answers at once or later from another thread. An answered
    interval counts as folded. A stale request is cancelled and repeated. It fails only with a
    ``StoreError`` that quotes no message.
    """

    def __call__(
        self, log: Log, interval: Interval, types: Sequence[str] | None, skipped: Collection[int], /
    ) -> Future[list[FoldRow]]:
        """Return the rows, oldest first. Other types and ``skipped`` numbers may be left out."""


class ViewsFile(msgspec.Struct, frozen=True):
    """An extra file of views in a data folder, with its own source of rows.

    View names are unique across files. ``on_written`` is called in the writer thread after each
    commit.
    """

    name: str
    views: Sequence[View]
    source: Source
    on_written: Callable[[], None] | None = None


def log_rows(
    log: Log, interval: Interval, types: Sequence[str] | None, _skipped: Collection[int] = ()
) -> Future[list[FoldRow]]:
    """Return the messages as they are stored, at once. This is the source of views.db."""
    rows: Future[list[FoldRow]] = Future()
    # Read first: the traceback of a decoding error would keep the connection borrowed.
    rows.set_result(decode_rows(log, list(log.between(*interval, types))))
    return rows


def decode_rows(log: Log, messages: Iterable[Stored]) -> list[FoldRow]:
    """Decode stored messages, each revision with its original."""
    rows = map(decode_row, messages)
    return [_with_original(log, row) if row.type in REVISES else row for row in rows]


def _with_original(log: Log, row: FoldRow) -> FoldRow:
    """Attach its original to a revision. That is earlier in the same feed, so it is stored."""
    key = original_of(row.content) if isinstance(row.content, dict) else None
    stored = None if key is None else log.get(key)
    if stored is None or stored.author != row.author:
        return row
    original = decode_row(stored)
    if original.type not in REVISES[row.type]:
        return row
    return msgspec.structs.replace(row, original=original)
