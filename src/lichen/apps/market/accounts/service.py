"""The methods for accounts; ``api.py`` describes them."""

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
    limit = actions.read_typed(*as_typed("limit", request.limit, request.language), None)
    key = await actions.propose(
        peer, request.people, request.group, limit, request.name, request.circle
    )
    return api.Published(key)


async def _agree(peer: Peer, request: api.AgreeToAccount) -> api.Published:
    account = await queries.open_account(peer, request.id)
    limit = _read_value("limit", request.limit, request.language, account)
    return api.Published(await actions.set_limit(peer, account.id, limit))


async def _leave(peer: Peer, request: api.LeaveAccount) -> api.Published:
    return api.Published(await actions.set_limit(peer, request.id, None))


async def _pay(peer: Peer, request: api.Pay) -> api.Booked:
    return await _record(peer, request)


async def _charge(peer: Peer, request: api.Charge) -> api.Booked:
    return await _record(peer, request)


async def _record(peer: Peer, request: api.EntryRequest) -> api.Booked:
    account, named = await queries.open_account(peer, request.id), FeedId(request.person)
    others = [named] if named else [feed for feed in account.everybody if feed != peer.id]
    if len(others) != 1:
        raise await _ask_for_person(peer, account, others)
    amount = _read_value("amount", request.amount, request.language, account)
    payer, payee = (peer.id, others[0]) if isinstance(request, api.Pay) else (others[0], peer.id)
    others_open = await asyncio.to_thread(queries.expected_change, peer, account)
    key = await actions.record(peer, account.id, payer, payee, amount, request.note)
    return _booked(peer, key, account, amount if payee == peer.id else -amount, others_open)


async def _repay(peer: Peer, request: api.Repay) -> api.Booked:
    async with peer.lock("market.repay"):  # or two calls would both find the debt unpaid
        account = await queries.open_account(peer, request.id)
        owed = (await asyncio.to_thread(debts.own_payments, peer, account)).to_pay
        if not owed and not await asyncio.to_thread(_follows_earlier_plan, peer, account, request):
            raise await asyncio.to_thread(_nothing_to_repay, peer, account)
        if not request.person and len(owed) > 1:
            raise await _ask_for_person(peer, account, [*owed])
        person = FeedId(request.person) or next(iter(owed))
        if request.amount:
            amount = _read_value("amount", request.amount, request.language, account)
        elif person in owed:
            amount = owed[person]
        else:
            reason = N_("No payment to this person is proposed. Say how much you paid.")
            raise ApiError("usage", reason)
        words = words_for(language_or_english(request.language))
        note = request.note or words.translate(debts.NOTE)
        others_open = await asyncio.to_thread(queries.expected_change, peer, account)
        creditors = await old_keys.replaced_creditors(peer, account, owed)
        replaced = [creditor for creditor in creditors if person in (creditor.old, creditor.new)]
        if replaced and person not in account.traders:
            raise ApiError("refused", describe_replaced_creditor(replaced[-1]))
        key = await actions.repay(peer, account.id, person, amount, note)
    return replace(_booked(peer, key, account, amount, others_open), replaced_creditors=replaced)


def _follows_earlier_plan(peer: Peer, account: Account, request: api.Repay) -> bool:
    """Return whether a request names an amount, and a person whom the owner may have had to pay."""
    if not (request.amount and request.person):
        return False
    return debts.may_have_been_proposed(peer, account, FeedId(request.person))


async def _ask_for_person(peer: Peer, account: Account, choices: list[FeedId]) -> ApiError:
    """Return the refusal of an entry that names nobody, with the people to choose from."""
    shown = [*filter(account.can_ask, choices)][:CHOICES_MAX]
    names = await plain_names_in(peer, account.circle, shown)
    hint = N_("Add --with and a person, such as: {names}", names=", ".join(names.values()))
    reason = N_("In a common account, name the other person.")
    return ApiError("usage", reason, hint if shown else "")


def _nothing_to_repay(peer: Peer, account: Account) -> ApiError:
    """Return the refusal of a repayment, with the way out if something is still owed."""
    if (old_balance := old_keys.own_old_balance(peer, account)) < 0:
        reason = describe_old_balance(account.amount(old_balance))
        if account.balance_to_take_over(peer.id):
            return ApiError("refused", reason, JOIN_FIRST)
        is_stranded = peer.id in old_keys.stranded_keys(peer, account).values()
        return ApiError("refused", reason, STAYS_BEHIND if is_stranded else "")
    reason = N_("You owe nothing here that you have not entered as paid.")
    stuck = (each for each in queries.own_hindered(peer, account) if each.payee == peer.id)
    if entry := next((each for each in stuck if not each.bill), None):
        hint = N_(
            "One of your entries can no longer be confirmed. Withdraw it, and try again: {command}",
            command=f"lichen market account dispute {entry.id}",
        )
        return ApiError("refused", reason, hint)
    return ApiError("refused", reason)


async def _confirm(peer: Peer, request: api.ConfirmEntry) -> api.Booked:
    entry, account = await queries.open_own_entry(peer, request.id)
    limit = (
        _read_value("limit", request.limit, request.language, account) if request.limit else None
    )
    key = await actions.answer(peer, entry.id, confirms=True, limit=limit)
    return _booked(peer, key, account, entry.change_for(peer.id))


def _booked(
    peer: Peer, key: MsgId, before: Account, change: Decimal, others_open: Decimal | None = None
) -> api.Booked:
    def after(more: Decimal) -> api.ExactAmount:
        balance = before.balances.get(peer.id, 0) + more
        return api.ExactAmount(amounts.encode_value(balance), before.unit)

    final = None if others_open is None else after(change + others_open)
    return api.Booked(key, after(change), final)


async def _dispute(peer: Peer, request: api.DisputeEntry) -> api.Rejection:
    entry, _account = await queries.open_own_entry(peer, request.id)
    key = await actions.answer(peer, entry.id, confirms=False, note=request.note)
    return api.Rejection(key, "withdrawn" if entry.author == peer.id else "disputed")


async def _correct(peer: Peer, request: api.CorrectEntry) -> api.Correction:
    entry, account = await queries.open_own_entry(peer, request.id)
    amount = _read_value("amount", request.amount, request.language, account)
    key = await actions.correct(peer, entry.id, amount, request.note)
    return api.Correction(key, (await queries.open_entry(peer, key)).state)


def _read_value(
    name: str, given: str | api.ExactAmount, language: str, account: Account
) -> Decimal:
    """Return a member of a request as a value in the unit of an account. Raises ApiError."""
    return actions.read_value(*as_typed(name, given, language), account)


def as_typed(name: str, given: str | api.ExactAmount, language: str) -> tuple[str, str]:
    """Return an amount as a person would type it, and the language of that text."""
    language = language_or_english(language)
    if isinstance(given, str):
        return given, language
    exact = amounts.read_amount(asdict(given), is_signed=True)
    if exact is None:
        raise ApiError("usage", N_("{name} must be a text.", name=name))
    text = amounts.typed(exact, language, is_price=True)
    return f"{text} x" if exact.unit == "one" else text, language


METHODS = method_table(
    _list, _statement, _propose, _agree, _leave, _pay, _charge, _repay, _confirm, _dispute, _correct
)
