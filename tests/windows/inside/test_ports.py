"""Without Unix sockets, every user of the computer can connect to the peer's ports."""

import asyncio
import gc
import json
import os
import socket
import tracemalloc
from contextlib import suppress
from http import HTTPStatus

import httpx
import pytest
from windows_user import WAIT_S_MAX, User, until

from lichen.api.socket_client import SocketClient
from lichen.feed.identity import Identity, generate_identity
from lichen.node.errors import ApiError
from lichen.node.net.local import _handshake
from lichen.node.runtime.home import load_identity
from lichen.system.sockets import discard_on_close, survive_resets
from lichen.wire.connection import Connection
from lichen.wire.events import CallKind, OpenCall

HOST = "127.0.0.1"
REPORTS_PORTS = """
import json, socket, sys, threading
from lichen.cli.main import main

def is_open(it):
    return it.fileno() != -1 and (
        it.type == socket.SOCK_DGRAM or it.getsockopt(socket.SOL_SOCKET, socket.SO_ACCEPTCONN)
    )

def report():
    sys.stdin.readline()
    print("ports", json.dumps([it.getsockname() for it in bound if is_open(it)]), flush=True)

bound = []
sys.addaudithook(lambda event, args: event == "socket.bind" and bound.append(args[0]))
threading.Thread(target=report, daemon=True).start()
main()
"""
"""Lichen that lists its open ports on request. Wine does not tell which process has a port."""


def web_origin(user: User) -> str:
    def ask() -> str | None:
        with suppress(ApiError):  # it is served a moment after the peer
            return user.call("web.open")["url"].partition("/enter/")[0]

    return until(ask)


def is_admitted(user: User, identity: Identity) -> bool:
    async def dial() -> bool:
        client = SocketClient(_handshake(user.home, identity, load_identity(user.home).id))
        port = int(user.home.socket.read_text())
        await asyncio.get_running_loop().create_connection(lambda: client.link, HOST, port)
        await client.settled.wait()
        try:
            return bool(await client.call("whoami"))
        except ApiError:
            return False
        finally:
            client.link.close("done")

    return asyncio.run(dial())


def answer_to_plain_call(port: int) -> bytes:
    connection = Connection.plain()
    connection.receive_data(b"")
    post = b'[{"type": "post", "text": "Not from the owner"}]'
    connection.perform(OpenCall(1, ("publish",), post, CallKind.ASYNC))
    with socket.create_connection((HOST, port), WAIT_S_MAX) as stream:
        stream.sendall(connection.data_to_send())
        with suppress(ConnectionError):
            return stream.recv(4096)
    return b""


def test_only_the_owner_is_admitted(user: User) -> None:
    user.program = ("-c", REPORTS_PORTS)
    user.start("--web-port", "0")
    origin = web_origin(user)
    local = int(user.home.socket.read_text())
    public = int(user.call("getAddress").split("~")[0].rpartition(":")[2])
    user.peer.stdin.write(b"\n")
    user.peer.stdin.flush()
    report = next(line for line in user.peer.stdout if line.startswith(b"ports "))
    listening = set(map(tuple, json.loads(report.removeprefix(b"ports "))))
    assert listening == {(HOST, port) for port in (local, public, httpx.URL(origin).port)}

    assert is_admitted(user, load_identity(user.home))
    assert not is_admitted(user, generate_identity(os.urandom(32)))
    assert answer_to_plain_call(local) == answer_to_plain_call(public) == b""
    assert httpx.get(origin, trust_env=False).status_code == HTTPStatus.UNAUTHORIZED
    assert user.call("status")["messages"] == 0


def test_listeners_outlive_clients_that_reset(user: User) -> None:
    user.start("--web-port", "0")
    origin = web_origin(user)
    for port in (int(user.home.socket.read_text()), httpx.URL(origin).port) * 20:
        with socket.create_connection((HOST, port), WAIT_S_MAX) as stream:
            discard_on_close(stream)
    assert httpx.get(origin, trust_env=False).status_code == HTTPStatus.UNAUTHORIZED
    user.call("lichen.stop")
    assert b"Traceback" not in user.await_end()


def test_a_lost_connection_frees_its_buffer() -> None:
    async def scene() -> int:
        async with await asyncio.start_server(lambda _, writer: writer.close(), HOST, 0) as server:
            loop = asyncio.get_running_loop()
            address = server.sockets[0].getsockname()
            clients = [SocketClient() for _ in range(50)]
            before, _ = tracemalloc.get_traced_memory()
            for client in clients:
                await loop.create_connection(lambda client=client: client.link, *address)
                client.settled.clear()
                await client.settled.wait()
                assert client.link.is_lost
            gc.collect()  # the server's side
            return (tracemalloc.get_traced_memory()[0] - before) // len(clients)

    tracemalloc.start()
    try:
        assert asyncio.run(scene()) < 16 * 1024
    finally:
        tracemalloc.stop()


def test_a_listener_outlives_a_failed_accept(monkeypatch: pytest.MonkeyPatch) -> None:
    """Whether a real reset comes early enough to fail ``accept`` is chance, so this plants one."""
    accept = asyncio.IocpProactor.accept
    failures = [OSError(None, "The network name is no longer available", None, 64)]

    async def fail() -> None:
        raise failures.pop()

    def accept_later(proactor: asyncio.IocpProactor, listener: socket.socket) -> object:
        return asyncio.ensure_future(fail()) if failures else accept(proactor, listener)

    async def scene() -> bytes:
        survive_resets()
        async with await asyncio.start_server(lambda _, writer: writer.close(), HOST, 0) as server:
            reader, writer = await asyncio.open_connection(*server.sockets[0].getsockname())
            try:
                return await asyncio.wait_for(reader.read(), WAIT_S_MAX)
            finally:
                writer.close()

    monkeypatch.setattr(asyncio.IocpProactor, "accept", accept_later)
    assert asyncio.run(scene()) == b""
    assert not failures
