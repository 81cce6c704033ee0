"""Members' cookies, and what is left of a session after it has ended."""

import asyncio
import re
from collections.abc import Awaitable, Callable
from contextlib import closing
from functools import partial
from typing import Any
from urllib.parse import urlencode

import httpx
import pytest
from hosts import Phone, Street, text_of
from ports import HOST

from lichen.features.hosting import api, limits
from lichen.features.hosting.site.sessions import COOKIE
from lichen.features.recovery.words import words_of
from lichen.web import limits as web_limits
from lichen.web.rendering import Renderer

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]


async def ask_to_join(street: Street, name: str) -> Phone:
    phone = await street.phone()
    await phone.sends(street.link, name=name)
    return phone


async def sign_in(street: Street, words: str) -> Phone:
    phone = await street.phone()
    await phone.sends("/sign-in", words=words)
    return phone


def words_text(phone: Phone) -> str:
    return " ".join(words_of(phone.member.identity()))


async def send_slowly(
    phone: Phone, path: str, meanwhile: Callable[[], Awaitable[object]], **form: str
) -> int:
    """Send the fields of a form after the site has begun to wait for them. Return the status."""
    url = phone.http.base_url
    body = urlencode(form)
    head = [
        f"POST {path} HTTP/1.1",
        f"host: {url.netloc.decode()}",
        f"origin: https://{url.netloc.decode()}",
        f"cookie: {COOKIE}={phone.cookie()}",
        "content-type: application/x-www-form-urlencoded",
        f"content-length: {len(body)}",
        "expect: 100-continue",
    ]
    reader, writer = await asyncio.open_connection(
        HOST, url.port, ssl=httpx.create_ssl_context(verify=False), server_hostname=url.host
    )
    with closing(writer):
        writer.write("\r\n".join([*head, "", ""]).encode())
        assert b" 100 " in await reader.readuntil(b"\r\n\r\n")
        await meanwhile()
        writer.write(body.encode())
        status = int((await reader.readline()).split()[1])
    await writer.wait_closed()
    return status


async def test_cookies_are_hidden_from_scripts_and_other_sites(street: Street) -> None:
    tablet = await ask_to_join(street, "Bea")
    first = tablet.page.history[0].headers.get_list("set-cookie")
    await tablet.sends(f"{street.link}?new", name="Cy")
    second = tablet.page.history[0].headers.get_list("set-cookie")
    assert (len(first), len(second)) == (1, 3)
    for cookie in first + second:
        name, *attributes = cookie.split("; ")
        assert name.startswith("__Host-")
        assert {"HttpOnly", "Secure", "SameSite=lax", "Path=/"} <= set(attributes)


async def test_account_pages_ask_a_stranger_to_sign_in(street: Street) -> None:
    phone = await street.phone()
    for path in "/account", "/account/words", "/publishing":
        assert (await phone.http.get(path)).status_code == 401, path


async def test_the_browser_is_cleared_when_its_user_changes(street: Street) -> None:
    tablet = await ask_to_join(street, "Bea")
    bea = tablet.member
    for path, form in (
        (f"{street.link}?new", {"name": "Cy"}),
        ("/switch", {"member": bea.folder.name}),
        ("/leave", {}),
    ):
        await tablet.sends(path, **form)
        assert tablet.page.history[0].headers.get("clear-site-data") == '"cache"', path
    assert not [cookie for cookie in tablet.http.cookies.values() if bea.folder.name in cookie]


async def test_only_a_members_own_cookie_lets_them_take_a_turn(
    street: Street, monkeypatch: pytest.MonkeyPatch
) -> None:
    tablet = await ask_to_join(street, "Bea")
    bea = tablet.member
    await tablet.sends(f"{street.link}?new", name="Cy")
    cy = tablet.member
    await tablet.sends("/switch", member="0" * 12)
    assert tablet.member is cy
    await tablet.sends("/switch", member=bea.folder.name, back="//elsewhere.test")
    assert str(tablet.page.url) == f"{street.origin}/"

    async def offered(*cookies: str) -> list[str]:
        page = await tablet.http.get("/sign-in", headers={"cookie": "; ".join(cookies)})
        return re.findall(r"Continue as (\w+)", text_of(page))

    names = [f"{COOKIE}-{member.folder.name}" for member in (bea, cy)]
    cookies = [f"{name}={tablet.http.cookies[name]}" for name in names]
    assert await offered(*cookies) == ["Bea", "Cy"]
    assert await offered(cookies[0].removeprefix("__Host-")) == [], "a sibling name can set that"
    monkeypatch.setattr(limits, "PEOPLE_PER_BROWSER_MAX", 1)
    assert await offered(*cookies) == ["Cy"]


async def test_a_waiting_page_signs_out_only_its_own_member(street: Street) -> None:
    tablet = await ask_to_join(street, "Bea")
    await tablet.reads("/leave")
    old_tab = dict(re.findall(r'name="(page-owner)" value="(.*?)"', tablet.page.text))
    await tablet.sends(f"{street.link}?new", name="Cy")
    assert "Nothing was sent" in await tablet.sends("/leave", **old_tab)


async def test_signing_in_ends_former_and_unused_sessions(
    street: Street, monkeypatch: pytest.MonkeyPatch
) -> None:
    phone = await ask_to_join(street, "Bea")
    bea = phone.member
    words = words_text(phone)
    await phone.sends("/sign-in", words=words, keep="on")
    assert len(bea.sessions.all()) == 1

    shared = await ask_to_join(street, "Cy")
    cy = shared.member
    await shared.sends("/sign-in", words=words)
    assert cy.sessions.all() == []

    monkeypatch.setattr(limits, "SESSIONS_MAX", 2)
    await sign_in(street, words)
    assert len(bea.sessions.all()) == 2


async def test_a_form_is_dropped_if_its_session_ends_meanwhile(street: Street) -> None:
    bea = await street.join("Bea")
    member = bea.member

    async def sign_out(thief: Phone) -> None:
        await bea.sends("/account", end=member.sessions.id_of(thief.cookie()))

    for path, form, status in (
        ("/account/words", {"show": "on"}, 303),
        ("/account/move-out", {"sure": member.record.feed}, 303),
        ("/settings/look", {"theme": "dark"}, 401),
    ):
        thief = await sign_in(street, words_text(bea))
        assert await send_slowly(thief, path, partial(sign_out, thief), **form) == status, path
    assert member.record.state == "active"
    assert 'data-theme="dark"' not in (await bea.http.get("/settings")).text


async def test_a_form_is_dropped_if_its_peer_stops_meanwhile(street: Street) -> None:
    bea = await street.join("Bea")
    remove = partial(street.ask, api.RemoveMember("Bea"))
    assert await send_slowly(bea, "/settings/look", remove, theme="dark") == 503


async def test_a_slow_page_does_not_bring_an_ended_cookie_back(
    street: Street, monkeypatch: pytest.MonkeyPatch
) -> None:
    bea = await street.join("Bea")
    sessions = bea.member.sessions
    render = Renderer.render

    def sign_out_and_render(*arguments: Any) -> str:
        sessions.revoke(sessions.all()[0])
        return render(*arguments)

    assert "set-cookie" in (await bea.http.get("/settings")).headers
    monkeypatch.setattr(Renderer, "render", sign_out_and_render)
    page = await bea.http.get("/settings")
    assert page.status_code == 200
    assert "set-cookie" not in page.headers, "it would replace that of the browser's next user"


async def test_only_admitted_members_count_as_known_visitors(
    street: Street, monkeypatch: pytest.MonkeyPatch
) -> None:
    bea = await street.join("Bea")
    cy = await ask_to_join(street, "Cy")
    monkeypatch.setattr(web_limits, "REQUESTS_EACH_MAX", 0)
    assert [(await phone.http.get("/leave")).status_code for phone in (bea, cy)] == [429, 200]


async def test_the_phone_of_a_deleted_member_says_so(street: Street) -> None:
    bea = await street.join("Bea")
    await street.ask(api.RemoveMember("Bea"))
    await street.ask(api.DeleteMember("Bea"))
    assert "has been deleted here" in await bea.reads("/")
    assert "has been deleted here" not in await (await street.phone()).reads("/")


async def test_a_notice_notes_whether_the_words_were_used(street: Street) -> None:
    bea = await street.join("Bea")
    await (await street.phone()).sends("/sign-in", words=await bea.words())
    await (await street.phone()).sends((await street.ask(api.SignInMember("Bea"))).link)
    assert [browser.has_words for browser in bea.member.record.added_browsers] == [True, False]
