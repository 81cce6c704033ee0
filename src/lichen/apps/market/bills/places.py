"""Where a bill is split: in a given account, or in a circle, whose account depends on the unit."""

import asyncio
from decimal import Decimal

from lichen.apps.market import amounts
from lichen.apps.market.accounts import actions
from lichen.apps.market.accounts import queries as accounts
from lichen.apps.market.accounts.rules import ZERO, Account
from lichen.apps.market.accounts.wording import NO_MINUTES, ONLY_MEMBERS
from lichen.apps.market.bills import queries
from lichen.apps.market.checks import require_amount
from lichen.apps.market.units import factor_of, is_currency
from lichen.feed.boxes.hidden import Hidden
from lichen.sdk import ApiError, Circle, FeedId, MsgId, Peer
from lichen.words import N_

_NEEDS_CURRENCY = N_("Write the amount with its currency, such as 86 EUR.")


class Place(Hidden, frozen=True):
    """The people who can share a bill, and the accounts that can take it, the preferred first."""

    circle: Circle | None
    people: tuple[FeedId, ...]
    accounts: list[Account]
    is_chosen: bool
    """The owner has named the account."""

    @property
    def usual(self) -> Account | None:
        """Return the account for a number without a unit: the chosen one, or that for money."""
        found = [each for each in self.accounts if self.is_chosen or is_currency(each.unit)]
        return found[0] if len({each.unit for each in found}) == 1 else None

    def read_total(self, text: str, language: str) -> amounts.Amount:
        """Parse an amount, in the unit of its account if there is one. Raises ApiError."""
        if usual := self.usual:
            found = amounts.parse_amount(text, language, usual.unit, bare=usual.typed_unit)
            if self.is_chosen or not isinstance(found, amounts.Unreadable):
                return require_amount(found, language)
        total = require_amount(amounts.parse_price(text, language), language)
        if account := self.account_for(total.unit):
            return require_amount(amounts.convert(total, account.unit), language)
        if not is_currency(total.unit):
            hint = N_("To split hours or credit, open an account for them first.")
            raise ApiError("usage", _NEEDS_CURRENCY, "" if total.unit == "one" else hint)
        return total

    def account_for(self, unit: str) -> Account | None:
        """Return the preferred account that can count a unit."""
        return next((each for each in self.accounts if factor_of(unit, each.unit)), None)

    def unopened(self, own: FeedId, unit: str, limit: Decimal) -> Account:
        """Return the circle's account as it would be if the owner opened it. Its id is empty."""
        assert self.circle is not None, "a chosen account takes every amount that was read"
        return Account(
            id=MsgId(""),
            book="",
            author=own,
            name="",
            unit=unit,
            group=self.circle.group,
            people=self.people,
            limits={own: limit},
            limit=None,
            balances=dict.fromkeys(self.people, ZERO),
            circle=self.circle.id,
        )


async def open_place(peer: Peer, circle: str, account: str) -> Place:
    """Return the place of a circle or of an account, whichever is given. Raises ApiError."""
    if bool(circle) == bool(account):
        raise ApiError("usage", N_("Choose either a circle or an account."))
    if circle:
        found = await actions.find_circle(peer, circle)
        await accounts.folded(peer)
        return await asyncio.to_thread(_of_circle, peer, found)
    chosen = await accounts.open_account(peer, account)
    if peer.id not in chosen.people:
        reason = ONLY_MEMBERS if chosen.circle else N_("You are not in this group.")
        raise ApiError("refused", NO_MINUTES if chosen.lacks_minutes else reason)
    its = await asyncio.to_thread(peer.circles.get, chosen.circle) if chosen.circle else None
    return Place(its, chosen.people, [chosen], is_chosen=True)


def _of_circle(peer: Peer, circle: Circle) -> Place:
    group = peer.groups.get(circle.readers)
    people = sorted({*circle.members} & {*(group.members if group else ())})
    if peer.id not in people:
        raise ApiError("refused", ONLY_MEMBERS)
    return Place(
        circle, tuple(people), queries.accounts_of_circle(peer, circle.id), is_chosen=False
    )
