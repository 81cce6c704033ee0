"""The search of one chat, and the lists of its photos and files."""

import html
import re
from collections.abc import Callable
from typing import Any

import pytest

from lichen.apps.social.pages.chat_files import PAGE_MESSAGES
from lichen.apps.social.search.results import LIMIT_DEFAULT
from lichen.node.interface.paths import segment_of

pytestmark = pytest.mark.slow


Visit = Callable[[Any], None]
BLOB = f"&{'A' * 43}=.sha256"


def keys_in(page: str) -> list[str]:
    return re.findall(r'href="/thread/[^"#]+#m-([^"]+)"', page)


async def listed(site: Any, path: str) -> list[str]:
    """Return the messages that a page and all following ones link."""
    keys = []
    while path:
        page = await site.get(path)
        assert page.status_code == 200
        keys += keys_in(page.text)
        path = html.unescape("".join(re.findall('href="([^"]+)" rel="next"', page.text)))
    return keys


def newest_first(*keys: Any) -> list[str]:
    return [segment_of(key) for key in reversed(keys)]


async def join(site: Any, inviter: Any, *others: Any) -> str:
    inviter.invite(site.own, *(other.id for other in others))
    await site.receive(inviter.writer, *(other.writer for other in others))
    await site.call("groups.accept", {"group": inviter.group.id})
    return f"/search/groups/{segment_of(inviter.group.root)}"


def test_each_chat_finds_only_its_own_messages(visit: Visit, member: Any) -> None:
    async def scene(site: Any) -> None:
        ana = member(1)
        ben = member(2)
        text = f"Bins today\n\n![Bins]({BLOB})"
        in_group = ana.say(text)
        direct = ana.write_to(site.own, text)
        ana.whisper(site.own, text)
        ana.writer.write(type="post", text=text)
        ben.say(text)
        ben.write_to(site.own, text)
        group = await join(site, ana)
        await join(site, ben)
        conversation = f"/search/private/{segment_of(ana.id)}"
        for path, key in ((group, in_group), (conversation, direct)):
            assert f'href="{path}"' in (await site.get(path.removeprefix("/search"))).text
            for tail in ("?q=bin", "?q=%23bins", "?q=bins+OR+rain", "/photos"):
                assert await listed(site, path + tail) == newest_first(key), tail
            for tail in ("", "?q=rain", "?q=%3F", "?q=-bins", f"?q={ana.id[:9]}", "/files"):
                assert await listed(site, path + tail) == [], tail
            assert keys_in((await site.post(path, {"q": "to"})).text) == newest_first(key)
            for tail in ("?q=bin", "/photos"):
                assert (await site.get(path + tail)).headers["cache-control"] == "no-store"
        response = await site.post("/settings/data", {"act": "create", "name": "script"})
        (token,) = re.findall('id="token" value="(.*?)"', response.text)
        script = {"cookie": "", "authorization": f"Bearer {token}"}
        for path in (group, conversation):
            for tail in (".json", ".json?q=bins", "/photos.json"):
                assert (await site.get(path + tail, script)).status_code in {403, 404}, tail
        note = await site.call("private.write", {"people": [site.own], "text": "Bins"})
        notes = f"/search/private/{segment_of(site.own)}?q=bins"
        assert await listed(site, notes) == newest_first(note["message"]["key"])
        assert (await site.get(f"/search/groups/{segment_of(direct)}")).status_code == 404

    visit(scene)


def test_deleted_hidden_and_muted_messages_are_left_out(visit: Visit, member: Any) -> None:
    async def scene(site: Any) -> None:
        ana = member(1)
        ben = member(2, ana.group)
        text = f"Turnips\n\n![A turnip]({BLOB})\n\n[recipe.pdf]({BLOB})"
        circle = ana.say(type="circle", name="Mill Lane")
        visible = ana.say(text)
        hidden = ana.say(text)
        muted = ben.say(text)
        path = await join(site, ana, ben)
        chat = path.removeprefix("/search")
        own = []
        for _ in range(2):
            sent = await site.call("groups.write", {"group": ana.group.id, "text": text})
            own.append(sent["message"]["key"])
        pages = [f"{path}?q=turnip", f"{path}/photos", f"{path}/files"]
        for page in pages:
            assert {*await listed(site, page)} == {*newest_first(visible, hidden, muted, *own)}

        await site.post(chat, {"act": "delete", "message": own[0]})
        await site.post(chat, {"edits": own[1], "text": "Parsnips"})
        await site.call("moderation.mute", {"id": ben.id})
        ana.say(type="circle", circle=circle, root=circle, after=circle, hide={hidden: True})
        await site.receive(ana.writer)
        for page in pages:
            assert await listed(site, page) == newest_first(visible), page
        assert await listed(site, f"{path}?q=parsnip") == newest_first(own[1])

    visit(scene)


def test_long_chats_are_paged(visit: Visit, member: Any) -> None:
    async def scene(site: Any) -> None:
        ana = member(1)
        recording = ana.say(f"![audio:Minutes \\[draft\\]]({BLOB})")
        photos = [ana.say(f"![Frost]({BLOB})") for _ in range(PAGE_MESSAGES + 1)]
        photos.append(ana.say(f"![Wound]({BLOB})", contentWarning="Frost bite"))
        path = await join(site, ana)
        for tail, most in (("?q=frost", LIMIT_DEFAULT), ("/photos", PAGE_MESSAGES)):
            assert len({*keys_in((await site.get(path + tail)).text)}) == most
            assert [*dict.fromkeys(await listed(site, path + tail))] == newest_first(*photos)
        assert "Wound" not in (await site.get(f"{path}/photos")).text
        assert await listed(site, f"{path}/files") == newest_first(recording)

    visit(scene)


def test_in_the_browser_a_word_finds_longer_ones_too(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        ana = writer(1)
        exact = ana.write(type="post", text="A bin day at 140")
        longer = ana.write(type="post", text="Bins days at 1400")
        await site.receive(ana)
        for query in ("bin", "bin+day", "days+OR+bin", "bin+-da"):
            assert await listed(site, f"/search?q={query}") == newest_first(exact, longer), query
        for query in ("%22bin%22", "140"):
            assert await listed(site, f"/search?q={query}") == newest_first(exact), query
        assert await listed(site, "/search?q=bin+-day") == newest_first(longer)
        assert (await site.call("social.search", {"query": "bin"}))["count"] == 1
        assert (await site.get("/search.json?q=bin")).json()["asked"]["answer"]["count"] == 1

    visit(scene)
