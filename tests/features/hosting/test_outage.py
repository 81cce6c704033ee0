"""The ticket on a member's offline page, and what it gives on the Wi-Fi."""

import re
from collections.abc import AsyncIterator

import pytest
from hosts import Phone, Street
from ports import reserve_port

from lichen.features.hosting import api
from lichen.features.hosting.networks import LocalNetwork
from lichen.features.hosting.site.sessions import COOKIE

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]


@pytest.fixture
async def local(street: Street, networks: list[LocalNetwork]) -> AsyncIterator[str]:
    """Yield the origin on the Wi-Fi of a street that also has a public one."""
    with reserve_port() as port:
        await street.ask(api.HostOnWifi(port=port))
        yield street.host.addresses.wifi.origin


async def tickets_of(phone: Phone) -> list[str]:
    phone.page = await phone.http.get("/-/offline", headers={"sec-fetch-mode": "cors"})
    assert "Waiting for a connection" in phone.page.text
    return re.findall(r'/on-wifi#([^"]+)', phone.page.text)


async def arrives(phone: Phone, origin: str, ticket: str) -> bool:
    await phone.reads(f"{origin}/on-wifi")
    phone.http.headers["referer"] = str(phone.page.url)
    await phone.sends("/on-wifi", ticket=ticket)
    assert phone.page.status_code in (200, 403)
    return phone.page.is_success


async def test_a_ticket_gives_one_local_session_until_its_own_ends(
    street: Street, local: str
) -> None:
    bea = await street.join("Bea")
    (ticket,) = await tickets_of(bea)
    key = bea.service.peer_for("").private.drafts.browser_key().hex()
    for private in "Bea", "Mill Lane", key, bea.cookie():
        assert private not in bea.page.text
    await street.restart()
    await street.until(lambda: bea.member.service)

    thief = await street.phone()
    member, session, proof = ticket.split(".")
    for wrong in "", member, f"{member}.{session}.", f"{member}.*.{proof}", f"{ticket}é":
        assert not await arrives(thief, local, wrong)
    assert not await arrives(thief, street.origin, ticket)
    assert await arrives(thief, local, ticket)
    assert await tickets_of(thief) == []
    assert "cannot sign others out" in await thief.sends("/account", end=session)
    assert await thief.words() == ""
    assert 'name="tickets"' not in (await thief.http.get("/new-address")).text
    stolen = {"cookie": f"{COOKIE}={thief.cookie()}"}
    assert (await thief.http.get(street.origin, headers=stolen)).status_code == 401

    assert await arrives(bea, local, ticket)
    del bea.http.headers["referer"]  # as from a bookmark
    assert "There is a new address" not in await bea.reads(local)
    assert (await thief.http.head("/-/poll")).status_code == 401
    cookie = bea.cookie()
    assert await arrives(bea, local, ticket)
    assert bea.cookie() == cookie
    sessions = bea.member.sessions
    await bea.reads(f"{street.origin}/leave")
    await bea.sends("/leave")
    assert not await arrives(thief, local, ticket)
    assert sessions.all() == []


async def test_a_link_from_elsewhere_asks_first_and_displaces_nobody(
    street: Street, local: str
) -> None:
    bea = await street.join("Bea")
    cy = await street.join("Cy")
    for referer, is_expected in (street.origin, True), ("https://elsewhere.test", False):
        page = await bea.http.get(f"{local}/on-wifi", headers={"referer": f"{referer}/"})
        assert ("data-expected" in page.text) == is_expected
    assert await arrives(bea, local, *await tickets_of(bea))
    assert await arrives(bea, local, *await tickets_of(cy))
    assert bea.page.url.path == "/account"
    assert bea.member.record.name == "Bea"
    await bea.sends("/on-wifi", ticket=(await tickets_of(cy))[0], expected="")
    assert bea.member is cy.member, "the offline page's own link changes the user"
    await street.host.addresses.close("wifi")
    assert await tickets_of(cy) == []
