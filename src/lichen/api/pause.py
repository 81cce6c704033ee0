"""Pauses of publishing that only the owner can end: the data is a copy, or the own feed is forked.

The publishing guard (``gossip/exchange/own_feed.py``) is another thing: it opens by itself.
"""

import asyncio
from typing import TYPE_CHECKING

from lichen.api.call import OwnCall
from lichen.feed.canonical import JsonValue
from lichen.node.errors import store_errors
from lichen.node.values import pause_json
from lichen.store.errors import ONLY_COPY, THIS_BRANCH
from lichen.words import N_, Words

if TYPE_CHECKING:
    from lichen.node.service import Service

SENTENCES = {
    "guard": N_("this key publishes only here and I have its newest message"),
    "copy": ONLY_COPY,
    "fork": THIS_BRANCH,
}
"""What the owner types to allow publishing, by what stops it."""
_METHODS = {
    "guard": "lichen.liftGuard",
    "copy": "lichen.confirmOnlyCopy",
    "fork": "lichen.continueBranch",
}


def method_for(typed: str, words: Words) -> str | None:
    """Return the method that a typed sentence calls for, in English or the user's language."""
    said = " ".join(typed.split()).strip("\"'“”„«».! ").casefold()
    for reason, sentence in SENTENCES.items():
        if said in {sentence.casefold(), words.translate(sentence).casefold()}:
            return _METHODS[reason]
    return None


async def confirm_only_copy(call: OwnCall) -> JsonValue:
    """Say that no other copy of this data directory is used; return what still stops publishing."""
    with store_errors():
        await asyncio.to_thread(call.service.store.confirm_only_copy)
    return _obstacles(call.service)


async def continue_branch(call: OwnCall) -> JsonValue:
    """Go on publishing on this branch of the forked own feed; return what still stops it."""
    service = call.service
    if service.store.log.is_forked(service.keyring.id):
        with store_errors():
            await asyncio.to_thread(service.store.continue_branch)
        service.shell.lift_guard()
    return _obstacles(service)


async def lift_guard(call: OwnCall) -> JsonValue:
    """Allow publishing although too few peers were asked for the own feed, or the data is a copy.

    The owner says that this key publishes only here. That does not end the pause after a fork.
    """
    await confirm_only_copy(call)
    call.service.shell.lift_guard()
    return True


def _obstacles(service: "Service") -> JsonValue:
    return {"isGuarded": service.shell.is_guarded, "paused": pause_json(service.store.pause)}
