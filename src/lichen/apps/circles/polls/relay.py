"""Brings the corrections and the withdrawal of a poll to its copy in the owner's circle.

A wider circle's poll, the *parent*, is passed down as a *copy* to each circle with a seat in it.
The members of that circle need not be able to read the wider one, so their steward's peer repeats
the changes on the copy. ``duties.py`` calls ``due`` to find one, and then ``publish``.

The *owner* is the person whose peer this is. A *delegate* holds a circle's seat in the wider one,
and so can read the parent. A *correction* changes the title or the description. Deadlines and
options are not relayed, since a poll that is passed down cannot change them.
"""

import asyncio

from lichen.apps.circles import api, content, queries
from lichen.apps.circles.content import Content
from lichen.apps.circles.polls import actions, seats
from lichen.apps.circles.rules import Tally
from lichen.feed.message import MsgId
from lichen.sdk import Peer


def due(peer: Peer, copy: Tally) -> tuple[MsgId, Content] | None:
    """Return the parent's change that a copy lacks, or None. Thread-safe.

    The pair has the id of the parent's message, and the content that repeats it on the copy.
    """
    parent = _parent_to_relay(peer, copy)
    if parent is None:
        return None
    # A withdrawal ends the poll, so a correction that is still pending does not matter.
    if parent.withdrawal is not None:
        return parent.withdrawal.key, content.encode_withdrawal(copy.poll)
    correction = parent.correction
    # ``reads_like`` compares title and description, here with the copy's present wording.
    if correction is None or correction.reads_like(copy.correction or copy.poll.text):
        return None
    # If the owner has relayed this wording and the copy still differs, a later steward's wording
    # overrides it. Publishing it again would have no effect.
    own_changes = [change for change in copy.messages.changes if change.statement.author == peer.id]
    if own_changes:
        last_change = own_changes[-1]
        if (last_change.title, last_change.body) == (correction.title, correction.body):
            return None
    return correction.statement.key, content.encode_change(
        copy.poll, correction.title, correction.body
    )


async def publish(peer: Peer, copy_id: MsgId) -> api.Done | None:
    """Publish the change that is due for a copy; None if none is due any more."""
    async with peer.circles.lock:
        copy = await queries.open_tally(peer, copy_id)
        # Ask again under the lock, since the copy or its parent may have changed after the step was
        # found.
        change = await asyncio.to_thread(due, peer, copy)
        if change is None:
            return None
        _change_id, message = change
        return await actions.publish_about(peer, copy.poll, message)


def _parent_to_relay(peer: Peer, copy: Tally) -> Tally | None:
    """Return the parent of an undecided copy, if the owner is to pass its changes on.

    That is the task of the steward of the copy's circle, the *child*. A former steward who is still
    a delegate does it too as long as the new steward is no delegate, and so may be unable to read
    the wider circle. Other delegates do not, because readers accept these changes only from present
    and former stewards. Somebody who has left the child relays nothing.
    """
    own_id = peer.id
    child = copy.circle
    # A copy has a verdict once a steward has relayed the wider circle's.
    if copy.verdict or copy.withdrawal or not queries.has_been_steward(copy, own_id):
        return None
    parent = queries.parent_poll(peer, copy)
    # The parent is None if it is not stored here, or the copy is not genuine.
    if child is None or parent is None or parent.circle is None or not child.has_joined(own_id):
        return None
    # ``speaks_for`` holds for the child's steward if they are a delegate, and otherwise for each of
    # its delegates.
    relays = child.steward == own_id or seats.speaks_for(own_id, child, parent.circle)
    return parent if relays else None
