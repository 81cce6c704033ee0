"""Queries for offers and needs. Safe to call from any thread.

Hiding, hops and the clock affect only what is listed. ``read_offers`` ignores all three.
"""

import asyncio
import sys
from collections.abc import Collection, Iterable, Iterator, Sequence
from itertools import islice
from typing import Any

import msgspec

from lichen.apps.market.amounts import amount_of
from lichen.apps.market.offers.content import DAY_MS, Offer
from lichen.apps.market.offers.view import OffersView
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_msg_id
from lichen.sdk import BLOCKS, ApiError, Cause, Peer, SocialNetwork, as_list, network_of
from lichen.words import N_

REMINDER_MS = 3 * DAY_MS
"""How long before expiry the author is reminded: more than a weekend."""
AUTHOR_OFFERS_MAX = 200
"""The most current offers that are listed per author, so that nobody can flood the list."""
CHUNK_ROWS = 100
"""Offers read per query: a page, plus some that may be filtered out."""

_OFFERS = """
SELECT offer, state, expires_ms, rest, unit, (
    SELECT json_group_array(promise) FROM market_promises p
    WHERE p.key = o.key AND p.author = o.author AND NOT is_released)
FROM market_offers o WHERE key IN (SELECT value FROM json_each(?)) AND offer IS NOT NULL
"""
_CURRENT = """
SELECT key, author FROM (
    SELECT key, author, received_no,
        row_number() OVER (PARTITION BY author ORDER BY received_no DESC) AS place
    FROM market_offers INDEXED BY market_offers_current
    WHERE state = 'open' AND expires_ms > ? AND received_no IS NOT NULL)
WHERE place <= ? AND received_no < ? ORDER BY received_no DESC
"""
_OWN = """
SELECT key FROM market_offers WHERE author = ? AND received_no < ? ORDER BY received_no DESC
"""
_DUE = """
SELECT key FROM market_offers o
WHERE author = ? AND state = 'open' AND expires_ms <= ? AND received_no IS NOT NULL
    AND NOT EXISTS (SELECT 1 FROM market_promises p
        WHERE p.key = o.key AND p.author = o.author AND NOT is_released)
ORDER BY expires_ms LIMIT ?
"""


async def folded(peer: Peer) -> None:
    """Wait until the view has caught up with the log."""
    await peer.folded(OffersView.name)


async def open_offer(peer: Peer, key: object) -> Offer:
    """Return the offer with an id. Raises ApiError."""
    await folded(peer)
    found = await asyncio.to_thread(read_offers, peer, [key] if is_msg_id(key) else [])
    if not found:
        raise ApiError(
            "not-found",
            N_("There is no such offer or need here."),
            N_("It appears when the messages of its author have arrived and are indexed."),
        )
    return found.popitem()[1]


def read_offers(peer: Peer, keys: Collection[MsgId]) -> dict[MsgId, Offer]:
    """Return the offers and needs among these messages."""
    rows: list[Any] = peer.views.read(_OFFERS, (as_list(keys),))
    return {offer.id: offer for offer in map(_offer, rows)}


def own_offers(peer: Peer, before: int = sys.maxsize) -> Iterator[Offer]:
    """Yield all offers of the owner before a ``received_no``, the newest first."""
    return _in_order(peer, peer.views.read(_OWN, (peer.id, before)))


def current_offers(peer: Peer, now_ms: float, before: int = sys.maxsize) -> Iterator[Offer]:
    """Yield the open, unexpired, unhidden offers of replicated feeds, newest first."""
    network = network_of(peer, peer.id)
    rows = peer.views.read(_CURRENT, (now_ms, AUTHOR_OFFERS_MAX, before))
    near = (row for row in rows if _is_near(peer, FeedId(str(row[1]))))
    return (offer for offer in _in_order(peer, near) if cause_of(network, offer) is None)


def due_offers(peer: Peer, now_ms: float) -> list[Offer]:
    """Return the owner's open offers that expire soon or have expired, the earliest first."""
    return list(_in_order(peer, peer.views.read(_DUE, (peer.id, now_ms + REMINDER_MS, CHUNK_ROWS))))


def cause_of(network: SocialNetwork, offer: Offer) -> Cause | None:
    """Return why an offer is hidden; None if it is not."""
    text = f"{offer.title}\n{offer.text}\n{offer.area}"
    return network.cause_of(offer.author, {"text": text}, offer.id)


def _offer(row: tuple[bytes, str, int, int, str | None, str]) -> Offer:
    published, state, expires_ms, rest, unit, promises = row
    offer = msgspec.json.decode(published, type=Offer)
    whole = offer.quantity
    is_part = whole and unit == whole.unit and 0 <= rest < whole.thousandths
    return msgspec.structs.replace(
        offer,
        state=state,
        expires_ms=expires_ms,
        promises=tuple(sorted(msgspec.json.decode(promises))),
        left=amount_of(rest, unit) if unit and is_part else None,
    )


def _is_near(peer: Peer, feed: FeedId) -> bool:
    # Blocks are applied later, by code that hides private ones from a public token.
    return peer.is_kept(feed) or peer.real_relation(feed) == BLOCKS


def _in_order(peer: Peer, rows: Iterable[Sequence[object]]) -> Iterator[Offer]:
    keys = (MsgId(str(row[0])) for row in rows)
    while chunk := list(islice(keys, CHUNK_ROWS)):
        found = read_offers(peer, chunk)
        yield from (found[key] for key in chunk if key in found)
