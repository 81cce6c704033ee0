"""Reads the settings of a modem as people type them, and checks them.

The command and the web form both end up in ``parse_setup``. Numbers may have units, decimal commas
and separators of thousands.

The settings decide how *airtime*, the time of transmitting, is counted. The law limits it on many
frequencies, so the owner must either give a *share* (``duty``, a percentage of any hour) or choose
to listen only. A LoRa board is described by spreading factor, bandwidth and coding rate, and any
other modem by its bit rate. A *MeshCore* board is a LoRa board that Lichen sets up itself, so it
also needs a frequency. In a ``Setup``, LoRa settings and frequency are 0 where they do not apply.
"""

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
"""A number such as ``1.200`` or ``115.200``, whose dots can separate thousands."""
_LORA_NEEDS = N_("A LoRa board needs spreading factor, bandwidth and coding rate.")


def parse_setup(request: AddRadio) -> Setup:
    """Return settings in normal form. Raises ApiError."""
    duty = str(request.duty).strip()
    call = request.call_sign.strip()
    baud = str(request.baud).strip() or str(BAUD)
    keying_ms = str(request.keying_ms).strip() or str(KEYING_MS)
    # Exactly one of the two must be given. The share has no default, because the law differs by
    # country and frequency.
    if request.listen_only == bool(duty):
        raise ApiError(
            "usage",
            N_("Choose either a share of airtime or listening only."),
            N_("The law limits the share on many frequencies. Look up yours."),
        )
    try:
        call = call and parse_call(call)
    except ValueError:
        message = N_("{call} is not a call sign such as DL1ABC or DL1ABC-7.", call=call)
        raise ApiError("usage", message) from None
    lora = _parse_lora(request)
    setup = Setup(
        device=parse_device(request.device.strip()),
        bitrate=round(lora.bitrate if lora else _parse_bitrate(request)),
        duty=_parse_number(duty or "0", N_("Share of airtime"), 0, 100),
        call=call,
        baud=round(_parse_number(baud, N_("Speed of the serial port"), 50, 10**7)),
        keying_ms=round(_parse_number(keying_ms, N_("Keying time"), 0, 10_000)),
        spreading_factor=lora.spreading_factor if lora else 0,
        bandwidth_khz=lora.bandwidth_hz / 1000 if lora else 0,
        coding_rate=lora.coding_rate if lora else 0,
        meshcore=request.meshcore,
        frequency_mhz=_parse_frequency(request),
    )
    if problem := check_share(setup):
        raise ApiError("usage", problem)
    return setup


def check_share(setup: Setup) -> Phrase | None:
    """Return an error text if the share of airtime is too small for a frame, else None."""
    # Rounded up to two decimals.
    percent_min = math.ceil(airtime_max(channel_of(setup)) / HOUR_S * 10_000) / 100
    if 0 < setup.duty < percent_min:
        return N_("One transmission needs at least {least} % of the airtime.", least=percent_min)
    return None


def channel_of(setup: Setup) -> Channel:
    """Return a modem's settings in the form that a ``Station`` takes."""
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
        return _parse_number(typed, N_("Speed on air"), 10, 10**7)
    message = N_("Speed on air: enter a bit rate, or the settings of a LoRa board.")
    raise ApiError("usage", message, _LORA_NEEDS)


def _parse_lora(request: AddRadio) -> Lora | None:
    """Read ``SF9``, ``62,5 kHz`` and ``4/5``; return None for a modem without LoRa."""
    typed = request.spreading_factor, request.bandwidth_khz, request.coding_rate
    factor, width, rate = map(_compact, typed)
    if not (factor or width or rate or request.meshcore):
        return None
    if not (factor and width and rate):
        raise ApiError("usage", _LORA_NEEDS)
    factors = {str(choice): choice for choice in SPREADING_FACTORS}
    widths = {f"{hz / 1000:g}": hz for hz in BANDWIDTHS_HZ}
    rates = {f"4/{denominator}": denominator for denominator in CODING_RATES}
    khz = _parse_hertz(width.removeprefix("bw"))
    # A bandwidth may be typed rounded.
    near_widths = (label for label in widths if math.isclose(float(label), khz, rel_tol=0.01))
    return Lora(
        _choose(factor.removeprefix("sf"), N_("Spreading factor"), factors),
        _choose(next(near_widths, ""), N_("Bandwidth in kHz"), widths),
        _choose(re.sub(r"^(cr)?(4[/:])?", "4/", rate), N_("Coding rate"), rates),
    )


def _parse_frequency(request: AddRadio) -> float:
    """Return the frequency in MHz of a MeshCore board, or 0 for another modem."""
    typed = _compact(request.frequency_mhz)
    if request.meshcore:
        mhz = f"{_parse_hertz(typed):.6f}"
        return _parse_number(mhz, N_("Frequency in MHz"), FREQUENCY_MHZ_MIN, FREQUENCY_MHZ_MAX)
    if typed:
        raise ApiError(
            "usage",
            N_("Lichen sets the frequency only on a MeshCore board."),
            N_("Choose MeshCore, or set the frequency on the modem itself."),
        )
    return 0


def _compact(typed: float | str) -> str:
    """Return a setting in lower case without spaces, and "" for 0.

    A ``Setup`` has 0 for what does not apply, and can be sent back as a request.
    """
    text = "".join(str(typed).lower().split())
    return "" if text in {"0", "0.0"} else text


def _parse_hertz(typed: str) -> float:
    """Read a frequency or bandwidth, and return 0 if the text is no number.

    The unit is ignored, and the number is divided by 1000 until it is below 1000. So ``125000`` and
    ``125 kHz`` both give 125, and ``869525000`` gives 869.525.
    """
    text = re.sub(r"[km]?(hz)?$", "", typed).replace(",", ".")
    if _THOUSANDS.fullmatch(text):
        text = text.replace(".", "")
    number = float(text) if re.fullmatch(r"[0-9]{1,9}(\.[0-9]+)?", text) else 0
    while number >= 1000:
        number /= 1000
    return number


def _choose(typed: str, name: str, choices: dict[str, int]) -> int:
    """Return the value of a choice. Raises ApiError, which calls the setting ``name``."""
    if typed in choices:
        return choices[typed]
    message = N_("{name}: enter one of {choices}.", name=name, choices=", ".join(choices))
    raise ApiError("usage", message)


def _parse_number(typed: str, name: str, least: int, most: int) -> float:
    """Read ``1,200 bit/s``, ``450ms`` or ``0,1 %``. Raises ApiError outside the range."""
    text = _UNIT.sub("", typed.lower()).replace(",", ".")
    # ``1.200`` means 1200, but 1.2 for a setting that cannot reach 1000, such as a percentage.
    if most >= 1000 and _THOUSANDS.fullmatch(text):
        text = text.replace(".", "")
    if re.fullmatch(r"[0-9]*\.?[0-9]+", text) and least <= float(text) <= most:
        return float(text)
    message = N_(
        "{name}: enter a number from {least} to {most}.", name=name, least=least, most=most
    )
    raise ApiError("usage", message)
