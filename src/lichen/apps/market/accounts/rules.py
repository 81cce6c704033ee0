"""Accounts and entries as values, and what may be signed. Everything here is pure.

The books hold all that two people have signed. A limit decides only what a peer signs: feeds share
no clock, so nobody could tell afterwards which entry was the one too many.
"""

from collections.abc import Collection
from decimal import Decimal

from msgspec import Struct

from lichen.apps.market.amounts import Amount
from lichen.feed.message import FeedId, MsgId

STATES = ("claimed", "disputed", "withdrawn", "confirmed")
"""Of all that was said about an entry, the last in this order counts. Tables keep the index."""
ZERO = Decimal(0)


class Account(Struct, frozen=True, rename="camel"):
    """An account of two neighbours, a circle or a group."""

    id: MsgId
    book: str
    """What stands for it in the tables."""
    author: FeedId
    name: str
    unit: str
    group: str | None
    people: tuple[FeedId, ...]
    """Who may take part."""
    limits: dict[FeedId, Decimal | None]
    """What each who has answered agrees to; None for who has declined or left."""
    limit: Decimal | None
    """How far a balance may go below zero; None until two take part."""
    balances: dict[FeedId, Decimal]
    """From confirmed entries. Their sum is zero."""
    typed_unit: str = ""
    """The unit of a number that is typed alone: hours, in minutes that were proposed as hours."""

    def has(self, feed: FeedId) -> bool:
        """Tell whether somebody takes part."""
        return self.limits.get(feed) is not None

    def is_settling(self, feed: FeedId) -> bool:
        """Tell whether somebody takes no part, but has a balance."""
        return not self.has(feed) and bool(self.balances.get(feed))

    @property
    def traders(self) -> list[FeedId]:
        """Return who can pay or be paid."""
        return [feed for feed in self.balances if self.has(feed) or self.is_settling(feed)]

    @property
    def everybody(self) -> list[FeedId]:
        """Return who may take part, and former members who have a balance."""
        return [feed for feed in self.balances if feed in self.people or self.is_settling(feed)]

    def amount(self, value: Decimal) -> Amount:
        """Return a number with the unit of the account."""
        return Amount(value, self.unit)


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
    """As its author says. It orders the statement and decides nothing."""
    state: str
    corrects: MsgId | None
    deal: MsgId | None
    reason: str
    """Why it is disputed."""

    def change_for(self, feed: FeedId) -> Decimal:
        """Return what it adds to somebody's balance once it is confirmed."""
        return {self.payee: self.amount, self.payer: -self.amount}.get(feed, ZERO)

    @property
    def is_open(self) -> bool:
        """Tell whether it can still be confirmed or withdrawn."""
        return self.state in {"claimed", "disputed"}


class Advice(Struct, frozen=True):
    """What speaks against an entry; ``rivals.py`` has the kinds."""

    kind: str
    other: MsgId
    """The entry that is the cause."""
    amount: Decimal | None = None
    """What a suspected double that is confirmed should be corrected to."""

    @property
    def forbids(self) -> bool:
        """Tell whether the entry must not be confirmed."""
        return self.kind != "double"


class Gap(Struct, frozen=True):
    """Why members may see different balances, or miss each other; ``gaps.py`` has the kinds."""

    kind: str
    person: FeedId
    other: FeedId | None = None


class Statement(Struct, frozen=True):
    """A page of an account, newest first."""

    account: Account
    entries: list[Entry]
    balances: dict[MsgId, Decimal]
    """The owner's balance after each entry that changed it."""
    waiting: list[Entry]
    """Entries of any page that wait for the owner's answer, and the owner's open claims."""
    older: MsgId | None
    """The entry after which the next page begins."""
    advice: dict[MsgId, Advice] = {}
    gaps: list[Gap] = []


def agreed_limit(limits: Collection[Decimal | None]) -> Decimal | None:
    """Return the highest limit that all who take part agree to; None for fewer than two."""
    stated = [limit for limit in limits if limit is not None]
    return min(stated) if len(stated) > 1 else None


def is_within_limit(balance: Decimal, reserved: Decimal, amount: Decimal, limit: Decimal) -> bool:
    """Tell whether a payer can pay an amount besides what the signer's open claims reserve."""
    return balance - reserved - amount >= -limit


def settles(balance: Decimal, change: Decimal) -> bool:
    """Tell whether a change brings a balance nearer to zero, and not beyond."""
    return balance * change < 0 and abs(change) <= abs(balance)


def corrected_amount(first: Entry, corrections: Collection[Entry]) -> Decimal:
    """Return what an entry comes to with its confirmed corrections."""
    changes = (each.change_for(first.payee) for each in corrections if each.state == "confirmed")
    return sum(changes, first.amount)
