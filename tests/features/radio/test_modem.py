"""A modem on a pseudo-terminal or on loopback: frames, faults, unplugging and floods."""

import asyncio
import errno
import os
import socket
import subprocess
import sys
import threading
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, suppress
from pathlib import Path
from typing import Any

import pytest
import serial
from ports import reserve_port

from lichen.features.radio import modem as modems
from lichen.features.radio.modem import Modem, parse_device
from lichen.node.errors import ApiError
from lichen.node.net.transports import route as routes
from lichen.node.net.transports.route import Route
from lichen.node.net.transports.socks import parse_proxy
from lichen.node.runtime.loops import Loops
from lichen.wire import kiss


class Terminal:
    """The modem's end of a pseudo-terminal, under a name that survives unplugging."""

    def __init__(self, folder: Path) -> None:
        self.device = str(folder / "modem")
        self.ends: tuple[int, ...] = ()

    def plug(self) -> None:
        import tty  # noqa: PLC0415 (not on every system)

        self.ends = os.openpty()
        tty.setraw(self.ends[1])
        os.set_blocking(self.ends[0], False)
        Path(self.device).symlink_to(os.ttyname(self.ends[1]))

    def unplug(self) -> None:
        Path(self.device).unlink(missing_ok=True)
        for end in self.ends:
            os.close(end)
        self.ends = ()

    def fileno(self) -> int:
        return self.ends[0]


class Server:
    """A modem on a TCP port of loopback. Unplugged, it keeps the port and refuses."""

    def __init__(self, port: int) -> None:
        self.port = port
        self.device = f"127.0.0.1:{port}"
        self.sockets: list[socket.socket] = []

    def plug(self) -> None:
        self.sockets = [socket.create_server(("127.0.0.1", self.port))]

    def unplug(self) -> None:
        while self.sockets:
            self.sockets.pop(0).close()

    def fileno(self) -> int:
        if len(self.sockets) == 1:
            self.sockets.append(self.sockets[0].accept()[0])
            self.sockets[1].setblocking(False)
        return self.sockets[1].fileno()


class Watched(Modem):
    """A modem that records its callbacks."""

    def __init__(self, device: str, call: str, route: Route) -> None:
        self.heard: list[tuple[bytes, str]] = []
        self.changes: list[str | None] = []
        super().__init__(
            device,
            baud=115200,
            call=call,
            route=route,
            on_frame=lambda frame, call: self.heard.append((frame, call)),
            on_change=lambda: self.changes.append(self.fault),
        )


@asynccontextmanager
async def running(
    device: str, call: str = "", route: Route | None = None
) -> AsyncIterator[Watched]:
    modem = Watched(device, call, route or Route())
    modem.start(Loops())
    try:
        yield modem
    finally:
        await modem.close()
    assert not [thread for thread in threading.enumerate() if thread.name.startswith("modem")]


def take(far: Terminal | Server) -> bytes:
    with suppress(BlockingIOError):
        number = far.fileno()
        return far.sockets[1].recv(1 << 16) if isinstance(far, Server) else os.read(number, 1 << 16)
    return b""


def give(far: Terminal | Server, data: bytes) -> None:
    number = far.fileno()
    if isinstance(far, Server):
        far.sockets[1].send(data)
    else:
        os.write(number, data)


@pytest.fixture(autouse=True)
def _quick(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(modems, "RETRY_S", 0.02)
    monkeypatch.setattr(modems, "READ_S_MAX", 0.05)


@pytest.fixture
def terminal(tmp_path: Path) -> Iterator[Terminal]:
    terminal = Terminal(tmp_path)
    yield terminal
    terminal.unplug()


@pytest.fixture
def server() -> Iterator[Server]:
    with reserve_port() as port:
        server = Server(port)
        yield server
        server.unplug()


@pytest.fixture(
    params=[pytest.param("terminal", marks=pytest.mark.unix("pseudo-terminals")), "server"]
)
def far(request: pytest.FixtureRequest) -> Any:
    return request.getfixturevalue(request.param)


@pytest.fixture
def fault_of(until: Any) -> Any:
    async def find(device: str, route: Route | None = None) -> str:
        async with running(device, route=route) as modem:
            return str(await until(lambda: modem.fault))

    return find


@pytest.mark.parametrize(
    ("typed", "device"),
    [
        (" /dev/ttyUSB0 ", "/dev/ttyUSB0"),
        ("/dev/serial/by-path/usb-0:2", "/dev/serial/by-path/usb-0:2"),
        ("com3", "COM3"),
        ("\\\\.\\COM12", "COM12"),
        ("LocalHost:8001", "localhost:8001"),
        ("tcp://192.168.1.5:08001", "192.168.1.5:8001"),
        ("[::1]:8001", "[::1]:8001"),
    ],
)
def test_a_device_has_a_normal_form(typed: str, device: str) -> None:
    assert parse_device(typed) == parse_device(device) == device


@pytest.mark.parametrize(
    "typed", ["", "ttyUSB0", "host", "host:0", "host:65536", "::1:8001", "a.onion:1", "/dev/a\0"]
)
def test_anything_else_is_refused_with_examples(typed: str) -> None:
    with pytest.raises(ApiError, match="neither a serial port nor") as caught:
        parse_device(typed)
    assert "localhost:8001" in caught.value.hint


def test_only_serial_ports_need_pyserial(monkeypatch: pytest.MonkeyPatch, fault_of: Any) -> None:
    code = "import sys, lichen.features.radio.modem; sys.exit('serial' in sys.modules)"
    subprocess.run([sys.executable, "-c", code], check=True)
    monkeypatch.setitem(sys.modules, "serial", None)
    assert parse_device("localhost:8001")
    with pytest.raises(ApiError, match=r"add \[radio\]"):
        parse_device("COM3")
    assert "add [radio]" in asyncio.run(fault_of("COM3"))


def test_frames_pass_both_ways_with_and_without_call_signs(far: Any, until: Any) -> None:
    async def run() -> None:
        far.plug()
        async with running(far.device, "N0CALL-7") as modem:
            await until(lambda: modem.is_ready)
            frame = b"\r\n\x11\x13\x03\xc0\xdb"
            modem.send(frame)
            expected = kiss.encode_frame(kiss.encode_header("N0CALL-7") + frame)
            assert await until(lambda: take(far)) == expected
            give(far, b"noise" + expected + kiss.encode_frame(b"bare"))
            await until(lambda: len(modem.heard) == 2)
            assert modem.heard == [(frame, "N0CALL-7"), (b"bare", "")]
        assert modem.changes == [None]

    asyncio.run(run())


def test_a_modem_resumes_without_the_frames_that_it_missed(far: Any, until: Any) -> None:
    async def run() -> None:
        async with running(far.device) as modem:
            for _ in range(2):
                await until(lambda: any(w in str(modem.fault) for w in ("no such", "refused")))
                assert not modem.is_ready
                modem.send(b"missed")
                far.plug()
                await until(lambda: modem.is_ready and modem.changes[-1] is None)
                modem.send(b"sent")
                assert await until(lambda: take(far)) == kiss.encode_frame(b"sent")
                give(far, kiss.encode_frame(b"whole") + b"\x00cut of")
                assert await until(lambda: modem.heard) == [(b"whole", "")]
                modem.heard.clear()
                far.unplug()
            assert "unplugged" in str(modem.changes[2])

    asyncio.run(run())


def test_a_frame_is_taken_from_the_moment_the_modem_is_ready(far: Any, until: Any) -> None:
    async def run() -> None:
        far.plug()
        async with running(far.device) as modem, asyncio.timeout(60):
            while not modem.is_ready:  # noqa: ASYNC110 (it must not miss a turn of the loop)
                await asyncio.sleep(0)
            modem.send(b"first")
            assert await until(lambda: take(far)) == kiss.encode_frame(b"first")

    asyncio.run(run())


def test_a_modem_that_takes_nothing_is_reported(
    far: Any, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(modems, "WRITE_S_MAX", 0.2)

    async def run() -> None:
        far.plug()
        async with running(far.device) as modem:
            await until(lambda: not modem.send(bytes(1 << 20)) and any(modem.changes))
            assert "does not respond" in str(modem.changes[1])

    asyncio.run(run())


@pytest.mark.unix("pseudo-terminals")
def test_bytes_that_a_serial_port_holds_back_are_discarded(
    terminal: Terminal, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    discarded = threading.Event()
    monkeypatch.setattr(modems, "WRITE_S_MAX", 60)
    monkeypatch.setattr(serial.Serial, "out_waiting", 1)
    monkeypatch.setattr(serial.Serial, "reset_output_buffer", lambda _port: discarded.set())

    async def run() -> None:
        terminal.plug()
        async with running(terminal.device) as modem:
            await until(lambda: modem.is_ready)
            modem.send(b"first")
            assert await until(lambda: take(terminal)) == kiss.encode_frame(b"first")
            modem.send(b"second")
        assert discarded.is_set()
        assert take(terminal) == b""

        monkeypatch.setattr(modems, "WRITE_S_MAX", 0.2)
        async with running(terminal.device) as modem:
            await until(lambda: modem.is_ready)
            modem.send(b"third")
            assert "does not respond" in await until(lambda: "".join(filter(None, modem.changes)))

    asyncio.run(run())


def test_a_flood_is_read_one_frame_in_a_turn_of_the_loop(far: Any, until: Any) -> None:
    async def run() -> None:
        far.plug()
        async with running(far.device) as modem:
            await until(lambda: modem.is_ready)
            give(far, kiss.encode_frame(b"x") * 1000)
            while (before := len(modem.heard)) < 20:
                await asyncio.sleep(0)
                assert len(modem.heard) <= before + 1
            modem.send(b"sent")
            assert await until(lambda: take(far)) == kiss.encode_frame(b"sent")
        count = len(modem.heard)
        await asyncio.sleep(0.05)
        assert len(modem.heard) == count

    asyncio.run(run())


@pytest.mark.unix("pseudo-terminals")
def test_a_port_has_one_user_until_it_is_closed(terminal: Terminal, until: Any) -> None:
    async def run() -> None:
        terminal.plug()
        with serial.Serial(terminal.device, exclusive=True) as other:
            async with running(terminal.device) as modem:
                assert "Another program" in await until(lambda: modem.fault)
                other.close()
                await until(lambda: modem.is_ready)
        serial.Serial(terminal.device, exclusive=True).close()

    asyncio.run(run())


@pytest.mark.unix("Windows reports no cause")
def test_a_file_is_no_serial_port(tmp_path: Path, fault_of: Any) -> None:
    (file := tmp_path / "notes").write_text("kept")
    assert asyncio.run(fault_of(str(file))) == "This is not a serial port."
    assert file.read_text() == "kept"


@pytest.mark.parametrize(
    ("arguments", "words"),
    [
        ((errno.EACCES, "could not open port"), "dialout"),
        (("could not open port 'COM3': PermissionError(13, 'Denied', None, 5)",), "Another"),
        (("could not open port 'COM3': FileNotFoundError(2, 'No', None, 2)",), "no such device"),
        ((errno.EIO, "could not open port"), "cannot be opened: Input/output error."),
    ],
)
def test_the_errors_of_pyserial_are_explained(
    arguments: tuple[object, ...], words: str, monkeypatch: pytest.MonkeyPatch, fault_of: Any
) -> None:
    def refuse(_port: object) -> None:
        raise serial.SerialException(*arguments)

    monkeypatch.setattr(serial.Serial, "open", refuse)
    assert words in asyncio.run(fault_of("COM3"))


@pytest.fixture
def looked_up(server: Server, monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """Record the hosts that are resolved, and lead all of them to the server."""
    hosts: list[str] = []

    def resolve(host: str, _port: int) -> list[routes.SocketAddress]:
        hosts.append(host)
        return [routes.SocketAddress(socket.AF_INET, ("127.0.0.1", server.port))]

    monkeypatch.setattr(routes, "_getaddrinfo", resolve)
    server.plug()
    return hosts


@pytest.mark.parametrize("host", ["localhost", "127.0.0.1", "192.168.1.5", "[::1]", "[fd00::1]"])
def test_a_local_modem_is_dialled_past_the_proxy(
    host: str, looked_up: list[str], until: Any
) -> None:
    async def run() -> None:
        route = Route()
        route.change(parse_proxy("proxy.test:9050"))
        async with running(f"{host}:8001", route=route) as modem:
            await until(lambda: modem.is_ready)

    asyncio.run(run())
    assert looked_up == [host.strip("[]")]


@pytest.mark.parametrize("host", ["modem.test", "44.0.0.1"])
def test_a_proxy_ends_and_prevents_other_connections(
    host: str, looked_up: list[str], until: Any, fault_of: Any
) -> None:
    async def run() -> None:
        route = Route()
        async with running(f"{host}:8001", route=route) as modem:
            await until(lambda: modem.is_ready)
            route.change(parse_proxy("proxy.test:9050"))
            assert "With a proxy" in await until(lambda: modem.fault)
        assert "With a proxy" in await fault_of(f"{host}:8001", route)

    asyncio.run(run())
    assert looked_up == [host]
