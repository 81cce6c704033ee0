"""Packed messages: every valid one is restored, the format is frozen, and bad bytes give None."""

import json
import random
import tracemalloc
import zlib
from base64 import b64encode
from collections.abc import Callable
from hashlib import sha256
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from sizes import sized

from lichen.feed.formats import ContentError
from lichen.feed.formats.classic import ClassicFormat
from lichen.feed.identity import generate_identity
from lichen.feed.message import ChainedMessage, FeedState, Message
from lichen.feed.packing import TEXT_BYTES_MAX, Previous, pack, unpack
from lichen.feed.packing_dictionary import DICTIONARY
from lichen.feed.refs import blob_id_from_bytes, feed_id_from_bytes, msg_id_from_bytes

Vectors = Callable[[str], list[dict[str, Any]]]

FORMAT = ClassicFormat()
ME = generate_identity(b"p" * 32)
BEFORE = Previous(msg_id_from_bytes(b"b" * 32), 1_800_000_000_000)
LATER = BEFORE.timestamp + 3 * 3600 * 1000
FRIEND = feed_id_from_bytes(b"f" * 32)
ROOT = msg_id_from_bytes(b"r" * 32)
POST = {"type": "post", "text": "Hello"}
WHOLE_TEXT = 0x30
HEAD = bytes(1 + 64)
"""Flags and signature of a message with deflated content and the time of the previous one."""


def signed(
    content: object, timestamp: float = LATER, previous: Previous | None = BEFORE
) -> Message:
    state = previous and FeedState(6, previous.key)
    return FORMAT.sign(json.dumps(content).encode(), ME, state, timestamp)


def restored(message: Message | ChainedMessage, previous: Previous | None = BEFORE) -> bytes:
    """Return the packed message, which must be restored exactly and without the fallback."""
    packed = pack(message.data, previous)
    assert unpack(packed, message.author, message.sequence, previous) == message.data
    assert packed[0] != WHOLE_TEXT
    return packed


def deflated(text: bytes) -> bytes:
    return zlib.compress(text, 9, -15)


def test_the_dictionary_is_frozen() -> None:
    assert sha256(DICTIONARY).hexdigest() == (
        "142e965b384fb80be582e793f4c27aac2edecd36482e0148e0be40bc80ed7090"
    )


@pytest.mark.parametrize(
    ("content", "timestamp", "previous", "flags", "after_signature"),
    [
        ({"type": "radio", "allowed": True}, LATER, BEFORE, 0x03, "a4cb8023d0bb0700"),
        (POST, LATER, None, 0x06, "01a319011b80c321052e9c946a01"),
        (
            {"type": "vote", "vote": {"link": ROOT, "value": 1}},
            LATER + 0.001,
            BEFORE,
            0x07,
            "427a319011b8000423c96500" + "72" * 32,
        ),
        (
            {
                "type": "post",
                "text": f"Thanks, {FRIEND} and {ME.id}",
                "root": ROOT,
                "branch": [ROOT, BEFORE.key],
                "image": blob_id_from_bytes(b"i" * 32),
            },
            LATER,
            BEFORE,
            0x03,
            "a4cb80c329052a74741418c111ca82ab4bc00ee4b182ba05d09e1eb087570b00"
            + "66" * 32
            + "72" * 32
            + "69" * 32,
        ),
        ("YWJj.box", BEFORE.timestamp, BEFORE, 0x10, "616263"),
        ("YWJj.box2", BEFORE.timestamp + 1, BEFORE, 0x21, "01616263"),
    ],
)
def test_what_earlier_versions_packed_is_unpacked(
    content: object, timestamp: float, previous: Previous | None, flags: int, after_signature: str
) -> None:
    message = signed(content, timestamp, previous)
    signature = restored(message, previous)[1:65]
    packed = bytes([flags]) + signature + bytes.fromhex(after_signature)
    assert unpack(packed, ME.id, message.sequence, previous) == message.data


def test_messages_of_javascript_peers_are_restored(vectors: Vectors) -> None:
    """Half of the feeds are of networks with an HMAC key."""
    for feed in vectors("classic/feeds.json"):
        previous = None
        for recorded in feed["messages"]:
            message = FORMAT.chain_text(recorded["value_text"].encode())
            assert isinstance(message, ChainedMessage)
            restored(message, previous)
            previous = Previous(message.key, message.timestamp)


def test_odd_messages_of_javascript_peers_are_restored(vectors: Vectors) -> None:
    flags = {}
    for case in vectors("classic/verdicts.json"):
        message = FORMAT.chain_text(case["message_text"].encode())
        if isinstance(message, ChainedMessage):
            previous = message.previous and Previous(message.previous, 1000)
            flags[case["name"]] = restored(message, previous)[0]
    assert (flags["plain second"], flags["author before sequence"]) == (0x02, 0x0A)


@pytest.mark.parametrize(
    ("before", "timestamp", "time_bytes"),
    [
        (1000, 1000, 0),
        (1000, 1255, 1),
        (1000, 1256, 2),
        (1000.001, 1256, 2),
        (-1000.5, -1000, 1),
        (1.8e12, 1.8e12 + 4 * 3600 * 1000, 3),
        (1.8e12, 1.8e12 + 49 * 86400 * 1000, 4),
        (0, 2**48 - 1, 6),
        (0, 2**48, 8),
        (2**60, 2**60 + 256, 2),
        (1e300, 1e300, 0),
        (1000, 999, 8),
        (1000, 1000.001, 8),
        (1000, -0.0, 8),
        (-1.7e308, 1.7e308, 8),
        (0, 5e-324, 8),
    ],
)
def test_any_time_follows_any_other(before: float, timestamp: float, time_bytes: int) -> None:
    previous = Previous(BEFORE.key, before)
    assert len(restored(signed(".box", timestamp, previous), previous)) == 65 + time_bytes


@pytest.mark.parametrize("suffix", [".box", ".box2"])
@pytest.mark.parametrize("size", [0, 1, 2, 300, 5000])
def test_encrypted_content_travels_as_raw_bytes(suffix: str, size: int) -> None:
    box = random.Random(size).randbytes(size)
    assert restored(signed(b64encode(box).decode() + suffix))[68:] == box


@pytest.mark.parametrize(
    "content",
    [
        "YWJj.box3",
        "YWJj.box.box",
        "YWJj.box2.box",
        f"YWJj.box {ROOT}",
        {"type": "post", "text": "\ud800 \udfff\ud800 \0\1\4\x1f\x7f \\u0001 \u2028"},
        {"type": "post", "text": f"{ROOT[:43]}B=.sha256 {ROOT[:45]}.ed25519 @{ROOT[1:]}"},
        {"type": "post", "text": f"\\{ROOT}{ROOT}x%{ROOT}", ME.id: BEFORE.key},
        {"type": "post", "7": 1e21, "author": "", "sequence": 0, "signature": "a.box"},
        {"type": "post", "text": "YWJj.box"},
    ],
)
def test_odd_content_is_restored(content: object) -> None:
    restored(signed(content))
    restored(signed(content, previous=None), None)


def test_a_reference_is_sent_once_as_raw_bytes_and_known_ones_never() -> None:
    links = [ROOT, FRIEND, ME.id, blob_id_from_bytes(b"r" * 32), ROOT, BEFORE.key, FRIEND]
    packed = restored(signed({"type": "post", "mentions": links}))
    assert packed[-96:] == b"r" * 32 + b"f" * 32 + b"r" * 32
    assert len(packed) < 68 + 96 + 32


@pytest.mark.parametrize("unit", ["letter", "escape", "reference", "repeated reference"])
def test_the_longest_messages_are_restored(unit: str) -> None:
    rng = random.Random(unit)
    links = [msg_id_from_bytes(rng.randbytes(32)) for _ in range(40)]
    make = {
        "letter": lambda: chr(rng.randrange(0x800, 0xD800)),
        "escape": lambda: chr(rng.randrange(0xD800, 0xDC00)),
        "reference": lambda: msg_id_from_bytes(rng.randbytes(32)),
        "repeated reference": lambda: rng.choice(links),
    }[unit]
    text = "".join(make() for _ in range(8192))[:8192]
    length = 0
    for step in (2**power for power in reversed(range(13))):
        try:
            message = signed({"type": "post", "text": text[: length + step]})
        except ContentError:
            continue
        length += step
    assert length > 1000
    restored(message)


REFERENCES = st.sampled_from([ME.id, BEFORE.key, ROOT]) | st.builds(
    lambda make, key: make(key),
    st.sampled_from([feed_id_from_bytes, msg_id_from_bytes, blob_id_from_bytes]),
    st.binary(min_size=32, max_size=32),
)
TEXTS = st.lists(REFERENCES | st.text(st.characters(), max_size=8), max_size=3).map("".join)
TIMES = st.floats(allow_nan=False, allow_infinity=False) | st.integers(-(2**50), 2**50)
VALUES = TEXTS | TIMES | st.none() | st.booleans() | st.lists(TEXTS, max_size=3)
CONTENTS = st.dictionaries(TEXTS, VALUES, max_size=5).map(
    lambda members: members | {"type": "post"}
) | st.builds(
    lambda box, suffix: f"{b64encode(box).decode()}.box{suffix}",
    st.binary(max_size=50),
    st.sampled_from(["", "2", "22", ".box", '"']),
)


@settings(max_examples=sized(100, 3000), deadline=None)
@given(CONTENTS, TIMES, st.none() | st.builds(Previous, st.just(BEFORE.key), TIMES))
def test_every_message_is_restored(
    content: object, timestamp: float, previous: Previous | None
) -> None:
    restored(signed(content, timestamp, previous), previous)


def test_a_post_of_140_characters_leaves_ten_of_180_bytes_to_its_frame() -> None:
    text = (
        "We finally got the pump running again, so there is water at the farm for anyone who "
        "needs it. Bring your own bottles and come before sunset."
    )
    assert len(text) == 140
    assert len(restored(signed({"type": "post", "text": text}))) <= 170


@pytest.mark.parametrize(
    ("data", "previous"),
    [
        (signed(POST).data, None),
        (signed(POST).data, Previous(ROOT, LATER)),
        (signed(POST).data.replace(b",", b", "), BEFORE),
        (signed(POST).data[:-9], BEFORE),
    ],
)
def test_what_cannot_be_restored_is_deflated_whole(data: bytes, previous: Previous | None) -> None:
    packed = pack(data, previous)
    assert packed[0] == WHOLE_TEXT
    assert unpack(packed, ME.id, 7, BEFORE) == data


def test_a_message_that_is_cut_off_or_extended_is_refused() -> None:
    message = signed({"type": "post", "root": ROOT}, LATER + 0.5)
    for packed in (restored(message), pack(message.data, None)):
        for length in range(len(packed)):
            assert unpack(packed[:length], ME.id, 7, BEFORE) is None
        assert unpack(packed + b"\0", ME.id, 7, BEFORE) is None


@pytest.mark.parametrize(
    "packed",
    [
        pytest.param(b"\x31" + deflated(b"{}"), id="whole text with other flags"),
        pytest.param(b"\x40" + HEAD[1:] + deflated(b"{}"), id="unknown form"),
        pytest.param(HEAD + b"\xff" * 20, id="not deflate"),
        pytest.param(HEAD + deflated(b"\0"), id="mark 0"),
        pytest.param(HEAD + deflated(b"\5"), id="previous of a first message"),
        pytest.param(HEAD + deflated(b"\6\2") + bytes(32), id="repeat before the reference"),
        pytest.param(HEAD + deflated(b"\4" * 158), id="too many references"),
        pytest.param(HEAD + deflated(b"\4" * 20_000), id="references that expand to a megabyte"),
        pytest.param(HEAD + deflated(b"a" * TEXT_BYTES_MAX), id="content too long"),
        pytest.param(b"\x10" + bytes(20_000), id="box too long"),
        pytest.param(HEAD + deflated(bytes(10_000_000)), id="bomb"),
        pytest.param(b"\x30" + deflated(bytes(10_000_000)), id="bomb as whole text"),
        pytest.param(b"\x10" + bytes(1_000_000), id="a megabyte"),
    ],
)
def test_malformed_bytes_are_refused_in_little_memory(packed: bytes) -> None:
    tracemalloc.start()
    try:
        assert unpack(packed, ME.id, 1, None) is None
        assert tracemalloc.get_traced_memory()[1] < 300_000
    finally:
        tracemalloc.stop()
