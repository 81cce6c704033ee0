"""Invites, sign-in, roles and notices over HTTP."""

import asyncio
import re
from typing import Any
from urllib.parse import unquote

import pytest
from callers import Caller

from lichen.feed.rooms import alias_claim, sign_in_claim
from lichen.node.errors import ApiError, store_errors
from lichen.node.invites.websites import look_up
from lichen.node.net.http import HttpClient
from lichen.node.net.transports.route import Route
from lichen.rooms import limits
from lichen.rooms.website.visit import status_of
from lichen.store.errors import DISK_FULL, StoreWriteFailed
from lichen.web import limits as web_limits

pytestmark = pytest.mark.slow


HTTP = HttpClient(Route(), allows_loopback=True)


async def claim(browser: Any, code: str, feed: str = "") -> Any:
    sent = {"id": feed or Caller().id, "invite": code}
    return (await browser.post("/invite/consume", json=sent)).json()


async def test_one_of_many_claims_wins_and_may_ask_again(at: Any) -> None:
    browser = at.browser()
    code = at.db.invites.create(at.site.id)
    answers = await asyncio.gather(*(claim(browser, code) for _ in range(30)))
    assert [answer["status"] for answer in answers].count("successful") == 1
    (winner,) = at.db.members.all()
    assert (await claim(browser, code, winner.id))["multiserverAddress"] == at.site.address


async def test_an_invite_link_may_have_a_slash_before_its_query(at: Any) -> None:
    code = at.db.invites.create(at.site.id)
    assert (await at.browser().get(f"/join/?invite={code}&encoding=json")).json()["invite"] == code


async def test_damaged_links_lead_to_their_pages(at: Any) -> None:
    browser = at.browser()
    member = await at.caller()
    code = at.db.invites.create(at.site.id)
    signature = member.sign(alias_claim(at.site.id, member.id, "anna"))
    await member.ask("room.registerAlias", "anna", signature)
    invite = at.site.invite_link(code)
    url = at.site.url
    for link in invite.upper(), f"{invite}).?fbclid=1", f"{url}//join//?a=1&amp;invite={code}_":
        assert f"invite={code}&amp;" in (await browser.get(link)).text, link
        assert (await look_up(HTTP, link)).code == code
    for link in f"{url}//Anna//", f"{url}/Alias/anna_%E2%80%8F", f"{url}/anna&utm_source=mail":
        assert (await look_up(HTTP, link)).member == member.id
    for path in "/Join/Me/", "/join/me%23abc", "/join//me.":
        assert "You are invited" in (await browser.get(path)).text
    token = at.db.sessions.make_link(member.id)
    assert f'value="{token}"' in (await browser.get(f"/Login/?token={token}%3E")).text


async def test_bad_invites_say_why_and_a_refusal_uses_none(at: Any) -> None:
    browser, invites, banned = at.browser(), at.db.invites, await at.caller()
    good = invites.create(at.site.id)
    revoked = invites.create(banned.id)
    at.db.members.ban(banned.id)
    for code, complaint in (
        (invites.create(at.site.id, days=-1), "expired"),
        (revoked, "revoked"),
        (good[:-3], "incomplete"),
        ("0" * 64, "not known"),
    ):
        assert complaint in (await claim(browser, code))["error"]
        assert complaint in (await browser.get(at.site.invite_link(code))).text
    for body in (b"", b"[]", b"\xff", b'{"x":' + b"[" * 50_000, bytes(200_000)):
        assert (await browser.post("/invite/consume", content=body)).status_code == 400
    assert "banned" in (await claim(browser, good, banned.id))["error"]
    assert "not a feed id" in (await claim(browser, good, "@short"))["error"]
    at.db.settings.change({"members": 0})
    assert "full" in (await claim(browser, good))["error"]
    assert [invite.uses for invite in invites.all()] == [1]


async def test_public_invites_are_bounded_and_end_with_the_mode(at: Any, monkeypatch: Any) -> None:
    for name, value in (("PUBLIC_INVITES_MAX", 2), ("PAGES_BURST", 3), ("PAGES_PER_S", 1e-9)):
        monkeypatch.setattr(limits, name, value)
    at.db.settings.change({"mode": "open"})
    browser = at.browser()
    as_json = {"accept": "application/json"}
    answers = [await browser.post("/create-invite", headers=as_json) for _ in range(4)]
    assert [answer.status_code for answer in answers] == [200, 200, 200, 429]
    assert answers[0].json()["url"].startswith(f"{at.site.url}/join?invite=")
    assert len(at.db.invites.all()) == 2
    at.db.settings.change({"mode": "community"})
    assert at.db.invites.all() == []


async def test_sign_in_needs_a_member_its_signature_and_the_same_browser(at: Any) -> None:
    browser, member, stranger = at.browser(), await at.caller(), await at.caller(None)
    ours = unquote(re.findall(r";sc=([^&]+)", (await browser.get("/login")).text)[0])
    tries = [(stranger, stranger), (member, stranger), (member, member), (member, member)]
    answers = []
    for who, signer in tries:
        solution = signer.sign(sign_in_claim(at.site.id, who.id, ours, "A" * 43))
        answers.append(await who.ask("httpAuth.sendSolution", ours, "A" * 43, solution))
    assert answers == [False, False, True, False]
    assert (await at.browser().post("/login")).url.path == "/login"
    assert (await browser.post("/login")).url.path == "/admin"
    at.db.members.remove(member.id)
    assert (await browser.get("/admin")).url.path == "/login"
    link = {"token": at.db.sessions.make_link(at.site.id)}
    assert [(await browser.post("/login", data=link)).status_code for _ in "12"] == [200, 403]


async def test_roles_keep_to_their_own(at: Any) -> None:
    member, moderator, admin = [(await at.caller(r)).id for r in ("member", "moderator", "admin")]
    at.db.invites.create(admin)
    for who, part, form, status in (
        (member, "bans", {"id": Caller().id}, 403),
        (member, "invites", {"revoke": "1"}, 404),
        (member, "invites", {"uses": "5"}, 400),
        (moderator, "settings", {"mode": "open"}, 403),
        (moderator, "members", {"id": member, "role": "admin"}, 403),
        (moderator, "bans", {"id": admin}, 403),
        (admin, "settings", {"members": "-1"}, 400),
        (moderator, "bans", {"id": f' "{member}" ', "comment": "why"}, 200),
    ):
        assert (await at.browser(who).post(f"/admin/{part}", data=form)).status_code == status
    elsewhere = {"origin": "https://other.example"}
    await at.browser(admin).post("/admin/bans", data={"id": moderator}, headers=elsewhere)
    await at.browser().post("/admin/bans", data={"id": moderator})
    assert [(ban.id, ban.comment) for ban in at.db.members.bans()] == [(member, "why")]
    assert (await at.browser(admin).get("/metrics")).status_code == 401


async def test_notice_is_in_the_language_of_the_browser(at: Any) -> None:
    at.db.notices.put("conduct", "en", "**Be kind** <script>")
    at.db.notices.put("conduct", "pt_BR", "Seja gentil")
    for wanted, text in (("fi,pt;q=0.8", "Seja gentil"), ("fi", "kind</strong> &lt;script")):
        page = await at.browser().get("/notice/conduct", headers={"accept-language": wanted})
        assert text in page.text


async def test_silent_connections_give_way(at: Any, monkeypatch: Any) -> None:
    monkeypatch.setattr(web_limits, "CONNECTIONS_MAX", 3)
    monkeypatch.setattr(web_limits, "CROWDED_S_MAX", 1.0)
    silent = [await asyncio.open_connection(*at.web) for _ in range(5)]
    assert (await at.browser().get("/health")).json() == {"status": "ok"}
    assert await silent[0][0].read() == b""
    for _, writer in silent:
        writer.close()


def test_a_store_without_space_is_no_fault_of_the_visitor() -> None:
    with pytest.raises(ApiError) as raised, store_errors():
        raise StoreWriteFailed(DISK_FULL)
    assert (raised.value.slug, status_of(raised.value)) == ("limit", 503)
