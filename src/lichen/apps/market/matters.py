"""What somebody would leave unsettled in a group: accounts, expenses and running loans.

A *group* shares a key for private messages, and each private circle lives in one. Before the
*owner*, this peer's user, leaves a group, the peer shows the sentences of ``open_in_group`` and
asks for a confirmation. ``open_with_member`` does the same before a steward removes somebody for
good, after which that person can read nothing new. ``ties.py`` reuses some of the sentences.

A *book* is the expenses of a circle and its continuations, and ``book.home`` is the circle under
which they are listed. A balance below zero is a debt. A ``Case`` is a deal as the owner sees it.

A circle's steward can admit a new key in place of a member's *earlier* one, which may be lost. A
person's earlier keys count as theirs here. That rests on the steward's word, which is enough to
warn. Functions that take the peer and are not ``async`` read tables, and run in a thread.
"""

import asyncio
import time
from collections.abc import Collection
from typing import Self

from lichen.appkit.own_circles import own_earlier_keys
from lichen.apps.market.accounts import queries as accounts
from lichen.apps.market.accounts.old_keys import is_of_old_circle
from lichen.apps.market.accounts.rules import Account
from lichen.apps.market.accounts.wording import old_circle_title
from lichen.apps.market.amounts import Amount, phrase_of
from lichen.apps.market.deals import queries as deals
from lichen.apps.market.deals import stages
from lichen.apps.market.deals.api import Case
from lichen.apps.market.expenses import books
from lichen.apps.market.expenses.books import Book
from lichen.apps.market.expenses.queries import value_of
from lichen.apps.market.expenses.wording import money
from lichen.apps.market.members import names_in
from lichen.apps.market.offers import queries as offers
from lichen.apps.market.paths import account_path, expenses_path, offer_path
from lichen.sdk import FeedId, Peer
from lichen.words import N_, Phrase


class Matter(Phrase):
    """A sentence about something unsettled, with the path of the page on which to settle it.

    It is a ``Phrase``, so a caller that offers no link treats it like any other sentence.
    """

    __slots__ = ("path",)

    path: str

    @classmethod
    def at(cls, path: str, sentence: Phrase) -> Self:
        """Return a sentence with a path."""
        matter = cls(sentence.template, sentence.values, sentence.many, sentence.n)
        matter.path = path
        return matter


async def open_in_group(peer: Peer, group: str) -> list[Phrase]:
    """Return a sentence for each of the owner's open matters, also under their earlier keys."""
    # Wait briefly until the tables have the newest messages.
    await accounts.folded(peer)
    await deals.folded(peer)
    await books.folded(peer)
    own_circles = await asyncio.to_thread(peer.circles.of, peer.id)
    circles = [circle for circle in own_circles if circle.group == group]
    earlier = await asyncio.to_thread(own_earlier_keys, peer, circles)
    matters = await asyncio.to_thread(_own_accounts, peer, group)
    matters += await asyncio.to_thread(_own_expenses, peer, group)
    matters += await _loans(peer, group, peer.id)
    if earlier:
        matters += await asyncio.to_thread(_old_accounts, peer, group, earlier)
        matters += await asyncio.to_thread(_old_deals, peer, group, earlier)
    return matters


async def open_with_member(peer: Peer, group: str, feed: FeedId) -> list[Phrase]:
    """Return a sentence for each open matter of a member, also under their earlier keys.

    It knows the accounts and expenses that the owner can read, but only the owner's own loans.
    """
    await accounts.folded(peer)
    await deals.folded(peer)
    await books.folded(peer)
    earlier = await asyncio.to_thread(_earlier_keys_of, peer, group, feed)
    matters = await asyncio.to_thread(_unsettled_accounts, peer, group, {feed, *earlier})
    matters += await asyncio.to_thread(_unsettled_expenses, peer, group, feed)
    return [*matters, *await _loans(peer, group, feed, earlier)]


def open_in_account(peer: Peer, account: Account) -> list[Phrase]:
    """Return sentences for the owner's balance in an account, and for their open entries.

    The result is empty if all is settled.
    """
    sentences = []
    balance = account.balances[peer.id]
    name = _title_of(peer, account)
    amount = phrase_of(account.amount(abs(balance)))
    if balance < 0:
        sentences.append(N_("You owe {amount} in the account “{name}”.", amount=amount, name=name))
    elif balance > 0:
        sentences.append(
            N_("You are owed {amount} in the account “{name}”.", amount=amount, name=name)
        )
    # ``waiting`` has the open entries of all pages, so the shortest page will do.
    if accounts.statement_of(peer, account, count=1).waiting:
        sentences.append(N_("The account “{name}” has open entries with you.", name=name))
    return sentences


def open_in_expenses(peer: Peer, book: Book) -> list[Phrase]:
    """Return a sentence for each currency in which the owner has a balance in a book.

    A key that was replaced gets none, since its successor has taken the balances over.
    """
    sentences = []
    for balance in balances_of(book, peer.id):
        amount = money(balance.value, balance.unit)
        parts = {"amount": amount, "name": book.home.name or N_("Circle")}
        if balance.value < 0:
            sentences.append(N_("You owe {amount} in the expenses of “{name}”.", **parts))
        else:
            sentences.append(N_("You are owed {amount} in the expenses of “{name}”.", **parts))
    return sentences


def balances_of(book: Book, person: FeedId) -> list[Amount]:
    """Return a person's balances in a book that are not zero."""
    by_unit = {unit: book.ledger.balances(unit).get(person, 0) for unit in book.ledger.units}
    return [Amount(value_of(balance, unit), unit) for unit, balance in by_unit.items() if balance]


def _books_in(peer: Peer, group: str) -> list[Book]:
    return [book for book in books.own_books(peer) if book.home.group == group]


def _own_expenses(peer: Peer, group: str) -> list[Phrase]:
    return [
        Matter.at(expenses_path(book.home.id), sentence)
        for book in _books_in(peer, group)
        for sentence in open_in_expenses(peer, book)
    ]


def _unsettled_expenses(peer: Peer, group: str, feed: FeedId) -> list[Phrase]:
    """Return a sentence for each book in which the person who has or had a key is not even."""
    return [
        Matter.at(
            expenses_path(book.home.id),
            N_(
                "This person has an open balance in the expenses of “{name}”.",
                name=book.home.name or N_("Circle"),
            ),
        )
        for book in _books_in(peer, group)
        if balances_of(book, book.roster.person_by_key.get(feed, feed))
    ]


def _title_of(peer: Peer, account: Account) -> str:
    """Return an account's name, marked as old if it has stayed behind in a continued circle.

    The continuation, the circle that carries on in its place, may have an account of the same name.
    """
    title = account.title or N_("Account")
    return old_circle_title(title) if is_of_old_circle(peer, account) else title


def _own_accounts(peer: Peer, group: str) -> list[Phrase]:
    return [
        Matter.at(account_path(account.id), sentence)
        for account in accounts.accounts_of(peer)
        if account.group == group
        for sentence in open_in_account(peer, account)
    ]


def _old_accounts(peer: Peer, group: str, earlier: Collection[FeedId]) -> list[Phrase]:
    """Return what the owner's earlier keys have left open, and the present one has not taken on."""
    matters: list[Phrase] = []
    for account in accounts.accounts_in_group(peer, group):
        name = _title_of(peer, account)
        path = account_path(account.id)
        # Once the present key has agreed to the account and taken a balance over, this is zero.
        if balance := account.total_of(earlier):
            matters.append(Matter.at(path, _describe_old_balance(account.amount(balance), name)))
        if any(accounts.has_unanswered(peer, account, key) for key in earlier):
            sentence = N_(
                "The account “{name}” has open entries with your old identity.", name=name
            )
            matters.append(Matter.at(path, sentence))
    return matters


def _describe_old_balance(balance: Amount, name: str) -> Phrase:
    amount = phrase_of(Amount(abs(balance.value), balance.unit))
    if balance.value < 0:
        return N_(
            "Your old identity owes {amount} in the account “{name}”.", amount=amount, name=name
        )
    return N_(
        "Your old identity is owed {amount} in the account “{name}”.", amount=amount, name=name
    )


def _old_deals(peer: Peer, group: str, earlier: Collection[FeedId]) -> list[Phrase]:
    """Return the loans and other deals that the owner's earlier keys may have left unfinished.

    The deals of a lost key cannot be read. Only the *marks* on its own offers show that it had any:
    an author marks an offer as promised when a deal uses it up. What the key borrowed is unknown.
    """
    readable_deals = [deal for key in earlier for deal in deals.deals_of(peer, key)]
    unfinished_offer_ids = {
        deal.terms.offer for deal in readable_deals if stages.is_unfinished(deal)
    }
    # A mark whose deal can be read is judged by that deal, above.
    known_marks = {deal.promise for deal in readable_deals}
    # Only the old key could remove a mark. Listing the thing again says that it is back.
    listed_again = {offer.title for offer in offers.own_offers(peer) if offer.group == group}
    unfinished_offer_ids.update(
        offer.id
        for offer in offers.offers_by(peer, earlier)
        if offer.state == "open" and offer.title not in listed_again
        if not known_marks.issuperset(offer.promises)
    )
    return [
        Matter.at(
            offer_path(offer.id),
            N_(
                "“{title}” was on loan or promised under your old identity, and may still be.",
                title=offer.title or N_("Offer or need"),
            ),
        )
        for offer in offers.read_offers(peer, sorted(unfinished_offer_ids)).values()
        if offer.group == group
    ]


def _earlier_keys_of(peer: Peer, group: str, feed: FeedId) -> set[FeedId]:
    """Return the keys that ``feed`` has replaced in the owner's circles of a group.

    The result is empty for a key that has itself been replaced.
    """
    circles = (circle for circle in peer.circles.current() if circle.group == group)
    members = (peer.circles.community(circle).member(feed) for circle in circles)
    return {key for member in members if member.key == feed for key in member.earlier}


def _unsettled_accounts(peer: Peer, group: str, keys: Collection[FeedId]) -> list[Phrase]:
    """Return a sentence for each account in which a key has a balance or an unanswered entry."""
    return [
        N_("This person has not settled the account “{name}”.", name=_title_of(peer, account))
        for account in accounts.accounts_in_group(peer, group)
        if any(
            account.balances.get(key) or accounts.has_unanswered(peer, account, key) for key in keys
        )
    ]


async def _loans(
    peer: Peer, group: str, feed: FeedId, earlier: Collection[FeedId] = ()
) -> list[Phrase]:
    """Return the owner's running deals about a group's offers, as far as they concern a person.

    These are the loans in which ``feed`` is a party, so all of them if that is the owner, and the
    deals of any kind with the person's ``earlier`` keys.
    """
    matters: list[Phrase] = []
    for case in await asyncio.to_thread(deals.my_cases, peer, time.time(), has_done=False):
        offer = case.offer
        terms = case.deal.terms
        other = case.deal.other(peer.id)
        # A deal is in the section "past" once the owner has taken all their steps.
        is_running = case.stage in stages.RUNNING and case.section != "past"
        concerns_person = other in earlier or (terms.mode == "lend" and case.deal.is_party(feed))
        if is_running and concerns_person and offer and offer.group == group:
            names = await names_in(peer, offer.circle, [other])
            sentence = _describe_loan(case, names[other], is_giver=terms.giver == peer.id)
            matters.append(Matter.at(offer_path(offer.id), sentence))
    return matters


def _describe_loan(case: Case, name: str, *, is_giver: bool) -> Phrase:
    """Return who has to do what in a deal. ``name`` is the other party's.

    ``is_giver`` says that the owner lends or gives. The wording follows the list that has the deal.
    """
    title = case.title
    # The other party says that it is finished, and the owner, as its giver, has yet to.
    if case.stage == "reported":
        return N_("{name} waits for you to mark “{title}” as finished.", name=name, title=title)
    # "promises" has the deals that are no loans, and answers to needs, which may be for anything.
    if case.section == "promises" and is_giver:
        return N_("You have promised “{title}” to {name}.", name=name, title=title)
    if case.section == "promises":
        return N_("{name} has promised you “{title}”.", name=name, title=title)
    if is_giver:
        return N_("{name} still has to return “{title}” to you.", name=name, title=title)
    return N_("You still have to return “{title}” to {name}.", name=name, title=title)
