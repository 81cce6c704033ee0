"""Mutes, blocks and block lists, as every page obeys them."""

import json
import os
import subprocess
import sys
import time
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from lichen.node.interface.paths import segment_of
from lichen.people.network import network_of
from lichen.web.data.readonly import PublicScriptPeer

pytestmark = pytest.mark.slow


async def text(site: Any, path: str) -> str:
    answer = await site.get(path)
    assert answer.status_code == 200
    return str(answer.text)


async def send(site: Any, path: str, **fields: str) -> None:
    assert (await site.post(path, fields)).status_code == 303
    await site.receive()


def last_private(site: Any) -> Any:
    peer = site.service.peer_for("")
    return peer.private.get(peer.log.at(peer.id, peer.log.received(peer.id)).key).content


@pytest.mark.main_path("moderation")
@pytest.mark.parametrize("what", ["person", "word", "thread"])
def test_a_mute_hides_until_it_ends(
    visit: Any, writer: Any, what: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        await site.call("social.follow", anna.id)
        key = anna.write(type="post", text="Zebra finale", channel="tv", mentions=[site.own])
        party = anna.write(type="gathering", title="Zebra finale") if what != "thread" else key
        anna.write(type="about", about=party, title="Zebra finale")
        await site.receive(anna)
        thread = f"/thread/{segment_of(key)}"
        more = [thread, "/gatherings?list=newest"]
        path, fields, why, places = {
            "person": (
                f"/moderation/{segment_of(anna.id)}",
                {},
                "Muted by you",
                [*more, "/search?q=finale"],
            ),
            "word": ("/moderation", {"word": "“FINALE”"}, "Has a word", more),
            "thread": (f"/activity{thread}", {"state": "muted"}, "You muted this thread", []),
        }[what]
        places += ["/", "/channel/tv", "/activity"]
        fields |= {"act": "mute", "reason": "My secret"}
        for until in ("2001-01-01", "soon", "0001-01-01"):
            refused = await site.post(path, fields | {"until": until})
            assert (refused.status_code, "My secret" in refused.text) == (400, True)
        for _ in range(2):
            await send(site, path, until="2100-01-31", **fields)
        assert (len(site.own_messages()), last_private(site)["type"]) == (2, "lichen-fact")
        assert [path for path in places if "Zebra" in await text(site, path)] == []
        with_hidden = await text(site, "/?hidden")
        assert ("Zebra" in with_hidden, why in with_hidden, "My secret" in with_hidden) == (
            True,
            True,
            False,
        )
        assert "My secret" in await text(site, "/moderation")
        for page_path in (f"{thread}?hidden", f"/people/{segment_of(anna.id)}"):
            assert "Zebra" in await text(site, page_path)
        public = network_of(PublicScriptPeer(site.service, site.service.apps[0]), site.own)
        assert public == public.showing_all()
        monkeypatch.setattr("lichen.people.network.time", SimpleNamespace(time=lambda: 4.2e9))
        assert [path for path in places if "Zebra" not in await text(site, path)] == []

    visit(scene)


def test_blocks_of_others_hide_and_say_why(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        troll, *friends = map(writer, range(1, 5))
        root = friends[0].write(type="post", text="Bread")
        troll.write(type="post", text="Buy pills", root=root)
        for number, friend in enumerate(friends):
            await site.call("social.follow", friend.id)
            friend.write(type="about", about=friend.id, name=f"Friend{number}")
            friend.write(type="contact", contact=troll.id, blocking=True, reason=f"Spam {number}")
        await site.receive(troll, *friends[:2])
        person = f"/moderation/{segment_of(troll.id)}"
        listing = f"/moderation/{segment_of(friends[1].id)}/list"
        assert "would hide 1 more person" in await text(site, listing)
        assert "Buy pills" in await text(site, "/")
        await send(site, listing, act="list")
        assert "On the block list of <bdi>Friend1" in await text(site, "/")
        await send(site, listing, act="list", on="")
        await site.receive(friends[2])
        for path in ("/", f"/thread/{segment_of(root)}"):
            page = await text(site, path)
            assert ("Buy pills" in page, "Friend2" in page, person in page) == (False, True, True)
        assert (await text(site, person)).count("Spam ") == 3
        for act, on, is_shown in (
            ("shown", "1", True),
            ("shown", "", False),
            ("threshold", "", True),
        ):
            await send(site, person, act=act, on=on)
            assert ("Buy pills" in await text(site, "/")) == is_shown

    visit(scene)


def test_the_sentences_about_a_private_block_do_not_run_together(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        page = await text(site, f"/moderation/{segment_of(writer(1).id)}")
        assert 'from them. <a href="/guide#people">Nobody' in " ".join(page.split())

    visit(scene)


@pytest.mark.parametrize("is_followed", [True, False])
def test_a_private_block_ends_privately(visit: Any, writer: Any, is_followed: bool) -> None:
    async def scene(site: Any) -> None:
        feed = writer(1).id
        path = f"/moderation/{segment_of(feed)}"
        if is_followed:
            await site.call("social.follow", feed)
        other = "moderation.unblock" if is_followed else "social.unfollow"
        for method in ("moderation.unblock", other):
            for _ in range(2):
                await send(site, path, act="block", private="yes", reason="Rude")
            assert (await text(site, path)).count("Rude") == 1
            await site.call(method, {"id": feed})
            assert last_private(site)["following"] is is_followed
        assert [*map(type, site.own_messages())] == ([dict] if is_followed else []) + [str] * 4
        await send(site, path, act="block", reason="Spam")
        await send(site, path, act="block", private="yes")
        block, withdrawal, _private = site.own_messages()[-3:]
        assert (block["reason"], withdrawal["blocking"]) == ("Spam", False)
        await send(site, path, act="unblock")
        assert last_private(site)["following"] is False

    visit(scene)


def test_news_only_counts_private_messages(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        peer = site.service.peer_for("")
        await peer.private.publish({"type": "post", "text": "Secret"}, [anna.id])
        (box,) = site.own_messages()
        anna.write(box)
        anna.add(box, time.time() * 1000)
        await site.receive(anna)
        news = await text(site, "/activity/news?after=0")
        assert json.loads(news)["news"]["title"] == "1 private message"
        assert not any(secret in news for secret in ("Secret", anna.id, segment_of(anna.id)))
        await site.call("moderation.mute", {"id": anna.id})
        assert json.loads(await text(site, "/activity/news?after=0"))["news"] is None

    visit(scene)


@pytest.mark.main_path("moderation")
def test_commands(visit: Any, writer: Any, tmp_path: Path) -> None:
    anna = writer(1)
    bert = writer(2)

    def lichen(*arguments: str) -> str:
        home = {**os.environ, "LICHEN_HOME": str(tmp_path / "site")}
        command = [sys.executable, "-m", "lichen", *arguments]
        return subprocess.check_output(command, env=home, text=True, timeout=120)

    async def scene(site: Any) -> None:
        anna.write(type="contact", contact=bert.id, blocking=True, reason="Red \x1b[31m")
        bert.write(type="post", text="Buy pills", channel="bread")
        await site.receive(anna, bert)
        await site.call("social.subscribe", {"channel": "bread"})
        await site.call("moderation.setList", {"id": anna.id})

    visit(scene)
    lichen("mute", "--word", "Finale", "--until", "7d")
    output = lichen("hidden")
    assert ": Red [31m" in output
    assert "“finale”  Muted by you.  Until" in output
    assert "You subscribe to #bread · On the block list of" in lichen("home", "--hidden")
