"""The view of expenses: a database table of the valid messages about bills in private groups.

The peer calls ``fold`` with the decrypted messages of the listed ``types``. What they add up to
depends on who is a member according to the circle's minutes, which can arrive later. So the view
checks only a message's form. ``books.py`` reads the rows, and ``ledger.py`` counts them in memory.

A message is *silenced* if its author was removed from the group for good, and wrote it after the
last message that the removal accepts. The small table ``market_expense_circles`` lists the circles
that any message names, so that they are found without a scan of all messages.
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
    claimed_ms REAL NOT NULL, received_ms REAL NOT NULL, received_no INTEGER NOT NULL,
    content TEXT NOT NULL) STRICT;
CREATE INDEX market_expenses_by_circle ON market_expenses(group_id, circle, is_silenced, key);
CREATE TABLE market_expense_circles(
    group_id TEXT NOT NULL, circle TEXT NOT NULL,
    PRIMARY KEY (group_id, circle)) STRICT, WITHOUT ROWID;
"""
_ADD = "INSERT OR REPLACE INTO market_expenses VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)"
_ADD_CIRCLE = "INSERT OR IGNORE INTO market_expense_circles VALUES (?, ?)"


class ExpensesView:
    """Stores the versions of bills and the objections to them."""

    name = "market_expenses"
    title = N_("Expenses")
    version = 2
    types = frozenset({BILL, OBJECTION})
    visibilities = frozenset({Visibility.SHOWN, Visibility.SILENCED})
    """Silenced messages do not count, but Activity needs them to say whose balance has changed."""
    schema = _SCHEMA

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Add the valid messages of private groups."""
        for row in rows:
            content = row.content
            # Expenses exist only in private circles, so a public or direct message is ignored.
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
            # Encoding it again stores only the fields that were checked.
            checked = encode_message(message)
            # Of a silenced message only the amounts are needed, and its text is not to be shown.
            if row.is_silenced:
                checked.pop("note", None)
            identity = row.key, row.group, str(content["circle"]), row.is_silenced
            origin = (
                row.author,
                row.sequence,
                float(row.timestamp),
                row.received_ms,
                row.received_no,
            )
            db.execute(_ADD, (*identity, *origin, orjson.dumps(checked).decode()))
            db.execute(_ADD_CIRCLE, (row.group, str(content["circle"])))


def has_expenses(peer: Peer) -> bool:
    """Return whether any message about a bill is stored.

    Without one, callers skip their work, and need not import the modules that count bills.
    """
    # The condition is true for every row. It makes SQLite use the key, since no query may scan.
    any_circle = "SELECT 1 FROM market_expense_circles WHERE group_id > '' LIMIT 1"
    return bool(peer.private.views.read(any_circle, ()))
