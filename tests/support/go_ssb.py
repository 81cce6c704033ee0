"""An imitation of go-ssb (d6db27d1) without EBT, which is its default.

It reads and writes muxrpc frames itself, because Lichen's session would hide how go-muxrpc differs.
"""

from collections import defaultdict, deque
from collections.abc import Iterable
from typing import Any

import orjson

from lichen.wire.events import BodyType
from lichen.wire.packets import END, STREAM, Frame, FrameReader, pack_header

FETCHES_MAX = 5
WANT_HOPS_MAX = 4
BLOB_BYTES_MAX = 5 << 20


def is_verifiable(value: object) -> bool:
    """go-ssb spreads an empty object over three lines, and so checks another text's signature."""
    if isinstance(value, dict):
        return bool(value) and all(map(is_verifiable, value.values()))
    return not isinstance(value, list) or all(map(is_verifiable, value))


class GoPeer:
    """Holds feeds and blobs, and has one connection."""

    def __init__(self) -> None:
        self.feeds: dict[str, list[bytes]] = defaultdict(list)
        self.blobs: dict[str, bytes] = {}
        self.wants: set[str] = set()
        self.errors: list[str] = []
        self.fetched_count = 0
        self._due: deque[str] = deque()
        self._calls: dict[int, tuple[str, Any, list[bytes]]] = {}
        self._last_call = 0
        self._last_remote_call = 0
        self._served: set[int] = set()
        self._wants_call = 0
        self._reader = FrameReader()
        self._outgoing = bytearray()
        self._call("blobs.createWants")

    def fetch(self, feeds: Iterable[str]) -> None:
        """Ask for each feed once, a few at a time."""
        self._due.extend(feeds)
        for _ in range(FETCHES_MAX):
            self._fetch_next()

    def data_to_send(self) -> bytes:
        data = bytes(self._outgoing)
        self._outgoing.clear()
        return data

    def receive_data(self, data: bytes) -> None:
        for frame in self._reader.receive_data(data):
            if -frame.number in self._calls:
                self._receive_response(frame)
            elif frame.number > self._last_remote_call:
                self._last_remote_call = frame.number
                self._serve(frame)
            elif frame.flags & END and frame.number in self._served:
                self._served.remove(frame.number)
                self._send(STREAM | END, -frame.number, True)  # even if it has ended it before

    def _send(self, flags: int, number: int, value: object) -> None:
        body = value if isinstance(value, bytes) else orjson.dumps(value)
        self._outgoing += pack_header(flags | BodyType.JSON, len(body), number) + body

    def _call(self, name: str, *args: object) -> None:
        self._last_call += 1
        self._calls[self._last_call] = name, args, []
        request = {"name": name.split("."), "args": args, "type": "source"}
        self._send(STREAM, self._last_call, request)

    def _fetch_next(self) -> None:
        if self._due:
            feed = self._due.popleft()
            options = {"keys": False, "limit": -1, "id": feed, "seq": len(self.feeds[feed]) + 1}
            self._call("createHistoryStream", options)

    def _serve(self, frame: Frame) -> None:
        request = orjson.loads(frame.body)
        name = ".".join(request["name"])
        number = -frame.number
        if name == "createHistoryStream":
            (options,) = request["args"]
            for message in self.feeds[options["id"]][options["seq"] - 1 :]:
                self._send(STREAM, number, message)
            if not options.get("live"):
                self._send(STREAM | END, number, True)
        elif name == "blobs.createWants":
            self._wants_call = number
            self._send(STREAM, number, b"{}\n")
        else:
            error = {"name": "Error", "message": f"muxrpc: no such command: {name}"}
            self._send(frame.flags & STREAM | END, number, error)
            return
        self._served.add(frame.number)

    def _receive_response(self, frame: Frame) -> None:
        name, args, items = self._calls[-frame.number]
        if not frame.flags & END:
            if name == "blobs.createWants":
                self._receive_wants(orjson.loads(frame.body))
            else:
                items.append(frame.body)
            return
        del self._calls[-frame.number]
        self._send(END, -frame.number, frame.body)  # without the stream flag
        if frame.body != b"true":
            self.errors.append(orjson.loads(frame.body)["message"])
            self._due.clear()
        elif name == "createHistoryStream":
            self._store_messages(args[0]["id"], items)
        elif name == "blobs.get":
            self._store_blob(args[0]["key"], b"".join(items))

    def _store_messages(self, feed: str, messages: list[bytes]) -> None:
        for message in messages:
            if not is_verifiable(orjson.loads(message)):
                break
            self.feeds[feed].append(message)
        self.fetched_count += 1
        self._fetch_next()

    def _receive_wants(self, wants: dict[str, int]) -> None:
        """Adopt a want without telling its sender. A size counts only after the want."""
        for blob, number in wants.items():
            if -WANT_HOPS_MAX <= number < 0 and blob not in self.blobs:
                self.wants.add(blob)
            elif 0 <= number <= BLOB_BYTES_MAX and blob in self.wants:
                self._call("blobs.get", {"key": blob, "max": BLOB_BYTES_MAX})

    def _store_blob(self, blob: str, data: bytes) -> None:
        self.blobs[blob] = data
        self.wants.discard(blob)
        self._send(STREAM, self._wants_call, {blob: len(data)})
