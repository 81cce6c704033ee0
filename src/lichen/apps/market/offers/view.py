"""The view of offers and needs, with their states and promises.

Rows are keyed by offer, author and readers, so messages by others or for others never affect an
offer, whatever their order. A state is replaced only by a later one, and a release is final.
In a group, all versions of an offer share one card in the chat, and deleting that deletes them all.

views.db has the public messages, and private.db those of groups, in tables of the same names.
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
from lichen.feed.revisions import DELETIONS
from lichen.feed.statements import PUBLIC
from lichen.sdk import FoldRow
from lichen.words import N_

_SET_STATE = """
INSERT INTO market_offers(key, author, readers, sequence, state, expires_ms, rest, unit, state_ms)
VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)
ON CONFLICT DO UPDATE
SET sequence = excluded.sequence, state = excluded.state, expires_ms = excluded.expires_ms,
    rest = excluded.rest, unit = excluded.unit, state_ms = excluded.state_ms
WHERE excluded.sequence > sequence
"""
_SET_OFFER = """
UPDATE market_offers SET received_no = ?, offer = ?, first = ?
WHERE key = ? AND author = ? AND readers = ?
"""
_SET_DELETED = """
INSERT INTO market_deleted VALUES (?, ?, ?, ?)
ON CONFLICT DO UPDATE SET deleted_ms = min(deleted_ms, excluded.deleted_ms)
"""
_SET_PROMISE = """
INSERT INTO market_promises VALUES (?, ?, ?, ?, ?, ?)
ON CONFLICT DO UPDATE SET is_released = max(is_released, excluded.is_released),
    received_ms = min(received_ms, excluded.received_ms)
"""


class OffersView:
    """Indexes offers and needs. The column ``offer`` is the published ``Offer``, as JSON."""

    name = "market_offers"
    title = N_("Offers and needs")
    version = 5
    types = frozenset({OFFER, STATE, PROMISED})
    schema = """
    CREATE TABLE market_offers(
        key TEXT NOT NULL, author TEXT NOT NULL, readers TEXT NOT NULL,
        sequence INTEGER NOT NULL, state TEXT NOT NULL,
        expires_ms INTEGER NOT NULL, received_no INTEGER, rest INTEGER, unit TEXT, offer BLOB,
        first TEXT, state_ms REAL NOT NULL,
        PRIMARY KEY (key, author, readers)) STRICT, WITHOUT ROWID;
    CREATE INDEX market_offers_current ON market_offers(state, expires_ms, received_no)
        WHERE received_no IS NOT NULL;
    CREATE INDEX market_offers_by_author ON market_offers(author, state, expires_ms, received_no)
        WHERE received_no IS NOT NULL;
    CREATE INDEX market_offers_versions ON market_offers(first, author, readers, received_no)
        WHERE first IS NOT NULL;
    CREATE TABLE market_deleted(
        first TEXT NOT NULL, author TEXT NOT NULL, readers TEXT NOT NULL, deleted_ms REAL NOT NULL,
        PRIMARY KEY (first, author, readers)) STRICT, WITHOUT ROWID;
    CREATE TABLE market_promises(
        key TEXT NOT NULL, author TEXT NOT NULL, readers TEXT NOT NULL, promise TEXT NOT NULL,
        is_released INTEGER NOT NULL, received_ms REAL NOT NULL,
        PRIMARY KEY (key, author, readers, promise)) STRICT, WITHOUT ROWID;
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


class CircleOffersView(OffersView):
    """Indexes the offers and needs that are encrypted to a group."""

    name = "private_market_offers"
    title = N_("Lend and give")
    types = OffersView.types.union(DELETIONS)

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Add the messages of groups, and no direct ones."""
        super().fold(db, [row for row in rows if row.group])
        for row in rows:
            post = row.original.content if row.original and row.type in DELETIONS else None
            if row.group and isinstance(post, dict) and is_msg_id(card := post.get("card")):
                db.execute(_SET_DELETED, (card, row.author, row.group, row.received_ms))


def _fold_offer(db: apsw.Connection, row: FoldRow, content: Content) -> None:
    terms = parse_offer(content, is_private=row.group is not None)
    expires_ms = parse_time(content.get("expires"))
    circle = named if row.group and is_msg_id(named := content.get("circle")) else None
    if terms is None or expires_ms is None or (row.group and circle is None):
        return
    offer = Offer(
        **msgspec.structs.asdict(terms),
        id=row.key,
        author=row.author,
        created_ms=parse_time(row.timestamp) or 0,
        expires_ms=expires_ms,
        circle=circle,
        group=row.group,
        first=key if row.group and is_msg_id(key := content.get("first")) else None,
    )
    place = (row.key, row.author, row.group or PUBLIC)
    db.execute(_SET_STATE, (*place, row.sequence, "open", expires_ms, None, None, row.received_ms))
    first = (offer.first or offer.id) if row.group else None
    db.execute(_SET_OFFER, (row.received_no, msgspec.json.encode(offer), first, *place))


def _fold_change(db: apsw.Connection, key: str, row: FoldRow, content: Content) -> None:
    place = (key, row.author, row.group or PUBLIC)
    state = content.get("state")
    promise = content.get("promise")
    if row.type == STATE and state in STATES and (expires_ms := parse_time(content.get("expires"))):
        left = read_amount(content.get("left"), is_signed=True)
        rest = (left.thousandths, left.unit) if left else (None, None)
        db.execute(
            _SET_STATE, (*place, row.sequence, str(state), expires_ms, *rest, row.received_ms)
        )
    elif row.type == PROMISED and isinstance(promise, str) and len(promise) <= LINE_CHARACTERS_MAX:
        is_released = content.get("released") is True
        db.execute(_SET_PROMISE, (*place, promise, is_released, row.received_ms))
