"""Private blobs against pull-box-stream, and the links that open them."""

from binascii import a2b_base64
from collections.abc import Callable
from hashlib import sha256
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from lichen.feed.boxes.blobs import (
    BLOB_BYTES_MAX,
    BODY_BYTES_MAX,
    FIRST_BOX_BYTES,
    PLAIN_BYTES_MAX,
    box_blob,
    plain_size,
    unbox_beginning,
    unbox_blob,
)
from lichen.feed.boxes.hidden import BoxError
from lichen.feed.boxes.links import UnboxLink, encode_unbox_link, parse_unbox_link
from lichen.feed.refs import blob_id_from_bytes, msg_id_from_bytes
from lichen.gossip import limits

Vectors = Callable[[str], list[dict[str, Any]]]

KEY = b"k" * 32
FILE = bytes(range(256)) * 40


def test_blobs_and_links_are_those_of_javascript_peers(vectors: Vectors) -> None:
    for case in vectors("blobs/blobs.json"):
        plain = bytes.fromhex(case["data_hex"])
        boxed = bytes.fromhex(case["encrypted_hex"])
        link = UnboxLink(blob_id_from_bytes(sha256(boxed).digest()), a2b_base64(case["key_b64"]))
        assert box_blob(plain, link.key) == boxed
        assert unbox_blob(boxed, link.key) == plain
        assert encode_unbox_link(link) == case["link"]
        assert parse_unbox_link(case["link"]) == link


@given(st.binary(max_size=100), st.integers(0, 5000), st.binary(min_size=32, max_size=32))
def test_what_is_boxed_opens_with_its_key_alone(piece: bytes, count: int, key: bytes) -> None:
    plain = (piece * count)[:20_000]
    boxed = box_blob(plain, key)
    assert unbox_blob(boxed, key) == plain
    assert unbox_blob(boxed, sha256(key).digest()) is None


@given(st.integers(0), st.integers(1, 255))
def test_any_change_is_noticed(place: int, change: int) -> None:
    boxed = bytearray(box_blob(FILE, KEY))
    boxed[place % len(boxed)] ^= change
    assert unbox_blob(bytes(boxed), KEY) is None


def test_a_blob_that_was_cut_or_has_grown_does_not_open() -> None:
    boxed = box_blob(FILE, KEY)
    ends = [*range(60), 4130, 4164, 8260, 8294, len(boxed) - 34, len(boxed) - 1]
    assert all(unbox_blob(boxed[:end], KEY) is None for end in ends)
    assert unbox_blob(boxed + b"\0", KEY) is None
    assert unbox_blob(boxed[4130:], KEY) is None


def test_the_longest_file_just_fits_into_a_blob() -> None:
    boxed = box_blob(bytes(PLAIN_BYTES_MAX), KEY)
    assert len(boxed) == BLOB_BYTES_MAX - 1
    assert BLOB_BYTES_MAX == limits.BLOB_BYTES_MAX
    assert unbox_blob(boxed, KEY) == bytes(PLAIN_BYTES_MAX)
    with pytest.raises(BoxError, match=str(PLAIN_BYTES_MAX)):
        box_blob(bytes(PLAIN_BYTES_MAX + 1), KEY)


def test_a_raised_limit_lets_a_longer_file_in() -> None:
    most = plain_size(6 * 2**20 - 1)
    boxed = box_blob(bytes(most), KEY, most)
    assert len(boxed) == 6 * 2**20 - 1
    assert unbox_blob(boxed, KEY) == bytes(most)


def test_a_key_has_32_bytes() -> None:
    assert unbox_blob(box_blob(FILE, KEY), KEY[:31]) is None
    with pytest.raises(BoxError, match="32 bytes, not 31"):
        box_blob(FILE, KEY[:31])


def test_links_to_messages_hold_the_key_of_either_kind() -> None:
    for size in (32, 33):
        link = UnboxLink(msg_id_from_bytes(b"m" * 32), b"\xff" * size)
        assert parse_unbox_link(encode_unbox_link(link)) == link
        assert repr(link) == "UnboxLink(...)"


@pytest.mark.parametrize(
    "query", ["", "?unbox=", "?unbox=YQ==", "?unbox=" + "A" * 44, "?box=" + "A" * 43 + "="]
)
def test_a_blob_without_a_whole_key_is_no_such_link(query: str) -> None:
    assert parse_unbox_link(blob_id_from_bytes(KEY) + query) is None


def test_older_links_are_read() -> None:
    link = UnboxLink(blob_id_from_bytes(KEY), b"\xfb\xef\xbe" * 10 + b"zz")
    text = encode_unbox_link(link)
    assert "+" in text
    for older in (text.removesuffix(".boxs"), text.replace("+", " "), text.replace("+", "%2B")):
        assert parse_unbox_link(older) == link


@given(st.binary(max_size=9_000))
def test_the_beginning_and_the_size_are_known_without_the_rest(plain: bytes) -> None:
    boxed = box_blob(plain, bytes(32))
    assert unbox_beginning(boxed[:FIRST_BOX_BYTES], bytes(32)) == plain[:BODY_BYTES_MAX]
    assert plain_size(len(boxed)) == len(plain)
    assert unbox_beginning(boxed, b"x" * 32) is None


@given(st.binary(max_size=200), st.integers(0, 10**9))
def test_no_bytes_raise(data: bytes, size: int) -> None:
    assert unbox_beginning(data, bytes(32)) is None
    assert 0 <= plain_size(size) <= size
