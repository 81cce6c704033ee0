"""The accounts, expenses and deals that the owner has with somebody."""

import time

from lichen.apps.market.accounts.queries import accounts_of
from lichen.apps.market.app import account_path, deal_path, expenses_path
from lichen.apps.market.deals.queries import cases_of, my_deals
from lichen.apps.market.expenses.books import Book, own_books
from lichen.apps.market.matters import balances_of, open_in_account, open_in_expenses
from lichen.feed.message import FeedId
from lichen.sdk import Peer, Tie
from lichen.words import N_

_TAKEOVER = N_(
    "Your new identity takes that over once the circle's steward admits it in your place."
)


def ties_with(peer: Peer, feed: FeedId) -> list[Tie]:
    """Return accounts, deals, and the expenses in which the owner or the feed is not even.

    What is only proposed to the owner is not ``is_exempt``.
    """
    accounts = [
        Tie(
            "account",
            N_("Account"),
            account.title,
            account_path(account.id),
            tuple(each for each in account.balances if each != peer.id),
            is_exempt=peer.id in account.limits,
            unsettled=tuple(open_in_account(peer, account)) if feed == peer.id else (),
        )
        for account in accounts_of(peer, with_requests=True)
        if feed in account.balances
    ]
    shared = [deal for deal in my_deals(peer) if feed in deal.terms.people]
    if feed == peer.id and shared:
        shared = [case.deal for case in cases_of(peer, shared, time.time()) if not case.is_over]
    deals = [
        Tie(
            "deal",
            N_("Deal"),
            deal.terms.title,
            deal_path(deal.id),
            is_exempt=any(step.author == peer.id and step.act != "cancel" for step in deal.steps),
        )
        for deal in shared
    ]
    expenses = [
        _expenses_tie(peer, book, feed)
        for book in own_books(peer)
        if feed in book.roster.person_by_key
        if balances_of(book, peer.id) or balances_of(book, feed)
    ]
    return [*accounts, *expenses, *deals]


def _expenses_tie(peer: Peer, book: Book, feed: FeedId) -> Tie:
    balances = open_in_expenses(peer, book) if feed == peer.id else []
    return Tie(
        "expenses",
        N_("Expenses"),
        book.home.name,
        expenses_path(book.home.id),
        unsettled=(*balances, _TAKEOVER) if balances else (),
    )
