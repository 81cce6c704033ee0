"""The API methods for accounts. ``api.py`` has their requests, and says what each does.

A method parses the request's amounts, calls ``actions.py``, which checks and signs, and builds the
result. ``method_table`` finds each method's name through the type of its request. A refusal is an
ApiError with a reason and a hint; the hints speak of the options of ``lichen market account``.

An *entry* is a payment that counts once the other person confirms it. Its *payer* got something, so
their balance goes down. The *owner* is the person whose key this peer holds. A circle's steward can
replace a member's key, and the new key takes the old balance over by agreeing to the account.
"""

import asyncio
from decimal import Decimal

from msgspec.structs import asdict, replace

from lichen.apps.market import amounts
from lichen.apps.market.accounts import actions, api, debts, gaps, old_keys, queries
from lichen.apps.market.accounts.rules import Account, Statement
from lichen.apps.market.accounts.wording import (
    JOIN_FIRST,
    STAYS_BEHIND,
    describe_old_balance,
    describe_replaced_creditor,
)
from lichen.apps.market.checks import language_or_english
from lichen.apps.market.members import plain_names_in
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_feed_id
from lichen.sdk import ApiError, Peer, method_table
from lichen.words import N_, words_for

CHOICES_MAX = 10
"""How many people a refusal suggests."""


async def _list(peer: Peer, request: api.ListAccounts) -> list[api.ListedAccount]:
    await gaps.folded(peer)
    accounts = await asyncio.to_thread(queries.accounts_of, peer, with_requests=True)
    if request.with_old:
        accounts = await asyncio.to_thread(old_keys.with_accounts_of_old_keys, peer, accounts)
    return [await asyncio.to_thread(_listed, peer, account) for account in accounts]


def _listed(peer: Peer, account: Account) -> api.ListedAccount:
    return api.ListedAccount(
        **asdict(account),
        gaps=gaps.gaps_of(peer, account),
        old_balance=old_keys.own_old_balance(peer, account),
        is_of_old_circle=old_keys.is_of_old_circle(peer, account),
    )


async def _statement(peer: Peer, request: api.GetStatement) -> Statement:
    account = await queries.open_account(peer, request.id)
    after = await queries.open_entry(peer, request.after) if request.after else None
    return await gaps.open_statement(peer, account, after, max(1, min(request.limit, api.PAGE_MAX)))


async def _propose(peer: Peer, request: api.ProposeAccount) -> api.Published:
    if not all(map(is_feed_id, request.people)):
        raise ApiError("usage", N_("{name} must be a list of feed ids.", name="people"))
    limit = actions.read_typed(*as_typed("limit", request.limit, request.language), unit=None)
    account_id = await actions.propose(
        peer,
        people=request.people,
        group=request.group,
        limit=limit,
        name=request.name,
        circle=request.circle,
    )
    return api.Published(account_id)


async def _agree(peer: Peer, request: api.AgreeToAccount) -> api.Published:
    account = await queries.open_account(peer, request.id)
    limit = _read_value("limit", request.limit, request.language, account)
    return api.Published(await actions.set_limit(peer, account.id, limit))


async def _leave(peer: Peer, request: api.LeaveAccount) -> api.Published:
    return api.Published(await actions.set_limit(peer, request.id, limit=None))


async def _pay(peer: Peer, request: api.Pay) -> api.Booked:
    return await _record(peer, request)


async def _charge(peer: Peer, request: api.Charge) -> api.Booked:
    return await _record(peer, request)


async def _record(peer: Peer, request: api.EntryRequest) -> api.Booked:
    """Enter a ``Pay`` or a ``Charge``. The other person may be omitted if there is just one."""
    account = await queries.open_account(peer, request.id)
    named = FeedId(request.person)
    others = [named] if named else [feed for feed in account.everybody if feed != peer.id]
    if len(others) != 1:
        raise await _ask_for_person(peer, account, others)
    amount = _read_value("amount", request.amount, request.language, account)
    payer, payee = (peer.id, others[0]) if isinstance(request, api.Pay) else (others[0], peer.id)
    # Read before publishing, so that it lacks the new entry.
    pending_change = await asyncio.to_thread(queries.expected_change, peer, account)
    entry_id = await actions.record(peer, account.id, payer, payee, amount, request.note)
    change = amount if payee == peer.id else -amount
    return _booked(peer, entry_id, account, change, pending_change=pending_change)


async def _repay(peer: Peer, request: api.Repay) -> api.Booked:
    """Enter a repayment. Its person and amount default to the payment that is proposed."""
    async with peer.lock("market.repay"):  # or two calls would both find the debt unpaid
        account = await queries.open_account(peer, request.id)
        to_pay = (await asyncio.to_thread(debts.own_payments, peer, account)).to_pay
        if not to_pay and not await asyncio.to_thread(
            _follows_earlier_plan, peer, account, request
        ):
            raise await asyncio.to_thread(_nothing_to_repay, peer, account)
        if not request.person and len(to_pay) > 1:
            raise await _ask_for_person(peer, account, [*to_pay])
        person = FeedId(request.person) or next(iter(to_pay))
        if request.amount:
            amount = _read_value("amount", request.amount, request.language, account)
        elif person in to_pay:
            amount = to_pay[person]
        else:
            reason = N_("No payment to this person is proposed. Say how much you paid.")
            raise ApiError("usage", reason)
        words = words_for(language_or_english(request.language))
        note = request.note or words.translate(debts.NOTE)
        pending_change = await asyncio.to_thread(queries.expected_change, peer, account)
        creditors = await old_keys.replaced_creditors(peer, account, to_pay)
        replaced = [creditor for creditor in creditors if person in (creditor.old, creditor.new)]
        # A new key cannot confirm before it has agreed to the account. The warning says what to do.
        if replaced and person not in account.traders:
            raise ApiError("refused", describe_replaced_creditor(replaced[-1]))
        entry_id = await actions.repay(peer, account.id, person, amount, note)
    booked = _booked(peer, entry_id, account, amount, pending_change=pending_change)
    return replace(booked, replaced_creditors=replaced)


def _follows_earlier_plan(peer: Peer, account: Account, request: api.Repay) -> bool:
    """Return whether a request names an amount, and a person whom the owner may have had to pay.

    Somebody else's repayment can take a proposed payment away after the owner has made it in cash.
    The owner must still be able to enter it.
    """
    if not (request.amount and request.person):
        return False
    return debts.may_have_been_proposed(peer, account, FeedId(request.person))


async def _ask_for_person(peer: Peer, account: Account, choices: list[FeedId]) -> ApiError:
    """Return the refusal of an entry that names nobody, with the people to choose from."""
    suggested = [*filter(account.can_ask, choices)][:CHOICES_MAX]
    names = await plain_names_in(peer, account.circle, suggested)
    hint = N_("Add --with and a person, such as: {names}", names=", ".join(names.values()))
    reason = N_("In a common account, name the other person.")
    return ApiError("usage", reason, hint if suggested else "")


def _nothing_to_repay(peer: Peer, account: Account) -> ApiError:
    """Return the refusal of a repayment, with the way out if something is still owed."""
    if (old_balance := old_keys.own_old_balance(peer, account)) < 0:
        reason = describe_old_balance(account.amount(old_balance))
        if account.balance_to_take_over(peer.id):
            return ApiError("refused", reason, JOIN_FIRST)
        is_stranded = peer.id in old_keys.stranded_keys(peer, account).values()
        return ApiError("refused", reason, STAYS_BEHIND if is_stranded else "")
    reason = N_("You owe nothing here that you have not entered as paid.")
    # An own entry that nobody can confirm may be what hides the debt: the plan counts an unanswered
    # entry that raises the owner's balance as a repayment, unless it is the share of a bill.
    hindered = queries.own_hindered(peer, account)
    stuck = (entry for entry in hindered if entry.payee == peer.id and not entry.bill)
    if entry := next(stuck, None):
        hint = N_(
            "One of your entries can no longer be confirmed. Withdraw it, and try again: {command}",
            command=f"lichen market account dispute {entry.id}",
        )
        return ApiError("refused", reason, hint)
    return ApiError("refused", reason)


async def _confirm(peer: Peer, request: api.ConfirmEntry) -> api.Booked:
    entry, account = await queries.open_own_entry(peer, request.id)
    limit = None
    if request.limit:
        limit = _read_value("limit", request.limit, request.language, account)
    answer_id = await actions.answer(peer, entry.id, confirms=True, limit=limit)
    return _booked(peer, answer_id, account, entry.change_for(peer.id))


def _booked(
    peer: Peer,
    message_id: MsgId,
    before: Account,
    change: Decimal,
    pending_change: Decimal | None = None,
) -> api.Booked:
    """Return the result for a message that adds ``change`` to the owner's balance in ``before``.

    ``pending_change`` is what the owner's other unanswered entries would add. With None, the result
    has no final balance.
    """

    def after(added: Decimal) -> api.ExactAmount:
        balance = before.balances.get(peer.id, 0) + added
        return api.ExactAmount(amounts.encode_value(balance), before.unit)

    final = None if pending_change is None else after(change + pending_change)
    return api.Booked(message_id, after(change), final)


async def _dispute(peer: Peer, request: api.DisputeEntry) -> api.Rejection:
    entry, _account = await queries.open_own_entry(peer, request.id)
    answer_id = await actions.answer(peer, entry.id, confirms=False, note=request.note)
    return api.Rejection(answer_id, "withdrawn" if entry.author == peer.id else "disputed")


async def _correct(peer: Peer, request: api.CorrectEntry) -> api.Correction:
    entry, account = await queries.open_own_entry(peer, request.id)
    amount = _read_value("amount", request.amount, request.language, account)
    correction_id = await actions.correct(peer, entry.id, amount, request.note)
    # The state is "confirmed" if the other person had entered the same correction.
    return api.Correction(correction_id, (await queries.open_entry(peer, correction_id)).state)


def _read_value(
    name: str, amount: str | api.ExactAmount, language: str, account: Account
) -> Decimal:
    """Return a member of a request as a value in the unit of an account. Raises ApiError."""
    return actions.read_value(*as_typed(name, amount, language), account)


def as_typed(name: str, amount: str | api.ExactAmount, language: str) -> tuple[str, str]:
    """Return an amount as a person would type it, and the language of that text.

    So exact amounts pass through the same parser and conversions as typed ones. ``name`` is the
    request's member, for the error.
    """
    language = language_or_english(language)
    if isinstance(amount, str):
        return amount, language
    exact = amounts.read_amount(asdict(amount), is_signed=True)
    if exact is None:
        raise ApiError("usage", N_("{name} must be a text.", name=name))
    text = amounts.typed(exact, language, is_price=True)
    # A count of pieces is printed without a unit, and would be read in the account's. "x" means
    # pieces.
    return f"{text} x" if exact.unit == "one" else text, language


METHODS = method_table(
    _list, _statement, _propose, _agree, _leave, _pay, _charge, _repay, _confirm, _dispute, _correct
)
