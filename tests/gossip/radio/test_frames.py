"""Frames on air, and the airtime budget."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from lichen.gossip.radio import frames
from lichen.gossip.radio.budget import HOUR_S, Budget, airtime_max, airtime_of
from lichen.gossip.radio.frames import COMPLETE, Frame, Head, Part
from lichen.gossip.radio.interface import Channel
from lichen.gossip.timers import NEVER

TAG = bytes.fromhex("AABBCCDD")


@pytest.mark.parametrize(
    ("text", "head"),
    [
        ("0A 11 1234 AABBCCDD D804 0000000000", Head(TAG, 300)),
        ("0C 11 1234 AABBCCDD 0B 02 0A 01 000000", Head(TAG, 5, (0b101, COMPLETE))),
    ],
)
def test_the_examples_of_the_reference(text: str, head: Head) -> None:
    assert frames.encode_heads(0x1234, [head]) == (bytes.fromhex(text), 1)
    assert frames.parse_frame(bytes.fromhex(text)) == Frame(0x1234, (head,))


def test_the_longest_request_and_the_longest_part_fit_a_frame() -> None:
    head = Head(TAG, frames.SEQUENCE_MAX, (2**frames.PARTS_MAX - 2,) * frames.WINDOW)
    frame, count = frames.encode_heads(1, [head, head])
    assert (count, frames.parse_frame(frame)) == (1, Frame(1, (head,)))
    part = Part(TAG, frames.SEQUENCE_MAX, 0, frames.PARTS_MAX, bytes(frames.PART_BYTES))
    assert len(frames.encode_part(1, part)) == frames.FRAME_BYTES_MAX
    assert frames.parse_frame(frames.encode_part(1, part)) == Frame(1, part)


@pytest.mark.parametrize(
    "frame",
    [
        b"",
        b"\x82\xa0\xa4\xa6@@`\x9c`\x86\x82\x98\x98a\x03\xf0!4903.50N/07201.75W-",  # APRS
        bytes.fromhex("0A 12 1234 AABBCCDD D804 0000000000"),  # another version
        bytes.fromhex("0A 41 1234 AABBCCDD D804 0000000000"),  # another kind
        bytes.fromhex("09 11 1234 AABBCCDD D8 000000000000"),  # a number without end
        bytes.fromhex("0F 11 1234 AABBCCDD FFFFFFFFFFFF01"),  # a sequence out of range
        frames.encode_heads(1, [Head(TAG, 1, (0,) * 9)])[0],
        frames.encode_part(1, Part(TAG, 1, 0, 1, bytes(100)))[:-1],
        frames.encode_part(1, Part(TAG, 0, 0, 1, b"x")),
        frames.encode_part(1, Part(TAG, 1, 2, 2, b"x")),
        frames.encode_part(1, Part(TAG, 1, 0, 2, b"not the last, but short")),
        frames.encode_part(1, Part(TAG, 1, 254, 255, b"x")),
    ],
)
def test_anything_else_is_no_frame(frame: bytes) -> None:
    assert frames.parse_frame(frame) is None


def test_airtime_counts_header_and_stuffed_bits() -> None:
    channel = Channel(1000, 1, keying_s=0.5, header_bytes=16)
    assert airtime_of(bytes(100), channel) == pytest.approx(0.5 + (928 + 40) / 1000)
    assert airtime_of(b"\xff" * 100, channel) == pytest.approx(0.5 + (928 + 40 + 160) / 1000)
    assert Budget(0.01, ()).allows_at(airtime_max(channel), 1, 0) == NEVER


@given(st.lists(st.tuples(st.floats(0, 900), st.floats(0.5, 9), st.booleans()), max_size=60))
def test_no_hour_has_more_than_the_budget(steps: list[tuple[float, float, bool]]) -> None:
    budget = Budget(1, ())
    now = 0.0
    sent = []
    for wait_s, airtime_s, restarts in steps:
        budget = Budget(1, budget.spent) if restarts else budget
        now = budget.allows_at(airtime_s, 1, now + wait_s)
        budget.spend(airtime_s, now)
        sent.append((now, airtime_s))
        assert (
            sum(duration_s for at, duration_s in sent if at + duration_s > now - HOUR_S)
            <= 36 + 1e-9
        )
        assert len(budget.spent) <= 62
