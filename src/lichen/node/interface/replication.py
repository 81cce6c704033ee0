"""Replication of feeds and blobs beyond the follow graph, on request of an app.

A peer *replicates* (fetches, stores and serves) the feeds of the people whom its owner follows, and
of those a few follows further. With ``peer.replication`` an app asks for more feeds and *blobs*
(files). Each request goes as an event to the *core*, which decides what is exchanged with whom; the
*shell* delivers it. Requests are filed under their *holder*, the app's name, so that one app does
not end another's.

The other methods tell an app how far it can trust what is stored here. Before a circle's poll is
closed automatically, for example, each member's feed must normally have been compared with another
peer since the deadline, and a second clock must confirm the deadline, as the own one may be wrong.

A *host* runs the peers of several *members* in one process, and fetches and relays for all of
them. On a member's peer, ``shell.host`` is the host's shell; on any other it is None. A feed is
*forked* if its author has signed two messages with the same sequence, which begin two *branches*.
"This run" is the time since the peer started.
"""

import asyncio
import time
from collections.abc import Iterable, Mapping, Sequence
from math import inf

from lichen.feed.message import BlobId, FeedId
from lichen.gossip.events import (
    BlobsOffered,
    BlobsSought,
    ComparisonsWanted,
    FeedsRemoved,
    FeedsSought,
    PartnersChanged,
)
from lichen.gossip.exchange.replication import BLOCK
from lichen.node.runtime.context import Context
from lichen.node.runtime.feed_limit import STOPPED
from lichen.node.runtime.online_time import has_stayed
from lichen.node.runtime.uptimes import read_uptime
from lichen.store.pending_writes import track_writes

HELD = "held "
"""The prefix of the settings that protect a blob from eviction: ``held HOLDER BLOB_ID``."""
REMOVED = "removed-feeds"
"""The setting with the blocked feeds from which the owner has deleted messages."""


class Replication:
    """One app's requests, and what the peer knows about missing messages and other clocks.

    Each call of ``fetch_feeds``, ``sync_with``, ``fetch_blobs`` or ``hold_blobs`` replaces the
    app's last call of that method.
    """

    __slots__ = ("_context", "_holder")

    def __init__(self, context: Context, holder: str) -> None:
        self._context = context
        self._holder = holder

    def fetch_feeds(
        self, quotas: Mapping[FeedId, float], total_bytes: float = inf, *, is_private: bool = False
    ) -> None:
        """Fetch and serve feeds in this run, unless the owner blocks them.

        ``quotas`` and ``total_bytes`` say by how many bytes each feed and all of them may still
        grow. They do not limit a feed that is replicated anyway. With ``is_private``, strangers do
        not learn of these feeds.
        """
        self._context.shell.deliver(
            FeedsSought(self._holder, quotas, total_bytes, (), is_private=is_private)
        )

    def sync_with(self, people: Iterable[FeedId]) -> None:
        """Exchange feeds with people in this run, unless either blocks the other.

        Their feeds are fetched, and hidden from strangers. Like the members of a private circle,
        they are dialled in rooms, and the owner's host, if there is one, treats them as the owner's
        contacts. They gain no trust by it.
        """
        feeds = tuple(sorted(people))
        # A holder of its own, so that this does not replace the app's ``fetch_feeds``.
        holder = f"{self._holder} partners"
        deliver = self._context.shell.deliver
        deliver(FeedsSought(holder, dict.fromkeys(feeds, inf), inf, is_private=True))
        deliver(PartnersChanged(holder, feeds))

    def fetch_blobs(
        self,
        blobs: Mapping[BlobId, FeedId],
        quotas: Mapping[FeedId, float],
        total_bytes: float = inf,
    ) -> None:
        """Request blobs in this run. Each is fetched if it fits its feed's quota and the total.

        ``blobs`` maps each blob to the feed whose quota it counts against. The sizes are in bytes.
        """
        self._context.shell.deliver(BlobsSought(self._holder, blobs, quotas, total_bytes))

    def hold_blobs(self, blobs: set[BlobId]) -> None:
        """Protect blobs from eviction and serve them to anybody, in later runs too.

        Blobs that the app held before, and that are not among these, are released.
        """
        local = self._context.store.local
        prefix = f"{HELD}{self._holder} "
        held_before = {
            name.removeprefix(prefix) for name in local.settings() if name.startswith(prefix)
        }
        for blob in held_before ^ blobs:
            local.set_setting(prefix + blob, True if blob in blobs else None)
        if held_before != blobs:
            added = tuple(blob for blob in blobs if blob not in held_before)
            withdrawn = tuple(map(BlobId, held_before - blobs))
            self._context.shell.deliver(BlobsOffered(self._holder, added, withdrawn))

    def blob_bytes(self) -> int:
        """Return the total size of the peer's blobs."""
        return self._context.store.blobs.total_bytes

    def paused(self, feeds: Iterable[FeedId]) -> list[FeedId]:
        """Return those of the feeds that a size limit keeps from being fetched. Thread-safe."""
        # A peer that is opened without a network has only the saved list.
        saved = self._context.store.local.setting(STOPPED)
        stopped = saved if isinstance(saved, dict) else {}
        core = self._context.shell.core
        return [feed for feed in feeds if feed in stopped or core.is_paused(feed)]

    def stopped_by_fork(self, feeds: Iterable[FeedId]) -> list[FeedId]:
        """Return those of the feeds that are proved to be forked, here or at the owner's host.

        Their new messages no longer arrive. Thread-safe.
        """
        log = self._context.store.log
        host = self._context.shell.host
        forked = log.forked()
        if host is not None:
            host_log = host.store.log
            # A member gets messages through the host, so a fork there counts here too, unless this
            # peer has more of the feed than the host.
            forked |= {
                feed for feed in host_log.forked() if log.received(feed) <= host_log.received(feed)
            }
        return [feed for feed in feeds if feed in forked]

    def on_other_branch(self, people: Iterable[FeedId]) -> list[FeedId]:
        """Return who is known to have another branch of the owner's forked feed.

        The owner's new messages no longer reach them. Thread-safe.
        """
        return [*filter(self._context.shell.copies.has_other_branch, people)]

    def unheard(self, feeds: Iterable[FeedId], since_s: float) -> list[FeedId]:
        """Return those of the feeds of which messages from before a Unix time may be missing.

        A feed is *heard* once this peer has stored all that a connected peer had of it, at or after
        ``since_s`` and in this run. The own feed always is. Peers do not mention unchanged feeds,
        except those of fellow members of circles, so this call also has the others compared from
        then on. Call it in the event loop.
        """
        shell = self._context.shell
        feed_ids = tuple(feeds)
        shell.deliver(ComparisonsWanted(feed_ids))
        if shell.host is None:
            return shell.core.unheard(feed_ids, since_s, time.time())
        # The host is always connected, so a comparison with it counts only for the feeds that it
        # has heard itself.
        unheard_by_host = shell.host.core.unheard(feed_ids, since_s, time.time())
        return shell.core.unheard(feed_ids, since_s, time.time(), unheard_by_host)

    def unmet(self, computers: Mapping[FeedId, Iterable[FeedId]], since_s: float) -> list[FeedId]:
        """Return the people whose own computer may have messages of theirs from before a Unix time.

        ``computers`` is ``Circles.computers``. Unlike in ``unheard``, a third peer's copy proves
        nothing: the computer must itself have been connected to this one at or after ``since_s``,
        in this run. People who run here are never returned. Call it in the event loop.
        """
        core = (self._context.shell.host or self._context.shell).core
        log = self._context.store.log
        here = self.feeds_here(only_running=True)
        now_s = time.time()

        def is_met(person: FeedId, computer: FeedId) -> bool:
            # How much of the person's feed their computer had. The person's own peer is tried
            # first: if they have left their host for a computer of their own, ``computers`` still
            # gives that host until their next message.
            lengths = (core.shown_by(peer, person, since_s, now_s) for peer in (person, computer))
            length = next((length for length in lengths if length is not None), None)
            return person in here or (length is not None and length <= log.received(person))

        return [
            person
            for computer, people in computers.items()
            for person in people
            if not is_met(person, computer)
        ]

    def has_stayed_online(self, since_s: float, for_s: float) -> bool:
        """Return whether this computer has been in reach for ``for_s`` seconds since a Unix time.

        The count begins again after more than a day without any connection. Only the computers of
        private circles keep this count. Thread-safe.
        """
        shell = self._context.shell.host or self._context.shell
        return has_stayed(shell.store.local, since_s, for_s, time.time())

    def clock_readings(self) -> dict[FeedId, float]:
        """Return the Unix time on the clock of each peer met in this run, when it last told it.

        Peers tell it when they connect, about every five minutes, and when the own clock jumps.
        A reading does not advance in between, so the own clock has no part in it. Any peer but
        those of ``feeds_here`` counts, also a stranger or a room, and it may be wrong. Call it in
        the event loop.
        """
        shell = self._context.shell
        of_host = shell.host.core.clock_readings() if shell.host else {}
        readings = of_host | shell.core.clock_readings()
        here = self.feeds_here()
        return {feed: at_s for feed, at_s in readings.items() if feed not in here}

    def phone_readings(self) -> list[float]:
        """Return the Unix time that each phone last told, of those signed in on this computer.

        Pages tell it with their requests. A reading does not advance in between, and is at most
        the own time at which it arrived. Call it in the event loop.
        """
        return self._context.shell.phone_clocks.readings()

    def phone_estimates(self) -> list[float]:
        """Return the Unix time that each phone of the last day should show now.

        It is a reason to doubt the own clock, and no proof. Call it in the event loop.
        """
        return self._context.shell.phone_clocks.estimates()

    def phone_news(self) -> asyncio.Event:
        """Return an event that is set when the time that phones report has advanced by a minute.

        The minute counts from the report that set the previous event.
        """
        return self._context.shell.phone_clocks.news()

    def feeds_here(self, *, only_running: bool = False) -> set[FeedId]:
        """Return the feeds that this computer signs: the owner's, or a host's and all members'.

        ``only_running`` leaves out the members whose peers are stopped. Call it in the event loop.
        """
        shell = self._context.shell
        host = shell.host or shell
        hosting = host.core.hosting
        members = hosting.running if only_running else hosting.members
        return {shell.keyring.id, host.keyring.id, *members}

    def cut_off(self, hosts: Mapping[FeedId, FeedId], from_s: float, to_s: float) -> set[FeedId]:
        """Return the hosted people whose host was absent at some point between two Unix times.

        ``hosts`` is ``Peer.hosts()``; the members who run here are added. Another host reports its
        absences itself, and one that has never reported counts as present. If its last report is
        over a day old, it counts as absent since then. Thread-safe.
        """
        shell = self._context.shell.host or self._context.shell
        here = shell.keyring.id
        hosts = {**hosts, **dict.fromkeys(shell.core.hosting.running - {here}, here)}
        now_s = time.time()
        return {
            feed
            for feed, host in hosts.items()
            # None asks for this computer's own record.
            if (uptime := read_uptime(shell.store.local, None if host == here else host))
            if uptime.was_absent(from_s, to_s, now_s)
        }

    def is_blocked_by(self, feed: FeedId) -> bool:
        """Return whether somebody is known to block the owner."""
        return self._context.shell.core.graph.value(feed, self._context.keyring.id) == BLOCK

    def is_stopped_by_block(self, feed: FeedId) -> bool:
        """Return whether the owner's block keeps a feed from being fetched. Thread-safe.

        It does not if one of the owner's circles needs the feed, unless the owner has removed it.
        """
        return self._context.shell.core.is_stopped_by_block(feed)

    def blocks_publicly(self, source: FeedId, target: FeedId) -> bool:
        """Return whether a public block is known here, or to the owner's host. Thread-safe."""
        shell = self._context.shell
        shells = (shell, shell.host) if shell.host else (shell,)
        return any(knower.core.blocks_publicly(source, target) for knower in shells)

    async def offered_by(self, neighbour: FeedId, blobs: Sequence[str]) -> set[str]:
        """Ask a connected peer which of these blobs it gives to strangers.

        Only a peer that runs Lichen can answer that.
        """
        shell = self._context.shell
        return await shell.copies.ask_offered(shell.relays, neighbour, blobs)

    def hosted_contacts(self, feed: FeedId) -> list[FeedId]:
        """Return the people hosted here who exchange messages with somebody hosted elsewhere."""
        hosting = self._context.shell.core.hosting
        return [] if feed in hosting.members else hosting.known_to(feed)


def report_removed(context: Context, *about_to_go: FeedId) -> None:
    """Tell the core which blocked feeds were deleted, so that no circle fetches them again.

    ``about_to_go`` are feeds that the caller is about to delete. The list is saved, and a feed
    leaves it when it is unblocked. Lichen 0.3 saved no list, so a blocked feed that has lost all
    messages counts too.
    """
    store = context.store
    saved = store.local.setting(REMOVED)
    listed_before = saved if isinstance(saved, list) else []
    edges = context.shell.core.graph.edges(context.keyring.id)
    blocked = sorted(feed for feed, relation in edges.items() if relation == BLOCK)
    listed = [feed for feed in blocked if feed in about_to_go or feed in listed_before]
    if listed != listed_before:
        # Tracked apart, so that the running call does not wait for this write: a full disk must not
        # prevent removing a feed.
        with track_writes():
            store.local.set_setting(REMOVED, [*listed] or None)
    removed = frozenset((*listed, *filter(store.log.is_emptied, blocked)))
    if removed != context.shell.core.removed_feeds():
        context.shell.deliver(FeedsRemoved(removed))


def held_blobs(context: Context) -> set[str]:
    """Return the blobs that any holder protects from eviction."""
    names = context.store.local.settings()
    return {name.rpartition(" ")[2] for name in names if name.startswith(HELD)}
