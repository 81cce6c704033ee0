"""The requests and results of ``market.expenses.*``, which ``service.py`` carries out.

In a private circle, one member pays a *bill*, and others owe that *payer* their *shares*. A
repayment (``payment``) and a forgiven debt (``waiver``) are bills too, with the debtor as payer and
the creditor as the only share. A bill is changed by publishing another *version*: the payer's
highest counts, or else anybody's highest. A share does not count while somebody objects to it, or
while it *waits*, because the Lichen of its person or of the payer is too old to show expenses.

The *owner* is this peer's user. A *leaver* has left the circle and might not see new bills, so
Lichen refuses a version that raises their debt. The *plan* is the set of payments that brings all
balances to zero.

In a request, ``bill`` is the id of any message about the bill, or a prefix of that id. Amounts in
results are exact decimals in the currency ``unit``. Results are ``Hidden``, which keeps their
fields out of logs and tracebacks. The docstrings below are published in the API reference.
"""

from collections.abc import Mapping, Sequence
from decimal import Decimal
from typing import Literal

from lichen.apps.market.accounts.api import ExactAmount
from lichen.apps.market.accounts.rules import Gap
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import Request

LISTED_MAX = 1000
"""The most bills that one request lists."""
GZIP_CHARACTERS_MAX = 1_000_000
"""The longest ``ImportBills.gzip`` that fits into one call over the local socket."""


class BillShare(Hidden, frozen=True):
    """One person's part of a bill. It is negative in a refund."""

    person: FeedId
    amount: Decimal
    state: Literal["own", "counted", "waiting", "disputed"]
    """``own`` is the payer's, which nobody owes. Only a ``counted`` share changes balances.

    It is ``waiting`` until the Lichen of both people can show expenses, and ``disputed`` while an
    objection holds.
    """


class BillSummary(Hidden, frozen=True, kw_only=True, rename="camel"):
    """A bill, repayment or waiver, as the version that counts describes it."""

    key: MsgId | None
    """The id of the message that entered the bill; None in a dry run of a new bill."""
    circle: MsgId
    id: str
    """With the payer for whom the bill was entered, it identifies the bill."""
    version: int
    author: FeedId
    """Who wrote the version."""
    kind: Literal["bill", "payment", "waiver"]
    payer: FeedId
    payee: FeedId | None
    """Who received a payment, or forgave a debt; None for a bill."""
    unit: str
    total: Decimal
    """Negative for a refund, and zero once the bill is deleted."""
    date: str
    note: str
    change: Decimal
    """What the bill adds to the owner's balance. Below zero, the owner owes more."""
    waiting_change: Decimal
    """What the waiting shares will add to the owner's balance."""
    is_disputed: bool
    """An objection keeps at least one share from counting."""
    charged_leavers: Sequence[FeedId]
    """Whose balance the bill has lowered after they left, when they could no longer object."""


class BillVersion(Hidden, frozen=True, kw_only=True, rename="camel"):
    """One version in the history of a bill."""

    key: MsgId
    author: FeedId
    at_ms: float
    version: int
    payer: FeedId
    unit: str
    total: Decimal
    date: str
    note: str
    shares: Mapping[FeedId, Decimal]
    state: Literal["current", "earlier", "lost"]
    """``lost``: the version that counts was written without it, as when two edit while apart."""


class BillObjection(Hidden, frozen=True, kw_only=True, rename="camel"):
    """An objection that is in force."""

    key: MsgId
    author: FeedId
    person: FeedId
    """The author, or the leaver for whom they object. If it is the payer, no share counts."""
    at_ms: float
    note: str


class BillDetails(BillSummary, frozen=True, kw_only=True, rename="camel"):
    """A bill with its shares, history and objections."""

    shares: Sequence[BillShare]
    history: Sequence[BillVersion]
    """The oldest first."""
    objections: Sequence[BillObjection]
    is_repeated: bool = False
    """The request had been carried out before, so nothing was published."""
    duplicate_of: MsgId | None = None
    """In a dry run: the bill because of which the request needs ``allowDuplicate``."""
    due: Decimal | None = None
    """In a dry run of a new payment: the most that can be paid without overpaying. Else None."""


class Payment(Hidden, frozen=True):
    """A payment that the plan proposes."""

    payer: FeedId
    payee: FeedId
    amount: Decimal
    id: str
    """Pass it to ``market.expenses.pay``, so that a repeated request enters nothing."""


class CurrencyPlan(Hidden, frozen=True):
    """The balances in one currency, and the payments that bring them to zero."""

    unit: str
    balances: Mapping[FeedId, Decimal]
    """What each person who is not even gets back, or below zero owes."""
    payments: Sequence[Payment]


class Settlement(Hidden, frozen=True, kw_only=True):
    """Who pays whom in a circle."""

    circle: MsgId
    currencies: Sequence[CurrencyPlan]
    leavers: Sequence[FeedId]
    """Who has left the circle with a balance other than zero."""
    awaited: Sequence[FeedId]
    """The people who must update Lichen before all shares count."""
    gaps: Sequence[Gap]
    """Why balances may differ: a ``block``, or the owner lacks the ``key`` or ``left`` the chat."""


class ListBills(Request[list[BillSummary]]):
    """List a private circle's bills, repayments and waivers, the newest date first."""

    METHOD = "market.expenses.list"
    IS_PRIVATE = True
    circle: str
    """The id, id prefix or name of a private circle."""
    limit: int = 100
    """At most 1,000."""
    offset: int = 0
    """How many newer ones to skip."""


class GetBill(Request[BillDetails]):
    """Return a bill, also a deleted one, with its shares, history and objections."""

    METHOD = "market.expenses.get"
    IS_PRIVATE = True
    bill: str


class GetSettlement(Request[Settlement]):
    """Return a private circle's balances, and who pays whom.

    Making one of these payments, or a part of one, changes no other.
    """

    METHOD = "market.expenses.settle"
    IS_PRIVATE = True
    circle: str


class CreateBill(Request[BillDetails], forbid_unknown_fields=True):
    """Enter a bill in a private circle. It counts at once.

    Give at most one of ``people``, ``weights`` and ``amounts``. Without any, all members share
    equally. A bill for somebody who has left is refused.
    """

    METHOD = "market.expenses.create"
    IS_PRIVATE = True
    circle: str
    amount: str | ExactAmount
    """The total, or below zero a refund.

    A bare number is in the currency of the owner's latest bill, or else of most bills.
    """
    note: str = ""
    """What it was for, in up to 100 characters."""
    payer: FeedId | None = None
    """By default the owner. The payer need not have a share."""
    date: str = ""
    """Such as ``2031-05-17`` or ``yesterday``; by default today."""
    people: Sequence[FeedId] = ()
    """Who shares it equally."""
    weights: Mapping[FeedId, int] = {}
    """Each person's number of shares, such as 2 for a couple."""
    amounts: Mapping[FeedId, str] = {}
    """Each person's exact amount. They must add up to the total."""
    id: str = ""
    """Up to 32 letters, digits, ``-`` and ``_``. Repeating a request with it enters nothing."""
    allow_duplicate: bool = False
    """Enter it even if another bill has the same payer, total and date."""
    language: str = "en"
    """The language in which amounts are typed, and of the post in the chat."""
    dry_run: bool = False
    """Publish nothing, and return the bill as it would be."""


class EditBill(Request[BillDetails], forbid_unknown_fields=True):
    """Change a bill, or bring back a deleted one. What is not given stays.

    Once the payer has written a version, only the payer can. A repayment keeps its people and its
    amount.
    """

    METHOD = "market.expenses.edit"
    IS_PRIVATE = True
    bill: str
    amount: str | ExactAmount = ""
    note: str | None = None
    payer: FeedId | None = None
    date: str = ""
    people: Sequence[FeedId] = ()
    weights: Mapping[FeedId, int] = {}
    amounts: Mapping[FeedId, str] = {}
    version: int | None = None
    """The version that the change is meant for. If another counts by now, it is refused."""
    language: str = "en"
    dry_run: bool = False


class RemoveBill(Request[BillDetails], forbid_unknown_fields=True):
    """Delete a bill, repayment or waiver. Once the payer has written a version, only they can."""

    METHOD = "market.expenses.remove"
    IS_PRIVATE = True
    bill: str
    version: int | None = None
    """The version that is meant. If another counts by now, the request is refused."""


class DisputeBill(Request[BillDetails], forbid_unknown_fields=True):
    """Object to the owner's share of a bill, which the payer then bears.

    If the payer objects, no share counts. An objection outlasts edits, until it is taken back.
    """

    METHOD = "market.expenses.dispute"
    IS_PRIVATE = True
    bill: str
    note: str = ""
    """Why, in up to 100 characters."""
    leaver: FeedId | None = None
    """Object to the share of somebody who has left, instead of the owner's."""
    take_back: bool = False


class PayBack(Request[BillDetails], forbid_unknown_fields=True):
    """Enter a repayment, or forgive a debt. One of the two people enters it, and it counts at once.

    If both enter the same payment while they are apart, it counts once.
    """

    METHOD = "market.expenses.pay"
    IS_PRIVATE = True
    circle: str
    payer: FeedId | None = None
    """Who has paid, or whose debt is forgiven; by default the owner."""
    payee: FeedId | None = None
    """Who has received the money, or forgives; by default the owner."""
    amount: str | ExactAmount = ""
    """By default what the plan proposes for the two, if that is in one currency."""
    forgive: bool = False
    """No money was paid. Only the payee can forgive."""
    date: str = ""
    note: str = ""
    id: str = ""
    """The id of a proposed payment or of a dry run. Repeating a request with it enters nothing."""
    allow_duplicate: bool = False
    """Enter it even if an equal payment is dated within a week."""
    language: str = "en"
    dry_run: bool = False


class Person(Hidden, frozen=True, kw_only=True, rename="camel"):
    """A past or present member."""

    id: FeedId
    name: str
    """What they are called in the circle, or else the start of their id."""
    has_left: bool
    earlier_keys: Sequence[FeedId]
    is_updated: bool
    """The person's Lichen has said that it can show expenses. Until then, their shares wait."""


class CirclePeople(Hidden, frozen=True, kw_only=True):
    """The people of a circle's expenses."""

    circle: MsgId
    owner: FeedId
    """The owner's id or, if the steward has replaced that key, the id of its successor."""
    people: Sequence[Person]
    may_write: bool
    """Whether the owner can change the expenses. After a removal for good, they cannot."""


class ListPeople(Request[CirclePeople]):
    """Return everybody whom a private circle's bills can name, also those who have left."""

    METHOD = "market.expenses.people"
    IS_PRIVATE = True
    circle: str = ""
    """By default the owner's only private circle."""
    prefer_bills: bool = False
    """If the owner is in several, the default is the only one that has bills."""


class ImportColumn(Hidden, frozen=True):
    """A person's column in an imported file."""

    name: str
    person: FeedId | None
    """The member whom the column stands for; None if that is not known."""
    totals: Mapping[str, Decimal]
    """The column's balance according to the file, by currency."""


ImportState = Literal["new", "known", "duplicate"]
ImportDifference = Literal["shares", "payer", "deleted"]


class ImportRow(Hidden, frozen=True, kw_only=True, rename="camel"):
    """What one payer paid in one row of an imported file."""

    line: int
    state: ImportState
    """Only a ``new`` one is entered. A ``known`` one was imported before, whatever became of it."""
    kind: Literal["bill", "payment", "waiver"]
    payer: FeedId
    unit: str
    total: Decimal
    date: str
    note: str
    duplicate_of: MsgId | None
    """The bill that the row looks like, such as one that was typed in; otherwise None."""
    imported_as: MsgId | None = None
    """For a ``known`` row, the bill that an earlier import made of it."""
    difference: ImportDifference | None = None
    """How that bill differs from the row; None if it gives everybody the same share."""


class ImportReport(Hidden, frozen=True, kw_only=True, rename="camel"):
    """What an import has entered, or in a dry run would enter.

    While a column lacks its person, a dry run has only ``circle`` and ``columns``.
    """

    circle: MsgId
    columns: Sequence[ImportColumn]
    """Without those that are zero in every row."""
    counts: Mapping[ImportState, int] = {}
    """How many ``rows`` have each state, including those that are not listed."""
    rows: Sequence[ImportRow] = ()
    """The first 1,000 of each state and difference."""
    unshared_lines: Sequence[int] = ()
    """The lines of the first 1,000 rows that change nobody's balance. They make no bills."""
    balances: Mapping[str, Mapping[FeedId, Decimal]] = {}
    """The circle's balances after the import, by currency. Zeros are left out."""
    awaited: Sequence[FeedId] = ()
    """The people who must update Lichen before all shares count, after the import."""


class ImportBills(Request[ImportReport], forbid_unknown_fields=True):
    """Enter the bills of Splitwise's CSV export in a private circle: all that are new, or none.

    The bills must give the file's totals. What any member has imported before is skipped. A row
    that looks like another bill of the circle needs ``skipDuplicates`` or ``allowDuplicate``.
    """

    METHOD = "market.expenses.import"
    IS_PRIVATE = True
    circle: str
    text: str = ""
    """The content of the file."""
    gzip: str = ""
    """Instead of ``text``: the file, with gzip and in base64. A request can have about 1 MB."""
    people: Mapping[str, FeedId] = {}
    """The member for each column, by its title. Other columns are matched to members by name."""
    skip_duplicates: bool = False
    """Leave out the rows that look like other bills, and enter the rest."""
    allow_duplicate: bool = False
    """Enter every row that looks like another bill."""
    allowed_lines: Sequence[int] = ()
    """Enter the rows in these lines even if they look like other bills."""
    language: str = "en"
    dry_run: bool = False
