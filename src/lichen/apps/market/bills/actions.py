"""Splitting a bill that the owner (this peer's user) has paid, and withdrawing it.

A bill has no message of its own. Each other person's *share* is an ordinary entry in an account,
which counts once that person confirms it. ``places.py`` finds the account, ``plans.py`` decides the
shares, and this module publishes them, for the form and for the API method.

A new account, the shares and the post in the chat are three transactions, because each needs the id
of the one before. Every step first looks for its result, so a repeated request finishes an
interrupted one, and does nothing twice. A request is recognised by its bill's id. A *twin* is an
equal bill of the last hour with another id, which may have been typed twice by mistake.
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
    """The warnings that the sender of a form has seen, and has accepted by sending it again."""

    left_out: Collection[FeedId]
    """Who gets no share, because they have declined the account or would exceed its limit."""
    twin: str
    """The id of the equal bill that was sent before; empty if none was shown."""


class TwinError(ApiError):
    """An equal bill was sent shortly before, and the sender has not been told."""

    def __init__(self, twin: Bill) -> None:
        super().__init__("refused", N_("Nothing was sent yet."))
        self.twin = twin


async def split(
    peer: Peer, request: SplitBill, now_ms: float, accepted: Accepted | None = None
) -> Split:
    """Enter those shares of a bill that are not entered yet. Raises ApiError.

    The form passes ``accepted``, so that its sender is asked first. A twin that is not accepted
    then raises TwinError. If somebody would be left out who is not accepted, nothing is published,
    and the result is that of a dry run. With None, as from the API method, nothing is asked.
    """
    async with actions.locked(peer):
        place = await open_place(peer, request.circle, request.account)
        plan = await asyncio.to_thread(plan_for, peer, place, request, now_ms)
        if accepted and plan.twin and plan.twin.terms.id != accepted.twin:
            raise TwinError(plan.twin)
        is_accepted = accepted is None or plan.left_out.keys() <= {*accepted.left_out}
        if request.dry_run or not is_accepted:
            return plan.result({})
        # An account without an id stands for one that the circle does not have yet.
        if plan.asked and not plan.account.id:
            plan = replace(plan, account=await _open_account(peer, plan.account))
        entry_ids = await _enter(peer, plan) if plan.asked else {}
        await _announce(peer, plan, entry_ids, request.language)
    return plan.result(entry_ids)


async def withdraw(peer: Peer, share_id: MsgId) -> None:
    """Withdraw the unconfirmed shares of the owner's bill, given any share. Raises ApiError."""
    async with actions.locked(peer):
        bill = await queries.open_bill(peer, share_id)
        account = bill.account
        if bill.author != peer.id:
            raise ApiError("refused", N_("Only the person who paid can withdraw a bill."))
        # Without the group's newest key the owner reads no new answers, so the shares may be
        # confirmed already.
        if await asyncio.to_thread(accounts.lacks_key, peer, account):
            raise ApiError("refused", NO_KEY)
        withdrawals = [
            content.encode_answer(account.id, account.unit, share.id, confirms=False)
            for share in bill.open_shares
        ]
        if withdrawals:
            await actions.publish_together(peer, account, withdrawals)


async def _open_account(peer: Peer, account: Account) -> Account:
    """Propose a circle's planned account, and return it with its id."""
    limit = account.amount(account.lowest_limit)
    account_id = await actions.propose(
        peer, people=(), group=None, limit=limit, circle=account.circle or ""
    )
    return replace(account, id=account_id)


async def _enter(peer: Peer, plan: Plan) -> dict[FeedId, MsgId]:
    """Publish the shares in one transaction, and return the id of each person's entry.

    An owner who does not take part in the account yet agrees to it in the same transaction.
    """
    account, joining = actions.with_owner_joined(peer, plan.account, plan.account.lowest_limit)
    # The ids of all who share the bill would not fit into each share, so it has a hash of them.
    bill = content.encode_bill(
        plan.terms.id, plan.terms.total, plan.terms.shares, plan.people_digest
    )
    shares = [
        content.encode_entry(
            account.id,
            account.unit,
            payer=feed,
            payee=peer.id,
            amount=plan.share,
            note=plan.note,
            bill=bill,
        )
        for feed in plan.asked
    ]
    message_ids = await actions.publish_together(peer, account, [*joining, *shares])
    return dict(zip(plan.asked, message_ids[len(joining) :], strict=True))


async def _announce(
    peer: Peer, plan: Plan, entry_ids: Mapping[FeedId, MsgId], language: str
) -> None:
    """Post a bill to its group's chat, if the account has a group.

    The post names the first share as its ``card``, which the chat draws as the bill. Older versions
    show the post's text.
    """
    group = plan.account.group
    card_id = next(iter(entry_ids.values()), None)
    # A repeated request posts only if the earlier attempt stopped before its post.
    if earlier := plan.earlier:
        lacks_post = await asyncio.to_thread(queries.lacks_post, peer, earlier)
        card_id = earlier.shares[0].id if lacks_post else None
    if group and card_id:
        phrase = wording.announcement(plan.account.amount(plan.terms.total), plan.note)
        text = words_for(language_or_english(language)).translate(phrase)
        # The shares stand without the post, and an error would suggest that they do not.
        with suppress(ApiError):
            await peer.groups.publish({"type": "post", "text": text, "card": card_id}, group)
