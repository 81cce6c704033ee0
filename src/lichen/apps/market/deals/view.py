"""The views of deals: tables that are built from the log, and that ``queries.py`` reads.

A deal begins with an *accept*, which has its terms and whose id is the deal's. Later messages are
*steps*, and an *act* is the kind of a step. Messages arrive in any order, and must give the same
terms and steps. So steps of any author are stored, even before their accept, and ``rules.settle``
decides whose steps count when a deal is read.

    market_deals         the terms of each valid accept, as JSON
    market_deal_people   whom an accept names beside its ``asker``, to find the requests to a person
    market_deal_steps    each author's first step of a kind, or their last ``extend``

Public and private deals have a view each, with the same schema. They never mix, so a public deal
cannot depend on a private step that its other readers do not see.
"""

from collections.abc import Sequence

import apsw
import msgspec

from lichen.apps.market.deals.content import TYPES, line_in, parse_due, parse_terms
from lichen.feed.refs import is_msg_id
from lichen.sdk import FoldRow
from lichen.words import N_

_ADD_DEAL = "INSERT OR IGNORE INTO market_deals VALUES (?, ?, ?)"
_ADD_PERSON = "INSERT OR IGNORE INTO market_deal_people VALUES (?, ?, ?, ?)"
_ADD_STEP = """
INSERT INTO market_deal_steps VALUES (?, ?, ?, ?, ?, ?, ?, ?) ON CONFLICT DO UPDATE SET
    due = excluded.due,
    key = excluded.key, sequence = excluded.sequence, at_ms = excluded.at_ms, text = excluded.text
WHERE iif(act = 'extend', excluded.sequence > sequence, excluded.sequence < sequence)
"""
"""Keeps the step that comes first in its author's feed, but the last ``extend`` of a loan."""


def sql_for(sql: str, is_public: bool) -> str:
    """Return a statement about the public tables as it is, or rewritten for the private ones."""
    return sql if is_public else sql.replace("market_deal", "private_market_deal")


class DealsView:
    """Indexes the terms and people of each deal, and each author's effective step of each kind."""

    version = 3
    types = frozenset(TYPES)
    _schema = """
    CREATE TABLE market_deals(
        deal TEXT PRIMARY KEY, offer TEXT NOT NULL, terms BLOB NOT NULL) STRICT;
    CREATE TABLE market_deal_people(
        feed TEXT NOT NULL, received_no INTEGER NOT NULL, deal TEXT NOT NULL, asker TEXT NOT NULL,
        PRIMARY KEY (feed, received_no)) STRICT, WITHOUT ROWID;
    CREATE TABLE market_deal_steps(
        author TEXT NOT NULL, deal TEXT NOT NULL, act TEXT NOT NULL, key TEXT NOT NULL,
        sequence INTEGER NOT NULL, at_ms REAL NOT NULL, text TEXT NOT NULL, due TEXT,
        PRIMARY KEY (author, deal, act)) STRICT, WITHOUT ROWID;
    """

    def __init__(self, *, is_public: bool) -> None:
        self.name = sql_for("market_deals", is_public)
        self.title = N_("Public deals") if is_public else N_("Private deals")
        self.schema = sql_for(self._schema, is_public)
        self._is_public = is_public

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Add accepts and steps; a step may arrive before its accept."""
        for row in rows:
            act = TYPES.get(row.type or "")
            content = row.content
            # A private deal is encrypted to its people, even in a circle. Group messages are
            # ignored.
            if act is None or not isinstance(content, dict) or row.group is not None:
                continue
            deal_id = row.key if act == "accept" else content.get("deal")
            if act == "accept":
                if (terms := parse_terms(content, row.author)) is None:
                    continue
                self._add(db, _ADD_DEAL, row.key, terms.offer, msgspec.json.encode(terms))
                for feed in {*terms.people} - {row.author}:
                    self._add(db, _ADD_PERSON, feed, row.received_no, row.key, row.author)
            due = parse_due(content.get("due")) if act == "extend" else None
            # An ``extend`` without a valid day is ignored, and so replaces no earlier one.
            if is_msg_id(deal_id) and (due or act != "extend"):
                fields = (row.key, row.sequence, row.timestamp, line_in(content, "text"))
                self._add(
                    db, _ADD_STEP, row.author, deal_id, act, *fields, str(due) if due else None
                )

    def _add(self, db: apsw.Connection, sql: str, *values: str | float | bytes | None) -> None:
        db.execute(sql_for(sql, self._is_public), values)
