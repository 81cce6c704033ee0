"""Which views are left out of folding for now.

One post changes about twenty pages of views.db, and a hundred posts only a few times as many. So a
view with ``is_deferrable`` skips the newest messages until there are ``DEFERRED_MAX`` or somebody
reads it. Readers cannot tell: ``Views`` has these messages folded before it answers.

A view with ``is_last`` leaves a large backlog until the other views and the audit are complete.
"""

import re
from collections.abc import Callable, Collection, Sequence
from functools import lru_cache

import apsw

from lichen.feed.intervals import count, first_gap
from lichen.store.views.cursors import Cursor
from lichen.store.views.order import STRETCH_ROWS, Wanted
from lichen.store.views.tables import table_owners

DEFERRED_MAX = 100
"""How many new messages make a deferrable view fold them although nobody reads it.

So a reader waits for one slice.
"""
READING_S = 1.0
"""How long after a wait a view defers nothing, so that not each query of a page has to wait."""
CATCH_UP_S_MAX = 2.0
"""How long a reader waits for deferred messages. After that, the view counts as behind."""
QUERIES_MAX = 1_024
"""Texts of queries whose views are remembered: more than all apps have."""

_WORD = re.compile(r"\w+")


def defer(cursor: Cursor, last_no: int, waiting: Sequence[Wanted], now: float) -> bool:
    """Defer the newest messages of a view if it may lack them; return whether it does."""
    if not cursor.is_deferrable:
        return False
    if any(cursor.view.name in wanted.names for wanted in waiting):
        cursor.awaited_at = now
    if now <= cursor.awaited_at + READING_S or cursor.planned != cursor.folded:
        return False
    gap = first_gap(cursor.folded, last_no)
    if gap is None or gap[1] < last_no or count((gap,)) >= DEFERRED_MAX:
        return False
    cursor.deferred = gap
    return True


def goes_last(cursor: Cursor, last_no: int, waiting: Sequence[Wanted]) -> bool:
    """Return whether a view has a backlog that can wait for all other work."""
    return (
        cursor.is_last
        and last_no - count(cursor.planned) > STRETCH_ROWS
        and all(wanted.is_short or cursor.view.name not in wanted.names for wanted in waiting)
    )


def view_finder(db: apsw.Connection, names: Collection[str]) -> Callable[[str], frozenset[str]]:
    """Return a function that tells, from a query's SQL, which of the views ``names`` it reads.

    A view counts if one of its tables is named in the SQL.
    """
    owners = {table.lower(): view for table, view in table_owners(db).items() if view in names}

    @lru_cache(QUERIES_MAX)
    def views_in(sql: str) -> frozenset[str]:
        return frozenset(owners[word] for word in _WORD.findall(sql.lower()) if word in owners)

    return views_in
