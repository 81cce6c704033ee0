"""Reads deals from their views, and works out what each means for the owner of this peer.

A deal begins with an *accept*, which asks the author of an offer or need for it. That author is
``deal.owner``, who need not be the owner of this peer. Later messages are *steps*, and an *act* is
the kind of a step. The two *parties* are the giver and the taker; others may be witnesses.

A ``Deal`` is the same for everybody who has its messages. A ``Case`` adds what the pages, commands
and Activity show: its list, the owner's possible acts, and warnings. Blocks, circles and today's
date affect only cases and which deals are listed. A deal about the offer of a private circle has a
simpler *stage* beside its state; see ``stages.py``.

An offer's author publishes a *mark* when it is promised, and how much is left of a stock. Only the
author can update these, so they are outdated when the other party cancels. The author's case then
has the act ``release`` or ``restock``.

Public and private deals are in separate views, and a deal's steps count only in the view of its
accept. Call the synchronous functions in a thread. ``now`` is in seconds.
"""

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
from lichen.apps.market.mutes import ignored_requesters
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
"""The names of the two views of deals."""
OTHERS_MAX = 500
"""The limit of each query for deals that other people can add in any number.

These are the requests that name the owner, and the agreed deals about somebody else's offer. The
public and the private view are limited separately.
"""
REMINDER_DAYS = 1
"""Days before the due date on which a deal needs attention, leaving time to arrange a meeting."""
LISTS = ("asked", "promises", "borrowed", "lent", "witnessed", "past")
"""The values of ``Case.section``, in the order in which “My deals” shows them."""
PUBLIC_ACTS = frozenset({"release", "restock"})
"""The acts that are no steps of a deal, and only update its offer for the offer's readers."""

_TERMS = "SELECT terms FROM market_deals WHERE deal = ?"
_STEPS = """
SELECT s.key, act, author, sequence, at_ms, text, due FROM json_each(?) p
CROSS JOIN market_deal_steps s ON author = p.value AND deal = ?
"""
_WITH_STEP_BY = "SELECT DISTINCT deal FROM market_deal_steps WHERE author = ?"
_NAMING_FEED = """
SELECT deal FROM market_deal_people CROSS JOIN market_deals USING (deal)
WHERE feed = ? AND asker NOT IN (SELECT value FROM json_each(?))
AND (asker IN (SELECT value FROM json_each(?)) OR offer IN (SELECT value FROM json_each(?))) = ?
ORDER BY received_no DESC LIMIT ?
"""
"""The newest deals in which somebody else names a feed as a party or witness.

Its parameters are the feed, the askers to leave out, the known people, the feed's own offers,
whether the deal is to be by a known person or about such an offer, and the limit.
"""
_OWN_OFFERS = "SELECT key FROM market_offers WHERE author = ? AND received_no IS NOT NULL"
_AGREED = """
SELECT deal FROM market_deal_steps CROSS JOIN market_deals USING (deal)
WHERE author = ? AND act = 'agree' AND offer = ? ORDER BY sequence LIMIT ?
"""


async def folded(peer: Peer) -> None:
    """Wait until the views of deals and offers have caught up with the log."""
    await peer.private.folded(PRIVATE, PUBLIC, OffersView.name, CircleOffersView.name)


async def open_deal(peer: Peer, deal_id: object) -> Deal:
    """Return the deal with an id. Raises ApiError."""
    await folded(peer)
    deal = await asyncio.to_thread(read_deal, peer, deal_id)
    if deal is None:
        raise ApiError("not-found", N_("This deal is not here, or you cannot read it."))
    return deal


async def open_case(peer: Peer, deal_id: object, now: float) -> Case:
    """Return one deal from the owner's point of view. Raises ApiError."""
    await peer.circles.folded()
    deal = await open_deal(peer, deal_id)
    return (await asyncio.to_thread(cases_of, peer, [deal], now))[0]


def my_cases(peer: Peer, now: float, *, has_done: bool = True) -> list[Case]:
    """Return the owner's deals, those that need attention first.

    A deal in which the owner took no step is left out if its offer is missing, does not match it
    (``unfit``) or is ``gone`` from its circle. Unless ``has_done``, completed deals are left out.
    """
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
    """Return deals from the owner's point of view, in the same order."""
    offers = read_offers(peer, {deal.terms.offer for deal in deals}) if deals else {}
    # Whether an own offer is outdated depends on all of its deals, not only on those asked for.
    agreed_by_offer: dict[MsgId, list[Deal]] = {}
    for deal in my_deals(peer):
        if deal.owner == peer.id and deal.terms.offer in offers and deal.step("agree"):
            agreed_by_offer.setdefault(deal.terms.offer, []).append(deal)
    stale_offer_ids = {
        offer_id
        for offer_id, agreed in agreed_by_offer.items()
        if things.stale_marks(offers[offer_id], agreed)
    }
    # Of the deals about an offer whose published remainder is wrong, the newest has ``restock``.
    restock_deal_ids = {
        agreed[0].id
        for offer_id, agreed in agreed_by_offer.items()
        if offers[offer_id].state == "open"
        and offers[offer_id].left != things.left_to_publish(offers[offer_id], agreed)
    }
    today = day_of(now * 1000)
    known = peer.known()
    scopes = all_scopes(peer) if any(offer.group for offer in offers.values()) else []
    # A partner has a new identity if the owner has accepted their move, or a steward has admitted
    # another key in their place. The new key cannot take steps in the old key's deals.
    partners = {deal.other(peer.id) for deal in deals if _is_running(deal, peer.id)}
    moved = moved_among(peer, partners) if partners else {}
    replaced_anywhere = old_identities(peer, partners)
    cases = []
    for deal in deals:
        offer = offers.get(deal.terms.offer)
        acts = acts_of(deal, peer.id)
        is_forked = deal.owner != peer.id and peer.log.is_forked(deal.owner)
        warning = things.warning_of(deal, offer, is_forked=is_forked) if offer else ""
        has_stale_mark = deal.terms.offer in stale_offer_ids
        if has_stale_mark and deal.state == "cancelled" and deal.step("agree"):
            acts.append("release")
        elif deal.id in restock_deal_ids and not has_stale_mark:  # ``release`` restocks too
            acts.append("restock")
        answers_own_offer = offer is not None and offer.author == peer.id and warning != "unfit"
        is_by_strangers = known.isdisjoint(step.author for step in deal.steps)
        case = Case(
            deal=deal,
            offer=offer,
            section=_section(deal, peer.id),
            acts=acts,
            warning=warning,
            is_turn=is_turn(deal, peer.id) or not PUBLIC_ACTS.isdisjoint(acts),
            urgency=_urgency(deal, today),
            is_new=bool(_unread_answer_no(peer, deal)),
            is_request=is_by_strangers and not answers_own_offer and peer.id in deal.terms.people,
        )
        other = deal.other(peer.id)
        is_circle_offer = bool(offer.group) if offer else is_encrypted(peer, deal.terms.offer)
        if is_circle_offer and deal.is_party(peer.id) and not deal.is_public and warning != "unfit":
            scope = scope_of(scopes, offer)
            case = _within_circle(case, peer.id, scopes, has_stale_mark=has_stale_mark)
            # The steward of another circle has no say about the people of this one.
            is_replaced = other in moved or bool(scope and other in scope.community.replaced)
        else:
            is_replaced = other in replaced_anywhere
        if is_replaced and _is_running(deal, peer.id):
            case = _with_replaced_party(case, peer.id)
        cases.append(case)
    return cases


def _is_running(deal: Deal, own_id: FeedId) -> bool:
    """Return whether the owner is party to a deal that is agreed, and not over."""
    return deal.is_party(own_id) and deal.state != "asked" and not deal.is_over


def _with_replaced_party(case: Case, own_id: FeedId) -> Case:
    """Return a running case that no longer waits for the other party, whose key was replaced.

    The owner signs only their own steps, so the deal's ``state`` stays what both have signed.
    """
    deal = case.deal
    case = replace(case, is_other_replaced=True)
    if case.stage:  # within a circle, each party can finish anyway
        # The owner is the taker and has finished, and the giver's confirmation cannot come.
        is_done = case.stage == "reported" and case.section == "past"
        return replace(case, stage="done") if is_done else case
    if deal.state == "disputed":
        # The owner ends a dispute by cancelling, and has done so if that act is not on offer.
        has_ended = "cancel" not in case.acts
    else:
        has_ended = not stages.closing_acts(deal, own_id)
    return replace(case, section="past", urgency="") if has_ended else case


def _within_circle(
    case: Case, own_id: FeedId, scopes: Sequence[Scope], *, has_stale_mark: bool
) -> Case:
    """Return a party's case with its stage. Activity reports the answers, so it is never new.

    ``scopes`` are the owner's private circles. ``has_stale_mark`` says that the offer is the
    owner's, and has an outdated mark of any deal.
    """
    deal = case.deal
    offer = case.offer
    scope = scope_of(scopes, offer)
    shared_scopes = (home for home in scopes if home.community.is_here(deal.other(own_id)))
    is_listed = offer is not None and any(home.lists(offer) for home in shared_scopes)
    stage = stages.stage_of(deal, offer, is_listed=is_listed)
    section = stages.section_of(deal, stage, own_id)
    acts = [act for act in case.acts if act not in PUBLIC_ACTS]
    if stage in stages.RUNNING and section != "past":
        acts.insert(0, stages.FINISH)
    # Without a scope the owner is not in the circle any more, and publishes no marks to it.
    if scope and offer and has_stale_mark and deal.is_over and deal.promise in offer.promises:
        acts.append("release")
    elif scope and offer and offer.quantity:
        acts += PUBLIC_ACTS.intersection(case.acts)
    return replace(
        case,
        stage=stage,
        section=section,
        acts=acts,
        is_turn=stages.is_turn(deal, stage, own_id) or not PUBLIC_ACTS.isdisjoint(acts),
        urgency="" if section == "past" else case.urgency,
        is_new=False,
    )


def mark_read(peer: Peer, deal: Deal) -> None:
    """Record that the owner has seen the other party's answer, which ends ``Case.is_new``."""
    if received_no := _unread_answer_no(peer, deal):
        peer.mark_read(peer.private.mark_of(deal.id.encode()), received_no)


def read_deal(peer: Peer, deal_id: object) -> Deal | None:
    """Return the deal with an id; None if the id is malformed, or its accept cannot be read."""
    if not is_msg_id(deal_id):
        return None
    private_deal = _read_from_view(peer, deal_id, is_public=False)
    return private_deal or _read_from_view(peer, deal_id, is_public=True)


def my_deals(peer: Peer) -> tuple[Deal, ...]:
    """Return the deals in which the owner is a party or a witness, newest first.

    The requests of blocked people and hidden strangers are left out, but no deal in which the owner
    took a step. The menu of every page counts deals, so the result is cached until a view or those
    people change.
    """
    hidden = ignored_requesters(peer)
    changes = peer.private.views.changes(PRIVATE), peer.views.changes(PUBLIC)
    return cached(
        peer, _my_deals, changes, hidden, peer.private.views.changes(CircleOffersView.name)
    )


def _my_deals(peer: Peer) -> tuple[Deal, ...]:
    offer_ids = [str(offer_id) for (offer_id,) in read_both(peer, _OWN_OFFERS, peer.id)]
    filters = as_list(ignored_requesters(peer)), as_list(peer.known()), as_list(offer_ids)
    deals = [*_select_deals(peer, _WITH_STEP_BY, peer.id)]
    # Deals by known people or about own offers have a limit of their own, so that the other
    # requests of strangers cannot crowd them out.
    for is_expected in (True, False):
        deals += _select_deals(peer, _NAMING_FEED, peer.id, *filters, is_expected, OTHERS_MAX)
    by_id = {deal.id: deal for deal in deals if peer.id in deal.terms.people}
    return tuple(sorted(by_id.values(), key=lambda deal: (-deal.steps[0].at_ms, deal.id)))


def deals_of(peer: Peer, feed: FeedId) -> list[Deal]:
    """Return the readable deals in which a key is a party, and has taken a step."""
    return [deal for deal in _select_deals(peer, _WITH_STEP_BY, feed) if deal.is_party(feed)]


def agreed_deals(peer: Peer, offer: MsgId, author: FeedId) -> list[Deal]:
    """Return the readable deals to which the author of an offer has agreed."""
    # -1 means no limit: what is left of an own offer depends on every one of its deals.
    limit = -1 if author == peer.id else OTHERS_MAX
    return [
        deal for deal in _select_deals(peer, _AGREED, author, offer, limit) if deal.owner == author
    ]


def _unread_answer_no(peer: Peer, deal: Deal) -> int:
    """Return the log position of the other party's unread agree, cancel or extend, or 0."""
    own_acts = {step.act for step in deal.steps if step.author == peer.id}
    if own_acts.isdisjoint({"accept", "agree"}):  # the owner has not entered into the deal
        return 0
    answer_act = {"agreed": "agree", "cancelled": "cancel"}.get(deal.state)
    acts = {answer_act} - own_acts
    if not deal.is_over:
        acts.add("extend")
    answers = (step for step in deal.steps if step.act in acts and step.author != peer.id)
    messages = (peer.log.get(step.key) for step in answers)
    received_no = max((stored.received_no for stored in messages if stored), default=0)
    if received_no and received_no > peer.read_to(peer.private.mark_of(deal.id.encode())):
        return received_no
    return 0


def _section(deal: Deal, own_id: FeedId) -> str:
    if deal.is_over:
        return "past"
    if not deal.is_party(own_id):
        return "witnessed"
    if deal.state in {"lent", "returning"}:
        return "lent" if deal.terms.giver == own_id else "borrowed"
    return "asked" if deal.state == "asked" else "promises"


def _urgency(deal: Deal, today: date) -> str:
    if deal.due is None or deal.state not in {"agreed", "claimed", "lent"}:
        return ""
    days = (deal.due - today).days
    if days < 0:
        return "overdue"
    return "soon" if days <= REMINDER_DAYS else ""


def _select_deals(peer: Peer, sql: str, *values: str | int) -> Iterator[Deal]:
    """Yield the private and then the public deals whose ids a query selects."""
    for is_public in (False, True):
        rows = _read(peer, sql, *values, is_public=is_public)
        deals = (_read_from_view(peer, deal_id, is_public=is_public) for (deal_id,) in rows)
        yield from filter(None, deals)


def _read_from_view(peer: Peer, deal_id: MsgId, *, is_public: bool) -> Deal | None:
    """Return a deal of the public or the private view; None if its accept is not there."""
    rows = _read(peer, _TERMS, deal_id, is_public=is_public)
    if not rows:
        return None
    terms = msgspec.json.decode(rows[0][0], type=DealTerms)
    rows = _read(peer, _STEPS, as_list(terms.people), deal_id, is_public=is_public)
    steps = [replace(Step(*row), due=parse_due(row[-1])) for row in rows]
    accept = next((step for step in steps if step.key == deal_id), None)
    return settle(accept, terms, steps, is_public=is_public) if accept else None


def _read(peer: Peer, sql: str, *values: str | int, is_public: bool) -> list[Any]:
    views = peer.views if is_public else peer.private.views
    return views.read(sql_for(sql, is_public), values)
