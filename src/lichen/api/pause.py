"""Methods that allow publishing, which pauses in a copied directory and after a fork.

Only the owner can end these pauses. The guard (``gossip/exchange/own_feed.py``) lifts itself.
"""

import asyncio

from lichen.api.call import own_methods
from lichen.api.requests.health import ConfirmOnlyCopy, ContinueBranch, LiftGuard, Obstacles, Pause
from lichen.api.requests.messages import AllowPrivateLink
from lichen.node.errors import store_errors
from lichen.node.runtime.home import refuse_retired
from lichen.node.runtime.service import Service
from lichen.store.errors import ONLY_COPY, THIS_BRANCH
from lichen.words import N_, Words

SENTENCES = {
    "guard": N_("this key publishes only here and I have its newest message"),
    "copy": ONLY_COPY,
    "fork": THIS_BRANCH,
}
"""The sentence that the owner types to allow publishing, by the reason that stops it."""
Confirmation = LiftGuard | ConfirmOnlyCopy | ContinueBranch
_CONFIRMATIONS: dict[str, Confirmation] = {
    "guard": LiftGuard(),
    "copy": ConfirmOnlyCopy(),
    "fork": ContinueBranch(),
}


def confirmation_for(typed: str, words: Words) -> Confirmation | None:
    """Return the request that a typed sentence stands for, in English or the user's language."""
    cleaned = " ".join(typed.split()).strip("\"'“”„«».! ").casefold()
    for reason, sentence in SENTENCES.items():
        if cleaned in {sentence.casefold(), words.translate(sentence).casefold()}:
            return _CONFIRMATIONS[reason]
    return None


async def confirm_only_copy(service: Service, _request: ConfirmOnlyCopy) -> Obstacles:
    """End a ``copy`` pause. Raises ApiError."""
    refuse_retired(service.home)
    with store_errors():
        await asyncio.to_thread(service.store.confirm_only_copy)
    service.shell.resume_duties()
    return _obstacles(service)


async def continue_branch(service: Service, _request: ContinueBranch) -> Obstacles:
    """End a ``fork`` pause. Raises ApiError."""
    refuse_retired(service.home)
    if service.store.log.is_forked(service.keyring.id):
        with store_errors():
            await asyncio.to_thread(service.store.continue_branch)
        service.shell.lift_guard()
    return _obstacles(service)


async def lift_guard(service: Service, _request: LiftGuard) -> bool:
    """End the guard and a ``copy`` pause, as the key publishes only here. Raises ApiError."""
    await confirm_only_copy(service, ConfirmOnlyCopy())
    await service.gate.note_confirmation()
    service.shell.lift_guard()
    return True


def _obstacles(service: Service) -> Obstacles:
    return Obstacles(service.shell.is_guarded, Pause.of(service.store.pause))


async def allow_private_link(service: Service, request: AllowPrivateLink) -> bool:
    """Give, withdraw or read the permission to publish a private link."""
    if request.on is not None:
        service.key_guard.allow(request.on)
    return service.key_guard.is_allowed


METHODS = own_methods(lift_guard, confirm_only_copy, continue_branch, allow_private_link)
