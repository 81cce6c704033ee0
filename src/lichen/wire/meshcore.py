"""The dialogue with MeshCore's KISS firmware, after its ``docs/kiss_modem_protocol.md``.

The board saves no settings, and can restart unnoticed while its port stays open. So it is asked for
them before each frame, and regularly in between:

    asking ── first answer, or other settings ──► tuning ──► measuring ──► asking
    asking ── our settings ──► idle, or sending if a frame waits ── done ──► idle

Until a modem has answered as MeshCore does, it gets only that question: an RNode would take the
settings for a command to switch off. The firmware repeats even settings that its chip has refused,
so ``measuring`` compares the chip's airtime with ours. A refused frequency cannot be noticed.

The board holds one frame. It answers a second with "busy", or before May 2026 not at all, and also
says "busy" when its replies pile up. Only the caller repeats a frame, since that takes airtime.
"""

import struct
from typing import Literal

from lichen.wire import kiss
from lichen.wire.lora import Lora

# What the usual chips take. Given another frequency, they stay on the last one.
FREQUENCY_MHZ_MIN = 150
FREQUENCY_MHZ_MAX = 960
REPLY_S_MAX = 2.0
"""The wait for a reply, after which the request or the reply counts as lost."""
ATTEMPTS_MAX = 4
"""So many attempts fail before that is a fault. Opening the port restarts some boards."""
CHECK_S = 5.0
"""The pause between questions to an idle board, which hears no neighbour after a restart."""
# The wait for "done": seconds, and longest packets of others that the board may let go first.
DONE_S_MAX = 10.0
DONE_PACKETS_MAX = 6
# The chip's airtime as a share of ours. Versions differ in their preambles.
AIRTIME_RATIO_MIN = 0.7
AIRTIME_RATIO_MAX = 1.05

_SET_RADIO = b"\x09"
_GET_RADIO = b"\x0b"
_GET_AIRTIME = b"\x0f"
_RADIO = b"\x8b"
_AIRTIME = b"\x8f"
_ERROR = b"\xf1"
_DONE = b"\xf8"
_BUSY = b"\x07"
_SUCCESS = b"\x01"
_PACKET_BYTES_MAX = 255
_DELAY_10_MS = b"\x01"  # by default it waits 500 ms after it finds the channel free, and collides

Outcome = Literal["sent", "refused", "lost"]
"""What became of a frame. One that counts as refused or lost may still have been on air."""
Fault = Literal["silent", "settings", "transmitter"]
_State = Literal["asking", "tuning", "measuring", "idle", "sending"]


class Board:
    """One connection with a board. Methods return the bytes to write; ``wake`` comes first."""

    def __init__(self, frequency_hz: int, lora: Lora) -> None:
        self.is_ready = False
        self.fault: Fault | None = None
        """What is wrong with the board; None if no fault is known.

        With ``transmitter`` the board stays ready, because only a frame can show that it works.
        """
        self.outcome: Outcome | None = None
        """What became of the last frame; None until it has ended."""
        self.wake_at = 0.0
        self._settings = struct.pack(
            "<IIBB", frequency_hz, lora.bandwidth_hz, lora.spreading_factor, lora.coding_rate
        )
        self._packet_s_max = lora.meshcore_s(_PACKET_BYTES_MAX)
        self._state: _State = "idle"
        self._frame = b""
        self._attempts = 0
        self._is_tuned = self._is_refused = self._has_lost = False

    def send(self, frame: bytes, now: float) -> bytes:
        """Take a frame. The board must be ready, and the last frame must have ended."""
        self._frame = frame
        self.outcome = None
        self._is_refused = False
        return self._ask(now) if self._state == "idle" else b""

    def wake(self, now: float) -> bytes:
        """Ask for the settings if ``wake_at`` has come."""
        if now < self.wake_at:
            return b""
        if self._state == "sending":
            self._end("lost", now)
        elif self._state != "idle":
            self._count_failure("silent", now)
        return self._ask(now)

    def receive(self, reply: bytes, now: float) -> bytes:
        """Handle the content of a hardware frame, and ignore one that is not expected."""
        code = reply[:1]
        body = reply[1:]
        has_settings = code == _RADIO and len(body) == len(self._settings)
        match self._state:
            case "asking" if has_settings:
                is_right = self._is_tuned and body == self._settings
                return self._proceed(now) if is_right else self._tune(now)
            case "tuning" if has_settings and body == self._settings:
                return self._request("measuring", _GET_AIRTIME + bytes([_PACKET_BYTES_MAX]), now)
            case "tuning" if has_settings:
                self._count_failure("settings", now)
            case "measuring" if code == _AIRTIME:
                ratio = int.from_bytes(body[:4], "little") / 1000 / self._packet_s_max
                self._is_tuned = AIRTIME_RATIO_MIN <= ratio <= AIRTIME_RATIO_MAX
                if self._is_tuned:
                    return self._ask(now)
                self._count_failure("settings", now)
            case "sending" if reply == _ERROR + _BUSY:
                self._is_refused = True
            case "sending" if code == _DONE and self._is_refused:
                self._end("refused", now)
            case "sending" if code == _DONE:
                self._end("sent" if body == _SUCCESS else "lost", now)
        return b""

    def _ask(self, now: float) -> bytes:
        return self._request("asking", _GET_RADIO, now)

    def _request(self, state: _State, request: bytes, now: float) -> bytes:
        self._state = state
        self.wake_at = now + REPLY_S_MAX
        return kiss.encode_frame(request, kiss.HARDWARE)

    def _tune(self, now: float) -> bytes:
        self._is_tuned = self._has_lost = False
        return (
            kiss.encode_frame(_DELAY_10_MS, kiss.TX_DELAY)
            + kiss.encode_frame(_SET_RADIO + self._settings, kiss.HARDWARE)
            + self._request("tuning", _GET_RADIO, now)
        )

    def _proceed(self, now: float) -> bytes:
        """Pass on the frame that waits, now that the board has confirmed the settings."""
        self.is_ready = True
        self._attempts = 0
        if self.fault != "transmitter" or not self._has_lost:
            self.fault = None
        if not self._frame:
            self._state = "idle"
            self.wake_at = now + CHECK_S
            return b""
        self._state = "sending"
        self.wake_at = now + DONE_S_MAX + DONE_PACKETS_MAX * self._packet_s_max
        return kiss.encode_frame(self._frame)

    def _count_failure(self, fault: Fault, now: float) -> None:
        """Count an attempt; after too many, report the fault and give up the frame that waits."""
        self._state = "idle"
        self.wake_at = now + REPLY_S_MAX
        self._attempts += 1
        if self._attempts >= ATTEMPTS_MAX:
            self.is_ready = False
            self.fault = fault
            if self._frame:
                self._frame = b""
                self.outcome = "lost"

    def _end(self, outcome: Outcome, now: float) -> None:
        """End a frame. The second in a row that is lost is a fault."""
        self._state = "idle"
        self.wake_at = now + CHECK_S
        self._frame = b""
        self.outcome = outcome
        self.fault = "transmitter" if outcome == "lost" and self._has_lost else None
        self._has_lost = outcome == "lost"
