"""The view of accounts: tables that are the same whatever the order in which messages arrive.

An *account* counts mutual credit. An *entry* is a payment that its payer or payee claims. An
*answer* by the other person confirms or disputes it, and one by its author withdraws it. The store
passes decrypted messages to ``AccountsView.fold``, and ``queries.py`` reads the tables.

A message is filed in a *book*, a ledger keyed by its account, unit and readers. One with the wrong
unit or from an outsider ends up in a book that belongs to no account, so the fold never waits for
the account. An entry is inserted once, and its ``state`` only rises: 0 claimed, 1 disputed, 2
withdrawn, 3 confirmed. A trigger adds it to the totals when it is confirmed, which happens at most
once. No limit is checked here: every entry that both people have signed counts.

Sequences show what an author knew when signing. They and a correction's intended ``total`` affect
the advice about duplicates, never a balance. Nor do ``bill`` and ``repayment``, which decide how an
entry is shown, and which repayments are proposed. Amounts are integer thousandths.

    market_limits    each member's last limit; ``most`` is NULL if they declined or left
    market_shares    the entries that are shares of a bill
    market_answers   each person's first confirmation and first rejection of an entry
    market_missing   the confirmations whose entry has not arrived, for a warning
    market_totals    what confirmed entries add to each member's balance in each period
    market_pairs     the total of each payer and payee, so that proposing repayments reads no
                     confirmed entries; ``dealt_ms`` is the time of their newest entry that is no
                     repayment, or NULL
"""

from collections.abc import Sequence
from functools import lru_cache
from hashlib import blake2b
from itertools import chain
from typing import Any

import apsw
import orjson

from lichen.apps.market.accounts.content import (
    ACCOUNT,
    ANSWER,
    ENTRY,
    LIMIT,
    TYPES,
    Content,
    parse_bill,
    parse_line,
    parse_people_digest,
    parse_thousandths,
)
from lichen.feed.boxes.private_box import RECIPIENTS_MAX
from lichen.feed.boxes.tangles import parse_tangle
from lichen.feed.boxes.texts import read_recps
from lichen.feed.refs import is_feed_id, is_msg_id
from lichen.sdk import FoldRow, Visibility
from lichen.words import N_

PERIOD_BITS = 30
"""A period has 2**30 ms, about twelve days. A past balance sums only the entries of one."""
TIME_MS_MAX = 1 << 42
"""The year 2109. It bounds the number of periods, whatever times people claim."""
STATEMENT_ROWS = 25
"""Rows per INSERT: SQLite copies the changed pages for each statement that has a trigger."""

_ADD_TO_TOTALS = f"""
    INSERT INTO market_totals VALUES (new.book, new.payer, new.at_ms >> {PERIOD_BITS}, -new.amount)
    ON CONFLICT DO UPDATE SET total = total + excluded.total;
    INSERT INTO market_totals VALUES (new.book, new.payee, new.at_ms >> {PERIOD_BITS}, new.amount)
    ON CONFLICT DO UPDATE SET total = total + excluded.total;
    INSERT INTO market_pairs
    VALUES (new.book, new.payer, new.payee, new.amount, iif(new.is_repayment, NULL, new.at_ms))
    ON CONFLICT DO UPDATE SET total = total + excluded.total,
        dealt_ms = coalesce(max(dealt_ms, excluded.dealt_ms), dealt_ms, excluded.dealt_ms);
"""  # noqa: S608 (fixed texts)
# An entry's ``asked`` is the person who has to confirm it. The trigger ``market_answered`` applies
# an answer that arrives after its entry. A rejection by the entry's author gives state 2, and their
# own confirmation nothing. The other person's answer gives 3 or 1, and a third person's is ignored.
_SCHEMA = f"""
CREATE TABLE market_accounts(
    book TEXT PRIMARY KEY, key TEXT NOT NULL UNIQUE, author TEXT NOT NULL, name TEXT NOT NULL,
    unit TEXT NOT NULL, readers TEXT NOT NULL, typed_unit TEXT NOT NULL,
    circle TEXT) STRICT, WITHOUT ROWID;
CREATE INDEX market_accounts_by_author ON market_accounts(author);
CREATE INDEX market_accounts_by_circle ON market_accounts(circle);
CREATE TABLE market_limits(
    book TEXT NOT NULL, member TEXT NOT NULL, sequence INTEGER NOT NULL, most INTEGER,
    PRIMARY KEY (book, member)) STRICT, WITHOUT ROWID;
CREATE INDEX market_limits_by_member ON market_limits(member);
CREATE TABLE market_entries(
    key TEXT NOT NULL UNIQUE, book TEXT NOT NULL, author TEXT NOT NULL, payer TEXT NOT NULL,
    payee TEXT NOT NULL, amount INTEGER NOT NULL, note TEXT NOT NULL, at_ms INTEGER NOT NULL,
    corrects TEXT, deal TEXT, sequence INTEGER NOT NULL, total INTEGER,
    is_repayment INTEGER NOT NULL, state INTEGER NOT NULL,
    asked TEXT AS (iif(author = payer, payee, payer))) STRICT;
CREATE INDEX market_entries_by_time ON market_entries(book, at_ms, key);
CREATE INDEX market_entries_by_amount ON market_entries(amount, book, at_ms);
CREATE INDEX market_entries_asked ON market_entries(book, asked) WHERE state = 0;
CREATE INDEX market_entries_open ON market_entries(book, author) WHERE state < 2;
CREATE INDEX market_entries_corrects ON market_entries(corrects, book) WHERE corrects NOT NULL;
CREATE INDEX market_entries_deal ON market_entries(deal) WHERE deal NOT NULL;
CREATE INDEX market_entries_repaid ON market_entries(payer) WHERE is_repayment AND state = 0;
CREATE TABLE market_shares(
    author TEXT NOT NULL, bill TEXT NOT NULL, book TEXT NOT NULL, payer TEXT NOT NULL,
    entry TEXT NOT NULL UNIQUE, sequence INTEGER NOT NULL, total INTEGER NOT NULL,
    shares INTEGER NOT NULL, people TEXT,
    PRIMARY KEY (author, bill, book, payer)) STRICT, WITHOUT ROWID;
CREATE TABLE market_answers(
    entry TEXT NOT NULL, book TEXT NOT NULL, author TEXT NOT NULL, confirms INTEGER NOT NULL,
    note TEXT NOT NULL, sequence INTEGER NOT NULL,
    PRIMARY KEY (entry, book, author, confirms)) STRICT, WITHOUT ROWID;
CREATE TABLE market_missing(
    entry TEXT NOT NULL, book TEXT NOT NULL, author TEXT NOT NULL,
    PRIMARY KEY (entry, book, author)) STRICT, WITHOUT ROWID;
CREATE INDEX market_missing_by_book ON market_missing(book, author);
CREATE TABLE market_totals(
    book TEXT NOT NULL, member TEXT NOT NULL, period INTEGER NOT NULL, total INTEGER NOT NULL,
    PRIMARY KEY (book, member, period)) STRICT, WITHOUT ROWID;
CREATE TABLE market_pairs(
    book TEXT NOT NULL, payer TEXT NOT NULL, payee TEXT NOT NULL, total INTEGER NOT NULL,
    dealt_ms INTEGER, PRIMARY KEY (book, payer, payee)) STRICT, WITHOUT ROWID;
CREATE TABLE market_group_names(
    group_id TEXT PRIMARY KEY, at_ms INTEGER NOT NULL, name TEXT NOT NULL) STRICT, WITHOUT ROWID;

CREATE TRIGGER market_entered AFTER INSERT ON market_entries WHEN new.state = 3
BEGIN {_ADD_TO_TOTALS} END;
CREATE TRIGGER market_confirmed AFTER UPDATE OF state ON market_entries
WHEN new.state = 3 AND old.state < 3
BEGIN {_ADD_TO_TOTALS} END;
CREATE TRIGGER market_answered AFTER INSERT ON market_answers
WHEN EXISTS (SELECT 1 FROM market_entries WHERE key = new.entry) BEGIN
    UPDATE market_entries
    SET state = max(state,
        iif(new.author = author, iif(new.confirms, 0, 2), iif(new.confirms, 3, 1)))
    WHERE key = new.entry AND book = new.book AND new.author IN (payer, payee);
END;
"""  # noqa: S608 (fixed texts)
_ADD_ACCOUNT = "INSERT INTO market_accounts VALUES (?, ?, ?, ?, ?, ?, ?, ?) ON CONFLICT DO NOTHING"
_SET_LIMIT = """
INSERT INTO market_limits VALUES (?, ?, ?, ?) ON CONFLICT DO UPDATE
SET sequence = excluded.sequence, most = excluded.most WHERE excluded.sequence > sequence
"""
# Of repeated answers, ``max`` and ``min`` keep the same in any order. ``{}`` is filled by
# ``_insert``.
_ADD_ANSWERS = """
INSERT INTO market_answers VALUES {} ON CONFLICT DO UPDATE
SET note = max(note, excluded.note), sequence = min(sequence, excluded.sequence)
"""
_ADD_MISSING = """
INSERT OR IGNORE INTO market_missing SELECT column1, column2, column3 FROM (VALUES {})
WHERE NOT EXISTS (SELECT 1 FROM market_entries WHERE key = column1)
"""
_DROP_MISSING = "DELETE FROM market_missing WHERE entry IN (SELECT value FROM json_each(?))"
# An entry's first state comes from the answers that arrived before it, by the rule of the trigger
# ``market_answered``. The columns 1 to 5 are its key, book, author, payer and payee.
_ADD_ENTRIES = """
INSERT OR IGNORE INTO market_entries SELECT *, (
    SELECT ifnull(max(iif(author = column3, iif(confirms, 0, 2), iif(confirms, 3, 1))), 0)
    FROM market_answers
    WHERE entry = column1 AND book = column2 AND (+author = column4 OR +author = column5))
FROM (VALUES {})
"""
# A bill has one share for each payer. A later one is an ordinary entry, and never looks like it.
_ADD_SHARES = """
INSERT INTO market_shares VALUES {} ON CONFLICT (author, bill, book, payer) DO UPDATE
SET (entry, sequence, total, shares, people)
    = (excluded.entry, excluded.sequence, excluded.total, excluded.shares, excluded.people)
WHERE excluded.sequence < sequence
"""
# The latest claimed time wins, and the name breaks a tie.
_SET_GROUP_NAME = """
INSERT INTO market_group_names VALUES (?, ?, ?) ON CONFLICT DO UPDATE
SET at_ms = excluded.at_ms, name = excluded.name
WHERE (excluded.at_ms, excluded.name) > (at_ms, name)
"""

_Values = tuple[str | int | None, ...]


class AccountsView:
    """Indexes accounts, their members' limits, entries, shares of bills, answers and totals."""

    name = "market_accounts"
    title = N_("Accounts")
    version = 8
    types = TYPES | {"about"}
    """Messages of the type ``about`` give a private group its name."""
    visibilities = frozenset({Visibility.SHOWN, Visibility.SILENCED})
    """Also fold *silenced* messages, which a group hides, such as after a removal for good.

    Removing somebody from a group must not change a balance.
    """
    schema = _SCHEMA

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Add messages to their books."""
        entries: list[_Values | None] = []
        answers: list[_Values | None] = []
        shares: list[_Values | None] = []
        for row in rows:
            content = row.content
            if not isinstance(content, dict):
                continue
            if row.is_silenced:
                # Its figures count, but its texts must not be shown.
                content = {**content, "name": "", "note": ""}
            if row.type == "about":
                _name_group(db, row, content)
                continue
            readers = row.group or _readers(content, row.author)
            account = row.key if row.type == ACCOUNT else content.get("account")
            unit = content.get("unit")
            if not (readers and isinstance(account, str) and isinstance(unit, str)):
                continue
            book = _book_key(account, unit, readers)
            if row.type == ENTRY:
                entry = _entry_values(row, content, book, readers)
                entries.append(entry)
                shares.append(entry and _share_values(row, content, book))
            elif row.type == ANSWER:
                answers.append(_answer_values(row, content, book))
            else:
                # Proposing an account sets its author's limit too.
                limit = parse_thousandths(content, "limit")
                # Only an explicit null declines or leaves. A missing or invalid limit is ignored.
                is_leaving = row.type == LIMIT and content.get("limit", 0) is None
                if limit is not None or is_leaving:
                    db.execute(_SET_LIMIT, (book, row.author, row.sequence, limit))
                if limit is not None and row.type == ACCOUNT:
                    db.execute(_ADD_ACCOUNT, _account_values(row, content, book, unit, readers))
        _add_entries_and_answers(db, [*filter(None, entries)], [*filter(None, answers)])
        _insert(db, _ADD_SHARES, [*filter(None, shares)])


def _add_entries_and_answers(
    db: apsw.Connection, entries: list[_Values], answers: list[_Values]
) -> None:
    """Add entries and answers, and record the confirmations whose entry is missing."""
    # With answers first, most entries are written only once, in their final state.
    _insert(db, _ADD_ANSWERS, answers)
    _insert(db, _ADD_ENTRIES, entries)
    entry_ids = {entry[0] for entry in entries}
    db.execute(_DROP_MISSING, (orjson.dumps([*entry_ids]).decode(),))
    maybe_missing: list[_Values] = [
        (entry_id, book, author)
        for entry_id, book, author, confirms, _note, _sequence in answers
        if confirms and entry_id not in entry_ids
    ]
    _insert(db, _ADD_MISSING, maybe_missing)


def _insert(db: apsw.Connection, sql: str, rows: list[_Values]) -> None:
    """Run ``sql`` for several rows at a time, with their placeholders in place of its ``{}``."""
    for start in range(0, len(rows), STATEMENT_ROWS):
        chunk = rows[start : start + STATEMENT_ROWS]
        placeholders = f"({','.join('?' * len(chunk[0]))})"
        db.execute(sql.format(",".join([placeholders] * len(chunk))), [*chain.from_iterable(chunk)])


def _readers(content: Content, author: str) -> str:
    """Return the readers of a message outside any group, or an empty string if invalid."""
    recps: Any = content.get("recps")
    try:
        return _direct_readers(tuple(recps), author) if isinstance(recps, list) else ""
    except TypeError:  # a recipient such as {"link": id} is not hashable, as the cache requires
        return _direct_readers(read_recps(recps), author)


@lru_cache(64)
def _direct_readers(recps: tuple[str, ...], author: str) -> str:
    """Return the sorted ids of a direct message's readers, with spaces between them.

    Empty unless they are two to seven people. So a message that names a group in ``recps``, but was
    not encrypted with its key, does not count.
    """
    people = sorted({*read_recps([*recps]), author})
    is_valid = 1 < len(people) <= RECIPIENTS_MAX and all(map(is_feed_id, people))
    return " ".join(people) if is_valid else ""


@lru_cache(64)
def _book_key(account: str, unit: str, readers: str) -> str:
    return blake2b(f"{account}\n{unit}\n{readers}".encode(), digest_size=16).hexdigest()


def _time_of(row: FoldRow) -> int:
    return int(min(max(row.timestamp, 0), TIME_MS_MAX))


def _account_values(row: FoldRow, content: Content, book: str, unit: str, readers: str) -> _Values:
    """Return the row of an account. Only one within a group can belong to a circle."""
    typed_unit = "h" if (unit, content.get("typedUnit")) == ("min", "h") else unit
    claimed_circle = content.get("circle")
    circle = claimed_circle if row.group and is_msg_id(claimed_circle) else None
    return book, row.key, row.author, parse_line(content, "name"), unit, readers, typed_unit, circle


def _entry_values(row: FoldRow, content: Content, book: str, readers: str) -> _Values | None:
    """Return the row of an entry, without its state; None if the entry is invalid."""
    payer = content.get("payer")
    payee = content.get("payee")
    corrects = content.get("corrects")
    deal = content.get("deal")
    amount = parse_thousandths(content, "amount")
    if not (amount and is_feed_id(payer) and is_feed_id(payee)):
        return None
    # The author must be exactly one of the two people.
    if (row.author == payer) == (row.author == payee):
        return None
    # Outside a group, both must be able to read the entry.
    if row.group is None and not (payer in readers and payee in readers):
        return None
    if not ((corrects is None or is_msg_id(corrects)) and (deal is None or is_msg_id(deal))):
        return None
    note = parse_line(content, "note")
    total = parse_thousandths(content, "total")
    fields = (payer, payee, amount, note, _time_of(row), corrects, deal)
    is_plain = corrects is None and deal is None and content.get("bill") is None
    # Whoever pays back is the payee, whose balance goes up.
    is_repayment = content.get("repayment") is True and is_plain and payee == row.author
    return row.key, book, row.author, *fields, row.sequence, total, is_repayment


def _share_values(row: FoldRow, content: Content, book: str) -> _Values | None:
    """Return the row that marks a valid entry as a share of a bill, or None.

    Its author must be its payee, who has paid the bill. Corrections and deals' payments are no
    shares.
    """
    bill = parse_bill(content, parse_thousandths(content, "amount") or 0)
    is_plain = content.get("corrects") is None and content.get("deal") is None
    if not (bill and is_plain and content["payee"] == row.author):
        return None
    bill_id, total, shares = bill
    terms = total, shares, parse_people_digest(content)
    return row.author, bill_id, book, str(content["payer"]), row.key, row.sequence, *terms


def _answer_values(row: FoldRow, content: Content, book: str) -> _Values | None:
    """Return the row of an answer, or None if it is invalid. Its entry need not be stored."""
    entry = content.get("entry")
    confirms = content.get("confirms")
    if not (is_msg_id(entry) and isinstance(confirms, bool)):
        return None
    return entry, book, row.author, confirms, parse_line(content, "note"), row.sequence


def _name_group(db: apsw.Connection, row: FoldRow, content: Content) -> None:
    """Record a group's name, by which people select it for an account."""
    tangle = parse_tangle(content, "group")
    name = parse_line(content, "name")
    if row.group and tangle and name and content.get("about") in (row.group, tangle.root):
        db.execute(_SET_GROUP_NAME, (row.group, _time_of(row), name))
