"""The blocks that keep messages about money from some of the people whom they concern."""

from collections.abc import Iterable, Sequence
from itertools import islice

from lichen.apps.market.accounts.rules import Gap
from lichen.people.network import public_blockers
from lichen.sdk import FeedId, Peer

GAPS_MAX = 5
"""The most gaps of one kind that are reported; more would add nothing."""


def block_gaps(peer: Peer, people: Iterable[FeedId], members: Sequence[FeedId]) -> list[Gap]:
    """Return the owner's blocks of ``people``, and the public blocks by ``members``. Blocking."""
    blockers = public_blockers(peer, [feed for feed in members if feed != peer.id])
    gaps = [Gap("block", peer.id, feed) for feed in people if _is_cut_off(peer, feed)]
    gaps += [Gap("block", blocker, feed) for feed in members for blocker in blockers.get(feed, ())]
    return [*islice((gap for gap in gaps if gap.person != gap.other), GAPS_MAX)]


def _is_cut_off(peer: Peer, feed: FeedId) -> bool:
    """Return whether the owner's block stops messages to or from somebody."""
    replication = peer.replication
    return replication.is_stopped_by_block(feed) or replication.blocks_publicly(peer.id, feed)
