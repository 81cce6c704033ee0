"""The streams of ssb-db beyond one page, their indexes over time, and many programs at once."""

import asyncio
from collections.abc import Callable
from contextlib import AsyncExitStack
from types import SimpleNamespace
from typing import Any

import apsw
import pytest

from lichen.api.client import OfflineClient
from lichen.api.ssb_server.streams.index import Span
from lichen.api.ssb_server.streams.messages import CLAIMED
from lichen.feed.message import FeedId, MsgId
from lichen.node.errors import ApiError
from lichen.store.views.rows import LATE, FoldRow

pytestmark = pytest.mark.slow


Open = Callable[..., Any]
ROOT = "%" + "R" * 42 + "A=.sha256"
REPLY = {"type": "post", "root": ROOT}
STREAMS = ("createLogStream", "createUserStream", "createFeedStream", "messagesByType", "links")


def everything(name: str, feed: str) -> dict[str, Any]:
    return {"type": "post"} if name == "messagesByType" else {"id": feed, "dest": ROOT}


async def read(peer: Any, name: str, **options: Any) -> list[Any]:
    return [item async for item in OfflineClient(peer).source(name, options)]


def late_views(peer: Any) -> list[str]:
    names = peer.store.views.read("SELECT view FROM view_versions")
    return [name for (name,) in names if name.startswith(LATE)]


def test_old_pages_then_sync_then_what_came_meanwhile(open_peer: Open) -> None:
    async def run() -> None:
        async with open_peer(listens=False) as peer:
            private = {**REPLY, "recps": [peer.keyring.id]}
            keys = [message.key for message in await peer.publish([REPLY, REPLY, private] * 40)]
            for name in STREAMS:
                options = everything(name, peer.keyring.id)
                old = [item["key"] for item in await read(peer, name, **options)]
                assert sorted(old) == sorted(keys) if name == "createFeedStream" else old == keys
                back = await read(peer, name, **options, reverse=True)
                assert [item["key"] for item in back] == old[::-1]
                stream: Any = OfflineClient(peer).source(name, {**options, "live": True})
                items = [await anext(stream)]
                new = [message.key for message in await peer.publish([REPLY, private] * 10)]
                keys += new
                items += [await anext(stream) for _ in keys]
                assert [item.get("key", item) for item in items] == [*old, {"sync": True}, *new]
                await stream.aclose()

    asyncio.run(run())


def test_index_is_built_on_first_use_and_goes_on_in_a_later_run(open_peer: Open) -> None:
    async def run() -> None:
        async with open_peer(listens=False) as peer:
            await peer.publish([REPLY] * 3)
            await peer.peer_for("").folded_all(30)
            assert late_views(peer) == []
            assert len(await read(peer, "links", rel="root")) == 3
        async with open_peer(listens=False) as peer:
            await peer.publish([REPLY])
            await peer.peer_for("").folded_all(30)
            assert peer.store.views.read("SELECT count(*) FROM late_links_times") == [(3,)]
            assert len(await read(peer, "links", rel="root")) == 4
            await read(peer, "lichen.rebuild")
            assert len(await read(peer, "links", rel="root")) == 4

    asyncio.run(run())


def test_stream_misses_nothing_when_views_are_emptied(
    open_peer: Open, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("lichen.node.runtime.limits.LOCAL_STREAM_ITEMS", 16)
    options: Any = {"type": "post", "dest": ROOT, "query": {"value": {"content": {"type": "post"}}}}
    indexed = (*STREAMS[2:], "query.read", "private.read", "lichen.createLogStream")

    async def run() -> None:
        async with open_peer(listens=False) as peer:
            await peer.publish([REPLY] * 120 + [{**REPLY, "recps": [peer.keyring.id]}] * 20)
            peer.store.hold_folding()  # views stay empty until a stream waits for them
            for name in indexed:
                whole = await read(peer, name, **options)
                stream = OfflineClient(peer).source(name, options)
                first = await anext(stream)
                views = [view.name for view in peer.store.views.progress()]
                await asyncio.wrap_future(peer.store.rebuild(views))
                assert [first, *[entry async for entry in stream]] == whole, name

    asyncio.run(run())


@pytest.mark.parametrize(("change", "what"), [("forget", [1]), ("fold_again", (1, 1))])
def test_unused_index_is_dropped_when_old_rows_change(
    change: str, what: object, open_peer: Open
) -> None:
    async def run() -> None:
        async with open_peer(listens=False) as peer:
            await peer.publish([REPLY])
            await read(peer, "links", rel="root")
        async with open_peer(listens=False) as peer:
            await read(peer, "createFeedStream")
            job = peer.store._submit(lambda: getattr(peer.store._folding, change)(what))
            await asyncio.wrap_future(job)
            assert late_views(peer) == ["late_claimed"]

    asyncio.run(run())


def test_corrected_time_of_receipt_moves_an_entry() -> None:
    db = apsw.Connection(":memory:")
    view = CLAIMED._public
    db.execute(view.schema)
    for received_ms in (900.0, 900.0, 100.0):
        view.fold(db, [FoldRow(1, MsgId(ROOT), FeedId("@"), 1, 500.0, received_ms, "", None)])
    assert db.execute("SELECT place FROM late_claimed").fetchall() == [(100.0,)]


@pytest.mark.parametrize("reverse", [False, True])
def test_pages_of_an_index_cost_no_more_than_their_entries(reverse: bool) -> None:
    db = apsw.Connection(":memory:")
    view = CLAIMED._public
    db.execute(view.schema)
    view.fold(db, [FoldRow(n, MsgId(ROOT), FeedId("@"), n, 5, 9, "", None) for n in range(5000)])
    steps: list[None] = []
    db.set_progress_handler(lambda: steps.append(None) or False, 1)  # type: ignore[func-returns-value]
    views: Any = SimpleNamespace(read=lambda *query: db.execute(*query).fetchall())
    page = view.page(
        views, Span("", 5, 5, reverse), (5, 2021 if reverse else 2000), (2000, 2020), 99
    )
    assert [no for _, no in page] == sorted(range(2001, 2021), reverse=reverse)
    assert len(steps) < 2000


def test_private_links_are_indexed_only_in_the_private_file(open_peer: Open) -> None:
    async def run() -> None:
        async with open_peer(listens=False) as peer:
            await peer.publish([{"type": "post", "whispered": ROOT, "recps": [peer.keyring.id]}])
            (closed,) = await read(peer, "links", dest=ROOT, values=True)
            assert isinstance(closed["value"]["content"], str)
            (opened,) = await read(peer, "links", dest=ROOT, values=True, private=True)
            assert opened["value"]["content"]["whispered"] == ROOT
        files = peer.home.directory.glob("*.db*")
        assert {file.stem for file in files if b"whispered" in file.read_bytes()} == {"private"}

    asyncio.run(run())


def test_odd_contents_and_options(open_peer: Open) -> None:
    async def run() -> None:
        async with open_peer(listens=False) as peer:
            odd = {"a\0b": ROOT, "c": {"0": ROOT}, "d": [None, [ROOT], ROOT, ROOT]}
            await peer.publish([{"type": "post", **odd, "e": f"{ROOT}?unbox=\0"}])
            links = await read(peer, "links", dest=ROOT)
            assert [item["rel"] for item in links] == ["a\ufffdb", "c", "d"]
            slugs = set()
            for name in (*STREAMS, "createRawLogStream", "createHistoryStream"):
                for option in ("limit", "gt", "lte", "seq", "id", "rel", "source", "type", "keys"):
                    for value in (10**30, -1e300, 0.5, "\ud800", [1], True):
                        options = {**everything(name, peer.keyring.id), option: value}
                        try:
                            await read(peer, name, **options)
                        except ApiError as error:
                            slugs.add(error.slug)
            assert slugs == {"usage"}

    asyncio.run(run())


def test_positions_in_the_log(open_peer: Open) -> None:
    async def run() -> None:
        async with open_peer(listens=False) as peer:
            positions: Any = OfflineClient(peer).source("createSequenceStream")
            assert await anext(positions) == -1
            await peer.publish([REPLY] * 4)
            assert await anext(positions) == 4
            await positions.aclose()
            items = await read(peer, "createRawLogStream", gt=1, limit=2, live=True)
            assert [item["seq"] for item in items] == [2, 3]

    asyncio.run(run())


def test_hundred_programs_all_begin_before_one_is_done(open_peer: Open, open_calls: Open) -> None:
    seen: list[int] = []

    async def note(calls: Any) -> None:
        async for number in calls.source("createRawLogStream", {"values": False}):
            seen.append(number)  # noqa: PERF401 (in the order of arrival)

    async def run() -> None:
        async with open_peer() as peer, AsyncExitStack() as stack:
            await peer.publish([REPLY] * 100)
            clients = [await stack.enter_async_context(open_calls()) for _ in range(100)]
            await asyncio.gather(*(calls.call("whoami") for calls in clients))
            await asyncio.gather(*map(note, clients))

    asyncio.run(run())
    assert len(seen) == 100 * 100
    assert seen[: seen.index(100)].count(1) == 100
