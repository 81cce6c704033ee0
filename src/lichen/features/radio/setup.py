"""Reads the settings of a modem as people type them, and checks them."""

import math
import re

from lichen.features.radio.api import BAUD, KEYING_MS, AddRadio, Setup
from lichen.features.radio.modem import parse_device
from lichen.gossip.radio.budget import HOUR_S, airtime_max
from lichen.gossip.radio.interface import Channel
from lichen.node.errors import ApiError
from lichen.wire.kiss import HEADER_BYTES, parse_call
from lichen.words import N_

_UNIT = re.compile(r"\s|%$|ms$|bits?/s$|bps$|baud$|bd$")
_THOUSANDS = re.compile(r"[1-9][0-9]{0,2}(\.[0-9]{3})+")


def parse_setup(request: AddRadio) -> Setup:
    """Return settings in normal form. Raises ApiError."""
    duty = str(request.duty).strip()
    call = request.call_sign.strip()
    baud = str(request.baud).strip() or str(BAUD)
    keying_ms = str(request.keying_ms).strip() or str(KEYING_MS)
    if request.listen_only == bool(duty):
        raise ApiError(
            "usage",
            N_("Choose either a share of airtime or listening only."),
            N_("The law limits the share on many frequencies. Look up yours."),
        )
    try:
        call = call and parse_call(call)
    except ValueError:
        words = N_("{call} is not a call sign such as DL1ABC or DL1ABC-7.", call=call)
        raise ApiError("usage", words) from None
    setup = Setup(
        device=parse_device(request.device.strip()),
        bitrate=round(_number(str(request.bitrate).strip(), N_("Speed on air"), 10, 10**7)),
        duty=_number(duty or "0", N_("Share of airtime"), 0, 100),
        call=call,
        baud=round(_number(baud, N_("Speed of the serial port"), 50, 10**7)),
        keying_ms=round(_number(keying_ms, N_("Keying time"), 0, 10_000)),
    )
    least = math.ceil(airtime_max(channel_of(setup)) / HOUR_S * 10_000) / 100
    if 0 < setup.duty < least:
        words = N_("One transmission needs at least {least} % of the airtime.", least=least)
        raise ApiError("usage", words)
    return setup


def channel_of(setup: Setup) -> Channel:
    """Return a modem's settings as the core takes them."""
    header_bytes = HEADER_BYTES if setup.call else 0
    return Channel(setup.bitrate, setup.duty, setup.keying_ms / 1000, header_bytes)


def _number(typed: str, name: str, least: int, most: int) -> float:
    """Read ``1,200 bit/s``, ``450ms`` or ``0,1 %``."""
    text = _UNIT.sub("", typed.lower()).replace(",", ".")
    if most >= 1000 and _THOUSANDS.fullmatch(text):
        text = text.replace(".", "")
    if re.fullmatch(r"[0-9]*\.?[0-9]+", text) and least <= float(text) <= most:
        return float(text)
    words = N_("{name}: enter a number from {least} to {most}.", name=name, least=least, most=most)
    raise ApiError("usage", words)
