"""The public threads that the owner follows or mutes.

Activity lists the new replies in a followed thread, even if the owner has not written in it. A
muted thread is hidden there and on Home. Each choice is a private *fact*: a value that the owner
publishes encrypted for themselves, so it holds on all their devices. A thread has one fact, so
following it ends a mute, and the other way round.
"""

import time

import msgspec

from lichen.appkit.mutes import parse_terms, set_mute
from lichen.apps.activity.rules import DEFAULT, FOLLOWED, MUTED, STATES
from lichen.feed.canonical import JsonValue
from lichen.feed.message import MsgId
from lichen.feed.refs import is_msg_id
from lichen.people.mutes import THREAD_FACT, parse_mute
from lichen.sdk import ApiError, FactsView, Peer, content_of
from lichen.words import N_


class Choice(msgspec.Struct, frozen=True):
    """What the owner chose for a thread, and when."""

    state: str
    since_ms: float
    """Following a thread lists only the replies that arrive after this time."""


def choices_of(peer: Peer) -> dict[MsgId, Choice]:
    """Return the followed and muted threads, the latest choice first."""
    facts = peer.private.facts.all(THREAD_FACT)
    choices = [(key, _parse_choice(value)) for key, value in facts.items() if is_msg_id(key)]
    choices.sort(key=lambda pair: -pair[1].since_ms)
    return {thread: choice for thread, choice in choices if choice.state != DEFAULT}


async def state_of(peer: Peer, thread: MsgId) -> str:
    """Return what the owner chose for a thread: one of ``STATES``."""
    await peer.private.folded(FactsView.name)
    return _parse_choice(peer.private.facts.get(THREAD_FACT, thread)).state


async def choose(peer: Peer, thread: MsgId, state: str, reason: str, until: str | int) -> bool:
    """Set a thread's state, and return whether anything changed. Raises ApiError.

    ``reason`` and ``until`` apply only to a mute. ``until`` is its last day, or a span such as
    "7d".
    """
    if state not in STATES:
        raise ApiError("usage", N_("The state is one of: {states}.", states=", ".join(STATES)))
    stored = peer.log.get(thread)
    # The content of a private message is a string.
    if state != DEFAULT and stored is not None and isinstance(content_of(stored), str):
        raise ApiError("usage", N_("This message is private. Activity lists public threads only."))
    if state == MUTED:
        return await set_mute(peer, THREAD_FACT, thread, parse_terms(reason, until))
    # The lock keeps two calls from both publishing. ``set_mute`` takes the same one itself.
    async with peer.lock(THREAD_FACT):
        if await state_of(peer, thread) == state:
            return False
        value: JsonValue = {"state": state, "since": time.time() * 1000}
        return await peer.private.facts.set(
            THREAD_FACT, thread, None if state == DEFAULT else value
        )


def _parse_choice(value: JsonValue) -> Choice:
    """Return the choice in a fact; ``DEFAULT`` if it is absent, malformed or an expired mute."""
    match value:
        case {"state": str(state), "since": int() | float() as since}:
            if state == FOLLOWED or parse_mute(value, time.time() * 1000):
                return Choice(state, since)
    return Choice(DEFAULT, 0)
