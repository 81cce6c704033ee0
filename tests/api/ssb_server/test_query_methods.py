"""Queries over many pages, private messages, limits and bad input, through the local socket."""

import asyncio
import gc
from collections.abc import Callable, Iterator
from itertools import cycle
from pathlib import Path
from typing import Any

import pytest

from lichen.api.ssb_server.query import reader, rules
from lichen.node.errors import ApiError

pytestmark = pytest.mark.slow


Open = Callable[..., Any]
ROOT = "%" + "R" * 42 + "A=.sha256"
SEQUENCE = {"$map": ["value", "sequence"]}
COUNT = 400


def content(**pattern: object) -> dict[str, object]:
    return {"$filter": {"value": {"content": pattern}}}


async def ask(calls: Any, *query: object, name: str = "query.read", **options: object) -> list[Any]:
    return [item async for item in calls.source(name, {"query": [*query], **options})]


def test_pages_of_public_and_private_messages_join_in_order(
    open_peer: Open, open_calls: Open, tmp_path: Path
) -> None:
    async def run() -> None:
        numbers = [*range(1, COUNT + 1)]
        async with open_peer() as peer, open_calls() as calls:
            own = peer.keyring.id
            post = {"type": "post", "root": ROOT}
            secret = {**post, "tag": "#hidden-name", "recps": [own]}
            await peer.publish([post if number % 10 else secret for number in numbers])
            assert not [view for view in peer.store.views.progress() if "query" in view.name]
            for name, first, expected in (
                ("query.read", None, numbers),
                ("query.read", content(type="post"), numbers),
                ("query.read", content(tag="#hidden-name"), numbers[9::10]),
                ("query.read", {"$filter": {"value": {"author": own}}}, numbers),
                ("query.read", {"$filter": {"value": {"author": {"$gt": ""}}}}, numbers),
                ("backlinks.read", {"$filter": {"dest": ROOT}}, numbers),
                ("backlinks.read", {"$filter": {"dest": {"$prefix": "#"}}}, numbers[9::10]),
                ("links2.read", {"$filter": {"dest": ROOT}}, numbers),
                ("private.read", {"$filter": {"value": {"author": own}}}, numbers[9::10]),
            ):
                for direction in (1, -1):
                    options = {"reverse": direction < 0, "unlinkedValues": True}
                    answers = await ask(calls, first, SEQUENCE, name=name, **options)
                    assert answers == expected[::direction], (name, first)
        async with open_peer() as peer, open_calls() as calls:
            await peer.publish([post])
            assert await ask(calls, content(type="post"), SEQUENCE) == [*numbers, COUNT + 1]

    asyncio.run(run())
    files = (tmp_path / "peer").rglob("*.db*")
    assert {file.stem for file in files if b"hidden-name" in file.read_bytes()} == {"private"}


def test_odd_contents_are_indexed_and_found(
    open_peer: Open, open_calls: Open, author: Open
) -> None:
    async def run() -> None:
        async with open_peer() as peer, open_calls() as calls:
            plain = ["x" * 500 + "a", "x" * 500 + "b", "a\0", "a", "🌿", -1.5, 1, True, None]
            odd = [*plain, {"a": 1}, [[{}]], "\ud800"]
            other = author(1)
            for odd_value, claimed in zip(odd, cycle((0, -1, 1.5, 9e15))):
                vote = {"link": ROOT, "value": odd_value}
                other.add({"type": "odd", "channel": odd_value, "vote": vote}, claimed)
            await asyncio.wrap_future(peer.store.ingest(other.after(0)))
            for sequence, channel in enumerate(plain, 1):
                (message,) = await ask(calls, content(channel=channel))
                assert message["value"]["sequence"] == sequence
            undecoded = await ask(calls, content(type="odd"))
            assert undecoded == await ask(calls, content(type="odd"), {"$map": True})
            assert await ask(calls, content(type="odd", text="absent")) == []
            links = await ask(calls, {"$filter": {"dest": ROOT}}, name="links2.read")
            assert len(links) == len(odd)
            last = await ask(calls, {"$map": ["value", "content"]}, reverse=True, limit=1)
            assert last[0]["channel"] == "\ud800"

    asyncio.run(run())


def test_bad_queries_are_refused_with_their_cause(
    open_peer: Open, open_calls: Open, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(rules, "HELD_BYTES_MAX", 2_000)
    count = {"$reduce": {"$count": True}}

    async def run() -> None:
        async with open_peer() as peer, open_calls() as calls:
            await peer.publish([{"type": "post"}] * 20)
            for options, complaint in (
                ({"query": "[{"}, "not valid JSON"),
                ({"query": 7}, "not valid: 7"),
                ({"query": [content(type={"$like": "p"})]}, "like"),
                ({"query": [content(type={"$in": 1})]}, r"\$in"),
                ({"limit": "ten"}, "limit must be a number"),
                ({"query": [count], "live": True}, "cannot be live"),
                ({"query": [{"$map": {"a": [], "b": []}}] * 11}, "too long"),
                ({"query": [{"$sort": ["key"]}]}, "memory"),
                ({"query": [{"$reduce": {"$collect": True}}]}, "memory"),
                ({"query": [{"$reduce": {"by": "key"}}]}, "memory"),
            ):
                with pytest.raises(ApiError, match=complaint) as caught:
                    await anext(calls.source("query.read", options))
                assert caught.value.slug == "usage"
            many = content(type={"$in": [*map(str, range(5_000)), "post"]})
            assert await ask(calls, many, count) == [20]

    asyncio.run(run())


def test_scan_without_results_delays_nobody_and_ends_with_its_connection(
    open_peer: Open, open_calls: Open, until: Open, monkeypatch: pytest.MonkeyPatch
) -> None:
    states: list[str] = []

    def endless(log: Any, *_: object, **_options: object) -> Iterator[Any]:
        states.append("scanning")
        try:
            while True:
                yield log.since(0, 1)
        finally:
            states.append("ended")

    def has_ended() -> bool:
        gc.collect()  # the cancelled task may be part of a cycle
        return "ended" in states

    monkeypatch.setattr(reader, "log_pages", endless)

    async def run() -> None:
        async with open_peer() as peer:
            await peer.publish([{"type": "post"}])
            async with open_calls() as calls:
                scan = asyncio.create_task(ask(calls, content(text="absent"), {"$sort": ["key"]}))
                await until(lambda: states)
                assert await ask(calls, content(type="post"), SEQUENCE) == [1]
            with pytest.raises(ApiError):
                await scan
            await until(has_ended)

    asyncio.run(run())
