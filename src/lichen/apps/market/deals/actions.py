"""What the owner of this peer does in a deal: ask for it, take a step in it, and pay for it.

The pages and the API methods call these actions. One that raises ApiError has published nothing.
``now`` is in seconds, and a function that is called "blocking" must run in a thread.

A deal begins with an *accept*: a request to the author of an offer or need, who is the
``deal.owner``. The later messages are *steps*, and an *act* is the kind of a step, such as
``agree``. The *giver* hands something over, and the *taker* gets it and pays.

Most deals are private, so the readers of an offer cannot see them. The offer's author therefore
publishes *marks* together with their steps: that the offer is promised, that it is free again, or
how much of it is left. ``_marks`` computes them, and refuses to promise a thing twice.

A payment is an *entry* in an account that both parties keep. One party writes it, which makes it
``claimed``, and it counts once the other has confirmed it.
"""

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

_OFFER_ENDED = N_("This offer or need has expired or is closed. Its author can renew it.")


async def accept(peer: Peer, request: AcceptOffer, now: float) -> MsgId:
    """Ask the author of an offer or need for a deal, and return its id."""
    async with _locked(peer):
        offer = await open_offer(peer, request.offer)
        check_open(peer, offer, now)
        if offer.circle and request.public:
            raise ApiError("refused", N_("This is offered in a circle, so the deal stays private."))
        if offer.circle:
            # This raises unless the owner is a member. The offer may still be unlisted, if its
            # author has left the circle, or the steward has hidden it.
            await open_scope(peer, offer.circle)
            if not any(scope.lists(offer) for scope in await asyncio.to_thread(all_scopes, peer)):
                raise ApiError("refused", GONE)
        if await asyncio.to_thread(open_request, peer, offer):
            raise ApiError("refused", N_("You have already asked. Cancel that deal to change it."))
        terms = _requested_terms(peer.id, offer, request, _parse_due(request.due, now))
        message = content.encode_accept(terms, _checked_note(request.text))
        # Readers would ignore an accept that does not parse. The witnesses have not been checked
        # yet: there may be too many, or a party may be among them.
        if content.parse_terms(message, peer.id) is None:
            most = content.WITNESSES_MAX
            raise ApiError("usage", N_("Choose up to {most} other people as witnesses.", most=most))
        if any(peer.real_relation(feed) == BLOCKS for feed in terms.people):
            raise ApiError("refused", N_("You block this person."))
        # Refuse somebody's old key after a move. Encrypting a message checks that too, but a
        # public deal is not encrypted.
        await check_newcomers(peer.id, terms.people)
        published = await peer.publish([_addressed(message, terms, is_public=request.public)])
        return published[0].key


def check_open(peer: Peer, offer: Offer, now: float) -> None:
    """Raise ApiError if an offer is the owner's, has a newer version, or is not open."""
    if offer.author == peer.id:
        raise ApiError("refused", N_("You cannot make a deal with yourself."))
    if offer.is_deleted:
        raise ApiError("refused", GONE)
    if offer.latest:
        raise ApiError("refused", N_("This has been changed. Look at the new version first."))
    if (status := offer.status(now * 1000)) != "open":
        raise ApiError("refused", WARNINGS["taken"] if status == "promised" else _OFFER_ENDED)


def open_request(peer: Peer, offer: Offer) -> Deal | None:
    """Return the owner's unanswered request for an offer, or None. Blocking."""
    requests = (deal for deal in queries.my_deals(peer) if deal.state == "asked")
    own_requests = (deal for deal in requests if deal.steps[0].author == peer.id)
    return next((deal for deal in own_requests if deal.terms.offer == offer.id), None)


async def take_step(
    peer: Peer, deal_id: object, act: str, text: str, now: float, due: str = ""
) -> bool:
    """Publish a step and the marks that it causes. Return False if it was already taken.

    ``text`` is a note, and ``due`` the typed day of an ``extend``. Three acts have no message of
    their own. ``finish`` stands for all of the owner's remaining steps, and ``release`` and
    ``restock`` only bring the offer's marks up to date.
    """
    async with _locked(peer):
        case = await queries.open_case(peer, deal_id, now)
        deal = case.deal
        day = _parse_due(due, now)
        if day and act != "extend":
            raise ApiError("usage", N_("Only the extension of a loan takes a day."))
        if any((step.act, step.author, step.due) == (act, peer.id, day) for step in deal.steps):
            return False
        # A deal has a stage if it is within a circle. Elsewhere, ``finish`` is for a deal whose
        # other party has a new identity, which cannot take a step.
        is_finish = act == stages.FINISH and bool(case.stage or case.is_other_replaced)
        acts = stages.closing_acts(deal, peer.id) if is_finish else [act]
        if not acts or (is_finish and case.stage == "done"):
            return False
        if act == "agree" and case.stage == "gone":
            raise ApiError("refused", GONE)
        if act not in case.offered_acts:
            raise ApiError("refused", N_("You cannot do this now."), STATES[deal.state])
        day = _extended_due(deal, peer.id, day) if act == "extend" else None
        steps = [content.encode_step(earlier_act, deal.id) for earlier_act in acts[:-1]]
        steps.append(content.encode_step(acts[-1], deal.id, _checked_note(text), day))
        steps = [_addressed(step, deal.terms, is_public=deal.is_public) for step in steps]
        if act in queries.PUBLIC_ACTS:  # release and restock
            steps = []
        marks: list[Content] = []
        if deal.owner == peer.id and case.offer and case.warning != "unfit":
            marks = await asyncio.to_thread(_marks, peer, case.offer, deal, acts)
        elif act == "agree":
            # The offer is not stored here or does not match the deal, so it cannot be marked.
            raise ApiError("refused", WARNINGS["unfit"])
        # In this order, no reader ever sees an agreed deal without its mark.
        await peer.publish([*marks, *steps] if act == "agree" else [*steps, *marks])
        return True


def payments_of(peer: Peer, deal: Deal) -> list[Payment]:
    """Return the taker's payments for a deal, except withdrawn ones. Blocking."""
    entries = accounts.entries_of_deal(peer, deal.id, (deal.terms.giver, deal.terms.taker))
    entries = [
        entry for entry in entries if entry.payer == deal.terms.taker and entry.state != "withdrawn"
    ]
    advice = accounts.advice_for(peer, entries)
    return [
        Payment(
            **asdict(entry), corrected=accounts.amount_now(peer, entry), advice=advice.get(entry.id)
        )
        for entry in entries
    ]


def accounts_for(peer: Peer, deal: Deal) -> list[tuple[Account, Amount]]:
    """Return the accounts that can pay for a deal, each with the price in its unit. Blocking.

    The price is rounded where an account cannot hold it, such as 20 minutes in an account of hours.
    An account whose unit the price cannot be converted to is left out.
    """
    price = deal.terms.price
    if price is None or not deal.is_party(peer.id) or deal.state in {"asked", "cancelled"}:
        return []
    shared = accounts.accounts_with(peer, deal.other(peer.id))
    return [
        (account, amount) for account in shared if (amount := amounts.rounded(price, account.unit))
    ]


def is_exact(deal: Deal, paid: Amount) -> bool:
    """Return whether an amount is exactly the price of a deal."""
    return deal.terms.price is not None and amounts.convert(deal.terms.price, paid.unit) == paid


def viable_payments(payments: list[Payment]) -> list[Payment]:
    """Return the payments, except those that must not be confirmed because of another entry.

    While out of sync, both parties may enter the same price. Only one of those entries can be
    confirmed.
    """
    return [payment for payment in payments if not (payment.advice and payment.advice.forbids)]


def claim_of(deal: Deal, payments: list[Payment], own_id: FeedId) -> Entry | None:
    """Return the other party's entry if it awaits the owner's confirmation, or None.

    It must be the only viable payment, and its amount must be the deal's price.
    """
    viable = viable_payments(payments)
    price = deal.terms.price
    if len(viable) != 1 or price is None or deal.state in {"asked", "cancelled"}:
        return None
    (entry,) = viable
    awaits_owner = entry.state == "claimed" and deal.is_party(own_id) and entry.author != own_id
    is_price = amounts.rounded(price, entry.unit) == Amount(entry.amount, entry.unit)
    return entry if awaits_owner and is_price else None


async def pay(
    peer: Peer, deal_id: object, account_id: object = None, *, may_round: bool = False
) -> MsgId:
    """Enter the price of a deal in an account, or confirm the other party's entry.

    Return the id of the entry. Without ``account_id``, the account is chosen if only one is
    suitable. Without ``may_round``, a price that the account cannot hold exactly is refused.
    """
    async with _locked(peer):
        deal = await queries.open_deal(peer, deal_id)
        await accounts.folded(peer)
        payments = await asyncio.to_thread(payments_of, peer, deal)
        if claim := claim_of(deal, payments, peer.id):
            await answer(peer, claim.id, confirms=True)
            return claim.id
        if any(payment.state != "disputed" for payment in viable_payments(payments)):
            raise ApiError("refused", PAID)
        possible = await asyncio.to_thread(accounts_for, peer, deal)
        allowed = [
            (account, price) for account, price in possible if account_id in (None, account.id)
        ]
        chosen, price = _choose_account(deal, allowed)
        if not (may_round or is_exact(deal, price)):
            question = N_(
                "This account cannot hold the price exactly. Round it to {near}?",
                near=amounts.phrase_of(price),
            )
            raise ApiError("usage", question, N_("If so, add: --round"))
        terms = deal.terms
        # Other members of a common account must not learn what a private deal is about.
        may_show_title = deal.is_public or (
            not chosen.group and {*chosen.people} <= {*terms.people}
        )
        note = clean_line(terms.title, LINE_CHARACTERS_MAX) if may_show_title else ""
        return await record(peer, chosen.id, terms.taker, terms.giver, price.value, note, deal.id)


def _choose_account(deal: Deal, possible: list[tuple[Account, Amount]]) -> tuple[Account, Amount]:
    """Return the only account, or the only one that holds the price exactly."""
    exact = [(account, price) for account, price in possible if is_exact(deal, price)]
    chosen = exact or possible
    if not chosen:
        reason = N_("This needs an agreed price, and an account of you both in its unit.")
        raise ApiError("refused", reason)
    if len(chosen) > 1:
        choices = ", ".join(account.id for account, _price in chosen)
        raise ApiError("usage", N_("Choose one of: {choices}", choices=choices))
    return chosen[0]


def _locked(peer: Peer) -> AbstractAsyncContextManager[None]:
    """Hold the lock that the actions on offers use too, and wait for the views to catch up.

    Raises ApiError if they take too long: an earlier promise that is not indexed yet would be
    overlooked.
    """
    refusal = N_("Deals are still being indexed.")
    public = (queries.PUBLIC, OffersView.name)
    private = (queries.PRIVATE, CircleOffersView.name)
    return lock_when_folded(peer, "market.write", private, queries.folded, refusal, public)


def _parse_due(text: str, now: float) -> date | None:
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


def _extended_due(deal: Deal, own_id: FeedId, day: date | None) -> date:
    """Return the day of an ``extend``. A lender who names none grants the borrower's request."""
    day = day or (deal.requested_due if own_id == deal.terms.giver else None)
    if day is None or deal.due is None or day <= deal.due:
        raise ApiError("usage", N_("Name a day after {day}.", day=str(deal.due)))
    return day


def _requested_terms(
    own_id: FeedId, offer: Offer, request: AcceptOffer, due: date | None
) -> DealTerms:
    """Return the terms that the owner asks for: by default, all that is left of the offer."""
    left = offer.left or offer.quantity
    price = offer.price
    language = request.language
    quantity = left
    if str(request.quantity).strip():
        reading = amounts.parse_amount(str(request.quantity), language, left.unit if left else None)
        quantity = require_amount(reading, language)
    if left and quantity and not 0 < quantity.value <= left.value:
        reason = N_("This is more than the offer or need has left.")
        raise ApiError("usage", reason, N_("Left: {left}", left=amounts.phrase_of(left)))
    if request.price is not None:
        price = _parse_price(str(request.price), language, offer.price, quantity)
    # The offer's price is for its whole quantity, so a part needs a price of its own.
    elif price and offer.quantity and quantity and quantity != offer.quantity:
        hint = N_("Left: {left}", left=amounts.phrase_of(offer.left)) if offer.left else ""
        raise ApiError("usage", N_("Name the price for this quantity."), hint)
    giver, taker = (offer.author, own_id) if offer.side == "have" else (own_id, offer.author)
    mode = things.mode_of(offer)
    salt = secrets.token_hex(16)
    witnesses = tuple(dict.fromkeys(request.witnesses))
    return DealTerms(
        offer=offer.id,
        giver=giver,
        taker=taker,
        title=offer.title,
        mode=mode,
        salt=salt,
        quantity=quantity,
        price=price,
        due=due,
        witnesses=witnesses,
    )


def _parse_price(
    text: str, language: str, offer_price: Amount | None, quantity: Amount | None
) -> Amount | None:
    """Parse a typed price. Return None for no payment, which is typed as nothing or zero."""
    reading = amounts.parse_price(text.strip() or "0", language, quantity, may_be_zero=True)
    price = require_amount(reading, language)
    if not price.value:
        return None
    if price.unit != "one":
        return price
    # A bare number has the unit "one", and takes the unit of the offer's price. Minutes are also
    # shown as hours, so there it could mean either.
    if offer_price is None or offer_price.unit == "min":
        raise ApiError("usage", N_("Write the price with its unit, such as 20 EUR or 2 h."))
    return Amount(price.value, offer_price.unit)


def _checked_note(text: str) -> str:
    return check_line(text, content.TEXT_CHARACTERS_MAX)


def _addressed(message: Content, terms: DealTerms, *, is_public: bool) -> Content:
    """Return a message of a deal, which in a private deal is for its parties and witnesses."""
    return message if is_public else {**message, "recps": [*terms.people]}


def _marks(peer: Peer, offer: Offer, deal: Deal, acts: list[str]) -> list[Content]:
    """Return the marks that the owner's offer needs once the owner has taken ``acts`` in a deal.

    They release outdated promises, promise the offer, close it, or say how much is left. Raises
    ApiError if the act is ``agree``, and the offer is closed, promised or has too little left.
    """
    if offer.group and scope_of(read_scopes(peer), offer) is None:
        return []  # somebody who has left the circle can still end their loans, without marks
    act = acts[0]
    # Nothing is published yet, so the new steps borrow the deal's id as their key.
    steps = [*deal.steps, *(Step(deal.id, new_act, peer.id) for new_act in acts)]
    agreed = queries.agreed_deals(peer, offer.id, peer.id)
    other_deals = [other for other in agreed if other.id != deal.id]
    deals_after = [*other_deals, settle(deal.steps[0], deal.terms, steps)]
    # A new agreement may use the offer up again. Counting it would make an outdated promise
    # look valid, and that promise would then refuse the agreement.
    stale = things.stale_marks(offer, other_deals if act == "agree" else deals_after)
    marks = [encode_promise(offer.id, mark, is_released=True) for mark in stale]
    left = things.left_of(offer, deals_after)
    state = offer.state
    # An ``agreed`` deal still waits for its handover.
    is_all_handed_over = left <= 0 and all(after.state != "agreed" for after in deals_after)
    if act == "agree":
        if offer.state == "closed":
            raise ApiError("refused", _OFFER_ENDED)
        if {*offer.promises} - {*stale}:
            raise ApiError("refused", WARNINGS["taken"])
        if left < 0:
            raise ApiError("refused", N_("This is more than the offer or need has left."))
        if left == 0:
            marks.append(encode_promise(offer.id, deal.promise))
    elif is_all_handed_over and act in {"handover", "receipt"} and not offer.comes_back:
        state = "closed"
    remainder = things.left_to_publish(offer, deals_after)
    if offer.state == "open" and (state, remainder) != (offer.state, offer.left):
        marks.append(encode_state(offer.id, state, offer.expires_ms, remainder))
    return [*map(offer.addressed, marks)]
