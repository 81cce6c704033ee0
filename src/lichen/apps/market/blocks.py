"""The blocks that keep messages about money from some of the people whom they concern.

Every peer computes balances from the messages that it has. Blocking somebody can stop the blocker
from fetching their feed, and a public block also makes other peers withhold the blocker's feed from
them. Balances can then differ. Accounts and expenses warn of each such block as a *gap*:
``Gap("block", person, other)`` says that ``person`` blocks ``other``.
"""

from collections.abc import Iterable, Sequence
from itertools import islice

from lichen.apps.market.accounts.rules import Gap
from lichen.people.network import public_blockers
from lichen.sdk import FeedId, Peer

GAPS_MAX = 5
"""The most gaps of one kind that are reported; more would add nothing."""


def block_gaps(peer: Peer, people: Iterable[FeedId], members: Sequence[FeedId]) -> list[Gap]:
    """Return up to ``GAPS_MAX`` blocks, the owner's first. Reads tables, so call it in a thread.

    These are the owner's blocks of any of ``people``, and the other ``members``' public blocks of
    each other. Other people's private blocks cannot be known. For an account, ``people`` is wider
    than ``members``, since the owner cannot know whether a blocked person has joined since.
    """
    blockers = public_blockers(peer, [feed for feed in members if feed != peer.id])
    gaps = [Gap("block", peer.id, feed) for feed in people if _is_cut_off(peer, feed)]
    gaps += [Gap("block", blocker, feed) for feed in members for blocker in blockers.get(feed, ())]
    return [*islice((gap for gap in gaps if gap.person != gap.other), GAPS_MAX)]


def _is_cut_off(peer: Peer, feed: FeedId) -> bool:
    """Return whether the owner's block stops messages to or from somebody.

    A private block stops nothing while one of the owner's circles needs that person's feed.
    """
    replication = peer.replication
    return replication.is_stopped_by_block(feed) or replication.blocks_publicly(peer.id, feed)
