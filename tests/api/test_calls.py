"""Calls that fail, are aborted or exceed the limit: their errors and what they leave behind."""

import asyncio
import gc
from collections.abc import AsyncIterator, Callable
from io import StringIO
from typing import Any

import pytest
import structlog
from programs import Program

from lichen.api import sessions
from lichen.api.sessions import LocalSession
from lichen.node.errors import ApiError
from lichen.node.interface.app import answer
from lichen.node.runtime import limits
from lichen.wire.events import CallKind, EndCall, OpenCall
from lichen.words import words_for

pytestmark = pytest.mark.slow


OpenPeer = Callable[..., Any]
OpenCalls = Callable[..., Any]
Until = Callable[..., Any]


async def collect(source: AsyncIterator[Any]) -> list[Any]:
    return [item async for item in source]


def test_an_internal_error_is_reported_without_its_details(
    open_peer: OpenPeer, open_calls: OpenCalls, capsys: pytest.CaptureFixture[str]
) -> None:
    async def broken(_call: Any) -> Any:
        raise KeyError("private detail")

    async def run() -> None:
        async with open_peer() as peer:
            peer.methods["broken"] = answer(broken)
            async with open_calls() as calls:
                with pytest.raises(ApiError, match="Internal error in the peer") as refused:
                    await calls.call("broken")
                assert "private detail" not in refused.value.words
                assert await calls.call("whoami")

    asyncio.run(run())
    output = capsys.readouterr()
    assert "in broken\nKeyError" in output.out + output.err
    assert "private detail" not in output.out + output.err


def test_an_internal_error_is_reported_even_if_it_cannot_be_logged(
    open_peer: OpenPeer, open_calls: OpenCalls, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def broken(_call: Any) -> Any:
        raise KeyError("anything")

    closed = StringIO()
    closed.close()
    log = structlog.wrap_logger(
        structlog.PrintLogger(closed), [structlog.processors.LogfmtRenderer()]
    )
    monkeypatch.setattr(sessions, "log", log)
    unheard: list[Any] = []

    async def run() -> None:
        asyncio.get_running_loop().set_exception_handler(lambda _, what: unheard.append(what))
        async with open_peer() as peer:
            peer.methods["broken"] = answer(broken)
            async with open_calls() as calls, asyncio.timeout(10):
                with pytest.raises(ApiError, match="Internal error in the peer"):
                    await calls.call("broken")
                assert await calls.call("whoami")

    asyncio.run(run())
    gc.collect()
    assert not unheard


def test_call_on_a_peer_that_has_stopped(open_peer: OpenPeer, open_calls: OpenCalls) -> None:
    async def run() -> None:
        async with open_peer() as peer:
            calls_of = open_calls()
            calls = await calls_of.__aenter__()
            listening = asyncio.create_task(collect(calls.source("lichen.hear")))
            assert await calls.call("whoami") == {"id": peer.keyring.id}
        with pytest.raises(ApiError, match="has stopped") as raised:
            await listening
        assert raised.value.slug == "unreachable"
        with pytest.raises(ApiError, match="has stopped"):
            await calls.call("whoami")
        await calls_of.__aexit__(None, None, None)

    asyncio.run(run())


def test_call_that_is_ended_as_it_begins_leaves_nothing_behind(
    open_peer: OpenPeer, until: Until, monkeypatch: pytest.MonkeyPatch
) -> None:
    sessions = []
    original = LocalSession.__init__

    def note(session: LocalSession, *arguments: Any) -> None:
        original(session, *arguments)
        sessions.append(session)

    monkeypatch.setattr(LocalSession, "__init__", note)

    async def run() -> None:
        async with open_peer() as peer:
            program = await Program.connect(peer.home)
            for call in range(1, 101):
                args = b'[{"live":true}]'
                program.connection.perform(
                    OpenCall(call, ("createLogStream",), args, CallKind.SOURCE)
                )
                program.connection.perform(EndCall(call))
            await program.send(OpenCall(101, ("whoami",), b"[]", CallKind.ASYNC))
            answered = []
            while 101 not in answered:
                events = await program.receive()
                answered += [event.call for event in events if hasattr(event, "call")]
            (session,) = sessions
            await until(lambda: not session._tasks)
            assert session._inbound == {}
            program.socket.close()

    asyncio.run(run())


def test_too_many_open_calls_are_refused_with_a_reason(
    open_peer: OpenPeer, open_calls: OpenCalls
) -> None:
    async def run() -> None:
        async with open_peer(), open_calls() as calls:
            sources = [calls.source("lichen.hear") for _ in range(limits.LOCAL_CALLS_MAX)]
            waiting = [asyncio.create_task(anext(source)) for source in sources]
            await asyncio.sleep(0)
            with pytest.raises(ApiError, match="too many open calls"):
                await calls.call("whoami")
            for task in waiting:
                task.cancel()
            await asyncio.wait(waiting)
            assert await calls.call("whoami")

    asyncio.run(run())


def test_error_crosses_the_socket_in_english_and_can_be_translated(
    open_peer: OpenPeer, open_calls: OpenCalls
) -> None:
    async def run() -> None:
        async with open_peer(), open_calls() as calls:
            with pytest.raises(ApiError) as refused:
                await calls.call("get", "x")
            error = refused.value
            assert (error.slug, error.message) == ("usage", "'x' is not a message id.")
            assert error.translate(words_for("de")) == (
                "'x' ist keine Nachrichten-ID.",
                "Erwartetes Format: %…=.sha256",
            )

    asyncio.run(run())
