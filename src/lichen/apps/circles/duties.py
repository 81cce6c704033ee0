"""What the owner's peer does by itself, while it runs and during ``lichen sync``.

A *step* is one such action, such as closing an overdue poll or admitting an invited person.
``membership/duties.py``, ``membership/successors.py`` and ``polls/duties.py`` find the steps. Each
is derived from the messages again, so a step that fails or is interrupted is simply repeated later.
``app.py`` calls ``perform`` when messages arrive, and from time to time.

No step is taken while the peer is *catching up*, that is, while many messages of its circles have
yet to be stored or indexed. Counts would then be too low, and closed polls look open.

The *owner* is the person whose peer this is. Publishing is *guarded*, that is, blocked, while the
peer may lack some of its own messages, as after a restore: a new message could then fork its feed.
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
    """Take the steps that are due. Return False if it is certain that none was.

    After False, the caller skips messages that cannot make a step due. After True, it tries again
    after any message, which may be what a step waits for.
    """
    if peer.status().is_guarded:
        return True  # publishing is blocked, as after a restore
    taken_names = peer.shared(_taken_step_names)
    steps = [step for step in await _due_steps(peer) if step.name not in taken_names]
    for name, _, take in steps:
        if peer.circles.is_catching_up():
            break  # the steps may rest on a part of the messages
        try:
            # The name is checked again, since another call may have taken the step meanwhile.
            # A step that has published nothing has chosen to wait, and stays due.
            if name not in taken_names and (done := await take()) and done.messages:
                taken_names.add(name)
        # A refused step does not hold up the others, and stays due.
        except ApiError as error:
            log.info("circle-duty-postponed", reason=error.slug)
    # While the peer is catching up, ``steps`` may be empty although some are due.
    return bool(steps) or peer.circles.is_catching_up()


async def describe(peer: Peer) -> list[Duty]:
    """Return the steps that are due, to show to an owner whose publishing is paused."""
    return [step.duty for step in await _due_steps(peer)]


async def _due_steps(peer: Peer) -> list[Step]:
    # Wait briefly until the indexes have the newest messages: those of circles and polls, and that
    # of people who have moved to a new key.
    await folded(peer)
    await peer.folded(MovesView.name)
    if peer.circles.is_catching_up():
        return []
    # These are the peers that run on this computer. If they include all voters, a close may skip
    # its day of waiting (``polls/duties.py``). Only the event loop may ask for them.
    running = peer.replication.feeds_here(only_running=True)
    return await asyncio.to_thread(
        # The order matters: a member's new key must take the old one's place before an invitation
        # link can admit it as a second member.
        lambda: [
            *move_steps(peer),
            *circle_steps(peer),
            *poll_steps(peer, actions.now_ms(), running),
        ]
    )


def _taken_step_names(_peer: Peer) -> set[str]:
    """Create the set of the steps that have published something since the peer started.

    ``peer.shared`` calls this once, and keeps the set. These steps are not repeated, so that a step
    whose message has no effect cannot fill the feed.
    """
    return set()
