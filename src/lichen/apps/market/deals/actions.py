"""The owner's actions in deals. One that raises ApiError has published nothing."""

import asyncio
import secrets
from contextlib import AbstractAsyncContextManager
from datetime import date

from msgspec.structs import asdict

from lichen.appkit.readers import check_newcomers
from lichen.apps.market import amounts
from lichen.apps.market.accounts import queries as accounts
from lichen.apps.market.accounts.actions import answer, record
from lichen.apps.market.accounts.content import LINE_CHARACTERS_MAX
from lichen.apps.market.accounts.rules import Account, Entry
from lichen.apps.market.accounts.wording import PAID
from lichen.apps.market.amounts import Amount
from lichen.apps.market.checks import check_line, lock_when_folded, require_amount
from lichen.apps.market.deals import content, queries, stages, things
from lichen.apps.market.deals.api import AcceptOffer, Payment
from lichen.apps.market.deals.content import DealTerms
from lichen.apps.market.deals.rules import Deal, Step, settle
from lichen.apps.market.deals.wording import STATES, WARNINGS
from lichen.apps.market.offers.content import Content, Offer, encode_promise, encode_state
from lichen.apps.market.offers.queries import open_offer
from lichen.apps.market.offers.scopes import all_scopes, open_scope, read_scopes, scope_of
from lichen.apps.market.offers.view import CircleOffersView, OffersView
from lichen.apps.market.offers.wording import GONE, day_of
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import BLOCKS, ApiError, Peer, parse_day
from lichen.text.lines import clean_line
from lichen.words import N_

_OVER = N_("This offer or need has expired or is closed. Its author can renew it.")


async def accept(peer: Peer, request: AcceptOffer, now: float) -> MsgId:
    """Ask the author of an offer or need for a deal, and return its id."""
    async with _locked(peer):
        offer = await open_offer(peer, request.offer)
        check_open(peer, offer, now)
        if offer.circle and request.public:
            raise ApiError("refused", N_("This is offered in a circle, so the deal stays private."))
        if offer.circle:
            await open_scope(peer, offer.circle)
            if not any(scope.lists(offer) for scope in await asyncio.to_thread(all_scopes, peer)):
                raise ApiError("refused", GONE)
        if await asyncio.to_thread(open_request, peer, offer):
            raise ApiError("refused", N_("You have already asked. Cancel that deal to change it."))
        terms = _terms(peer.id, offer, request, _day(request.due, now))
        message = content.encode_accept(terms, _note(request.text))
        if content.parse_terms(message, peer.id) is None:
            most = content.WITNESSES_MAX
            raise ApiError("usage", N_("Choose up to {most} other people as witnesses.", most=most))
        if any(peer.real_relation(feed) == BLOCKS for feed in terms.people):
            raise ApiError("refused", N_("You block this person."))
        await check_newcomers(peer.id, terms.people)  # a public deal is not sealed
        return (await peer.publish([_addressed(message, terms, request.public)]))[0].key


def check_open(peer: Peer, offer: Offer, now: float) -> None:
    """Refuse an offer that is the owner's or is not open."""
    if offer.author == peer.id:
        raise ApiError("refused", N_("You cannot make a deal with yourself."))
    if offer.is_deleted:
        raise ApiError("refused", GONE)
    if offer.latest:
        raise ApiError("refused", N_("This has been changed. Look at the new version first."))
    if (status := offer.status(now * 1000)) != "open":
        raise ApiError("refused", WARNINGS["taken"] if status == "promised" else _OVER)


def open_request(peer: Peer, offer: Offer) -> Deal | None:
    """Return the owner's unanswered request for an offer. Blocking."""
    asked = (deal for deal in queries.my_deals(peer) if deal.state == "asked")
    own = (deal for deal in asked if deal.steps[0].author == peer.id)
    return next((deal for deal in own if deal.terms.offer == offer.id), None)


async def take_step(
    peer: Peer, key: object, act: str, text: str, now: float, due: str = ""
) -> bool:
    """Publish a step and the marks it causes. Return False if it was already taken."""
    async with _locked(peer):
        case = await queries.open_case(peer, key, now)
        deal = case.deal
        day = _day(due, now)
        if day and act != "extend":
            raise ApiError("usage", N_("Only the extension of a loan takes a day."))
        if any((s.act, s.author, s.due) == (act, peer.id, day) for s in deal.steps):
            return False
        is_finish = act == stages.FINISH and bool(case.stage or case.is_other_replaced)
        acts = stages.closing_acts(deal, peer.id) if is_finish else [act]
        if not acts or (is_finish and case.stage == "done"):
            return False
        if act == "agree" and case.stage == "gone":
            raise ApiError("refused", GONE)
        if act not in case.offered_acts:
            raise ApiError("refused", N_("You cannot do this now."), STATES[deal.state])
        day = _extension(deal, peer.id, day) if act == "extend" else None
        steps = [content.encode_step(each, deal.id) for each in acts[:-1]]
        steps.append(content.encode_step(acts[-1], deal.id, _note(text), day))
        steps = [_addressed(each, deal.terms, deal.is_public) for each in steps]
        steps = [] if act in queries.PUBLIC_ACTS else steps
        marks: list[Content] = []
        if deal.owner == peer.id and case.offer and case.warning != "unfit":
            marks = await asyncio.to_thread(_marks, peer, case.offer, deal, acts)
        elif act == "agree":
            raise ApiError("refused", WARNINGS["unfit"])
        # In this order, no reader ever sees an agreed deal without its mark.
        await peer.publish([*marks, *steps] if act == "agree" else [*steps, *marks])
        return True


def payments_of(peer: Peer, deal: Deal) -> list[Payment]:
    """Return the taker's payments for a deal, except withdrawn ones. Blocking."""
    entries = accounts.entries_of_deal(peer, deal.id, (deal.terms.giver, deal.terms.taker))
    entries = [e for e in entries if e.payer == deal.terms.taker and e.state != "withdrawn"]
    advice = accounts.advice_for(peer, entries)
    return [
        Payment(
            **asdict(each), corrected=accounts.amount_now(peer, each), advice=advice.get(each.id)
        )
        for each in entries
    ]


def accounts_for(peer: Peer, deal: Deal) -> list[tuple[Account, Amount]]:
    """Return the accounts that can pay for a deal, each with the price in its unit. Blocking.

    The price is rounded where an account cannot hold it.
    """
    price = deal.terms.price
    if price is None or not deal.is_party(peer.id) or deal.state in {"asked", "cancelled"}:
        return []
    shared = accounts.accounts_with(peer, deal.other(peer.id))
    return [(each, amount) for each in shared if (amount := amounts.rounded(price, each.unit))]


def is_exact(deal: Deal, paid: Amount) -> bool:
    """Return whether an amount is exactly the price of a deal."""
    return deal.terms.price is not None and amounts.convert(deal.terms.price, paid.unit) == paid


def viable_payments(payments: list[Payment]) -> list[Payment]:
    """Return the payments that are confirmed, or can still be."""
    return [each for each in payments if not (each.advice and each.advice.forbids)]


def claim_of(deal: Deal, payments: list[Payment], own: FeedId) -> Entry | None:
    """Return the other party's entry if it is the only viable payment and matches the price."""
    viable = viable_payments(payments)
    price = deal.terms.price
    if len(viable) != 1 or price is None or deal.state in {"asked", "cancelled"}:
        return None
    (entry,) = viable
    is_asked = entry.state == "claimed" and deal.is_party(own) and entry.author != own
    is_price = amounts.rounded(price, entry.unit) == Amount(entry.amount, entry.unit)
    return entry if is_asked and is_price else None


async def pay(peer: Peer, key: object, account: object = None, *, may_round: bool = False) -> MsgId:
    """Enter the price of a deal in an account, or confirm the other party's entry."""
    async with _locked(peer):
        deal = await queries.open_deal(peer, key)
        await accounts.folded(peer)
        payments = await asyncio.to_thread(payments_of, peer, deal)
        if claim := claim_of(deal, payments, peer.id):
            await answer(peer, claim.id, True)
            return claim.id
        if any(each.state != "disputed" for each in viable_payments(payments)):
            raise ApiError("refused", PAID)
        possible = await asyncio.to_thread(accounts_for, peer, deal)
        chosen, price = _choose(deal, [each for each in possible if account in (None, each[0].id)])
        if not (may_round or is_exact(deal, price)):
            question = N_(
                "This account cannot hold the price exactly. Round it to {near}?",
                near=amounts.phrase_of(price),
            )
            raise ApiError("usage", question, N_("If so, add: --round"))
        terms = deal.terms
        # Other members of a common account must not learn what a private deal is about.
        may_name = deal.is_public or (not chosen.group and {*chosen.people} <= {*terms.people})
        note = clean_line(terms.title, LINE_CHARACTERS_MAX) if may_name else ""
        return await record(peer, chosen.id, terms.taker, terms.giver, price.value, note, deal.id)


def _choose(deal: Deal, possible: list[tuple[Account, Amount]]) -> tuple[Account, Amount]:
    """Return the only account, or the only one that holds the price exactly."""
    chosen = [each for each in possible if is_exact(deal, each[1])] or possible
    if not chosen:
        reason = N_("This needs an agreed price, and an account of you both in its unit.")
        raise ApiError("refused", reason)
    if len(chosen) > 1:
        choices = ", ".join(each.id for each, _price in chosen)
        raise ApiError("usage", N_("Choose one of: {choices}", choices=choices))
    return chosen[0]


def _locked(peer: Peer) -> AbstractAsyncContextManager[None]:
    """Hold the lock of offers, and refuse while an earlier promise could be overlooked."""
    refusal = N_("Deals are still being indexed.")
    public = (queries.PUBLIC, OffersView.name)
    private = (queries.PRIVATE, CircleOffersView.name)
    return lock_when_folded(peer, "market.write", private, queries.folded, refusal, public)


def _day(text: str, now: float) -> date | None:
    """Parse a typed date that is not in the past; return None for an empty text."""
    if not text.strip():
        return None
    today = day_of(now * 1000)
    day = parse_day(text, today)
    if day < today:
        raise ApiError("usage", N_("Write a day that is not in the past, such as 2031-05-17."))
    if day.year not in content.DUE_YEARS:
        raise ApiError("usage", N_("This day is too far ahead."))
    return day


def _extension(deal: Deal, own: FeedId, day: date | None) -> date:
    """Return the new due date; a lender who names none grants the borrower's."""
    day = day or (deal.wish if own == deal.terms.giver else None)
    if day is None or deal.due is None or day <= deal.due:
        raise ApiError("usage", N_("Name a day after {day}.", day=str(deal.due)))
    return day


def _terms(own: FeedId, offer: Offer, request: AcceptOffer, due: date | None) -> DealTerms:
    left = offer.left or offer.quantity
    price = offer.price
    language = request.language
    quantity = left
    if str(request.quantity).strip():
        found = amounts.parse_amount(str(request.quantity), language, left.unit if left else None)
        quantity = require_amount(found, language)
    if left and quantity and not 0 < quantity.value <= left.value:
        reason = N_("This is more than the offer or need has left.")
        raise ApiError("usage", reason, N_("Left: {left}", left=amounts.phrase_of(left)))
    if request.price is not None:
        price = _price(str(request.price), language, offer.price, quantity)
    elif price and offer.quantity and quantity and quantity != offer.quantity:
        hint = N_("Left: {left}", left=amounts.phrase_of(offer.left)) if offer.left else ""
        raise ApiError("usage", N_("Name the price for this quantity."), hint)
    giver, taker = (offer.author, own) if offer.side == "have" else (own, offer.author)
    mode = things.mode_of(offer)
    salt = secrets.token_hex(16)
    witnesses = tuple(dict.fromkeys(request.witnesses))
    return DealTerms(
        offer.id, giver, taker, offer.title, mode, salt, quantity, price, due, witnesses
    )


def _price(
    text: str, language: str, offered: Amount | None, quantity: Amount | None
) -> Amount | None:
    found = amounts.parse_price(text.strip() or "0", language, quantity, may_be_zero=True)
    price = require_amount(found, language)
    if not price.value:
        return None
    if price.unit != "one":
        return price
    if offered is None or offered.unit == "min":  # minutes are shown as hours, too
        raise ApiError("usage", N_("Write the price with its unit, such as 20 EUR or 2 h."))
    return Amount(price.value, offered.unit)


def _note(text: str) -> str:
    return check_line(text, content.TEXT_CHARACTERS_MAX)


def _addressed(message: Content, terms: DealTerms, is_public: bool) -> Content:
    return message if is_public else {**message, "recps": [*terms.people]}


def _marks(peer: Peer, offer: Offer, deal: Deal, acts: list[str]) -> list[Content]:
    """Return what the author of an offer tells its readers with some steps."""
    if offer.group and scope_of(read_scopes(peer), offer) is None:
        return []  # somebody who has left the circle can still end their loans
    act = acts[0]
    steps = [*deal.steps, *(Step(deal.id, each, peer.id) for each in acts)]
    others = [each for each in queries.agreed_deals(peer, offer.id, peer.id) if each.id != deal.id]
    deals = [*others, settle(deal.steps[0], deal.terms, steps)]
    stale = things.stale_marks(offer, others if act == "agree" else deals)
    marks = [encode_promise(offer.id, mark, is_released=True) for mark in stale]
    left = things.left_of(offer, deals)
    state = offer.state
    is_gone = left <= 0 and all(each.state != "agreed" for each in deals)
    if act == "agree":
        if offer.state == "closed":
            raise ApiError("refused", _OVER)
        if {*offer.promises} - {*stale}:
            raise ApiError("refused", WARNINGS["taken"])
        if left < 0:
            raise ApiError("refused", N_("This is more than the offer or need has left."))
        if left == 0:
            marks.append(encode_promise(offer.id, deal.promise))
    elif is_gone and act in {"handover", "receipt"} and not offer.comes_back:
        state = "closed"
    rest = things.left_to_publish(offer, deals)
    if offer.state == "open" and (state, rest) != (offer.state, offer.left):
        marks.append(encode_state(offer.id, state, offer.expires_ms, rest))
    return [*map(offer.addressed, marks)]
