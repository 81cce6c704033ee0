"""A change of address: posters, phones and cookies at the old one and the new one."""

import html
import re
from collections.abc import Iterator
from pathlib import Path

import httpx
import pytest
from home_notices import told_on_home
from hosts import Phone, Street, text_of
from ports import HOST, reserve_port
from public_sites import own_address, visitor

from lichen.features.hosting import api, limits, paths
from lichen.features.hosting.site.sessions import COOKIE
from lichen.features.https.api import SiteAddress
from lichen.node.errors import ApiError
from lichen.node.interface.paths import segment_of

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]
LEADS_NOWHERE = "know only an address that no longer leads here"


@pytest.fixture
def address(tmp_path: Path) -> Iterator[SiteAddress]:
    with reserve_port() as port:
        yield own_address(tmp_path, "street.test", port)


def form_of(phone: Phone) -> tuple[str, dict[str, str]]:
    """Return the target and the fields of the form that carries a phone over."""
    (action,) = re.findall(r'action="(https://[^"]+)"', phone.page.text)
    return action, dict(re.findall(r'name="(tickets|to)" value="([^"]*)"', phone.page.text))


async def go_over(phone: Phone) -> str:
    action, form = form_of(phone)
    return await phone.sends(action, **form)


async def status_with(phone: Phone, origin: str, cookie: str) -> int:
    page = await phone.http.get(f"{origin}/account", headers={"cookie": f"{COOKIE}={cookie}"})
    return page.status_code


async def test_from_the_wifi_once(wifi: Street, address: SiteAddress) -> None:
    bea = await wifi.join("Bea")
    thief = await wifi.phone()
    local_link = (await wifi.ask(api.SignInMember("Bea"))).link
    local = bea.cookie()
    public = await wifi.move_to(address)
    assert (await wifi.call("poster.show", wifi.circle))["host_link"].startswith(public)
    assert await status_with(thief, public, local) == 401
    assert await status_with(thief, public, local.removesuffix(f".{HOST}")) == 401
    assert "does not work" in await thief.reads(local_link.replace(wifi.origin, public))

    assert "Ask to join" in await thief.reads(wifi.link)
    assert str(thief.page.url) == wifi.link.replace(wifi.origin, public)
    stays = await bea.http.get("/", headers={"referer": wifi.origin})
    assert "Mill Lane" in text_of(stays)
    assert "There is a new address" in text_of(stays)

    await bea.reads("/circles")
    action, form = form_of(bea)
    await thief.sends(action, **form)
    assert thief.page.status_code == 403, "only the host's other addresses may send it"
    await bea.http.post(action, data=form, follow_redirects=False)  # its response is lost
    bea.http.cookies.clear(httpx.URL(public).host)
    assert "Mill Lane" in await go_over(bea)
    assert str(bea.page.url) == f"{public}/circles"
    assert "You signed in with a link" in await bea.reads("/account/words")
    assert "show this number" in await bea.sends("/account/words")
    assert await status_with(thief, wifi.origin, bea.cookie(public)) == 401

    await wifi.restart()
    thief.http.cookies.set(COOKIE, local, HOST)
    await thief.reads(f"{wifi.origin}/new-address")
    assert "tickets" not in thief.page.text
    await thief.sends(action, **form)
    assert await status_with(thief, public, thief.cookie(public)) == 401
    assert "Continue as Bea" in await bea.reads(wifi.link)
    assert str(bea.page.url).startswith(public)
    assert not (await wifi.ask(api.ListMembers()))[0].needs_address
    assert (await bea.reads("/account")).count("last used") == 1
    await bea.sends("/leave")
    assert await status_with(thief, wifi.origin, local) == 401, "one browser signs out once"


async def test_from_the_wifi_only_in_time(
    wifi: Street, address: SiteAddress, monkeypatch: pytest.MonkeyPatch
) -> None:
    bea = await wifi.join("Bea")
    late = await wifi.phone()
    link = (await wifi.ask(api.SignInMember("Bea"))).link
    public = await wifi.move_to(address)
    await late.sends(link)
    assert "ask Ana for a sign-in link" in await late.reads("/new-address")

    await bea.reads("/")
    action, form = form_of(bea)
    monkeypatch.setattr(limits, "CARRY_S_MAX", 0)
    assert "ask Ana for a sign-in link" in await bea.sends(action, **form)
    assert "Continue as Bea" in await bea.reads(wifi.link), "she must not join a second time"
    async with wifi.browser() as browser:
        notices = await told_on_home(browser)
        assert "phones work only on this Wi-Fi" in notices
        assert LEADS_NOWHERE not in notices, "she is using that address"
        closing = {"act": "close", "address": wifi.origin, "sure": "on"}
        await browser.post(paths.HOSTING, data=closing)
        with pytest.raises(httpx.TransportError):
            await bea.reads("/")
        assert LEADS_NOWHERE in text_of(await browser.get("/"))
        assert LEADS_NOWHERE in str(await wifi.call("lichen.health"))
        assert "Bea" in text_of(await browser.get(paths.PHONES))
        await browser.post(paths.PHONES, data={"act": "done"})
        assert "neighbours' phones" not in await told_on_home(browser)
    assert (await wifi.ask(api.SignInMember("Bea"))).link.startswith(public)


async def test_from_a_former_name(street: Street, address: SiteAddress, tmp_path: Path) -> None:
    tablet = await street.join("Bea")
    bea = tablet.member
    await tablet.sends(f"{street.link}?new", name="Cy")
    old = tablet.cookie()
    bea.sessions.set_subscription(bea.sessions.all()[0].id, b"push")
    before = (await street.ask(api.GetHosting())).address
    with pytest.raises(ApiError, match="no PEM"):
        await street.move_to(SiteAddress("new.test", certificate=str(tmp_path / "none")))
    assert (await street.ask(api.GetHosting())).former == ()

    public = await street.move_to(address)
    await street.restart()
    newcomer = await street.phone()
    assert "Ask to join" in await newcomer.reads(street.link)
    assert str(newcomer.page.url).startswith(public)
    assert f'href="{street.origin}/new-address"' in newcomer.page.text
    script = await tablet.http.get("/wait/version", headers={"sec-fetch-mode": "cors"})
    assert script.text == "asking-waiting-onward", "an open page goes on, and learns of it"
    of_old_safari = {"referer": f"{street.origin}/wait", "accept": "*/*"}
    assert (await tablet.http.get("/wait/version", headers=of_old_safari)).text == script.text

    await tablet.reads("/wait")
    assert "Continue as Bea" in await go_over(tablet)
    assert "Cy" in await tablet.reads("/wait")
    assert not any(member.needs_address for member in await street.ask(api.ListMembers()))
    assert await status_with(newcomer, public, old) == 401, "the name may change hands"
    await tablet.sends("/switch", member=bea.folder.name)
    assert len((await tablet.words()).split()) == 24
    assert [*bea.sessions.subscriptions().values()] == [b"push"]
    assert "Mill Lane" in await tablet.reads(f"{street.origin}/circles")
    assert str(tablet.page.url) == f"{public}/circles"

    assert await street.move_to(before) == street.origin
    assert [address.origin for address in (await street.ask(api.GetHosting())).former] == [public]
    await tablet.reads("/circles")
    await street.ask(api.CloseAddress("Street.test"))
    await street.restart()
    assert (await street.ask(api.GetHosting())).former == ()
    with pytest.raises(httpx.TransportError):
        await tablet.reads("/")


async def test_a_ticket_ends_with_its_session(street: Street, address: SiteAddress) -> None:
    bea = await street.join("Bea")
    await street.move_to(address)
    await bea.reads("/")
    action, form = form_of(bea)
    member = bea.member
    member.sessions.revoke(member.sessions.all()[0])
    await bea.sends(action, **form)
    assert member.sessions.all() == []


async def test_two_names_behind_one_proxy(wifi: Street) -> None:
    with reserve_port() as port:
        async with wifi.browser() as browser:
            page = text_of(await browser.get(paths.ANYWHERE))
            assert re.search(
                "Tailscale.*from a room.*A domain.*dynamic DNS.*A proxy or tunnel", page
            )
            form = {"way": "proxy", "site-port": "many", "circle": segment_of(wifi.circle)}
            assert "A port is a number" in text_of(await browser.post(paths.ANYWHERE, data=form))
            for name in "old.test", "new.test":
                form |= {"site-domain": name, "site-port": str(port)}
                proof = await browser.post(paths.ANYWHERE, data=form)
                assert f"https://{name}{paths.PROOF}" in proof.text
                (poster,) = re.findall(r'href="([^"]+/poster)"', proof.text)
                assert f"https://{name}/join/" in (await browser.get(poster)).text
        path = httpx.URL(wifi.link).path
        async with visitor(f"http://{HOST}:{port}") as proxy:
            assert (await wifi.ask(api.GetHosting())).problems[0].check == "untried"
            early, new, old, other = [
                await proxy.get(path, headers={"host": f"{name}.test"})
                for name in ("old", "new", "old", "other")
            ]
    assert "Ask to join" in text_of(early), "the proxy may not know the new name yet"
    assert old.headers["location"] == f"https://new.test{path}"
    assert "Ask to join" in text_of(new)
    assert other.status_code == 403


async def test_an_ip_address_with_a_certificate(street: Street, tmp_path: Path) -> None:
    with reserve_port() as port:
        origin = await street.move_to(own_address(tmp_path, HOST, port))
        async with visitor(origin) as browser:
            assert "Never type your recovery words" in await told_on_home(browser)


async def test_not_now_lasts_some_days(
    wifi: Street, address: SiteAddress, monkeypatch: pytest.MonkeyPatch
) -> None:
    bea = await wifi.join("Bea")
    await wifi.move_to(address)
    assert "Go to the new address" in await bea.reads("/circles")
    (link,) = re.findall(r'href="([^"]*)">Not now', bea.page.text)
    await bea.http.get(html.unescape(link), headers={"referer": wifi.origin})
    assert "Go to the new address" not in await bea.reads("/circles")
    assert "Go to the new address" in await bea.reads("/new-address")
    monkeypatch.setattr(limits, "POSTPONED_S", 0)
    assert "Go to the new address" in await bea.reads("/circles")
