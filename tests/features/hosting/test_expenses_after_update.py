"""A hosted member's share of a bill counts although their phone is off."""

from typing import Any

import pytest
from expense_scenes import before_the_update
from hosts import Street

from lichen.apps.market.expenses.api import CreateBill, GetSettlement

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]


async def test_a_bill_makes_the_host_tell_the_circle_for_a_member(
    street: Street, until: Any
) -> None:
    with before_the_update():
        phone = await street.join("Bea")
        await until(phone.service.peer_for("").circles.joined)
        (circle,) = phone.service.peer_for("").circles.joined()
    bea = phone.service.keyring.id
    await street.restart()
    circles = street.service.peer_for("").circles
    await until(lambda: circles.get(circle.id))
    assert bea not in circles.get(circle.id).reading_bills

    await street.ask(CreateBill(circle.id, "30 EUR", people=[bea]))
    await until(lambda: bea in circles.get(circle.id).reading_bills)
    (euros,) = (await street.ask(GetSettlement(circle.id))).currencies
    assert euros.balances[bea] == -30


async def test_joining_by_poster_says_it(street: Street, until: Any) -> None:
    phone = await street.join("Bea")
    circles = phone.service.peer_for("").circles
    await until(circles.joined)
    (circle,) = circles.joined()
    assert circle.reading_bills[phone.service.keyring.id].content["joined"] is True
