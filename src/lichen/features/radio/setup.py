"""Reads the settings of a modem as people type them, and checks them."""

import math
import re

from lichen.features.radio.api import BAUD, KEYING_MS, AddRadio, Setup
from lichen.features.radio.modem import parse_device
from lichen.gossip.radio.budget import HOUR_S, airtime_max
from lichen.gossip.radio.interface import Channel
from lichen.node.errors import ApiError
from lichen.wire.kiss import HEADER_BYTES, parse_call
from lichen.wire.lora import BANDWIDTHS_HZ, CODING_RATES, SPREADING_FACTORS, Lora
from lichen.wire.meshcore import FREQUENCY_MHZ_MAX, FREQUENCY_MHZ_MIN
from lichen.words import N_, Phrase

_UNIT = re.compile(r"\s|%$|ms$|bits?/s$|bps$|baud$|bd$")
_THOUSANDS = re.compile(r"[1-9][0-9]{0,2}(\.[0-9]{3})+")
_LORA_NEEDS = N_("A LoRa board needs spreading factor, bandwidth and coding rate.")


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
    lora = _parse_lora(request)
    setup = Setup(
        device=parse_device(request.device.strip()),
        bitrate=round(lora.bitrate if lora else _parse_bitrate(request)),
        duty=_number(duty or "0", N_("Share of airtime"), 0, 100),
        call=call,
        baud=round(_number(baud, N_("Speed of the serial port"), 50, 10**7)),
        keying_ms=round(_number(keying_ms, N_("Keying time"), 0, 10_000)),
        spreading_factor=lora.spreading_factor if lora else 0,
        bandwidth_khz=lora.bandwidth_hz / 1000 if lora else 0,
        coding_rate=lora.coding_rate if lora else 0,
        meshcore=request.meshcore,
        frequency_mhz=_parse_frequency(request),
    )
    if fault := check_share(setup):
        raise ApiError("usage", fault)
    return setup


def check_share(setup: Setup) -> Phrase | None:
    """Return what to say if the share of airtime is too small for a frame."""
    least = math.ceil(airtime_max(channel_of(setup)) / HOUR_S * 10_000) / 100
    if 0 < setup.duty < least:
        return N_("One transmission needs at least {least} % of the airtime.", least=least)
    return None


def channel_of(setup: Setup) -> Channel:
    """Return a modem's settings as the core takes them."""
    return Channel(
        bitrate=setup.bitrate,
        duty_percent=setup.duty,
        keying_s=setup.keying_ms / 1000,
        header_bytes=HEADER_BYTES if setup.call else 0,
        lora=lora_of(setup) if setup.spreading_factor else None,
        reports_end=setup.meshcore,
    )


def lora_of(setup: Setup) -> Lora:
    """Return the settings of a modem that has a spreading factor."""
    return Lora(setup.spreading_factor, round(setup.bandwidth_khz * 1000), setup.coding_rate)


def _parse_bitrate(request: AddRadio) -> float:
    if typed := str(request.bitrate).strip():
        return _number(typed, N_("Speed on air"), 10, 10**7)
    words = N_("Speed on air: enter a bit rate, or the settings of a LoRa board.")
    raise ApiError("usage", words, _LORA_NEEDS)


def _parse_lora(request: AddRadio) -> Lora | None:
    """Read ``SF9``, ``62,5 kHz`` and ``4/5``."""
    typed = request.spreading_factor, request.bandwidth_khz, request.coding_rate
    factor, width, rate = map(_compact, typed)
    if not (factor or width or rate or request.meshcore):
        return None
    if not (factor and width and rate):
        raise ApiError("usage", _LORA_NEEDS)
    factors = {str(each): each for each in SPREADING_FACTORS}
    widths = {f"{each / 1000:g}": each for each in BANDWIDTHS_HZ}
    rates = {f"4/{each}": each for each in CODING_RATES}
    khz = _scaled(width.removeprefix("bw"))
    near = (each for each in widths if math.isclose(float(each), khz, rel_tol=0.01))
    return Lora(
        _choose(factor.removeprefix("sf"), N_("Spreading factor"), factors),
        _choose(next(near, ""), N_("Bandwidth in kHz"), widths),
        _choose(re.sub(r"^(cr)?(4[/:])?", "4/", rate), N_("Coding rate"), rates),
    )


def _parse_frequency(request: AddRadio) -> float:
    typed = _compact(request.frequency_mhz)
    if request.meshcore:
        mhz = f"{_scaled(typed):.6f}"
        return _number(mhz, N_("Frequency in MHz"), FREQUENCY_MHZ_MIN, FREQUENCY_MHZ_MAX)
    if typed:
        raise ApiError(
            "usage",
            N_("Lichen sets the frequency only on a MeshCore board."),
            N_("Choose MeshCore, or set the frequency on the modem itself."),
        )
    return 0


def _compact(typed: float | str) -> str:
    """Return a setting in lower case without spaces; nothing for the 0 that results have."""
    text = "".join(str(typed).lower().split())
    return "" if text in {"0", "0.0"} else text


def _scaled(typed: str) -> float:
    """Read Hz, kHz or MHz in the unit that makes the number less than 1000; 0 if it is none."""
    text = re.sub(r"[km]?(hz)?$", "", typed).replace(",", ".")
    if _THOUSANDS.fullmatch(text):
        text = text.replace(".", "")
    number = float(text) if re.fullmatch(r"[0-9]{1,9}(\.[0-9]+)?", text) else 0
    while number >= 1000:
        number /= 1000
    return number


def _choose(typed: str, name: str, choices: dict[str, int]) -> int:
    if typed in choices:
        return choices[typed]
    words = N_("{name}: enter one of {choices}.", name=name, choices=", ".join(choices))
    raise ApiError("usage", words)


def _number(typed: str, name: str, least: int, most: int) -> float:
    """Read ``1,200 bit/s``, ``450ms`` or ``0,1 %``."""
    text = _UNIT.sub("", typed.lower()).replace(",", ".")
    if most >= 1000 and _THOUSANDS.fullmatch(text):
        text = text.replace(".", "")
    if re.fullmatch(r"[0-9]*\.?[0-9]+", text) and least <= float(text) <= most:
        return float(text)
    words = N_("{name}: enter a number from {least} to {most}.", name=name, least=least, most=most)
    raise ApiError("usage", words)
