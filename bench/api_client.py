"""A client of the local API over TCP that only decrypts and counts."""

import os
import socket
import time

import orjson

from lichen.feed.identity import Identity
from lichen.node.runtime.home import network_key_default
from lichen.wire.connection import Connection
from lichen.wire.events import CallEnded, CallKind, ItemsReceived, OpenCall

RECEIVE_BYTES = 1 << 18
SILENCE_S_MAX = 900
"""A first call waits until the server has built its index."""


class Counter:
    """One connection with the server's own key, for one stream at a time."""

    def __init__(self, identity: Identity, port: int) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), SILENCE_S_MAX)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.items = 0
        self.is_open = False
        self.first_s = self.gap_s = self.took_s = 0.0
        self._call = 0
        self._began = 0.0
        self._connection = Connection(
            identity=identity,
            network_key=network_key_default(),
            ephemeral_seed=os.urandom(32),
            remote=identity.id,
        )
        self._send()
        while not self._connection.is_ready:
            self.receive()

    def open(self, name: str, options: object) -> None:
        """Ask for a stream."""
        self._call += 1
        self.items = 0
        self.is_open = True
        self.gap_s = 0.0
        self.took_s = 0.0
        request = (tuple(name.split(".")), orjson.dumps([options]))
        self._connection.perform(OpenCall(self._call, *request, CallKind.SOURCE))
        self._began = time.monotonic()
        self._send()

    def read(self, name: str, options: object) -> int:
        """Read a stream to its end; return the number of its items."""
        self.open(name, options)
        while self.is_open:
            self.receive()
        return self.items

    def receive(self) -> None:
        """Wait for bytes. Record the time to the first item and the longest gap."""
        if not (data := self.socket.recv(RECEIVE_BYTES)):
            raise ConnectionError("the server closed the connection")
        # ssb-server uses Nagle's algorithm: a delayed acknowledgement would cost it 40 ms a call.
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_QUICKACK, 1)
        for event in self._connection.receive_data(data):
            if isinstance(event, ItemsReceived) and event.call == self._call:
                now = time.monotonic() - self._began
                self.first_s = self.first_s if self.items else now
                self.gap_s, self.took_s = max(self.gap_s, now - self.took_s), now
                self.items += len(event.items)
            elif isinstance(event, CallEnded) and event.call == self._call:
                assert event.error is None, event.error
                self.is_open = False
        self._send()

    def close(self) -> None:
        """Close the connection."""
        self.socket.close()

    def _send(self) -> None:
        if data := self._connection.data_to_send():
            self.socket.sendall(data)
            self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_QUICKACK, 1)
