"""Gatherings through pages and methods: whose change counts, lists, forms, reminders, calendars."""

import html
import re
import time
from collections.abc import Callable
from typing import Any

import pytest

from lichen.apps.gatherings.app import path_of
from lichen.feed.refs import blob_id_from_bytes
from lichen.node.errors import ApiError
from lichen.node.interface.peer import Peer

pytestmark = pytest.mark.slow


Visit = Callable[[Any], None]
SWAP = {"title": "Swap", "start": "2131-05-17T18:30", "end": "2131-05-17T21:00", "zone": "Tokyo"}


def hours(count: float) -> dict[str, int]:
    return {"epoch": int((time.time() + count * 3600) * 1000)}


def announce(host: Any, title: str, start: Any, **more: Any) -> Any:
    key = host.write(type="gathering")
    host.write(type="about", about=key, title=title, startDateTime=start, **more)
    return key


def fields_in(page: Any) -> dict[str, str]:
    fields = re.findall(r'<input[^>]* name="([^"]+)" value="([^"]*)"', page.text)
    return {name: html.unescape(value) for name, value in fields}


async def listed(site: Any, which: str) -> list[str]:
    """Return the titles on all pages of a list."""
    titles = []
    paths = [f"/gatherings?list={which}"]
    while paths:
        page = (await site.get(html.unescape(paths[0]))).text
        titles += re.findall(r"<h3>.*?<bdi>(.*?)</bdi>", page)
        paths = re.findall(r'href="([^"]+)" rel="next"', page)
    return titles


def test_the_latest_change_counts_unless_its_author_is_blocked(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        bert = writer(2)
        start = hours(50)
        end = hours(52)
        key = announce(anna, "Swap", start, endDateTime=end, location="Hall")
        moved = {"title": "Moved", "location": "Yard", "startDateTime": hours(-50)}
        bert.add({"type": "about", "about": key, **moved}, 9e12)
        bert.write(type="about", about=key, attendee={"link": bert.id})
        bert.write(type="about", about=key, attendee={"link": anna.id, "remove": True})
        await site.receive(bert, anna)
        gathering = await site.call("gatherings.get", {"id": key})
        assert (gathering["title"], gathering["endMs"]) == ("Moved", None)
        assert gathering["hostVersion"]["startMs"] == start["epoch"]
        assert "Place given by the organiser: <bdi>Hall" in (await site.get(path_of(key))).text
        assert gathering["editors"] == gathering["attendees"] == [bert.id]
        assert (await listed(site, "upcoming"), await listed(site, "past")) == ([], ["Moved"])

        await site.call("gatherings.edit", {"id": key, "title": "Mine"})
        assert await listed(site, "past") == ["Mine"], "a date in the future wins nothing"
        await site.call("social.block", {"id": bert.id})
        gathering = await site.call("gatherings.get", {"id": key})
        assert (gathering["location"], gathering["endMs"]) == ("Hall", end["epoch"])
        assert (gathering["attendees"], gathering["attendeeCount"]) == ([], 0)
        assert await listed(site, "upcoming") == ["Mine"]
        await site.call("social.block", {"id": anna.id})
        assert await listed(site, "newest") == []
        assert "hidden because you block" in (await site.get(path_of(key))).text

    visit(scene)


def test_lists_have_each_gathering_once_and_in_order(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        then = hours(-100)
        for n in reversed(range(45)):
            announce(anna, f"soon {n}", hours(10 + n))
            announce(anna, f"over {n}", then)
        announce(anna, "festival", hours(-200), endDateTime=hours(5))
        announce(anna, "open end", hours(-1))
        announce(anna, "short", hours(-2), endDateTime=hours(-1))
        undated = announce(anna, "undated", {"epoch": 1e300})
        post = anna.write(type="post", text="no gathering")
        anna.write(type="about", about=post, title="post", startDateTime=hours(5))
        await site.receive(anna)
        soon = [f"soon {n}" for n in range(45)]
        assert await listed(site, "upcoming") == ["festival", "open end", *soon]
        past, newest = await listed(site, "past"), await listed(site, "newest")
        assert (past[0], len(past), len(set(past))) == ("short", 46, 46)
        assert (newest[0], len(newest)) == ("undated", 94)
        assert "No date yet" in (await site.get(path_of(undated))).text
        assert (await site.get(f"{path_of(undated)}/gathering.ics")).status_code == 400
        for path in (path_of(post), "/gatherings/x/edit", "/gatherings?after=x"):
            assert (await site.get(path)).status_code == 404

    visit(scene)


def test_an_invalid_form_publishes_nothing_and_keeps_the_text(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        for name, text, reason in (
            ("title", " \u202e", "needs a title"),
            ("title", "x" * 201, "more than 200"),
            ("start", "", "needs a start"),
            ("end", "2131-05-17T18:00", "after the start"),
            ("zone", "Moon", "no time zone Moon"),
            ("description", "x" * 8000, "too long"),
            ("image", "x", "not a readable picture"),
        ):
            page = await site.post("/gatherings/new", {**SWAP, "location": '"<', name: text})
            assert (page.status_code, fields_in(page)["location"]) == (400, '"<')
            assert reason in page.text
        with pytest.raises(ApiError, match="cannot have recipients"):
            await site.call("gatherings.create", {**SWAP, "recps": [site.own]})
        assert site.own_messages() == []

    visit(scene)


@pytest.mark.main_path("gatherings")
def test_sending_again_makes_one_gathering(visit: Visit, monkeypatch: pytest.MonkeyPatch) -> None:
    async def fail_once(_peer: Peer, _contents: Any) -> Any:
        monkeypatch.undo()
        raise ApiError("limit", "The disk is full.")

    async def scene(site: Any) -> None:
        monkeypatch.setattr(Peer, "publish", fail_once)
        sent = [await site.post("/gatherings/new", {**SWAP, "once": "a"}) for _ in range(3)]
        assert [response.status_code for response in sent] == [400, 303, 303]
        assert [content["type"] for content in site.own_messages()] == [
            "gathering",
            "about",
            "about",
        ]

    visit(scene)


@pytest.mark.parametrize(
    ("zone", "shown"), [("GMT+2", "UTC+2"), ("+05:30", "Asia/Kolkata"), ("cest", "CET")]
)
def test_a_typed_zone_is_kept_by_later_changes(visit: Visit, zone: str, shown: str) -> None:
    async def scene(site: Any) -> None:
        key = (await site.call("gatherings.create", {**SWAP, "zone": zone}))["id"]
        form = fields_in(await site.get(f"{path_of(key)}/edit"))
        assert (form["start"], form["zone"]) == ("2131-05-17 18:30", shown)
        for same in ({"zone": shown}, {"zone": zone}, {"start": "17.5.2131 6:30 pm"}):
            assert (await site.call("gatherings.edit", {"id": key, **same}))["contents"] == []

    visit(scene)


def test_an_old_form_does_not_undo_other_changes(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        key = (await site.call("gatherings.create", SWAP))["id"]
        path = f"{path_of(key)}/edit"
        form = fields_in(await site.get(path))
        await site.call("gatherings.edit", {"id": key, "start": "2131-06-01 10:00"})
        await site.post(path, {**form, "location": "Hall"})
        assert site.own_messages()[-1].keys() == {"type", "about", "location", "branch"}
        form = fields_in(await site.get(path))
        assert (form["end"], form["zone"]) == ("2131-06-01 12:30", "Asia/Tokyo")
        await site.post(path, {**form, "end": "", "location": ""})
        gathering = await site.call("gatherings.get", {"id": key})
        assert (gathering["endMs"], gathering["location"]) == (None, "")

    visit(scene)


def test_a_picture_is_only_fetched_for_a_replicated_feed(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        key = announce(anna, "Swap", hours(50), image=blob_id_from_bytes(bytes(32)))
        await site.receive(anna)
        assert "This file is not here." in (await site.get(path_of(key))).text
        await site.call("social.follow", {"id": anna.id})
        assert "being asked for it" in (await site.get(path_of(key))).text
        form = fields_in(await site.get(f"{path_of(key)}/edit"))
        await site.post(f"{path_of(key)}/edit", {**form, "no-image": "on"})
        assert (await site.call("gatherings.get", {"id": key}))["image"] is None

    visit(scene)


def test_reminders_come_and_go(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        async def count() -> int:
            page = (await site.get("/gatherings")).text
            number = int(re.findall(r'data-watch="gatherings.due"[^>]*>(\d+)', page)[0])
            assert page.count("Starts soon:") == number
            return number

        anna = writer(1)
        keys = [announce(anna, "Swap", hours(n)) for n in (10, 100, -10)]
        await site.receive(anna)
        assert await count() == 0
        for key in keys * 2:
            await site.post(f"{path_of(key)}/attend", {"answer": "yes"})
        assert (await count(), len(site.own_messages())) == (1, 3)
        await site.post(f"{path_of(keys[0])}/dismiss", {})
        assert await count() == 0
        anna.write(type="about", about=keys[0], startDateTime=hours(12))
        await site.receive(anna)
        for lead, expected in (("day", 1), ("never", 0), ("hour", 0), ("week", 2), ("odd", 2)):
            await site.post("/gatherings/calendar", {"lead": lead})
            assert await count() == expected
        await site.post(f"{path_of(keys[0])}/attend", {"answer": "no"})
        assert await count() == 1

    visit(scene)


def test_an_answer_does_not_count_for_a_moved_gathering(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        async def shown_form() -> dict[str, str]:
            page = (await site.get(path_of(key))).text
            return {"answer": "yes", "saw": re.findall(r'name="saw" value="(\d+)"', page)[0]}

        anna = writer(1)
        key = announce(anna, "Swap", hours(10))
        await site.receive(anna)
        waiting = await shown_form()
        anna.write(type="about", about=key, startDateTime=hours(100))
        await site.receive(anna)
        assert "has been moved" in (await site.post(f"{path_of(key)}/attend", waiting)).text
        assert not site.own_messages()
        await site.post(f"{path_of(key)}/attend", await shown_form())
        assert len(site.own_messages()) == 1

    visit(scene)


def test_a_calendar_app_reads_the_feeds_by_their_tokens(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        text = "a,b;c\\\rEND:VEVENT\r\n\x1b" + "é🌱" * 50
        announce(anna, "Yesterday", hours(-24), description=text)
        announce(anna, "Long ago", hours(-24 * 40))
        await site.receive(anna)
        await site.call("gatherings.create", SWAP)
        page = (await site.get("/gatherings/calendar")).text
        attending, every = re.findall(r'value="(http[^"]+token=[^"]+)"', page)
        site.browser.cookies.clear()
        assert (await site.get(every.partition("?")[0])).status_code == 401
        assert (await site.get(attending)).text.count("BEGIN:VEVENT") == 1
        feed = await site.get(every)
        assert feed.headers["content-type"] == "text/calendar; charset=utf-8"
        assert max(map(len, feed.content.split(b"\r\n"))) <= 75
        lines = feed.content.decode().replace("\r\n ", "").split("\r\n")
        assert (lines.count("END:VEVENT"), lines.count("TRIGGER:-PT1440M")) == (2, 1)
        assert {"DTSTART:21310517T093000Z", "DTEND:21310517T120000Z"} <= set(lines)
        assert r"DESCRIPTION:a\,b\;c\\\nEND:VEVENT\n" + "é🌱" * 50 in lines

    visit(scene)


def test_search_leads_from_the_details_to_the_gathering(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        key = announce(anna, "Swap", hours(50), description="pumpkins")
        await site.receive(anna)
        page = (await site.get("/search?q=pumpkins")).text
        assert path_of(key) in page

    visit(scene)
