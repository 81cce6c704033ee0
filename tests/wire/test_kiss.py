"""KISS frames and AX.25 headers: known bytes, any division of the stream, and noise."""

import tracemalloc

import pytest
from hypothesis import given
from hypothesis import strategies as st

from lichen.wire import kiss

HEADER = bytes.fromhex("98928690 8a9c e0  9c608682 9898 6f  03 f0")
"""From N0CALL-7 to LICHEN."""
WIDE = bytes.fromhex("ae92888a 6240")

frames = st.lists(st.sampled_from(b"\xc0\xdb\xdc\xdd\x00a"), min_size=1, max_size=20).map(bytes)


def test_a_frame_is_escaped() -> None:
    assert kiss.encode_frame(b"a\xc0\xdb\xdc") == b"\xc0\x00a\xdb\xdc\xdb\xdd\xdc\xc0"


@given(st.lists(frames, max_size=5), st.integers(1, 30))
def test_frames_are_read_however_the_bytes_arrive(sent: list[bytes], step: int) -> None:
    data = b"".join(map(kiss.encode_frame, sent))
    reader = kiss.KissReader()
    pieces = [data[start : start + step] for start in range(0, len(data), step)]
    assert [frame for piece in pieces for frame in reader.receive_data(piece)] == sent


@pytest.mark.parametrize(
    "before",
    [
        pytest.param(b"\x00the end of a frame", id="no start"),
        pytest.param(b"\xc0\x10second port\xc0", id="other port"),
        pytest.param(b"\xc0\x06hardware\xc0\xc0\xff\xc0", id="other commands"),
        pytest.param(b"\xc0\xc0\x00\xc0", id="empty"),
        pytest.param(b"\xc0\x00a\xdbb\xc0", id="invalid escape"),
        pytest.param(b"\xc0\x00a\xdb", id="cut off in an escape"),
        pytest.param(b"\xc0\x00" + bytes(kiss.FRAME_BYTES_MAX + 1), id="too long"),
    ],
)
def test_what_is_no_data_frame_is_dropped(before: bytes) -> None:
    assert kiss.KissReader().receive_data(before + kiss.encode_frame(b"good")) == [b"good"]


def test_frames_may_share_a_delimiter() -> None:
    assert kiss.KissReader().receive_data(b"\xc0\x00a\xc0\x00b\xc0") == [b"a", b"b"]


def test_the_longest_frame_may_be_all_escapes() -> None:
    frame = b"\xc0" * kiss.FRAME_BYTES_MAX
    reader = kiss.KissReader()
    assert reader.receive_data(kiss.encode_frame(frame)[:-1]) == []
    assert reader.receive_data(b"\xc0") == [frame]


def test_a_frame_without_end_is_not_kept() -> None:
    reader = kiss.KissReader()
    reader.receive_data(b"\xc0")
    tracemalloc.start()
    for _ in range(1000):
        reader.receive_data(bytes(1000))
    _, peak = tracemalloc.get_traced_memory()
    tracemalloc.stop()
    assert peak < 100_000
    assert reader.receive_data(b"\x00rest" + kiss.encode_frame(b"good")) == [b"good"]


@pytest.mark.parametrize(
    ("typed", "call"),
    [(" n0call-7 ", "N0CALL-7"), ("K1A-0", "K1A"), ("k1a-07", "K1A-7"), ("K1A-15", "K1A-15")],
)
def test_a_call_sign_survives_its_header(typed: str, call: str) -> None:
    assert kiss.parse_call(typed) == call
    assert len(kiss.encode_header(call)) == kiss.HEADER_BYTES
    assert kiss.split_header(kiss.encode_header(call) + b"frame") == (b"frame", call)


@pytest.mark.parametrize("typed", ["", "-1", "N0CALLS", "K1A-16", "K1A-", "K1A/P", "K 1", "DLß"])
def test_what_ax25_cannot_carry_is_no_call_sign(typed: str) -> None:
    with pytest.raises(ValueError, match="call sign"):
        kiss.parse_call(typed)


def test_the_header_is_that_of_a_ui_frame() -> None:
    assert kiss.encode_header("N0CALL-7") == HEADER
    assert kiss.encode_header("") == b""


def through(digipeaters: int) -> bytes:
    path = (WIDE + b"\xe2") * (digipeaters - 1) + WIDE + b"\x63"
    return HEADER[:13] + b"\x6e" + path + HEADER[14:]


@pytest.mark.parametrize("digipeaters", [1, 8])
def test_a_path_of_digipeaters_is_removed_too(digipeaters: int) -> None:
    assert kiss.split_header(through(digipeaters) + b"frame") == (b"frame", "N0CALL-7")


@pytest.mark.parametrize(
    "frame",
    [
        pytest.param(b"a frame without a header", id="bare"),
        pytest.param(WIDE + HEADER[6:] + b"frame", id="other destination"),
        pytest.param(HEADER[:14] + b"\x3f\xf0frame", id="not UI"),
        pytest.param(HEADER[:15] + b"\xccframe", id="other protocol"),
        pytest.param(HEADER[:6] + b"\xe1\x03\xf0frame", id="no source"),
        pytest.param(HEADER[:7] + b"\x36" + HEADER[8:] + b"frame", id="control character"),
        pytest.param(HEADER[:12], id="cut off"),
        pytest.param(through(9) + b"frame", id="path too long"),
    ],
)
def test_other_frames_stay_whole(frame: bytes) -> None:
    assert kiss.split_header(frame) == (frame, "")
