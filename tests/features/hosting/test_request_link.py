"""Moving a waiting request to another browser, without JavaScript."""

import re
from pathlib import Path

import pytest
from hosts import Phone, Street
from ports import reserve_port
from public_sites import own_address

from lichen.features.hosting import api
from lichen.features.hosting.site.browsers import is_in_app

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]

DEAD = "This link does not work"
WAITING = "You may be asked for this number"
IPHONE = "Mozilla/5.0 (iPhone; CPU iPhone OS 15_4 like Mac OS X) AppleWebKit/605.1.15"


async def link_of(phone: Phone) -> str:
    await phone.sends("/wait/link")
    (link,) = re.findall(r'id="link" value="(.*?)"', phone.page.text)
    return str(link)


def test_browsers_inside_apps_are_recognised() -> None:
    assert is_in_app(f"{IPHONE} Mobile/15E148")
    assert is_in_app(f"{IPHONE} Mobile/15E148 Safari/604.1 Instagram 300.0")
    assert is_in_app("Mozilla/5.0 (Linux; Android 12; wv) Chrome/100.0 Mobile Safari/537.36")
    assert not is_in_app(f"{IPHONE} Version/15.4 Mobile/15E148 Safari/604.1")
    assert not is_in_app("Mozilla/5.0 (Android 12; Mobile; rv:100.0) Gecko/100.0 Firefox/100.0")


async def test_a_request_moves_once_with_no_return_and_no_delay(street: Street) -> None:
    scanner = await street.phone()
    safari = await street.phone()
    form = {"name": "Bea", "once": "a token that is long enough"}
    await scanner.sends(street.link, **form)
    link = await link_of(scanner)
    assert await link_of(scanner) == link
    assert "signed in here already" in await scanner.sends(link)
    assert not re.search("Bea|Ana|Mill Lane", await safari.reads(link)), "a preview"
    assert DEAD in await safari.sends(link[:-1] + "x")

    await safari.http.post(link, follow_redirects=False)
    lost = await street.phone_of(safari)
    safari.http.cookies.clear()
    assert WAITING in await scanner.reads("/wait")
    assert WAITING in await safari.sends(f"{link}).")
    assert WAITING in await safari.reads(link)
    assert DEAD in await lost.reads(link)
    assert DEAD in await scanner.sends(link)
    assert "has moved to another browser" in await scanner.reads(street.link)
    assert "has moved to another browser" in await scanner.sends(street.link, **form)
    (member,) = street.host.roster.all()
    assert len(member.sessions.all()) == 1

    link = await link_of(safari)
    await lost.http.post(link, follow_redirects=False)
    await street.admit(safari)
    assert DEAD in await lost.reads(link)
    await safari.sends("/wait/link")
    assert "/continue/" not in safari.page.text
    assert len((await safari.words()).split()) == 24


async def test_a_link_keeps_to_its_address_and_ends_no_delay(wifi: Street, tmp_path: Path) -> None:
    bea = await wifi.phone()
    tablet = await wifi.phone()
    await bea.sends(wifi.link, name="Bea")
    await tablet.sends(wifi.link, name="Cy")
    bea.member.sessions.revoke(bea.member.sessions.all()[0])  # as in a restore
    await bea.sends((await wifi.ask(api.SignInMember("Bea"))).link)
    (first,) = bea.member.sessions.all()
    link = await link_of(bea)
    await wifi.restart()
    with reserve_port() as port:
        public = await wifi.move_to(own_address(tmp_path, "street.test", port))
        assert DEAD in await (await wifi.phone()).reads(link.replace(wifi.origin, public))
        tablet.http.headers["referer"] = link
        assert "Continue as Cy" in await tablet.sends(link)
    (moved,) = tablet.member.sessions.all()
    assert moved.paired_at == first.paired_at
    assert tablet.cookie().split(".")[1] == "link"
