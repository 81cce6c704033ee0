"""Requests and results of the methods for accounts. All that they publish is encrypted."""

from collections.abc import Sequence

from msgspec import Struct

from lichen.apps.market.accounts.rules import Account, Gap, Statement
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


class Published(Struct, frozen=True):
    """The id of the message that was published."""

    id: MsgId


class Correction(Published, frozen=True):
    """The entry that corrects a payment."""

    state: str
    """``claimed``, or ``confirmed`` if the other person had entered the same correction."""


class Confidential:
    """A mixin for requests that carry private text: it keeps their members out of logs."""

    __slots__ = ()

    def __repr__(self) -> str:
        return f"{type(self).__name__}(...)"


class ListAccounts(Request[list[ListedAccount]]):
    """List the accounts that are proposed to the owner, then those in use, then those left."""

    METHOD = "market.accounts.list"
    IS_PRIVATE = True


class GetStatement(Request[Statement]):
    """Return the balances of an account and a page of its entries, newest first."""

    METHOD = "market.accounts.statement"
    IS_PRIVATE = True
    id: str
    after: str = ""
    """The entry after which the page starts: ``older`` of the previous page."""
    limit: int = 30
    """The number of entries; it is clamped to the range from 1 to 200."""


class ProposeAccount(Confidential, Request[Published]):
    """Propose an account to up to six people, or to a private group. Refuses blocked people."""

    METHOD = "market.accounts.propose"
    IS_PRIVATE = True
    limit: str | ExactAmount
    """The most that anybody may owe. The account gets its unit, but counts hours as minutes."""
    people: Sequence[FeedId] = ()
    group: str = ""
    """The id of a group, instead of ``people``."""
    name: str = ""
    language: str = "en"
    """The language in which amounts are typed."""


class AgreeToAccount(Confidential, Request[Published]):
    """Take part in an account, or change the owner's limit. The lowest limit applies."""

    METHOD = "market.accounts.agree"
    IS_PRIVATE = True
    id: MsgId
    limit: str | ExactAmount
    language: str = "en"
    """The language in which amounts are typed."""


class LeaveAccount(Request[Published]):
    """Decline or leave an account. Refused while the owner has a balance or an open entry."""

    METHOD = "market.accounts.leave"
    IS_PRIVATE = True
    id: MsgId


class EntryRequest(Confidential, Request[Published]):
    """The members that ``Pay`` and ``Charge`` share."""

    IS_PRIVATE = True
    id: MsgId
    """The account."""
    amount: str | ExactAmount
    """A text with several readings is refused with all of them."""
    note: str = ""
    """Up to 200 characters."""
    person: str = ""
    """The other person; required if the account has more than two."""
    language: str = "en"
    """The language in which amounts are typed."""


class Pay(EntryRequest):
    """Enter a payment by the owner, which counts once it is confirmed. Refused over the limit."""

    METHOD = "market.accounts.pay"


class Charge(EntryRequest):
    """Enter a payment to the owner, which counts once it is confirmed. Refused over the limit."""

    METHOD = "market.accounts.charge"


class ConfirmEntry(Request[Published]):
    """Confirm the other person's entry, and withdraw the owner's conflicting ones.

    Refused if the payer would pass the limit, or if a conflicting entry takes precedence.
    """

    METHOD = "market.accounts.confirm"
    IS_PRIVATE = True
    id: MsgId


class DisputeEntry(Confidential, Request[Published]):
    """Dispute the other person's entry, or withdraw the owner's. Refused once it is confirmed."""

    METHOD = "market.accounts.dispute"
    IS_PRIVATE = True
    id: MsgId
    note: str = ""


class CorrectEntry(Confidential, Request[Correction]):
    """Correct a confirmed payment. The difference becomes a new entry, which needs confirming."""

    METHOD = "market.accounts.correct"
    IS_PRIVATE = True
    id: MsgId
    amount: str | ExactAmount
    """The right amount of the whole payment; zero undoes it."""
    note: str = ""
    language: str = "en"
    """The language in which amounts are typed."""
