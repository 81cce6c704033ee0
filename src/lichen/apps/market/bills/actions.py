"""Splitting a bill, and withdrawing it.

A new account, the shares and the post in the chat are three transactions, because each needs the
id of the one before. Every step first looks for its result, so a repeated request finishes an
interrupted one, and does nothing twice.
"""

import asyncio
from collections.abc import Collection, Mapping
from contextlib import suppress
from typing import NamedTuple

from msgspec.structs import replace

from lichen.apps.market.accounts import actions, content
from lichen.apps.market.accounts import queries as accounts
from lichen.apps.market.accounts.rules import Account
from lichen.apps.market.accounts.wording import NO_KEY
from lichen.apps.market.bills import queries, wording
from lichen.apps.market.bills.api import Split, SplitBill
from lichen.apps.market.bills.places import open_place
from lichen.apps.market.bills.plans import Plan, plan_for
from lichen.apps.market.bills.rules import Bill
from lichen.apps.market.checks import language_or_english
from lichen.sdk import ApiError, FeedId, MsgId, Peer
from lichen.words import N_, words_for


class Accepted(NamedTuple):
    """What the sender of a form was asked about, and has accepted."""

    left_out: Collection[FeedId]
    twin: str
    """The id of the equal bill that was sent before."""


class TwinError(ApiError):
    """An equal bill was sent shortly before, and the sender has not been told."""

    def __init__(self, twin: Bill) -> None:
        super().__init__("refused", N_("Nothing was sent yet."))
        self.twin = twin


async def split(
    peer: Peer, request: SplitBill, now_ms: float, accepted: Accepted | None = None
) -> Split:
    """Enter the missing shares of a bill. Raises ApiError.

    With ``accepted``, any other twin raises TwinError, and it is only a dry run if anybody else
    would be left out.
    """
    async with actions.locked(peer):
        place = await open_place(peer, request.circle, request.account)
        plan = await asyncio.to_thread(plan_for, peer, place, request, now_ms)
        if accepted and plan.twin and plan.twin.terms.id != accepted.twin:
            raise TwinError(plan.twin)
        is_accepted = accepted is None or plan.left_out.keys() <= {*accepted.left_out}
        if request.dry_run or not is_accepted:
            return plan.result({})
        if plan.asked and not plan.account.id:
            plan = replace(plan, account=await _open(peer, plan.account))
        made = await _enter(peer, plan) if plan.asked else {}
        await _announce(peer, plan, made, request.language)
    return plan.result(made)


async def withdraw(peer: Peer, key: MsgId) -> None:
    """Withdraw the shares of the owner's bill that are not confirmed. Raises ApiError."""
    async with actions.locked(peer):
        bill = await queries.open_bill(peer, key)
        account = bill.account
        if bill.author != peer.id:
            raise ApiError("refused", N_("Only the person who paid can withdraw a bill."))
        if await asyncio.to_thread(accounts.lacks_key, peer, account):
            raise ApiError("refused", NO_KEY)
        keys = (each.id for each in bill.open_shares)
        if answers := [content.encode_answer(account.id, account.unit, e, False) for e in keys]:
            await actions.publish_together(peer, account, answers)


async def _open(peer: Peer, account: Account) -> Account:
    limit = account.amount(account.lowest_limit)
    key = await actions.propose(peer, (), None, limit, circle=account.circle or "")
    return replace(account, id=key)


async def _enter(peer: Peer, plan: Plan) -> dict[FeedId, MsgId]:
    account, joining = actions.joined(peer, plan.account, plan.account.lowest_limit)
    bill = content.encode_bill(
        plan.terms.id, plan.terms.total, plan.terms.shares, plan.people_digest
    )
    shares = [
        content.encode_entry(
            account.id, account.unit, feed, peer.id, plan.share, note=plan.note, bill=bill
        )
        for feed in plan.asked
    ]
    keys = await actions.publish_together(peer, account, [*joining, *shares])
    return dict(zip(plan.asked, keys[len(joining) :], strict=True))


async def _announce(peer: Peer, plan: Plan, made: Mapping[FeedId, MsgId], language: str) -> None:
    """Post the card of a bill to its group's chat. Older versions show the post's text."""
    group = plan.account.group
    first = next(iter(made.values()), None)
    if earlier := plan.earlier:
        is_due = await asyncio.to_thread(queries.lacks_post, peer, earlier)
        first = earlier.shares[0].id if is_due else None
    if group and first:
        phrase = wording.announcement(plan.account.amount(plan.terms.total), plan.note)
        text = words_for(language_or_english(language)).translate(phrase)
        # The shares stand without it, and an error would suggest that they do not.
        with suppress(ApiError):
            await peer.groups.publish({"type": "post", "text": text, "card": first}, group)
