"""What a peer publishes by itself about the members of its owner's circles.

``circles/duties.py`` calls ``steps`` whenever something may be due, and takes each ``Step``. Steps
are derived from the stored messages, so one that fails is found again. But a step that has
published something is not repeated under the same name while the peer runs. Many names therefore
contain ``circle.last``, the id of the latest entry of the *minutes*, the steward's record of the
members.

- In a private circle, a peer says that it can follow a change of the group's key, and passes
  later keys on. The steward finishes a *removal for good*, which needs such a change.
- The steward records who has left, and admits the people who are expected.
- A member asks to join the *continuation*, the new circle with which a deputy takes over.
"""

import asyncio
from collections.abc import Iterator
from contextlib import suppress
from functools import partial

from lichen.apps.circles import api, dropouts, queries
from lichen.apps.circles.content import DAY_MS
from lichen.apps.circles.membership import access, actions, deputies, finality, removal, replacement
from lichen.apps.circles.paths import circle_path
from lichen.apps.circles.polls.actions import now_ms
from lichen.apps.circles.polls.duties import close_if_sure
from lichen.apps.circles.steps import Step
from lichen.feed.circles import MEMBERS_MAX, Circle
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import ApiError, Duty, Peer
from lichen.words import N_, Phrase

LEAVE_WAIT_MS = 2 * DAY_MS
"""How long recording a leave waits for overdue polls to be closed.

A poll closes a day after its deadline, and the second day is for hearing from all members.
"""


def steps(peer: Peer) -> Iterator[Step]:
    """Yield the steps that are due. Thread-safe."""
    for circle in peer.circles.joined():
        if circle.group is not None:
            yield from _key_steps(peer, circle)
        if circle.steward == peer.id:
            yield from _steward_steps(peer, circle)
        # An entry that is not indexed yet may end the deputy's office.
        if circle.ever_deputies and peer.circles.is_complete():
            yield from _follower_steps(peer, circle.id)


def _key_steps(peer: Peer, circle: Circle) -> Iterator[Step]:
    """Yield the steps that concern the key of a private circle's group."""
    if access.should_say_updated(peer, circle):
        duty = _duty_in(N_("Tell a circle that your Lichen is up to date"), circle)
        yield Step(f"updated {circle.id}", duty, partial(removal.say_updated, peer, circle.id))
    removals = (in_group.removals for in_group in peer.circles.in_group(circle.readers))
    if not any(record.excluded or record.keys for record in removals):
        return  # nothing below can be due, and the status would read the minutes once more
    status = peer.groups.keys.status(circle.readers)
    # Only the group's own circle, the first that its creator founded there, can change the key.
    own_circle = peer.circles.get(status.circle or "")
    if own_circle is None:
        return
    duty = _duty_in(N_("Change the key of a circle"), circle)
    can_change = status.is_change_due and not status.awaited
    is_steward = circle.id == own_circle.id and circle.steward == peer.id
    # ``finish`` announces the removal to the group, and changes the key once no member has to
    # update. The name contains ``can_change``, so that it can run a second time for the latter.
    if is_steward and (status.unannounced or can_change):
        finish = partial(removal.finish, peer, circle.id)
        yield Step(f"remove {circle.last} {can_change}", duty, finish)
    if status.owed:
        duty = _duty_in(N_("Send the keys of a circle to new members"), circle)
        send = partial(actions.send_keys, peer, circle)
        yield Step(f"keys {own_circle.last} {status.owed}", duty, send)


def _follower_steps(peer: Peer, circle_id: MsgId) -> Iterator[Step]:
    """Yield the request to join a deputy's continuation, if it is due."""
    old = peer.circles.get(circle_id)
    if old and (new := deputies.to_follow(peer, old)):
        duty = _duty_in(N_("Join the circle that a deputy continues"), new)
        yield Step(f"follow {new.id}", duty, partial(deputies.follow, peer, old, new))


def _steward_steps(peer: Peer, circle: Circle) -> Iterator[Step]:
    """Yield the steps that record who has left, and that admit expected applicants."""
    if _due_leavers(peer, circle) or access.excluded_members(peer, circle):
        duty = _duty_in(N_("Record who has left a circle"), circle)
        yield Step(f"leave {circle.last}", duty, partial(_record_departures, peer, circle.id))
    # Whoever has used a link that the owner made in place of a member, with that member's old key.
    linked = peer.circles.linked_replacements(circle) if circle.applicants() else {}
    for feed in linked.keys() & set(circle.applicants()) - circle.refused:
        duty = _duty_in(N_("Admit invited people to a circle"), circle)
        replace = partial(replacement.replace, peer, api.Replace(circle.id, feed, linked[feed]))
        yield Step(f"replace {circle.last} {feed}", duty, replace)
    people = actions.expected_applicants(peer, circle)[: MEMBERS_MAX - len(circle.members)]
    # A delegate's seat can be refused, so each gets a step that cannot hold up the others.
    batches = [[feed] for feed in people if circle.requests[feed].seat]
    batches.append([feed for feed in people if not circle.requests[feed].seat])
    for batch in filter(None, batches):
        duty = _duty_in(N_("Admit invited people to a circle"), circle)
        admit = partial(_admit, peer, api.Admit(circle.id, [*batch]))
        yield Step(f"admit {circle.last} {batch[0]}", duty, admit)


def _due_leavers(peer: Peer, circle: Circle) -> list[FeedId]:
    """Return the members whose notice of leaving the steward should record now.

    A close counts only the members whom the minutes still list. So a leave waits for the open polls
    whose deadline had passed before it, if recording it would alter them; but for
    ``LEAVE_WAIT_MS`` at most.
    """
    now = now_ms()
    leaves = [circle.requests[feed].statement for feed in finality.departures(peer, circle)]
    tallies = queries.in_circle(peer, circle, now) if leaves else []
    # With ``abs``, a clock that was set far back does not prolong the wait.
    return [
        leave.author
        for leave in leaves
        if abs(now - leave.received_ms) > LEAVE_WAIT_MS
        or not any(dropouts.must_close_before(tally, leave) for tally in tallies)
    ]


def _duty_in(sentence: Phrase, circle: Circle) -> Duty:
    """Describe a step for Home. Browsers may cache that page, so a private name is left out."""
    return Duty(sentence, circle_path(circle.id), "" if circle.group else circle.name)


async def _admit(peer: Peer, request: api.Admit) -> api.Done:
    """Admit people, but not while the owner is still setting up a continuation.

    A deputy who is a delegate gets their own seat first, because the answer of the delegate who was
    seated first is the seat's vote.
    """
    async with peer.lock(deputies.CONTINUATION_LOCK):
        return await actions.admit(peer, request)


async def _close_before_leaves(peer: Peer, circle: Circle) -> None:
    """Try once more to close the polls that leaves have waited for.

    The peer may have been off for the whole wait, and so have had no chance to close them.
    """
    now = now_ms()
    leavers = await asyncio.to_thread(_due_leavers, peer, circle)
    leaves = [circle.requests[feed].statement for feed in leavers]
    for tally in await asyncio.to_thread(queries.in_circle, peer, circle, now):
        if tally.closer == peer.id and any(
            dropouts.must_close_before(tally, leave) for leave in leaves
        ):
            with suppress(ApiError):  # the leave waits no longer
                await close_if_sure(peer, tally, now)


async def _record_departures(peer: Peer, circle_id: MsgId) -> api.Done:
    """Record who has left, and remove who was removed for good in another circle of the group."""
    # Closing takes the lock itself.
    await _close_before_leaves(peer, await actions.stewarded(peer, circle_id))
    async with peer.circles.lock:
        circle = await actions.stewarded(peer, circle_id)
        excluded = await asyncio.to_thread(access.excluded_members, peer, circle)
        departures = await asyncio.to_thread(_due_leavers, peer, circle)
        leavers = [feed for feed in departures if feed not in excluded]
        entries = actions.removal_entries(leavers, have_left=True)
        entries += actions.removal_entries(excluded)
        return await actions.record(peer, circle, entries)
