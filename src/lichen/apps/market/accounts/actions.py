"""What the owner can sign in an account, and the checks that come before signing.

An *account* counts mutual credit among a few people, a private group or a private circle. The
*owner* is the person whose key this peer holds. Each participant names a *limit*, the most that
anybody may owe, and the lowest applies. An *entry* is a payment that one of its two people claims,
and it counts once the other confirms it. Its *payer* is whoever got something, so the payer's
balance goes down and the *payee's* goes up.

The view (``view.py``) counts every entry that both people have signed. So limits, membership and
duplicates are enforced here, by refusing to sign. The checks raise ApiError before anything is
published. Pages and API methods call these functions, and so do the actions of deals and bills.

A circle's steward can *replace* a member's key with a new one. The old key's balance is *carried*
into that of the new key once the new key agrees to the account.
"""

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
    """Parse an amount that a person has typed, which may be zero. Raises ApiError.

    The amount is converted to ``unit``, and a number without a unit is read in ``bare``, or else in
    ``unit``. With ``unit`` None the text names its own unit, as the limit of a new account does. A
    text with several readings is refused.
    """
    if unit is None:
        return require_amount(amounts.parse_price(text, language, may_be_zero=True), language)
    reading = amounts.parse_amount(text, language, unit, may_be_zero=True, bare=bare)
    return require_amount(reading, language)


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
    """Propose an account, and return its id. The proposal also sets the owner's limit.

    Give one of ``people``, ``group`` and ``circle`` (an id or a name). The account gets the unit of
    ``limit``, except that hours are counted in minutes.
    """
    others = sorted(set(people) - {peer.id})
    circle_id = None
    if circle:
        if others or group:
            raise ApiError("usage", N_("Choose either people or a circle."))
        own_circle = await find_circle(peer, circle)
        group = own_circle.group
        circle_id = own_circle.id
    # A private message has room for ``RECIPIENTS_MAX`` readers, of whom the owner is one.
    if bool(others) == bool(group) or len(others) >= RECIPIENTS_MAX:
        most = RECIPIENTS_MAX - 1
        raise ApiError("usage", N_("Choose 1 to {most} other people, or a circle.", most=most))
    if any(peer.real_relation(feed) == BLOCKS for feed in others):
        raise ApiError("refused", N_("You block this person."))
    if group and await asyncio.to_thread(peer.groups.get, group) is None:
        raise ApiError("not-found", N_("You are not in this group."))
    # A number that was typed without a unit has the unit "one".
    if limit.unit == "one":
        raise ApiError("usage", N_("Write the limit with its unit: 10 h, 100 credit or 50 EUR."))
    # Messages hold three decimal places, in which 20 minutes cannot be written as hours.
    typed_unit = ""
    if limit.unit == "h":
        typed_unit = "h"
        limit = require_amount(amounts.convert(limit, "min"), "en")
    proposal = content.encode_account(
        limit.unit, limit.value, name=_checked_line(name), typed=typed_unit, circle=circle_id
    )
    if group:
        return (await peer.groups.publish(proposal, group)).key
    return (await peer.private.publish(proposal, others)).key


def _have_others_moved(peer: Peer, account: Account) -> bool:
    """Return whether everybody else in an account has moved to a new identity.

    Only their old keys could then confirm a settlement, so the owner may leave with a balance.
    False for the account of a circle, where a new key can take the old balance over.
    """
    others = {*account.people} - {peer.id}
    return bool(others) and not account.circle and moved_among(peer, others).keys() == others


async def set_limit(peer: Peer, account_id: MsgId, limit: Decimal | None) -> MsgId:
    """Take part in an account up to a limit; with None, decline or leave it."""
    async with locked(peer):
        account = await queries.open_account(peer, account_id)
        if peer.id not in account.people:
            if account.circle:
                raise _outsider_error(account)
            raise ApiError("not-found", N_("This account is not here."))
        if limit is None and not await asyncio.to_thread(_have_others_moved, peer, account):
            waiting = (await asyncio.to_thread(queries.statement_of, peer, account)).waiting
            if account.balances[peer.id] or any(entry.author == peer.id for entry in waiting):
                reason = N_("You can leave when your balance is zero and you have no open entry.")
                raise ApiError("refused", reason)
        return await _publish(peer, account, content.encode_limit(account_id, account.unit, limit))


async def record(
    peer: Peer,
    account_id: MsgId,
    payer: FeedId,
    payee: FeedId,
    amount: Decimal,
    note: str = "",
    deal: MsgId | None = None,
) -> MsgId:
    """Enter a payment by or to the owner, and return the entry's id.

    With ``deal`` it pays that deal's price, and is refused if that is entered already.
    """
    async with locked(peer):
        account = await queries.open_account(peer, account_id)
        earlier = []
        if deal:
            deal_entries = await asyncio.to_thread(
                queries.entries_of_deal, peer, deal, (payer, payee)
            )
            earlier = [
                entry for entry in deal_entries if entry.payer == payer and not entry.corrects
            ]
            viable = await asyncio.to_thread(_viable_entries, peer, earlier)
            # An entry of the other person that the owner disputes is replaced by the new one.
            if any(entry.state != "disputed" or entry.author == peer.id for entry in viable):
                raise ApiError("refused", PAID)
        extra_fields = {"note": _checked_line(note), "deal": deal}
        return await _claim(
            peer, account, (payer, payee), amount, earlier=earlier, extra_fields=extra_fields
        )


async def repay(peer: Peer, account_id: MsgId, person: FeedId, amount: Decimal, note: str) -> MsgId:
    """Enter that the owner has paid a debt back to ``person``, and return the entry's id."""
    async with locked(peer):
        account = await queries.open_account(peer, account_id)
        extra_fields: content.Content = {"note": _checked_line(note), "repayment": True}
        # ``person`` has got the money, and so is the payer. The owner's balance goes up.
        people = (person, peer.id)
        return await _claim(peer, account, people, amount, earlier=(), extra_fields=extra_fields)


async def correct(peer: Peer, entry_id: MsgId, amount: Decimal, note: str = "") -> MsgId:
    """Enter the difference that brings a confirmed payment to ``amount``.

    ``entry_id`` is the payment or one of its corrections. Returns the id of the new entry. If the
    other person has entered the same correction, this confirms theirs instead, and returns its id.
    """
    async with locked(peer):
        entry, account = await _open_answerable_entry(peer, entry_id)
        first, *corrections = await asyncio.to_thread(queries.history_of, peer, entry)
        # ``first`` is itself a correction if the payment that it names is not stored, or does not
        # fit.
        if first.state != "confirmed" or first.corrects:
            raise ApiError("refused", N_("This entry cannot be corrected. Write a new one."))
        change = amount - rules.corrected_amount(first, corrections)
        note = _checked_line(note) or first.note
        open_corrections = [correction for correction in corrections if correction.is_open]
        for correction in await asyncio.to_thread(_viable_entries, peer, open_corrections):
            is_same = correction.change_for(first.payee) == change
            if correction.author == peer.id:
                waits = N_("You have entered this correction. It waits for the other person.")
                withdraw_first = N_("Withdraw your own correction of this entry first.")
                is_repeated = is_same and correction.state == "claimed"
                raise ApiError("refused", waits if is_repeated else withdraw_first)
            if is_same:
                await _confirm(peer, account, correction, note="")
                return correction.id
        if not change:
            raise ApiError("usage", N_("Nothing to change; nothing was published."))
        # An entry's amount is positive, so a correction that lowers a payment goes the other way.
        people = (first.payer, first.payee) if change > 0 else (first.payee, first.payer)
        extra_fields = {"note": note, "corrects": first.id, "total": amounts.encode_value(amount)}
        return await _claim(
            peer, account, people, abs(change), earlier=corrections, extra_fields=extra_fields
        )


async def answer(
    peer: Peer, entry_id: MsgId, confirms: bool, note: str = "", limit: Decimal | None = None
) -> MsgId:
    """Confirm or dispute the other person's entry, or withdraw the owner's.

    Without ``confirms`` it disputes or withdraws, depending on who wrote the entry. With ``limit``,
    an owner who does not take part yet agrees to the account while confirming. Returns the id of
    the answer.
    """
    async with locked(peer):
        entry, account = await _open_answerable_entry(peer, entry_id)
        if not entry.is_open:
            raise ApiError("refused", N_("This entry is already confirmed or withdrawn."))
        if confirms:
            return await _confirm(peer, account, entry, _checked_line(note), limit)
        # Without the group's newest key the owner reads no new answers, so the entry may be
        # confirmed already.
        seems_unanswered = entry.author == peer.id and entry.state == "claimed"
        if seems_unanswered and await asyncio.to_thread(queries.lacks_key, peer, account):
            raise ApiError("refused", NO_KEY)
        return await _reject(peer, entry, _checked_line(note))


def with_owner_joined(
    peer: Peer, account: Account, limit: Decimal
) -> tuple[Account, list[content.Content]]:
    """Return the account as it is once the owner takes part, and the messages for that.

    It publishes nothing. If the owner takes part already, there are no messages and ``limit`` is
    ignored. Raises ApiError if the owner may not take part, or has an old balance to take over.
    """
    if account.has(peer.id):
        return account, []
    if peer.id not in account.people:
        if account.circle:
            raise _outsider_error(account)
        raise ApiError("refused", N_("You are not in this group."))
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
    published = await peer.publish([addressed(message, readers) for message in messages])
    return [stored.key for stored in published]


def locked(peer: Peer) -> AbstractAsyncContextManager[None]:
    """Return the lock to hold from the checks of an action until it has published.

    Entering waits until the view of accounts has the whole log, and raises ApiError if that takes
    too long: a check against an incomplete balance could pass wrongly.
    """
    refusal = N_("Accounts are still being indexed.")
    return lock_when_folded(peer, AccountsView.name, [AccountsView.name], queries.folded, refusal)


async def _open_answerable_entry(peer: Peer, entry_id: MsgId) -> tuple[Entry, Account]:
    """Return an entry of which the owner is payer or payee, and its account.

    Another person's share of a bill stands for the owner's. Raises ApiError for any other entry.
    """
    entry, account = await queries.open_own_entry(peer, entry_id)
    people = (entry.payer, entry.payee)
    is_with_old_key = peer.id not in people and peer.id in map(account.replaced.get, people)
    if is_with_old_key:
        # The text of a hindrance comes first, because it names a way out.
        _refuse_hindered(peer, account, entry)
        reason = N_("This entry is with your old identity, so you cannot answer or correct it.")
        raise ApiError("refused", reason)
    if entry.bill and not entry.change_for(peer.id):
        raise ApiError("refused", N_("You have no share in this bill."))
    _require_owner_as_party(peer, entry.payer, entry.payee)
    return entry, account


def _refuse_hindered(peer: Peer, account: Account, entry: Entry) -> None:
    """Raise ApiError if a change of members or keys keeps an entry from being confirmed."""
    if hindrance := account.hindrance(entry, peer.id):
        raise ApiError("refused", describe_hindrance(hindrance))


def _require_owner_as_party(peer: Peer, payer: FeedId, payee: FeedId) -> None:
    if (payer == peer.id) == (payee == peer.id):
        raise ApiError("refused", N_("The entry must be between you and one other person."))


def _viable_entries(peer: Peer, entries: Sequence[Entry]) -> list[Entry]:
    """Return the entries that are confirmed, or are open and lose against no duplicate."""
    advice = queries.advice_for(peer, (entry for entry in entries if entry.is_open))
    barred = {entry_id for entry_id, conflict in advice.items() if conflict.forbids}
    return [entry for entry in entries if entry.state != "withdrawn" and entry.id not in barred]


async def _confirm(
    peer: Peer, account: Account, entry: Entry, note: str, limit: Decimal | None = None
) -> MsgId:
    """Confirm an entry, and withdraw the owner's open entries that would duplicate it.

    Those are the other corrections of the same payment, or other payments of the same deal.
    ``limit`` is as in ``answer``. Returns the id of the confirmation.
    """
    if entry.author == peer.id:
        raise ApiError("refused", N_("Only the other person can confirm your entry."))
    _refuse_hindered(peer, account, entry)
    advice = (await asyncio.to_thread(queries.advice_for, peer, [entry])).get(entry.id)
    if advice and advice.forbids:
        other = N_("The other entry: {id}", id=advice.other)
        is_paid = entry.deal and advice.kind == DONE
        raise ApiError("refused", PAID if is_paid else ADVICE[advice.kind], other)
    series = await asyncio.to_thread(queries.series_of, peer, entry)
    own_open = [
        other_entry
        for other_entry in series
        if other_entry.is_open and other_entry.author == peer.id
    ]
    account, joining = (account, []) if limit is None else with_owner_joined(peer, account, limit)
    # A share of a bill can be asked of somebody who has not agreed to the account, so tell them how
    # to do both.
    if entry.bill and peer.id in account.people and peer.id not in account.traders:
        present = amounts.phrase_of(account.amount(account.lowest_limit))
        hint = N_("To do both, add --credit-limit. The present limit is {limit}.", limit=present)
        raise ApiError("refused", N_("Both people must agree to the account first."), hint)
    # Leaving a group does not revoke what the author has signed there, so a former member is not
    # checked. In the account of a circle they are, because nothing shows whether they were a member
    # when signing.
    is_author_checked = account.circle or entry.author in account.people
    checked_people = [peer.id, entry.author] if is_author_checked else [peer.id]
    _check_people(account, {feed: entry.change_for(feed) for feed in checked_people})
    await _check_limit(peer, account, entry.payer, entry.amount, withdrawn=own_open)
    message = content.encode_answer(account.id, account.unit, entry.id, confirms=True, note=note)
    if joining:
        confirmation_id = (await publish_together(peer, account, [*joining, message]))[-1]
    else:
        confirmation_id = await _publish(peer, account, message)
    for own_entry in own_open:
        await _reject(peer, own_entry)
    return confirmation_id


async def _reject(peer: Peer, entry: Entry, note: str = "") -> MsgId:
    """Withdraw an entry of the owner, or dispute the other person's. Both are the same message."""
    message = content.encode_answer(entry.account, entry.unit, entry.id, confirms=False, note=note)
    return await _publish(peer, await queries.open_account(peer, entry.account), message)


async def _claim(
    peer: Peer,
    account: Account,
    people: tuple[FeedId, FeedId],
    amount: Decimal,
    earlier: Sequence[Entry],
    extra_fields: Mapping[str, JsonValue],
) -> MsgId:
    """Check and publish a new entry. ``people`` are its payer and its payee.

    ``earlier`` has the other corrections of the same payment, or the other payments of the same
    deal. The unconfirmed ones are first withdrawn or disputed, so that the new entry replaces them
    and is not taken for their duplicate (see ``conflicts.py``).
    """
    payer, payee = people
    _require_owner_as_party(peer, payer, payee)
    message = content.encode_entry(account.id, account.unit, payer, payee, amount, **extra_fields)
    if not content.parse_thousandths(message, "amount"):
        raise ApiError("usage", N_("An amount must be more than zero."))
    own_open = [entry for entry in earlier if entry.is_open and entry.author == peer.id]
    _check_people(account, {payer: -amount, payee: amount})
    is_own_payment = payer == peer.id
    if not account.can_ask(payee if is_own_payment else payer):
        raise ApiError("refused", UNREAD, THEY_WRITE)
    own_change = -amount if is_own_payment else amount
    await asyncio.to_thread(_check_missing_key, peer, account, own_change)
    await _check_limit(peer, account, payer, amount, withdrawn=own_open)
    # Dispute even those that the other person has withdrawn: only an answer in the owner's own feed
    # shows that the owner knew of them when writing the new entry.
    theirs = [entry for entry in earlier if entry.state != "confirmed" and entry.author != peer.id]
    theirs_signed = await asyncio.to_thread(queries.signed, peer, theirs)
    undisputed = [signed.entry for signed in theirs_signed if signed.disputed == inf]
    for entry in (*own_open, *undisputed):
        await _reject(peer, entry)
    return await _publish(peer, account, message)


def _check_people(account: Account, changes: Mapping[FeedId, Decimal]) -> None:
    """Refuse to change the balance of somebody who does not take part, except towards zero.

    ``changes`` has what an entry would add to the balance of each person to check.
    """
    for feed, change in changes.items():
        if feed in account.carried:
            reason = N_("This identity was replaced, and its balance counts for the new one.")
            raise ApiError("refused", reason, N_("Write a new entry with the new identity."))
        is_towards_zero = rules.settles(account.balances.get(feed, ZERO), change)
        if account.circle and feed not in account.people and not is_towards_zero:
            raise _outsider_error(account)
        if feed not in account.traders:
            raise ApiError("refused", N_("Both people must agree to the account first."))
        if account.is_settling(feed) and not is_towards_zero:
            reason = N_("The balance of somebody who has left can only be brought nearer to zero.")
            raise ApiError("refused", reason)


def _check_missing_key(peer: Peer, account: Account, change: Decimal) -> None:
    """Let an owner who lacks the group's newest key do no more than settle.

    They read no new answers, so their unanswered entries may be confirmed already. These count as
    confirmed here, or the same debt could be paid twice. ``change`` is what the new entry adds to
    the owner's balance.
    """
    if queries.lacks_key(peer, account):
        rest = account.balances[peer.id] + queries.unanswered_change(peer, account)
        if not rules.settles(rest, change):
            raise ApiError("refused", NO_KEY)


def _outsider_error(account: Account) -> ApiError:
    """Return the error for somebody who is not known to be in an account's circle."""
    if account.lacks_minutes:
        return ApiError("refused", NO_MINUTES)
    hint = N_("The balance of anybody else can only be brought nearer to zero.")
    return ApiError("refused", ONLY_MEMBERS, hint)


async def _check_limit(
    peer: Peer, account: Account, payer: FeedId, amount: Decimal, withdrawn: Collection[Entry]
) -> None:
    """Refuse a payment that takes its payer over the account's lowest limit.

    The owner's open entries count as if confirmed, since the other person can confirm them at any
    time. Those in ``withdrawn``, which the caller is about to withdraw, do not.
    """
    reserved = (await asyncio.to_thread(queries.reserved_in, peer, account)).get(payer, ZERO)
    reserved -= sum(
        entry.amount for entry in withdrawn if (entry.account, entry.payer) == (account.id, payer)
    )
    balance = account.balances.get(payer, ZERO)
    if not rules.is_within_limit(balance, reserved, amount, account.lowest_limit):
        raise ApiError(
            "refused",
            N_("The payer would owe more than the agreed limit."),
            N_("Your open entries count, too. Withdraw one, or agree on a higher limit."),
        )


def _checked_line(text: str) -> str:
    return check_line(text, content.LINE_CHARACTERS_MAX)


async def _publish(peer: Peer, account: Account, message: content.Content) -> MsgId:
    """Publish a message, encrypted to the account's people or its group."""
    if account.group is None:
        return (await peer.private.publish(message, account.people)).key
    group = await asyncio.to_thread(peer.groups.get, account.group)
    if group and not group.is_left:
        return (await peer.groups.publish(message, account.group)).key
    # Somebody who has left the group can still settle their balance.
    return (await peer.groups.publish_after_leaving(message, account.group)).key
