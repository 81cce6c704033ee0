"""Sign-in links that lead to an ``ssb:`` link, and the page that quits."""

import html
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from lichen.feed import invites
from lichen.feed.uris import to_uri
from lichen.node.errors import ApiError
from lichen.node.interface.paths import segment_of
from lichen.node.runtime.autostart import Autostart
from lichen.node.runtime.home import SESSIONS_SETTING

Play = Callable[[Any], None]
FROM_FILE = {
    "sec-fetch-site": "cross-site",
    "sec-fetch-mode": "navigate",
    "sec-fetch-dest": "document",
}
KEY = "A" * 43 + "="


def next_of(answer: Any) -> str:
    return html.unescape(answer.text.partition("0;url=")[2].partition('"')[0])


async def open_link(site: Any, link: str) -> Any:
    entered = await site.get((await site.call("web.open", {"link": link}))["url"])
    return await site.browser.get(next_of(entered), follow_redirects=True)


def test_a_link_only_shows_a_page(visit: Play, monkeypatch: pytest.MonkeyPatch) -> None:
    async def scene(site: Any) -> None:
        site.service.store.local.set_setting("welcomed", True)
        wanted: list[str] = []
        monkeypatch.setattr(
            type(site.service.blobs), "want", lambda _self, blob: wanted.append(blob)
        )
        for ref, section in ((f"@{KEY}.ed25519", "people"), (f"%{KEY}.sha256", "thread")):
            for link in (to_uri(ref), f"SSB://{to_uri(ref)[4:]}/"):
                assert (await open_link(site, link)).url.path == f"/{section}/{segment_of(ref)}"
        blob = f"&{KEY}.sha256"
        assert f'href="/blob/{segment_of(blob)}"' in (await open_link(site, to_uri(blob))).text

        address = f"net:127.0.0.1:1~shs:{KEY}"
        friend = invites.FriendLink(invites.parse_invite(address), b"\1" * 32, name="Ruth")
        assert (
            "Accept and follow" in (await open_link(site, invites.encode_friend_link(friend))).text
        )
        page = await open_link(site, f"ssb:address/multiserver?multiserverAddress={address}")
        assert address in page.text

        for link in ("ssb:feed/classic/cut", "//example.org", '"><script>', "\ud800", "a" * 99_999):
            page = await open_link(site, link)
            assert (page.status_code, page.url.path) == (400, "/link")
            assert "This link cannot be opened" in page.text
            assert "<script>" not in page.text
        assert (site.own_messages(), wanted, await site.call("conn.addresses")) == ([], [], [])

    visit(scene)


def test_a_browser_keeps_its_session(visit: Play) -> None:
    async def scene(site: Any) -> None:
        cookies, url = dict(site.browser.cookies), (await site.call("web.open"))["url"]
        site.browser.cookies.clear()  # withheld from a request that a file has caused
        first = await site.get(url, FROM_FILE)
        assert "set-cookie" not in first.headers
        site.browser.cookies.update(cookies)
        assert next_of(await site.get(next_of(first), {"sec-fetch-site": "same-origin"})) == "/"
        assert len(site.service.store.local.setting(SESSIONS_SETTING)) == 1
        site.browser.cookies.clear()
        assert "already been used" in (await site.get(url, FROM_FILE)).text

    visit(scene)


def test_only_a_peer_of_its_own_can_be_quit(visit: Play, tmp_path: Path) -> None:
    async def scene(site: Any) -> None:
        assert "/quit" not in (await site.get("/settings")).text
        with pytest.raises(ApiError, match="part of another program"):
            await site.call("lichen.stop")
        site.service.autostart = Autostart(tmp_path, False, lambda: None)
        assert "/quit" in (await site.get("/settings")).text
        assert 'action="/quit"' in (await site.get("/settings/quit")).text
        assert "lichen start --open --home" in (await site.post("/quit", {})).text
        await site.service.run_until_stopped()

    visit(scene)
