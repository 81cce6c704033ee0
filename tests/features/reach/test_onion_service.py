"""The onion service, with a mock of Tor's control port and with a real Tor without a network."""

import asyncio
import base64
import errno
import hashlib
import os
import shutil
import socket
import subprocess
import tempfile
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, contextmanager, suppress
from pathlib import Path
from typing import Any

import debian
import pytest
from access import has_mode
from running_peers import WAIT_S_MAX

from lichen.api.client import OfflineClient
from lichen.features.reach import onion, tor_control
from lichen.features.reach.way import WayState
from lichen.node.errors import ApiError
from lichen.node.net.transports.route import Route
from lichen.node.net.transports.socks import Proxy
from lichen.node.runtime import limits
from lichen.node.runtime.home import ONION_KEY_FILE
from lichen.store.maintenance.backup import Backup

HERE = "127.0.0.1"
OK = b"250 OK\r\n"
PASSWORD = 'p"ä ss'
Reader = asyncio.StreamReader
Writer = asyncio.StreamWriter


@pytest.fixture(autouse=True)
def _no_usual_controls(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    """Keep every test away from a Tor of this machine, and shorten the waits."""
    monkeypatch.setattr(onion, "USUAL_CONTROLS", (f"/{tmp_path.name}/none",))
    monkeypatch.setattr(onion, "RETRY_S_MIN", 0.01)
    monkeypatch.setattr(onion, "RETRY_S_MAX", 0.05)


def offer(methods: str, cookie: Path | None = None) -> bytes:
    cookie_field = f' COOKIEFILE="{cookie.as_posix()}"' if cookie else ""
    return f"250-PROTOCOLINFO 1\r\n250-AUTH METHODS={methods}{cookie_field}\r\n".encode() + OK


class MockTor:
    """A control port, and a SOCKS port that leads to the services. ``replies`` overrides it."""

    def __init__(self, **replies: bytes) -> None:
        self.replies = replies
        self.heard: list[str] = []
        self.services: dict[str, int] = {}
        self.control = ""
        self._socks_port = 0
        self._writers: list[Writer] = []

    @asynccontextmanager
    async def running(self) -> AsyncIterator[MockTor]:
        tasks: list[asyncio.Task[None]] = []

        async def listen(talk: Any) -> asyncio.Server:
            async def run(reader: Reader, writer: Writer) -> None:
                with suppress(OSError, EOFError):
                    await talk(reader, writer)
                writer.close()

            def welcome(reader: Reader, writer: Writer) -> None:
                self._writers.append(writer)
                tasks.append(asyncio.create_task(run(reader, writer)))

            return await asyncio.start_server(welcome, HERE, 0)

        async with await listen(self._control) as control, await listen(self._socks) as socks:
            self.control = f"{HERE}:{control.sockets[0].getsockname()[1]}"
            self._socks_port = socks.sockets[0].getsockname()[1]
            try:
                yield self
            finally:
                control.close()
                socks.close()
                self.hang_up()
                await asyncio.gather(*tasks)

    def hang_up(self) -> None:
        for writer in self._writers:
            writer.transport.abort()

    async def _control(self, reader: Reader, writer: Writer) -> None:
        name = ""
        usual = {
            "PROTOCOLINFO": offer("NULL"),
            "GETINFO": b'250-net/listeners/socks="unix:/a" "127.0.0.1:%d"\r\n' % self._socks_port
            + OK,
        }
        try:
            while line := (await reader.readline()).decode().strip():
                self.heard.append(line)
                command, *arguments = line.split()
                if command == "ADD_ONION" and command not in self.replies:
                    key = arguments[0]
                    if key.startswith("NEW:"):
                        key = f"ED25519-V3:{base64.b64encode(os.urandom(64)).decode()}"
                    name = base64.b32encode(hashlib.sha512(key.encode()).digest())[:56].decode()
                    name = name.lower()
                    self.services[f"{name}.onion"] = int(line.rpartition(":")[2])
                    writer.write(f"250-ServiceID={name}\r\n250-PrivateKey={key}\r\n".encode())
                writer.write((usual | self.replies).get(command, OK))
                if command == "GETINFO" and self.heard[-2] != "SETEVENTS":
                    writer.write(f"650 HS_DESC UPLOADED {name} UNKNOWN $A\r\n".encode() * 2)
        finally:
            self.services.pop(f"{name}.onion", None)

    async def _socks(self, reader: Reader, writer: Writer) -> None:
        async def pour(source: Reader, sink: Writer) -> None:
            with suppress(OSError):
                while (data := await source.read(1 << 16)) and not sink.is_closing():
                    sink.write(data)
            sink.transport.abort()

        await reader.readexactly(3)
        writer.write(b"\5\0")
        name = (await reader.readexactly((await reader.readexactly(5))[4] + 2))[:-2].decode()
        writer.write(bytes([5, 0 if name in self.services else 4, 0, 1, *bytes(6)]))
        if name in self.services:
            far_reader, far_writer = await asyncio.open_connection(HERE, self.services[name])
            await asyncio.gather(pour(reader, far_writer), pour(far_reader, writer))


class States:
    """What the way has reported."""

    def __init__(self) -> None:
        self.queue: asyncio.Queue[WayState] = asyncio.Queue()

    async def next(self, *causes: str) -> WayState:
        """Return the next state with one of these causes, or else the next with any."""
        async with asyncio.timeout(WAIT_S_MAX):
            while True:
                state = await self.queue.get()
                if state.cause in causes or (state.cause and not causes):
                    return state


@asynccontextmanager
async def kept(peer: Any, control: str | None, file: Path | None = None) -> AsyncIterator[States]:
    peer.store.local.set_setting(onion.CONTROL, control)
    peer.store.local.set_setting(onion.PASSWORD_FILE, file and str(file))
    states = States()
    task = asyncio.create_task(onion.keep_onion(peer.context, 0, states.queue.put_nowait))
    try:
        yield states
    finally:
        task.cancel()
        with suppress(asyncio.CancelledError):
            await task


@pytest.mark.parametrize(
    ("text", "control"),
    [
        (" 9051\n", "127.0.0.1:9051"),
        ("LocalHost:9151", "127.0.0.1:9151"),
        ("[::1]:9051", "[::1]:9051"),
        ("unix:/run/tor/control", "/run/tor/control"),
    ],
)
def test_how_a_control_port_is_written(text: str, control: str) -> None:
    assert onion.parse_control(text) == control


@pytest.mark.parametrize("text", ["", "tor", "0", "70000", "192.0.2.1:9051", "a.example:1", "/\0"])
def test_what_is_no_control_port(text: str) -> None:
    with pytest.raises(ApiError):
        onion.parse_control(text)


def test_friends_connect_without_a_proxy_and_without_dns(
    open_peer: Any, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    looked_up = []
    look_up = socket.getaddrinfo

    def record(host: str, *more: Any, **options: Any) -> Any:
        looked_up.append(host)
        return look_up(HERE, *more, **options)

    monkeypatch.setattr(socket, "getaddrinfo", record)

    async def run() -> None:
        async with MockTor().running() as tor, open_peer("ada") as ada, open_peer("bob") as bob:
            async with kept(ada, tor.control) as states:
                (address,) = (await states.next("tor")).addresses
                with pytest.raises(ApiError, match="lichen reach onion"):
                    await OfflineClient(bob).call("conn.connect", address)
                async with kept(bob, tor.control) as bobs:
                    await bobs.next("tor")
                    await OfflineClient(bob).call("conn.connect", address)
                    (seen,) = await until(lambda: ada.shell.core.snapshot().peers)
                    assert (seen.peer, seen.address) == (bob.keyring.id, "onion")
                assert bob.route.tor is None
            await until(lambda: not tor.services and not ada.shell.core.snapshot().peers)
            async with kept(bob, tor.control) as bobs:
                await bobs.next("tor")
                with pytest.raises(ApiError, match="Tor could not reach it"):
                    await OfflineClient(bob).call("conn.connect", address)
            async with kept(ada, tor.control) as states:
                await states.next("tor")
                async with kept(bob, tor.control):  # the saved address is dialled once Tor is there
                    await until(lambda: ada.shell.core.snapshot().peers)

    asyncio.run(run())
    assert set(looked_up) == {HERE}


def test_only_onion_names_go_to_tor() -> None:
    route = Route()
    route.tor, proxy = Proxy(HERE, 1), Proxy(HERE, 2)
    assert (route.proxy_for("a.ONION."), route.proxy_for("a.example")) == (route.tor, None)
    route.change(proxy)
    assert (route.proxy_for("a.onion"), route.proxy_for("a.example")) == (route.tor, proxy)


def test_a_flood_through_the_onion_displaces_only_its_own(open_peer: Any, until: Any) -> None:
    async def run() -> None:
        async with MockTor().running() as tor, open_peer() as ada, kept(ada, tor.control) as states:
            await states.next("tor")
            (port,) = tor.services.values()
            direct = await asyncio.open_connection(HERE, ada.listeners.port)
            await until(lambda: len(ada.shell.handshakes))
            count = limits.HANDSHAKES_MAX + 1
            flood = [await asyncio.open_connection(HERE, port) for _ in range(count)]
            displaced = {"too-many-handshakes": count - onion.HANDSHAKES_MAX}
            await until(lambda: ada.shell.close_reasons == displaced)
            assert len(ada.shell.handshakes) == onion.HANDSHAKES_MAX + 1
            ada.shell.links_max = 1
            flood.append(await asyncio.open_connection(HERE, port))
            await until(lambda: "too-many-connections" in ada.shell.close_reasons)
            for _, writer in (direct, *flood):
                writer.close()

    asyncio.run(run())


@pytest.mark.parametrize(
    ("replies", "cause"),
    [
        ({"PROTOCOLINFO": b"HTTP/1.0 501 Tor is not an HTTP Proxy\r\n"}, "not-tor"),
        ({"PROTOCOLINFO": b"250-" + b"a" * 100_000}, "not-tor"),
        ({"PROTOCOLINFO": b"250-more\r\n" * 2000}, "not-tor"),
        ({"PROTOCOLINFO": b"650 event\r\n" * 2000}, "not-tor"),
        ({"PROTOCOLINFO": OK}, "not-tor"),
        ({"PROTOCOLINFO": offer("HASHEDPASSWORD")}, "tor-password"),
        ({"PROTOCOLINFO": offer("SAFECOOKIE", Path("/dev/null/cookie"))}, "tor-permission"),
        ({"ADD_ONION": b"250-ServiceID=a;net:b\r\n" + OK}, "not-tor"),
        ({"ADD_ONION": b"250-ServiceID=" + b"a" * 56 + b"\r\n" + OK}, "not-tor"),
        ({"ADD_ONION": b"512 Bad argument secret\r\n"}, "tor-refuses"),
    ],
)
def test_a_bad_reply_is_explained_and_retried(
    replies: dict[str, bytes], cause: str, open_peer: Any
) -> None:
    async def run() -> None:
        async with (
            MockTor(**replies).running() as tor,
            open_peer(listens=False) as ada,
            kept(ada, tor.control) as states,
        ):
            state = await states.next()
            assert (state.state, state.cause, state.addresses) == ("failed", cause, ())
            assert "secret" not in str(state.explanation)
            tor.replies = {}
            await states.next("tor")

    asyncio.run(run())


def test_a_silent_port_is_given_up(open_peer: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(tor_control, "REPLY_S_MAX", 0.01)

    async def run() -> None:
        async with (
            MockTor(PROTOCOLINFO=b"").running() as tor,
            open_peer(listens=False) as ada,
            kept(ada, tor.control) as states,
        ):
            assert (await states.next()).cause == "not-tor"

    asyncio.run(run())


@pytest.mark.parametrize(
    "named", ["file", pytest.param("pipe", marks=pytest.mark.unix("mkfifo")), "plain"]
)
def test_an_impostor_learns_nothing_of_a_file_that_it_names(
    named: str, open_peer: Any, tmp_path: Path
) -> None:
    path = tmp_path / "named"
    if named == "pipe":
        os.mkfifo(path)
    else:
        path.write_bytes(os.urandom(32))
    challenge = b"250 AUTHCHALLENGE SERVERHASH=%s SERVERNONCE=%s\r\n" % (b"0" * 64, b"1" * 64)
    methods = "COOKIE" if named == "plain" else "COOKIE,SAFECOOKIE"
    tor = MockTor(PROTOCOLINFO=offer(methods, path), AUTHCHALLENGE=challenge)

    async def run() -> None:
        async with tor.running(), open_peer(listens=False) as ada, kept(ada, tor.control) as states:
            assert (await states.next()).cause == "not-tor"

    asyncio.run(run())
    assert {line.split()[0] for line in tor.heard} <= {"PROTOCOLINFO", "AUTHCHALLENGE"}


def test_the_usual_places_are_tried_in_turn(
    open_peer: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def run() -> None:
        async with (
            MockTor(PROTOCOLINFO=offer("HASHEDPASSWORD")).running() as locked,
            MockTor(GETINFO=b"250-net/listeners/socks=\r\n" + OK).running() as tor,
            open_peer(listens=False) as ada,
            kept(ada, None) as states,
        ):
            await states.next("no-tor")
            monkeypatch.setattr(onion, "USUAL_CONTROLS", (*onion.USUAL_CONTROLS, locked.control))
            await states.next("tor-password")
            monkeypatch.setattr(onion, "USUAL_CONTROLS", (*onion.USUAL_CONTROLS, tor.control))
            assert "SocksPort" in str((await states.next("tor")).explanation)

    asyncio.run(run())


def test_no_address_is_given_out_without_its_key_on_disk(
    open_peer: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    def refuse(_path: Path, _data: bytes) -> None:
        raise OSError(errno.ENOSPC, "No space left on device")

    async def run() -> None:
        async with MockTor().running() as tor, open_peer(listens=False) as ada:
            key = ada.home.directory / ONION_KEY_FILE
            async with kept(ada, tor.control) as states:
                with monkeypatch.context() as patch:
                    patch.setattr(onion, "write_file", refuse)
                    assert (await states.next()).cause == "key-unsaved"
                await states.next("tor")
                assert has_mode(key, 0o600)
                key.write_bytes(damaged := key.read_bytes()[:50])
                tor.hang_up()
                await states.next("key-unreadable")
                assert key.read_bytes() == damaged

    asyncio.run(run())


def test_a_copy_waits_for_its_owner_and_a_backup_has_no_key(open_peer: Any, tmp_path: Path) -> None:
    async def run() -> None:
        async with MockTor().running() as tor:
            async with open_peer(listens=False) as ada, kept(ada, tor.control) as states:
                first = await states.next("tor")
            shutil.copytree(tmp_path / "peer", tmp_path / "copy")
            async with open_peer("copy", listens=False) as ada, kept(ada, tor.control) as states:
                assert (await states.next()).cause == "copy"
                await asyncio.to_thread(ada.store.confirm_only_copy)
                assert await states.next("tor") == first

    asyncio.run(run())
    backup = Backup(tmp_path / "peer", tmp_path / "backup", has_secret=True, program="", now_ms=0)
    list(backup.run())
    key = (tmp_path / "peer" / ONION_KEY_FILE).read_bytes().strip()
    files = [path for path in (tmp_path / "backup").rglob("*") if path.is_file()]
    assert files
    assert not any(key in file.read_bytes() for file in files)


@pytest.fixture
def folder() -> Iterator[Path]:
    """Return a folder whose path is short enough for a socket."""
    with tempfile.TemporaryDirectory() as name:
        yield Path(name)


@contextmanager
def real_tor(folder: Path, *options: str) -> Iterator[None]:
    """Run Tor without a network. It has to escape the name of its cookie."""
    (empty := folder / "torrc").touch()
    command = [
        *(debian.program("tor"), "-f", str(empty), "--defaults-torrc", str(empty), "--hush"),
        *("DisableNetwork", "1", "SocksPort", "0", "DataDirectory", str(folder / 'dä"ta')),
        *("ControlSocket", str(folder / "control"), *options),
    ]
    with subprocess.Popen(command) as process:
        try:
            yield
        finally:
            process.kill()


@pytest.mark.parametrize("has_cookie", ["0", "1"])
@pytest.mark.needs("tor")
@pytest.mark.unix("runs Debian's Tor")
def test_the_address_outlasts_restarts_of_tor_and_of_the_peer(
    has_cookie: str, open_peer: Any, folder: Path
) -> None:
    control = str(folder / "control")
    options = ("CookieAuthentication", has_cookie)

    async def run() -> None:
        async with open_peer(listens=False) as ada, kept(ada, control) as states:
            assert (await states.next()).cause == "no-tor"
            with real_tor(folder, *options):
                first = await states.next("publishing")
            await states.next("no-tor")
        with real_tor(folder, *options):
            for _ in range(2):  # Tor would refuse the second, if it had kept the first
                async with open_peer(listens=False) as ada, kept(ada, control) as states:
                    assert await states.next("publishing") == first

    asyncio.run(run())


@pytest.mark.needs("tor")
@pytest.mark.unix("runs Debian's Tor")
def test_a_password_is_asked_for_and_checked(open_peer: Any, folder: Path) -> None:
    command = [debian.program("tor"), "--quiet", "--hash-password", PASSWORD]
    hashed = subprocess.run(command, check=True, capture_output=True, text=True).stdout.strip()
    file = folder / "password"

    async def run() -> None:
        async with (
            open_peer(listens=False) as ada,
            kept(ada, str(folder / "control"), file) as states,
        ):
            await states.next("tor-password")
            file.write_text("guess")
            assert "guess" not in str((await states.next("tor-wrong-password")).explanation)
            file.write_text(f"{PASSWORD}\r\n")
            await states.next("publishing")

    with real_tor(folder, "HashedControlPassword", hashed):
        asyncio.run(run())
