"""The airtime of LoRa boards and of other modems, and when it counts."""

from itertools import product, starmap

import pytest

from lichen.gossip.radio.budget import Budget, airtime_of
from lichen.gossip.radio.interface import Channel
from lichen.wire.lora import BANDWIDTHS_HZ, CODING_RATES, SPREADING_FACTORS, Lora

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    ("factor", "size", "seconds"),
    [(11, 205, 4.26), (12, 205, 7.87), (12, 15, 1.65), (7, 205, 0.35)],
)
def test_lora_is_counted_by_its_formula(factor: int, size: int, seconds: float) -> None:
    channel = Channel(1, 1, header_bytes=10, lora=Lora(factor, 125_000, 5))
    assert round(airtime_of(bytes(size - 10), channel), 2) == seconds


def test_a_bit_rate_alone_never_counts_less_than_lora_takes() -> None:
    for lora in starmap(Lora, product(SPREADING_FACTORS, BANDWIDTHS_HZ, CODING_RATES)):
        rounded = {round(float(f"{lora.bitrate:.{digits}g}")) for digits in (1, 2, 5)}
        for bitrate, size in product(rounded, (15, 205)):
            assert airtime_of(bytes(size), Channel(bitrate, 1, keying_s=0)) >= lora.airtime_s(size)


def test_dire_wolf_at_1200_is_counted_by_its_bits() -> None:
    for size in range(15, 222):
        assert airtime_of(bytes(size), Channel(1200, 1)) == 0.45 + (8 * size + 40) / 1200


def test_a_frame_that_the_modem_held_counts_from_its_end() -> None:
    budget = Budget(1, [(0, 3)])
    budget.spend(8, 10)
    budget.postpone(8, 200)
    assert [budget.used(now) for now in (200, 3799, 4000)] == [11, 8, 0]
