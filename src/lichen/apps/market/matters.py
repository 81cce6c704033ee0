"""What somebody would leave unsettled in a group: accounts and running loans."""

import asyncio
import time

from lichen.apps.market.accounts import gaps
from lichen.apps.market.deals import queries, stages
from lichen.sdk import FeedId, Peer
from lichen.words import N_, Phrase


async def open_in_group(peer: Peer, group: str) -> list[Phrase]:
    """Return a sentence for each of the owner's open matters."""
    return [*await gaps.open_in_group(peer, group), *await _loans(peer, group, peer.id)]


async def open_with_member(peer: Peer, group: str, feed: FeedId) -> list[Phrase]:
    """Return a sentence for each open matter of a member, as far as the owner can read it."""
    return [*await gaps.open_with_member(peer, group, feed), *await _loans(peer, group, feed)]


async def _loans(peer: Peer, group: str, feed: FeedId) -> list[Phrase]:
    await peer.circles.folded()
    await queries.folded(peer)
    cases = await asyncio.to_thread(queries.my_cases, peer, time.time(), has_done=False)
    return [
        N_("“{title}” is still on loan.", title=case.title)
        for case in cases
        if case.stage in stages.RUNNING and case.section != "past"
        if case.offer and case.offer.group == group
        if case.deal.terms.mode == "lend" and feed in (case.deal.terms.giver, case.deal.terms.taker)
    ]
