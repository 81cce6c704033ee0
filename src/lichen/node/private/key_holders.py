"""Finds a member of a group among the connected peers, when only the own feed has come back.

After a restore from the recovery words, the own feed gives the owner a group's key, and names the
group's creator and the owner's inviter. The other members are learnt from the feeds of those two,
which are hidden from strangers like all members' feeds. So while those feeds are missing, another
member who dials counts as a stranger, and would never be asked for them.

Asking a peer for its own feed reveals nobody, and a message to the group in that feed proves that
the peer has the key. ``Memberships`` calls ``look`` while a creator's or inviter's feed is missing,
and replicates the people in ``found`` like members.
"""

import asyncio
from collections.abc import Callable, Sequence
from math import inf

from lichen.feed.boxes.groups import GroupId
from lichen.feed.message import FeedId
from lichen.gossip.events import FeedsSought
from lichen.node.runtime.context import Context
from lichen.node.runtime.hub import Notice
from lichen.node.runtime.references import has_written_in
from lichen.store.views.private import PRIVATE_FILE

ASKED_MAX = 20
"""The peers that are asked until the next restart: more than are likely to dial from one street."""
FEED_BYTES_MAX = 5 * 10**6
"""The most that is stored of each asked feed: years of writing before they joined the group."""


class KeyHolders:
    """Asks connected peers for their feeds.

    ``on_change`` is called when a peer connects during a search, or ``found`` has changed. It must
    lead to another ``look``.
    """

    def __init__(self, context: Context, on_change: Callable[[], None]) -> None:
        self.found: dict[GroupId, tuple[FeedId, ...]] = {}
        """Who has shown in this run to have the key of each group. Any thread may read it."""
        self._context = context
        self._on_change = on_change
        self._asked: list[FeedId] = []
        """The first peers that were seen connected. They stay after they disconnect."""
        self._sought: list[FeedId] = []
        """The feeds that the replication core was last told to fetch."""
        self._is_looking = False
        context.hub.listen(self._on_notice)

    async def look(self, groups: Sequence[GroupId]) -> None:
        """Look for members of these groups, whose creator's or inviter's feed is missing.

        With no groups, stop fetching the feeds of the asked peers. ``found`` keeps its entries.
        """
        self._is_looking = bool(groups)
        connected = (connection.peer for connection in self._context.shell.core.snapshot().peers)
        self._asked = [*dict.fromkeys([*self._asked, *connected])][:ASKED_MAX]
        await self._seek(self._asked if groups else [])
        holders = self.found | await asyncio.to_thread(self._writers_by_group, groups)
        if holders != self.found:
            self.found = holders
            self._on_change()

    async def _seek(self, feeds: list[FeedId]) -> None:
        """Have exactly these feeds fetched for the search, instead of the previous ones."""
        if feeds != self._sought:
            self._sought = feeds
            quotas = await asyncio.to_thread(self._quotas, feeds)
            # ``inf``: there is no quota for all feeds together. ``is_private`` hides them from
            # strangers.
            self._context.shell.deliver(FeedsSought("key holders", quotas, inf, is_private=True))

    def _quotas(self, feeds: Sequence[FeedId]) -> dict[FeedId, float]:
        """Return how many more bytes may be stored of each feed."""
        log = self._context.store.log
        return {feed: FEED_BYTES_MAX - log.size(feed, 1, log.received(feed)) for feed in feeds}

    def _writers_by_group(self, groups: Sequence[GroupId]) -> dict[GroupId, tuple[FeedId, ...]]:
        """Return which of the asked peers have written to each group."""
        views = self._context.store.extra_views[PRIVATE_FILE]
        return {
            group: tuple(feed for feed in self._asked if has_written_in(views, feed, group))
            for group in groups
        }

    def _on_notice(self, notice: Notice) -> None:
        if self._is_looking and notice.topic == "connected":
            self._on_change()
