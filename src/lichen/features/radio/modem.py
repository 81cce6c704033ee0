"""The connection with a KISS modem, on a serial port or over TCP, which resumes by itself.

KISS is the protocol that passes *frames* (radio packets) to and from a modem. A *line* is the open
serial port or TCP connection. ``Transceiver`` owns a ``Modem``, and decides what it sends.

*Airtime*, for which the modem transmits, is limited by law on many frequencies, and is counted for
the time of ``send``. So a frame is written at once or dropped, and what the system still holds for
a modem that is lost or stuck is discarded.

KISS is neither encrypted nor authenticated, so it never goes through a proxy such as Tor. If the
owner has set one, only ``localhost`` and private IP addresses are dialled, and no other name is
resolved.
"""

import asyncio
import errno
import os
import re
import socket
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from importlib.util import find_spec
from ipaddress import ip_address

from lichen.feed.addresses import is_host, is_ip, is_onion_host, join_host
from lichen.node.errors import ApiError
from lichen.node.net.failures import DENIAL
from lichen.node.net.transports.route import Route, open_any
from lichen.node.runtime.installation import extra_hint
from lichen.node.runtime.loops import Loops
from lichen.system.local_network import MaybeDeniedError
from lichen.system.sockets import discard_on_close
from lichen.wire import kiss
from lichen.wire.meshcore import Outcome
from lichen.words import N_, Phrase

RETRY_S = 2.0  # between attempts to open a modem: soon enough for somebody who has plugged it in
READ_S_MAX = 1.0  # an idle read returns after this, so that a new proxy or a lost port is noticed
WRITE_S_MAX = 5.0  # a modem that has not taken a frame by then is stuck
READ_BYTES_MAX = 4096
PAUSE_S = 0.01  # after each read and each frame: a flood waits in the system's buffer, not in ours
KEEPALIVE_S = 15  # a modem on the network that lost its power is noticed after twice this

_ERRNO_BY_TEXT = {
    "FileNotFoundError(": errno.ENOENT,  # Windows
    "PermissionError(": errno.EBUSY,  # Windows, where a port has one user at a time
    "exclusively lock": errno.EBUSY,
    "Could not configure port": errno.ENOTTY,
}
"""The failures that pyserial tells apart only in its text."""


def parse_device(text: str) -> str:
    """Return the normal form of a serial port or of HOST:PORT. Raises ApiError."""
    text = text.strip()
    if address := _host_and_port(text.removeprefix("tcp://")):
        return join_host(*address)
    # A port on Windows: ``COM3``, ``com3:`` or ``\\.\COM3``.
    if port := re.fullmatch(r"(?:\\\\\.\\)?(COM[0-9]+):?", text, re.IGNORECASE):
        text = port[1].upper()
    elif not text.startswith("/") or not text.isprintable():
        raise ApiError(
            "usage",
            N_("{device} is neither a serial port nor HOST:PORT.", device=text),
            N_("Examples: {examples}", examples="/dev/ttyUSB0, COM3, localhost:8001, [::1]:8001"),
        )
    if find_spec("serial") is None:
        raise ApiError("not-installed", _needs_pyserial())
    return text


def _host_and_port(text: str) -> tuple[str, int] | None:
    """Return the parts of ``HOST:PORT`` or ``[IPV6]:PORT``; None for an onion or anything else."""
    match = re.fullmatch(r"(?:\[(.+)\]|([^:]+)):([0-9]{1,5})", text)
    if match is None:
        return None
    host = match[1] or match[2].lower()
    port = int(match[3])
    return (host, port) if is_host(host) and not is_onion_host(host) and 0 < port < 65536 else None


def _needs_pyserial() -> Phrase:
    return N_("A serial port needs one more package. {how}", how=extra_hint("radio"))


class _NotLocalError(OSError):
    """A proxy is set, and the modem's address is not known to be local."""


class Modem:
    """One modem, which is opened again whenever it is lost.

    ``call`` is the call sign to put before each frame, or "". ``on_frame`` gets each frame that is
    heard, with its sender's call sign or "". ``on_change`` is called when ``is_ready`` or ``fault``
    has changed. ``route`` says whether a proxy is set.
    """

    def __init__(
        self,
        device: str,
        *,
        baud: int,
        call: str,
        route: Route,
        on_frame: Callable[[bytes, str], None],
        on_change: Callable[[], None],
    ) -> None:
        self.is_ready = False
        self.fault: Phrase | None = None
        """Why the modem does not work, for people to read; None if nothing is wrong."""
        self.outcome: Outcome | None = "sent"
        """What became of the last frame, or None until it ends.

        Only a MeshCore board reports that, so with plain KISS it stays "sent".
        """
        self._was_opened = False
        """The current attempt has opened the line, so an error means that the modem was lost."""
        self._device = device
        self._baud = baud
        self._header = kiss.encode_header(call)
        self._route = route
        self._on_frame = on_frame
        self._on_change = on_change
        self._next_frame: asyncio.Future[bytes] | None = None
        """``send`` resolves it with the bytes to write. It stays done until they are written."""
        self._task: asyncio.Task[None] | None = None
        self._closing: asyncio.Task[None] | None = None

    def start(self, loops: Loops) -> None:
        """Open the modem, and again whenever it is lost."""
        self._task = loops.start("modem", N_("Radio"), self._keep_open)

    async def close(self) -> None:
        """Release the modem. Neither callback is called afterwards."""
        self.is_ready = False
        if self._task is not None:
            self._task.cancel()
            await asyncio.wait([self._task])
        if self._closing is not None:
            await self._closing

    def send(self, frame: bytes, on_sent: Callable[[bytes], None] | None = None) -> bool:
        """Write a frame; return False if the modem is absent or has not taken the last one yet.

        ``on_sent`` is called at once with a frame that is accepted, since plain KISS confirms
        nothing.
        """
        if not self.is_ready or self._next_frame is None or self._next_frame.done():
            return False
        self._next_frame.set_result(kiss.encode_frame(self._header + frame))
        if on_sent:
            on_sent(frame)
        return True

    async def _keep_open(self) -> None:
        address = _host_and_port(self._device)
        while True:
            self._was_opened = False
            try:
                await self._use(
                    _Tcp(*address, self._route) if address else _Serial(self._device, self._baud)
                )
            except (OSError, ValueError, ImportError) as error:
                self.outcome = self.outcome or "lost"
                self._report(self._explain(error), is_ready=False)
            except Exception:
                self.outcome = self.outcome or "lost"
                self._report(N_("This is a bug in Lichen."), is_ready=False)
                # ``Loops`` logs the error, and calls this function again.
                raise
            await asyncio.sleep(RETRY_S)

    async def _use(self, line: Line) -> None:
        """Open a line, and read and write until one of them raises."""
        tasks = []
        try:
            await line.open()
            self._was_opened = True
            self._begin()
            tasks = [asyncio.create_task(work(line)) for work in (self._write, self._read)]
            await asyncio.gather(*tasks)
        finally:
            # In a task of its own, which ``close`` waits for: a cancellation must not leave the
            # port open.
            self._closing = asyncio.create_task(_release(line, tasks))
            await asyncio.shield(self._closing)

    def _begin(self) -> None:
        """Prepare for a line that has just opened. A plain modem is ready at once."""
        self._next_frame = asyncio.get_running_loop().create_future()
        self._report(None, is_ready=True)

    def _receive_reply(self, reply: bytes) -> None:
        """Handle what the modem says itself, rather than what it has heard. For subclasses."""

    async def _read(self, line: Line) -> None:
        reader = kiss.KissReader()
        while True:
            for command, frame in reader.receive_frames(await line.read()):
                if command == kiss.DATA:
                    asyncio.get_running_loop().call_soon(self._on_frame, *kiss.split_header(frame))
                else:
                    self._receive_reply(frame)
                await asyncio.sleep(PAUSE_S)
            await asyncio.sleep(PAUSE_S)

    async def _write(self, line: Line) -> None:
        while self._next_frame is not None:
            await line.write(await self._next_frame)
            self._next_frame = asyncio.get_running_loop().create_future()

    def _report(self, fault: Phrase | None, *, is_ready: bool) -> None:
        if (self.is_ready, self.fault) != (is_ready, fault):
            self.is_ready = is_ready
            self.fault = fault
            asyncio.get_running_loop().call_soon(self._on_change)

    def _explain(self, error: Exception) -> Phrase:
        """Return the text for an error that has ended the line, or kept it from opening."""
        if isinstance(error, ImportError):
            return _needs_pyserial()
        if isinstance(error, _NotLocalError):
            return N_("With a proxy, the modem needs an IP address of your local network.")
        # macOS may have denied access to the local network.
        if isinstance(error, MaybeDeniedError):
            return DENIAL
        if self._was_opened or isinstance(error, TimeoutError):
            return N_("The modem is unplugged or does not respond.")
        causes = {
            errno.ENOENT: N_("There is no such device. Is the modem plugged in?"),
            errno.EACCES: N_(
                "You may not use this device. On Linux, join the group dialout and log in again."
            ),
            errno.ENOTTY: N_("This is not a serial port."),
            errno.EBUSY: N_("Another program is using the modem."),
            errno.ECONNREFUSED: N_("The connection was refused. Is the modem's program running?"),
        }
        numbers = (number for text, number in _ERRNO_BY_TEXT.items() if text in str(error))
        number = next(numbers, getattr(error, "errno", None) or 0)
        if number > 0:
            reason = os.strerror(number)
        else:
            reason = getattr(error, "strerror", None) or str(error)
        return causes.get(number) or N_("The modem cannot be opened: {words}.", words=reason)


async def _release(line: Line, tasks: list[asyncio.Task[None]]) -> None:
    for task in tasks:
        task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)
    await line.close()


class _Tcp:
    """A modem that listens on a TCP port, as the software modem Dire Wolf does."""

    def __init__(self, host: str, port: int, route: Route) -> None:
        self._host = host
        self._port = port
        self._route = route
        self._is_local = host == "localhost" or (is_ip(host) and not ip_address(host).is_global)
        self._socket: socket.socket

    async def open(self) -> None:
        self._require_allowed()
        targets = await Route().find(self._host, self._port)  # a new ``Route`` has no proxy
        self._require_allowed()  # a proxy may have been set during the lookup
        self._socket = await open_any(targets, WRITE_S_MAX)
        # Closing discards unsent bytes, and bytes that are not acknowledged end the connection.
        discard_on_close(self._socket)
        self._socket.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        for name, value in (
            ("TCP_NODELAY", 1),
            ("TCP_KEEPIDLE", KEEPALIVE_S),
            ("TCP_KEEPINTVL", KEEPALIVE_S),
            ("TCP_USER_TIMEOUT", WRITE_S_MAX * 1000),
        ):
            with suppress(AttributeError, OSError):  # not every system has each
                self._socket.setsockopt(socket.IPPROTO_TCP, getattr(socket, name), int(value))

    async def read(self) -> bytes:
        """Return the next bytes, or none after an idle wait. Raises OSError once the line ends."""
        self._require_allowed()
        with suppress(TimeoutError):
            # Only a modem that is not local has to be given up when a proxy is set.
            async with asyncio.timeout(None if self._is_local else READ_S_MAX):
                if data := await asyncio.get_running_loop().sock_recv(self._socket, READ_BYTES_MAX):
                    return data
                raise ConnectionResetError
        return b""  # after a timeout of the connection itself, the next read finds its end

    async def write(self, data: bytes) -> None:
        self._require_allowed()
        async with asyncio.timeout(WRITE_S_MAX):
            await asyncio.get_running_loop().sock_sendall(self._socket, data)

    async def close(self) -> None:
        if hasattr(self, "_socket"):
            self._socket.close()

    def _require_allowed(self) -> None:
        if self._route.proxy is not None and not self._is_local:
            raise _NotLocalError


class _Serial:
    """A modem on a serial port, used from threads.

    pyserial blocks, and on Windows a port cannot be polled.
    """

    def __init__(self, path: str, baud: int) -> None:
        from serial import Serial  # noqa: PLC0415 (an optional package)

        # With None for the port, pyserial does not open it yet.
        self._port = Serial(None, baud, timeout=READ_S_MAX, write_timeout=WRITE_S_MAX)
        self._port.port = path
        self._port.exclusive = True
        self._threads = ThreadPoolExecutor(2, "modem")  # one reads while the other writes

    async def open(self) -> None:
        await self._run(self._port.open)

    async def read(self) -> bytes:
        port = self._port
        # Take what has arrived, or else wait for one byte.
        return await self._run(lambda: port.read(min(port.in_waiting, READ_BYTES_MAX) or 1))

    async def write(self, data: bytes) -> None:
        # With its start and stop bits, a byte takes ten.
        async with asyncio.timeout(WRITE_S_MAX + 10 * len(data) / self._port.baudrate):
            await self._run(lambda: self._port.write(data))
            # The frame counts as written only once it has left the system's buffer.
            while await self._run(lambda: self._port.out_waiting):  # noqa: ASYNC110 (no event)
                await asyncio.sleep(PAUSE_S)

    async def close(self) -> None:
        if self._port.is_open:
            self._port.cancel_read()
            self._port.cancel_write()
        await asyncio.to_thread(self._threads.shutdown)
        for step in (self._port.reset_output_buffer, self._port.close):
            with suppress(Exception):  # the device may be gone
                await asyncio.to_thread(step)

    async def _run[Result](self, work: Callable[[], Result]) -> Result:
        try:
            return await asyncio.wrap_future(self._threads.submit(work))
        except Exception as error:  # pyserial lets termios.error and others through
            raise OSError(*error.args) from error


Line = _Tcp | _Serial
