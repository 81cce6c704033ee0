"""Hosted peers in one process: their quotas, what they share, and what each may cost."""

import asyncio
import os
import sys
import threading
from contextlib import aclosing
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import httpx
import psutil
import pytest

from lichen.gossip.effects import WriteBlob
from lichen.gossip.events import BlobFailed
from lichen.node.attachments import files
from lichen.node.errors import ApiError
from lichen.node.interface.processes import ProcessResult
from lichen.node.net.blobs import _Incoming
from lichen.node.runtime import limits
from lichen.node.runtime.automatic import automatic
from lichen.node.runtime.circle_feeds import CircleFeeds
from lichen.node.runtime.home import Hosted
from lichen.node.runtime.turns import FairThreads, for_member
from lichen.program import web_server as web
from lichen.program.web_app import WEB_APP
from lichen.store.errors import StoreReadFailed
from lichen.store.shared_blobs import sweep_shared_blobs
from lichen.store.verification.sharing import SharedFormat
from lichen.store.views.backlog_turns import TURN_S, BacklogTurns
from lichen.web.rendering import Renderer

pytestmark = [
    pytest.mark.slow,
    pytest.mark.anyio,
    pytest.mark.skipif(sys.platform == "win32", reason="Windows hosts nobody"),
]

POST = {"type": "post", "text": "Hello"}
LONG = {"type": "post", "text": "x" * 6_000}


@pytest.fixture
def member(open_peer: Any, author: Any, tmp_path: Path) -> Any:
    def opened(name: str = "bea", quota: int = 100_000) -> Any:
        terms = Hosted(author(1).id, "Ana", name, quota, tmp_path / "shared")
        return open_peer(name, hosted=terms, has_pubs=False, has_lan=False)

    return opened


def browser_of(server: web.WebServer) -> httpx.AsyncClient:
    transport = httpx.ASGITransport(server.application.asgi)
    origin = server.origin
    return httpx.AsyncClient(
        transport=transport, base_url=origin, headers={"origin": origin}, follow_redirects=True
    )


def store_threads() -> set[threading.Thread]:
    return {thread for thread in threading.enumerate() if not thread.name.startswith("asyncio")}


async def test_publishing_ends_once_what_is_under_way_is_durable(member: Any, until: Any) -> None:
    async with member() as bea:
        is_free = threading.Event()
        await until(bea.store._submit(lambda: is_free.wait(30)).running)
        first = asyncio.create_task(bea.publish([POST]))
        await until(lambda: bea.store._publishing.has_tasks)
        asyncio.get_running_loop().call_soon(is_free.set)
        bea.gate.is_handing_over = True
        await bea.gate.wait_written()
        assert bea.store.log.received(bea.keyring.id) == 1
        await first
        for content in POST, {**POST, "recps": [bea.keyring.id]}:
            with pytest.raises(ApiError, match="another identity"):
                await bea.publish([content])
        with automatic():
            assert bea.peer_for("").status().is_guarded
            bea.gate.is_handing_over = False
            await bea.publish([POST])


async def test_the_quota_counts_only_what_is_own(member: Any, author: Any) -> None:
    async with member() as bea:
        await bea.context.ingest(author(2).write(3))
        bea.store.blobs.add(b"fetched", 100)
        assert bea.quota.used_bytes() == 0
        (message,) = await bea.publish([POST])
        bea.store.local.drafts.save("here", "draft", 0)
        uploads = (bea.blobs.add(os.urandom(46_000), is_shared=False) for _ in range(2))
        _, refused = await asyncio.gather(*uploads, return_exceptions=True)
        assert "your space on Ana's computer" in refused.message
    async with member() as bea:
        assert bea.quota.used_bytes() == len(message.data) + len("draft") + 46_000


async def test_pages_of_members(member: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    async with member(quota=100) as bea:
        await bea.public_network.switch(is_on=True)
        hosts = Renderer((WEB_APP, *bea.apps))
        monkeypatch.setattr(web, "Renderer", lambda _apps, peer_for: hosts.for_peer(peer_for))
        with web._listen(0) as listener:
            server = web.WebServer(bea, listener)
            async with aclosing(server), browser_of(server) as browser:
                await browser.get(server.access.make_link(server.origin).url)
                typed = {"text": "Minutes of May"}
                file = {"files": ("a.txt", bytes(200))}
                page = await browser.post("/write", data=typed, files=file)
                assert "does not fit into your space" in page.text
                assert "Minutes of May</textarea>" in page.text
                await bea.publish([POST])
                assert "<p>Hello" in (await browser.get("/")).text.replace(' dir="auto"', "")
        assert not hosts._texts.posts._cached
        assert not hosts._cards._slot.cache_info().currsize


@pytest.mark.parametrize(("quota", "count", "words"), [(10**8, 320, "at once"), (0, 8, "is full")])
async def test_a_flood_stops_for_a_while(member: Any, quota: int, count: int, words: str) -> None:
    async with member(quota=quota) as bea:
        await bea.publish([LONG] * count)
        with pytest.raises(ApiError, match=words):
            await bea.publish([POST])
        bea.quota._credited_at -= 3600
        await bea.publish([POST])


async def test_a_nearly_full_disk_takes_only_messages(
    member: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with member() as bea:
        blob, usage = await bea.blobs.add(b"a"), SimpleNamespace(free=limits.DISK_RESERVE_BYTES)
        monkeypatch.setattr("shutil.disk_usage", lambda _path: usage)
        with pytest.raises(ApiError, match="Ana's computer has no space"):
            await bea.blobs.add(b"b")
        effect: Any = WriteBlob
        failed = _Incoming(bea.store).perform(effect(connection=1, call=1, blob=blob, items=[b"a"]))
        assert isinstance(failed, BlobFailed)
        assert not failed.is_peers_fault
        await bea.publish([POST])


async def test_fetched_blobs_are_a_cache(member: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(limits, "CACHED_BLOB_BYTES_MAX", 1_500)
    async with member() as bea, member("cy") as cy:
        own = await bea.blobs.add(bytes(3_000))
        fetched = [bea.store.blobs.add(os.urandom(1_000), 1_000) for _ in range(3)]
        post = {**POST, "mentions": [{"link": blob} for blob in fetched]}
        await bea.context.ingest(await cy.publish([post]))
        await bea.publish([post])
        assert await bea.blob_quota.evict() == 2
        assert bea.blobs.size(own)


async def test_equal_blobs_share_space_but_not_access(member: Any, tmp_path: Path) -> None:
    async with member() as bea, member("cy") as cy:
        blob = await bea.blobs.add(b"photo")
        assert await cy.blobs.read(blob) is None
        await cy.blobs.add(b"photo")
        hers, his = (member.store.blobs.file(blob) for member in (bea, cy))
        assert hers.samefile(his)
        await bea.blobs.remove(blob)
        assert sweep_shared_blobs(tmp_path / "shared") == 0
        assert [await member.blobs.read(blob) for member in (bea, cy)] == [None, b"photo"]
        his.write_bytes(b"damaged")
        await bea.blobs.add(b"photo")
        assert [await member.blobs.read(blob) for member in (cy, bea)] == [None, b"photo"]
    hers.unlink()
    assert sweep_shared_blobs(tmp_path / "shared") == len(b"photo")


async def test_blobs_without_links(member: Any, tmp_path: Path) -> None:
    (tmp_path / "shared").touch()
    async with member() as bea:
        assert await bea.blobs.read(await bea.blobs.add(b"photo")) == b"photo"


def test_a_signature_is_remembered_only_for_the_same_text(
    author: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    (raw,) = author(2).write(1, POST)
    assert SharedFormat().is_signed(raw.author, raw.data)
    monkeypatch.setattr("lichen.feed.formats.classic.verify_signature", lambda *_: False)
    assert SharedFormat().is_signed(raw.author, raw.data)
    with_same_id = raw.data.replace(b"Hello", "\u0148ello".encode())
    for _ in range(2):
        assert not SharedFormat().is_signed(raw.author, with_same_id)
    assert not SharedFormat(bytes(32)).is_signed(raw.author, raw.data)
    assert not SharedFormat().is_signed(author(3).id, raw.data)


async def test_the_budget_of_a_member(
    member: Any, author: Any, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("lichen.store.verification.process.cores", lambda: 2)
    process = psutil.Process()
    async with member() as bea:
        worker = bea.store.chainer
        worker.start()
        await until(lambda: worker.is_ready)
        threads = store_threads()
        descriptors = process.num_fds()
        async with member("cy") as cy:
            await cy.context.ingest(author(2).write(200))
            await asyncio.wrap_future(cy.store.wait_audited())
            await asyncio.wrap_future(cy.store.wait_folded())
            assert cy.store.chainer is worker
            assert len(store_threads() - threads) <= 4
            assert process.num_fds() - descriptors <= 30
            last = cy.store.ingest(author(3).write(200))
        assert last.result(0).count == 200
        assert not bea.store.log.count()
        assert worker.is_ready
    assert not worker.is_ready


@pytest.mark.parametrize("step", ["start", "close"])
async def test_a_failure_leaves_nothing_behind(
    member: Any, monkeypatch: pytest.MonkeyPatch, step: str
) -> None:
    async def fail(self: CircleFeeds, **kwargs: Any) -> None:
        await original(self, **kwargs)
        raise StoreReadFailed("damaged")

    original = getattr(CircleFeeds, step)
    threads = store_threads()
    tasks = asyncio.all_tasks()
    with monkeypatch.context() as patch:
        patch.setattr(CircleFeeds, step, fail)
        with pytest.raises((ApiError, StoreReadFailed), match="damaged"):
            async with member():
                pass
    assert store_threads() <= threads
    assert asyncio.all_tasks() <= tasks
    async with member() as bea:
        await bea.publish([POST])


def test_slow_queries_leave_threads_for_the_others() -> None:
    is_free = threading.Event()
    with FairThreads() as pool:
        with for_member(Path("bea")):
            slow = [pool.submit(is_free.wait, 10) for _ in range(2 * limits.THREADS_MAX)]
        with for_member(Path("cy")):
            assert isinstance(pool.submit(int, "x").exception(), ValueError)
            pool.submit(is_free.set)
        assert all(future.result() for future in slow)


async def test_pictures_are_scaled_one_at_a_time_in_turns(monkeypatch: pytest.MonkeyPatch) -> None:
    steps = bytearray()
    tasks = []

    async def scale(_command: object, data: bytes, **_limits: int) -> ProcessResult:
        steps.extend(data)
        await asyncio.sleep(0)
        steps.extend(b".")
        return ProcessResult(0, data, b"")

    monkeypatch.setattr(files, "run_limited", scale)
    for name in "bbbc":
        with for_member(Path(name)):
            tasks.append(asyncio.create_task(files.prepare_face(name.encode())))
    await asyncio.gather(*tasks)
    assert steps == b"b.c.b.b."


def test_a_stuck_store_loses_its_turn() -> None:
    turns = BacklogTurns()
    assert [turns.take(who, 0) for who in "abc"] == [True, False, False]
    assert [turns.take(who, TURN_S) for who in "cba"] == [False, True, False]
    turns.leave("b")
    assert turns.take("c", TURN_S)


def test_the_stores_that_people_wait_for_share_the_turns() -> None:
    turns = BacklogTurns()

    def holders(now: float) -> list[str]:
        return [who for who in "abcd" if turns.take(who, now, is_watched=who in "cd")]

    holders(0)
    assert [holders(number * TURN_S) for number in range(3)] == [["c"], ["d"], ["c"]]
    turns.leave("c")
    turns.leave("d")
    assert turns.take("a", 2 * TURN_S)


@pytest.mark.parametrize("is_watched", [False, True])
async def test_a_backlog_waits_for_its_turn_but_no_page(
    member: Any, author: Any, monkeypatch: pytest.MonkeyPatch, is_watched: bool
) -> None:
    turns = BacklogTurns()
    turns.take("another", float("inf"))
    monkeypatch.setattr("lichen.store.views.backlog_turns.TURNS", turns)
    monkeypatch.setattr("lichen.store.views.backlog_turns.BACKLOG_MIN", 100)
    async with member() as bea, asyncio.timeout(30):
        await bea.context.ingest(author(2).write(700))
        whole = asyncio.wrap_future(bea.store.wait_folded("index"))
        await asyncio.wrap_future(bea.store.wait_newest())
        assert not (await asyncio.wait([whole], timeout=0.3))[0]
        if is_watched:
            bea.store.note_watcher()
        else:
            turns.leave("another")
        await whole
