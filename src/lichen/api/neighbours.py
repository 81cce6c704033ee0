"""The calls about neighbours: why these, how many, and what they are told."""

import asyncio
from collections.abc import Callable

from lichen.api.call import OwnCall
from lichen.api.saved_settings import save_setting
from lichen.feed.canonical import JsonValue
from lichen.gossip.status import Choice
from lichen.node.app import Method, answer
from lichen.node.errors import ApiError
from lichen.node.neighbours.reasons import (
    REASONS,
    advice_for,
    describe_feeds,
    describe_slots,
    describe_source,
)
from lichen.node.values import phrase_json, to_json
from lichen.words import N_


async def why(call: OwnCall) -> JsonValue:
    """Return each link and the best candidates with their reasons, and a sentence of advice."""
    core, now = call.service.shell.core, asyncio.get_running_loop().time()
    choices = core.choices(now)
    advised = advice_for(core, choices)
    return {
        **_members(choices),
        "links": [_describe(each, now, is_connected=True) for each in choices.links],
        "candidates": [_describe(each, now, is_connected=False) for each in choices.candidates],
        "advice": str(advised),
        "phrases": [phrase_json(describe_slots(choices)), phrase_json(advised)],
    }


def _members(value: object) -> dict[str, JsonValue]:
    members = to_json(value)
    assert isinstance(members, dict), "a struct becomes an object"
    return members


def _describe(choice: Choice, now: float, *, is_connected: bool) -> JsonValue:
    members, due = _members(choice), choice.next_at
    del members["next_at"]  # the core's clock means nothing outside
    sentences = [REASONS[choice.why], *describe_feeds(choice)]
    return {
        **members,
        "is_connected": is_connected,
        "next_in_s": None if due is None else max(0.0, round(due - now, 1)),
        "words": " ".join(sentences),
        "phrases": {
            "met": phrase_json(describe_source(choice.source)),
            "words": [phrase_json(each) for each in sentences],
        },
    }


async def metered(call: OwnCall) -> JsonValue:
    """Return whether the connection counts as metered; with true or false set it."""
    _switch(call, "lichen.metered", call.service.candidates.set_metered)
    choices = call.service.shell.core.choices(asyncio.get_running_loop().time())
    return {"is_metered": choices.is_metered, "dialled_max": choices.dialled_max}


async def pubs(call: OwnCall) -> JsonValue:
    """Return whether announced pubs are dialled; with true or false set it."""
    _switch(call, "lichen.pubs", call.service.candidates.set_pubs)
    return call.service.candidates.uses_pubs


async def tell_strangers(call: OwnCall) -> JsonValue:
    """Return whether every peer learns of files and members of groups; true or false sets it."""
    _switch(call, "lichen.tellStrangers", call.service.candidates.set_strangers)
    return call.service.candidates.discloses_to_strangers


async def allow_private_link(call: OwnCall) -> JsonValue:
    """Return whether the next publication may have a link with a key; true or false sets it."""
    _switch(call, "lichen.allowPrivateLink", call.service.key_guard.allow)
    return call.service.key_guard.is_allowed


def _switch(call: OwnCall, method: str, change: Callable[[bool], None]) -> None:
    chosen = call.args[0] if call.args else None
    if isinstance(chosen, bool):
        change(chosen)
    elif chosen is not None:
        raise ApiError("usage", N_("{method} takes true or false.", method=method))


METHODS: dict[str, Method] = {
    "lichen.why": answer(why, reads="always"),
    "lichen.metered": answer(metered, reads="without arguments"),
    "lichen.pubs": answer(pubs, reads="without arguments"),
    "lichen.tellStrangers": answer(tell_strangers, reads="without arguments"),
    "lichen.allowPrivateLink": answer(allow_private_link, reads="without arguments"),
    "lichen.saveSetting": answer(save_setting),
}
