"""The view of offers and needs, with their states and promises.

Rows are keyed by offer and author, so messages by others never affect an offer, whatever their
order. A state is replaced only by a later one, and a release is final.
"""

from collections.abc import Sequence

import apsw
import msgspec

from lichen.apps.market.amounts import read_amount
from lichen.apps.market.offers.content import (
    LINE_CHARACTERS_MAX,
    OFFER,
    PROMISED,
    STATE,
    STATES,
    Content,
    Offer,
    parse_offer,
    parse_time,
)
from lichen.feed.refs import is_msg_id
from lichen.sdk import FoldRow
from lichen.words import N_

_SET_STATE = """
INSERT INTO market_offers(key, author, sequence, state, expires_ms, rest, unit)
VALUES (?, ?, ?, ?, ?, ?, ?)
ON CONFLICT DO UPDATE
SET sequence = excluded.sequence, state = excluded.state, expires_ms = excluded.expires_ms,
    rest = excluded.rest, unit = excluded.unit
WHERE excluded.sequence > sequence
"""
_SET_OFFER = "UPDATE market_offers SET received_no = ?, offer = ? WHERE key = ? AND author = ?"
_SET_PROMISE = """
INSERT INTO market_promises VALUES (?, ?, ?, ?)
ON CONFLICT DO UPDATE SET is_released = max(is_released, excluded.is_released)
"""


class OffersView:
    """Indexes offers and needs. The column ``offer`` is the published ``Offer``, as JSON."""

    name = "market_offers"
    title = N_("Offers and needs")
    version = 2
    types = frozenset({OFFER, STATE, PROMISED})
    schema = """
    CREATE TABLE market_offers(
        key TEXT NOT NULL, author TEXT NOT NULL, sequence INTEGER NOT NULL, state TEXT NOT NULL,
        expires_ms INTEGER NOT NULL, received_no INTEGER, rest INTEGER, unit TEXT, offer BLOB,
        PRIMARY KEY (key, author)) STRICT, WITHOUT ROWID;
    CREATE INDEX market_offers_current ON market_offers(state, expires_ms, received_no)
        WHERE received_no IS NOT NULL;
    CREATE INDEX market_offers_by_author ON market_offers(author, state, expires_ms, received_no)
        WHERE received_no IS NOT NULL;
    CREATE TABLE market_promises(
        key TEXT NOT NULL, author TEXT NOT NULL, promise TEXT NOT NULL,
        is_released INTEGER NOT NULL, PRIMARY KEY (key, author, promise)) STRICT, WITHOUT ROWID;
    """

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Add offers, their states and their promises."""
        for row in rows:
            if isinstance(row.content, str):
                continue
            if row.type == OFFER:
                _fold_offer(db, row, row.content)
            elif is_msg_id(key := row.content.get("offer")):
                _fold_change(db, key, row, row.content)


def _fold_offer(db: apsw.Connection, row: FoldRow, content: Content) -> None:
    terms = parse_offer(content)
    expires_ms = parse_time(content.get("expires"))
    if terms is None or expires_ms is None:
        return
    offer = Offer(
        **msgspec.structs.asdict(terms),
        id=row.key,
        author=row.author,
        created_ms=parse_time(row.timestamp) or 0,
        expires_ms=expires_ms,
    )
    db.execute(_SET_STATE, (row.key, row.author, row.sequence, "open", expires_ms, None, None))
    db.execute(_SET_OFFER, (row.received_no, msgspec.json.encode(offer), row.key, row.author))


def _fold_change(db: apsw.Connection, key: str, row: FoldRow, content: Content) -> None:
    state = content.get("state")
    promise = content.get("promise")
    if row.type == STATE and state in STATES and (expires_ms := parse_time(content.get("expires"))):
        left = read_amount(content.get("left"), is_signed=True)
        rest = (left.thousandths, left.unit) if left else (None, None)
        db.execute(_SET_STATE, (key, row.author, row.sequence, str(state), expires_ms, *rest))
    elif row.type == PROMISED and isinstance(promise, str) and len(promise) <= LINE_CHARACTERS_MAX:
        db.execute(_SET_PROMISE, (key, row.author, promise, content.get("released") is True))
