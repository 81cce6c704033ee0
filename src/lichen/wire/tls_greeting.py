"""The first message of a TLS client, which says in the clear whom it wants to reach.

Specs: RFC 8446 (ClientHello), RFC 6066 (server name), RFC 7301 (ALPN). Only the framing and these
two extensions are checked; the rest is left to whoever completes the handshake.
"""

import re

import msgspec

from lichen.wire.limits import GREETING_BYTES_MAX, GREETING_RECORDS_MAX

UNRECOGNIZED_NAME = b"\x15\x03\x03\x00\x02\x02\x70"
"""The fatal alert with which a server answers a greeting for a name that it does not have."""

_RECORD_START = b"\x16\x03"  # a handshake record, in any version of TLS
_RECORD_HEADER_BYTES = 5
_MESSAGE_START = b"\x01"  # a ClientHello
_MESSAGE_HEADER_BYTES = 4
_SERVER_NAME = b"\x00\x00"
_HOST_NAME = b"\x00"
_ALPN = b"\x00\x10"
_match_name = re.compile(rb"[a-z0-9_.-]{1,253}").fullmatch


class Greeting(msgspec.Struct, frozen=True):
    """What a client asks for."""

    name: str = ""
    """In lower case and without a final dot; empty if the client dialled an IP address."""
    protocols: tuple[str, ...] = ()


class _Fields:
    """Reads the fields of a structure in order. Raises ValueError beyond its end."""

    __slots__ = ("_at", "_data")

    def __init__(self, data: bytes) -> None:
        self._data = data
        self._at = 0

    @property
    def has_more(self) -> bool:
        return self._at < len(self._data)

    def fixed(self, size: int) -> bytes:
        start, self._at = self._at, self._at + size
        if self._at > len(self._data):
            raise ValueError("a field of the TLS greeting is cut off")
        return self._data[start : self._at]

    def sized(self, length_bytes: int) -> bytes:
        return self.fixed(int.from_bytes(self.fixed(length_bytes)))


def parse_greeting(data: bytes) -> Greeting | None:
    """Parse the first bytes of a connection, or return None if more are needed.

    Raises ValueError if they are not a greeting, or one of more than ``GREETING_BYTES_MAX``.
    """
    body = _join_records(data)
    if body is None:
        return None
    fields = _Fields(body)
    fields.fixed(34)  # version and random bytes
    for length_bytes in (1, 2, 1):  # session, ciphers, compression
        fields.sized(length_bytes)
    extensions = _parse_extensions(fields.sized(2)) if fields.has_more else {}
    return Greeting(
        _parse_name(extensions[_SERVER_NAME]) if _SERVER_NAME in extensions else "",
        _parse_protocols(extensions[_ALPN]) if _ALPN in extensions else (),
    )


def _join_records(data: bytes) -> bytes | None:
    """Return the body of the first message, which may be spread over several records."""
    message = b""
    end = 0
    for _ in range(GREETING_RECORDS_MAX):
        start = end + _RECORD_HEADER_BYTES
        header = data[end:start]
        if not _RECORD_START.startswith(header[:2]):
            raise ValueError("not a TLS greeting")
        end = start + int.from_bytes(header[3:])
        if end > GREETING_BYTES_MAX:
            break
        if end > len(data):
            return None
        message += data[start:end]
        if not message.startswith(_MESSAGE_START):
            raise ValueError("not a TLS greeting")
        size = _MESSAGE_HEADER_BYTES + int.from_bytes(message[1:_MESSAGE_HEADER_BYTES])
        if size > GREETING_BYTES_MAX:
            break
        if size <= len(message):
            return message[_MESSAGE_HEADER_BYTES:size]
    raise ValueError("the TLS greeting is too large")


def _parse_extensions(data: bytes) -> dict[bytes, bytes]:
    fields = _Fields(data)
    extensions = {}
    while fields.has_more:
        kind = fields.fixed(2)
        if kind in extensions:  # the next reader might choose the other one
            raise ValueError("the TLS greeting repeats an extension")
        extensions[kind] = fields.sized(2)
    return extensions


def _parse_name(data: bytes) -> str:
    names = _Fields(_Fields(data).sized(2))
    kind = names.fixed(1)
    name = names.sized(2).lower().removesuffix(b".")
    if kind != _HOST_NAME or names.has_more or not _match_name(name):
        raise ValueError("the TLS greeting has an invalid name")
    return name.decode()


def _parse_protocols(data: bytes) -> tuple[str, ...]:
    fields = _Fields(_Fields(data).sized(2))
    protocols = []
    while fields.has_more:
        protocols.append(fields.sized(1).decode("latin-1"))
    return tuple(protocols)
