"""Gatherings in circles: which belong there, whose changes count, and what stays private."""

import io
import json
import re
from collections.abc import Callable
from typing import Any

import pytest
from PIL import Image

from lichen.api.client import OfflineClient
from lichen.apps.gatherings import api
from lichen.apps.gatherings.app import APP, path_of
from lichen.node.errors import ApiError
from lichen.sdk import words_for
from lichen.sdk.testing import peers
from lichen.sdk.web import Visit, circle_parts, segment_of

pytestmark = pytest.mark.slow


Play = Callable[[Any], None]
SUPPER = {"title": "Quince supper", "start": "2131-05-17T18:30", "zone": "UTC"}


async def found(site: Any, name: str, *, is_private: bool = False) -> tuple[str, Any]:
    """Found a circle; return its id and its group."""
    content: dict[str, Any] = {"type": "circle", "name": name}
    if is_private:
        content["recps"] = [(await site.service.groups.create()).id]
    (stored,) = await site.service.context.publish([content])
    if is_private:  # as the founder's app does; otherwise it would precede the next message
        reads = {"type": "circle-member", "circle": stored.key, "reads": 3}
        await site.service.context.publish([{**reads, "recps": content["recps"]}])
    return stored.key, content.get("recps", [None])[0]


async def create(site: Any, **members: Any) -> Any:
    return (await site.call("gatherings.create", {**SUPPER, **members}))["id"]


async def titles(site: Any, path: str) -> list[str]:
    return re.findall(r"<h3>.*?<bdi>(.*?)</bdi>", (await site.get(path)).text)


def png() -> bytes:
    file = io.BytesIO()
    Image.new("RGB", (30, 10), "green").save(file, "PNG")
    return file.getvalue()


def test_a_gathering_belongs_to_a_circle_of_its_host_and_readers(visit: Play, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        bert = writer(2)
        cleo = writer(3)
        lane = anna.write(type="circle", name="Mill Lane")
        added = anna.write(type="circle", circle=lane, after=lane, add=[bert.id])
        anna.write(type="circle", circle=lane, after=added, remove=[bert.id])
        start = {"epoch": 5e12}
        former = bert.write(type="gathering", circle=lane, title="former", startDateTime=start)
        other = cleo.write(type="gathering", circle=lane, title="stranger", startDateTime=start)
        cleo.write(type="about", about=other, circle=lane)
        kin, group = await found(site, "Kin", is_private=True)
        public, _ = await found(site, "Choir")
        wrong: list[Any] = [
            {"circle": kin},
            {"circle": public, "recps": [group]},
            {"circle": [lane]},
        ]
        published = await site.service.context.publish([{"type": "gathering", **w} for w in wrong])
        await site.receive(anna, bert, cleo)

        for which in ("upcoming", "newest"):
            listed = await titles(site, f"/gatherings?list={which}&circle={segment_of(lane)}")
            assert listed == ["former"]
        assert f'href="/circles/{segment_of(lane)}"' in (await site.get(path_of(former))).text
        for key in (other, *(message.key for message in published)):
            gathering = await site.call("gatherings.get", {"id": key})
            assert (gathering["circle"], gathering["circleName"]) == (None, "")
        with pytest.raises(ApiError, match="Only members"):
            await create(site, circle=lane)
        assert (await site.post("/gatherings/compose", {"circle": lane})).status_code == 403

    visit(scene)


def test_a_circle_is_found_by_name_or_id(visit: Play) -> None:
    async def scene(site: Any) -> None:
        lane, _ = await found(site, "Mühlstraße")
        await found(site, "Choir")
        await found(site, "choir", is_private=True)
        for typed in (lane, lane[:9], " MÜHLSTRASSE ", "mühl"):
            key = await create(site, circle=typed)
            assert (await site.call("gatherings.get", {"id": key}))["circle"] == lane
        before = site.own_messages()
        for typed, reason in (("Choir", "Several"), ("Mill", "no such"), ("", "no such")):
            with pytest.raises(ApiError, match=reason):
                await create(site, circle=typed)
        assert site.own_messages() == before
        await site.call("publish", {"type": "circle-member", "circle": lane, "joined": False})
        with pytest.raises(ApiError, match="Only members"):
            await create(site, circle=lane)

    visit(scene)


def test_only_messages_with_the_same_readers_count(visit: Play) -> None:
    async def scene(site: Any) -> None:
        kin, group = await found(site, "Kin", is_private=True)
        _, other = await found(site, "Choir", is_private=True)
        private, public = await create(site, circle=kin), await create(site)
        await site.call("gatherings.attend", {"id": private, "attending": False})
        await site.call("gatherings.attend", {"id": public, "attending": False})
        before = [await site.call("gatherings.get", {"id": key}) for key in (private, public)]
        change = {"type": "about", "title": "Wrong", "attendee": {"link": site.own}}
        change["startDateTime"] = {"epoch": before[0]["startMs"]}
        await site.service.context.publish(
            [
                {**change, "about": private},
                {**change, "about": private, "recps": [other]},
                {**change, "about": private, "recps": [site.own]},
                {**change, "about": public, "recps": [group]},
                {"type": "gathering", "title": "To myself", "recps": [site.own]},
            ]
        )
        assert [await site.call("gatherings.get", {"id": k}) for k in (private, public)] == before
        assert await titles(site, "/gatherings?list=attending") == []
        assert await titles(site, "/gatherings?list=newest") == [
            "To myself",
            *[SUPPER["title"]] * 2,
        ]

    visit(scene)


def test_lists_merge_public_and_private_gatherings(visit: Play) -> None:
    async def scene(site: Any) -> None:
        kin, _ = await found(site, "Kin", is_private=True)
        for n in range(6):
            for year in (2021, 2131):
                start = f"{year}-05-1{n // 2} 10:00"
                await create(site, start=start, circle=kin if n % 3 else None)
        for which in ("upcoming", "attending", "past", "newest"):
            whole = [
                gathering async for gathering in api.List(which).stream(OfflineClient(site.service))
            ]
            paged: list[api.Gathering] = []
            for _ in whole:
                request = api.List(which, 1, paged[-1].id if paged else None)
                paged += [
                    gathering async for gathering in request.stream(OfflineClient(site.service))
                ]
            order = [
                gathering.received_no if which == "newest" else gathering.start_ms or 0
                for gathering in whole
            ]
            assert (len(whole), paged) == (12 if which == "newest" else 6, whole)
            assert order == sorted(order, reverse=which in {"past", "newest"})

    visit(scene)


def test_a_private_gathering_is_shown_to_the_owner_alone(visit: Play) -> None:
    async def scene(site: Any) -> None:
        kin, _ = await found(site, "Kin", is_private=True)
        await create(site, title="Seed swap")
        count = len(site.own_messages())
        form = {**SUPPER, "circle": kin, "start": "tomorrow 9:00"}
        sent = await site.post("/gatherings/new", form, files={"picture": ("a.png", png())})
        path = sent.headers["location"].partition("?")[0]
        await site.post(f"{path}/edit", {**form, "location": "Quince yard"})
        await site.post(f"{path}/attend", {"answer": "no"})
        await site.post(f"{path}/attend", {"answer": "yes"})
        log = site.service.store.log
        written = [log.at(site.own, n + 1).data for n in range(count, log.received(site.own))]
        assert [b'.box2"' in data for data in written] == [True] * 4

        await site.post("/gatherings/calendar", {"lead": "week"})
        for page_path in ("/gatherings", path, f"{path}/edit"):
            page = await site.get(page_path)
            assert "Quince supper" in page.text
            assert re.search("Private</span>|Only .?Kin.? can read this", page.text)
            assert page.headers["cache-control"] == "no-store"
        assert "drafts.js" not in page.text
        (due,) = await site.call("gatherings.reminders", {"dismiss": True})
        assert await site.call("gatherings.reminders") == []
        assert str(due["startMs"]) not in str(site.service.store.local.settings())
        for file_path in (
            "/gatherings/all.ics",
            "/gatherings/attending.ics",
            f"{path}/gathering.ics",
        ):
            file = await site.get(file_path)
            assert "SUMMARY:Quince supper\r\nCLASS:PRIVATE\r\n" in file.text
            assert file.headers["cache-control"] == "no-store"

        feeds = re.findall(r'value="(http[^"]+)"', (await site.get("/gatherings/calendar")).text)
        tokens = []
        for scope in ({"name": "public"}, {"name": "all", "private": "1"}):
            page = await site.post("/settings/data", {"act": "create", **scope})
            tokens += re.findall('id="token" value="(.*?)"', page.text)
        public, private = ({"authorization": f"Bearer {token}"} for token in tokens)
        site.browser.cookies.clear()
        assert len(feeds) == 2
        for page in [await site.get(feed_path) for feed_path in feeds] + [
            await site.get(f"/gatherings.json?list={which}", public)
            for which in ("upcoming", "attending", "newest")
        ]:
            assert ("Seed swap" in page.text, "Quince" in page.text) == (True, False)
        in_circle = f"/gatherings.json?circle={segment_of(kin)}"
        for json_path in (f"{path}.json", f"{path}/edit.json", in_circle):
            assert (await site.get(json_path, public)).status_code in {403, 404}
            assert "Quince" in (await site.get(json_path, private)).text
        assert (await site.browser.post("/api/v1/gatherings.list", headers=public)).is_client_error

    visit(scene)


def test_a_private_picture_is_encrypted(visit: Play) -> None:
    async def scene(site: Any) -> None:
        kin, _ = await found(site, "Kin", is_private=True)
        form = {**SUPPER, "circle": kin}
        refused = await site.post("/gatherings/new", form, files={"picture": ("a.png", b"text")})
        assert "not a readable picture" in refused.text
        assert f'name="circle" value="{kin}"' in refused.text
        with pytest.raises(ApiError, match="must be encrypted"):
            await create(site, circle=kin, image=await site.service.blobs.add(png()))
        sent = await site.post("/gatherings/new", form, files={"picture": ("a.png", png())})
        page = (await site.get(sent.headers["location"])).text
        (link,) = re.findall(r'<img src="(/blob/[^"]+)"', page)
        assert (await site.get(link)).headers["content-type"].startswith("image/")
        boxed = await site.get(link.partition("?")[0])
        assert boxed.headers["content-type"] == "application/octet-stream"

    visit(scene)


def test_the_longest_private_description_is_published(visit: Play) -> None:
    async def scene(site: Any) -> None:
        kin, _ = await found(site, "Kin", is_private=True)
        with pytest.raises(ApiError, match="too long") as caught:
            await create(site, circle=kin, description="x" * 6000)
        excess = int(re.findall(r"\d+", caught.value.message)[0])
        await create(site, circle=kin, description="x" * (6000 - excess))

    visit(scene)


def test_a_circle_offers_the_form_and_shows_its_gatherings(visit: Play) -> None:
    async def scene(site: Any) -> None:
        async def parts(circle: Any) -> list[Any]:
            all_parts = await circle_parts(Visit(peer, words_for("en"), 5e9), circle)
            return [part for part in all_parts if part.template == "gatherings/circle.html"]

        peer = site.service.peer_for("gatherings")
        (composer,) = APP.composers
        for is_private, readers in (
            (False, "read it for good"),
            (True, "Everybody who can read it"),
        ):
            key, _ = await found(site, "Kin", is_private=is_private)
            circle, count = await peer.circles.find(key), len(site.own_messages())
            assert await parts(circle) == await parts(None) == []
            chosen = {**SUPPER, "circle": key, "zone": "Asia/Tokyo"}
            page = (await site.post(composer.path, chosen)).text
            form = dict(re.findall(r'<input[^>]* name="([^"]+)" value="([^"]*)"', page))
            expected = {**chosen, "start": "2131-05-17 18:30"}
            assert (form | expected, len(site.own_messages())) == (form, count)
            assert readers in page
            await site.post("/gatherings/new", form)
            await create(site, circle=key, start="2021-05-17 10:00")
            (part,) = await parts(circle)
            assert [gathering.zone for gathering in part.data["gatherings"]] == ["Asia/Tokyo"]

    visit(scene)


def test_members_of_a_private_circle_meet(tmp_path: Any) -> None:
    with peers(3) as (ana, bo, cy):
        created: Any = ana.call("groups.create", {"name": "Kin"})
        group = created["id"]
        recps = {"recps": [created["id"]]}
        kin = ana.publish({"type": "circle", "name": "Kin", **recps}).key
        (tmp_path / "hall.png").write_bytes(png())
        new = ("Supper", "--start", SUPPER["start"], "--picture", str(tmp_path / "hall.png"))
        published = json.loads(
            ana.run("gathering", "new", *new, "--circle", "kin", "--json").stdout
        )
        key = published["id"]
        assert "?unbox=" in published["contents"][0]["image"]["link"]
        assert bo.call(api.List()) == []

        ana.call("groups.invite", {"group": group, "people": [bo.id]})
        bo.call("groups.accept", {"group": group})
        with pytest.raises(ApiError, match="Only members"):
            bo.call(api.Create(circle=kin, title="Mine", start=SUPPER["start"]))
        with bo.offline():
            bo.call(api.Attend(key))
            bo.call(api.Edit(key, location="Yard"))
            ana.call(api.Edit(key, title="Late supper"))
        cy.publish({"type": "about", "about": key, "title": "Off", "attendee": {"link": cy.id}})
        for member in (ana, bo):
            (gathering,) = member.call(api.List(circle=kin))
            assert (gathering.title, gathering.location, gathering.attendee_count) == (
                "Late supper",
                "Yard",
                2,
            )
        assert cy.call(api.List("newest")) == []
        thread = f'href="/groups/{segment_of(created["root"])}/thread/{segment_of(key)}"'
        assert thread in bo.get(path_of(key)).text

        bo.call("groups.leave", {"group": group})
        assert "I cannot attend" not in bo.get(path_of(key)).text
        with pytest.raises(ApiError, match="left this circle"):
            bo.call(api.Attend(key, attending=False))
        ana.call("social.block", {"id": bo.id})
        assert ana.call(api.Get(key)).attendees == [ana.id]
