"""Reads the settings of a modem as people type them, and checks them."""

import math
import re
from collections.abc import Mapping

from lichen.features.radio.modem import parse_device
from lichen.features.radio.status import BAUD, KEYING_MS, Setup
from lichen.feed.canonical import JsonValue
from lichen.gossip.radio.budget import HOUR_S, airtime_max
from lichen.gossip.radio.interface import Channel
from lichen.node.errors import ApiError
from lichen.wire.kiss import HEADER_BYTES, parse_call
from lichen.words import N_

_UNIT = re.compile(r"\s|%$|ms$|bits?/s$|bps$|baud$|bd$")
_THOUSANDS = re.compile(r"[1-9][0-9]{0,2}(\.[0-9]{3})+")


def parse_setup(options: Mapping[str, JsonValue]) -> Setup:
    """Return settings in normal form. Raises ApiError."""
    typed = {name: "" if value is None else str(value).strip() for name, value in options.items()}
    duty, call = typed.get("duty", ""), typed.get("call", "")
    if (options.get("listenOnly") is True) == bool(duty):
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
        parse_device(typed.get("device", "")),
        round(_number(typed.get("bitrate", ""), N_("Speed on air"), 10, 10**7)),
        _number(duty or "0", N_("Share of airtime"), 0, 100),
        call,
        round(_number(typed.get("baud") or str(BAUD), N_("Speed of the serial port"), 50, 10**7)),
        round(_number(typed.get("keyingMs") or str(KEYING_MS), N_("Keying time"), 0, 10_000)),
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
