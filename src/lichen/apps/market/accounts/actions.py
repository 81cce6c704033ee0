"""The owner's actions in accounts. One that raises ApiError has published nothing."""

import asyncio
from collections.abc import Collection, Mapping, Sequence
from contextlib import AbstractAsyncContextManager
from decimal import Decimal
from math import inf

from msgspec.structs import replace

from lichen.appkit.readers import moved_among
from lichen.apps.market import amounts
from lichen.apps.market.accounts import content, queries, rules
from lichen.apps.market.accounts.conflicts import DONE
from lichen.apps.market.accounts.rules import ZERO, Account, Entry
from lichen.apps.market.accounts.view import AccountsView
from lichen.apps.market.accounts.wording import (
    ADVICE,
    JOIN_FIRST,
    NO_KEY,
    NO_MINUTES,
    ONLY_MEMBERS,
    PAID,
    THEY_WRITE,
    UNREAD,
    describe_hindrance,
)
from lichen.apps.market.checks import check_line, lock_when_folded, require_amount
from lichen.feed.boxes.private_box import RECIPIENTS_MAX
from lichen.feed.message import FeedId, MsgId
from lichen.feed.statements import addressed
from lichen.sdk import BLOCKS, ApiError, Circle, JsonValue, Peer
from lichen.words import N_


def read_typed(text: str, language: str, unit: str | None, bare: str = "") -> amounts.Amount:
    """Parse an unambiguous amount; without ``unit``, as a price or limit."""
    if unit is None:
        return require_amount(amounts.parse_price(text, language, may_be_zero=True), language)
    found = amounts.parse_amount(text, language, unit, may_be_zero=True, bare=bare)
    return require_amount(found, language)


def read_value(text: str, language: str, account: Account) -> Decimal:
    """Parse an amount, and return its value in the unit of an account."""
    return read_typed(text, language, account.unit, account.typed_unit).value


async def find_circle(peer: Peer, text: str) -> Circle:
    """Return one of the owner's private circles by its id or name. Raises ApiError."""
    circle = await peer.circles.find(text)
    if not circle.has_joined(peer.id):
        raise ApiError("not-found", N_("You are not in this circle."))
    if circle.group is None:
        raise ApiError("refused", N_("Only a private circle can have an account."))
    if peer.id not in circle.members:
        raise ApiError("refused", ONLY_MEMBERS)
    return circle


async def propose(
    peer: Peer,
    people: Collection[FeedId],
    group: str | None,
    limit: amounts.Amount,
    name: str = "",
    circle: str = "",
) -> MsgId:
    """Propose an account in the unit of its limit, or in minutes for hours."""
    others = sorted(set(people) - {peer.id})
    named = None
    if circle:
        if others or group:
            raise ApiError("usage", N_("Choose either people or a circle."))
        found = await find_circle(peer, circle)
        group = found.group
        named = found.id
    if bool(others) == bool(group) or len(others) >= RECIPIENTS_MAX:
        most = RECIPIENTS_MAX - 1
        raise ApiError("usage", N_("Choose 1 to {most} other people, or a circle.", most=most))
    if any(peer.real_relation(feed) == BLOCKS for feed in others):
        raise ApiError("refused", N_("You block this person."))
    if group and await asyncio.to_thread(peer.groups.get, group) is None:
        raise ApiError("not-found", N_("You are not in this group."))
    if limit.unit == "one":
        raise ApiError("usage", N_("Write the limit with its unit: 10 h, 100 credit or 50 EUR."))
    typed = "h" if limit.unit == "h" else ""
    limit = require_amount(amounts.convert(limit, "min"), "en") if typed else limit
    message = content.encode_account(limit.unit, limit.value, _line(name), typed, named)
    sent = peer.groups.publish(message, group) if group else peer.private.publish(message, others)
    return (await sent).key


def _have_others_moved(peer: Peer, account: Account) -> bool:
    """Return whether only old keys could confirm a settlement. A circle carries balances over."""
    others = {*account.people} - {peer.id}
    return bool(others) and not account.circle and moved_among(peer, others).keys() == others


async def set_limit(peer: Peer, key: MsgId, limit: Decimal | None) -> MsgId:
    """Take part in an account up to a limit; with None, decline or leave it."""
    async with locked(peer):
        account = await queries.open_account(peer, key)
        if peer.id not in account.people:
            if account.circle:
                raise _outside(account)
            raise ApiError("not-found", N_("This account is not here."))
        if limit is None and not await asyncio.to_thread(_have_others_moved, peer, account):
            waiting = (await asyncio.to_thread(queries.statement_of, peer, account)).waiting
            if account.balances[peer.id] or any(each.author == peer.id for each in waiting):
                reason = N_("You can leave when your balance is zero and you have no open entry.")
                raise ApiError("refused", reason)
        return await _publish(peer, account, content.encode_limit(key, account.unit, limit))


async def record(
    peer: Peer,
    key: MsgId,
    payer: FeedId,
    payee: FeedId,
    amount: Decimal,
    note: str = "",
    deal: MsgId | None = None,
) -> MsgId:
    """Enter a payment by or to the owner."""
    async with locked(peer):
        account = await queries.open_account(peer, key)
        earlier = []
        if deal:
            found = await asyncio.to_thread(queries.entries_of_deal, peer, deal, (payer, payee))
            earlier = [each for each in found if each.payer == payer and not each.corrects]
            viable = await asyncio.to_thread(_viable, peer, earlier)
            if any(each.state != "disputed" or each.author == peer.id for each in viable):
                raise ApiError("refused", PAID)
        more = {"note": _line(note), "deal": deal}
        return await _claim(peer, account, (payer, payee), amount, earlier, more)


async def repay(peer: Peer, key: MsgId, person: FeedId, amount: Decimal, note: str) -> MsgId:
    """Enter that the owner has paid a debt back to somebody."""
    async with locked(peer):
        account = await queries.open_account(peer, key)
        more: content.Content = {"note": _line(note), "repayment": True}
        return await _claim(peer, account, (person, peer.id), amount, (), more)


async def correct(peer: Peer, key: MsgId, amount: Decimal, note: str = "") -> MsgId:
    """Enter the difference that brings a confirmed payment to ``amount``; return the entry.

    If the other person has entered the same correction, confirm theirs instead.
    """
    async with locked(peer):
        entry, account = await _own_entry(peer, key)
        first, *later = await asyncio.to_thread(queries.history_of, peer, entry)
        if first.state != "confirmed" or first.corrects:
            raise ApiError("refused", N_("This entry cannot be corrected. Write a new one."))
        change, note = amount - rules.corrected_amount(first, later), _line(note) or first.note
        for each in await asyncio.to_thread(_viable, peer, [e for e in later if e.is_open]):
            is_same = each.change_for(first.payee) == change
            if each.author == peer.id:
                waits = N_("You have entered this correction. It waits for the other person.")
                other = N_("Withdraw your own correction of this entry first.")
                raise ApiError("refused", waits if is_same and each.state == "claimed" else other)
            if is_same:
                await _confirm(peer, account, each, "")
                return each.id
        if not change:
            raise ApiError("usage", N_("Nothing to change; nothing was published."))
        people = (first.payer, first.payee) if change > 0 else (first.payee, first.payer)
        more = {"note": note, "corrects": first.id, "total": amounts.encode_value(amount)}
        return await _claim(peer, account, people, abs(change), later, more)


async def answer(
    peer: Peer, key: MsgId, confirms: bool, note: str = "", limit: Decimal | None = None
) -> MsgId:
    """Confirm or dispute the other person's entry, or withdraw the owner's.

    With ``limit``, an owner who does not take part yet agrees to the account while confirming.
    """
    async with locked(peer):
        entry, account = await _own_entry(peer, key)
        if not entry.is_open:
            raise ApiError("refused", N_("This entry is already confirmed or withdrawn."))
        if confirms:
            return await _confirm(peer, account, entry, _line(note), limit)
        seems_unanswered = entry.author == peer.id and entry.state == "claimed"
        if seems_unanswered and await asyncio.to_thread(queries.lacks_key, peer, account):
            raise ApiError("refused", NO_KEY)
        return await _reject(peer, entry, _line(note))


def joined(peer: Peer, account: Account, limit: Decimal) -> tuple[Account, list[content.Content]]:
    """Return an account in which the owner takes part, and what to publish for that."""
    if account.has(peer.id):
        return account, []
    if peer.id not in account.people:
        raise (
            _outside(account)
            if account.circle
            else ApiError("refused", N_("You are not in this group."))
        )
    # Taking over an old balance is a decision of its own, with the figure on the account's page.
    if peer.id in account.to_carry.values():
        raise ApiError("refused", JOIN_FIRST)
    agreed = replace(account, limits={**account.limits, peer.id: limit})
    return agreed, [content.encode_limit(account.id, account.unit, limit)]


async def publish_together(
    peer: Peer, account: Account, messages: Sequence[content.Content]
) -> list[MsgId]:
    """Publish all of these messages or none. The owner must be among the account's people."""
    readers = account.group or " ".join(account.people)
    return [each.key for each in await peer.publish([addressed(e, readers) for e in messages])]


def locked(peer: Peer) -> AbstractAsyncContextManager[None]:
    """Serialise writes, and refuse them while a balance could be incomplete."""
    refusal = N_("Accounts are still being indexed.")
    return lock_when_folded(peer, AccountsView.name, [AccountsView.name], queries.folded, refusal)


async def _own_entry(peer: Peer, key: MsgId) -> tuple[Entry, Account]:
    entry, account = await queries.open_own_entry(peer, key)
    people = (entry.payer, entry.payee)
    if peer.id not in people and peer.id in map(account.replaced.get, people):
        _refuse_hindered(peer, account, entry)
        reason = N_("This entry is with your old identity, so you cannot answer or correct it.")
        raise ApiError("refused", reason)
    if entry.bill and not entry.change_for(peer.id):
        raise ApiError("refused", N_("You have no share in this bill."))
    _refuse_others(peer, entry.payer, entry.payee)
    return entry, account


def _refuse_hindered(peer: Peer, account: Account, entry: Entry) -> None:
    if hindrance := account.hindrance(entry, peer.id):
        raise ApiError("refused", describe_hindrance(hindrance))


def _refuse_others(peer: Peer, payer: FeedId, payee: FeedId) -> None:
    if (payer == peer.id) == (payee == peer.id):
        raise ApiError("refused", N_("The entry must be between you and one other person."))


def _viable(peer: Peer, entries: Sequence[Entry]) -> list[Entry]:
    """Return the entries that are confirmed, or can still be."""
    advice = queries.advice_for(peer, (each for each in entries if each.is_open))
    barred = {key for key, each in advice.items() if each.forbids}
    return [each for each in entries if each.state != "withdrawn" and each.id not in barred]


async def _confirm(
    peer: Peer, account: Account, entry: Entry, note: str, limit: Decimal | None = None
) -> MsgId:
    """Confirm an entry, and withdraw the owner's conflicting ones."""
    if entry.author == peer.id:
        raise ApiError("refused", N_("Only the other person can confirm your entry."))
    _refuse_hindered(peer, account, entry)
    advice = (await asyncio.to_thread(queries.advice_for, peer, [entry])).get(entry.id)
    if advice and advice.forbids:
        other = N_("The other entry: {id}", id=advice.other)
        is_paid = entry.deal and advice.kind == DONE
        raise ApiError("refused", PAID if is_paid else ADVICE[advice.kind], other)
    series = await asyncio.to_thread(queries.series_of, peer, entry)
    own = [each for each in series if each.is_open and each.author == peer.id]
    account, joining = (account, []) if limit is None else joined(peer, account, limit)
    if entry.bill and peer.id in account.people and peer.id not in account.traders:
        present = amounts.phrase_of(account.amount(account.lowest_limit))
        hint = N_("To do both, add --credit-limit. The present limit is {limit}.", limit=present)
        raise ApiError("refused", N_("Both people must agree to the account first."), hint)
    # Leaving a group does not revoke what one has signed there. In the account of a circle,
    # nothing shows whether the author was a member when signing.
    is_checked = account.circle or entry.author in account.people
    bound = [peer.id, entry.author] if is_checked else [peer.id]
    _check_people(account, {feed: entry.change_for(feed) for feed in bound})
    await _check_limit(peer, account, entry.payer, entry.amount, own)
    message = content.encode_answer(account.id, account.unit, entry.id, True, note)
    if joining:
        key = (await publish_together(peer, account, [*joining, message]))[-1]
    else:
        key = await _publish(peer, account, message)
    for each in own:
        await _reject(peer, each)
    return key


async def _reject(peer: Peer, entry: Entry, note: str = "") -> MsgId:
    message = content.encode_answer(entry.account, entry.unit, entry.id, False, note)
    return await _publish(peer, await queries.open_account(peer, entry.account), message)


async def _claim(
    peer: Peer,
    account: Account,
    people: tuple[FeedId, FeedId],
    amount: Decimal,
    earlier: Sequence[Entry],
    more: Mapping[str, JsonValue],
) -> MsgId:
    """Publish an entry that replaces the unconfirmed ones among ``earlier``."""
    payer, payee = people
    _refuse_others(peer, payer, payee)
    message = content.encode_entry(account.id, account.unit, payer, payee, amount, **more)
    if not content.parse_thousandths(message, "amount"):
        raise ApiError("usage", N_("An amount must be more than zero."))
    own = [each for each in earlier if each.is_open and each.author == peer.id]
    _check_people(account, {payer: -amount, payee: amount})
    if not account.can_ask(payee if payer == peer.id else payer):
        raise ApiError("refused", UNREAD, THEY_WRITE)
    await asyncio.to_thread(_check_key, peer, account, amount if payee == peer.id else -amount)
    await _check_limit(peer, account, payer, amount, own)
    # Answer withdrawn entries too: only that shows that the new entry does not conflict.
    theirs = [each for each in earlier if each.state != "confirmed" and each.author != peer.id]
    answers = await asyncio.to_thread(queries.signed, peer, theirs)
    for each in (*own, *(each.entry for each in answers if each.disputed == inf)):
        await _reject(peer, each)
    return await _publish(peer, account, message)


def _check_people(account: Account, changes: Mapping[FeedId, Decimal]) -> None:
    """Refuse to change the balance of a non-participant, except towards zero."""
    for feed, change in changes.items():
        if feed in account.carried:
            reason = N_("This identity was replaced, and its balance counts for the new one.")
            raise ApiError("refused", reason, N_("Write a new entry with the new identity."))
        is_towards_zero = rules.settles(account.balances.get(feed, ZERO), change)
        if account.circle and feed not in account.people and not is_towards_zero:
            raise _outside(account)
        if feed not in account.traders:
            raise ApiError("refused", N_("Both people must agree to the account first."))
        if account.is_settling(feed) and not is_towards_zero:
            reason = N_("The balance of somebody who has left can only be brought nearer to zero.")
            raise ApiError("refused", reason)


def _check_key(peer: Peer, account: Account, change: Decimal) -> None:
    """Let an owner who cannot read answers settle only what their open entries leave over."""
    if queries.lacks_key(peer, account):
        rest = account.balances[peer.id] + queries.unanswered_change(peer, account)
        if not rules.settles(rest, change):
            raise ApiError("refused", NO_KEY)


def _outside(account: Account) -> ApiError:
    """Return the error for somebody who is not known to be in an account's circle."""
    if account.lacks_minutes:
        return ApiError("refused", NO_MINUTES)
    hint = N_("The balance of anybody else can only be brought nearer to zero.")
    return ApiError("refused", ONLY_MEMBERS, hint)


async def _check_limit(
    peer: Peer, account: Account, payer: FeedId, amount: Decimal, withdrawn: Collection[Entry]
) -> None:
    """Refuse a payment over the limit, not counting own entries that are being withdrawn."""
    reserved = (await asyncio.to_thread(queries.reserved_in, peer, account)).get(payer, ZERO)
    reserved -= sum(e.amount for e in withdrawn if (e.account, e.payer) == (account.id, payer))
    balance = account.balances.get(payer, ZERO)
    if not rules.is_within_limit(balance, reserved, amount, account.lowest_limit):
        raise ApiError(
            "refused",
            N_("The payer would owe more than the agreed limit."),
            N_("Your open entries count, too. Withdraw one, or agree on a higher limit."),
        )


def _line(text: str) -> str:
    return check_line(text, content.LINE_CHARACTERS_MAX)


async def _publish(peer: Peer, account: Account, message: content.Content) -> MsgId:
    if account.group is None:
        return (await peer.private.publish(message, account.people)).key
    group = await asyncio.to_thread(peer.groups.get, account.group)
    if group and not group.is_left:
        return (await peer.groups.publish(message, account.group)).key
    return (await peer.groups.publish_after_leaving(message, account.group)).key
