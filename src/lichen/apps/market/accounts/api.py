"""Requests and results of the methods for accounts. All that they publish is encrypted.

An account counts mutual credit among a few people, a private group or a circle. An *entry* is a
payment that one of its two people claims, and it counts once the other confirms it. The *payer* is
whoever got something, and their balance goes down. The *owner* is the person whose key this peer
holds. Commands and other programs send these requests, and ``service.py`` answers them.

``language`` is the one in which amounts are typed. An amount or a limit with several readings is
refused with all of them.
"""

from collections.abc import Sequence
from decimal import Decimal

from msgspec import Struct, field

from lichen.apps.market.accounts.rules import Account, Gap, ReplacedCreditor, Statement
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import Request

PAGE_MAX = 200
"""The most entries that one call returns, so that they fit into a packet of the local socket."""


class ExactAmount(Struct, frozen=True):
    """An amount as in messages, such as ``{"value": "1.5", "unit": "h"}``."""

    value: str
    unit: str


class ListedAccount(Account, frozen=True, kw_only=True):
    """An account in a list."""

    gaps: list[Gap]
    """Why its members may see different balances."""
    old_balance: Decimal = field(default=Decimal(0), name="oldBalance")
    """The total of the owner's earlier keys that the owner's balance does not include."""
    is_of_old_circle: bool = field(default=False, name="isOfOldCircle")
    """A deputy has continued ``circle`` as a new one. The account stays with the old circle."""


class Published(Struct, frozen=True):
    """The id of the message that was published."""

    id: MsgId


class Booked(Published, frozen=True, rename="camel"):
    """A published entry or confirmation, and the owner's balance that results from it."""

    balance: ExactAmount
    """The balance once the entry is confirmed. It is negative if the owner owes."""
    final_balance: ExactAmount | None = None
    """The balance once the owner's other unanswered entries are confirmed too.

    Entries that nobody can confirm are left out. None after a confirmation.
    """
    replaced_creditors: list[ReplacedCreditor] = []
    """After a repayment: the earlier keys of its recipient that a steward has replaced.

    Only the steward's word shows that both keys are one person's, so warn the user.
    """


class Correction(Published, frozen=True):
    """The entry that corrects a payment."""

    state: str
    """``claimed``, or ``confirmed`` if the other person had entered the same correction."""


class Rejection(Published, frozen=True):
    """The answer that disputes or withdraws an entry."""

    state: str
    """``disputed``, or ``withdrawn`` if it is the owner's entry."""


class _Private[Result](Request[Result]):
    """A request whose method publishes and returns only private data."""

    IS_PRIVATE = True


class Change[Result](_Private[Result]):
    """A request that publishes a message about an account or an entry."""

    id: MsgId


class ListAccounts(_Private[list[ListedAccount]]):
    """List the owner's accounts: those proposed to the owner, those in use, and those left.

    Requests follow, which are the proposals of people whom the owner does not know.
    """

    METHOD = "market.accounts.list"
    with_old: bool = False
    """Also list, last, the accounts in which only an earlier key of the owner has a balance."""


class GetStatement(_Private[Statement]):
    """Return the balances of an account and a page of its entries, newest first."""

    METHOD = "market.accounts.statement"
    id: str
    after: str = ""
    """The entry after which the page starts: ``older`` of the previous page."""
    limit: int = 30
    """The number of entries; it is clamped to the range from 1 to 200."""


class ProposeAccount(_Private[Published]):
    """Propose an account to up to six people, a group or a circle. Refuses blocked people."""

    METHOD = "market.accounts.propose"
    limit: str | ExactAmount
    """The most that anybody may owe. The account gets its unit, but counts hours as minutes."""
    people: Sequence[FeedId] = ()
    group: str = ""
    """The id of a group, instead of ``people``."""
    name: str = ""
    language: str = "en"
    circle: str = ""
    """Instead of either: the id, id prefix or name of a private circle that the owner is in."""


class AgreeToAccount(Change[Published]):
    """Take part in an account, or change the owner's limit. The lowest limit applies."""

    METHOD = "market.accounts.agree"
    limit: str | ExactAmount
    language: str = "en"


class LeaveAccount(Change[Published]):
    """Decline or leave an account. Refused while the owner has a balance or an open entry."""

    METHOD = "market.accounts.leave"


class EntryRequest(Change[Booked]):
    """The members that ``Pay`` and ``Charge`` share. ``id`` is the account."""

    amount: str | ExactAmount
    note: str = ""
    """Up to 200 characters."""
    person: str = ""
    """The other person; required if the account has more than two."""
    language: str = "en"


class Pay(EntryRequest):
    """Enter that the owner got something, which lowers their balance once it is confirmed.

    Refused if the owner would owe more than the limit. To settle a debt, use ``Repay``.
    """

    METHOD = "market.accounts.pay"


class Charge(EntryRequest):
    """Enter that the owner gave something, which raises their balance once it is confirmed.

    Refused if the other person would owe more than the limit.
    """

    METHOD = "market.accounts.charge"


class Repay(Change[Booked]):
    """Enter that the owner has paid a debt back, which counts once it is confirmed.

    It counts like a ``charge``, but is shown as a repayment. ``id`` is the account. Refused if the
    owner owes nothing beyond what they have entered already, unless ``person`` and ``amount`` are
    given for a payment that may have been proposed before somebody else's repayment.
    """

    METHOD = "market.accounts.repay"
    amount: str | ExactAmount = ""
    """By default what ``toPay`` in the statement proposes for that person."""
    note: str = ""
    person: str = ""
    """Who got it; required if the owner owes several people."""
    language: str = "en"


class ConfirmEntry(Change[Booked]):
    """Confirm the other person's entry, and withdraw the owner's entries that duplicate it.

    ``id`` is the entry. Refused if the payer would pass the limit, or if a duplicate takes
    precedence. Here and for disputes and corrections, the id of another person's share of a bill
    stands for the owner's share.
    """

    METHOD = "market.accounts.confirm"
    limit: str | ExactAmount = ""
    """If the owner does not take part in the account yet, agree to it with this limit."""
    language: str = "en"


class DisputeEntry(Change[Rejection]):
    """Dispute the other person's entry, or withdraw the owner's. Refused once it is confirmed."""

    METHOD = "market.accounts.dispute"
    note: str = ""


class CorrectEntry(Change[Correction]):
    """Correct a confirmed payment. The difference becomes a new entry, which needs confirming."""

    METHOD = "market.accounts.correct"
    amount: str | ExactAmount
    """The right amount of the whole payment; zero undoes it."""
    note: str = ""
    language: str = "en"
