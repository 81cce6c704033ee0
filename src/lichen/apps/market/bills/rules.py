"""A bill as a value, and the pure rules for splitting one.

One person has paid a *bill* for several. They write an entry in a mutual credit account for each
other person's *share*, which counts once that person confirms it. Shares are equal and rounded
down, and the author bears the rest, including their own share, which has no entry. Somebody who has
declined the account, or would owe more than its *limit*, is *left out* and gets no entry.

``queries.py`` builds a ``Bill`` from stored entries, and ``plans.py`` applies the rules to a
request.
"""

from collections.abc import Collection
from decimal import ROUND_CEILING, ROUND_DOWN, Decimal

from lichen.apps.market.accounts.content import people_digest
from lichen.apps.market.accounts.rules import ZERO, Account, BillTerms, Entry, is_within_limit
from lichen.apps.market.amounts import VALUE_MAX, Amount
from lichen.apps.market.units import decimal_places, is_currency
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.message import FeedId

LIMIT_MIN = 1000
"""The lowest limit that is proposed for a new account.

The lowest limit of all participants applies, so raising it later takes everybody.
"""
BILLS_WITHIN_LIMIT = 10
"""A proposed limit covers this many bills like the first, for currencies with large numbers."""
PLACES_MAX = 3
"""The decimal places that a message can hold."""
# Why somebody is left out. These are values in the API's result.
OVER_LIMIT = "limit"
DECLINED = "declined"


class Bill(Hidden, frozen=True):
    """The entries that one author has written as shares of one bill, in the order of signing."""

    account: Account
    terms: BillTerms
    """The id, total and number of shares that the author states in each entry."""
    shares: list[Entry]
    people_digest: str | None = None
    """A hash of all who share the bill, including those left out. Older versions write none."""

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
        return [share for share in self.shares if share.is_open]

    @property
    def is_withdrawn(self) -> bool:
        """Return whether nothing is asked of anybody any more."""
        return all(share.state == "withdrawn" for share in self.shares)

    @property
    def lacks_shares(self) -> bool:
        """Return whether it is certain that somebody was left out.

        Without a digest, both this and ``has_all_shares`` can be False.
        """
        if self.people_digest is None:
            # One share without an entry may be the author's own.
            return self.terms.shares > len(self.shares) + 1
        return not self.has_all_shares

    @property
    def has_all_shares(self) -> bool:
        """Return whether it is certain that nobody was left out.

        Without a digest, one share too few may be the author's own, or one that was left out.
        """
        payers = [share.payer for share in self.shares]
        # The author has no share, and everybody else has an entry.
        if len(payers) >= self.terms.shares:
            return True
        return self.people_digest == people_digest([self.author, *payers])

    def may_be_among(self, people: Collection[FeedId]) -> bool:
        """Return whether the bill is split among ``people``, as far as its shares tell."""
        if self.people_digest is not None:
            return self.people_digest == people_digest(people)
        payers = {share.payer for share in self.shares}
        return self.terms.shares == len(people) and payers <= {*people}

    def share_of(self, feed: FeedId) -> Entry | None:
        """Return a person's share, in any state; None if they have none."""
        return next((share for share in self.shares if share.payer == feed), None)


def divide(total: Amount, count: int) -> Decimal:
    """Return one share, rounded down to the smallest coin, a minute, or else a hundredth.

    Zero if the total is too small for so many people.
    """
    places = decimal_places(total.unit) if is_currency(total.unit) else 2
    step = Decimal(1) if total.unit == "min" else Decimal(10) ** -min(places, PLACES_MAX)
    return (total.value / count).quantize(step, ROUND_DOWN)


def proposed_limit(total: Decimal) -> Decimal:
    """Return the limit for the account that a bill opens, rounded up to one leading digit."""
    least = max(total * BILLS_WITHIN_LIMIT, Decimal(LIMIT_MIN))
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

    ``reserved`` is what the author's open entries already ask of that person.

    Unlike other entries, a share may be asked of somebody who has not answered the proposal of the
    account. It counts only once they have agreed to both.
    """
    if has_declined(account, feed):
        return DECLINED
    balance = account.balances.get(feed, ZERO)
    return "" if is_within_limit(balance, reserved, share, account.lowest_limit) else OVER_LIMIT
