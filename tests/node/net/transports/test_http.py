"""Requests to web servers: what is sent, what is refused, and how failures are reported."""

import asyncio
import re
from collections.abc import Callable
from typing import Any

import pytest

from lichen.node.errors import ApiError
from lichen.node.net import http
from lichen.node.net.http import ANSWER_BYTES_MAX, HttpClient
from lichen.node.net.transports.route import Route
from lichen.node.net.transports.socks import Proxy
from lichen.node.runtime.home import Settings

KEY = "~shs:izoMgEFmjBZ0VJkaRQ3nSBYYUv5wdBpuUFdVPTgRDaI="
PUBLIC = "11.0.0.1"
OWN = "11.0.0.2"
OK = b"HTTP/1.1 200 OK\r\n\r\n"
Ask = Callable[..., Any]


def moved(to: str, status: int = 302) -> bytes:
    return f"HTTP/1.1 {status} Moved\r\nLocation: {to}\r\n\r\n".encode()


@pytest.fixture
def heard() -> list[bytes]:
    return []


@pytest.fixture
def ask(world: Any, tls: Any, heard: list[bytes]) -> Ask:
    """Ask a server that gives these answers in turn; None is silence."""

    async def run(
        *answers: bytes | None, host: str = "room.example", has_proxy: bool = False, **options: Any
    ) -> Any:
        async def talk(reader: Any, writer: Any) -> None:
            head = await reader.readuntil(b"\r\n\r\n")
            length = re.search(rb"Content-Length: (\d+)", head)
            heard.append(head + await reader.readexactly(int(length[1]) if length else 0))
            writer.write(answers[len(heard) - 1] or await reader.read())

        route = Route()
        async with world.serve(talk, tls) as port, world.serve(world.socks) as proxy:
            route.change(Proxy("127.0.0.1", proxy) if has_proxy else None)
            client = HttpClient(route, allows_loopback=not has_proxy)
            return await client.request_json(f"https://{host}:{port}/ä b?t=secret#x", **options)

    return lambda *answers, **options: asyncio.run(run(*answers, **options))


def test_redirects_within_the_origin_go_to_the_address_that_was_checked(
    ask: Ask, heard: list[bytes], world: Any
) -> None:
    world.names["room.example"].insert(0, PUBLIC)
    answers = moved("/b", 307), moved("c", 303), OK + b'{"a":1}'
    assert ask(*answers, method="POST", body={"id": 2}) == (200, {"a": 1})
    assert [request.split(b" HTTP")[0] for request in heard] == [
        b"POST /%C3%A4%20b?t=secret",
        b"POST /b",
        b"GET /c",
    ]
    assert [request.endswith(b'{"id":2}') for request in heard] == [True, True, False]
    assert b"Accept: application/json" in heard[0]
    assert world.looked_up == ["room.example"]


def test_with_a_proxy_nothing_is_looked_up(ask: Ask, world: Any) -> None:
    assert ask(b"HTTP/1.1 404 No\r\n\r\n<html>", has_proxy=True) == (404, None)
    assert (world.looked_up, world.proxied) == ([], ["room.example"])


@pytest.mark.parametrize(
    ("answer", "words"),
    [
        (moved("https://other.example/"), "another server"),
        (moved("https://room.example:1/"), "another server"),
        (moved("http://room.example/"), "another server"),
        (moved("//["), "another server"),
        (moved("/"), "too often"),
        pytest.param(OK + b" " * ANSWER_BYTES_MAX, "too long", id="long"),
        (b"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n{}", "incomplete"),
        (b"SSH-2.0\r\n\r\n", "not HTTP"),
    ],
)
def test_wrong_answers_are_reported(ask: Ask, answer: bytes, words: str) -> None:
    with pytest.raises(ApiError, match=words) as raised:
        ask(*[answer] * 9)
    assert raised.value.hint
    assert "secret" not in raised.value.words


@pytest.mark.parametrize(
    ("host", "words"),
    [("other.example", "certificate"), ("none.example", "unknown"), ("a.onion", "through Tor")],
)
def test_wrong_hosts_are_reported(ask: Ask, heard: list[bytes], host: str, words: str) -> None:
    with pytest.raises(ApiError, match=words):
        ask(OK, host=host)
    assert heard == []


def test_a_silent_server_is_given_up(ask: Ask, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(http, "REQUEST_S_MAX", 0.3)
    with pytest.raises(ApiError, match="in time"):
        ask(None)


@pytest.mark.parametrize(
    "found",
    [
        "127.0.0.1",
        "::1",
        "::",
        "10.0.0.1",
        "169.254.7.7",
        "100.64.0.1",
        "224.0.1.1",
        "fd00::1",
        "fec0::1",
        "::ffff:10.0.0.1",
        "64:ff9b::a00:1",
        "2002:a00:1::",
        "11.0.0.2",
    ],
)
@pytest.mark.usefixtures("tls")
def test_one_private_address_refuses_the_name(
    found: str, world: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(http, "interface_addresses", lambda: {OWN})
    world.names = {
        "room.example": [*[PUBLIC] * 20, found],
        "other.example": [PUBLIC, "64:ff9b::b00:1"],
    }
    client = HttpClient(Route(), allows_loopback=found not in {"127.0.0.1", "::1"})
    good = f"net:other.example:1{KEY};onion:a.onion:1{KEY}"
    asyncio.run(client.require_public(good))
    with pytest.raises(ApiError, match="private network"):
        asyncio.run(client.require_public(f"{good};ws://room.example{KEY}"))
    with pytest.raises(ApiError, match="private network"):
        asyncio.run(client.request_json("https://room.example"))
    assert world.dialled == []


@pytest.mark.usefixtures("tls")
def test_links_that_are_refused_as_they_are_written(world: Any) -> None:
    route = Route()
    route.change(Proxy("127.0.0.1", 1))
    hosts = [
        "LOCALHOST.",
        "a.localhost",
        "printer",
        "a.local",
        "127.0.0.1",
        "[::1]",
        "127.1",
        "0x7f000001",
        "",
        "[",
        "a..b",
        "room.example:x",
        "ada@room.example",
    ]
    for url in ("", "http://room.example", *(f"https://{host}/" for host in hosts)):
        with pytest.raises(ApiError):
            asyncio.run(HttpClient(route).request_json(url))
        assert (world.dialled, world.looked_up) == ([], []), url


@pytest.mark.parametrize("value", ["", "0", "1"])
def test_loopback_is_allowed_explicitly(value: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("LICHEN_ALLOW_LOOPBACK", value)
    assert Settings().allows_loopback is (value == "1")
