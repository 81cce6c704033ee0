"""Methods that allow publishing, which pauses in a copied directory and after a fork.

Only the owner can end these pauses. The guard (``gossip/exchange/own_feed.py``) lifts itself.
"""

import asyncio

from lichen.api.call import OwnCall
from lichen.feed.canonical import JsonValue
from lichen.node.errors import store_errors
from lichen.node.interface.app import Method, answer
from lichen.node.runtime.service import Service
from lichen.node.values import pause_json
from lichen.store.errors import ONLY_COPY, THIS_BRANCH
from lichen.words import N_, Words

SENTENCES = {
    "guard": N_("this key publishes only here and I have its newest message"),
    "copy": ONLY_COPY,
    "fork": THIS_BRANCH,
}
"""The sentence that the owner types to allow publishing, by the reason that stops it."""
_METHOD_NAMES = {
    "guard": "lichen.liftGuard",
    "copy": "lichen.confirmOnlyCopy",
    "fork": "lichen.continueBranch",
}


def method_for(typed: str, words: Words) -> str | None:
    """Return the method that a typed sentence confirms, in English or the user's language."""
    cleaned = " ".join(typed.split()).strip("\"'“”„«».! ").casefold()
    for reason, sentence in SENTENCES.items():
        if cleaned in {sentence.casefold(), words.translate(sentence).casefold()}:
            return _METHOD_NAMES[reason]
    return None


async def confirm_only_copy(call: OwnCall) -> JsonValue:
    """Confirm that no other copy of this data directory is in use, which ends a ``copy`` pause.

    Returns what still stops publishing: ``{isGuarded, paused}``, as in ``status``.
    """
    with store_errors():
        await asyncio.to_thread(call.service.store.confirm_only_copy)
    call.service.shell.resume_duties()
    return _obstacles(call.service)


async def continue_branch(call: OwnCall) -> JsonValue:
    """Continue the owner's forked feed on this branch, which ends a ``fork`` pause.

    Returns what still stops publishing: ``{isGuarded, paused}``, as in ``status``.
    """
    service = call.service
    if service.store.log.is_forked(service.keyring.id):
        with store_errors():
            await asyncio.to_thread(service.store.continue_branch)
        service.shell.lift_guard()
    return _obstacles(service)


async def lift_guard(call: OwnCall) -> JsonValue:
    """Confirm that this key publishes only here, and return true.

    This ends the wait for two peers and a ``copy`` pause, but not a ``fork`` pause. It also lets
    the peer publish by itself again.
    """
    await confirm_only_copy(call)
    call.service.shell.lift_guard()
    return True


def _obstacles(service: Service) -> JsonValue:
    return {"isGuarded": service.shell.is_guarded, "paused": pause_json(service.store.pause)}


async def allow_private_link(call: OwnCall) -> JsonValue:
    """Return whether a public message may contain the key of a private file or message.

    True allows that for one publication within ten minutes; false withdraws the permission.
    """
    call.switch("lichen.allowPrivateLink", call.service.key_guard.allow)
    return call.service.key_guard.is_allowed


METHODS: dict[str, Method] = {
    "lichen.liftGuard": answer(lift_guard),
    "lichen.confirmOnlyCopy": answer(confirm_only_copy),
    "lichen.continueBranch": answer(continue_branch),
    "lichen.allowPrivateLink": answer(allow_private_link, reads="without arguments"),
}
