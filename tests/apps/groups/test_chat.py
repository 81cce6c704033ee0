"""The chat of a group: its order, the threads that it writes, and what a page costs."""

import re
import time
from collections.abc import Callable
from typing import Any

import apsw
import pytest

from lichen.appkit.chat import PAGE_SIZE
from lichen.apps.groups.pages import threads
from lichen.apps.groups.pages.paths import group_at
from lichen.node.interface.paths import message_of, segment_of
from lichen.node.private.messages import PrivateMessages
from lichen.store.schema import Readers

pytestmark = pytest.mark.slow


Visit = Callable[[Any], None]
GROWTH_MAX = 1.2


async def join(site: Any, *members: Any) -> str:
    members[0].invite(site.own, *(other.id for other in members[1:]))
    await site.receive(*(sender.writer for sender in members))
    path = f"/groups/{segment_of(members[0].group.root)}"
    await site.post(f"{path}/invitation", {"act": "accept"})
    return path


async def texts(site: Any, path: str) -> list[str]:
    return re.findall(r'dir="auto"><p>(.*?)</p>', (await site.get(path)).text)


def test_messages_continue_a_thread_until_it_is_old_or_long(
    visit: Visit, member: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(threads, "THREAD_MESSAGES_MAX", 3)

    async def scene(site: Any) -> None:
        async def say(**fields: str) -> tuple[str, Any]:
            answer = await site.post(path, {"text": "Yes", "act": "send", **fields})
            key = message_of(answer.headers["location"].partition("#m-")[2])
            content = site.service.peer_for("groups").private.get(key).content
            return key, (content.get("root"), content.get("branch"), content.get("quote"))

        anna = member(1)
        old = anna.say("Years ago")
        path = await join(site, anna)
        (first, starts), (second, continues) = await say(), await say()
        assert (starts, continues) == ((None, None, None), (first, first, None))
        assert (await say())[1] == (first, second, None)
        assert (await say())[1] == (None, None, None)
        assert (await say(answers=old))[1] == (old, old, old)

    visit(scene)


def test_feeds_that_arrive_one_after_another_form_one_chat(visit: Visit, member: Any) -> None:
    async def scene(site: Any) -> None:
        anna = member(1)
        bert = member(2, anna.group)
        for _ in range(5):  # so that Anna's clock is ahead
            anna.writer.write(type="filler")
        root = last = anna.say("0")
        for number in range(1, 6):
            last = (anna, bert)[number % 2].say(str(number), root=root, branch=last)
        assert await texts(site, await join(site, anna, bert)) == [*"012345"]

    visit(scene)


def test_a_late_message_is_shown_although_it_belongs_on_an_earlier_page(
    visit: Visit, member: Any
) -> None:
    async def scene(site: Any) -> None:
        anna = member(1)
        bert = member(2, anna.group)
        for number in range(PAGE_SIZE + 5):
            anna.say(f"Number {number}")
        path = await join(site, anna, bert)
        await site.get(path)
        bert.say("Written while apart")
        await site.receive(bert.writer)
        assert "Written while apart" in await texts(site, path)
        newest = await texts(site, path)
        link = re.search(r'href="([^"]+)">Earlier', (await site.get(path)).text)
        assert link is not None
        earlier = await texts(site, link[1])
        assert earlier == ["Written while apart", *(f"Number {number}" for number in range(5))]
        assert newest == [f"Number {number + 5}" for number in range(PAGE_SIZE)]

    visit(scene)


def test_a_chat_that_missed_a_new_member_has_an_old_version(
    visit: Visit, writer: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene(site: Any) -> None:
        await site.call("social.follow", {"id": writer(1).id})
        group = await site.call("groups.create", {"name": "Lane"})
        path = f"/groups/{segment_of(group['root'])}.json"

        async def overtaken(asking: Any) -> Any:
            requested_group = await group_at(asking)
            await site.call("groups.invite", {"group": group["id"], "people": [writer(1).id]})
            return requested_group

        with monkeypatch.context() as patch:
            patch.setattr("lichen.apps.groups.pages.threads.group_at", overtaken)
            stale = (await site.get(path)).json()
        fresh = (await site.get(path)).json()
        assert (len(stale["readers"]), len(fresh["readers"])) == (1, 2)
        assert stale["chat"]["version"] != fresh["chat"]["version"]

    visit(scene)


def test_no_chat_costs_more_when_it_is_longer(
    visit: Visit, member: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Work is counted in SQLite steps and in decrypted messages."""
    steps: list[int] = []
    decrypted: list[str] = []
    opening = Readers._open
    unseal = PrivateMessages._unseal

    def opened(self: Readers) -> apsw.Connection:
        db = opening(self)
        db.trace_v2(
            apsw.SQLITE_TRACE_PROFILE,
            lambda event: steps.append(event["stmt_status"]["SQLITE_STMTSTATUS_VM_STEP"]),
        )
        return db

    def counted(self: PrivateMessages, stored: Any) -> Any:
        decrypted.append(stored.key)
        return unseal(self, stored)

    monkeypatch.setattr(Readers, "_open", opened)
    monkeypatch.setattr(PrivateMessages, "_unseal", counted)

    async def scene(site: Any) -> None:
        anna = member(1)
        paths = [await join(site, anna), f"/private/{segment_of(anna.id)}"]
        root = anna.say("First")
        costs = []
        for count in (PAGE_SIZE + 10, 4 * PAGE_SIZE):
            for number in range(count):
                anna.say("In the group", **({"root": root, "branch": root} if number % 2 else {}))
                anna.write_to(site.own, "Between us")
            await site.receive(anna.writer)
            await site.service.peer_for("groups").folded_all()
            for path in [*paths, *paths]:  # these mark them as read
                await site.get(path)
            costs.append([await work(site, path) for path in paths])
        for short, long in zip(*costs, strict=True):
            assert min(short) >= PAGE_SIZE
            assert all(more <= GROWTH_MAX * less for less, more in zip(short, long, strict=True))

    async def work(site: Any, path: str) -> tuple[int, int]:
        steps.clear()
        decrypted.clear()
        assert len(await texts(site, path)) == PAGE_SIZE
        return sum(steps), len(decrypted)

    visit(scene)


def test_a_thread_is_no_quote(visit: Visit, member: Any) -> None:
    async def scene(site: Any) -> None:
        anna = member(1)
        oak = anna.say("Shall we fell the old oak?")
        supper = anna.say("Supper?")
        anna.say("Yes, good idea!", root=oak, branch=oak)
        anna.say("At eight", root=supper, branch=supper, quote=supper)
        page = (await site.get(await join(site, anna))).text
        assert re.findall(r'"chat-quote" href="/thread/([^"]+)', page) == [segment_of(supper)]
        search_page = (await site.get("/search?q=is:private+idea")).text
        assert "Yes, good" in search_page
        assert "old oak" not in search_page

    visit(scene)


def test_a_deleted_message_is_not_unread(visit: Visit, member: Any) -> None:
    async def scene(site: Any) -> None:
        anna = member(1)
        await join(site, anna)
        anna.say("Hello")
        key = anna.say("Oops")
        anna.say(type="drop-content-request", sequence=len(anna.writer.messages), hash=key)
        await site.receive(anna.writer)
        assert (await site.get("/groups.json")).json()["groups"][0]["unread"] == 1

    visit(scene)


def test_history_is_not_unread(visit: Visit, member: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    async def unread(site: Any) -> int:
        return (await site.get("/groups.json")).json()["groups"][0]["unread"]

    async def scene(site: Any) -> None:
        anna = member(1)
        bert = member(2, anna.group)
        root = anna.say("Long ago")
        for _ in range(PAGE_SIZE):
            bert.say("Long ago too", root=root, branch=root)
        add = anna.writer.add
        anna.writer.add = lambda content, at_ms: add(content, at_ms + 30 * 86_400_000)
        anna.say("Lately", root=root, branch=root)
        path = await join(site, anna, bert)
        assert await unread(site) == 1
        page = (await site.get(path)).text
        assert page.rindex("Long ago") < page.index('id="new"') < page.rindex("Lately")

        cleo = member(3, anna.group)
        cleo.say("In a feed that arrives last")
        await site.receive(cleo.writer)
        assert await unread(site) == 0
        assert len(await texts(site, path)) == PAGE_SIZE

        clock = time.time
        monkeypatch.setattr(time, "time", lambda: clock() + 8 * 86_400)
        cleo.say("My clock is wrong")
        await site.receive(cleo.writer)
        assert await unread(site) == 1
        assert "My clock is wrong" in await texts(site, path)

    visit(scene)
