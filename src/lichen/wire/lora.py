"""How long a LoRa board transmits for a frame, by Semtech's formula for the SX126x chips.

A packet has an explicit header and a checksum. The rest depends on the firmware, and the longer of
two is counted. RNode adds one byte, and a preamble of at least 18 symbols and 24 ms. MeshCore's
preamble has 32 symbols up to spreading factor 8, and 16 above.
"""

import math
from functools import lru_cache
from itertools import product, starmap

import msgspec

SPREADING_FACTORS = range(5, 13)
BANDWIDTHS_HZ = (7_800, 10_400, 15_600, 20_800, 31_250, 41_700, 62_500, 125_000, 250_000, 500_000)
CODING_RATES = range(5, 9)
ROUNDING_MAX = 1.12
"""A typed bit rate may be so much above the true one, as 600 is above 537."""

_SLOW_SYMBOL_S = 0.016  # from this length, a symbol carries two bits less
_HEADER_AND_CHECKSUM_BITS = 20 + 16


class Lora(msgspec.Struct, frozen=True):
    """The settings that decide LoRa's speed."""

    spreading_factor: int
    bandwidth_hz: int
    coding_rate: int
    """5 for 4/5, up to 8 for 4/8."""

    @property
    def symbol_s(self) -> float:
        """The length of a symbol. The chips divide 500 kHz, so "41.7 kHz" is a twelfth of it."""
        return (1 << self.spreading_factor) * round(500_000 / self.bandwidth_hz) / 500_000

    @property
    def bitrate(self) -> float:
        """The nominal bit/s, without preamble and header."""
        return self.spreading_factor * 4 / self.coding_rate / self.symbol_s

    def airtime_s(self, frame_bytes: int) -> float:
        """Return how long a frame is on air."""
        rnode_preamble = max(18, math.ceil(0.024 / self.symbol_s))
        return max(self.packet_s(frame_bytes + 1, rnode_preamble), self.meshcore_s(frame_bytes))

    def meshcore_s(self, frame_bytes: int) -> float:
        """Return how long a frame is on air with MeshCore's firmware."""
        return self.packet_s(frame_bytes, 32 if self.spreading_factor <= 8 else 16)

    def packet_s(self, payload_bytes: int, preamble_symbols: int) -> float:
        """Return how long the chip transmits for a payload."""
        factor = self.spreading_factor
        # The first block has 8 symbols at every coding rate.
        sync_symbols, first_bits = (6.25, 4 * factor) if factor < 7 else (4.25, 4 * (factor - 2))
        block_bits = 4 * (factor - 2 if self.symbol_s >= _SLOW_SYMBOL_S else factor)
        bits = 8 * payload_bytes + _HEADER_AND_CHECKSUM_BITS
        blocks = math.ceil((bits - first_bits) / block_bits)
        return (preamble_symbols + sync_symbols + 8 + blocks * self.coding_rate) * self.symbol_s


@lru_cache(maxsize=2048)
def longest_airtime_s(bitrate: int, frame_bytes: int) -> float:
    """Return the most that a frame takes with any settings that a rounded bit rate can mean."""
    return max((lora.airtime_s(frame_bytes) for lora in _settings_for(bitrate)), default=0.0)


@lru_cache(maxsize=16)
def _settings_for(bitrate: int) -> tuple[Lora, ...]:
    return tuple(
        lora
        for lora in starmap(Lora, product(SPREADING_FACTORS, BANDWIDTHS_HZ, CODING_RATES))
        if bitrate <= ROUNDING_MAX * lora.bitrate or bitrate == float(f"{lora.bitrate:.1g}")
    )
