"""The methods for radio modems, and for the owner's consent to radio."""

import msgspec

from lichen.api.call import OwnCall
from lichen.features.radio.radios import Radios
from lichen.features.radio.setup import parse_setup
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError
from lichen.node.interface.app import Method, answer
from lichen.node.values import to_json
from lichen.words import N_


async def status(call: OwnCall) -> JsonValue:
    """Return ``{isAllowed, modems}``: the owner's consent, and each modem's settings and state.

    ``state`` is ``stopped``, ``connecting``, ``ready``, ``listening``, or ``failed`` with a
    ``fault``. ``airtimeS`` of ``airtimeSMax`` are used, until ``resumesAt`` if something waits for
    that. ``stations`` are ``{number, call, heardAt, frames}``. ``outgoing`` and ``incoming`` are
    ``{feed, count, since, reason}``, where the reason is ``queued``, ``budget``, ``modem``,
    ``withheld``, ``too-far`` or ``unanswered``. Times are Unix times.
    """
    return to_json(await Radios.of(call.service).status())


async def add(call: OwnCall) -> JsonValue:
    """Add a modem or change it. Takes ``{device, bitrate, duty, call, baud, keyingMs}``.

    ``duty`` is the percentage of any hour in which it may send; ``listenOnly: true`` replaces it.
    Returns the settings, with ``encrypted``: how many own messages its call sign keeps off the air.
    """
    radios, setup = Radios.of(call.service), parse_setup(call.options())
    await radios.add(setup)
    count = await radios.count_encrypted() if setup.call and setup.duty else 0
    return to_json({**msgspec.to_builtins(setup), "encrypted": count})


async def remove(call: OwnCall) -> JsonValue:
    """Remove the modem with this device, or the only one, and return its settings."""
    return to_json(await Radios.of(call.service).remove(str(call.arg() or "")))


async def allow(call: OwnCall) -> JsonValue:
    """Publish consent to radio (true) or its withdrawal (false); return ``{isAllowed}``.

    Consent covers all earlier messages. Nothing is published if nothing would change.
    """
    if not isinstance(chosen := call.arg(), bool):
        raise ApiError("usage", N_("{method} takes true or false.", method="lichen.allowRadio"))
    await Radios.of(call.service).allow(chosen)
    return {"isAllowed": chosen}


METHODS: dict[str, Method] = {
    "lichen.radio": answer(status, reads="always"),
    "lichen.addRadio": answer(add),
    "lichen.removeRadio": answer(remove),
    "lichen.allowRadio": answer(allow),
}
