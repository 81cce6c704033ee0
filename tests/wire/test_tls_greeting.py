"""The greeting of a TLS client: whole, in pieces, and invalid."""

import pytest
from tls_greetings import greeting_for, in_records, with_extensions

from lichen.wire.tls_greeting import Greeting, parse_greeting

REAL = greeting_for("Ana.Room.example.", "acme-tls/1", "h2")
INVALID = {
    "http": (b"G", "not a TLS"),
    "server": (REAL[:5] + b"\x02" + REAL[6:], "not a TLS"),
    "huge-record": (b"\x16\x03\x01\xff\xff", "too large"),
    "huge-message": (in_records(b"\x01\x01\x00\x00", 4), "too large"),
    "tiny-records": (in_records(REAL[5:], 1), "too large"),
    "field": (with_extensions(b"\x00\x15\x00\x01"), "cut off"),
    "twice": (with_extensions(b"\x00\x15\x00\x00" * 2), "repeats"),
    "name": (REAL.replace(b"Ana.", b"An\n."), "invalid name"),
}


@pytest.mark.parametrize("size", [20, 100, 10_000])
def test_a_greeting_is_known_with_its_last_byte(size: int) -> None:
    data = in_records(REAL[5:], size)
    assert {parse_greeting(data[:end]) for end in range(len(data))} == {None}
    wanted = Greeting("ana.room.example", ("acme-tls/1", "h2"))
    assert parse_greeting(data) == parse_greeting(data + b"early data" * 9000) == wanted


def test_name_and_protocols_are_optional() -> None:
    assert parse_greeting(greeting_for(None)) == Greeting("", ())
    assert parse_greeting(in_records(b"\x01\x00\x00\x26" + bytes(38), 1)) == Greeting("", ())


@pytest.mark.parametrize(("data", "reason"), INVALID.values(), ids=INVALID)
def test_refusals(data: bytes, reason: str) -> None:
    with pytest.raises(ValueError, match=reason):
        parse_greeting(data)
