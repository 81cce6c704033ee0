"""The conversations that the owner shares with somebody."""

import orjson

from lichen.apps.private.pages.paths import path_of
from lichen.apps.private.rules import others_of
from lichen.feed.message import FeedId
from lichen.sdk import Peer, Tie
from lichen.words import N_

_WITH = """
SELECT people FROM private_conversations WHERE last_no > 0 AND instr(people, ?)
ORDER BY last_no DESC
"""


def ties_with(peer: Peer, feed: FeedId) -> list[Tie]:
    """Return the conversations with a feed, newest first, even if it is blocked."""
    rows = peer.private.views.read(_WITH, (feed,))
    found = dict.fromkeys(others_of(orjson.loads(str(people)), peer.id) for (people,) in rows)
    return [Tie("conversation", N_("Conversation"), "", path_of(each), each) for each in found]
