"""Blob eviction."""

import random

import msgspec
from hypothesis import given
from hypothesis import strategies as st

from lichen.feed.refs import blob_id_from_bytes
from lichen.gossip.exchange.quotas import HeldBlob, choose_evicted
from lichen.gossip.limits import BLOB_AHEAD_S_MAX, BLOB_FRESH_S

NOW_S = 1_000_000.0


def held(number: int, hops: float | None, age_s: float = 1e5, size: int = 10) -> HeldBlob:
    return HeldBlob(blob_id_from_bytes(bytes([number]) * 32), size, NOW_S - age_s, hops)


def test_the_farthest_go_first_and_of_these_the_oldest() -> None:
    blobs = [
        held(1, None, 2e5),
        held(2, None, 1e5),
        held(3, -1),  # of somebody blocked
        held(4, 3),
        held(5, 2),
        held(6, 1, 9e5),
        held(7, None, BLOB_FRESH_S / 2),
    ]
    order = [held_blob.blob for held_blob in (blobs[0], *blobs[1:6], blobs[6])]
    shuffled = random.Random(1).sample(blobs, len(blobs))
    assert choose_evicted(shuffled, 1000, NOW_S) == order
    assert choose_evicted(shuffled, 25, NOW_S) == order[:3]
    assert choose_evicted(shuffled, 0, NOW_S) == []


def test_an_unlinked_blob_goes_last_only_while_its_message_may_be_on_its_way() -> None:
    overdue = msgspec.structs.replace(held(1, None, BLOB_AHEAD_S_MAX + 1), is_linked=False)
    of_stranger = held(2, None, age_s=1)
    of_friend = held(3, 1, age_s=1)
    ahead = msgspec.structs.replace(held(4, None, BLOB_AHEAD_S_MAX - 1), is_linked=False)
    order = [overdue, of_stranger, of_friend, ahead]
    assert choose_evicted(reversed(order), 1000, NOW_S) == [entry.blob for entry in order]


@given(
    st.lists(st.tuples(st.none() | st.integers(-3, 5), st.integers(1, 99)), max_size=20),
    st.integers(0, 2000),
)
def test_no_more_go_than_needed(blobs: list[tuple[int | None, int]], excess: int) -> None:
    these = [held(number, hops, size=size) for number, (hops, size) in enumerate(blobs)]
    sizes = {held_blob.blob: held_blob.size for held_blob in these}
    chosen = choose_evicted(these, excess, NOW_S)
    freed = sum(sizes[blob] for blob in chosen)
    assert freed >= min(excess, sum(sizes.values()))
    assert not chosen or freed - sizes[chosen[-1]] < excess
