"""The fuzz target of a radio station: noise, and frames that look right, in any order.

``LICHEN_FUZZ_EXAMPLES`` says how many inputs it gets.
"""

import os

from hypothesis import given, settings
from hypothesis import strategies as st
from msgspec.structs import replace
from sizes import sized

from lichen.gossip.radio import frames
from lichen.gossip.radio.interface import Heard
from lichen.lab.radio.scenarios import CHANNEL, RadioTown
from lichen.lab.world.formats import lab_identity

EXAMPLES = int(os.environ.get("LICHEN_FUZZ_EXAMPLES", sized("50", "150")))

tags = st.sampled_from([frames.tag_of(lab_identity(number).id) for number in range(3)])
sequences = st.integers(0, 20) | st.integers(0, 2**33)
masks = st.lists(st.integers(-1, 2**20), max_size=9).map(tuple)
heads = st.lists(st.builds(frames.Head, tags, sequences, st.none() | masks), max_size=4)
counts = st.integers(0, 3) | st.integers(0, 255)
pieces = st.just(bytes(frames.PART_BYTES)) | st.binary(max_size=8)
parts = st.builds(frames.Part, tags, sequences, counts, counts, pieces, st.booleans())
stations = st.integers(0, 3)
whole = st.builds(frames.encode_part, stations, parts) | st.builds(
    lambda station, heads: frames.encode_heads(station, heads)[0], stations, heads
)
changed = st.builds(
    lambda frame, at, byte: frame[:at] + byte + frame[at + 1 :],
    whole,
    st.integers(0, 20),
    st.binary(max_size=1),
)


@settings(max_examples=EXAMPLES, deadline=None)
@given(st.lists(st.tuples(whole | changed | st.binary(), st.integers(0, 60)), max_size=40))
def test_no_frames_raise_or_exceed_the_budget(heard: list[tuple[bytes, int]]) -> None:
    town = RadioTown(1, feeds=2, channel=replace(CHANNEL, duty_percent=0.5))
    for written in town.written.values():
        written[:] = [bytes(400)] * 10
    site = town.add([])
    for frame, wait_s in heard:
        town.air.deliver(site, Heard(frame))
        town.air.run(wait_s)
    assert town.air.airtime_s(0) <= 18
