"""The fuzz targets of KISS: random bytes, and bytes that look like frames and headers.

``LICHEN_FUZZ_EXAMPLES`` says how many inputs each target gets.
"""

import os

from hypothesis import given, settings
from hypothesis import strategies as st
from sizes import sized

from lichen.wire import kiss

EXAMPLES = int(os.environ.get("LICHEN_FUZZ_EXAMPLES", sized("50", "150")))
HEADER = kiss.encode_header("N0CALL-7")

streams = st.lists(
    st.sampled_from([b"\xc0", b"\xc0\x00", b"\xdb", b"\xdb\xdc", b"\xdb\xdd", bytes(700)])
    | st.binary(max_size=20),
    max_size=20,
)
addresses = st.sampled_from([HEADER[:7], HEADER[7:14]]) | st.binary(min_size=7, max_size=7)
headers = st.lists(addresses, max_size=3).map(
    lambda more: b"".join([HEADER[:7], *more, HEADER[14:]])
)


@settings(max_examples=EXAMPLES, deadline=None)
@given(streams)
def test_only_frames_that_were_sent_are_read(pieces: list[bytes]) -> None:
    reader = kiss.KissReader()
    data = b"".join(pieces)
    frames = [frame for piece in pieces for frame in reader.receive_data(piece)]
    assert frames == kiss.KissReader().receive_data(data)
    assert all(len(frame) <= kiss.FRAME_BYTES_MAX for frame in frames)
    assert all(kiss.encode_frame(frame) in data for frame in frames)
    assert reader.receive_data(kiss.encode_frame(b"next"))[-1] == b"next"


@settings(max_examples=EXAMPLES, deadline=None)
@given(headers | st.binary(max_size=40), st.binary(max_size=10))
def test_a_header_yields_a_valid_call_sign_or_is_kept(header: bytes, body: bytes) -> None:
    frame, call = kiss.split_header(header + body)
    if call:
        assert kiss.parse_call(call) == call
        assert (header + body)[kiss.HEADER_BYTES :].endswith(frame)
    else:
        assert frame == header + body
