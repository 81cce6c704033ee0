"""The fuzz target of packed messages, on mutated valid inputs and on random bytes.

``LICHEN_FUZZ_EXAMPLES`` says how many inputs it gets.
"""

import json
import os
import zlib

from hypothesis import given, settings
from hypothesis import strategies as st
from sizes import sized

from lichen.feed.formats.classic import ClassicFormat
from lichen.feed.identity import generate_identity
from lichen.feed.message import ChainedMessage, FeedState, Message
from lichen.feed.packing import TEXT_BYTES_MAX, Previous, pack, unpack
from lichen.feed.refs import msg_id_from_bytes

EXAMPLES = int(os.environ.get("LICHEN_FUZZ_EXAMPLES", sized("200", "1000")))
FORMAT = ClassicFormat()
ME = generate_identity(b"m" * 32)
BEFORE = Previous(msg_id_from_bytes(b"b" * 32), 1000)
ROOT = msg_id_from_bytes(b"r" * 32)
TEXTS = [
    FORMAT.sign(json.dumps(content).encode(), ME, FeedState(1, BEFORE.key), timestamp).data
    for content, timestamp in (
        ({"type": "post", "text": f"Hello {ME.id}", "root": ROOT, "branch": ROOT}, 2000),
        ({"type": "radio", "allowed": True}, 0.5),
        ("YWJj.box", 1000),
        ("YWJj.box2", 1e12),
    )
]
SEEDS = [pack(text, previous) for text in TEXTS for previous in (BEFORE, None)]
MARKED = st.builds(
    lambda marks, keys: bytes(65) + zlib.compress(bytes(marks), 9, -15) + bytes(32 * keys),
    st.lists(st.integers(0, 9), max_size=6),
    st.integers(0, 3),
)
"""Random bytes would hardly get past inflating."""


@st.composite
def damaged(draw: st.DrawFn) -> bytes:
    """Draw a valid input mutated in a few places, or random bytes."""
    data = draw(st.sampled_from(SEEDS) | MARKED | st.binary(max_size=300))
    for _ in range(draw(st.integers(0, 3))):
        start = draw(st.integers(0, len(data)))
        end = draw(st.integers(start, min(len(data), start + 4)))
        data = data[:start] + draw(st.binary(max_size=4)) + data[end:]
    return data


@settings(max_examples=EXAMPLES, deadline=None)
@given(damaged(), st.sampled_from([BEFORE, BEFORE, None]))
def test_nothing_is_raised_and_no_other_text_verifies(
    packed: bytes, previous: Previous | None
) -> None:
    text = unpack(packed, ME.id, 2, previous)
    if text is not None:
        assert len(text) <= TEXT_BYTES_MAX
        message = FORMAT.chain_text(text)
        if isinstance(message, ChainedMessage) and isinstance(FORMAT.verify(message), Message):
            assert message.data in TEXTS
