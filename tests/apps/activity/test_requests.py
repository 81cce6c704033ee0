"""What unknown people send is listed under Requests, and causes no notification or download."""

import json
import os
import random
import re
import time
from typing import Any

import pytest

from lichen.apps.activity import events, news
from lichen.apps.activity.events import Event, EventIndex
from lichen.apps.activity.rules import FOLLOW, MENTION, Concern
from lichen.apps.social.pages.threads import watch_fresh
from lichen.feed.formats.sealing import SEAL_BYTES, seal_content
from lichen.feed.message import FeedId, MsgId
from lichen.node.errors import ApiError
from lichen.node.interface.paths import segment_of
from lichen.sdk.web import Visit
from lichen.words import words_for

pytestmark = pytest.mark.slow


BLOB = "&" + "B" * 42 + "A=.sha256"
HOUR_MS = 3_600_000


@pytest.fixture(autouse=True)
def patient_pages(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("lichen.web.limits.NUMBER_S_MAX", 60)


def now(author: Any, **content: Any) -> Any:
    return author.add({"type": "post", "text": "Hello", **content}, time.time() * 1000).key


async def say(site: Any, **content: Any) -> Any:
    return (await site.service.publish([{"type": "post", "text": "Mine", **content}]))[0].key


async def relate(site: Any, person: Any, act: str = "follow") -> None:
    form = {"act": act, "back": "/requests"}
    answer = await site.post(f"/people/{segment_of(person.id)}/relate", form)
    assert answer.headers["location"] == "/requests"


async def rows(site: Any, **options: Any) -> dict[str, dict[str, int]]:
    page = await site.call("activity.requests", options)
    return {row["author"]: row["counts"] for row in page["rows"]}


async def told(site: Any, after: int = 0) -> str | None:
    news = (await site.get(f"/activity/news?after={after}&update=0")).json()["news"]
    return news and str(news["summary"])


async def count(site: Any) -> int:
    page = (await site.get("/activity/settings")).text
    return int(re.findall(r'watch="activity.unread"[^>]*>(\d+)<', page)[0])


def note_wants(site: Any, monkeypatch: pytest.MonkeyPatch) -> list[str]:
    wanted: list[str] = []
    monkeypatch.setattr(type(site.service.blobs), "want", lambda _self, blob: wanted.append(blob))
    return wanted


def test_a_stranger_has_one_quiet_row_until_followed(
    visit: Any, writer: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene(site: Any) -> None:
        ana = writer(1)
        eve = writer(2)
        wanted = note_wants(site, monkeypatch)
        await relate(site, ana)
        now(ana, type="about", about=ana.id, name="Ana")
        now(ana, type="contact", contact=eve.id, following=True)
        now(eve, type="about", about=eve.id, image=BLOB)
        now(eve, type="contact", contact=site.own, following=True)
        now(eve, type="about", about=site.own, name="Rude name")
        for _ in range(40):
            now(eve, text=f"Rude ![x]({BLOB})", mentions=[site.own])
        await site.receive(ana, eve)
        assert site.service.peer_for("").replicates(eve.id)
        assert await rows(site) == {eve.id: {"mention": 40, "follow": 1, "name": 1}}
        assert (await told(site), await count(site)) == (None, 0)
        listed = (await site.call("activity.list", {"limit": 200}))["items"]
        assert [entry["isRequest"] for entry in listed] == [True] * 42
        page = (await site.get("/requests")).text
        assert "40 mentions, 1 name for you, follows you" in page
        assert re.search("Followed by.*Ana", page)
        assert "Rude" not in page + (await site.get("/activity")).text
        opened = (await site.get(f"/requests/{segment_of(eve.id)}")).text
        (older,) = re.findall('href="([^"]+)" rel="next"', opened)
        assert (opened + (await site.get(older)).text).count(">Rude") == 41
        assert wanted == []

        await relate(site, eve)
        assert (await rows(site), await told(site)) == ({}, None)
        assert "Rude" in (await site.get("/activity")).text
        now(eve, mentions=[site.own])
        await site.receive(eve)
        assert await told(site) == "1 mention"
        await relate(site, eve, "unfollow")
        assert await rows(site) == {eve.id: {"mention": 41, "follow": 1, "name": 1}}
        assert "Rude" not in (await site.get("/activity")).text
        await relate(site, eve, "block")
        assert await rows(site) == {}

    visit(scene)


def test_answers_are_exempt_but_claimed_roots_are_not(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        eve, own_post = writer(2), await say(site)
        record = await say(site, type="tag", version=1)
        other = now(eve)
        now(eve, root=own_post)
        now(eve, root=own_post, mentions=[site.own])
        now(eve, type="vote", vote={"link": own_post, "value": 1})
        now(eve, root=other, mentions=[site.own])
        now(eve, root=record)
        now(eve, type="vote", vote={"link": record, "value": 1})
        await site.receive(eve)
        requests = {eve.id: {"mention": 1, "reply": 1, "reaction": 1}}
        assert (await told(site), await rows(site)) == ("1 mention, 1 reply, 1 reaction", requests)
        await site.call("activity.setThread", {"id": own_post, "state": "muted"})
        assert (await told(site), await rows(site)) == (None, requests)
        await site.call("activity.setThread", {"id": own_post, "state": "default"})
        assert await told(site)
        await site.call("social.delete", {"id": own_post})
        assert await told(site) is None
        assert await rows(site) == {eve.id: {"mention": 2, "reply": 2, "reaction": 2}}

    visit(scene)


def test_the_own_profile_omits_requests_below_a_deleted_post(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        eve, own_post = writer(2), await say(site)
        now(eve, root=own_post, text="unwelcome")
        await site.receive(eve)
        profile = f"/people/{segment_of(site.own)}"
        assert "unwelcome" in (await site.get(profile)).text
        await site.call("social.delete", {"id": own_post})
        assert "unwelcome" not in (await site.get(profile)).text

    visit(scene)


def test_rows_are_paged_and_return_after_a_dismissal(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        people = [writer(number) for number in range(1, 36)]
        for person in people:
            now(person, mentions=[site.own])
        await site.receive(*people)
        first = (await site.get("/requests")).text
        (older,) = re.findall('href="([^"]+)" rel="next"', first)
        both = first + (await site.get(older)).text
        assert len(re.findall('href="/requests/', both)) == 35
        assert re.search(r'activity.requests">35<', (await site.get("/activity")).text)
        await site.call("activity.dismissRequests", {"id": people[0].id})
        assert await rows(site, dismissed=True) == {people[0].id: {"mention": 1}}
        now(people[1], mentions=[site.own])  # after the page was shown
        await site.receive(people[1])
        await site.post("/requests", {"newest": re.findall(r'"newest" value="(\d+)', first)[0]})
        now(people[0], mentions=[site.own])
        await site.receive(people[0])
        assert await rows(site) == {person.id: {"mention": 2} for person in people[:2]}
        with pytest.raises(ApiError, match="not a person"):
            await site.call("activity.dismissRequests", {"id": ""})

    visit(scene)


def test_a_flood_hides_nothing_of_a_friend(
    visit: Any, writer: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(events, "EVENTS_MAX", 3)
    monkeypatch.setattr(news, "PRIVATE_MAX", 3)

    async def scene(site: Any) -> None:
        ana = writer(1)
        bob = writer(2)
        eve = writer(3)
        await relate(site, ana)
        for author in (ana, bob, *[eve] * 10):
            now(author, mentions=[site.own])
            letter = {"type": "post", "text": "Psst", "recps": [site.own, author.id]}
            box = seal_content(json.dumps(letter).encode(), author.id, os.urandom(SEAL_BYTES))
            author.add(json.loads(box), time.time() * 1000)
        await site.receive(ana, bob, eve)
        assert await told(site) == "1 mention, 1 private message"
        counts = await rows(site)
        assert {feed: counts[feed]["mention"] for feed in counts} == {bob.id: 1, eve.id: 10}

    visit(scene)


def test_home_leaves_out_mentions_by_strangers(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        ana = writer(1)
        eve = writer(2)
        await relate(site, ana)
        now(ana, type="contact", contact=eve.id, following=True)
        root = now(ana, text="Bread")
        now(eve, text="Harmless")
        now(eve, text="Rude", mentions=[site.own], root=root)
        now(eve, text="Rude", root=await say(site, type="tag", version=1))
        now(eve, text="Rude", root=f"%{BLOB[1:]}", mentions=[site.own])
        for _ in range(30):
            now(eve, text="Rude", mentions=[site.own])
        await site.receive(ana, eve)
        page = (await site.get("/")).text
        assert [text in page for text in ("Bread", "Harmless", "Rude")] == [True, True, False]

        after = str(site.service.store.log.last_no)
        now(eve, text="Harmless again")
        now(eve, text="Rude", mentions=[site.own])
        await site.receive(eve)
        asking = Visit(site.service.peer_for("social"), words_for("en"), 0, query={"after": after})
        assert await watch_fresh(asking) == {"text": "1 new"}

    visit(scene)


def test_only_the_host_and_known_people_move_a_reminder(
    visit: Any, writer: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene(site: Any) -> None:
        host = writer(1)
        eve = writer(2)
        soon = int(time.time() * 1000) + HOUR_MS
        key = now(host, type="gathering")
        wanted = note_wants(site, monkeypatch)
        path = f"/gatherings/{segment_of(key)}"

        async def move(author: Any, hours: int) -> list[int]:
            now(author, type="about", about=key, startDateTime={"epoch": soon + hours * HOUR_MS})
            await site.receive(author)
            return [reminder["startMs"] for reminder in await site.call("gatherings.reminders", {})]

        await move(host, 0)
        await say(site, type="contact", contact=(ana := writer(3)).id, following=True)
        now(ana, type="contact", contact=eve.id, following=True)
        await site.receive(ana)
        await site.call("gatherings.attend", {"id": key, "attending": True})
        now(eve, type="about", about=key, image={"link": BLOB}, description=f"![x]({BLOB})")
        assert await move(eve, 1_000) == [soon]
        assert (await site.call("gatherings.get", {"id": key}))["startMs"] > soon
        assert "Time given by the organiser" in (await site.get(path)).text
        assert "TRIGGER;VALUE=DATE-TIME" in (await site.get(f"{path}/gathering.ics")).text
        await site.post(f"{path}/dismiss", {})
        assert (await move(eve, 1), await told(site), wanted) == ([], None, [])
        assert await rows(site) == {eve.id: {"gathering": 2}}
        assert await move(host, 2) == [soon + 2 * HOUR_MS]
        assert await told(site) == "1 change to a gathering"

    visit(scene)


def test_the_index_does_not_depend_on_the_order() -> None:
    events = [
        Event(number, FeedId(f"@{number % 5}"), 0, concern, is_request=number % 5 > 1)
        for number in range(1, 60)
        for concern in [
            Concern(MENTION, MsgId(f"%{number}"))
            if number % 3
            else Concern(FOLLOW, is_withdrawn=number % 2 == 0)
        ]
    ]
    in_order = EventIndex()
    shuffled = EventIndex()
    in_order.add(events)
    for event in random.Random(1).sample(events * 2, 2 * len(events)):
        shuffled.add([event])
    assert shuffled.snapshot() == in_order.snapshot()
    assert len(in_order.snapshot().senders) == 3
