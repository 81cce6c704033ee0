"""Finds a member of a group among the connected peers, when only the own feed has come back.

The members of a group are hidden from strangers, and only the feeds of its creator and the owner's
inviter say who is no stranger. So another member who dials would never be asked for them. Asking a
peer for its own feed reveals nobody, and a message to the group in it proves that it has the key.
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
"""The peers that are asked in one run: more than are likely to dial from one street."""
FEED_BYTES_MAX = 5 * 10**6
"""What is stored of each one's feed: years of writing before they joined the group."""


class KeyHolders:
    """Asks connected peers for their feeds. ``on_change`` must lead to another ``look``."""

    def __init__(self, context: Context, on_change: Callable[[], None]) -> None:
        self.found: dict[GroupId, tuple[FeedId, ...]] = {}
        """Who has shown in this run to have the key of each group. Any thread may read it."""
        self._context = context
        self._on_change = on_change
        self._asked: list[FeedId] = []
        self._sought: list[FeedId] = []
        self._is_looking = False
        context.hub.listen(self._on_notice)

    async def look(self, groups: Sequence[GroupId]) -> None:
        """Look for members of the groups whose first feeds are missing. Without any, stop."""
        self._is_looking = bool(groups)
        connected = (each.peer for each in self._context.shell.core.snapshot().peers)
        self._asked = [*dict.fromkeys([*self._asked, *connected])][:ASKED_MAX]
        await self._seek(self._asked if groups else [])
        found = self.found | await asyncio.to_thread(self._writers, groups)
        if found != self.found:
            self.found = found
            self._on_change()

    async def _seek(self, feeds: list[FeedId]) -> None:
        if feeds != self._sought:
            self._sought = feeds
            quotas = await asyncio.to_thread(self._quotas, feeds)
            self._context.shell.deliver(FeedsSought("key holders", quotas, inf, is_private=True))

    def _quotas(self, feeds: Sequence[FeedId]) -> dict[FeedId, float]:
        log = self._context.store.log
        return {feed: FEED_BYTES_MAX - log.size(feed, 1, log.received(feed)) for feed in feeds}

    def _writers(self, groups: Sequence[GroupId]) -> dict[GroupId, tuple[FeedId, ...]]:
        views = self._context.store.extra_views[PRIVATE_FILE]
        return {
            group: tuple(feed for feed in self._asked if has_written_in(views, feed, group))
            for group in groups
        }

    def _on_notice(self, notice: Notice) -> None:
        if self._is_looking and notice.topic == "connected":
            self._on_change()
