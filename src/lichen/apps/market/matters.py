"""What somebody would leave unsettled in a group: accounts and running loans."""

import asyncio
import time
from typing import Self

from lichen.apps.market.accounts import queries as accounts
from lichen.apps.market.accounts.rules import Account
from lichen.apps.market.amounts import phrase_of
from lichen.apps.market.app import account_path, offer_path
from lichen.apps.market.deals import queries as deals
from lichen.apps.market.deals import stages
from lichen.apps.market.deals.api import Case
from lichen.apps.market.members import names_in
from lichen.sdk import FeedId, Peer
from lichen.words import N_, Phrase


class Matter(Phrase):
    """A sentence about something unsettled, with the path of the page on which to settle it."""

    __slots__ = ("path",)

    path: str

    @classmethod
    def at(cls, path: str, sentence: Phrase) -> Self:
        """Return a sentence with a path."""
        made = cls(sentence.template, sentence.values, sentence.many, sentence.n)
        made.path = path
        return made


async def open_in_group(peer: Peer, group: str) -> list[Phrase]:
    """Return a sentence for each of the owner's open matters."""
    found: list[Phrase] = [
        Matter.at(account_path(account.id), sentence)
        for account in await _accounts_in(peer, group)
        for sentence in await asyncio.to_thread(open_in_account, peer, account)
    ]
    return [*found, *await _loans(peer, group, peer.id)]


async def open_with_member(peer: Peer, group: str, feed: FeedId) -> list[Phrase]:
    """Return a sentence for each open matter of a member, as far as the owner can read it."""
    found = [
        N_("This person has not settled the account “{name}”.", name=each.title or N_("Account"))
        for each in await _accounts_in(peer, group)
        if bool(each.balances.get(feed))
        or await asyncio.to_thread(accounts.has_unanswered, peer, each, feed)
    ]
    return [*found, *await _loans(peer, group, feed)]


def open_in_account(peer: Peer, account: Account) -> list[Phrase]:
    """Return what the owner has not settled in an account. Blocking."""
    found = []
    balance = account.balances[peer.id]
    name = account.title or N_("Account")
    amount = phrase_of(account.amount(abs(balance)))
    if balance < 0:
        found.append(N_("You owe {amount} in the account “{name}”.", amount=amount, name=name))
    elif balance > 0:
        found.append(N_("You are owed {amount} in the account “{name}”.", amount=amount, name=name))
    if accounts.statement_of(peer, account, count=1).waiting:
        found.append(N_("The account “{name}” has open entries with you.", name=name))
    return found


async def _accounts_in(peer: Peer, group: str) -> list[Account]:
    await accounts.folded(peer)
    found = await asyncio.to_thread(accounts.accounts_of, peer)
    return [each for each in found if each.group == group]


async def _loans(peer: Peer, group: str, feed: FeedId) -> list[Phrase]:
    await peer.circles.folded()
    await deals.folded(peer)
    found: list[Phrase] = []
    for case in await asyncio.to_thread(deals.my_cases, peer, time.time(), has_done=False):
        offer = case.offer
        terms = case.deal.terms
        is_running = case.stage in stages.RUNNING and case.section != "past"
        is_theirs = terms.mode == "lend" and feed in (terms.giver, terms.taker)
        if is_running and is_theirs and offer and offer.group == group:
            other = case.deal.other(peer.id)
            names = await names_in(peer, offer.circle, [other])
            sentence = _describe_loan(case, names[other], is_giver=terms.giver == peer.id)
            found.append(Matter.at(offer_path(offer.id), sentence))
    return found


def _describe_loan(case: Case, name: str, *, is_giver: bool) -> Phrase:
    """Return who has to do what, in the terms of the list that has the loan."""
    title = case.title
    if case.stage == "reported":
        return N_("{name} waits for you to mark “{title}” as finished.", name=name, title=title)
    if case.section == "promises" and is_giver:
        return N_("You have promised “{title}” to {name}.", name=name, title=title)
    if case.section == "promises":
        return N_("{name} has promised you “{title}”.", name=name, title=title)
    if is_giver:
        return N_("{name} still has to return “{title}” to you.", name=name, title=title)
    return N_("You still have to return “{title}” to {name}.", name=name, title=title)
