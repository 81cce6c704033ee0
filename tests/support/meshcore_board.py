"""A model of a board with MeshCore's KISS firmware, and a server that offers it on loopback."""

import asyncio
import struct
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, closing, suppress

from lichen.wire import kiss
from lichen.wire.lora import Lora

FACTORY = 869_618_000, Lora(8, 62_500, 5)


def reply(content: bytes) -> bytes:
    return kiss.encode_frame(content, kiss.HARDWARE)


class ModelBoard:
    """Holds one frame until ``finish``. Methods return what it writes to the computer."""

    def __init__(self) -> None:
        self.sent: list[tuple[int, bytes]] = []
        """The frequency and the content of each transmission."""
        self.requests: list[bytes] = []
        self.dropped = 0
        self.spreading_factor_max = 12
        self.takes_settings = True
        self.restart()

    def restart(self) -> None:
        self.frequency_hz, self.lora = FACTORY
        self.held = b""
        self._told = bytes(10)
        self._reader = kiss.KissReader()

    def receive(self, data: bytes) -> bytes:
        return b"".join(
            self._hold(frame) if command == kiss.DATA else reply(self._answer(frame))
            for command, frame in self._reader.receive_frames(data)
        )

    def finish(self, works: bool = True) -> bytes:
        frame, self.held = self.held, b""
        if frame and works:
            self.sent.append((self.frequency_hz, frame))
        return frame and reply(bytes([0xF8, works]))

    def airtime_s(self, size: int) -> float:
        return self.lora.packet_s(size, 16 if self.lora.spreading_factor > 8 else 32)

    def _hold(self, frame: bytes) -> bytes:
        if self.held:
            self.dropped += 1
            return reply(b"\xf1\x07")
        self.held = frame
        return b""

    def _answer(self, request: bytes) -> bytes:
        self.requests.append(request)
        match request[0]:
            case 0x09 if self.takes_settings:
                self._told = request[1:]
                self.frequency_hz, width, factor, rate = struct.unpack("<IIBB", self._told)
                if factor > self.spreading_factor_max:
                    factor = self.lora.spreading_factor
                self.lora = Lora(factor, width, rate)
                return b"\xf0"
            case 0x0B:
                return b"\x8b" + self._told
            case 0x0F:
                return b"\x8f" + struct.pack("<I", int(1000 * self.airtime_s(request[1])))
        return b"\xf1\x03"


@asynccontextmanager
async def serving(board: ModelBoard) -> AsyncIterator[tuple[str, list[asyncio.StreamWriter]]]:
    """Yield the board's address, and the list of its connections."""
    lines: list[asyncio.StreamWriter] = []

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        lines.append(writer)
        with closing(writer), suppress(OSError):
            while data := await reader.read(4096):
                writer.write(board.receive(data))

    async with await asyncio.start_server(serve, "127.0.0.1", 0) as server:
        yield f"127.0.0.1:{server.sockets[0].getsockname()[1]}", lines
