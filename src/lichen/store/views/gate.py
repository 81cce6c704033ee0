"""The gate of a file: a view that decides which messages the other views get.

The engine gives it every slice first. If that changes the visibility of a message which another
view has folded, the same transaction takes the message out of that view, or empties a view that
cannot unfold. So all views agree with the gate at each commit.
"""

from collections.abc import Iterable, Sequence
from typing import Final, Protocol, runtime_checkable

import apsw
import msgspec

from lichen.feed.group_access import Visibility
from lichen.feed.intervals import Interval
from lichen.store.views.cursors import Cursor
from lichen.store.views.order import covering
from lichen.store.views.rows import FoldRow, UnfoldingView, View

_SHOWN_ONLY: Final = frozenset({Visibility.SHOWN})


class Change(msgspec.Struct, frozen=True):
    """A message whose visibility has changed. If ``is_new``, the gate had not seen it before."""

    received_no: int
    type: str | None
    before: Visibility
    visibility: Visibility
    is_new: bool


@runtime_checkable
class Gate(View, Protocol):
    """A view that stores the visibility of messages. It must not fail on any content."""

    def judge(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> list[Change]:
        """Fold messages, and return the changes of visibility that follow."""

    def hidden(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> dict[int, Visibility]:
        """Return the visibility of those messages that are not shown, by ``received_no``."""

    def of_other_types(
        self, db: apsw.Connection, interval: Interval, types: Sequence[str]
    ) -> set[int]:
        """Return the ``received_no`` of messages that are known to have none of these types."""


class Correction(msgspec.Struct, frozen=True):
    """The messages that a view must drop, and the intervals that it must fold again."""

    cursor: Cursor
    dropped: list[int]
    again: list[Interval]

    @property
    def is_rebuild(self) -> bool:
        """Whether the view has to be emptied."""
        return bool(self.dropped) and not isinstance(self.cursor.view, UnfoldingView)


def admitted(view: View, rows: Iterable[FoldRow], hidden: dict[int, Visibility]) -> list[FoldRow]:
    """Return the rows whose visibility a view accepts."""
    accepted = _visibilities_of(view)
    return [
        msgspec.structs.replace(row, is_silenced=True) if row.received_no in hidden else row
        for row in rows
        if hidden.get(row.received_no, Visibility.SHOWN) in accepted
    ]


def correction_for(cursor: Cursor, changes: Iterable[Change]) -> Correction | None:
    """Return how changes of visibility affect a view; None if they do not."""
    if is_unfiltered(cursor.view):
        return None
    accepted = _visibilities_of(cursor.view)
    dropped: list[int] = []
    again: list[int] = []
    for change in changes:
        is_wanted = cursor.types is None or change.type in cursor.types
        # A view can be ahead of the gate if an earlier version of the program has folded it.
        if not is_wanted or (change.is_new and not cursor.holds_any([change.received_no])):
            continue
        if change.before in accepted:
            dropped.append(change.received_no)
        if change.visibility in accepted:
            again.append(change.received_no)
    return Correction(cursor, dropped, covering(again)) if dropped or again else None


def is_unfiltered(view: View) -> bool:
    """Return whether a view takes even void messages, so that its readers ask the gate."""
    return Visibility.VOID in _visibilities_of(view)


def _visibilities_of(view: View) -> frozenset[Visibility]:
    return getattr(view, "visibilities", _SHOWN_ONLY)
