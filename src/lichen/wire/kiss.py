"""KISS, the framing between a computer and a radio modem, and the AX.25 header for call signs.

A frame stands between two FEND bytes, within which FEND and FESC are escaped. Its first byte names
the modem's port and a command; only the first port is used. KISS has no checksum, so a frame
that was cut off is passed on as far as it came.

The header is that of an AX.25 UI frame to ``LICHEN``, which any packet radio monitor shows.
"""

import re

FRAME_BYTES_MAX = 1024
"""The longest frame that is read. The modems' own limits are lower, and ours are much shorter."""
HEADER_BYTES = 16
"""What a call sign adds to a frame: two addresses, control and protocol."""
# Commands. What a hardware frame means differs from modem to modem.
DATA = b"\x00"
TX_DELAY = b"\x01"
HARDWARE = b"\x06"

_FEND = b"\xc0"
_FESC = b"\xdb"
_ESCAPED_FEND = b"\xdb\xdc"
_ESCAPED_FESC = b"\xdb\xdd"
_ESCAPED_BYTES_MAX = len(DATA) + 2 * FRAME_BYTES_MAX
_DESTINATION = b"LICHEN"
_UI_WITHOUT_LAYER_3 = b"\x03\xf0"
_ADDRESS_BYTES = 7
_ADDRESSES_MAX = 10  # destination, source and eight digipeaters
_match_call = re.compile(r"([A-Z0-9]{1,6})(?:-(0?[0-9]|1[0-5]))?").fullmatch


def encode_frame(frame: bytes, command: bytes = DATA) -> bytes:
    """Return the bytes that make a modem transmit a frame, or that give it another command."""
    escaped = frame.replace(_FESC, _ESCAPED_FESC).replace(_FEND, _ESCAPED_FEND)
    return _FEND + command + escaped + _FEND


class KissReader:
    """Finds the data and hardware frames in the bytes from a modem, and drops everything else."""

    __slots__ = ("_begun",)

    def __init__(self) -> None:
        self._begun: bytes | None = None  # None until the next FEND

    def receive_data(self, data: bytes) -> list[bytes]:
        """Return the data frames that these bytes complete."""
        return [frame for command, frame in self.receive_frames(data) if command == DATA]

    def receive_frames(self, data: bytes) -> list[tuple[bytes, bytes]]:
        """Return the command and the content of each frame that these bytes complete."""
        if self._begun is None:
            _, delimiter, data = data.partition(_FEND)
            if not delimiter:
                return []
        *pieces, rest = ((self._begun or b"") + data).split(_FEND)
        self._begun = rest if len(rest) <= _ESCAPED_BYTES_MAX else None
        frames = (
            (piece[:1], _unescape(piece[1:])) for piece in pieces if piece[:1] in {DATA, HARDWARE}
        )
        return [(command, frame) for command, frame in frames if 0 < len(frame) <= FRAME_BYTES_MAX]


def _unescape(piece: bytes) -> bytes:
    """Return the bytes of a frame, or empty bytes if an escape is invalid."""
    if piece.count(_FESC) != piece.count(_ESCAPED_FEND) + piece.count(_ESCAPED_FESC):
        return b""
    return piece.replace(_ESCAPED_FEND, _FEND).replace(_ESCAPED_FESC, _FESC)


def parse_call(text: str) -> str:
    """Return a call sign in its normal form, such as ``N0CALL-7``, or raise ValueError."""
    match = _match_call(text.strip().upper()) if text.isascii() else None
    if match is None:
        raise ValueError("a call sign has up to six letters and digits, and optionally -1 to -15")
    ssid = int(match[2] or 0)
    return f"{match[1]}-{ssid}" if ssid else match[1]


def encode_header(call: str) -> bytes:
    """Return the header for a call sign in normal form, or nothing for an empty one."""
    if not call:
        return b""
    name, _, ssid = call.partition("-")
    # Beside the SSID, 0xE0 marks a command, and 0x61 the last address.
    source = _shift(name.encode()) + bytes([0x61 | int(ssid or 0) << 1])
    return _shift(_DESTINATION) + b"\xe0" + source + _UI_WITHOUT_LAYER_3


def split_header(frame: bytes) -> tuple[bytes, str]:
    """Return a frame without its header, and the call sign; all of it and "" if it has none."""
    if not frame.startswith(_shift(_DESTINATION)):
        return frame, ""
    addresses = frame[: _ADDRESSES_MAX * _ADDRESS_BYTES]
    end = next((position for position, byte in enumerate(addresses, start=1) if byte & 1), 0)
    has_source = end >= 2 * _ADDRESS_BYTES and end % _ADDRESS_BYTES == 0
    if not has_source or not frame.startswith(_UI_WITHOUT_LAYER_3, end):
        return frame, ""
    *name, ssid = (byte >> 1 for byte in frame[_ADDRESS_BYTES : 2 * _ADDRESS_BYTES])
    try:
        call = parse_call(f"{bytes(name).decode().rstrip()}-{ssid & 15}")
    except ValueError:
        return frame, ""
    return frame[end + len(_UI_WITHOUT_LAYER_3) :], call


def _shift(name: bytes) -> bytes:
    return bytes(letter << 1 for letter in name.ljust(_ADDRESS_BYTES - 1))
