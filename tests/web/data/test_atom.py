"""Atom feeds, as a reader without a session gets them."""

import re
from typing import Any
from urllib.parse import quote
from xml.etree import ElementTree as ET

import pytest

from lichen.feed.refs import blob_id_from_bytes
from lichen.node.interface.paths import segment_of
from lichen.web.data.atom import ENTRIES_MAX

HOSTILE = '<script>alert(1)</script>]]>&"\x01\uffff\ud800'


async def address_of(site: Any, path: str) -> str:
    return str(re.findall('id="address" value="(.*?)"', (await site.get(path)).text)[0])


async def read(site: Any, address: str) -> Any:
    return await site.get(address, {"cookie": ""})


async def entries(site: Any, path: str, part: str = "title") -> list[str]:
    answer = await read(site, await address_of(site, f"/subscribe{path}"))
    assert answer.headers["content-type"].startswith("application/atom+xml")
    feed = ET.fromstring(answer.content)
    return [element.text or "" for element in feed.findall(f"{{*}}entry/{{*}}{part}")]


def test_person_channel_and_thread(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        first = writer(1)
        second = writer(2)
        blocked = writer(3)
        root = first.write(type="post", text="root", channel="Käse%41&")
        first.write(type="post", text="own reply", root=root)
        first.write(type="post", text="the ending", contentWarning="spoiler")
        for number in range(ENTRIES_MAX):
            second.write(type="post", text=f"n{number}")
        second.write(type="post", text="reply", root=root)
        blocked.write(type="post", text="noise", root=root, channel="Käse%41&")
        await site.receive(first, second, blocked)
        await site.call("social.block", {"id": blocked.id})
        person = f"/people/{segment_of(first.id)}"
        assert await entries(site, person) == ["spoiler", "own reply", "root"]
        assert "the ending" not in str(await entries(site, person, "content"))
        assert await entries(site, f"/thread/{segment_of(root)}") == ["reply", "own reply", "root"]
        assert await entries(site, f"/channel/{quote('KÄSE%41&')}") == ["root"]
        assert await entries(site, f"/people/{segment_of(blocked.id)}") == []
        many = await entries(site, f"/people/{segment_of(second.id)}")
        assert (len(many), many[0], many[-1]) == (ENTRIES_MAX, "reply", "n1")
        for wrong in ("people/x", "thread/x", "channel/%23"):
            assert (await site.get(f"/subscribe/{wrong}")).status_code == 404

    visit(scene)


def test_hostile_text_stays_text_and_pictures_load(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        stranger = writer(1)
        missing = blob_id_from_bytes(bytes(32))
        blob = await site.service.blobs.add(b"GIF89a")
        stranger.write(type="about", about=stranger.id, name=HOSTILE)
        stranger.write(type="post", text=f"{HOSTILE} ![]({blob}) ![]({missing})", channel=HOSTILE)
        await site.receive(stranger)
        (content,) = await entries(site, f"/people/{segment_of(stranger.id)}", "content")
        assert "&lt;script&gt;" in content
        here, absent = re.findall('src="(.*?)"', content)
        assert (await read(site, here)).content == b"GIF89a"
        assert (await read(site, absent)).status_code == 401, "a stranger causes no request"

    visit(scene)


@pytest.mark.usefixtures("paused_audit")
def test_unchecked_posts_wait(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        author = writer(1)
        for number in range(ENTRIES_MAX):
            author.write(type="post", text=f"n{number}")
        await site.receive_unfolded(author, verifies_all=False)
        await site.receive()
        assert await entries(site, f"/people/{segment_of(author.id)}") == [f"n{ENTRIES_MAX - 1}"]

    visit(scene)


def test_an_address_opens_one_feed_until_it_is_revoked(visit: Any) -> None:
    async def scene(site: Any) -> None:
        address = await address_of(site, "/subscribe/channel/moss")
        opened = await read(site, address)
        assert (opened.status_code, opened.headers.get("set-cookie")) == (200, None)
        for other in (
            "/atom/channel/fern",
            "/channel/moss",
            "/index.json",
            "/settings/data/feed.zip",
        ):
            assert (
                await read(site, address.replace("/atom/channel/moss", other))
            ).status_code == 401
        assert (await read(site, f"{address}ä")).status_code == 401
        await site.post("/settings/data", {"act": "feeds"})
        assert (await read(site, address)).status_code == 401
        assert await entries(site, "/channel/moss") == []

    visit(scene)
