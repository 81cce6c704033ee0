"""The accounts, expenses and deals that the owner has with somebody.

A ``Tie`` is something that would lack messages without a person's feed. The peer asks for ties in a
thread, for two purposes:

- For another feed: to name what removing that feed would affect, and to see whether the limit on
  what is stored of one feed applies to it. A tie that ``is_exempt`` lifts that limit.
- For the feed of the owner, this peer's user: to list what is still in use before a move to a new
  identity. Only then do ties have ``unsettled``, the sentences about debts and open entries.

A *book* is the expenses of a private circle, and ``book.home`` is that circle. Its
``roster.person_by_key`` has the keys of the past and present members.
"""

import time

from lichen.apps.market.accounts.queries import accounts_of
from lichen.apps.market.deals.queries import cases_of, my_deals
from lichen.apps.market.expenses.books import Book, own_books
from lichen.apps.market.matters import balances_of, open_in_account, open_in_expenses
from lichen.apps.market.paths import account_path, deal_path, expenses_path
from lichen.feed.message import FeedId
from lichen.sdk import Peer, Tie
from lichen.words import N_

_TAKEOVER = N_(
    "Your new identity takes that over once the circle's steward admits it in your place."
)


def ties_with(peer: Peer, feed: FeedId) -> list[Tie]:
    """Return accounts, deals, and the expenses in which the owner or the feed is not even.

    What is only proposed to the owner is not ``is_exempt``, since anybody can propose something.
    The owner must have answered the account, or taken a step in the deal other than cancelling it.
    """
    accounts = [
        Tie(
            "account",
            N_("Account"),
            account.title,
            account_path(account.id),
            tuple(person for person in account.balances if person != peer.id),
            is_exempt=peer.id in account.limits,
            unsettled=tuple(open_in_account(peer, account)) if feed == peer.id else (),
        )
        for account in accounts_of(peer, with_requests=True)
        if feed in account.balances
    ]
    shared_deals = [deal for deal in my_deals(peer) if feed in deal.terms.people]
    # A deal that is over does not matter for a move.
    if feed == peer.id and shared_deals:
        shared_deals = [
            case.deal for case in cases_of(peer, shared_deals, time.time()) if not case.is_over
        ]
    deals = [
        Tie(
            "deal",
            N_("Deal"),
            deal.terms.title,
            deal_path(deal.id),
            is_exempt=any(step.author == peer.id and step.act != "cancel" for step in deal.steps),
        )
        for deal in shared_deals
    ]
    expenses = [
        _expenses_tie(peer, book, feed)
        for book in own_books(peer)
        if feed in book.roster.person_by_key
        if balances_of(book, peer.id) or balances_of(book, feed)
    ]
    return [*accounts, *expenses, *deals]


def _expenses_tie(peer: Peer, book: Book, feed: FeedId) -> Tie:
    sentences = open_in_expenses(peer, book) if feed == peer.id else []
    return Tie(
        "expenses",
        N_("Expenses"),
        book.home.name,
        expenses_path(book.home.id),
        unsettled=(*sentences, _TAKEOVER) if sentences else (),
    )
