"""Brings the corrections and the withdrawal of a poll to its copy in the owner's circle.

The members of that circle need not be able to read the wider one, so a steward repeats them.
"""

import asyncio

from lichen.apps.circles import api, content, queries
from lichen.apps.circles.content import Content
from lichen.apps.circles.polls import actions, seats
from lichen.apps.circles.rules import Tally
from lichen.feed.message import MsgId
from lichen.sdk import Peer


def due(peer: Peer, copy: Tally) -> tuple[MsgId, Content] | None:
    """Return a message above that a copy lacks, and the content that repeats it. Thread-safe."""
    above = _source(peer, copy)
    if above is None:
        return None
    if above.withdrawal is not None:
        return above.withdrawal.key, content.encode_withdrawal(copy.poll)
    text = above.correction
    if text is None or text.reads_like(copy.correction or copy.poll.text):
        return None
    own = [each for each in copy.messages.changes if each.statement.author == peer.id]
    if own and (own[-1].title, own[-1].body) == (text.title, text.body):
        return None  # a later steward's wording overrides it
    return text.statement.key, content.encode_change(copy.poll, text.title, text.body)


async def publish(peer: Peer, key: MsgId) -> api.Done | None:
    """Publish what is due for a copy."""
    async with peer.circles.lock:
        copy = await queries.open_tally(peer, key)
        found = await asyncio.to_thread(due, peer, copy)
        return await actions.publish_about(peer, copy.poll, found[1]) if found else None


def _source(peer: Peer, copy: Tally) -> Tally | None:
    """Return the poll above an undecided copy, if the owner is the one who passes things on."""
    own = peer.id
    child = copy.circle
    if copy.verdict or copy.withdrawal or not queries.has_been_steward(copy, own):
        return None
    above = queries.above(peer, copy)
    if child is None or above is None or above.circle is None or not child.has_joined(own):
        return None
    return above if child.steward == own or seats.speaks_for(own, child, above.circle) else None
