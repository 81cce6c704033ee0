"""Which tickets carry a session to the public address, and what stays at the local one."""

import re
from collections.abc import Iterator
from pathlib import Path

import pytest
from hosts import Phone, Street
from ports import HOST, reserve_port
from public_sites import own_address

from lichen.features.hosting import api, limits
from lichen.features.hosting.site.sessions import COOKIE
from lichen.features.https.api import SiteAddress
from lichen.features.recovery.words import words_of
from lichen.node.errors import ApiError

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]


@pytest.fixture
def address(tmp_path: Path) -> Iterator[SiteAddress]:
    with reserve_port() as port:
        yield own_address(tmp_path, "street.test", port)


async def ask_to_join(street: Street, name: str) -> Phone:
    phone = await street.phone()
    await phone.sends(street.link, name=name)
    return phone


async def ticket_of(phone: Phone) -> str:
    await phone.reads("/new-address")
    (ticket,) = re.findall(r'name="tickets" value="([^"]+)"', phone.page.text)
    return str(ticket)


async def exchange(phone: Phone, origin: str, ticket: str) -> list[str]:
    """Return the cookies that a ticket gets at an origin. The phone does not keep them."""
    cookies = [*phone.http.cookies.jar]
    page = await phone.http.post(
        f"{origin}/arrive", data={"tickets": ticket}, follow_redirects=False
    )
    phone.http.cookies.clear()
    for cookie in cookies:
        phone.http.cookies.jar.set_cookie(cookie)
    return [header.partition(";")[0] for header in page.headers.get_list("set-cookie")]


async def present(street: Street, origin: str, cookie: str) -> None:
    await (await street.phone()).http.get(f"{origin}/arrive", headers={"cookie": cookie})


async def test_a_ticket_must_be_right_and_recent(
    wifi: Street, address: SiteAddress, monkeypatch: pytest.MonkeyPatch
) -> None:
    bea = await ask_to_join(wifi, "Bea")
    public = await wifi.move_to(address)
    ticket = await ticket_of(bea)
    assert not await exchange(bea, public, "guessed")
    assert not await exchange(bea, wifi.origin, ticket), "the Wi-Fi would see the new cookie"
    assert await exchange(bea, public, ticket)
    monkeypatch.setattr(limits, "TICKET_S_MAX", 0)
    assert not await exchange(bea, public, await ticket_of(bea))


async def test_a_new_cookie_must_be_right_and_its_old_session_alive(
    wifi: Street, address: SiteAddress
) -> None:
    bea = await ask_to_join(wifi, "Bea")
    member = bea.member
    public = await wifi.move_to(address)
    (cookie,) = await exchange(bea, public, await ticket_of(bea))
    await present(wifi, public, f"{cookie}x")
    await present(wifi, wifi.origin, cookie)
    assert len(member.sessions.all()) == 1
    await bea.sends("/leave")
    await present(wifi, public, cookie)
    assert member.sessions.all() == []


async def test_an_arrival_displaces_nobody_and_stays_on_the_site(
    wifi: Street, address: SiteAddress
) -> None:
    tablet = await ask_to_join(wifi, "Bea")
    public = await wifi.move_to(address)
    cy = await wifi.phone()
    await cy.reads(wifi.link)
    await cy.sends(cy.page.url.path, name="Cy")
    tablet.http.cookies.set(COOKIE, cy.cookie(), "street.test")
    await tablet.sends(f"{public}/arrive", tickets=await ticket_of(tablet))
    assert tablet.member is cy.member
    await cy.reads("/arrive?to=//elsewhere.test")
    assert str(cy.page.url) == f"{public}/"


async def test_the_wifi_shows_who_has_carried_a_session_away(
    wifi: Street, address: SiteAddress
) -> None:
    bea = await wifi.join("Bea")
    public = await wifi.move_to(address)
    (cookie,) = await exchange(bea, public, await ticket_of(bea))
    await present(wifi, public, cookie)
    page = await bea.http.get("/account", headers={"referer": wifi.origin})
    assert page.text.count('id="session-') == 2


async def test_a_session_from_a_link_still_waits_for_its_words(
    street: Street, address: SiteAddress
) -> None:
    await street.join("Bea")
    linked = await street.phone()
    await linked.sends((await street.ask(api.SignInMember("Bea"))).link)
    public = await street.move_to(address)
    await linked.sends(f"{public}/arrive", tickets=await ticket_of(linked), to="/account/words")
    assert "You signed in with a link" in linked.page.text
    assert await linked.words() == ""


async def test_nobody_moves_here_over_the_wifi(wifi: Street, address: SiteAddress) -> None:
    public = await wifi.move_to(address)
    link = (await wifi.ask(api.InviteMember("Cy"))).link.replace(public, wifi.origin)
    phone = await wifi.phone()
    assert "does not work" in await phone.reads(f"{link}?words")
    words = " ".join(words_of(wifi.service.keyring.identity))
    assert "does not work" in await phone.sends(link, words=words)


async def test_an_ip_address_does_not_count_as_public(street: Street, tmp_path: Path) -> None:
    with reserve_port() as port:
        await street.move_to(own_address(tmp_path, HOST, port))
        phone = await street.phone()
        await phone.reads("/sign-in")
        assert str(phone.page.url) == f"{street.origin}/sign-in"
        with pytest.raises(ApiError, match="domain or a name"):
            await street.ask(api.CheckHostMove(str(tmp_path)))
