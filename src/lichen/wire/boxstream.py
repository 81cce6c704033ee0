"""The box stream: a byte stream in boxes that nobody can read, change, reorder or cut short.

Rules: Scuttlebutt Protocol Guide, "Box stream"; vectors from pull-box-stream. A box is a header of
34 bytes (the body's length and tag, boxed) and a body of 1 to 4096 bytes; each takes the next
nonce. A header of zeros is the goodbye: a stream that stops without one was cut off.

Refused: a header or body that does not open, a length of 0 or above 4096. Bytes after the goodbye
mean nothing and are dropped, as JavaScript peers do.

libsodium is called without PyNaCl's wrappers, which cost more than opening a small box: JavaScript
peers send four boxes for each 4 KiB in a tunnel. So lengths are checked here: keys when a stream
begins, bodies before they are written to the scratch buffer.
"""

import struct

from nacl._sodium import ffi, lib  # type: ignore[import-not-found]
from nacl.bindings import crypto_secretbox_easy

from lichen.wire.errors import LocalProtocolError, RemoteProtocolError

BODY_BYTES_MAX = 4096
HEADER_BYTES = 34
TAG_BYTES = 16
KEY_BYTES = 32
NONCE_BYTES = 24
NONCE_MASK = (1 << 8 * NONCE_BYTES) - 1
GOODBYE_HEADER = bytes(2 + TAG_BYTES)

_length_bytes = struct.Struct(">H")
_SCRATCH = ffi.typeof(f"unsigned char[{TAG_BYTES + BODY_BYTES_MAX}]")
_seal = lib.crypto_secretbox_easy
_open = lib.crypto_secretbox_open_easy


def _checked(key: bytes) -> bytes:
    if len(key) != KEY_BYTES:
        raise LocalProtocolError(f"a key has {KEY_BYTES} bytes")
    return key


class Boxer:
    """The sending side of one direction."""

    __slots__ = ("_key", "_nonce", "is_ended")

    def __init__(self, key: bytes, nonce: bytes) -> None:
        self._key = _checked(key)
        self._nonce = int.from_bytes(nonce, "big")
        self.is_ended = False

    def box(self, data: bytes) -> bytes:
        """Box any amount of data, in as few boxes as hold it; empty data needs none."""
        if self.is_ended:
            raise LocalProtocolError("nothing is boxed after the goodbye")
        if not data:
            return b""
        key = self._key
        nonce = self._nonce
        scratch = ffi.new(_SCRATCH)
        sealed = ffi.buffer(scratch)
        boxes: list[bytes] = []
        for offset in range(0, len(data), BODY_BYTES_MAX):
            body = data[offset : offset + BODY_BYTES_MAX]
            size = len(body)
            _seal(scratch, body, size, ((nonce + 1) & NONCE_MASK).to_bytes(NONCE_BYTES), key)
            header = _length_bytes.pack(size) + sealed[:TAG_BYTES]
            body_box = sealed[TAG_BYTES : TAG_BYTES + size]
            _seal(scratch, header, len(header), nonce.to_bytes(NONCE_BYTES), key)
            boxes += (sealed[:HEADER_BYTES], body_box)
            nonce = (nonce + 2) & NONCE_MASK
        self._nonce = nonce
        return b"".join(boxes)

    def goodbye(self) -> bytes:
        """Box the goodbye; nothing can be boxed after it."""
        if self.is_ended:
            raise LocalProtocolError("a goodbye is said once")
        self.is_ended = True
        nonce = self._nonce.to_bytes(NONCE_BYTES, "big")
        return crypto_secretbox_easy(GOODBYE_HEADER, nonce, self._key)


class Unboxer:
    """The receiving side of one direction.

    ``error`` is set once a box fails to open. Data returned before that is authentic, and nothing
    is read afterwards.
    """

    __slots__ = ("_body_bytes", "_body_tag", "_buffer", "_key", "_nonce", "error", "is_ended")

    def __init__(self, key: bytes, nonce: bytes) -> None:
        self._key = _checked(key)
        self._nonce = int.from_bytes(nonce, "big")
        self._buffer = bytearray()
        self._body_bytes = 0
        self._body_tag = b""
        self.is_ended = False
        self.error: RemoteProtocolError | None = None

    @property
    def is_between_boxes(self) -> bool:
        """Whether no part of the next box has arrived."""
        return not (self._buffer or self._body_bytes)

    def receive_data(self, data: bytes) -> bytes:
        """Consume bytes and return the plaintext. Check ``error`` and ``is_ended`` afterwards."""
        if self.is_ended or self.error is not None:
            return b""
        if self._buffer:
            self._buffer += data
            if len(self._buffer) < (self._body_bytes or HEADER_BYTES):
                return b""
            data = bytes(self._buffer)
            self._buffer.clear()
        else:
            data = bytes(data)
        bodies: list[bytes] = []
        offset = self._open_boxes(data, bodies)
        if not self.is_ended and self.error is None:
            self._buffer += memoryview(data)[offset:]
        return b"".join(bodies)

    def _open_boxes(self, data: bytes, bodies: list[bytes]) -> int:
        """Open every whole header and body; return how many bytes were used."""
        offset = 0
        size = len(data)
        key = self._key
        nonce = self._nonce
        body_bytes = self._body_bytes
        tag = self._body_tag
        scratch = ffi.new(_SCRATCH)
        opened = ffi.buffer(scratch)
        while (end := offset + (body_bytes or HEADER_BYTES)) <= size:
            box = tag + data[offset:end]
            if _open(scratch, box, len(box), nonce.to_bytes(NONCE_BYTES), key):
                self._fail("box-tampered", "a box does not open: changed, cut or out of order")
                break
            offset, nonce = end, (nonce + 1) & NONCE_MASK
            if body_bytes:
                bodies.append(opened[:body_bytes])
                body_bytes = 0
                tag = b""
                continue
            header = opened[: HEADER_BYTES - TAG_BYTES]
            body_bytes = header[0] << 8 | header[1]
            tag = header[2:]
            if not 0 < body_bytes <= BODY_BYTES_MAX:
                self.is_ended = header == GOODBYE_HEADER
                if not self.is_ended:
                    self._fail("box-length", "a box of a length that does not occur")
                break
        self._nonce = nonce
        self._body_bytes = body_bytes
        self._body_tag = tag
        return offset

    def _fail(self, reason: str, message: str) -> None:
        self.error = RemoteProtocolError(reason, message)
