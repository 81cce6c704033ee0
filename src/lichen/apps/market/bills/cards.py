"""The cards of bills and repayments: what the chat, Home, Activity and a bill's page show.

A *bill* is a set of entries in an account, one *share* for each person, written by whoever paid. A
*repayment* is an entry in which a debtor says that they have paid back. Either counts once the
other person confirms it, which a card lets the *owner* (this peer's user) do with one tap.

``templates/bills/parts.html`` draws the cards, and calls their methods. They derive from
``Hidden``, which keeps their private text out of logs. Call the functions in a thread.
"""

from collections import Counter
from decimal import Decimal

from lichen.apps.market.accounts import queries as accounts
from lichen.apps.market.accounts.rules import ZERO, Account, Entry, Hindrance
from lichen.apps.market.accounts.wording import (
    ADVICE,
    describe_balance,
    describe_hindrance,
    describe_open_shares,
)
from lichen.apps.market.amounts import format_amount, in_hours, typed
from lichen.apps.market.bills import queries
from lichen.apps.market.bills.rules import Bill
from lichen.feed.boxes.hidden import Hidden
from lichen.sdk import FeedId, MsgId, Peer, Words, network_of
from lichen.words import N_many, Phrase

WAITING_MAX = 5
"""The most cards on Home and on a circle's page. Answering one makes room for the next."""


class Card(Hidden, frozen=True):
    """A bill from the owner's point of view."""

    bill: Bill
    own: Entry | None
    """The owner's share; None if the owner has paid the bill, or has no share in it.

    Agree confirms this entry, so the card shows its own amount and note. The figures in ``bill``
    are only the author's word.
    """
    note: str
    """Empty if the owner blocks the author."""
    act: str
    """What the card offers; empty unless the owner has a share that can still be answered.

    ``agree`` confirms the share. ``join`` also agrees to the account. ``account`` links to the
    account's page, if the owner cannot join with one tap.
    """
    doubt: str
    """A warning that the owner's share may duplicate an entry of theirs; otherwise empty."""
    hindrance: Hindrance | None
    """The change of members or keys that keeps the owner's share from being confirmed."""
    corrected: dict[MsgId, Decimal]
    """The present amounts of the shares that were corrected."""

    @property
    def account(self) -> Account:
        """Return the account that has the bill."""
        return self.bill.account

    @property
    def author(self) -> FeedId:
        """Return who has paid."""
        return self.bill.author

    @property
    def rest(self) -> Decimal:
        """Return the part of the total that the author asks of nobody."""
        asked = (self.now(share) for share in self.bill.shares if share.state != "withdrawn")
        return self.bill.terms.total - sum(asked, ZERO)

    @property
    def is_total_outdated(self) -> bool:
        """Return whether every share is corrected, which is how a wrong total is put right.

        The total itself cannot be corrected, so ``rest`` then means nothing.
        """
        asked = [share.id for share in self.bill.shares if share.state != "withdrawn"]
        return bool(asked) and all(share_id in self.corrected for share_id in asked)

    def now(self, share: Entry) -> Decimal:
        """Return the amount of a share after its confirmed corrections."""
        return self.corrected.get(share.id, share.amount)

    def why_not(self, name: str) -> Phrase:
        """Return the explanation of ``hindrance``, given the name of the person it is about."""
        assert self.hindrance is not None, "only a hindrance has a text"
        return describe_hindrance(self.hindrance, name)

    def amount(self, value: Decimal, words: Words) -> str:
        """Return a value in the unit of the account, for display."""
        return format_amount(self.bill.account.amount(value), words)

    def typed_limit(self, words: Words) -> str:
        """Return the account's limit as the text that a ``join`` form sends back.

        So the owner agrees to the limit that the card has shown.
        """
        account = self.bill.account
        return typed(in_hours(account.amount(account.lowest_limit)), words.language)

    def outcome(self, words: Words) -> str:
        """Return what the owner's balance is after agreeing."""
        assert self.own is not None, "only a share can be agreed to"
        return _describe_outcome(self.account, self.own, words)

    def progress(self, words: Words) -> str:
        """Return a line on how many shares are open, confirmed, withdrawn, corrected or unsent."""
        bill = self.bill
        if bill.is_withdrawn:
            return words.gettext("withdrawn")
        state_counts = Counter(share.state for share in bill.shares)
        if bill.open_shares:
            parts = [describe_open_shares(len(bill.open_shares), state_counts["disputed"], words)]
        # "All shares are confirmed" is said only if it is certain that nobody was left out.
        elif state_counts["withdrawn"] or not bill.has_all_shares:
            confirmed = N_many("{n} has confirmed", "{n} have confirmed", state_counts["confirmed"])
            parts = [words.translate(confirmed)]
        else:
            parts = [words.gettext("All shares are confirmed")]
        if n := state_counts["withdrawn"]:
            parts.append(
                words.translate(N_many("{n} share is withdrawn", "{n} shares are withdrawn", n))
            )
        if n := len(self.corrected):
            parts.append(
                words.translate(N_many("{n} share is corrected", "{n} shares are corrected", n))
            )
        if bill.lacks_shares:
            parts.append(words.gettext("Not every share was sent"))
        return " · ".join(parts)


class Repayment(Hidden, frozen=True):
    """Somebody's word that they have paid the owner back."""

    account: Account
    entry: Entry
    doubt: str
    """A warning that the owner may have entered the repayment too; otherwise empty."""

    @property
    def author(self) -> FeedId:
        """Return who has paid."""
        return self.entry.author

    def amount(self, value: Decimal, words: Words) -> str:
        """Return a value in the unit of the account, for display."""
        return format_amount(self.account.amount(value), words)

    def outcome(self, words: Words) -> str:
        """Return what the owner's balance is after confirming."""
        return _describe_outcome(self.account, self.entry, words)


def read_card(peer: Peer, share_id: MsgId, account: Account | None = None) -> Card | None:
    """Return the card of the bill that a share belongs to; None for any other entry.

    A caller that has the ``account`` already can pass it, to save reading it again.
    """
    bill = queries.read_bill(peer, share_id, account)
    if bill is None:
        return None
    own = bill.share_of(peer.id)
    is_open = own is not None and own.is_open
    is_blocked = bill.author in network_of(peer, peer.id).blocks
    return Card(
        bill=bill,
        own=own,
        note="" if is_blocked else (own or bill.shares[0]).note,
        act=_button_for(peer, bill.account) if is_open else "",
        doubt=_duplicate_warning(peer, own) if own and is_open else "",
        hindrance=bill.account.hindrance(own, peer.id) if own else None,
        corrected=queries.corrected_shares(peer, bill),
    )


def waiting_cards(peer: Peer, circle: MsgId | None = None) -> list[Card | Repayment]:
    """Return the oldest bills and repayments that wait for the owner, or those of a circle."""
    waiting = [
        (entry, account)
        for account in accounts.accounts_of(peer)
        if circle in (None, account.circle)
        for entry in (*queries.waiting_shares(peer, account), *_repayments(peer, account))
    ]
    waiting.sort(key=lambda pair: pair[0].at_ms)
    cards: list[Card | Repayment] = []
    for entry, account in waiting[:WAITING_MAX]:
        if entry.is_repayment:
            cards.append(Repayment(account, entry, _duplicate_warning(peer, entry)))
        elif card := read_card(peer, entry.id, account):
            cards.append(card)
    return cards


def _repayments(peer: Peer, account: Account) -> list[Entry]:
    """Return the repayments that the owner can confirm. The account's page explains any other."""
    asked = accounts.to_confirm(peer, account) if peer.id in account.traders else []
    return [
        entry for entry in asked if entry.is_repayment and not account.hindrance(entry, peer.id)
    ]


def _describe_outcome(account: Account, entry: Entry, words: Words) -> str:
    """Return the sentence about the balance after confirming. The owner is the entry's payer."""
    after = account.balances.get(entry.payer, ZERO) - entry.amount
    return describe_balance(account.amount(after), words, is_confirmed=False)


def _duplicate_warning(peer: Peer, entry: Entry) -> str:
    advice = accounts.advice_for(peer, [entry]).get(entry.id)
    return ADVICE[advice.kind] if advice else ""


def _button_for(peer: Peer, account: Account) -> str:
    """Return ``Card.act`` for an owner who has an open share."""
    if peer.id in account.traders:
        return "agree"
    # Agreeing would take over the balance of an earlier key. That is a decision of its own, made on
    # the account's page, which shows the figure.
    can_join = peer.id in account.people and peer.id not in account.to_carry.values()
    return "join" if can_join else "account"
