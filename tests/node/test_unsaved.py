"""When the disk refuses a local change, calls and forms report what really happens."""

import asyncio
import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import apsw
import pytest

from lichen.features.invites.friend_links import FriendLinks
from lichen.features.maintenance.api import BackUp
from lichen.features.maintenance.service import back_up, restore
from lichen.node.errors import ApiError
from lichen.node.runtime.home import Home
from lichen.store import local

NOT_SAVED = "in effect, but not saved: disk full"


@contextmanager
def full_disk() -> Iterator[None]:
    def refuse(_db: object) -> None:
        raise apsw.FullError

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(local, "immediate", refuse)
        patch.setattr(local, "durable", refuse)
        yield


def test_a_change_that_waits_for_disk_space_says_so(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1).id
        facts = site.service.store.local
        await site.call("lichen.createToken", {"name": "old"})
        calls = [
            *[("mirror.add", {"ids": [anna]})] * 2,
            ("mirror.quota", {"feeds": 7}),
            ("lichen.setHops", 1),
            ("lichen.feedLimit", 0),
            ("lichen.revokeToken", {"name": "old"}),
        ]
        forms = {
            "/mirror": {"act": "remove", "who": anna},
            "/settings": {"language": "en"},
            "/draft": {"text": "begun"},
        }
        with full_disk():
            for name, options in calls:
                with pytest.raises(ApiError, match=NOT_SAVED) as caught:
                    await site.call(name, options)
                assert caught.value.slug == "limit"
            for path, fields in forms.items():
                answer = await site.post(path, fields)
                assert (answer.is_error, NOT_SAVED in answer.text) == (True, True), path
            assert (await site.call("mirror.quota"))["quota"]["feeds"] == 7, "reading goes on"
        await asyncio.wrap_future(facts.save_again())
        assert facts._db.execute("SELECT value FROM settings WHERE name = 'hops'").get == "1"
        assert await site.call("lichen.tokens") == []

    visit(scene)


def test_a_dismissed_request_is_saved_later_and_restored(
    visit: Any, writer: Any, tmp_path: Path
) -> None:
    eve = writer(2)
    mal = writer(3)
    home = Home(tmp_path / "site")
    backup = tmp_path / "backup"

    async def authors(site: Any, **options: bool) -> list[str]:
        return [row["author"] for row in (await site.call("activity.requests", options))["rows"]]

    async def finish(records: Any) -> None:
        assert [record async for record in records][-1].done

    async def before(site: Any) -> None:
        for person in (eve, mal):
            person.write(type="post", text="Hello", mentions=[site.own])
        await site.receive(eve, mal)
        with full_disk():
            with pytest.raises(ApiError, match=NOT_SAVED):
                await site.call("activity.dismissRequests", {"id": eve.id})
            assert await authors(site) == [mal.id]
        await asyncio.wrap_future(site.service.store.local.save_again())
        await finish(back_up(home.directory, BackUp(str(backup), with_secret=True)))

    async def after(site: Any) -> None:
        await site.receive()
        assert await authors(site) == [mal.id]
        assert await authors(site, dismissed=True) == [eve.id]

    visit(before)
    shutil.rmtree(home.directory)
    asyncio.run(finish(restore(backup, home)))
    visit(after)


def test_what_was_published_is_no_failure(visit: Any) -> None:
    async def scene(site: Any) -> None:
        with full_disk():
            answer = await site.post("/write", {"text": "Hello", "act": "publish"})
        assert (answer.status_code, len(site.own_messages())) == (303, 1)

    visit(scene)


def test_a_secret_that_nobody_got_does_not_appear_later(visit: Any) -> None:
    async def scene(site: Any) -> None:
        links = FriendLinks.of(site.service)
        with full_disk():
            with pytest.raises(ApiError, match="Nothing was written") as caught:
                await site.call("lichen.createToken", {"name": "reader"})
            with pytest.raises(ApiError, match="Nothing was written"):
                await links.add(bytes(32), "a link", "", 1)
        await asyncio.wrap_future(site.service.store.local.save_again())
        assert caught.value.hint == "Free up disk space, then try again."
        assert (await site.call("lichen.tokens"), links.issued) == ([], {})

    visit(scene)


def test_without_a_running_peer_nothing_waits(open_calls: Any) -> None:
    async def scene() -> None:
        async with open_calls() as client:
            with full_disk(), pytest.raises(ApiError, match="Nothing was written"):
                await client.call("lichen.setHops", 1)
        async with open_calls() as client:
            assert await client.call("lichen.setHops") == 2

    asyncio.run(scene())
