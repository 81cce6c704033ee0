"""Importing a log from a file: messages are verified, counted, and stored up to any damage."""

import asyncio
import gzip
import json
import re
import time
from collections.abc import AsyncIterator, Callable
from pathlib import Path
from typing import Any

import pytest

from lichen.feed.refs import msg_id_from_bytes
from lichen.node.errors import ApiError
from lichen.node.migration import ingest
from lichen.store import auditor
from lichen.store.verification.chainer import Chainer

pytestmark = pytest.mark.slow


OpenPeer = Callable[..., Any]
OpenCalls = Callable[..., Any]
MakeAuthor = Callable[[int], Any]
Until = Callable[..., Any]


def line(message: Any, key: str | None = None) -> bytes:
    head = b'{"key":"%s","value":' % (key or message.key).encode()
    return head + message.data + b',"timestamp":1600000000000.5}\n'


async def import_lines(calls: Any, path: Path, lines: list[bytes], **options: Any) -> Any:
    await asyncio.to_thread(path.write_bytes, b"".join(lines))
    report = [
        item async for item in calls.source("lichen.importFile", {"path": str(path), **options})
    ]
    assert [item["done"] for item in report] == [False] * (len(report) - 1) + [True]
    return report[-1]


async def collect(source: AsyncIterator[Any], report: list[Any]) -> None:
    async for item in source:
        report.append(item)  # noqa: PERF401 (items before an error count)


@pytest.fixture(autouse=True, params=["here", "elsewhere"])
def chaining(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """Run each test with lines parsed in this process, and in another one."""
    start = Chainer.start

    def start_and_wait(chainer: Chainer) -> None:
        start(chainer)
        give_up = time.monotonic() + 30
        while not chainer.is_ready:
            assert time.monotonic() < give_up, "the process does not start"
            time.sleep(0.002)

    is_here = request.param == "here"
    monkeypatch.setattr(Chainer, "start", (lambda _: None) if is_here else start_and_wait)


def test_both_kinds_of_lines_and_gzip(
    open_calls: OpenCalls, author: MakeAuthor, tmp_path: Path
) -> None:
    alice = author(1)
    alice.write(30)

    async def run() -> None:
        async with open_calls() as calls:
            file = tmp_path / "log.jsonl"
            lines = [line(message) for message in alice.messages[:10]]
            report = await import_lines(calls, file, [*lines, b"\n", b"  \n"])
            assert (report["read"], report["accepted"], report["refused"]) == (10, 10, 0)
            lines = [message.data + b"\r\n" for message in alice.messages[5:20]]
            report = await import_lines(calls, file, lines)
            assert (report["accepted"], report["duplicates"]) == (10, 5)
            lines = [line(message) for message in alice.messages]
            lines[-1] = lines[-1].rstrip()
            report = await import_lines(calls, file, [gzip.compress(b"".join(lines))])
            assert (report["accepted"], report["duplicates"]) == (10, 20)
            stream = calls.source("createUserStream", {"id": alice.id})
            keys = [item["key"] async for item in stream]
            assert keys == [message.key for message in alice.messages]

    asyncio.run(run())


def printed(messages: list[Any]) -> str:
    """Return messages as ``ssb-server log`` prints them."""
    values = [json.loads(line(message)) for message in messages]
    return "".join(f"{json.dumps(value, indent=2)}\n\n" for value in values)


@pytest.mark.parametrize(
    "save",
    [
        lambda messages: printed(messages).encode(),
        lambda messages: printed(messages).replace("\n", "\r\n").encode("utf-16"),
        lambda messages: b"[" + b",".join(line(message).strip() for message in messages) + b"]",
        lambda messages: json.dumps([json.loads(message.data) for message in messages]).encode(),
        lambda messages: b"\xef\xbb\xbf" + b"".join(line(message) for message in messages),
        lambda messages: b"".join(line(message) for message in messages).decode().encode("utf-16"),
        lambda messages: b"\n".join(b"\xef\xbb\xbf" + line(message) for message in messages),
        lambda messages: gzip.compress(printed(messages).encode()),
    ],
    ids=["printed", "printed utf-16", "list", "values", "mark", "utf-16", "joined", "gzip"],
)
def test_messages_in_every_layout_that_programs_save(
    save: Callable[[list[Any]], bytes], open_calls: OpenCalls, author: MakeAuthor, tmp_path: Path
) -> None:
    alice = author(1)
    alice.write(30, {"type": "post", "text": "Grüße {aus} dem “Wald”\n"})

    async def run() -> None:
        async with open_calls() as calls:
            report = await import_lines(calls, tmp_path / "log", [save(alice.messages)])
            assert (report["read"], report["accepted"], report["refused"]) == (30, 30, 0), report

    asyncio.run(run())


def test_a_file_in_a_code_page_is_refused_with_its_name(
    open_calls: OpenCalls, author: MakeAuthor, tmp_path: Path
) -> None:
    alice = author(1)
    alice.write(1, {"type": "post", "text": "Grüße"})
    alice.write(1, {"type": "post", "text": "Привет"})
    western, other = (line(message).decode() for message in alice.messages)

    async def run() -> None:
        async with open_calls() as calls:
            data = [western.encode("cp1252"), other.encode("cp1251")]
            report = await import_lines(calls, tmp_path / "log", data)
            assert report["accepted"] == 0
            first, second = (rejection["reason"] for rejection in report["rejected"])
            assert "iconv -f windows-1252" in first
            assert "save the file as UTF-8" in second

    asyncio.run(run())


def test_a_bad_message_that_spans_lines_is_reported_by_its_first(
    open_calls: OpenCalls, author: MakeAuthor, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    alice = author(2)
    bob = author(3)
    alice.write(2)
    bob.write(1)
    damaged = printed(bob.messages).replace("message 1", "massage 1")
    text = printed(alice.messages[:1]) + damaged + printed(alice.messages[1:])

    async def run() -> None:
        async with open_calls() as calls:
            monkeypatch.setattr(ingest, "BLOCK_BYTES", 100)
            report = await import_lines(calls, tmp_path / "log", [text.encode()])
            assert (report["accepted"], report["refused"]) == (2, 1)
            first = text[: text.index(damaged)].count("\n") + 1
            assert [rejection["line"] for rejection in report["rejected"]] == [first]

    asyncio.run(run())


def test_bad_lines_are_reported_with_their_number_and_reason(
    open_calls: OpenCalls, author: MakeAuthor, tmp_path: Path
) -> None:
    alice = author(2)
    bob = author(3)
    alice.write(4)
    bob.write(4)
    damaged = json.loads(bob.messages[1].data)
    damaged["content"]["text"] = "changed"

    async def run() -> None:
        async with open_calls() as calls:
            lines = [
                line(alice.messages[0]),
                b"nonsense\n",
                b'{"key":"%x","value":\n',
                b"[" * 200_000 + b"\n",
                b'"text"\n',
                b'{"key":7}\n',
                b"\xff\xfe\n",
                line(bob.messages[0]),
                json.dumps(damaged).encode() + b"\n",
                line(bob.messages[2]),
                *(line(message) for message in alice.messages[1:]),
            ]
            report = await import_lines(calls, tmp_path / "log", lines)
            assert report["accepted"] == 5
            assert {2, 3, 4, 5, 6, 7, 9, 10} == {
                rejection["line"] for rejection in report["rejected"]
            }
            reasons = {rejection["reason"] for rejection in report["rejected"]}
            assert "the signature does not match the author and the text" in reasons
            assert report["refused"] == len(report["rejected"])

    asyncio.run(run())


def test_line_with_a_surrogate_that_stands_alone(
    open_calls: OpenCalls, author: MakeAuthor, tmp_path: Path
) -> None:
    alice = author(1)
    alice.write(1)
    alice.write(1, {"type": "post", "text": "half a pair: \ud83d, and on"})
    alice.write(1)

    async def run() -> None:
        async with open_calls() as calls:
            lines = [line(message) for message in alice.messages]
            report = await import_lines(calls, tmp_path / "log.jsonl", lines)
            assert (report["accepted"], report["refused"]) == (3, 0), report

    asyncio.run(run())


def test_id_that_its_text_does_not_have_is_reported(
    open_calls: OpenCalls, author: MakeAuthor, tmp_path: Path
) -> None:
    alice = author(4)
    alice.write(3)
    wrong = msg_id_from_bytes(b"\1" * 32)

    async def run() -> None:
        async with open_calls() as calls:
            first, second, third = alice.messages
            lines = [line(first), line(second, wrong), line(third)]
            report = await import_lines(calls, tmp_path / "log", lines)
            assert report["accepted"] == 3
            assert report["refused"] == 1
            assert report["rejected"][0]["key"] == wrong
            bob = author(44)
            bob.write(1)
            damaged = bob.messages[0].data.replace(b"message 1", b"massage 1")
            report = await import_lines(calls, tmp_path / "log", [*lines, damaged])
            assert report["refused"] == 2, "one bad line does not hide another"

    asyncio.run(run())


def test_fork_in_a_file_is_counted(
    open_calls: OpenCalls, author: MakeAuthor, tmp_path: Path
) -> None:
    alice = author(5)
    alice.write(3)
    other = alice.on_another_machine(2)
    other.write(1, {"type": "post", "text": "other"})

    async def run() -> None:
        async with open_calls() as calls:
            lines = [line(message) for message in [*alice.messages, other.messages[2]]]
            report = await import_lines(calls, tmp_path / "log", lines)
            assert (report["accepted"], report["forks"]) == (3, 1)
            assert (await calls.call("status"))["forkedFeeds"] == [alice.id]

    asyncio.run(run())


def test_signatures_of_a_file_are_checked_behind_and_reported(
    open_calls: OpenCalls, author: MakeAuthor, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    alice = author(5)
    alice.write(100)

    async def run() -> None:
        async with open_calls() as calls:
            with monkeypatch.context() as patch:
                patch.setattr(auditor, "CALM_S", 1e6)
                patch.setattr(auditor, "WAIT_S_MAX", 1e6)
                await import_lines(calls, tmp_path / "log", map(line, alice.messages))
                status = await calls.call("status")
                assert (status["messages"], status["unaudited"]) == (100, 99)
                assert status["audit"]["behind"] == 99
                (description,) = [
                    finding["words"]
                    for finding in await calls.call("lichen.doctor")
                    if finding["check"] == "signatures"
                ]
                assert description.startswith("99 messages are waiting")
            await asyncio.wrap_future(calls._service.store.wait_audited())
            status = await calls.call("status")
            assert (status["unaudited"], status["audit"]) == (0, None)

    asyncio.run(run())


def test_all_signatures_are_checked_at_once_or_waited_for(
    open_calls: OpenCalls, author: MakeAuthor, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    alice = author(5)
    bob = author(6)
    alice.write(40)
    bob.write(40)

    async def run() -> None:
        async with open_calls() as calls:
            monkeypatch.setattr(auditor, "CALM_S", 1e6)
            monkeypatch.setattr(auditor, "WAIT_S_MAX", 1e6)
            file = tmp_path / "log"
            report = await import_lines(calls, file, map(line, alice.messages), verify="all")
            assert (report["accepted"], report["unaudited"]) == (40, 0)
            report = await import_lines(calls, file, map(line, bob.messages[:20]))
            assert (report["accepted"], report["unaudited"]) == (20, 19)
            report = await import_lines(calls, file, map(line, bob.messages[20:]), waitAudit=True)
            assert (report["accepted"], report["unaudited"], report["cut"]) == (20, 0, 0)
            with pytest.raises(ApiError) as refused:
                await import_lines(calls, file, [], verify="none")
            assert refused.value.slug == "usage"

    asyncio.run(run())


def test_lines_that_end_in_any_block_are_whole(
    open_calls: OpenCalls, author: MakeAuthor, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    alice = author(5)
    alice.write(20)

    async def run() -> None:
        async with open_calls() as calls:
            monkeypatch.setattr(ingest, "BLOCK_BYTES", 100)
            monkeypatch.setattr(ingest, "LINE_BYTES_MAX", 2_000)
            texts = [line(message) for message in alice.messages]
            report = await import_lines(calls, tmp_path / "log", [b"x" * 9_999 + b"\n", *texts])
            assert (report["accepted"], report["refused"]) == (20, 1)
            assert report["rejected"][0]["line"] == 1

    asyncio.run(run())


@pytest.mark.parametrize("how", ["cut", "changed", "no gzip"])
def test_broken_gzip_keeps_what_was_read_and_says_so(
    how: str, open_calls: OpenCalls, author: MakeAuthor, tmp_path: Path
) -> None:
    alice = author(6)
    alice.write(2500)
    whole = gzip.compress(b"".join(line(message) for message in alice.messages), 1)
    broken = {
        "cut": whole[: len(whole) * 9 // 10],
        "changed": whole[: len(whole) * 9 // 10] + b"\xff" * (len(whole) // 10),
        "no gzip": whole[:2] + b"nonsense" * 100,
    }[how]

    async def run() -> None:
        async with open_calls() as calls:
            file = tmp_path / "log.gz"
            report = []
            file.write_bytes(broken)
            with pytest.raises(ApiError, match="cannot be read completely") as refused:
                await collect(calls.source("lichen.importFile", {"path": str(file)}), report)
            count = (await calls.call("status"))["messages"]
            if how == "no gzip":
                assert (refused.value.slug, count) == ("failed", 0)
            else:
                assert refused.value.slug == "partly-done"
                assert 2000 < count < 2500, "also what was read of an unfinished batch"
                assert report[-1]["accepted"] == count, "all that is kept was told"
            file.write_bytes(whole)
            options = {"path": str(file)}
            report = [item async for item in calls.source("lichen.importFile", options)]
            assert report[-1]["accepted"] + count == 2500

    asyncio.run(run())


def test_file_that_is_not_there(open_calls: OpenCalls, tmp_path: Path) -> None:
    async def run() -> None:
        async with open_calls() as calls:
            for path, slug in ((tmp_path / "none", "not-found"), (tmp_path, "failed")):
                with pytest.raises(ApiError, match=re.escape(str(path))) as refused:
                    await anext(calls.source("lichen.importFile", {"path": str(path)}))
                assert refused.value.slug == slug
            with pytest.raises(ApiError, match="takes the path"):
                await anext(calls.source("lichen.importFile"))

    asyncio.run(run())


def test_import_that_its_program_leaves_is_known_to_the_core(
    open_peer: OpenPeer, open_calls: OpenCalls, author: MakeAuthor, tmp_path: Path, until: Until
) -> None:
    alice = author(7)
    carol = author(8)
    alice.write(1200)
    alice.write(1, {"type": "contact", "contact": carol.id, "following": True})
    alice.write(1799)
    file = tmp_path / "log"
    file.write_bytes(b"".join(line(message) for message in alice.messages))

    async def run() -> None:
        async with open_peer() as peer:
            follow = {"type": "contact", "contact": alice.id, "following": True}
            await peer.publish([follow])
            async with open_calls() as calls:
                stream = calls.source("lichen.importFile", {"path": str(file)})
                assert (await anext(stream))["accepted"] >= 1000
            received = 0

            def is_still() -> bool:
                nonlocal received
                before, received = received, peer.store.log.received(alice.id)
                return before == received >= 2000

            await until(is_still)
            graph = peer.shell.core.graph
            await until(lambda: graph.edges(alice.id).get(carol.id) == 1)

    asyncio.run(run())


def test_views_wait_on_request(open_calls: OpenCalls, author: MakeAuthor, tmp_path: Path) -> None:
    alice = author(9)
    alice.write(1500)

    async def run() -> None:
        async with open_calls() as calls:
            lines = [line(message) for message in alice.messages]
            await import_lines(calls, tmp_path / "log", lines, noViews=True)
            views = (await calls.call("status"))["views"]
            assert max(view["total"] - view["folded"] for view in views) > 0
        async with open_calls() as calls:
            posts = calls.source("messagesByType", {"type": "post", "keys": False})
            assert len([value async for value in posts]) == 1500

    asyncio.run(run())
