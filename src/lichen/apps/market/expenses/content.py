"""The messages of a private circle's expenses: a version of a bill, and an objection to one.

This module converts between their JSON content and structs. ``view.py`` stores the valid ones, and
``bills.py`` says how they count. A bill is entered, edited and deleted by publishing *versions*,
each of which has its whole *terms*. An *objection* keeps a person's share from counting.

A message names people by *tag*, the first 12 characters of a key, so that a bill for 200 people,
the most that a circle can have, fits into one message. A bill is identified by its ``id`` and the
tag of the payer for whom it was entered. That name stays if a version names another payer.

Content is untrusted. An invalid message is ignored whole, so the bill's earlier version stands.
Only an invalid ``note`` or ``kind`` is tolerated. ``docs/reference/messages.md`` has the format.
The structs are ``Hidden``, which keeps their fields out of logs.
"""

import hashlib
import re
from collections.abc import Mapping
from decimal import Decimal
from typing import Literal, NamedTuple, NotRequired, TypedDict, TypeGuard

from lichen.feed.boxes.hidden import Hidden
from lichen.feed.canonical import JsonValue
from lichen.feed.circles import MEMBERS_MAX
from lichen.feed.message import FeedId, MsgId
from lichen.text.pinned import parse_date, pinned_line

BILL = "market/bill"
OBJECTION = "market/bill-objection"
NOTE_CHARACTERS_MAX = 100
DRAFT_KEY = MsgId("~")
"""The id of a message that is not signed yet, as in a dry run. It sorts after every real one."""
NUMBER_LIMIT = 10**12
"""Version numbers and weights lie below this.

A total has at most nine digits and three places, so any exact amount fits as a weight.
"""

_TAG = re.compile(r"[A-Za-z0-9+/]{12}")
_ID = re.compile(r"[A-Za-z0-9_-]{1,32}")
_CURRENCY = re.compile(r"[A-Z]{3}")
_TOTAL = re.compile(r"-?[0-9]{1,9}(\.[0-9]{1,3})?")
_DATE = re.compile(r"[0-9]{4}-[0-9]{2}-[0-9]{2}")

Tag = str
Content = dict[str, JsonValue]
BillKind = Literal["bill", "payment", "waiver"]
"""``payment`` is a repayment, and ``waiver`` a forgiven debt.

Both have the debtor as payer, and the creditor as their only share.
"""
Split = Literal["equally", "shares", "amounts"]
"""What the weights are: all 1, numbers of shares such as 2 for a couple, or amounts in coins."""


class BillName(NamedTuple):
    """What all versions of a bill, and the objections to it, have in common."""

    payer: Tag
    """The payer for whom the bill was entered. ``Terms.paid_by`` can name another."""
    id: str


class Terms(Hidden, frozen=True, kw_only=True):
    """What one version of a bill says."""

    unit: str
    """The currency, such as ``EUR``."""
    total: str
    """A decimal. Zero deletes the bill, and a negative total is a refund.

    Trailing zeros matter, since its last written place is the *coin* in which it is divided:
    "86.00" in cents, and "86" in whole euros.
    """
    date: str
    """The day of the bill, as YYYY-MM-DD."""
    weights: Mapping[Tag, int]
    """The proportions in which people share the total. The message calls them ``shares``."""
    note: str = ""
    kind: BillKind = "bill"
    paid_by: Tag | None = None
    """Who paid; None for the payer in the bill's name."""

    @property
    def value(self) -> Decimal:
        """Return the total as a number. It is negative for a refund."""
        return Decimal(self.total)

    @property
    def recipient(self) -> Tag | None:
        """Return who received a repayment; None for another kind, or if it has several shares."""
        is_repayment = self.kind == "payment" and len(self.weights) == 1
        return next(iter(self.weights)) if is_repayment else None

    @property
    def split(self) -> Split:
        """Return how the bill was split.

        A message does not say, so the weights are the only clue.
        """
        if all(weight == 1 for weight in self.weights.values()):
            return "equally"
        coins = abs(int(self.total.replace(".", "")))
        return "amounts" if sum(self.weights.values()) == coins else "shares"


class Signed(Hidden, frozen=True, kw_only=True):
    """The envelope of a message about a bill."""

    key: MsgId
    """The id of the message."""
    author: FeedId
    sequence: int
    claimed_ms: float
    """The time on the author's clock. No balance depends on it, or on ``received_ms``."""
    received_ms: float
    """When the message arrived at this peer."""
    received_no: int | None = None
    """The message's place in the order of arrival, which no clock affects. None for a draft."""


class Envelope(TypedDict):
    """The fields of ``Signed``, to pass as keyword arguments to ``Version`` or ``Objection``."""

    key: MsgId
    author: FeedId
    sequence: int
    claimed_ms: float
    received_ms: float
    received_no: NotRequired[int]


class Version(Signed, frozen=True, kw_only=True):
    """One version of a bill."""

    name: BillName
    number: int
    """The message's ``version``. ``bills.py`` says which version counts."""
    terms: Terms
    seen: int = 0
    """In the deletion of a repayment: the highest number of the recipient's that it deletes.

    Zero if its author knew of none.
    """

    @property
    def payer(self) -> Tag:
        """Return who paid, according to this version."""
        return self.terms.paid_by or self.name.payer


class Objection(Signed, frozen=True, kw_only=True):
    """An objection to a bill or, without ``objects``, its withdrawal."""

    name: BillName
    objects: bool
    """True objects, and False takes the author's objection back."""
    for_leaver: Tag | None = None
    """Somebody who has left, to whose share the author objects; None for the author's own share."""
    note: str = ""


Message = Version | Objection


def tag_of(feed: FeedId) -> Tag:
    """Return the tag by which messages name a key: the 12 characters after its ``@``."""
    return feed[1:13]


def is_bill_id(value: object) -> TypeGuard[str]:
    """Return whether a value can be the ``id`` of a bill."""
    return _matches(value, _ID)


def derived_id(*parts: object) -> str:
    """Return a bill id that follows from ``parts`` alone.

    Two people who enter the same repayment while apart get the same id, so it counts once. That
    needs every release to derive ids alike.
    """
    return hashlib.sha256("\n".join(map(str, parts)).encode()).hexdigest()[:24]


def encode_message(message: Message) -> Content:
    """Return the content of a version or an objection. The caller adds its circle and readers."""
    name: Content = {"payer": message.name.payer, "id": message.name.id}
    if isinstance(message, Objection):
        content: Content = {"type": OBJECTION, **name, "objects": message.objects}
        optional: Content = {"for": message.for_leaver, "note": message.note}
    else:
        terms = message.terms
        content = {
            "type": BILL,
            **name,
            "version": message.number,
            "unit": terms.unit,
            "total": terms.total,
            "date": terms.date,
            "shares": dict(sorted(terms.weights.items())),
        }
        optional = {
            "note": terms.note,
            "kind": None if terms.kind == "bill" else terms.kind,
            "paidBy": terms.paid_by,
            "seen": message.seen,
        }
    return content | {field: value for field, value in optional.items() if value}


def parse_message(content: Mapping[str, JsonValue], envelope: Envelope) -> Message | None:
    """Return the version or objection that a content holds; None if it is invalid."""
    payer = content.get("payer")
    bill_id = content.get("id")
    if not (_matches(payer, _TAG) and is_bill_id(bill_id)):
        return None
    name = BillName(payer, bill_id)
    if content.get("type") == BILL:
        number = content.get("version")
        terms = parse_terms(content)
        if terms is None or not _is_number(number):
            return None
        seen = content.get("seen")
        if seen is not None and not _is_number(seen):
            return None
        return Version(**envelope, name=name, number=number, terms=terms, seen=seen or 0)

    objects = content.get("objects")
    for_leaver = content.get("for")
    if content.get("type") != OBJECTION or not isinstance(objects, bool):
        return None
    if for_leaver is not None and not _matches(for_leaver, _TAG):
        return None
    return Objection(
        **envelope, name=name, objects=objects, for_leaver=for_leaver, note=_note(content)
    )


def parse_terms(content: Mapping[str, JsonValue]) -> Terms | None:
    """Return what the content of a bill says; None if any of it is invalid."""
    unit = content.get("unit")
    total = content.get("total")
    date = content.get("date")
    if not (_matches(unit, _CURRENCY) and _matches(total, _TOTAL) and _matches(date, _DATE)):
        return None
    shares = content.get("shares")
    if not (parse_date(date) and isinstance(shares, dict) and 0 < len(shares) <= MEMBERS_MAX):
        return None
    weights = {
        tag: weight for tag, weight in shares.items() if _matches(tag, _TAG) and _is_number(weight)
    }
    if len(weights) < len(shares):
        return None
    paid_by = content.get("paidBy")
    if paid_by is not None and not _matches(paid_by, _TAG):
        return None
    return Terms(
        unit=unit,
        total=total,
        date=date,
        weights=weights,
        note=_note(content),
        kind=_kind(content),
        paid_by=paid_by,
    )


def _kind(content: Mapping[str, JsonValue]) -> BillKind:
    """Return the kind of a bill. One that a later version of Lichen adds counts as a bill."""
    if content.get("kind") == "payment":
        return "payment"
    return "waiver" if content.get("kind") == "waiver" else "bill"


def _note(content: Mapping[str, JsonValue]) -> str:
    """Return a message's note as one shortened line; empty if it is missing or no text."""
    note = content.get("note")
    return pinned_line(note, NOTE_CHARACTERS_MAX) if isinstance(note, str) else ""


def _matches(value: object, form: re.Pattern[str]) -> TypeGuard[str]:
    return isinstance(value, str) and form.fullmatch(value) is not None


def _is_number(value: object) -> TypeGuard[int]:
    """Return whether a value can be a version number or a weight."""
    # ``isinstance`` would accept True.
    return type(value) is int and 0 < value < NUMBER_LIMIT
