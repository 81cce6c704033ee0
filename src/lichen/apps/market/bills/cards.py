"""The cards of bills and repayments, for Home and other pages. Call these in a thread."""

from decimal import Decimal

from lichen.apps.market.accounts import queries as accounts
from lichen.apps.market.accounts.rules import ZERO, Account, Entry, Hindrance
from lichen.apps.market.accounts.wording import (
    ADVICE,
    describe_balance,
    describe_hindrance,
    unconfirmed,
)
from lichen.apps.market.amounts import format_amount, in_hours, typed
from lichen.apps.market.bills import queries
from lichen.apps.market.bills.rules import Bill
from lichen.feed.boxes.hidden import Hidden
from lichen.sdk import FeedId, MsgId, Peer, Words, network_of
from lichen.words import Phrase

WAITING_MAX = 5
"""The cards on Home and on the page of a circle. Answering one makes room for the next."""


class Card(Hidden, frozen=True):
    """A bill from the owner's point of view."""

    bill: Bill
    own: Entry | None
    """The owner's share. Its amount and note, and nothing of ``bill``, are what Agree signs."""
    note: str
    """Empty if the owner blocks the author."""
    act: str
    """``agree``; ``join`` if that agrees to the account too; ``account`` if that comes first."""
    doubt: str
    """A warning that the owner's share may duplicate an entry of theirs."""
    hindrance: Hindrance | None
    """Why the owner cannot agree."""

    @property
    def account(self) -> Account:
        """Return the account that has the bill."""
        return self.bill.account

    @property
    def author(self) -> FeedId:
        """Return who has paid."""
        return self.bill.author

    def why_not(self, name: str) -> Phrase:
        """Return the text of the hindrance, given the name of its person."""
        assert self.hindrance is not None, "only a hindrance has a text"
        return describe_hindrance(self.hindrance, name)

    def amount(self, value: Decimal, words: Words) -> str:
        """Return a value in the unit of the account, for display."""
        return format_amount(self.bill.account.amount(value), words)

    def typed_limit(self, words: Words) -> str:
        """Return the account's limit, as a form sends it."""
        account = self.bill.account
        return typed(in_hours(account.amount(account.lowest_limit)), words.language)

    def outcome(self, words: Words) -> str:
        """Return what the owner's balance is after agreeing."""
        assert self.own is not None, "only a share can be agreed to"
        return _outcome(self.account, self.own, words)

    def progress(self, words: Words) -> str:
        """Return how far the bill is answered."""
        if self.bill.is_withdrawn:
            return words.gettext("withdrawn")
        if count := len(self.bill.open_shares):
            return words.translate(unconfirmed(count))
        if any(each.state == "withdrawn" for each in self.bill.shares):
            return words.gettext("No share is open")
        return words.gettext("All shares are confirmed")


class Repayment(Hidden, frozen=True):
    """Somebody's word that they have paid the owner back."""

    account: Account
    entry: Entry
    doubt: str
    """A warning that the owner may have entered it too."""

    @property
    def author(self) -> FeedId:
        """Return who has paid."""
        return self.entry.author

    def amount(self, value: Decimal, words: Words) -> str:
        """Return a value in the unit of the account, for display."""
        return format_amount(self.account.amount(value), words)

    def outcome(self, words: Words) -> str:
        """Return what the owner's balance is after confirming."""
        return _outcome(self.account, self.entry, words)


def read_card(peer: Peer, key: MsgId, account: Account | None = None) -> Card | None:
    """Return the card of the bill that a share belongs to; None for any other entry."""
    bill = queries.read_bill(peer, key, account)
    if bill is None:
        return None
    own = bill.share_of(peer.id)
    is_open = own is not None and own.is_open
    is_blocked = bill.author in network_of(peer, peer.id).blocks
    return Card(
        bill=bill,
        own=own,
        note="" if is_blocked else (own or bill.shares[0]).note,
        act=_act(peer, bill.account) if is_open else "",
        doubt=_doubt(peer, own) if own and is_open else "",
        hindrance=bill.account.hindrance(own, peer.id) if own else None,
    )


def waiting_cards(peer: Peer, circle: MsgId | None = None) -> list[Card | Repayment]:
    """Return the oldest bills and repayments that wait for the owner, or those of a circle."""
    found = [
        (entry, account)
        for account in accounts.accounts_of(peer)
        if circle in (None, account.circle)
        for entry in (*queries.waiting_shares(peer, account), *_repayments(peer, account))
    ]
    found.sort(key=lambda each: each[0].at_ms)
    cards = (
        read_card(peer, entry.id, account)
        if entry.bill
        else Repayment(account, entry, _doubt(peer, entry))
        for entry, account in found[:WAITING_MAX]
    )
    return [*filter(None, cards)]


def _repayments(peer: Peer, account: Account) -> list[Entry]:
    """Return the repayments that the owner can confirm. The account's page explains any other."""
    asked = accounts.to_confirm(peer, account) if peer.id in account.traders else []
    return [each for each in asked if each.is_repayment and not account.hindrance(each, peer.id)]


def _outcome(account: Account, entry: Entry, words: Words) -> str:
    after = account.balances.get(entry.payer, ZERO) - entry.amount
    return describe_balance(account.amount(after), words, is_confirmed=False)


def _doubt(peer: Peer, entry: Entry) -> str:
    advice = accounts.advice_for(peer, [entry]).get(entry.id)
    return ADVICE[advice.kind] if advice else ""


def _act(peer: Peer, account: Account) -> str:
    if peer.id in account.traders:
        return "agree"
    can_join = peer.id in account.people and peer.id not in account.to_carry.values()
    return "join" if can_join else "account"
