"""The views of offers and needs: tables that are built from the log, and that ``queries.py`` reads.

After an offer, its author can publish *states*, which renew or close it or say how much is left,
and *promises*, which mark it as used up by a deal until they are released. Rows are keyed by offer,
author and readers, so messages by others or for others never affect an offer, whatever their order.
A state is replaced only by a later one in the author's feed, and a release is final.

In a group, an edit is a new *version* of an offer. All versions share one *card*, a post in the
chat that names the first, and deleting that post deletes them all.

views.db has the public messages, and private.db those of groups, in tables of the same names. These
columns need explaining:

    readers       the id of the group, or empty for a public message
    sequence      the position of the offer's latest state in its author's feed
    state_ms      when that state was received
    rest, unit    what is left, in thousandths of the unit; NULL unless that state says so
    received_no   the offer's position in this peer's log; NULL in a row that has only a state
    offer         the published ``Offer`` as JSON; NULL in such a row too
    first         in a group, the id of the first version, which may be the offer's own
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
    """Indexes the public offers and needs, and is the base of the view for groups."""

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
            if isinstance(row.content, str):  # still encrypted
                continue
            if row.type == OFFER:
                _fold_offer(db, row, row.content)
            elif is_msg_id(offer_id := row.content.get("offer")):
                _fold_change(db, offer_id, row, row.content)


class CircleOffersView(OffersView):
    """Indexes the offers and needs that are encrypted to a group."""

    name = "private_market_offers"
    title = N_("Lend and give")
    types = OffersView.types.union(DELETIONS)

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Add the messages of groups, but none that are encrypted to single people."""
        super().fold(db, [row for row in rows if row.group])
        for row in rows:
            # ``original`` is the same author's message that a valid deletion or edit revises.
            post = row.original.content if row.original and row.type in DELETIONS else None
            if row.group and isinstance(post, dict) and is_msg_id(card := post.get("card")):
                db.execute(_SET_DELETED, (card, row.author, row.group, row.received_ms))


def _fold_offer(db: apsw.Connection, row: FoldRow, content: Content) -> None:
    terms = parse_offer(content, is_private=row.group is not None)
    expires_ms = parse_time(content.get("expires"))
    circle = circle_id if row.group and is_msg_id(circle_id := content.get("circle")) else None
    # The offer of a group must name its circle, since several circles can share a group.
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
        first=first_id if row.group and is_msg_id(first_id := content.get("first")) else None,
    )
    row_key = (row.key, row.author, row.group or PUBLIC)
    # An offer is its own first state. This creates its row, unless a later state already has.
    db.execute(
        _SET_STATE, (*row_key, row.sequence, "open", expires_ms, None, None, row.received_ms)
    )
    first = (offer.first or offer.id) if row.group else None
    db.execute(_SET_OFFER, (row.received_no, msgspec.json.encode(offer), first, *row_key))


def _fold_change(db: apsw.Connection, offer_id: str, row: FoldRow, content: Content) -> None:
    """Store a state, a promise or a release. Invalid ones are ignored."""
    row_key = (offer_id, row.author, row.group or PUBLIC)
    state = content.get("state")
    promise = content.get("promise")
    if row.type == STATE and state in STATES and (expires_ms := parse_time(content.get("expires"))):
        # ``is_signed`` admits a remainder of zero. A negative one is ignored when it is read.
        left = read_amount(content.get("left"), is_signed=True)
        rest_and_unit = (left.thousandths, left.unit) if left else (None, None)
        db.execute(
            _SET_STATE,
            (*row_key, row.sequence, str(state), expires_ms, *rest_and_unit, row.received_ms),
        )
    elif row.type == PROMISED and isinstance(promise, str) and len(promise) <= LINE_CHARACTERS_MAX:
        is_released = content.get("released") is True
        db.execute(_SET_PROMISE, (*row_key, promise, is_released, row.received_ms))
