"""The methods for moving to a new identity.

Private entries, and the tasks, which can name private circles, need the option ``private``.
"""

from typing import TYPE_CHECKING

from msgspec.structs import replace

from lichen.api.call import OwnCall
from lichen.feed.canonical import JsonValue
from lichen.node.interface.app import Method, answer
from lichen.node.later import later
from lichen.node.values import to_json

if TYPE_CHECKING:
    from lichen.features.recovery import move as _moves
    from lichen.node.recovery.move_state import Move
else:
    _moves = later("lichen.features.recovery.move")


async def preview(call: OwnCall) -> JsonValue:
    """Return what a move would take over. Takes ``{lost, asOfMs, without}``, all optional.

    ``lost`` is the id of an identity without a key here; its feed is fetched from then on. Returns
    ``{old, isLost, isGuarded, isClaimed, sequence, atMs, ignored, digest, entries, tasks}``.
    ``entries`` are ``{id, kind, subject, text, isPrivate, atMs, content}``, and ``without`` lists
    ids or subjects. ``tasks`` are not taken over: ``{kind, label, name, path, people}``.
    Tasks and private entries are returned only with ``private: true``.
    """
    choices = call.options_as(_moves.Choices)
    found = await _moves.preview_move(call.service, choices)
    entries = found.without(choices.without)
    if _asks_private(call):
        return to_json(replace(found, entries=entries))
    public = [each for each in entries if not each.is_private]
    return to_json(replace(found, entries=public, tasks=[]))


async def move(call: OwnCall) -> JsonValue:
    """Move as previewed, and return the result as ``lichen.lastMove`` does.

    Takes the options of the preview, its ``sequence`` and ``digest``, and ``claim: false`` to leave
    the old identity unnamed. Without ``lost``, the peer then restarts with a new key.
    """
    return _result(call, await _moves.move(call.service, call.options_as(_moves.Choices)))


async def last(call: OwnCall) -> JsonValue:
    """Return the move that led to this identity: ``{old, new, atMs, isClaimed, claim, tasks}``.

    Returns null if there was none. ``tasks`` is empty without ``private: true``.
    """
    return _result(call, await _moves.last_move(call.service))


async def claim(call: OwnCall) -> JsonValue:
    """Publish the claim of the last move unless that is done, and return the move."""
    return _result(call, await _moves.publish_claim(call.service))


def _asks_private(call: OwnCall) -> bool:
    return call.options().get("private") is True


def _result(call: OwnCall, move: "Move | None") -> JsonValue:
    return to_json(move if move is None or _asks_private(call) else replace(move, tasks=[]))


METHODS: dict[str, Method] = {
    "lichen.previewMove": answer(preview),
    "lichen.move": answer(move),
    "lichen.lastMove": answer(last),
    "lichen.claimMove": answer(claim),
}
