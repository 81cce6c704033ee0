"""PCP and NAT-PMP datagrams, written out from the diagrams of RFC 6887 and RFC 6886."""

import pytest

from lichen.wire import pcp
from lichen.wire.pcp import RouterAnswer

NONCE = bytes(range(12))
MAPPED = "00000000 00000000 0000ffff"
REQUEST = pcp.encode_map("192.168.1.2", NONCE, 8008, 8009, 360)
GRANT = bytes.fromhex(
    f"02810000 00000078 00000001 {'00' * 12} {NONCE.hex()} 06000000 1f48 1f4a {MAPPED} 0b4d0001"
)
PMP_REQUEST = pcp.encode_pmp_map(8008, 8009, 360)
ANSWERS = [
    (REQUEST, GRANT, RouterAnswer(0, "11.77.0.1", 8010, 120)),
    (pcp.encode_announce("::1"), b"\x02\x80" + bytes(22), RouterAnswer(0)),
    (
        pcp.PMP_ADDRESS_REQUEST,
        bytes.fromhex("00800000 00000001 0b4d0001"),
        RouterAnswer(0, "11.77.0.1"),
    ),
    (
        PMP_REQUEST,
        bytes.fromhex("00820000 00000001 1f481f4a 00000078"),
        RouterAnswer(0, "", 8010, 120),
    ),
    (PMP_REQUEST, bytes.fromhex("00820002 00000001"), RouterAnswer(2)),
]


def test_requests_have_the_layout_of_the_specifications() -> None:
    assert bytes.fromhex(
        f"02010000 00000168 {MAPPED} c0a80102 {NONCE.hex()} 06000000 1f48 1f49 {MAPPED} 00000000"
    ) == REQUEST  # fmt: skip
    assert pcp.encode_map("2a77::2", NONCE, 8008, 8008, 360)[44:] == bytes(16)
    assert pcp.encode_announce("192.168.1.2") == bytes.fromhex(f"02{'00' * 7} {MAPPED} c0a80102")
    assert bytes.fromhex("00020000 1f481f49 00000168") == PMP_REQUEST


@pytest.mark.parametrize(("asked", "data", "answer"), ANSWERS)
def test_only_a_whole_answer_to_the_same_request_counts(
    asked: bytes, data: bytes, answer: RouterAnswer
) -> None:
    assert pcp.parse_answer(asked, data) == answer
    assert all(pcp.parse_answer(asked, data[:size]) is None for size in range(len(data)))
    assert all(pcp.parse_answer(other, data) is None for other, *_ in ANSWERS if other != asked)
    assert pcp.parse_answer(asked, asked) is None


@pytest.mark.parametrize("place", [24, 35, 36, 41], ids=["nonce", "nonce-end", "protocol", "port"])
def test_a_grant_for_another_mapping_is_ignored(place: int) -> None:
    assert pcp.parse_answer(REQUEST, GRANT[:place] + b"\xee" + GRANT[place + 1 :]) is None
