"""The size limit per feed: a feed that has reached it is not fetched beyond it.

Without it, a stranger's feed could fill the disk. ``FeedLimit`` measures the feeds that grow, and
tells the core, which decides what to replicate, which of them to stop. Nothing is deleted, and
stored messages are still served. A feed is measured after it has grown, so messages in transit are
still stored.

Not limited are the own feed, followed feeds, the members of private groups, the members whom this
peer hosts, and feeds with an exempting *tie*: something that an app reports as depending on the
feed, such as a shared account.
"""

import asyncio
import time
from collections.abc import Awaitable, Callable, Iterable
from contextlib import suppress
from math import inf

import msgspec

from lichen.feed.message import FeedId
from lichen.gossip.events import FeedsSought
from lichen.gossip.exchange.replication import FOLLOW
from lichen.node.errors import ApiError
from lichen.node.logs import log
from lichen.node.runtime.context import Context
from lichen.node.runtime.loops import Loops
from lichen.node.tasks import wait_at_most
from lichen.node.values import to_json
from lichen.store.errors import StoreError
from lichen.store.pending_writes import track_writes
from lichen.words import N_, Phrase

SETTING = "feed_limit"
"""The setting with the limit in bytes. It also names this module's events to the core."""
STOPPED = "feeds_at_limit"
"""The setting that lists the stopped feeds, so that the next run stops them before connecting."""
BYTES_DEFAULT = 200_000_000
"""Some 250,000 messages of the usual size: seventy a day for ten years."""
BYTES_MIN = 1_000_000
BYTES_MAX = 10**13
MESSAGE_BYTES_MAX = 3 * 8192
"""8,192 UTF-16 units as UTF-8. A feed that cannot have reached the limit is not measured."""
CHECK_S = 0.05
"""The pause between two checks while messages arrive."""
TIES_S = 5.0
"""The minimum time for which the exemption of a feed by a tie is cached."""
REST_FACTOR = 20
"""An exemption is cached this many times as long as asking the apps took, if that is longer."""


class Tie(msgspec.Struct, frozen=True, rename="camel"):
    """Something that depends on the messages of a feed: an account, a group, a repository."""

    kind: str
    """A word for programs, such as ``account``."""
    label: Phrase
    """The same for people, translated."""
    name: str
    """One line; if it is empty, ``people`` are named."""
    path: str
    """The path of its page."""
    people: tuple[FeedId, ...] = ()
    is_exempt: bool = False
    """The limit per feed does not apply. Only for what the owner has agreed to: anybody can write
    a message or propose a deal."""
    group: str | None = None
    """The group's id, if the tie is a private group."""
    unsettled: tuple[Phrase, ...] = ()
    """If the feed is the owner's: a sentence for each thing to settle there, such as a debt."""


TiesOf = Callable[[FeedId], Awaitable[list[Tie]]]
"""Asks all apps for their ties with a feed."""


class _Size(msgspec.Struct, frozen=True, array_like=True):
    """The bytes of a feed up to a sequence."""

    sequence: int = 0
    size: int = 0


class FeedLimit:
    """Measures feeds, and reports to the core which ones to stop."""

    def __init__(self, context: Context, ties_of: TiesOf) -> None:
        self.ties_of = ties_of
        self._context = context
        self._log = context.store.log
        self._stopped: dict[FeedId, _Size] = {}
        with suppress(msgspec.ValidationError):  # never set
            saved = context.store.local.setting(STOPPED)
            self._stopped = msgspec.convert(saved, dict[FeedId, _Size])
        self._checked_lengths = self._log.clock()
        """The number of messages of each feed at the last check."""
        self._cuts = self._log.cuts
        """How often a feed had been truncated when ``_sizes`` was begun."""
        self._sizes = {
            feed: size
            for feed, size in self._stopped.items()
            if size.sequence == self._checked_lengths.get(feed)
        }
        """The sizes measured so far. A saved one is reused if its feed still has that length."""
        self._large = set(self._stopped)
        """The feeds at the limit, including those that a tie exempts."""
        self._exemptions: dict[FeedId, tuple[bool, float]] = {}
        """Whether a tie exempts a feed, and the monotonic time until which that answer is used."""
        self._lock = asyncio.Lock()
        self._loops = Loops(context.loops)

    @property
    def bytes_max(self) -> int:
        """Return the limit; 0 for none."""
        saved = self._context.store.local.setting(SETTING)
        return saved if isinstance(saved, int) else BYTES_DEFAULT

    def feeds(self) -> list[FeedId]:
        """Return the feeds that the limit stops."""
        # ``_stopped`` is as of the last check. The owner may have followed or blocked a feed since.
        return [feed for feed in self._stopped if self._is_limited(feed)]

    async def change(self, bytes_max: object) -> None:
        """Set the limit, 0 for none, and apply it to all feeds. Raises ApiError."""
        if type(bytes_max) is not int or (bytes_max and not BYTES_MIN <= bytes_max <= BYTES_MAX):
            raise ApiError("usage", N_("The limit is between 1 MB and 10 TB, or 0 for none."))
        self._context.store.local.set_setting(SETTING, bytes_max)
        await self.check(is_thorough=True)

    async def sizes(self, feeds: Iterable[FeedId]) -> dict[FeedId, int]:
        """Return the size of each feed in bytes. Only messages not yet measured are read."""
        # A feed was truncated, so a measured size may include messages that are gone.
        if self._cuts != self._log.cuts:
            self._cuts = self._log.cuts
            self._sizes = {}
        known = self._sizes
        return await asyncio.to_thread(lambda: {feed: self._measure(feed, known) for feed in feeds})

    async def check(self, *, is_thorough: bool = False) -> None:
        """Apply the limit to the feeds that have grown, or with ``is_thorough`` to all."""
        async with self._lock:
            clock = self._log.clock()
            bytes_max = self.bytes_max or inf
            if is_thorough:
                self._checked_lengths = {}
                self._exemptions = {}
            # A large feed is checked even if it has not grown, since its ties may have changed.
            due = [
                feed
                for feed, count in clock.items()
                if count * MESSAGE_BYTES_MAX >= bytes_max
                and (count != self._checked_lengths.get(feed) or feed in self._large)
                and self._is_limited(feed)
            ]
            sizes = await self.sizes(due) if due else {}
            self._large = {feed for feed in due if sizes[feed] >= bytes_max}
            large = sorted(self._large)
            self._set_stopped({
                feed: self._sizes.get(feed, _Size())
                for feed in large
                if not await self._is_exempt(feed)
            })  # fmt: skip
            self._checked_lengths = clock

    async def start(self) -> None:
        """Stop the feeds that the last run stopped, unless exempt by now, and watch the log."""
        if self._stopped:
            self._set_stopped(self._stopped)
            await self._check_safely()
        self._loops.start("feed-limit", N_("Limit per person"), self._watch)

    async def close(self) -> None:
        """Stop watching, after a last check, so that the next run knows the stopped feeds."""
        if self._loops.is_running:
            await self._loops.close()
            await self._check_safely()

    async def _watch(self) -> None:
        while True:
            # Taken before the check, so that a message that arrives during it is not missed.
            grown = self._context.hub.growth()
            await self._check_safely()
            await asyncio.sleep(CHECK_S)
            # A tie can begin or end without a message.
            await wait_at_most(TIES_S if self._large else None, grown.wait())

    async def _check_safely(self) -> None:
        try:
            await self.check()
        except (StoreError, ApiError) as error:
            log.warning("feed-limit", reason=str(error))

    def _measure(self, feed: FeedId, known: dict[FeedId, _Size]) -> int:
        """Return a feed's size in bytes, and update it in ``known`` by reading its new messages."""
        size = known.get(feed, _Size())
        last = self._log.received(feed)
        if size.sequence < last:
            more = self._log.size(feed, size.sequence + 1, last)
            size = known[feed] = _Size(last, size.size + more)
        return size.size

    def _is_limited(self, feed: FeedId) -> bool:
        """Return whether the limit applies to a feed, disregarding ties."""
        core = self._context.shell.core
        own = self._context.keyring.id
        # Such a feed is not fetched anyway.
        if core.is_stopped_by_block(feed):
            return False
        edge = core.graph.value(own, feed)
        is_chosen = feed == own or edge == FOLLOW or feed in core.hosting.members
        return not (is_chosen or core.is_member(feed))

    async def _is_exempt(self, feed: FeedId) -> bool:
        """Return whether a tie exempts a feed. Asking all apps can be slow, so it is cached."""
        is_exempt, until = self._exemptions.get(feed, (False, -inf))
        if (began := time.monotonic()) >= until:
            ties = await self.ties_of(feed)
            is_exempt = any(tie.is_exempt for tie in ties)
            now = time.monotonic()
            self._exemptions[feed] = is_exempt, now + max(TIES_S, REST_FACTOR * (now - began))
        return is_exempt

    def _set_stopped(self, feeds: dict[FeedId, _Size]) -> None:
        """Make these the stopped feeds: tell the core, save them, and announce the new ones."""
        context = self._context
        before = self._stopped
        self._stopped = feeds
        # Even if they are unchanged: the core resumes a feed in which the audit of signatures has
        # found an invalid message.
        if feeds or before:
            context.shell.deliver(FeedsSought(SETTING, {}, 0, stopped=tuple(feeds)))
        if feeds != before:
            # Tracked apart from the running call, which a full disk would otherwise fail. It must
            # stay possible to list and remove feeds then.
            with track_writes():
                context.store.local.set_setting(STOPPED, to_json(feeds) or None)
        for feed in feeds.keys() - before.keys():
            context.hub.notify("limited", feed=feed)
