"""Accounts and entries as values, and pure rules for what may be signed.

An *account* counts mutual credit, and holds no money. An *entry* is a payment that one of its two
people claims, and that the other confirms or disputes. Its *payer* is whoever got something, so the
payer's balance goes down and the *payee's* goes up. Each participant names a *limit*, the most that
anybody may owe, and the lowest applies.

Every entry that both people signed counts. Limits and membership restrict only what a peer signs:
feeds share no clock, so nobody could determine afterwards which entry exceeded a limit, or came
after a removal.

In the account of a circle, the members are those in the *minutes*, the steward's record. The
steward can *replace* a member's key with a new one, which *carries* the old balance once it agrees
to the account. The *owner* is the person whose key this peer holds.

``queries.py`` builds these values, ``actions.py`` applies the rules before signing, and pages and
methods return the structs, so their fields are keys of JSON.
"""

from collections import Counter
from collections.abc import Collection, Iterable, Mapping
from decimal import Decimal
from typing import Literal

from msgspec import Struct, field

from lichen.apps.market.amounts import Amount
from lichen.apps.market.units import is_money
from lichen.feed.circles import Circle
from lichen.feed.message import FeedId, MsgId

STATES = ("claimed", "disputed", "withdrawn", "confirmed")
"""If several states apply to an entry, the last in this order wins. Tables store the index."""
ZERO = Decimal(0)
CreditState = Literal["carried", "waiting", "stranded"]


class Account(Struct, frozen=True, rename="camel"):
    """An account shared by two to seven people, by a private group, or by a circle in one."""

    id: MsgId
    book: str
    """The account's key in the tables of ``view.py``."""
    author: FeedId
    name: str
    unit: str
    group: str | None
    """The private group that reads the account; None if it is among a fixed set of people."""
    people: tuple[FeedId, ...]
    """Who may take part."""
    limits: dict[FeedId, Decimal | None]
    """The limit of each person who has answered the proposal of the account.

    None if they declined or left, or are not among ``people``.
    """
    limit: Decimal | None
    """How far a balance may go below zero; None until two take part."""
    balances: dict[FeedId, Decimal]
    """The balances from confirmed entries. They sum to zero."""
    typed_unit: str = ""
    """The unit of a bare number: ``h`` if the account was proposed in hours but counts minutes."""
    circle: MsgId | None = None
    """The private circle whose current members may take part."""
    lacks_minutes: bool = False
    """The minutes of ``circle`` are not here, or fail to show that the account belongs to it.

    It belongs there if it is in the circle's group, and its author is or was a member. Until that
    is known, nobody may take part.
    """
    is_request: bool = False
    """An unknown person proposes it, and the owner has neither answered nor written to them."""
    carried: dict[FeedId, FeedId] = {}
    """Each replaced key whose balance was taken over, with the key that has it.

    The balances of these old keys are zero.
    """
    to_carry: dict[FeedId, FeedId] = {}
    """Each replaced key that still has a balance, with the newest key, which has yet to agree."""
    replaced: dict[FeedId, FeedId] = {}
    """All keys that were replaced in ``circle``, each with the person's newest key."""
    title: str = ""
    """The name to show. If ``name`` is that of ``circle``, the unit is added to it.

    That tells the circle's accounts apart.
    """
    keyless: tuple[FeedId, ...] = ()
    """Who cannot read the owner's new entries, since the circle has a key that they are not given.

    They can still write entries, which the owner can confirm.
    """

    @property
    def counts_money(self) -> bool:
        """Return whether the unit is money or credit.

        Texts then say "pay", and otherwise "give".
        """
        return is_money(self.unit)

    def holder_of(self, feed: FeedId) -> FeedId:
        """Return the key to whose balance the entries of a key are added."""
        return self.carried.get(feed, feed)

    def keys_of(self, feed: FeedId) -> list[FeedId]:
        """Return the keys whose entries make up somebody's balance."""
        keys = (feed, *self.carried)
        return [key for key in keys if self.holder_of(key) == feed]

    def change_by(self, entry: Entry, feed: FeedId) -> Decimal:
        """Return what an entry adds to somebody's balance, also through their earlier keys."""
        return sum(map(entry.change_for, self.keys_of(feed)), ZERO)

    def total_of(self, keys: Iterable[FeedId]) -> Decimal:
        """Return the sum of the balances of some keys."""
        return sum((self.balances.get(key, ZERO) for key in keys), ZERO)

    def balance_to_take_over(self, feed: FeedId) -> Decimal:
        """Return the balance of earlier keys that somebody can take over by agreeing now."""
        if feed not in self.people:
            return ZERO
        return self.total_of(old for old, new in self.to_carry.items() if new == feed)

    def gaps_to_show(self, gaps: Iterable[Gap]) -> list[Gap]:
        """Return the gaps, without the absence of an old key whose balance can be taken over."""
        return [
            gap
            for gap in gaps
            if not (gap.is_absence and self.to_carry.get(gap.person) in self.people)
        ]

    def hindrance(self, entry: Entry, viewer: FeedId) -> Hindrance | None:
        """Return why a change of members or keys keeps an open entry from being confirmed.

        None if nothing does. ``viewer`` is the owner. Without the minutes nobody is known to have
        left, so there is no hindrance.
        """
        if not entry.is_open or self.lacks_minutes:
            return None
        parties = (entry.payer, entry.payee)
        outsiders = [feed for feed in parties if self.circle and feed not in self.people]
        for feed in outsiders:
            # Somebody outside the circle may only bring their balance nearer to zero.
            may_settle = settles(self.balances.get(feed, ZERO), entry.change_for(feed))
            # A replaced key may be lost. It counts as able to sign only if it has signed this
            # entry, or is the viewer's own.
            can_sign = feed in (entry.author, viewer)
            if feed in self.replaced and not (may_settle and can_sign):
                return Hindrance("author replaced" if feed == entry.author else "replaced", feed)
            if not may_settle:
                return Hindrance("left", feed)
        asked = entry.payee if entry.author == entry.payer else entry.payer
        return Hindrance("keyless", asked) if asked in self.keyless else None

    def can_ask(self, feed: FeedId) -> bool:
        """Return whether a new entry of the owner can reach somebody, who has to confirm it."""
        return feed not in self.keyless

    @property
    def present(self) -> list[FeedId]:
        """Return those of ``people`` who can read the owner's new entries.

        An entry between two of them has no ``hindrance``.
        """
        return [*filter(self.can_ask, self.people)]

    def has(self, feed: FeedId) -> bool:
        """Return whether a person takes part: they are among ``people``, and have named a limit."""
        return self.limits.get(feed) is not None

    def has_yet_to_answer(self, feed: FeedId) -> bool:
        """Return whether a person may take part, and has neither agreed nor declined."""
        return feed in self.people and feed not in self.limits

    @property
    def lowest_limit(self) -> Decimal:
        """Return the limit that applies to the next entry, even if only one person takes part."""
        return min((limit for limit in self.limits.values() if limit is not None), default=ZERO)

    def is_settling(self, feed: FeedId) -> bool:
        """Return whether a person has a balance without taking part."""
        return not self.has(feed) and bool(self.balances.get(feed))

    @property
    def traders(self) -> list[FeedId]:
        """Return who can pay or be paid: the participants, and others with a balance to settle."""
        return [feed for feed in self.balances if self.has(feed) or self.is_settling(feed)]

    @property
    def everybody(self) -> list[FeedId]:
        """Return the people who may take part, and former members with a balance."""
        return [feed for feed in self.balances if feed in self.people or self.is_settling(feed)]

    def amount(self, value: Decimal) -> Amount:
        """Return a value as an amount in the account's unit."""
        return Amount(value, self.unit)


class BillTerms(Struct, frozen=True):
    """The bill of which an entry is a share, according to the entry's author."""

    id: str
    """Chosen by the author, and unique only among their bills."""
    total: Decimal
    shares: int
    """Among how many people it is split, which may include the author."""


class Entry(Struct, frozen=True, rename="camel"):
    """A payment that its payer or its payee has claimed."""

    id: MsgId
    account: MsgId
    unit: str
    author: FeedId
    payer: FeedId
    payee: FeedId
    amount: Decimal
    note: str
    at_ms: int
    """The time that its author claims. It only orders the statement."""
    state: str
    """One of ``STATES``. A disputed entry can still be confirmed."""
    corrects: MsgId | None
    """For a correction: the first entry of the payment. ``amount`` is then the difference."""
    deal: MsgId | None
    """The deal whose price it pays."""
    reason: str
    """Why it is disputed."""
    old_total: Decimal | None
    """For a correction: the amount of the payment before it, according to its author."""
    new_total: Decimal | None
    """The amount after it. The corrections of older versions have neither."""
    bill: BillTerms | None = None
    """The bill of which it is a share. Its payee has paid that bill."""
    is_repayment: bool = False
    """The author, who is the payee, says that they have paid a debt back to the payer."""
    is_withdrawn_late: bool = False
    """The author has withdrawn the entry, but the other person has confirmed it, so it counts."""

    def change_for(self, feed: FeedId) -> Decimal:
        """Return what it adds to a person's balance once it is confirmed."""
        return {self.payee: self.amount, self.payer: -self.amount}.get(feed, ZERO)

    @property
    def is_open(self) -> bool:
        """Return whether the entry can still be confirmed or withdrawn."""
        return self.state in {"claimed", "disputed"}


class Advice(Struct, frozen=True):
    """A warning that an entry duplicates another, because two people wrote while out of sync."""

    kind: str
    """One of the following.

    - ``rival``: the other entry is the one to confirm.
    - ``done``: the other entry is confirmed, so this one would count twice.
    - ``void``: neither entry can be confirmed.
    - ``double``: this may be a double payment, which the people have to check.
    """
    other: MsgId
    """The conflicting entry."""
    amount: Decimal | None = None
    """For a confirmed ``double``: the amount to correct it to."""

    @property
    def forbids(self) -> bool:
        """Return whether the entry must not be confirmed."""
        return self.kind != "double"


class Hindrance(Struct, frozen=True):
    """Why an open entry cannot be confirmed."""

    kind: str
    """What is the matter with ``person``, who is its payer or payee.

    ``left``: they are not in the circle. ``keyless``: they cannot read new entries. ``replaced``:
    their key was replaced. ``author replaced``: likewise, and they wrote the entry.
    """
    person: FeedId


class Gap(Struct, frozen=True):
    """A reason why the balances of an account may differ between peers, or stay unsettled."""

    kind: str
    """One of the following.

    - ``block``: ``person`` blocks ``other``, which can stop messages.
    - ``missing``: ``person`` has confirmed an entry that is not stored here.
    - ``unanswered``: ``person`` has not answered a third member's entry.
    - ``left``: ``person`` has left the group with a balance.
    - ``outside``: ``person`` has a balance in a circle's account, but is not in the circle.
    - ``minutes``: no minutes here list ``person``, who opened the account.
    - ``key``: the owner lacks the newest key of the circle.
    """
    person: FeedId
    other: FeedId | None = None

    @property
    def is_absence(self) -> bool:
        """Return whether the gap only says that somebody has left, which makes no balance wrong."""
        return self.kind in {"left", "outside"}


class ReplacedCreditor(Struct, frozen=True, rename="camel"):
    """Somebody who is owed something, and whose key a steward has replaced.

    Only the steward's word shows that both keys are one person's, so an impostor could be paid.
    """

    old: FeedId
    new: FeedId
    old_name: str
    """The old key's own name, although the circle shows it under the new key's. It may be empty."""
    new_name: str
    state: CreditState
    """``carried`` into a newer key's balance; ``waiting`` for ``new`` to agree to the account; or
    ``stranded``, if only ``old`` can confirm a repayment."""


class OpenBill(Struct, frozen=True):
    """A bill with shares that can still be confirmed."""

    share: MsgId
    """The entry of one of them."""
    author: FeedId
    note: str
    total: Decimal
    unconfirmed: int
    disputed: int = 0
    """How many of the unconfirmed shares are disputed."""


class Statement(Struct, frozen=True):
    """A page of an account, newest first."""

    account: Account
    entries: list[Entry]
    balances: dict[MsgId, Decimal]
    """The owner's balance after each entry that changed it."""
    waiting: list[Entry]
    """Entries of any page that wait for the owner's answer, and the owner's open claims."""
    older: MsgId | None
    """The entry after which the next page starts; None on the last page."""
    advice: dict[MsgId, Advice] = {}
    """The conflicts of entries, by the id of the entry."""
    gaps: list[Gap] = []
    bills: list[OpenBill] = []
    """The newest bills that somebody has not confirmed."""
    replaced_creditors: list[ReplacedCreditor] = field(default=[], name="replacedCreditors")
    """Empty unless the owner has something to pay."""
    to_pay: dict[FeedId, Decimal] = field(default={}, name="toPay")
    """Whom the owner should pay back, beyond the repayments that are entered already."""
    to_get: dict[FeedId, Decimal] = field(default={}, name="toGet")
    """Who should pay the owner back, likewise."""

    def to_check(self, owner: FeedId) -> list[Entry]:
        """Return the entries of this page that need attention, although ``waiting`` lacks them.

        These are confirmed duplicates, entries that were withdrawn too late and have no correction,
        and unanswered entries with an earlier key of the owner.
        """
        corrected = {entry.corrects for entry in self.entries if entry.state != "withdrawn"}

        def needs_attention(entry: Entry) -> bool:
            if entry.state == "claimed":
                return owner in map(self.account.replaced.get, (entry.payer, entry.payee))
            if entry.is_withdrawn_late and entry.id not in corrected:
                return True
            return entry.state == "confirmed" and entry.id in self.advice

        return [*filter(needs_attention, self.entries)]

    @property
    def named(self) -> list[FeedId]:
        """Return everybody whose name a page of the statement may need.

        That is more than ``account.balances`` has: somebody who has left may have only open
        entries.
        """
        entries = (*self.entries, *self.waiting)
        people = (feed for entry in entries for feed in (entry.payer, entry.payee))
        authors = (bill.author for bill in self.bills)
        members = (self.account.author, *self.account.balances, *self.to_pay, *self.to_get)
        return [*dict.fromkeys([*members, *people, *authors])]


def is_opened_for(circle: Circle, group: str | None, author: FeedId) -> bool:
    """Return whether an account is in a circle's group, and its author is or was a member."""
    return circle.group == group and any(
        author in minutes_entry.state.members for minutes_entry in circle.minutes
    )


def lookalikes(accounts: Collection[Account]) -> list[Account]:
    """Return the accounts of circles that have the name and unit of another one there.

    They arise when two members who are out of sync each split the first bill.
    """
    counts = Counter((account.circle, account.name, account.unit) for account in accounts)
    of_circles = (account for account in accounts if account.circle)
    return [
        account for account in of_circles if counts[account.circle, account.name, account.unit] > 1
    ]


def carriers(circle: Circle, agreed: Collection[FeedId]) -> dict[FeedId, FeedId]:
    """Return, for each replaced key, the person's newest key that is among ``agreed``.

    ``agreed`` has the keys that have agreed to an account. A replaced key is left out if none of
    its successors has.
    """
    carrier_by_old_key = {}
    for old in circle.replaced:
        key = old
        while key in circle.replaced:
            key = circle.replaced[key]
            if key in agreed:
                carrier_by_old_key[old] = key
    return carrier_by_old_key


def added_up(
    balances: Mapping[FeedId, Decimal], carried: Mapping[FeedId, FeedId]
) -> dict[FeedId, Decimal]:
    """Return the balances with that of each earlier key added to the key that carries it."""
    sums = dict.fromkeys(balances, ZERO)
    for feed, balance in balances.items():
        carrier = carried.get(feed, feed)
        sums[carrier] = sums.get(carrier, ZERO) + balance
    return sums


def agreed_limit(limits: Collection[Decimal | None]) -> Decimal | None:
    """Return the lowest limit of those who take part; None if they are fewer than two."""
    stated = [limit for limit in limits if limit is not None]
    return min(stated) if len(stated) > 1 else None


def is_within_limit(balance: Decimal, reserved: Decimal, amount: Decimal, limit: Decimal) -> bool:
    """Return whether a payer can afford an amount on top of what open entries reserve."""
    return balance - reserved - amount >= -limit


def settles(balance: Decimal, change: Decimal) -> bool:
    """Return whether a change moves a balance towards zero without crossing it."""
    return balance * change < 0 and abs(change) <= abs(balance)


def corrected_amount(first: Entry, corrections: Collection[Entry]) -> Decimal:
    """Return the amount of an entry after its confirmed corrections."""
    changes = (
        correction.change_for(first.payee)
        for correction in corrections
        if correction.state == "confirmed"
    )
    return sum(changes, first.amount)
