"""The API methods for moving to a new identity. ``move.py`` does the work.

That module is imported only when it is used. It returns everything, and these handlers remove what
a caller gets only with the option ``private``: private entries, and the tasks, circles,
repositories and unsettled debts, any of which can be private.
"""

from typing import TYPE_CHECKING

from msgspec.structs import replace

from lichen.api.call import own_methods
from lichen.features.recovery.api import move as api
from lichen.node.later import later
from lichen.node.runtime.service import Service

if TYPE_CHECKING:
    from lichen.features.recovery import move as moves
else:
    moves = later("lichen.features.recovery.move")


async def preview_move(service: Service, request: api.PreviewMove) -> api.MovePreview:
    """Return what a move would take over. Raises ApiError."""
    preview = await moves.preview_move(service, request)
    entries = preview.without(request.without)
    if request.private:
        return replace(preview, entries=entries)
    public_entries = [entry for entry in entries if not entry.is_private]
    return replace(
        preview, entries=public_entries, tasks=[], circles=[], repositories=[], unsettled=[]
    )


async def move(service: Service, request: api.Move) -> api.MoveResult:
    """Move as previewed. Raises ApiError."""
    result = await moves.move(service, request)
    return result if request.private else _public_part(result)


async def last_move(service: Service, request: api.GetLastMove) -> api.MoveResult | None:
    """Return the move that led to this identity, if any. Raises ApiError."""
    result = await moves.last_move(service)
    return result if result is None or request.private else _public_part(result)


async def claim_move(service: Service, request: api.ClaimMove) -> api.MoveResult:
    """Publish the claim of the last move. Raises ApiError."""
    result = await moves.publish_claim(service)
    return result if request.private else _public_part(result)


def _public_part(result: api.MoveResult) -> api.MoveResult:
    return replace(result, tasks=[], circles=[], repositories=[])


METHODS = own_methods(preview_move, move, last_move, claim_move)
