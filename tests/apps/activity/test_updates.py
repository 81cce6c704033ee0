"""Items that an app adds to Activity: order, paging, read state, notifications and privacy."""

import asyncio
import json
import re
import time
from pathlib import Path
from typing import Any

import pytest
from msgspec.structs import replace
from structlog.testing import capture_logs

from lichen.apps.activity import outlets, updates, work
from lichen.apps.activity.inbox import inbox_of
from lichen.feed.refs import feed_id_from_bytes, msg_id_from_bytes
from lichen.lab.corpus.feed import SignedFeed
from lichen.node.interface.paths import segment_of
from lichen.node.logs import log
from lichen.sdk import ActivityItem, ApiError, App, Peer
from lichen.sdk.testing import peers
from lichen.web.data.readonly import PublicScriptPeer, ScriptPeer
from lichen.words import N_

pytestmark = pytest.mark.slow


FEED = feed_id_from_bytes(bytes(32))
KEY = msg_id_from_bytes(bytes(32))
DAY_MS = 86_400_000


def item(text: str, **changes: Any) -> ActivityItem:
    sentence = N_("{name} asks", name="{name}")
    default = ActivityItem(f"id of {text}", KEY, FEED, sentence, text, "/asked", time.time() * 1000)
    return replace(default, **changes)


def app_with(items: list[ActivityItem], name: str = "asking") -> App:
    async def activity(_peer: Peer, now_ms: float) -> list[ActivityItem]:
        return [update for update in items if update.at_ms <= now_ms]

    return App(name, "lichen.apps.activity", activity=activity)


def install(site: Any, name: str = "asking") -> list[Any]:
    """Add an app to a peer; return the list of its items."""
    items: list[ActivityItem] = []
    site.service.apps = [*site.service.apps, app_with(items, name)]
    return items


async def texts(site: Any, **options: Any) -> list[str]:
    return [entry["text"] for entry in (await site.call("activity.list", options))["items"]]


async def mention(site: Any, author: Any, text: str) -> Any:
    if author.id not in site.service.peer_for("").known():
        await site.service.publish([{"type": "contact", "contact": author.id, "following": True}])
    content = {"type": "post", "text": text, "mentions": [site.own]}
    key = author.add(content, time.time() * 1000).key
    await site.receive(author)
    return site.service.store.log.get(key)


def test_updates_are_listed_counted_and_read_by_id(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        items = install(site)
        anna = writer(1)
        first = await mention(site, anna, "First")
        await mention(site, anna, "Last")
        odd = N_("{name} asks {what}", name="{name}", what="{0} {detail}")
        items.append(item("<b>{name}\ud800\n", at_ms=first.received_ms, sentence=odd))
        assert await texts(site) == ["Last", "<b>{name}", "First"]
        assert re.search(r'"activity.unread"[^>]*>3<', (await site.get("/activity/settings")).text)
        page = (await site.get("/activity?kind=update")).text
        assert 'href="/asked" dir="auto">&lt;b&gt;{name}</a>' in page
        assert "asks {0} {detail}" in page
        assert await texts(site, unread=True) == ["Last", "First"]

        read = replace(items.pop(), text="Renamed", at_ms=time.time() * 1000)
        assert await texts(site, kind="update") == []
        items += [read, item("Known late", at_ms=first.received_ms)]
        assert await texts(site, kind="update", unread=True) == ["Known late"]

    visit(scene)


def test_marking_leaves_out_what_came_after_the_list(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        items = install(site)
        await mention(site, writer(1), "Hello")
        items.append(item("Shown"))
        page = await site.call("activity.list")
        items.append(item("Due since"))
        assert len(await texts(site, unread=True)) == 3
        await site.call("activity.markRead", {key: page[key] for key in ("upTo", "upToUpdate")})
        assert await texts(site, unread=True) == ["Due since"]
        await site.post("/activity/read", {"newest": "1", "update": str(page["upToUpdate"])})
        await site.call("activity.markRead", {"kind": "mention"})
        assert await texts(site, unread=True) == ["Due since"]
        await site.call("activity.markRead", {"upTo": page["upTo"]})
        assert await texts(site, unread=True) == []

    visit(scene)


def test_a_request_of_an_app_is_quiet_also_after_its_mark_is_gone(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        items = install(site)
        eve = writer(2)
        key = eve.write(type="post", text="Hello")
        await site.receive(eve)
        invitation = item("Club", message=key, author=eve.id, kind="invitation", is_request=True)
        items += [
            invitation,
            replace(invitation, id="letter", text="Letter", kind="private", count=3),
        ]
        (row,) = (await site.call("activity.requests"))["rows"]
        assert row["counts"] == {"private": 3, "invitation": 1}
        assert await texts(site) == ["Club"]
        assert "Letter" in (await site.get(f"/requests/{segment_of(eve.id)}")).text
        quiet = (await site.get("/activity/news?after=0&update=0")).json()
        items[:] = [replace(invitation, is_request=False)]
        later = (await site.get(f"/activity/news?after=0&update={quiet['update']}")).json()
        assert (quiet["news"], later["news"]) == (None, None)
        assert "Club" in (await site.get("/activity")).text

    visit(scene)


def test_paging_skips_no_update(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        items = install(site)
        anna = writer(1)
        for number in range(12):
            stored = await mention(site, anna, f"Post {number}")
            items += [item(f"Item {number} {letter}", at_ms=stored.received_ms) for letter in "abc"]
        paged = []
        before = None
        while page := (await site.call("activity.list", {"limit": 2, "before": before}))["items"]:
            paged += [entry["text"] for entry in page]
            before = page[-1]["receivedNo"]
        assert paged == await texts(site, limit=200)
        first = (await site.get("/activity")).text
        (older,) = re.findall(r'href="([^"]*)" rel="next"', first)
        second = (await site.get(older)).text
        assert re.findall(r'dir="auto">((?:Post|Item)[^<]*)', first + second) == paged
        assert len(paged) == 48
        assert 'rel="next"' not in second

    visit(scene)


def test_after_a_restore_only_later_updates_are_unread(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        items = install(site)
        anna = writer(1)
        owner = writer(2)
        SignedFeed.__init__(owner, site.service.keyring.identity)
        owner.write(type="post", text="From the old machine")
        question = anna.write(type="poll", title="Asked long ago")
        await site.receive(owner, anna)
        arrived_ms = site.service.store.log.get(question).received_ms
        await asyncio.sleep(0.01)
        items += [
            item("Old question", message=question, at_ms=arrived_ms),
            item("Old reminder", message=question, at_ms=arrived_ms - DAY_MS),
            item("New reminder", message=question),
        ]
        assert len(await texts(site)) == 3
        assert await texts(site, unread=True) == ["New reminder"]

    visit(scene)


def test_read_state_survives_a_restart_and_is_bounded(
    visit: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(updates, "REMEMBERED_MAX", 3)
    lasting = item("Lasting")

    async def before(site: Any) -> None:
        items = install(site)
        for number in range(5):
            items[:] = [lasting, item(f"Passing {number}")]
            await site.call("activity.markRead")
        assert len(site.service.peer_for("activity").note(updates.NOTE)) == 3

    async def after(site: Any) -> None:
        install(site).extend([lasting, item("New")])
        assert await texts(site, unread=True) == ["New"]

    visit(before)
    visit(after)


def test_the_browser_is_notified_once_and_without_private_text(visit: Any) -> None:
    async def scene(site: Any) -> None:
        items, response = install(site), (await site.get("/activity/news")).json()

        async def news() -> Any:
            nonlocal response
            path = f"/activity/news?after={response['after']}&update={response['update']}"
            response = (await site.get(path)).json()
            return response["news"]

        items += [item("Soup?"), item("Last week", at_ms=time.time() * 1000 - 7 * DAY_MS)]
        single = await news()
        assert (single["title"], single["body"], single["path"]) == (
            "@AAAAAAA… asks",
            "Soup?",
            "/asked",
        )
        assert await news() is None
        items.append(item("Secret", is_private=True))
        expected = {"title": "1 update", "body": "", "path": "/activity", "items": []}
        assert (await news()).items() >= expected.items()
        items += [item("Bread?"), item("Secret too", is_private=True)]
        both = await news()
        assert (both["title"], [entry["text"] for entry in both["items"]]) == (
            "2 updates",
            ["Bread?"],
        )

    visit(scene)


def test_the_hook_runs_for_a_reminder_without_a_message(
    visit: Any, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name in ("DELAY_S", "PAUSE_S_MIN"):
        monkeypatch.setattr(outlets, name, 0.01)
    monkeypatch.setattr(outlets.Outlet, "CLOCK_S", 0.01)
    file = tmp_path / "told"
    file.touch()

    async def scene(site: Any) -> None:
        items = install(site)
        await site.call("activity.hook", {"command": ["sh", "-c", 'cat >> "$0"', str(file)]})
        async with work.run_outlets(site.service.peer_for("activity")), asyncio.timeout(60):
            items.append(item("Tomorrow", at_ms=time.time() * 1000 + 200))
            while "\n" not in file.read_text():  # noqa: ASYNC110 (another process writes)
                await asyncio.sleep(0.01)

    visit(scene)
    assert json.loads(file.read_text())["body"] == "Tomorrow"


def test_private_updates_are_not_cached_stored_or_given_to_a_public_token(
    visit: Any, tmp_path: Path
) -> None:
    async def scene(site: Any) -> None:
        install(site).append(item("Marzipan", is_private=True))
        app = next(app for app in site.service.apps if app.name == "activity")
        with pytest.raises(ApiError, match="may not read private"):
            await inbox_of(PublicScriptPeer(site.service, app))
        assert len((await inbox_of(ScriptPeer(site.service, app))).events["update"]) == 1
        page = await site.get("/activity")
        assert "Marzipan" in page.text
        assert "no-store" in page.headers["cache-control"]

    visit(scene)
    files = [path for path in tmp_path.rglob("*") if path.is_file()]
    assert not any(b"Marzipan" in file.read_bytes() for file in files)


def test_an_app_that_fails_is_logged_once_and_left_out(visit: Any) -> None:
    async def scene(site: Any) -> None:
        install(site, "broken").append(None)
        install(site).append(item("Soup?"))
        with capture_logs() as logged:
            log.reset()
            for _ in range(2):
                assert await texts(site) == ["Soup?"]
        assert [event["app"] for event in logged if "app" in event] == ["broken"]

    visit(scene)


def test_the_command_shows_and_marks_updates() -> None:
    with peers(1, apps=[app_with([item("Red \x1b[31m", is_private=True)])]) as (ana,):
        output = ana.run("activity", "--kind", "update", "--mark-read").stdout
        assert re.search(r" asks .* private  new\n +Red", output)
        assert "\x1b" not in output
        entry = json.loads(ana.run("activity", "--since", "1d", "--json").stdout)
        assert (entry["detail"], entry["link"], entry["isUnread"]) == (
            "{name} asks",
            "/asked",
            False,
        )
