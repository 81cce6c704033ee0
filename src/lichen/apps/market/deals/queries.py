"""Queries for deals. Call the synchronous ones in a thread."""

import asyncio
from collections.abc import Iterator, Sequence
from datetime import date
from typing import Any

import msgspec
from msgspec.structs import replace

from lichen.appkit.readers import moved_among
from lichen.appkit.successors import old_identities
from lichen.apps.market.deals import stages, things
from lichen.apps.market.deals.api import Case
from lichen.apps.market.deals.content import DealTerms, parse_due
from lichen.apps.market.deals.rules import Deal, Step, acts_of, is_turn, settle
from lichen.apps.market.deals.view import sql_for
from lichen.apps.market.mutes import unheard
from lichen.apps.market.offers.queries import is_encrypted, read_both, read_offers
from lichen.apps.market.offers.scopes import Scope, all_scopes, scope_of
from lichen.apps.market.offers.view import CircleOffersView, OffersView
from lichen.apps.market.offers.wording import day_of
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_msg_id
from lichen.sdk import ApiError, Peer, as_list, cached
from lichen.words import N_

PUBLIC = "market_deals"
PRIVATE = "private_market_deals"
OTHERS_MAX = 500
"""The most deals listed in which the owner took no step, and as many requests by unknown people."""
REMINDER_DAYS = 1
"""Days before the due date on which a deal needs attention, leaving time to arrange a meeting."""
LISTS = ("asked", "promises", "borrowed", "lent", "witnessed", "past")
PUBLIC_ACTS = frozenset({"release", "restock"})
"""These are not steps of a deal; they only update the state of its offer."""

_TERMS = "SELECT terms FROM market_deals WHERE deal = ?"
_STEPS = """
SELECT s.key, act, author, sequence, at_ms, text, due FROM json_each(?) p
CROSS JOIN market_deal_steps s ON author = p.value AND deal = ?
"""
_JOINED = "SELECT DISTINCT deal FROM market_deal_steps WHERE author = ?"
_ASKED = """
SELECT deal FROM market_deal_people CROSS JOIN market_deals USING (deal)
WHERE feed = ? AND asker NOT IN (SELECT value FROM json_each(?))
AND (asker IN (SELECT value FROM json_each(?)) OR offer IN (SELECT value FROM json_each(?))) = ?
ORDER BY received_no DESC LIMIT ?
"""
_OWN_OFFERS = "SELECT key FROM market_offers WHERE author = ? AND received_no IS NOT NULL"
_AGREED = """
SELECT deal FROM market_deal_steps CROSS JOIN market_deals USING (deal)
WHERE author = ? AND act = 'agree' AND offer = ? ORDER BY sequence LIMIT ?
"""


async def folded(peer: Peer) -> None:
    """Wait until the views of deals and offers have caught up with the log."""
    await peer.private.folded(PRIVATE, PUBLIC, OffersView.name, CircleOffersView.name)


async def open_deal(peer: Peer, key: object) -> Deal:
    """Return the deal with an id. Raises ApiError."""
    await folded(peer)
    deal = await asyncio.to_thread(read_deal, peer, key)
    if deal is None:
        raise ApiError("not-found", N_("This deal is not here, or you cannot read it."))
    return deal


async def open_case(peer: Peer, key: object, now: float) -> Case:
    """Return one deal from the owner's point of view. Raises ApiError."""
    await peer.circles.folded()
    return (await asyncio.to_thread(cases_of, peer, [await open_deal(peer, key)], now))[0]


def my_cases(peer: Peer, now: float, *, has_done: bool = True) -> list[Case]:
    """Return the owner's deals, waiting ones first, without requests that match no offer."""
    deals = [deal for deal in my_deals(peer) if has_done or deal.state != "done"]
    cases = [
        case
        for case in cases_of(peer, deals, now)
        if (case.offer and case.warning != "unfit" and case.stage != "gone")
        or any(step.author == peer.id for step in case.deal.steps)
    ]
    return sorted(cases, key=lambda case: not case.is_waiting)


def has_deals_outside_circles(peer: Peer, now: float) -> bool:
    """Return whether the owner has a deal about a public offer, or is a witness."""
    return any(not (case.stage or case.is_request) for case in my_cases(peer, now))


def cases_of(peer: Peer, deals: Sequence[Deal], now: float) -> list[Case]:
    """Return deals from the owner's point of view."""
    offers = read_offers(peer, {deal.terms.offer for deal in deals}) if deals else {}
    agreed: dict[MsgId, list[Deal]] = {}
    for deal in my_deals(peer):
        if deal.owner == peer.id and deal.terms.offer in offers and deal.step("agree"):
            agreed.setdefault(deal.terms.offer, []).append(deal)
    stale = {key for key, some in agreed.items() if things.stale_marks(offers[key], some)}
    miscounted = {
        some[0].id
        for key, some in agreed.items()
        if offers[key].state == "open"
        and offers[key].left != things.left_to_publish(offers[key], some)
    }
    today = day_of(now * 1000)
    known = peer.known()
    scopes = all_scopes(peer) if any(each.group for each in offers.values()) else []
    partners = {deal.other(peer.id) for deal in deals if _is_running(deal, peer.id)}
    moved = moved_among(peer, partners) if partners else {}
    replaced_anywhere = old_identities(peer, partners)
    cases = []
    for deal in deals:
        offer = offers.get(deal.terms.offer)
        acts = acts_of(deal, peer.id)
        is_forked = deal.owner != peer.id and peer.log.is_forked(deal.owner)
        warning = things.warning_of(deal, offer, is_forked=is_forked) if offer else ""
        if deal.terms.offer in stale and deal.state == "cancelled" and deal.step("agree"):
            acts.append("release")
        elif deal.id in miscounted and deal.terms.offer not in stale:
            acts.append("restock")
        has_turn = is_turn(deal, peer.id) or not PUBLIC_ACTS.isdisjoint(acts)
        section = _section(deal, peer.id)
        urgency = _urgency(deal, today)
        is_new = bool(_unread_answer(peer, deal))
        is_answer = offer is not None and offer.author == peer.id and warning != "unfit"
        is_request = not is_answer and known.isdisjoint(step.author for step in deal.steps)
        marks = is_new, is_request and peer.id in deal.terms.people
        case = Case(deal, offer, section, acts, warning, has_turn, urgency, *marks)
        other = deal.other(peer.id)
        is_private = bool(offer.group) if offer else is_encrypted(peer, deal.terms.offer)
        if is_private and deal.is_party(peer.id) and not deal.is_public and warning != "unfit":
            scope = scope_of(scopes, offer)
            case = _within_circle(case, peer.id, scopes, deal.terms.offer in stale)
            # The steward of another circle has no say about the people of this one.
            is_replaced = other in moved or bool(scope and other in scope.community.replaced)
        else:
            is_replaced = other in replaced_anywhere
        if is_replaced and _is_running(deal, peer.id):
            case = _with_replaced_party(case, peer.id)
        cases.append(case)
    return cases


def _is_running(deal: Deal, own: FeedId) -> bool:
    """Return whether the owner is party to a deal that is agreed, and not over."""
    return deal.is_party(own) and deal.state != "asked" and not deal.is_over


def _with_replaced_party(case: Case, own: FeedId) -> Case:
    """Return a running case that no longer waits for the other party, whose key was replaced.

    The owner signs only their own steps, so the deal's ``state`` stays what both have signed.
    """
    deal = case.deal
    case = replace(case, is_other_replaced=True)
    if case.stage:  # within a circle, each party can finish anyway
        is_done = case.stage == "reported" and case.section == "past"
        return replace(case, stage="done") if is_done else case
    if deal.state == "disputed":
        has_ended = "cancel" not in case.acts
    else:
        has_ended = not stages.closing_acts(deal, own)
    return replace(case, section="past", urgency="") if has_ended else case


def _within_circle(case: Case, own: FeedId, scopes: Sequence[Scope], has_stale_mark: bool) -> Case:
    """Return a party's case with its stage. Activity reports the answers, so it is never new."""
    deal = case.deal
    offer = case.offer
    scope = scope_of(scopes, offer)
    shared = (home for home in scopes if home.community.is_here(deal.other(own)))
    is_listed = offer is not None and any(home.lists(offer) for home in shared)
    stage = stages.stage_of(deal, offer, is_listed=is_listed)
    section = stages.section_of(deal, stage, own)
    acts = [act for act in case.acts if act not in PUBLIC_ACTS]
    if stage in stages.RUNNING and section != "past":
        acts.insert(0, stages.FINISH)
    if scope and offer and has_stale_mark and deal.is_over and deal.promise in offer.promises:
        acts.append("release")
    elif scope and offer and offer.quantity:
        acts += PUBLIC_ACTS.intersection(case.acts)
    return replace(
        case,
        stage=stage,
        section=section,
        acts=acts,
        is_turn=stages.is_turn(deal, stage, own) or not PUBLIC_ACTS.isdisjoint(acts),
        urgency="" if section == "past" else case.urgency,
        is_new=False,
    )


def mark_read(peer: Peer, deal: Deal) -> None:
    """Mark a deal as read."""
    if number := _unread_answer(peer, deal):
        peer.mark_read(peer.private.mark_of(deal.id.encode()), number)


def read_deal(peer: Peer, key: object) -> Deal | None:
    """Return the deal with an id, if its accept can be read."""
    return (_deal(peer, key, False) or _deal(peer, key, True)) if is_msg_id(key) else None


def my_deals(peer: Peer) -> tuple[Deal, ...]:
    """Return the deals in which the owner is a party or a witness, newest first.

    The requests of ``unheard`` people are left out, but no deal in which the owner took a step.
    Every page needs the result, so it is cached until a view changes.
    """
    hidden = unheard(peer)
    changes = peer.private.views.changes(PRIVATE), peer.views.changes(PUBLIC)
    return cached(
        peer, _my_deals, changes, hidden, peer.private.views.changes(CircleOffersView.name)
    )


def _my_deals(peer: Peer) -> tuple[Deal, ...]:
    offers = [str(key) for (key,) in read_both(peer, _OWN_OFFERS, peer.id)]
    lists = as_list(unheard(peer)), as_list(peer.known()), as_list(offers)
    found = [*_deals(peer, _JOINED, peer.id)]
    for is_wanted in (True, False):
        found += _deals(peer, _ASKED, peer.id, *lists, is_wanted, OTHERS_MAX)
    mine = {deal.id: deal for deal in found if peer.id in deal.terms.people}
    return tuple(sorted(mine.values(), key=lambda deal: (-deal.steps[0].at_ms, deal.id)))


def deals_of(peer: Peer, feed: FeedId) -> list[Deal]:
    """Return the readable deals in which a key is a party, and has taken a step."""
    return [deal for deal in _deals(peer, _JOINED, feed) if deal.is_party(feed)]


def agreed_deals(peer: Peer, offer: MsgId, author: FeedId) -> list[Deal]:
    """Return the readable deals to which the author of an offer has agreed."""
    limit = -1 if author == peer.id else OTHERS_MAX
    return [deal for deal in _deals(peer, _AGREED, author, offer, limit) if deal.owner == author]


def _unread_answer(peer: Peer, deal: Deal) -> int:
    """Return the ``received_no`` of the other party's unread agree, cancel or extend, or 0."""
    own = {each.act for each in deal.steps if each.author == peer.id}
    if own.isdisjoint({"accept", "agree"}):
        return 0
    acts = {{"agreed": "agree", "cancelled": "cancel"}.get(deal.state)} - own
    acts |= set() if deal.is_over else {"extend"}
    news = (peer.log.get(s.key) for s in deal.steps if s.act in acts and s.author != peer.id)
    number = max((stored.received_no for stored in news if stored), default=0)
    return number if number and number > peer.read_to(peer.private.mark_of(deal.id.encode())) else 0


def _section(deal: Deal, own: FeedId) -> str:
    if deal.is_over:
        return "past"
    if not deal.is_party(own):
        return "witnessed"
    if deal.state in {"lent", "returning"}:
        return "lent" if deal.terms.giver == own else "borrowed"
    return "asked" if deal.state == "asked" else "promises"


def _urgency(deal: Deal, today: date) -> str:
    if deal.due is None or deal.state not in {"agreed", "claimed", "lent"}:
        return ""
    days = (deal.due - today).days
    if days < 0:
        return "overdue"
    return "soon" if days <= REMINDER_DAYS else ""


def _deals(peer: Peer, sql: str, *values: str | int) -> Iterator[Deal]:
    for is_public in (False, True):
        keys = _read(peer, is_public, sql, *values)
        yield from filter(None, (_deal(peer, key, is_public) for (key,) in keys))


def _deal(peer: Peer, key: MsgId, is_public: bool) -> Deal | None:
    rows = _read(peer, is_public, _TERMS, key)
    if not rows:
        return None
    terms = msgspec.json.decode(rows[0][0], type=DealTerms)
    rows = _read(peer, is_public, _STEPS, as_list(terms.people), key)
    steps = [replace(Step(*row), due=parse_due(row[-1])) for row in rows]
    accept = next((step for step in steps if step.key == key), None)
    return settle(accept, terms, steps, is_public=is_public) if accept else None


def _read(peer: Peer, is_public: bool, sql: str, *values: str | int) -> list[Any]:
    views = peer.views if is_public else peer.private.views
    return views.read(sql_for(sql, is_public), values)
