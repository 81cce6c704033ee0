"""What is listed and counted, when it is read, and what following and muting change."""

import asyncio
import re
import time
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest

from lichen.apps.activity import events, inbox
from lichen.lab.corpus.feed import SignedFeed
from lichen.node.errors import ApiError
from lichen.node.interface.paths import segment_of
from lichen.store.views.queries import LimitedViews
from lichen.store.views.rows import decode_row

pytestmark = pytest.mark.slow


@pytest.fixture(params=[1_000, 1], ids=["from-the-log", "by-links"])
def either_way(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(inbox, "BATCH_MESSAGES", request.param)


async def say(site: Any, **content: Any) -> Any:
    (message,) = await site.service.publish([{"type": "post", **content}])
    return message.key


async def friend(site: Any, person: Any) -> Any:
    await say(site, type="contact", contact=person.id, following=True)
    return person


async def listed(site: Any, **options: Any) -> list[tuple[str, str]]:
    items = (await site.call("activity.list", options))["items"]
    return [(entry["kind"], entry["detail"] or entry["text"]) for entry in reversed(items)]


@pytest.fixture(autouse=True)
def patient_pages(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("lichen.web.limits.NUMBER_S_MAX", 60)


async def number(site: Any, path: str = "/activity/settings") -> str:
    """Open a page, and return the number in its navigation."""
    (count,) = re.findall(r'watch="activity.unread"[^>]*>([^<]*)<', (await site.get(path)).text)
    return str(count)


def mention(site: Any, author: Any, text: str = "Hello", **more: Any) -> Any:
    return author.write(type="post", text=text, mentions=[{"link": site.own}], **more)


@pytest.mark.main_path("activity")
@pytest.mark.usefixtures("either_way")
def test_each_kind_is_listed_once_until_it_is_withdrawn(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna, root = writer(1), await say(site, text="Bread")
        await say(site, text="My own reply", root=root)
        mention(site, anna, "Hidden", root=root, contentWarning="illness")
        anna.write(type="post", text="**Yes**", root=root)
        anna.write(type="vote", vote={"link": root, "value": 1, "expression": "🔥"})
        anna.write(type="vote", vote={"link": root, "value": 1, "expression": "Like"})
        anna.write(type="contact", contact=site.own, following=True)
        anna.write(type="about", about=site.own, name="Baker")
        anna.write(type="about", about=site.own, description="No name")
        other = anna.write(type="post", text="For others", mentions=[anna.id])
        anna.write(type="vote", vote={"link": other, "value": 1})
        odd: Any
        for odd in (None, 7, [[site.own]], {"link": [root]}):
            for kind in ("post", "vote", "contact", "about"):
                anna.write(type=kind, root=odd, mentions=odd, vote=odd, contact=odd, about=odd)
        await site.receive(anna)
        posts = [("mention", "illness"), ("reply", "Yes")]
        others = [("reaction", "Bread"), ("follow", ""), ("name", "Baker")]
        assert await listed(site) == posts + others
        assert await listed(site, kind="name") == [("name", "Baker")]
        anna.write(type="vote", vote={"link": root, "value": 0})
        anna.write(type="contact", contact=site.own, following=True, blocking=True)
        anna.write(type="about", about=site.own, name={"remove": True})
        await site.receive(anna)
        assert await listed(site) == posts

    visit(scene)


@pytest.mark.usefixtures("either_way")
def test_host_and_guests_are_notified_of_changes_to_a_gathering(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna, bert, start = writer(1), await friend(site, writer(2)), {"epoch": 4e12}
        request = {"title": "Mine", "start": "2131-05-17 18:30"}
        own_gathering = (await site.call("gatherings.create", request))["id"]
        attended, declined, other = (anna.write(type="gathering") for _ in range(3))
        await site.receive(anna)
        late = anna.write(type="gathering")
        anna.write(type="about", about=late, title="Walk", startDateTime=start)
        for key in (attended, declined, late):
            await say(site, type="about", about=key, attendee={"link": site.own})
        for key in (own_gathering, declined):
            await site.call("gatherings.attend", {"id": key, "attending": False})
        for key in (own_gathering, declined, other, await say(site, text="No gathering")):
            bert.write(type="about", about=key, startDateTime=start)
        bert.write(type="about", about=own_gathering, title="Cancelled")
        bert.write(type="about", about=attended, attendee={"link": bert.id})
        anna.write(type="about", about=late, location="Yard")
        await site.receive(bert)
        await site.receive(anna)
        items = (await site.call("activity.list", {"unread": True}))["items"]
        assert [(entry["text"], entry["detail"]) for entry in reversed(items)] == [
            ("Mine", "time"),
            ("Mine", "text"),
            ("Walk", "place"),
        ]
        page = (await site.get("/activity?kind=gathering")).text
        assert "changed the time of a gathering" in page
        assert f'href="/gatherings/{segment_of(own_gathering)}"' in page

    visit(scene)


@pytest.mark.parametrize("is_secret", [False, True])
def test_a_block_hides_what_is_listed(visit: Any, writer: Any, is_secret: bool) -> None:
    async def scene(site: Any) -> None:
        anna = await friend(site, writer(1))
        mention(site, anna)
        await site.receive(anna)
        assert await number(site) == "1"
        secret = {"recps": [site.own]} if is_secret else {}
        await say(site, type="contact", contact=anna.id, blocking=True, **secret)
        assert await listed(site) == []
        await say(site, type="contact", contact=anna.id, blocking=False, **secret)
        assert await listed(site) == [("mention", "Hello")]

    visit(scene)


def test_the_unread_count_drops_when_items_are_seen(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = await friend(site, writer(1))
        first = mention(site, anna)
        mention(site, anna)
        anna.write(type="contact", contact=site.own, following=True)
        await site.receive(anna)
        assert await number(site) == "3"
        assert await number(site, f"/thread/{segment_of(first)}") == "2"
        assert await number(site, "/activity?kind=follow") == "1"
        assert (await site.get("/activity")).text.count("new-word") == 1
        assert await number(site) == "0"
        for count in range(35):
            mention(site, anna, f"Text {count}")
        await site.receive(anna)
        page = (await site.get("/activity")).text
        older = (await site.get(re.findall(r'href="([^"]+)" rel="next"', page)[0])).text
        assert re.findall(r"Text (\d+)", page + older) == [str(34 - n) for n in range(35)]
        mention(site, anna, "Since the page was made")
        await site.receive(anna)
        assert await number(site) == "36"
        await site.post("/activity/read", {"newest": re.findall(r'"newest" value="(\d+)', page)[0]})
        assert await listed(site, unread=True) == [("mention", "Since the page was made")]

    visit(scene)


@pytest.mark.usefixtures("either_way")
def test_threads_count_from_joining_or_following_until_muted(
    visit: Any, writer: Any, tmp_path: Path
) -> None:
    anna = writer(1)
    joined = anna.write(type="post", text="A")
    followed = anna.write(type="post", text="B")

    async def scene(site: Any) -> None:
        anna.write(type="post", text="Before", root=joined)
        reply = anna.write(type="post", text="Before", root=followed)
        await site.receive(anna)
        assert await listed(site) == []
        for is_changed in (True, False):
            answer = await site.call("activity.setThread", {"id": reply, "state": "followed"})
            assert (answer["thread"], answer["changed"]) == (followed, is_changed)
        (fact,) = site.own_messages()
        assert fact.endswith(".box")
        await say(site, text="Me too", root=joined)
        anna.write(type="post", text="In A", root=joined)
        anna.write(type="post", text="In B", root=followed)
        await site.receive(anna)
        assert await listed(site) == [("reply", "In A"), ("reply", "In B")]
        await site.post(f"/activity/thread/{segment_of(joined)}", {"state": "muted"})
        assert await listed(site) == [("reply", "In B")]

    async def from_the_log_alone(site: Any) -> None:
        assert await listed(site) == [("reply", "In B")]

    visit(scene)
    for name in ("local.db", "private.db", "views.db"):
        (file,) = tmp_path.rglob(name)
        file.unlink()
    visit(from_the_log_alone)


def test_after_a_migration_old_replies_are_found_and_read(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        owner = writer(2)
        SignedFeed.__init__(owner, site.service.keyring.identity)
        root = owner.write(type="post", text="From the old machine")
        anna.write(type="post", text="Old", root=root)
        await site.receive(anna)
        assert await listed(site) == []
        await site.receive(owner)
        anna.add({"type": "post", "text": "New", "root": root}, time.time() * 1000 + 1000)
        await site.receive(anna)
        assert await listed(site) == [("reply", "Old"), ("reply", "New")]
        assert await listed(site, unread=True) == [("reply", "New")]

    visit(scene)


def test_the_log_may_be_folded_newest_first(
    visit: Any, writer: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene(site: Any) -> None:
        anna = await friend(site, writer(1))
        mention(site, anna)
        anna.write(type="contact", contact=site.own, following=True)
        anna.write(type="contact", contact=site.own, following=False)
        await site.receive(anna)
        with monkeypatch.context() as patch:
            patch.setattr(LimitedViews, "folded", lambda *_: ((4, 4),))
            assert await number(site, "/activity") == "0"
        assert await listed(site, unread=True) == [("mention", "Hello")]

    visit(scene)


def test_work_and_memory_are_bounded(
    visit: Any, writer: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    decoding = Mock(wraps=decode_row)
    monkeypatch.setattr(inbox, "decode_row", decoding)
    monkeypatch.setattr(inbox, "BATCH_MESSAGES", 10)
    monkeypatch.setattr(events, "EVENTS_MAX", 2)

    async def scene(site: Any) -> None:
        anna = writer(1)
        for _ in range(100):
            anna.write(type="post", text="For others")
        for count in (1, 2, 3):
            mention(site, anna, f"Text {count}")
            await site.receive(anna)
            await asyncio.gather(listed(site), listed(site))
            assert decoding.call_count == count
        assert await listed(site) == [("mention", "Text 2"), ("mention", "Text 3")]

    visit(scene)


def test_private_text_stays_out_and_bad_input_is_named(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        secret = await say(site, text="heron", recps=[site.own, anna.id])
        anna.write(type="vote", vote={"link": secret, "value": 1})
        await site.receive(anna)
        assert await listed(site) == [("reaction", "")]
        for method, options, reason in (
            ("setThread", {"id": secret, "state": "muted"}, "is private"),
            ("setThread", {"id": secret, "state": "x"}, "followed, muted"),
            ("setThread", {"id": 7, "state": "muted"}, "not a message id"),
            ("list", {"kind": "x"}, "mention, reply"),
            ("list", {"limit": 0}, "limit"),
            ("markRead", {"upTo": "x"}, "upTo"),
            ("hook", {"command": "echo x"}, "`command`"),
            ("hook", {"command": ["a\0"]}, "list of texts"),
        ):
            with pytest.raises(ApiError, match=reason):
                await site.call(f"activity.{method}", options)
        assert (await site.get("/activity/thread/x")).status_code == 404
        await site.post("/activity/read", {"newest": "9" * 18})
        mention(site, anna)
        await site.receive(anna)
        assert await listed(site, unread=True) == [("mention", "Hello")]

    visit(scene)
