"""The *place* of a bill: the account that it is split in, or a circle, which may have several.

An account counts mutual credit in one unit. The owner (this peer's user) either names the account,
or names a private circle. Then the unit of the typed amount selects among the circle's accounts,
and the first bill in a currency opens a new one. ``form.py`` and ``plans.py`` use a ``Place`` for
both cases alike.
"""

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
    """The people who can share a bill, and the accounts that can take it."""

    circle: Circle | None
    """None for a named account that is not a circle's."""
    people: tuple[FeedId, ...]
    accounts: list[Account]
    """The named account, or else those of the circle, the one in which most take part first."""
    is_chosen: bool
    """The owner has named the account, so no other is used or opened."""

    @property
    def usual(self) -> Account | None:
        """Return the account for a number without a unit: the named one, or that for money.

        None if the circle has accounts in no currency, or in several.
        """
        candidates = [
            account for account in self.accounts if self.is_chosen or is_currency(account.unit)
        ]
        return candidates[0] if len({account.unit for account in candidates}) == 1 else None

    def read_total(self, text: str, language: str) -> amounts.Amount:
        """Parse an amount, in the unit of its account if there is one. Raises ApiError."""
        if usual := self.usual:
            reading = amounts.parse_amount(text, language, usual.unit, bare=usual.typed_unit)
            # In a circle, a text that does not fit the usual account may name another unit.
            if self.is_chosen or not isinstance(reading, amounts.Unreadable):
                return require_amount(reading, language)
        total = require_amount(amounts.parse_price(text, language), language)
        if account := self.account_for(total.unit):
            return require_amount(amounts.convert(total, account.unit), language)
        if not is_currency(total.unit):
            hint = N_("To split hours or credit, open an account for them first.")
            # Only a currency opens an account by itself. The unit "one" means that none was typed.
            raise ApiError("usage", _NEEDS_CURRENCY, "" if total.unit == "one" else hint)
        return total

    def account_for(self, unit: str) -> Account | None:
        """Return the first account into whose unit ``unit`` can be converted, or None."""
        return next((account for account in self.accounts if factor_of(unit, account.unit)), None)

    def unopened(self, owner: FeedId, unit: str, limit: Decimal) -> Account:
        """Return the circle's account as it would be if the owner opened it. Its id is empty.

        So a bill can be checked before anything is published.
        """
        assert self.circle is not None, "a chosen account takes every amount that was read"
        return Account(
            id=MsgId(""),
            book="",
            author=owner,
            name="",
            unit=unit,
            group=self.circle.group,
            people=self.people,
            limits={owner: limit},
            limit=None,
            balances=dict.fromkeys(self.people, ZERO),
            circle=self.circle.id,
        )


async def open_place(peer: Peer, circle: str, account: str) -> Place:
    """Return the place of a circle or of an account, whichever is given. Raises ApiError."""
    if bool(circle) == bool(account):
        raise ApiError("usage", N_("Choose either a circle or an account."))
    if circle:
        own_circle = await actions.find_circle(peer, circle)
        await accounts.folded(peer)
        return await asyncio.to_thread(_of_circle, peer, own_circle)
    chosen = await accounts.open_account(peer, account)
    if peer.id not in chosen.people:
        reason = ONLY_MEMBERS if chosen.circle else N_("You are not in this group.")
        # Until the circle's minutes list the account's author, nobody is among its people.
        raise ApiError("refused", NO_MINUTES if chosen.lacks_minutes else reason)
    account_circle = (
        await asyncio.to_thread(peer.circles.get, chosen.circle) if chosen.circle else None
    )
    return Place(account_circle, chosen.people, [chosen], is_chosen=True)


def _of_circle(peer: Peer, circle: Circle) -> Place:
    group = peer.groups.get(circle.readers)
    # The people of a circle's account are those whom its minutes list, and who are also in its
    # private group, which can read the account.
    people = sorted({*circle.members} & {*(group.members if group else ())})
    if peer.id not in people:
        raise ApiError("refused", ONLY_MEMBERS)
    return Place(
        circle, tuple(people), queries.accounts_of_circle(peer, circle.id), is_chosen=False
    )
