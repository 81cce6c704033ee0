"""A second count of a circle's expenses, in SQL. It shares no code with the market."""

import atexit
import json
import sqlite3
from collections.abc import Iterable
from functools import cache

from expense_stories import People, Written

_SCHEMA = """
CREATE TABLE keys(key, tag, person, is_present, is_updated);
CREATE TABLE messages(key, author, sequence, content);
"""
_BALANCES = """
WITH RECURSIVE heard AS (
    SELECT m.*, k.person AS speaker, p.person AS first_payer,
        json_extract(content, '$.payer') || ' ' || json_extract(content, '$.id') AS bill,
        json_extract(content, '$.type') AS type
    FROM messages m JOIN keys k ON k.key = author
    JOIN keys p ON p.tag = json_extract(content, '$.payer')
), versions AS MATERIALIZED (
    SELECT heard.*, p.person AS payer, p.is_updated AS is_payer_updated,
        json_extract(content, '$.total') AS total, json_extract(content, '$.version') AS number
    FROM heard JOIN keys p
        ON p.tag = coalesce(json_extract(content, '$.paidBy'), json_extract(content, '$.payer'))
    WHERE type = 'market/bill'
), turns(bill, key, number, speaker, payer) AS (
    SELECT DISTINCT bill, NULL, 0, '', first_payer FROM versions
    UNION ALL
    SELECT v.bill, v.key, v.number, v.speaker, v.payer FROM turns t JOIN versions v
    ON v.key = coalesce(
        (SELECT key FROM versions WHERE bill = t.bill AND number > t.number AND speaker = t.payer
            ORDER BY number DESC, key DESC),
        (SELECT key FROM versions WHERE bill = t.bill AND number > t.number AND t.speaker != t.payer
            ORDER BY number, key DESC))
), last_turns AS MATERIALIZED (
    SELECT * FROM versions WHERE key IN (
        SELECT key FROM (SELECT key, max(number) FROM turns GROUP BY bill))
), receipts AS (
    SELECT r.bill, r.key, r.total,
        row_number() OVER (PARTITION BY r.bill ORDER BY r.number DESC, r.key DESC) AS rank
    FROM last_turns d, json_each(d.content, '$.shares') share
    JOIN keys k ON k.tag = share.key JOIN versions r ON r.bill = d.bill AND r.speaker = k.person
    WHERE d.speaker = d.payer AND CAST(d.total AS REAL) = 0
        AND json_extract(d.content, '$.kind') = 'payment'
        AND (SELECT count(*) FROM json_each(d.content, '$.shares')) = 1
        AND r.number > coalesce(json_extract(d.content, '$.seen'), 0)
), counting AS MATERIALIZED (
    SELECT * FROM versions WHERE key IN (
        SELECT coalesce(r.key, t.key) FROM last_turns t
        LEFT JOIN receipts r ON r.bill = t.bill AND rank = 1 AND CAST(r.total AS REAL) != 0)
), weights AS (
    SELECT bill, payer, is_payer_updated, json_extract(content, '$.unit') AS unit,
        share.key AS tag, share.value AS weight,
        CAST(replace(total, '.', '') AS INTEGER) AS coins,
        CASE WHEN total LIKE '%.___' THEN 1 WHEN total LIKE '%.__' THEN 10
            WHEN total LIKE '%._' THEN 100 ELSE 1000 END AS coin,
        sum(share.value) OVER (PARTITION BY bill ORDER BY share.key) AS running,
        sum(share.value) OVER (PARTITION BY bill) AS whole
    FROM counting, json_each(content, '$.shares') share
), words AS (
    SELECT bill, about.person, json_extract(content, '$.objects') AS objects,
        row_number() OVER (PARTITION BY bill, speaker, about.person
            ORDER BY author = speaker DESC, sequence DESC, heard.key DESC) AS rank
    FROM heard JOIN (SELECT bill, payer FROM counting) USING (bill) JOIN keys about
        ON about.tag = coalesce(json_extract(content, '$.for'), substr(author, 2, 12))
    WHERE type = 'market/bill-objection'
        AND (about.person = speaker OR (NOT about.is_present AND about.person != payer))
), debts AS (
    -- SQLite's division rounds towards zero, so a refund mirrors a bill.
    SELECT unit, payer, person,
        coin * (coins * running / whole - coins * (running - weight) / whole) AS amount
    FROM weights w JOIN keys k USING (tag)
    WHERE is_updated AND is_payer_updated AND NOT EXISTS (SELECT 1 FROM words
        WHERE bill = w.bill AND rank = 1 AND objects AND words.person IN (k.person, w.payer))
)
SELECT unit, person, payer, sum(amount) FROM debts WHERE person != payer GROUP BY 1, 2, 3
"""
Debts = dict[tuple[str, str, str], int]
"""What a person owes a payer, in thousandths, by currency, person and payer."""


def count_debts(people: People, messages: Iterable[Written]) -> Debts:
    """Return the debts that the valid ones among some messages make."""
    keys = [
        (key, key[1:13], person, person in people.present, person in people.updated)
        for key, person in people.person_by_key.items()
    ]
    rows = [
        (message.key, message.author, message.sequence, json.dumps(message.content))
        for message in messages
        if message.is_valid
    ]
    db = _empty_database()
    try:
        db.executemany("INSERT INTO keys VALUES (?, ?, ?, ?, ?)", keys)
        db.executemany("INSERT INTO messages VALUES (?, ?, ?, ?)", rows)
        return {(unit, debtor, payer): owed for unit, debtor, payer, owed in db.execute(_BALANCES)}
    finally:
        db.rollback()


@cache
def _empty_database() -> sqlite3.Connection:
    """Return one connection for all counts: preparing the query takes longer than running it."""
    db = sqlite3.connect(":memory:")
    atexit.register(db.close)
    db.executescript(_SCHEMA)
    return db


def balances_of(debts: Debts, unit: str) -> dict[str, int]:
    """Return the balances in a currency that are not zero."""
    balances: dict[str, int] = {}
    for (debt_unit, debtor, payer), amount in debts.items():
        if debt_unit == unit:
            balances[debtor] = balances.get(debtor, 0) - amount
            balances[payer] = balances.get(payer, 0) + amount
    return {person: balance for person, balance in balances.items() if balance}
