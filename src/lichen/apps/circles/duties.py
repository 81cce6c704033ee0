"""What the owner's peer does by itself, while it runs and during ``lichen sync``.

``membership/duties.py``, ``membership/successors.py`` and ``polls/duties.py`` find the steps. Each
is derived from the messages again, so a step that fails or is interrupted is simply repeated later.
"""

import asyncio

from lichen.apps.circles.membership.duties import steps as circle_steps
from lichen.apps.circles.membership.successors import steps as move_steps
from lichen.apps.circles.polls import actions
from lichen.apps.circles.polls.duties import steps as poll_steps
from lichen.apps.circles.steps import Step
from lichen.apps.circles.view import folded
from lichen.people.view import MovesView
from lichen.sdk import ApiError, Duty, Peer, log


async def perform(peer: Peer) -> bool:
    """Do everything that is due. Return False if it is certain that nothing was."""
    if peer.status().is_guarded:
        return True
    taken = peer.shared(_no_steps)
    steps = [each for each in await _due_steps(peer) if each.name not in taken]
    for name, _, take in steps:
        if peer.circles.is_catching_up():
            break  # the steps may rest on a part of the messages
        try:
            if name not in taken and (done := await take()) and done.messages:
                taken.add(name)
        except ApiError as error:
            log.info("circle-duty-postponed", reason=error.slug)
    return bool(steps) or peer.circles.is_catching_up()


async def describe(peer: Peer) -> list[Duty]:
    """Return what ``perform`` would do."""
    return [step.duty for step in await _due_steps(peer)]


async def _due_steps(peer: Peer) -> list[Step]:
    await folded(peer)
    await peer.folded(MovesView.name)
    if peer.circles.is_catching_up():
        return []
    running = peer.replication.feeds_here(only_running=True)
    return await asyncio.to_thread(
        # A member's new key takes the old one's place before a link can admit it beside that.
        lambda: [
            *move_steps(peer),
            *circle_steps(peer),
            *poll_steps(peer, actions.now_ms(), running),
        ]
    )


def _no_steps(_peer: Peer) -> set[str]:
    """Create the set of the steps that have published something since the peer started.

    They are not repeated, so that a step whose message has no effect cannot fill the feed.
    """
    return set()
