"""Private-box: vectors from private-box and ssb-keys, and properties."""

from collections.abc import Callable
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from lichen.feed.boxes import private_box
from lichen.feed.boxes.curves import CurveKeys, curve_keys
from lichen.feed.boxes.hidden import BoxError
from lichen.feed.boxes.private_box import (
    RECIPIENTS_MAX,
    SLOTS_TRIED,
    box1,
    unbox1,
    unbox1_all,
    unbox1_with,
)
from lichen.feed.boxes.texts import BoxKind, parse_boxed
from lichen.feed.identity import generate_identity
from lichen.feed.refs import feed_id_from_bytes

Vectors = Callable[[str], list[dict[str, Any]]]

PEOPLE = [curve_keys(generate_identity(bytes([number]) * 32)) for number in range(10)]
CHANCE = {"nonce": b"n" * 24, "one_time_secret": b"o" * 32, "body_key": b"b" * 32}
HIDDEN = b'{"type":"post","text":"nobody else reads this"}'


def keys_of(seed: str) -> CurveKeys:
    return curve_keys(generate_identity(bytes.fromhex(seed)))


def box_of(text: str) -> bytes:
    boxed = parse_boxed(f'"{text}"'.encode())
    assert boxed is not None
    assert boxed.kind is BoxKind.BOX1
    return boxed.data


def test_boxes_of_javascript_peers_open_for_their_recipients_alone(vectors: Vectors) -> None:
    for case in vectors("private-box/box1.json"):
        data = box_of(case["boxed"])
        for recipient in case["recipients"]:
            opened = unbox1(data, keys_of(recipient["seed_hex"]))
            assert opened is not None
            assert opened.plain.decode() == case["content_json"]
            assert opened.key.hex() == case["length_and_key_hex"]
            assert unbox1_with(data, opened.key) == opened.plain
        assert unbox1(data, keys_of(case["stranger_seed_hex"])) is None


def test_changed_boxes_open_where_they_do_in_javascript(vectors: Vectors) -> None:
    for case in vectors("private-box/box1-tampered.json"):
        opened = unbox1(box_of(case["boxed"]), keys_of(case["reader_seed_hex"]))
        assert (opened is not None) == case["opens"]


@given(
    plain=st.binary(max_size=300),
    numbers=st.sets(st.integers(0, 9), min_size=1, max_size=RECIPIENTS_MAX),
    nonce=st.binary(min_size=24, max_size=24),
    body_key=st.binary(min_size=32, max_size=32),
)
def test_what_is_boxed_opens_for_every_recipient_and_nobody_else(
    plain: bytes, numbers: set[int], nonce: bytes, body_key: bytes
) -> None:
    feeds = [PEOPLE[number].feed for number in numbers]
    data = box1(plain, feeds, nonce=nonce, one_time_secret=b"o" * 32, body_key=body_key)
    assert len(data) == 56 + 49 * len(feeds) + 16 + len(plain)
    for number, keys in enumerate(PEOPLE):
        opened = unbox1(data, keys)
        if number in numbers:
            assert opened is not None
            assert opened.plain == plain
        else:
            assert opened is None


@given(st.integers(0), st.integers(1, 255))
def test_any_change_is_noticed(place: int, change: int) -> None:
    data = bytearray(box1(HIDDEN, [PEOPLE[1].feed], **CHANCE))
    data[place % len(data)] ^= change
    opened = unbox1(bytes(data), PEOPLE[1])
    # The one-time key has a bit that no implementation of Curve25519 looks at.
    assert opened is None or (place % len(data), change) == (55, 128)


def test_a_box_that_was_cut_or_has_grown_does_not_open() -> None:
    data = box1(HIDDEN, [PEOPLE[1].feed, PEOPLE[2].feed], **CHANCE)
    assert all(unbox1(data[:size], PEOPLE[1]) is None for size in range(len(data)))
    assert unbox1(data + b"\0", PEOPLE[1]) is None


def test_many_boxes_open_as_one_by_one() -> None:
    boxes = [box1(b"%d" % n, [PEOPLE[n % 3].feed], **CHANCE) for n in range(9)] + [b"", bytes(200)]
    opened = unbox1_all(boxes, PEOPLE[1])
    assert [unboxed and unboxed.plain for unboxed in opened] == [
        None, b"1", None, None, b"4", None, None, b"7", None, None, None,
    ]  # fmt: skip


def test_eight_slots_are_tried_as_other_peers_do(monkeypatch: pytest.MonkeyPatch) -> None:
    # Programs that allow more recipients than we write such boxes.
    monkeypatch.setattr(private_box, "RECIPIENTS_MAX", 10)
    data = box1(HIDDEN, [keys.feed for keys in PEOPLE], **CHANCE)
    opened = [unbox1(data, keys) is not None for keys in PEOPLE]
    assert opened == [True] * SLOTS_TRIED + [False] * 2


def test_a_weak_one_time_key_opens_nothing() -> None:
    data = box1(HIDDEN, [PEOPLE[1].feed], **CHANCE)
    assert unbox1(data[:24] + bytes(32) + data[56:], PEOPLE[1]) is None


def test_boxes_that_cannot_be_made_are_refused_with_a_message() -> None:
    feeds = [keys.feed for keys in PEOPLE]
    for wrong in ([], feeds[: RECIPIENTS_MAX + 1]):
        with pytest.raises(BoxError, match="1 to 7 people"):
            box1(HIDDEN, wrong, **CHANCE)
    with pytest.raises(BoxError, match="no usable key"):
        box1(HIDDEN, [feed_id_from_bytes(bytes(32))], **CHANCE)
    for name in CHANCE:
        with pytest.raises(BoxError, match=r"has \d+ bytes, not 5"):
            box1(HIDDEN, feeds[:1], **{**CHANCE, name: b"short"})


def test_somebody_named_twice_gets_one_slot() -> None:
    once = box1(HIDDEN, [PEOPLE[1].feed], **CHANCE)
    assert box1(HIDDEN, [PEOPLE[1].feed] * 9, **CHANCE) == once


def test_nothing_secret_is_shown() -> None:
    opened = unbox1(box1(HIDDEN, [PEOPLE[1].feed], **CHANCE), PEOPLE[1])
    assert repr(opened) == str(opened) == f"{opened}" == "Unboxed1(...)"
    assert repr([PEOPLE[1]]) == "[CurveKeys(...)]"
    with pytest.raises(BoxError) as caught:
        box1(HIDDEN, [], **CHANCE)
    assert "nobody else" not in str(caught.value)


def test_curve_keys_are_those_of_ssb_keys(vectors: Vectors) -> None:
    for case in vectors("keys/keys.json"):
        keys = keys_of(case["seed_hex"])
        assert keys.secret.hex() == case["curve25519_sk_hex"]
        assert keys.public.hex() == case["curve25519_pk_hex"]
