"""Envelopes and the keys of their recipients, against envelope-js and ssb-private-group-keys."""

from binascii import a2b_base64, b2a_base64
from collections.abc import Callable
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from lichen.feed.boxes.curves import curve_keys
from lichen.feed.boxes.envelope import SLOTS_MAX, box2, cloak, unbox2
from lichen.feed.boxes.hidden import BoxError
from lichen.feed.boxes.recipients import (
    DIRECT_SCHEME,
    GROUP_SCHEME,
    Recipient,
    direct_recipients,
)
from lichen.feed.identity import generate_identity
from lichen.feed.message import MsgId
from lichen.feed.refs import feed_id_from_bytes, msg_id_from_bytes

Vectors = Callable[[str], list[dict[str, Any]]]

ME, YOU = (generate_identity(bytes([number]) * 32) for number in (1, 2))
BEFORE = msg_id_from_bytes(b"m" * 32)
HIDDEN = b'{"type":"post","text":"nobody else reads this"}'
GROUP = Recipient(b"g" * 32, GROUP_SCHEME)
KEYS = [Recipient(bytes([number]) * 32, DIRECT_SCHEME) for number in range(SLOTS_MAX)]


def recipient_of(case: dict[str, str]) -> Recipient:
    return Recipient(a2b_base64(case["key"]), case["scheme"])


def test_envelopes_are_those_of_envelope_js(vectors: Vectors) -> None:
    for case in vectors("envelope/envelopes.json"):
        feed_position = case["author"], case["previous"]
        recipients = [recipient_of(recipient_case) for recipient_case in case["recipients"]]
        plain = case["plain"].encode()
        data = a2b_base64(case["data"])
        message_key = a2b_base64(case["message_key"])
        assert box2(plain, *feed_position, recipients, message_key=message_key) == data
        for recipient in recipients:
            opened = unbox2(data, *feed_position, [KEYS[0], recipient])
            assert opened is not None
            assert opened.plain == plain
            assert opened.read_key == a2b_base64(case["read_key"])
            assert opened.recipient == recipient
        assert cloak(case["message"], opened.read_key) == a2b_base64(case["cloaked"])


def test_direct_keys_are_those_of_javascript_peers_whatever_they_sort(vectors: Vectors) -> None:
    sorts = set()
    for case in vectors("envelope/direct-keys.json"):
        first, second = (
            generate_identity(a2b_base64(case[name])) for name in ("seed", "other_seed")
        )
        keys = direct_recipients(curve_keys(first), second.id)
        assert keys == direct_recipients(curve_keys(second), first.id)
        assert keys[0] == Recipient(a2b_base64(case["key"]), DIRECT_SCHEME)
        # Peers that sort by bytes write with the second key.
        assert len(keys) == (1 if case["sorts_as_bytes"] else 2)
        sorts.add(case["sorts_as_bytes"])
    assert sorts == {True, False}


@given(
    plain=st.binary(min_size=1, max_size=200),
    numbers=st.lists(st.integers(0, SLOTS_MAX - 1), min_size=1, max_size=SLOTS_MAX, unique=True),
    with_group=st.booleans(),
    previous=st.none() | st.just(BEFORE),
    message_key=st.binary(min_size=32, max_size=32).filter(any),
)
def test_what_is_boxed_opens_for_every_recipient_and_nobody_else(
    plain: bytes, numbers: list[int], with_group: bool, previous: MsgId | None, message_key: bytes
) -> None:
    recipients = ([GROUP] if with_group else []) + [KEYS[number] for number in numbers]
    recipients = recipients[:SLOTS_MAX]
    data = box2(plain, ME.id, previous, recipients, message_key=message_key)
    for key in [GROUP, *KEYS]:
        opened = unbox2(data, ME.id, previous, [key])
        assert (opened is not None) == (key in recipients)
        assert opened is None or (opened.plain, opened.recipient) == (plain, key)


@given(st.integers(0), st.integers(1, 255))
def test_any_change_is_noticed(place: int, change: int) -> None:
    data = bytearray(box2(HIDDEN, ME.id, None, [KEYS[1], KEYS[2]], message_key=b"m" * 32))
    place %= len(data)
    data[place] ^= change
    opened = unbox2(bytes(data), ME.id, None, [KEYS[1]])
    # The slot of somebody else is theirs alone.
    assert opened is None or 64 <= place < 96


def test_an_envelope_opens_at_its_place_alone() -> None:
    data = box2(HIDDEN, ME.id, BEFORE, [GROUP], message_key=b"m" * 32)
    assert unbox2(data, ME.id, BEFORE, [GROUP]) is not None
    assert unbox2(data, YOU.id, BEFORE, [GROUP]) is None
    assert unbox2(data, ME.id, None, [GROUP]) is None


def test_an_envelope_that_was_cut_or_has_grown_does_not_open() -> None:
    data = box2(HIDDEN, ME.id, None, [KEYS[1]], message_key=b"m" * 32)
    for wrong in [data[:size] for size in range(len(data))] + [data + b"\0"]:
        assert unbox2(wrong, ME.id, None, [KEYS[1]]) is None


def test_a_group_is_looked_for_in_the_first_slot_alone() -> None:
    data = box2(HIDDEN, ME.id, None, [GROUP, KEYS[1]], message_key=b"m" * 32)
    swapped = data[:32] + data[64:96] + data[32:64] + data[96:]
    assert unbox2(data, ME.id, None, [GROUP]) is not None
    assert unbox2(swapped, ME.id, None, [GROUP]) is None
    assert unbox2(swapped, ME.id, None, [KEYS[1]]) is not None


@pytest.mark.parametrize(
    ("plain", "recipients", "message_key", "words"),
    [
        (b"", [GROUP], b"m" * 32, "cannot be empty"),
        (HIDDEN, [], b"m" * 32, "1 to 16"),
        (HIDDEN, [*KEYS, GROUP], b"m" * 32, "1 to 16"),
        (HIDDEN, [GROUP, GROUP], b"m" * 32, "one group"),
        (HIDDEN, [KEYS[0], GROUP], b"m" * 32, "one group"),
        (HIDDEN, [GROUP], bytes(32), "random"),
        (HIDDEN, [GROUP], b"m" * 31, "32 bytes, not 31"),
    ],
)
def test_envelopes_that_cannot_be_made_are_refused_with_a_message(
    plain: bytes, recipients: list[Recipient], message_key: bytes, words: str
) -> None:
    with pytest.raises(BoxError, match=words) as caught:
        box2(plain, ME.id, None, recipients, message_key=message_key)
    assert "nobody else" not in str(caught.value)


def test_one_shares_a_key_with_oneself_that_follows_from_the_identity() -> None:
    keys = curve_keys(ME)
    (own_key,) = direct_recipients(keys, ME.id)
    assert (own_key,) == direct_recipients(curve_keys(generate_identity(bytes([1]) * 32)), ME.id)
    assert own_key not in direct_recipients(keys, YOU.id)
    assert own_key not in direct_recipients(curve_keys(YOU), ME.id)


def test_nobody_shares_a_key_with_an_id_that_is_none() -> None:
    keys = curve_keys(ME)
    assert direct_recipients(keys, feed_id_from_bytes(bytes(32))) == ()


def test_nothing_secret_is_shown() -> None:
    data = box2(HIDDEN, ME.id, None, [GROUP], message_key=b"m" * 32)
    opened = unbox2(data, ME.id, None, [GROUP])
    assert repr(opened) == "Unboxed2(...)"
    assert repr(GROUP) == "Recipient(...)"
    assert b2a_base64(GROUP.key).decode() not in f"{[GROUP, opened]}"
