"""Methods for the ways in which friends reach this peer without a server."""

import os
from pathlib import Path
from typing import Annotated, Literal

import msgspec

from lichen.api.call import OwnCall
from lichen.features.reach.introducer import LIMIT_BYTES_DEFAULT
from lichen.features.reach.reach import Reach, WayStatus
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError, no_file
from lichen.node.interface.app import Method, answer
from lichen.node.runtime.service import Service
from lichen.node.values import phrase_json
from lichen.words import N_
from lichen.words.sizes import parse_size

LIMIT_BYTES_MAX = 1 << 53  # bytes a day; JSON has no larger whole numbers


class Choice(msgspec.Struct, frozen=True, rename="camel"):
    """The argument of ``lichen.setReach``."""

    way: Literal["mapping", "onion", "introducer"]
    on: bool
    wait_s: Annotated[float, msgspec.Meta(ge=0, le=60)] = 0
    control: str | None = None
    password_file: str | None = None
    limit: int | str | None = None


async def reach(call: OwnCall) -> JsonValue:
    """Return ``{mapping, onion, friends, introducer}``: the ways in which friends reach this peer.

    Each is ``{isChosen, state, addresses, cause, explanation, phrases, uses}``. ``state`` is
    ``off``, ``trying``, ``ready`` or ``failed``. ``uses`` lists ``{way, peer, at}`` for the friend
    who last came in, which alone shows that a way works. ``friends`` also has ``through``, the
    friends who introduce this peer. ``introducer`` has ``limit`` and ``usedBytes``, for today.
    """
    return reach_json(call.service)


def reach_json(service: Service) -> JsonValue:
    """Return the result of ``lichen.reach``."""
    ways = Reach.of(service).status()
    found = {name: _way_json(way) for name, way in ways.items()}
    found["friends"]["through"] = [*ways["friends"].through]
    found["introducer"].update(
        limit=ways["introducer"].limit, usedBytes=ways["introducer"].used_bytes
    )
    return {**found}


def _way_json(way: WayStatus) -> dict[str, JsonValue]:
    explanation = way.now.explanation or ""
    return {
        "isChosen": way.is_chosen,
        "state": way.now.state,
        "addresses": [*way.now.addresses],
        "cause": way.now.cause,
        "explanation": str(explanation),
        "phrases": {"explanation": phrase_json(explanation)},
        "uses": [{"way": name, "peer": use.peer, "at": use.at_s} for name, use in way.uses.items()],
    }


async def set_reach(call: OwnCall) -> JsonValue:
    """Switch a way, also for later runs, and return what ``lichen.reach`` does.

    Takes ``{way, on, waitS}``, and waits up to ``waitS`` seconds for the way's result. ``way`` is
    ``mapping``, ``onion`` with ``control`` and ``passwordFile``, or ``introducer`` with ``limit``,
    in bytes a day or as a text such as ``1 GB``. An omitted option stays, and "" resets it. With a
    proxy, only the onion can be switched on.
    """
    choice, service = call.options_as(Choice), call.service
    if choice.way == "introducer":
        Reach.of(service).introduce(_limit_of(choice, service) if choice.on else None)
    else:
        has_changed = choice.way == "onion" and choice.on and _save_tor(choice, service)
        await Reach.of(service).choose(choice.way, choice.on, has_changed=has_changed)
        await Reach.of(service).settle(choice.way, choice.wait_s)
    return reach_json(service)


def _limit_of(choice: Choice, service: Service) -> int:
    if choice.limit is None:
        return Reach.of(service).introducer.status().limit or LIMIT_BYTES_DEFAULT
    limit = choice.limit
    found = limit if isinstance(limit, int) else parse_size(limit) if limit else LIMIT_BYTES_DEFAULT
    if found is None or found <= 0:
        words = N_(
            "{value} is not a size. Examples: {examples}", value=limit, examples="500MB, 2GB"
        )
        raise ApiError("usage", words)
    return min(found, LIMIT_BYTES_MAX)


def _save_tor(choice: Choice, service: Service) -> bool:
    """Save where Tor and its password are, and return whether that is new. Raises ApiError."""
    from lichen.features.reach import onion  # noqa: PLC0415 (only for a peer that uses Tor)

    control, file, local = choice.control, choice.password_file, service.store.local
    if file and not (Path(file).is_absolute() and os.path.isfile(file)):  # noqa: PTH113 (never raises)
        raise no_file(Path(file))
    given = {onion.CONTROL: control and onion.parse_control(control), onion.PASSWORD_FILE: file}
    new = {
        name: text for name, text in given.items() if text not in {None, local.setting(name) or ""}
    }
    for name, text in new.items():
        local.set_setting(name, text or None)
    return bool(new)


METHODS: dict[str, Method] = {
    "lichen.reach": answer(reach, reads="always"),
    "lichen.setReach": answer(set_reach),
}
