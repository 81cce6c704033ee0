"""The site's links work as they arrive, and one that cannot work never asks for words."""

import pytest
from hosts import Street, text_of

from lichen.features.hosting import api, limits
from lichen.feed.invites import parse_invite
from lichen.node.interface.paths import segment_of

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]

DEAD = "This link does not work"
SECRET = "ab2oli34il56"


@pytest.fixture
def known_secret(street: Street, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("lichen.features.hosting.admission._secret", lambda _poster, _key: SECRET)


async def test_damaged_links_lead_to_their_pages(street: Street) -> None:
    bea = await street.phone()
    other = await street.phone()
    assert parse_invite(street.link).text == street.link
    for link in f"{street.link}/", street.link.replace("/join/", "//Join//"), street.link.upper():
        assert "could read your private messages" in await bea.reads(link), link
    await bea.sends(f"{street.link}).%E2%80%8F&utm_source=mail", name="Bea")
    await street.admit(bea)

    link = (await street.ask(api.SignInMember("Bea"))).link.upper() + "/?fbclid=1"
    assert "This link works once" in await other.reads(link)
    await other.sends(link)
    assert other.member is bea.member

    stranger = await street.phone()
    circle = f"/circles/{segment_of(street.circle)}"
    assert "Mill Lane" in await other.reads(f"{circle.replace('circles', 'Circles')})./")
    assert f'name="back" value="{circle}"' in (await stranger.http.get(f"{circle}.")).text
    assert "incomplete or mistyped" in await other.reads(circle[:-5])

    link = (await street.ask(api.InviteMember("Cy"))).link
    assert "I have done that" in await stranger.reads(f"{link}_/")
    assert 'name="words"' in (await stranger.http.get(f"{link}_/?words")).text


async def test_a_link_that_is_cut_short_says_so(street: Street) -> None:
    phone = await street.phone()
    circle = f"/circles/{segment_of(street.circle)}"
    cut = ("/join", "/Join/", "/join/…", "/join/a/b", "/sign-in/", "/Sign-In/abc/", "/move-here")
    for link in (*cut, f"{street.link[:-1]}/", circle[:-1]):
        page = await phone.http.get(link)
        assert (page.status_code, DEAD in text_of(page)) == (404, True), link
    assert (await phone.http.get("/sign-in")).status_code == 200
    pages = [await phone.http.get(path) for path in ("/circles/new", "/circles/old", "/joined")]
    assert {(page.status_code, text_of(page)) for page in pages} == {(401, text_of(pages[0]))}


@pytest.mark.usefixtures("known_secret")
async def test_each_reading_of_a_wrong_secret_is_an_attempt(
    street: Street, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(limits, "ATTEMPTS_MAX", 5)
    phone = await street.phone()
    for typed in "A820-1134-1156", "ab2oli34i156":
        assert "could read your private messages" in await phone.reads(f"/join/{typed}")
    guesses = ("/join/zz1zzz1zzzzz/", "/Join/zzzz", f"/join/{SECRET}")
    assert [(await phone.http.get(guess)).status_code for guess in guesses] == [404, 404, 429]


async def test_the_host_name_may_be_spelled_differently(street: Street) -> None:
    phone = await street.phone()
    host = street.origin.removeprefix("https://")
    del phone.http.headers["origin"]
    assert (await phone.http.get(street.link, headers={"host": host.upper()})).status_code == 200
    dotted = {"host": host.replace(":", ".:")}
    page = await phone.http.get(f"{street.link}?a=1", headers=dotted, follow_redirects=False)
    assert page.headers["location"] == f"{street.link.removeprefix('https:')}?a=1"
    assert (await phone.http.get("/", headers={"host": "elsewhere.test."})).status_code == 403
