"""The view of expenses: the valid messages of each group.

What they add up to depends on the circle's minutes, so ``ledger.py`` counts them in memory.
"""

from collections.abc import Sequence

import apsw
import orjson

from lichen.apps.market.expenses.content import (
    BILL,
    OBJECTION,
    Envelope,
    encode_message,
    parse_message,
)
from lichen.feed.refs import is_msg_id
from lichen.sdk import FoldRow, Peer, Visibility
from lichen.words import N_

_SCHEMA = """
CREATE TABLE market_expenses(
    key TEXT NOT NULL UNIQUE, group_id TEXT NOT NULL, circle TEXT NOT NULL,
    is_silenced INTEGER NOT NULL, author TEXT NOT NULL, sequence INTEGER NOT NULL,
    claimed_ms REAL NOT NULL, received_ms REAL NOT NULL, content TEXT NOT NULL) STRICT;
CREATE INDEX market_expenses_by_circle ON market_expenses(group_id, circle, is_silenced, key);
CREATE TABLE market_expense_circles(
    group_id TEXT NOT NULL, circle TEXT NOT NULL,
    PRIMARY KEY (group_id, circle)) STRICT, WITHOUT ROWID;
"""
_ADD = "INSERT OR REPLACE INTO market_expenses VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)"
_ADD_CIRCLE = "INSERT OR IGNORE INTO market_expense_circles VALUES (?, ?)"


class ExpensesView:
    """Stores the versions of bills and the objections to them."""

    name = "market_expenses"
    title = N_("Expenses")
    version = 1
    types = frozenset({BILL, OBJECTION})
    visibilities = frozenset({Visibility.SHOWN, Visibility.SILENCED})
    """What a removal silences does not count. It is kept to tell whose balance that has changed."""
    schema = _SCHEMA

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Add the valid messages of private groups."""
        for row in rows:
            content = row.content
            if not (row.group and isinstance(content, dict) and is_msg_id(content.get("circle"))):
                continue
            envelope = Envelope(
                key=row.key,
                author=row.author,
                sequence=row.sequence,
                claimed_ms=row.timestamp,
                received_ms=row.received_ms,
            )
            message = parse_message(content, envelope)
            if message is None:
                continue
            checked = encode_message(message)
            if row.is_silenced:
                checked.pop("note", None)
            place = row.key, row.group, str(content["circle"]), row.is_silenced
            origin = row.author, row.sequence, float(row.timestamp), row.received_ms
            db.execute(_ADD, (*place, *origin, orjson.dumps(checked).decode()))
            db.execute(_ADD_CIRCLE, (row.group, str(content["circle"])))


def has_expenses(peer: Peer) -> bool:
    """Return whether any message is stored. Without one, callers need not import the rules."""
    any_circle = "SELECT 1 FROM market_expense_circles WHERE group_id > '' LIMIT 1"
    return bool(peer.private.views.read(any_circle, ()))
