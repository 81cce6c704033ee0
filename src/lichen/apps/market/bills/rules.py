"""A bill as a value, and the pure rules for splitting one."""

from collections.abc import Collection
from decimal import ROUND_CEILING, ROUND_DOWN, Decimal

from lichen.apps.market.accounts.content import people_digest
from lichen.apps.market.accounts.rules import ZERO, Account, BillTerms, Entry, is_within_limit
from lichen.apps.market.amounts import VALUE_MAX, Amount
from lichen.apps.market.units import decimal_places, is_currency
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.message import FeedId

LIMIT_MIN = 1000
"""The lowest limit that is proposed for a new account, since raising it takes everybody."""
LIMIT_BILLS = 10
"""It also covers this many bills like the first, which matters in a currency with large numbers."""
PLACES_MAX = 3
"""The decimal places that a message can hold."""
OVER_LIMIT = "limit"
DECLINED = "declined"


class Bill(Hidden, frozen=True):
    """The entries that one author has written as shares of one bill, in the order of signing."""

    account: Account
    terms: BillTerms
    shares: list[Entry]
    people_digest: str | None = None
    """Identifies who shares it, including those who were left out. Older versions write none."""

    @property
    def author(self) -> FeedId:
        """Return who has paid."""
        return self.shares[0].author

    @property
    def at_ms(self) -> int:
        """Return when its author claims to have split it."""
        return self.shares[0].at_ms

    @property
    def open_shares(self) -> list[Entry]:
        """Return the shares that can still be confirmed."""
        return [each for each in self.shares if each.is_open]

    @property
    def is_withdrawn(self) -> bool:
        """Return whether nothing is asked of anybody any more."""
        return all(each.state == "withdrawn" for each in self.shares)

    @property
    def lacks_shares(self) -> bool:
        """Return whether it is certain that somebody was left out."""
        if self.people_digest is None:
            return self.terms.shares > len(self.shares) + 1
        return not self.has_all_shares

    @property
    def has_all_shares(self) -> bool:
        """Return whether it is certain that nobody was left out.

        Without a digest, one share too few may be the author's own, or one that was left out.
        """
        payers = [share.payer for share in self.shares]
        if len(payers) >= self.terms.shares:
            return True
        return self.people_digest == people_digest([self.author, *payers])

    def may_be_among(self, people: Collection[FeedId]) -> bool:
        """Return whether it is split among these people, as far as its shares tell."""
        if self.people_digest is not None:
            return self.people_digest == people_digest(people)
        payers = {share.payer for share in self.shares}
        return self.terms.shares == len(people) and payers <= {*people}

    def share_of(self, feed: FeedId) -> Entry | None:
        """Return what somebody is asked to pay."""
        return next((each for each in self.shares if each.payer == feed), None)


def divide(total: Amount, count: int) -> Decimal:
    """Return one share, rounded down to the smallest coin, a minute, or else a hundredth."""
    places = decimal_places(total.unit) if is_currency(total.unit) else 2
    step = Decimal(1) if total.unit == "min" else Decimal(10) ** -min(places, PLACES_MAX)
    return (total.value / count).quantize(step, ROUND_DOWN)


def proposed_limit(total: Decimal) -> Decimal:
    """Return a round limit for the account that a bill opens."""
    least = max(total * LIMIT_BILLS, Decimal(LIMIT_MIN))
    step = Decimal(10) ** least.adjusted()
    return min((least / step).to_integral_value(ROUND_CEILING) * step, Decimal(VALUE_MAX))


def usual_people(account: Account) -> list[FeedId]:
    """Return who shares a bill unless its author chooses: all who have not declined or left."""
    return [feed for feed in account.people if not has_declined(account, feed)]


def has_declined(account: Account, feed: FeedId) -> bool:
    """Return whether somebody has declined an account, or left it."""
    return feed in account.limits and not account.has(feed)


def obstacle(account: Account, feed: FeedId, reserved: Decimal, share: Decimal) -> str:
    """Return why a share cannot be asked of one of an account's people, or an empty string.

    Unlike other entries, a share may be asked of somebody who has not answered the proposal of the
    account. It counts only once they have agreed to both.
    """
    if has_declined(account, feed):
        return DECLINED
    balance = account.balances.get(feed, ZERO)
    return "" if is_within_limit(balance, reserved, share, account.lowest_limit) else OVER_LIMIT
