"""Datagrams that ask a router to forward a TCP port: PCP (RFC 6887) and NAT-PMP (RFC 6886).

Both use one UDP port, and their first byte is the version. Answers are untrusted: anything that
does not answer the given request parses as None.
"""

import struct
from ipaddress import IPv4Address, IPv6Address

import msgspec

PORT = 5351
NONCE_BYTES = 12
PMP_ADDRESS_REQUEST = bytes(2)
"""Asks a NAT-PMP router for its outer address."""

_PCP = 2
_PMP = 0
_ANNOUNCE = 0
_MAP = 1
_PMP_MAP_TCP = 2
_ANSWER = 0x80
_TCP = 6
_HEADER_BYTES = 24
_SUBJECT = slice(_HEADER_BYTES, _HEADER_BYTES + NONCE_BYTES + 1)  # nonce and protocol
_INNER_PORT = slice(40, 42)


class RouterAnswer(msgspec.Struct, frozen=True):
    """A router's answer. ``result`` is 0 for success; what the answer lacks is empty or 0."""

    result: int
    host: str = ""
    port: int = 0
    lifetime_s: int = 0
    epoch_s: int = 0
    """In a sign of life: the seconds since the router last lost its mappings."""


def encode_announce(client: str) -> bytes:
    """Return the PCP request that only asks for a sign of life."""
    return struct.pack("!BB6x16s", _PCP, _ANNOUNCE, _packed(client))


def encode_map(client: str, nonce: bytes, port: int, outer_port: int, lifetime_s: int) -> bytes:
    """Return the PCP request for a mapping; a lifetime of 0 removes it."""
    header = struct.pack("!BB2xI16s", _PCP, _MAP, lifetime_s, _packed(client))
    any_host = _packed("::" if ":" in client else str(IPv4Address(0)))
    return header + struct.pack("!12sB3xHH16s", nonce, _TCP, port, outer_port, any_host)


def encode_pmp_map(port: int, outer_port: int, lifetime_s: int) -> bytes:
    """Return the NAT-PMP request for a mapping; a lifetime of 0 removes it."""
    return struct.pack("!BB2xHHI", _PMP, _PMP_MAP_TCP, port, outer_port, lifetime_s)


def parse_answer(request: bytes, data: bytes) -> RouterAnswer | None:
    """Parse the answer to one of the requests above."""
    if data[:2] != bytes((request[0], request[1] | _ANSWER)):
        return None
    try:
        return _parse_pcp(request, data) if request[0] == _PCP else _parse_pmp(request, data)
    except struct.error:  # cut off
        return None


def _parse_pcp(request: bytes, data: bytes) -> RouterAnswer | None:
    result, lifetime_s, epoch_s = struct.unpack_from("!3xBII12x", data)
    if request[1] == _ANNOUNCE:
        return RouterAnswer(result, epoch_s=epoch_s)
    if (data[_SUBJECT], data[_INNER_PORT]) != (request[_SUBJECT], request[_INNER_PORT]):
        return None
    port, packed = struct.unpack_from("!H16s", data, _INNER_PORT.stop)
    host = IPv6Address(packed)
    return RouterAnswer(result, str(host.ipv4_mapped or host), port, lifetime_s)


def _parse_pmp(request: bytes, data: bytes) -> RouterAnswer | None:
    (result,) = struct.unpack_from("!2xH4x", data)
    if result:
        return RouterAnswer(result)
    if request == PMP_ADDRESS_REQUEST:
        return RouterAnswer(0, str(IPv4Address(struct.unpack_from("!8xI", data)[0])))
    inner, port, lifetime_s = struct.unpack_from("!8x2sHI", data)
    return RouterAnswer(0, "", port, lifetime_s) if inner == request[4:6] else None


def _packed(host: str) -> bytes:
    return IPv6Address(host if ":" in host else f"::ffff:{host}").packed
