"""Reports to the core which blobs strangers may fetch (``gossip/exchange/blob_peer.py``).

A *stranger* is a peer that the owner has not chosen by a follow, a group or an address. Strangers
should not learn which files (blobs) this peer has, so by default they get only these:

- *named* ones, whose id is in an own message; if that is private, only its readers get them;
- *offered* ones, which a program has added (the mark ``ADDED``), or which an app holds.

A pub offers all its blobs, and a host gives more to the contacts of its members.

The core (``gossip.Node``) enforces the rule, and this module gives it the lists. The own feed is
scanned at each start, so imported and restored messages count as well. While the own feed is
fetched from peers, so are the blobs that it names, within the core's limit on wants.
"""

import asyncio
from collections import defaultdict
from collections.abc import Iterable
from functools import partial

from lichen.feed.boxes.texts import named_readers, read_recps
from lichen.feed.message import BlobId, FeedId
from lichen.feed.refs import blobs_in, is_feed_id
from lichen.gossip import events
from lichen.node.interface.replication import HELD
from lichen.node.logs import log
from lichen.node.net.blob_quota import BlobQuota
from lichen.node.net.blobs import ADDED, MARK, SENT, UNSENT
from lichen.node.private.boxes import unseal
from lichen.node.runtime import limits
from lichen.node.runtime.context import Context
from lichen.node.runtime.keyring import Keyring
from lichen.node.runtime.loops import Function, Loops
from lichen.node.runtime.shell import OWN_AT_ONCE
from lichen.store.errors import StoreError
from lichen.store.log import Stored
from lichen.words import N_

START_S_MAX = 0.5
"""How long listening waits for the scan: enough for most feeds. The rest runs in the background."""


class BlobSharing:
    """Tracks the blobs that one peer serves to strangers, while it listens."""

    def __init__(self, context: Context, quota: BlobQuota) -> None:
        self._quota = quota
        self._context = context
        self._shell = context.shell
        self._loops = Loops(context.loops)

    async def start(self) -> None:
        """Report the existing blobs, and then those of each new own message."""
        self._shell.on_own_messages = self._on_own_messages
        self._report_offered()
        last = self._context.store.log.received(self._context.keyring.id)
        tasks = [self._spawn(partial(self._scan, 1, last))]
        if self._context.shell.blobs.earlier:
            tasks.append(self._spawn(self._sort_earlier_and_report))
        await asyncio.wait(tasks, timeout=START_S_MAX)

    async def close(self) -> None:
        """Stop reporting, and cancel the scans that are still running."""
        self._shell.on_own_messages = lambda _first, _last: None
        await self._loops.close()

    def _spawn(self, work: Function) -> asyncio.Task[None]:
        return self._loops.start("blob-sharing", N_("Pictures"), work)

    def _report_offered(self) -> None:
        """Report the blobs that apps hold or programs have added, as the settings record them."""
        offered: dict[str, list[BlobId]] = defaultdict(list)
        for name, value in self._context.store.local.settings().items():
            # The settings are named "held HOLDER BLOB_ID" and "blob BLOB_ID". An earlier release
            # marked private files as added too, so its blobs wait until they have been sorted.
            holder, _, blob = name.removeprefix(HELD).rpartition(" ")
            if name.startswith(HELD):
                offered[holder].append(BlobId(blob))
            elif (name, value) == (MARK + blob, ADDED) and blob not in self._shell.blobs.earlier:
                offered[ADDED].append(BlobId(blob))
        for holder, blobs in offered.items():
            self._shell.deliver(events.BlobsOffered(holder, tuple(blobs)))

    async def _sort_earlier_and_report(self) -> None:
        """Separate an earlier release's private files from its added ones; then report again."""
        try:
            while not await self._quota.sort_earlier():
                pass  # each attempt waits for the views
        except StoreError as error:
            log.warning("earlier-blobs", reason=str(error))
        self._report_offered()

    def _on_own_messages(self, first: int, last: int) -> None:
        """Report the blobs of the new own messages with the sequences ``first`` to ``last``.

        A few are read at once, without a thread: a peer may ask for their blobs right away.
        """
        if last - first < OWN_AT_ONCE:
            first, named = self._read_run(first, last)
            self._report_named(named)
        if first <= last:
            self._spawn(partial(self._scan, first, last))

    async def _scan(self, first: int, last: int) -> None:
        while first <= last:
            first, named = await asyncio.to_thread(self._read_run, first, last)
            self._report_named(named)

    def _read_run(self, first: int, last: int) -> tuple[int, events.BlobsNamed]:
        """Read own messages up to a size limit; return the next sequence and the blobs they name.

        If nothing can be read, the next sequence is after ``last``, which ends the scan.
        """
        keyring = self._context.keyring
        run = []
        try:
            run = self._context.store.log.run(keyring.id, first, last, limits.RUN_BYTES_MAX)
        except StoreError as error:
            log.warning("own-feed-unreadable", reason=str(error))
        return (run[-1].sequence if run else last) + 1, named_in(keyring, run)

    def _report_named(self, named: events.BlobsNamed) -> None:
        if named.public or named.private:
            self._shell.deliver(named)
        # A host keeps copies of its members' files, except of those marked ``UNSENT``, which belong
        # to drafts. These blobs are in a published message, so that mark must go.
        if self._context.settings.hosted:
            for blob in (*named.public, *named.private):
                if self._shell.blobs.mark(blob) == UNSENT:
                    self._shell.blobs.set_mark(blob, SENT)
        # The guard is up while the own feed is fetched from peers, as after a restore.
        if self._shell.is_guarded:
            for blob in (*named.public, *named.private):
                self._shell.blobs.want(blob)


def named_in(keyring: Keyring, messages: Iterable[Stored]) -> events.BlobsNamed:
    """Return the blobs that own messages name, the private ones with their readers' ids.

    A group is no feed, so it adds no reader. Its members are not strangers anyway.
    """
    public: list[BlobId] = []
    private: dict[BlobId, tuple[FeedId, ...]] = {}
    for stored in messages:
        unsealed = unseal(keyring, stored)
        if unsealed is None:  # public, or else encrypted content in which no id can be found
            public += blobs_in(stored.data)
            continue
        for blob in blobs_in(unsealed.content.data):
            readers = filter(is_feed_id, read_recps(named_readers(unsealed.content.value)))
            private[blob] = (*private.get(blob, ()), *readers)
    return events.BlobsNamed(tuple(public), private)
