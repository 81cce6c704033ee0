"""Whether a feed is mirrored."""

from lichen.apps.mirror.app import LEDGER
from lichen.feed.message import FeedId
from lichen.node.peer import Peer
from lichen.node.ties import Tie
from lichen.words import N_


def ties_with(peer: Peer, feed: FeedId) -> list[Tie]:
    """Return the mirror if it keeps a feed."""
    ledger = peer.note(LEDGER)
    kept = ledger.get("kept") if isinstance(ledger, dict) else None
    if not isinstance(kept, dict) or feed not in kept:
        return []
    return [Tie("mirror", N_("Mirror"), "", "/mirror", (feed,), is_exempt=True)]
