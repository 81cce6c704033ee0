"""Deals as the views have them. What is not ``async`` blocks, and runs in any thread."""

import asyncio
from collections.abc import Iterator
from typing import Any
from weakref import WeakKeyDictionary

import msgspec

from lichen.apps.market.deals.content import Terms
from lichen.apps.market.deals.rules import Deal, Step, settle
from lichen.apps.market.deals.view import sql_for
from lichen.apps.market.offers.view import OffersView
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_msg_id
from lichen.node.errors import ApiError
from lichen.node.peer import Peer
from lichen.people.circle import as_list, circle_of
from lichen.words import N_

PUBLIC, PRIVATE = "market_deals", "private_market_deals"
OTHERS_MAX = 500
"""Deals in one list in which the owner took no step: others can write any number of them."""

_TERMS = "SELECT terms FROM market_deals WHERE deal = ?"
_STEPS = """
SELECT s.key, act, author, sequence, at_ms, text FROM json_each(?) p
CROSS JOIN market_deal_steps s ON author = p.value AND deal = ?
"""
_JOINED = "SELECT DISTINCT deal FROM market_deal_steps WHERE author = ?"
_ASKED = """
SELECT deal FROM market_deal_people WHERE feed = ? AND asker NOT IN (SELECT value FROM json_each(?))
ORDER BY received_no DESC LIMIT ?
"""
_AGREED = """
SELECT deal FROM market_deal_steps CROSS JOIN market_deals USING (deal)
WHERE author = ? AND act = 'agree' AND offer = ? ORDER BY sequence LIMIT ?
"""

_known: WeakKeyDictionary[Peer, tuple[object, tuple[Deal, ...]]] = WeakKeyDictionary()


async def folded(peer: Peer) -> None:
    """Wait until the newest offers and steps can be read."""
    await peer.private.folded(PRIVATE, PUBLIC, OffersView.name)


async def open_deal(peer: Peer, key: object) -> Deal:
    """Return the deal with an id. Raises ApiError."""
    await folded(peer)
    deal = await asyncio.to_thread(read_deal, peer, key)
    if deal is None:
        raise ApiError("not-found", N_("This deal is not here, or you cannot read it."))
    return deal


def read_deal(peer: Peer, key: object) -> Deal | None:
    """Return the deal with an id, if its accept can be read."""
    return (_deal(peer, key, False) or _deal(peer, key, True)) if is_msg_id(key) else None


def my_deals(peer: Peer) -> tuple[Deal, ...]:
    """Return the deals in which the owner is a party or a witness, the newest first.

    Hiding a person hides their requests, but no deal in which the owner took a step. Every page
    asks, so the answer is kept until a view changes.
    """
    hidden = circle_of(peer, peer.id).hidden_listed
    version = (peer.private.views.changes(PRIVATE), peer.views.changes(PUBLIC), hidden)
    known = _known.get(peer)
    if known is None or known[0] != version:
        found = (
            *_deals(peer, _JOINED, peer.id),
            *_deals(peer, _ASKED, peer.id, hidden, OTHERS_MAX),
        )
        mine = {deal.id: deal for deal in found if peer.id in deal.terms.people}
        deals = sorted(mine.values(), key=lambda deal: (-deal.steps[0].at_ms, deal.id))
        known = _known[peer] = version, tuple(deals)
    return known[1]


def agreed_deals(peer: Peer, offer: MsgId, author: FeedId) -> list[Deal]:
    """Return the readable deals to which the author of an offer has agreed."""
    limit = -1 if author == peer.id else OTHERS_MAX
    return [deal for deal in _deals(peer, _AGREED, author, offer, limit) if deal.owner == author]


def _deals(peer: Peer, sql: str, *values: str | int) -> Iterator[Deal]:
    for is_public in (False, True):
        keys = _read(peer, is_public, sql, *values)
        yield from filter(None, (_deal(peer, key, is_public) for (key,) in keys))


def _deal(peer: Peer, key: MsgId, is_public: bool) -> Deal | None:
    rows = _read(peer, is_public, _TERMS, key)
    if not rows:
        return None
    terms = msgspec.json.decode(rows[0][0], type=Terms)
    steps = [Step(*row) for row in _read(peer, is_public, _STEPS, as_list(terms.people), key)]
    accept = next((step for step in steps if step.key == key), None)
    return settle(accept, terms, steps, is_public=is_public) if accept else None


def _read(peer: Peer, is_public: bool, sql: str, *values: str | int) -> list[Any]:
    views = peer.views if is_public else peer.private.views
    return views.read(sql_for(sql, is_public), values)
