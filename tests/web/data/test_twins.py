"""Pages as JSON, and the tokens of scripts."""

import dataclasses
import datetime as dt
import json
import re
from decimal import Decimal
from http import HTTPMethod
from typing import Any

import pytest

from lichen.api import tokens
from lichen.features.invites.friend_links import FriendLinks, IssuedLink, ShortForm
from lichen.node.interface.page import Shown, Visit
from lichen.node.interface.paths import segment_of
from lichen.web.data.twins import json_response
from lichen.words import N_, words_for

pytestmark = pytest.mark.slow


async def make_token(site: Any, **fields: str) -> str:
    page = await site.post("/settings/data", {"act": "create", "name": "script", **fields})
    assert page.headers["cache-control"] == "no-store"
    return str(re.findall('id="token" value="(.*?)"', page.text)[0])


def bearing(token: str) -> dict[str, str]:
    return {"cookie": "", "authorization": f"Bearer {token}"}


def test_a_twin_has_the_data_and_marks_nothing_as_read(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        author = writer(1)
        marks = site.service.store.local.read_marks
        key = author.write(type="post", text="moss \ud800")
        await site.receive(author)
        path, headers = f"/thread/{segment_of(key)}", bearing(await make_token(site))
        for asking in (headers, None):
            root = (await site.get(f"{path}.json", asking)).json()["page"]["root"]
            assert (root["text"], root["stored"]["value"]["author"]) == ("moss \ufffd", author.id)
        assert marks.read_to(key) == 0
        await site.get(path)
        assert (await site.get(f"{path}.json", headers)).json()["page"]["read_to_no"] == 1
        assert key in (await site.get("/search.json?q=moss", headers)).text
        for wrong in ("/thread/x.json", "/nowhere.json"):
            answer = await site.get(wrong, headers)
            assert (answer.status_code, answer.json()["error"]) == (404, "not-found")

    visit(scene)


@pytest.mark.main_path("tokens")
def test_a_token_only_reads_twins_until_it_is_revoked(visit: Any) -> None:
    async def scene(site: Any) -> None:
        token, other = await make_token(site), await make_token(site, name="other")
        local = site.service.store.local
        headers = bearing(token)
        assert token not in str(local.settings())
        moved = await site.get(f"/index.json?token={token}", {"cookie": ""})
        assert moved.headers["location"] == f"/welcome.json?token={token}"
        for path in ("/people", "/settings/data/feed.zip", "/live"):
            assert (await site.get(path, headers)).status_code == 401
        form = await site.browser.post("/write", headers=headers | {"origin": site.server.origin})
        assert form.status_code == 401
        for name in (" ", "other"):
            refused = await site.post("/settings/data", {"act": "create", "name": name})
            assert refused.status_code == 400
        first, _ = tokens.all_tokens(local)
        await site.post("/settings/data", {"act": "scripts", "digest": first.digest})
        assert (await site.get("/people.json", headers)).status_code == 401
        assert (await site.get("/people.json", bearing(other))).status_code == 200

    visit(scene)


def test_no_token_gets_drafts_links_or_keys(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        friend, headers = writer(1).id, bearing(await make_token(site, private="1"))
        FriendLinks.of(site.service).issued[friend] = IssuedLink(
            friend, "ssb:unsaid", "", 0, 1e12, short=ShortForm(friend, "ssb:unsaid", "ssb:unsaid")
        )
        private = f"/private/{segment_of(friend)}"
        link = f"/network/invite/{segment_of(friend)}"
        for path in ("/write", private):
            await site.post(path, {"text": "unsaid", "act": "preview", "draft": "new"})
        hidden = dict.fromkeys(("/write", private, link), "unsaid")
        for path, text in (hidden | {"/subscribe/channel/moss": "token="}).items():
            assert text in (await site.get(path)).text, path
            twin = await site.get(f"{path}.json", headers)
            assert twin.status_code == 200
            assert text not in twin.text, path
        for path in ("/private/key.json", f"{link}/invite.txt.json"):
            assert (await site.get(path, headers)).status_code == 404

    visit(scene)


def test_only_a_private_token_reads_a_private_circle(visit: Any) -> None:
    async def scene(site: Any) -> None:
        key = (await site.call("circles.create", {"name": "unsaid", "private": True}))["id"]
        poll = await site.call("polls.ask", {"kind": "proposal", "title": "unsaid", "circle": key})
        public = bearing(await make_token(site))
        private = bearing(await make_token(site, name="other", private="1"))
        circle = f"/circles/{segment_of(key)}"
        question = f"/questions/{segment_of(poll['id'])}"
        pages = [f"{circle}/{page}" for page in ("minutes", "questions", "settings", "invite")]
        for path in ("/circles", "/questions", circle, question, f"{question}/close", *pages):
            assert "unsaid" in (await site.get(f"{path}.json", private)).text, path
            assert (await site.get(f"{path}.json", public)).status_code == 403, path

    visit(scene)


def test_the_list_of_chats_is_the_same_for_a_private_token_and_closed_to_others(visit: Any) -> None:
    async def scene(site: Any) -> None:
        await site.call("groups.create", {"name": "unsaid"})
        public = bearing(await make_token(site))
        private = bearing(await make_token(site, name="other", private="1"))
        chats = (await site.get("/private.json", private)).json()["chats"]
        assert [chat["title"] for chat in chats] == ["unsaid"]
        for path in ("/private.json", "/activity.json?kind=mention", "/circles.json"):
            assert (await site.get(path, public)).status_code == 403, path

    visit(scene)


def test_only_a_private_token_reads_balances(visit: Any) -> None:
    async def scene(site: Any) -> None:
        circle = (await site.call("circles.create", {"name": "Lane", "private": True}))["id"]
        form = {"act": "propose", "circle": circle, "limit": "731.5 EUR"}
        account = (await site.post("/market/accounts/new", form)).headers["location"]
        public = bearing(await make_token(site))
        private = bearing(await make_token(site, name="other", private="1"))
        statement = (await site.get(f"{account}.json", private)).json()["statement"]["account"]
        assert (statement["balances"], statement["limits"]) == (
            {site.own: "0"},
            {site.own: "731.5"},
        )
        for path in (account, "/market/accounts", f"/circles/{segment_of(circle)}"):
            assert '"731.5"' in (await site.get(f"{path}.json", private)).text, path
            assert (await site.get(f"{path}.json", public)).status_code == 403, path

    visit(scene)


def test_what_is_for_the_template_alone_is_left_out(visit: Any) -> None:
    async def scene(site: Any) -> None:
        for path in ("/network", "/network/reach"):
            assert "reach" not in (await site.get(f"{path}.json")).json()

    visit(scene)
    peer: Any = None
    part = Shown("a.html", {"open": 1}, template_only={"code": "unsaid"})
    body = bytes(json_response({"parts": [part]}, Visit(peer, words_for("en"), 0), 200).body)
    assert json.loads(body)["parts"][0]["data"] == {"open": 1}
    assert b"unsaid" not in body


def test_any_data_becomes_json() -> None:
    @dataclasses.dataclass
    class Day:
        date: dt.date

    peer: Any = None
    data = {
        (1, 2): [Day(dt.date(2030, 1, 2)), {"b", "a"}, HTTPMethod.GET, N_("Settings"), True],
        "nothing": (b"key", len, object(), float("nan"), Day, Decimal("nan")),
        "exact": [Decimal("1E+2"), Decimal("-0.100"), Decimal("-0")],
    }
    answer = json_response(data, Visit(peer, words_for("de"), 0), 200)
    assert json.loads(bytes(answer.body)) == {
        "[1, 2]": [{"date": "2030-01-02"}, ["a", "b"], "GET", "Einstellungen", True],
        "nothing": [None] * 6,
        "exact": ["100", "-0.1", "0"],
    }
