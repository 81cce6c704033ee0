"""A host's part when a member chooses "I am moving away".

The circles app in the member's peer carries out a saved *plan* (``appkit/moving_away.py``), which
leaves a circle and can delete their messages. Two of its stages concern the host:

    awaits host    The deleting was asked for at the Wi-Fi address, where somebody else could have
                   stolen the session. So the host's owner has to confirm it.
    ends hosting   The member has left their last circle, so their peer is to stop for good.

``member`` is the member's peer, or None while that does not run.
"""

from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager

from msgspec.structs import replace

from lichen.appkit.moving_away import APP_NAME, next_change, read_plan, save_plan
from lichen.features.hosting.wording import nothing_to_confirm
from lichen.node.runtime.loops import Loops
from lichen.node.runtime.service import Service
from lichen.words import N_


def asks_to_delete(member: Service | None) -> bool:
    """Return whether a member's running peer waits for the host's confirmation."""
    plan = read_plan(member.peer_for(APP_NAME)) if member else None
    return plan is not None and plan.stage == "awaits host"


def answer_deleting(member: Service | None, *, agrees: bool) -> None:
    """Let a plan that awaits the host begin, or delete it. Raises ApiError if there is none."""
    plan = read_plan(member.peer_for(APP_NAME)) if member else None
    if member is None or plan is None or plan.stage != "awaits host":
        raise nothing_to_confirm()
    save_plan(member.peer_for(APP_NAME), replace(plan, stage="running") if agrees else None)


@asynccontextmanager
async def when_moved_away(member: Service, move_out: Callable[[], None]) -> AsyncIterator[None]:
    """During a block, call ``move_out`` once the member's plan is at "ends hosting"."""

    async def watch() -> None:
        peer = member.peer_for(APP_NAME)
        while not ((plan := read_plan(peer)) and plan.stage == "ends hosting"):
            await next_change(peer).wait()
        move_out()

    loops = Loops(member.context.loops)
    loops.start("moving-away", N_("Hosting"), watch)
    try:
        yield
    finally:
        await loops.close()
