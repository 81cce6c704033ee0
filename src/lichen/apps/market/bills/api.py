"""The request and the result of splitting a bill in an account; ``service.py`` has the method.

The *owner*, whose key this peer holds, has paid the bill. Each other person's equal *share* becomes
an ordinary entry in a mutual credit account. It counts once that person confirms it, with the
methods of ``accounts/api.py``.
"""

from collections.abc import Sequence
from decimal import Decimal

from msgspec import Struct

from lichen.apps.market.accounts.api import ExactAmount
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import Request


class Share(Struct, frozen=True):
    """What one person is asked to pay."""

    person: FeedId
    amount: Decimal
    entry: MsgId | None
    """The entry to confirm; None in a dry run, unless it exists already."""


class Split(Struct, frozen=True, rename="camel"):
    """A bill and its shares, without withdrawn ones.

    The shares and ``rest`` add up to ``total``.
    """

    id: str
    """The bill's id. Repeating the request with it enters no share twice."""
    account: MsgId | None
    """The account's id; None if the circle has none yet, and nothing was published."""
    unit: str
    total: Decimal
    limit: Decimal
    """The most that anybody may owe in the account."""
    shares: list[Share]
    rest: Decimal
    """What the owner bears: their share, what rounding leaves over, and the shares left out."""
    left_out: dict[FeedId, str]
    """Whose share is not entered, and why. The other shares stay the same.

    ``limit``: they would owe more than the limit. ``declined``: they have declined or left the
    account.
    """
    is_repeated: bool
    """Some or all of the shares had been entered before."""
    reserved: dict[FeedId, Decimal] = {}
    """What the owner's unconfirmed entries ask of those left out. It counts towards the limit."""
    replaced: list[FeedId] = []
    """The people asked now who have a new key in a later circle that continues the account's.

    In this account, only their old key can confirm a share.
    """


class SplitBill(Request[Split]):
    """Enter a bill that the owner has paid, as one entry for each other person's share.

    The owner agrees to the account if they have not. Shares that would exceed the limit are left
    out; the request is refused if that leaves none.
    """

    METHOD = "market.accounts.split"
    IS_PRIVATE = True
    amount: str | ExactAmount
    """The whole bill."""
    note: str
    """What it was for, in up to 200 characters."""
    circle: str = ""
    """The id, id prefix or name of a private circle. If it has no account, one is opened."""
    account: str = ""
    """The id of an account, instead of ``circle``."""
    people: Sequence[FeedId] = ()
    """Who shares it besides the owner. By default all who have not declined the account."""
    without_owner: bool = False
    """The owner has no share, and bears only what rounding leaves over."""
    id: str = ""
    """Up to 64 letters, digits, ``-`` and ``_`` that tell a repeated request from a new bill.

    Without it, a bill that equals one of the last hour counts as repeated.
    """
    limit: str | ExactAmount = ""
    """For a new account. By default ten times the bill, rounded up, and at least 1,000."""
    language: str = "en"
    dry_run: bool = False
    """Return what would be entered, and publish nothing."""
