"""The gate of a file: a view that decides which messages the other views get.

The engine gives it every slice first. If that changes the standing of a message which another view
has folded, the same transaction takes the message out of that view, or empties a view that cannot
unfold. So all views agree with the gate at each commit.
"""

from collections.abc import Iterable, Sequence
from typing import Final, Protocol, runtime_checkable

import apsw
import msgspec

from lichen.feed.group_access import Standing
from lichen.feed.intervals import Interval
from lichen.store.views.cursors import Cursor
from lichen.store.views.order import covering
from lichen.store.views.rows import FoldRow, UnfoldingView, View

_SHOWN_ONLY: Final = frozenset({Standing.SHOWN})


class Change(msgspec.Struct, frozen=True):
    """A message whose standing has changed. If ``is_new``, the gate had not seen it before."""

    received_no: int
    type: str | None
    before: Standing
    standing: Standing
    is_new: bool


@runtime_checkable
class Gate(View, Protocol):
    """A view that stores the standing of messages. It must not fail on any content."""

    def judge(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> list[Change]:
        """Fold messages, and return the changes of standing that follow."""

    def hidden(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> dict[int, Standing]:
        """Return the standing of those messages that are not shown, by ``received_no``."""


class Correction(msgspec.Struct, frozen=True):
    """The messages that a view must drop, and the intervals that it must fold again."""

    cursor: Cursor
    dropped: list[int]
    again: list[Interval]

    @property
    def is_rebuild(self) -> bool:
        """Whether the view has to be emptied."""
        return bool(self.dropped) and not isinstance(self.cursor.view, UnfoldingView)


def admitted(view: View, rows: Iterable[FoldRow], hidden: dict[int, Standing]) -> list[FoldRow]:
    """Return the rows whose standing a view accepts."""
    accepted = _standings_of(view)
    return [
        msgspec.structs.replace(row, is_silenced=True) if row.received_no in hidden else row
        for row in rows
        if hidden.get(row.received_no, Standing.SHOWN) in accepted
    ]


def correction_for(cursor: Cursor, changes: Iterable[Change]) -> Correction | None:
    """Return how changes of standing affect a view; None if they do not."""
    if is_unfiltered(cursor.view):
        return None
    accepted = _standings_of(cursor.view)
    dropped: list[int] = []
    again: list[int] = []
    for each in changes:
        is_wanted = cursor.types is None or each.type in cursor.types
        # A view can be ahead of the gate if an earlier version of the program has folded it.
        if not is_wanted or (each.is_new and not cursor.holds_any([each.received_no])):
            continue
        if each.before in accepted:
            dropped.append(each.received_no)
        if each.standing in accepted:
            again.append(each.received_no)
    return Correction(cursor, dropped, covering(again)) if dropped or again else None


def is_unfiltered(view: View) -> bool:
    """Return whether a view takes even void messages, so that its readers ask the gate."""
    return Standing.VOID in _standings_of(view)


def _standings_of(view: View) -> frozenset[Standing]:
    return getattr(view, "standings", _SHOWN_ONLY)
