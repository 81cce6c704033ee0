"""Tells the core which blobs are not only for confidants (``gossip/exchange/disclosure.py``).

These are the blobs that own messages name, those that programs added, and those that apps hold.
The own feed is read for them at each start, so imported and restored messages count as well.
"""

import asyncio
from collections import defaultdict
from collections.abc import Coroutine, Iterable
from typing import TYPE_CHECKING

from lichen.feed.boxes.texts import read_recps
from lichen.feed.message import BlobId, FeedId
from lichen.feed.refs import is_feed_id
from lichen.gossip import events
from lichen.node import limits
from lichen.node.carrying.holdings import blobs_in
from lichen.node.keyring import Keyring
from lichen.node.logs import log
from lichen.node.net.blob_room import sort_earlier_blobs
from lichen.node.net.blobs import ADDED, MARK
from lichen.node.net.further import HELD
from lichen.node.private import unseal
from lichen.node.shell import OWN_AT_ONCE
from lichen.store.errors import StoreError
from lichen.store.log import Stored

if TYPE_CHECKING:
    from lichen.node.service import Service

START_S_MAX = 0.5
"""How long listening waits for this: enough for most feeds. The rest follows in the background."""


class BlobSharing:
    """What one peer gives to strangers, for as long as it listens."""

    def __init__(self, service: "Service") -> None:
        self._service = service
        self._shell = service.shell
        self._tasks: set[asyncio.Task[None]] = set()

    async def start(self) -> None:
        """Tell what is there, and from now on what is published."""
        self._shell.on_own_messages = self._hear
        self._offer()
        self._begin(self._read(1, self._service.store.log.received(self._service.keyring.id)))
        if self._service.blobs.earlier:
            self._begin(self._offer_earlier())
        await asyncio.wait(self._tasks, timeout=START_S_MAX)

    async def close(self) -> None:
        """Stop."""
        self._shell.on_own_messages = lambda _first, _last: None
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)

    def _begin(self, work: Coroutine[None, None, None]) -> None:
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    def _offer(self) -> None:
        offered: dict[str, list[BlobId]] = defaultdict(list)
        for name, value in self._service.store.local.settings().items():
            holder, _, blob = name.removeprefix(HELD).rpartition(" ")
            if name.startswith(HELD):
                offered[holder].append(BlobId(blob))
            elif (name, value) == (MARK + blob, ADDED) and blob not in self._service.blobs.earlier:
                offered[ADDED].append(BlobId(blob))
        for holder, blobs in offered.items():
            self._shell.deliver(events.BlobsOffered(holder, tuple(blobs)))

    async def _offer_earlier(self) -> None:
        try:
            while not await sort_earlier_blobs(self._service):
                pass  # each try has waited for the views
        except StoreError as error:
            log.warning("earlier-blobs", reason=str(error))
        self._offer()

    def _hear(self, first: int, last: int) -> None:
        """Read a few new messages at once: a peer may ask for their blobs right away."""
        if last - first < OWN_AT_ONCE:
            first, named = self._read_run(first, last)
            self._tell(named)
        if first <= last:
            self._begin(self._read(first, last))

    async def _read(self, first: int, last: int) -> None:
        while first <= last:
            first, named = await asyncio.to_thread(self._read_run, first, last)
            self._tell(named)

    def _read_run(self, first: int, last: int) -> tuple[int, events.BlobsNamed]:
        """Return where to go on, and what the next own messages name."""
        keyring, run = self._service.keyring, []
        try:
            run = self._service.store.log.run(keyring.id, first, last, limits.RUN_BYTES_MAX)
        except StoreError as error:
            log.warning("own-feed-unreadable", reason=str(error))
        return (run[-1].sequence if run else last) + 1, _named_in(keyring, run)

    def _tell(self, named: events.BlobsNamed) -> None:
        if named.public or named.private:
            self._shell.deliver(named)


def _named_in(keyring: Keyring, messages: Iterable[Stored]) -> events.BlobsNamed:
    public: list[BlobId] = []
    private: dict[BlobId, tuple[FeedId, ...]] = {}
    for stored in messages:
        opened = unseal(keyring, stored)
        if opened is None:
            public += blobs_in(stored.data)
            continue
        for blob in blobs_in(opened.content.data):
            readers = filter(is_feed_id, read_recps(opened.content.value.get("recps")))
            private[blob] = (*private.get(blob, ()), *readers)
    return events.BlobsNamed(tuple(public), private)
