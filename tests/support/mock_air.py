"""A KISS server on loopback that gives each frame to all its other clients."""

import socket
import threading
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from lichen.gossip.radio import frames
from lichen.wire import kiss

FAST = {"bitrate": 200_000, "keyingMs": 10, "duty": 100}
"""Settings with which the core's delays are a hundredth of those at 1,200 bit/s."""


class Air:
    """One channel. ``sent`` has every frame of a client, with its header."""

    def __init__(self) -> None:
        self.sent: list[bytes] = []
        self.on_frame: Callable[[bytes], None] = lambda _frame: None
        self.clients: list[socket.socket] = []
        self._lock = threading.Lock()
        self._server = socket.create_server(("127.0.0.1", 0))
        self.device = f"127.0.0.1:{self._server.getsockname()[1]}"
        threading.Thread(target=self._accept, daemon=True).start()

    def setup(self, **settings: Any) -> dict[str, Any]:
        """Return the options of ``lichen.addRadio``."""
        return {"device": self.device, **FAST, **settings}

    def say(self, frame: bytes, but: socket.socket | None = None) -> None:
        """Put a frame on air."""
        with self._lock:
            for client in self.clients:
                if client is not but:
                    with suppress(OSError):
                        client.sendall(kiss.encode_frame(frame))

    def ask(self, feed: Any, held: int) -> None:
        """Ask for a feed as a station that has so many of its messages."""
        self.say(frames.encode_heads(1, [frames.Head(frames.tag_of(feed), held, ())])[0])

    def offer(self, feed: Any, sequence: int, packed: bytes) -> None:
        """Send bytes as a message of a feed."""
        pieces = frames.split(packed)
        for index, piece in enumerate(pieces):
            part = frames.Part(frames.tag_of(feed), sequence, index, len(pieces), piece)
            self.say(frames.encode_part(1, part))

    def sequences(self, feed: Any) -> set[int]:
        """Return the sequences of a feed that clients have sent or named."""
        parsed = [frames.parse_frame(kiss.split_header(packet)[0]) for packet in self.sent[:]]
        bodies = [frame.body for frame in parsed if frame]
        parts = [part for body in bodies for part in (body if isinstance(body, tuple) else [body])]
        return {part.sequence for part in parts if part.tag == frames.tag_of(feed)}

    def close(self) -> None:
        for stream in (self._server, *self.clients):
            with suppress(OSError):
                stream.shutdown(socket.SHUT_RDWR)
        self._server.close()

    def _accept(self) -> None:
        with suppress(OSError):
            while True:
                client, _ = self._server.accept()
                client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                with self._lock:
                    self.clients.append(client)
                threading.Thread(target=self._serve, args=(client,), daemon=True).start()

    def _serve(self, client: socket.socket) -> None:
        reader = kiss.KissReader()
        with suppress(OSError):
            while data := client.recv(4096):
                for frame in reader.receive_data(data):
                    self.on_frame(frame)
                    self.sent.append(frame)
                    self.say(frame, but=client)
        with self._lock:
            self.clients.remove(client)
        client.close()
