"""What the owner signs in accounts. Each function raises ApiError, and then publishes nothing."""

import asyncio
from collections.abc import AsyncIterator, Collection
from contextlib import asynccontextmanager
from decimal import Decimal

from lichen.apps.market import amounts
from lichen.apps.market.accounts import content, reading, rules
from lichen.apps.market.accounts.rules import ZERO, Account, Entry
from lichen.apps.market.accounts.view import AccountsView
from lichen.feed.boxes.private_box import RECIPIENTS_MAX
from lichen.feed.message import FeedId, MsgId
from lichen.node.errors import ApiError
from lichen.node.peer import Peer
from lichen.people.circle import BLOCKS
from lichen.text.lines import clean_line
from lichen.words import N_

INDEXING_S_MAX = 10
"""How long a step waits for complete books: a person is waiting, too."""


def read_typed(text: str, language: str, unit: str | None) -> amounts.Amount:
    """Return the one amount that a text means; two readings are shown back."""
    found = amounts.parse_amount(text, language, unit, may_be_zero=True)
    if isinstance(found, amounts.Ambiguous):
        raise ApiError("usage", amounts.question_of(found, language))
    if isinstance(found, amounts.Unreadable):
        raise ApiError("usage", found.reason)
    return found


async def propose(
    peer: Peer, people: Collection[FeedId], group: str | None, limit: amounts.Amount, name: str = ""
) -> MsgId:
    """Propose an account in the unit of its limit, to people or to a private group."""
    others = sorted(set(people) - {peer.id})
    if bool(others) == bool(group) or len(others) >= RECIPIENTS_MAX:
        most = RECIPIENTS_MAX - 1
        raise ApiError("usage", N_("Choose 1 to {most} other people, or one group.", most=most))
    if any(peer.real_relation(feed) == BLOCKS for feed in others):
        raise ApiError("refused", N_("You block this person."))
    if group and await asyncio.to_thread(peer.groups.get, group) is None:
        raise ApiError("not-found", N_("You are not in this group."))
    if limit.unit == "one":
        raise ApiError("usage", N_("Write the limit with its unit: 10 h, 100 credit or 50 EUR."))
    said = content.encode_account(limit.unit, limit.value, _line(name))
    return await _publish(peer, said, others, group)


async def set_limit(peer: Peer, key: MsgId, limit: Decimal | None) -> MsgId:
    """Take part in an account up to a limit; with None, decline or leave it."""
    async with _whole_books(peer):
        account = await reading.open_account(peer, key)
        if peer.id not in account.people:
            raise ApiError("not-found", N_("This account is not here."))
        if limit is None:
            waiting = (await asyncio.to_thread(reading.statement_of, peer, account)).waiting
            if account.balances[peer.id] or any(each.author == peer.id for each in waiting):
                reason = N_("You can leave when your balance is zero and you have no open entry.")
                raise ApiError("refused", reason)
        said = content.encode_limit(key, account.unit, limit)
        return await _publish(peer, said, account.people, account.group)


async def record(
    peer: Peer,
    key: MsgId,
    payer: FeedId,
    payee: FeedId,
    amount: Decimal,
    note: str = "",
    deal: MsgId | None = None,
) -> MsgId:
    """Claim that the owner pays somebody, or that somebody pays the owner."""
    async with _whole_books(peer):
        account = await reading.open_account(peer, key)
        return await _claim(peer, account, payer, payee, amount, note=_line(note), deal=deal)


async def correct(peer: Peer, key: MsgId, amount: Decimal, note: str = "") -> MsgId:
    """Claim the difference that brings a confirmed payment to the right amount."""
    async with _whole_books(peer):
        entry, account = await _own_entry(peer, key)
        first, *later = await asyncio.to_thread(reading.history_of, peer, account, entry)
        if first.state != "confirmed" or first.corrects:
            raise ApiError("refused", N_("This entry cannot be corrected. Write a new one."))
        _refuse_second_correction(peer, later)
        more = amount - rules.corrected_amount(first, later)
        if not more:
            raise ApiError("usage", N_("Nothing to change; nothing was published."))
        payer, payee = (first.payer, first.payee) if more > 0 else (first.payee, first.payer)
        note = _line(note) or first.note
        return await _claim(peer, account, payer, payee, abs(more), note=note, corrects=first.id)


async def answer(peer: Peer, key: MsgId, confirms: bool, note: str = "") -> MsgId:
    """Confirm or dispute the entry of the other person, or withdraw an own one."""
    async with _whole_books(peer):
        entry, account = await _own_entry(peer, key)
        if not entry.is_open:
            raise ApiError("refused", N_("This entry is already confirmed or withdrawn."))
        if confirms:
            if entry.author == peer.id:
                raise ApiError("refused", N_("Only the other person can confirm your entry."))
            history = await asyncio.to_thread(reading.history_of, peer, account, entry)
            _refuse_second_correction(peer, history[1:])
            await asyncio.to_thread(_refuse_second_payment, peer, entry)
            await _check(peer, account, entry.payer, entry.payee, entry.amount)
        said = content.encode_answer(account.id, account.unit, key, confirms, _line(note))
        return await _publish(peer, said, account.people, account.group)


@asynccontextmanager
async def _whole_books(peer: Peer) -> AsyncIterator[None]:
    """Take one step at a time, and none on books that lack a part of the log."""
    async with peer.alone(AccountsView.name):
        newest, views = peer.log.last_no, peer.private.views
        await reading.folded(peer)
        for _ in range(10 * INDEXING_S_MAX):
            parts = views.folded(AccountsView.name)
            if not newest or any(first <= 1 and newest <= last for first, last in parts):
                yield
                return
            await asyncio.sleep(0.1)
    raise ApiError(
        "refused", N_("Accounts are still being indexed."), N_("Try again when it is done.")
    )


async def _own_entry(peer: Peer, key: MsgId) -> tuple[Entry, Account]:
    entry = await reading.open_entry(peer, key)
    _refuse_others(peer, entry.payer, entry.payee)
    return entry, await reading.open_account(peer, entry.account)


def _refuse_others(peer: Peer, payer: FeedId, payee: FeedId) -> None:
    if (payer == peer.id) == (payee == peer.id):
        raise ApiError("refused", N_("The entry must be between you and one other person."))


def _refuse_second_correction(peer: Peer, corrections: Collection[Entry]) -> None:
    """Both may notice a mistake while apart; it must not be corrected twice."""
    if any(each.is_open and each.author == peer.id for each in corrections):
        raise ApiError("refused", N_("Withdraw your own correction of this entry first."))


def _refuse_second_payment(peer: Peer, entry: Entry) -> None:
    """Both may enter the price of a deal while apart; it must not be paid twice."""
    people = (entry.payer, entry.payee)
    for each in reading.entries_of_deal(peer, entry.deal, people) if entry.deal else ():
        is_signed = each.state == "confirmed" or (each.is_open and each.author == peer.id)
        if is_signed and each.payer == entry.payer:
            raise ApiError(
                "refused",
                N_("A payment for this deal is already in an account."),
                N_("Withdraw or dispute one of the two entries."),
            )


async def _claim(
    peer: Peer, account: Account, payer: FeedId, payee: FeedId, amount: Decimal, **more: str | None
) -> MsgId:
    _refuse_others(peer, payer, payee)
    said = content.encode_entry(account.id, account.unit, payer, payee, amount, **more)
    if not content.parse_thousandths(said, "amount"):
        raise ApiError("usage", N_("An amount must be more than zero."))
    await _check(peer, account, payer, payee, amount)
    return await _publish(peer, said, account.people, account.group)


async def _check(
    peer: Peer, account: Account, payer: FeedId, payee: FeedId, amount: Decimal
) -> None:
    if account.limit is None or not (account.has(payer) and account.has(payee)):
        raise ApiError("refused", N_("Both people must agree to the account first."))
    reserved = await asyncio.to_thread(reading.reserved_for, peer, account, payer)
    balance = account.balances.get(payer, ZERO)
    if not rules.is_within_limit(balance, reserved, amount, account.limit):
        raise ApiError(
            "refused",
            N_("The payer would owe more than the agreed limit."),
            N_("Your open entries count, too. Withdraw one, or agree on a higher limit."),
        )


def _line(text: str) -> str:
    most = content.LINE_CHARACTERS_MAX
    if len(text) > most:
        raise ApiError("usage", N_("A name or note can have {most} characters.", most=most))
    return clean_line(text, most)


async def _publish(
    peer: Peer, said: content.Content, people: Collection[FeedId], group: str | None
) -> MsgId:
    sent = peer.groups.publish(said, group) if group else peer.private.publish(said, people)
    return (await sent).key
