"""Supplies the core with peers to dial: saved clocks, addresses of pubs, and related settings.

The core (``gossip.Node``) chooses whom to dial, but does no I/O. ``Candidates`` gives it:

- *Clocks* of peers that were met before. A clock lists the feeds that a peer has.
- The addresses of *pubs* (servers that store feeds) that people announce in messages of the type
  ``pub``. They are *offered*: the core may dial them, but does not save them.
- The settings for a metered line, and for what strangers may learn.

Anybody can announce any address. So only verified messages of replicated feeds count, their number
is limited, and they are dialled through a ``PublicRoute``, which refuses private hosts.

``Service`` calls ``prepare`` before the core starts, and ``start`` once the peer listens. The shell
asks ``restricted`` before it dials any address but a site's (``sites.py``).
"""

import asyncio
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress

import msgspec

from lichen.feed.addresses import NetAddress, encode_address
from lichen.feed.content import pub_address_of
from lichen.feed.message import FeedId
from lichen.gossip import events
from lichen.node.logs import log
from lichen.node.neighbours.public import PublicRoute
from lichen.node.net.endpoints import transports_over
from lichen.node.net.transports.transport import Transport
from lichen.node.runtime.context import Context
from lichen.node.runtime.declared_settings import METERED, PUBS, TELL_STRANGERS
from lichen.node.runtime.hub import content_of
from lichen.node.runtime.loops import Loops
from lichen.node.tasks import wait_at_most
from lichen.store.errors import StoreError
from lichen.store.log import Stored
from lichen.store.views.queries import EVERYTHING, LogPage
from lichen.words import N_

FORGOTTEN = "pubs-forgotten"
"""The name in ``local.db`` of the list of peers whose address the user has removed."""

CLOCKS_MAX = 128  # the latest saved clocks that are loaded
EARLY_CLOCK_BYTES_MAX = 1 << 20  # read before the first dial; the rest follows later
FORGOTTEN_MAX = 1000  # the latest peers whose address the user has removed
READ_MESSAGES = 200  # pub messages at a time, so that the event loop is not held up
CALM_S = 5.0  # between two scans of a growing log: a new pub is not urgent
SCAN_S_MAX = 60.0
"""The longest wait for a new message before the next scan.

The proxy, the publishing guard and the hops (how many follows away a feed may be) can change
without one.
"""
PER_AUTHOR_MAX = 8  # the latest of each author, so that nobody fills the list alone
PER_PUB_MAX = 4  # addresses of one pub, as many as the core retains
OFFERED_MAX = 500  # addresses in all: most pubs in an old log are gone, and each costs dials

_decode_clock = msgspec.json.Decoder(dict[FeedId, int]).decode


class Candidates:
    """A peer's sources of candidates, apart from address book, rooms and local network."""

    def __init__(self, context: Context) -> None:
        self._context = context
        self._local = context.store.local
        self._route = PublicRoute(context.route, context.settings)
        """The route to announced pubs. It refuses outside hosts if we listen only on loopback."""
        self._friends_route = PublicRoute(context.route, context.settings, may_confine=False)
        """The route to the addresses that friends have sent, wherever this peer listens."""
        self._pubs = Pubs()
        self._read_to_no = 0
        """The position in the log up to which ``pub`` messages have been read."""
        self._clock_row = EVERYTHING
        """The row of the clock that was loaded last. The newest clock is loaded first."""
        self._clocks_left = CLOCKS_MAX
        self._loops = Loops(context.loops)
        self.offered: dict[str, FeedId] = {}
        """The pubs that have been offered to the core: the id of each, by address."""

    @property
    def is_metered(self) -> bool:
        """Return whether the connection is metered."""
        return METERED.read(self._local)

    def set_metered(self, is_metered: bool) -> None:
        """Dial fewer neighbours, or the usual number, now and in later runs."""
        self._local.set_setting(METERED.name, is_metered)
        self._context.shell.deliver(events.LinksChanged(is_metered=is_metered))

    @property
    def discloses_to_strangers(self) -> bool:
        """Return whether wanted and stored blobs and group members are disclosed to all peers."""
        return TELL_STRANGERS.read(self._local)

    def set_discloses_to_strangers(self, discloses_to_strangers: bool) -> None:
        """Disclose blobs and group members to every peer, or only to chosen ones, such as friends.

        This holds now and in later runs.
        """
        self._local.set_setting(TELL_STRANGERS.name, discloses_to_strangers)
        self._context.shell.deliver(events.DisclosureChanged(tells_all=discloses_to_strangers))

    @property
    def may_use_pubs(self) -> bool:
        """Return whether this run reads ``pub`` messages at all."""
        return self._context.settings.has_pubs and not self._route.leads_nowhere

    @property
    def uses_pubs(self) -> bool:
        """Return whether the addresses in ``pub`` messages are dialled."""
        return self.may_use_pubs and PUBS.read(self._local)

    def set_pubs(self, uses_pubs: bool) -> None:
        """Dial the addresses in ``pub`` messages or not, now and in later runs.

        Turning this off also closes the connections to pubs that are known only from such messages.
        """
        self._local.set_setting(PUBS.name, uses_pubs)
        shell = self._context.shell
        for link in [shell.link_of(exchange.connection) for exchange in shell.core.exchanges()]:
            if not uses_pubs and self._is_from_message(link.address):
                link.close("dismissed")
        self._update_offer()

    def forget(self, peer: FeedId) -> None:
        """Ignore ``pub`` messages about a peer whose address the user has removed."""
        others = [other for other in self._forgotten() if other != peer]
        self._local.set_setting(FORGOTTEN, [*others[1 - FORGOTTEN_MAX :], peer])
        self._update_offer()

    def _forgotten(self) -> list[str]:
        saved = self._local.setting(FORGOTTEN)
        return [str(peer_id) for peer_id in saved] if isinstance(saved, list) else []

    def restricted(self, address: str) -> Sequence[Transport] | None:
        """Return transports that lead only to public hosts, if somebody else named the address.

        That is an announced pub, or a TCP address that a friend has sent. For any other address,
        return None: the usual transports apply.
        """
        saved = self._local.address(address)
        if saved and saved.source == events.FROM_FRIEND and address.startswith("net:"):
            return transports_over(self._friends_route)
        return transports_over(self._route) if self._is_from_message(address) else None

    def _is_from_message(self, address: str) -> bool:
        """Return whether an address is known only from a ``pub`` message."""
        return address in self.offered and address not in self._addresses_from_other_sources()

    def _addresses_from_other_sources(self) -> set[str]:
        known = self._context.shell.core.snapshot().addresses
        return {entry.address for entry in known if entry.source != events.FROM_PUB}

    def prepare(self, is_online: bool) -> None:
        """Give the core what it needs for its first choice, before it starts.

        Options of this run, unless they are None, replace the saved settings. ``is_online`` is
        False for a peer that will not dial, and so needs no clocks.
        """
        settings = self._context.settings
        # A hosted member's peer runs on a host's computer, and at first knows only that host.
        if settings.hosted:
            host = settings.hosted.host
            self._context.shell.deliver(events.HostingChanged(host, frozenset([host]), frozenset()))
        for setting, value in ((METERED, settings.is_metered), (PUBS, settings.uses_pubs)):
            if value is not None:
                self._local.set_setting(setting.name, value)
        dial_settings = events.LinksChanged(
            self.is_metered, allows_loopback=settings.allows_loopback
        )
        self._context.shell.deliver(dial_settings)
        if settings.tell_strangers is not None:
            self.set_discloses_to_strangers(settings.tell_strangers)
        elif self.discloses_to_strangers:
            self._context.shell.deliver(events.DisclosureChanged(tells_all=True))
        if is_online:
            self._recall_clocks(EARLY_CLOCK_BYTES_MAX)

    def start(self) -> None:
        """Load the remaining clocks and watch for ``pub`` messages in the background."""
        self._loops.start("candidates", N_("Network"), self._run)

    async def close(self) -> None:
        """Stop the background task."""
        await self._loops.close()

    async def _run(self) -> None:
        """Load the remaining clocks in steps; then scan the log for pubs again and again."""
        while self._clocks_left:
            self._recall_clocks(EARLY_CLOCK_BYTES_MAX)
            await asyncio.sleep(0)
        while self.may_use_pubs:
            # Taken before the scan, so that a message that arrives during it is not missed.
            growth = self._context.hub.growth()
            if await self.scan():
                await wait_at_most(SCAN_S_MAX, growth.wait())
            await asyncio.sleep(CALM_S)

    def _recall_clocks(self, bytes_max: int) -> None:
        """Give the core the next saved clocks, until they amount to ``bytes_max``.

        A clock has a peer's latest sequence of each feed. After a crash of this peer, the saved
        sequences are not trusted, but they still show which feeds the other peer has.
        """
        while self._clocks_left and bytes_max > 0:
            row = None
            with suppress(StoreError):  # the core then estimates
                row = self._local.clock_before(self._clock_row)
            if row is None:
                self._clocks_left = 0
                return
            self._clock_row, peer, text = row
            self._clocks_left -= 1
            bytes_max -= len(text)
            with suppress(msgspec.MsgspecError):
                self._context.shell.deliver(events.ClockRecalled(peer, _decode_clock(text)))

    async def scan(self) -> bool:
        """Read new ``pub`` messages and update the offer; return whether the whole log is read.

        It does not hurry the index, and reads nothing while signatures are unverified. After an
        error of the store it returns True too, so that the next scan waits.
        """
        store = self._context.store
        try:
            has_more = True
            while has_more and not store.log.unaudited_count():
                has_more = self._read_more()
                await asyncio.sleep(0)
        except StoreError as error:
            log.warning("pubs-unreadable", reason=str(error))
            return True
        self._update_offer()
        return self._read_to_no >= store.log.last_no

    def _read_more(self) -> bool:
        """Read the next ``pub`` messages; return whether there may be more."""
        store = self._context.store
        last_no = store.log.last_no
        # A few new messages are read from the log. The index puts off adding them until it is read,
        # so reading it would cost a write to disk.
        if last_no - self._read_to_no <= READ_MESSAGES:
            self._pubs.add(list(store.log.between(self._read_to_no + 1, last_no, ["pub"])))
            self._read_to_no = last_no
            return False
        # The index may have gaps. Only the part from the log's first message on can be used.
        indexed_to_no = next((last for first, last in store.views.folded("index") if first <= 1), 0)
        page = LogPage(READ_MESSAGES, self._read_to_no, indexed_to_no + 1, newest_first=False)
        messages = store.views.by_type("pub", page)
        self._pubs.add(messages)
        if messages:
            self._read_to_no = messages[-1].received_no
        else:
            self._read_to_no = max(indexed_to_no, self._read_to_no)
        return bool(messages)

    def _update_offer(self) -> None:
        """Offer the core the best pubs, and withdraw the earlier offers that are not among them.

        An address that the core also knows from another source is not withdrawn.
        """
        shell = self._context.shell
        best = {}
        # After a restore, the guard blocks publishing until two peers confirm that the own feed is
        # complete. Two pubs with an old part of the feed must not be the ones that lift it.
        if self.uses_pubs and not shell.is_guarded:
            unwanted = {self._context.keyring.id, *self._forgotten()}
            members = shell.core.hosting.members  # hosted members choose no address for their host
            best = self._pubs.best(
                (feed for feed in shell.core.wanted() if feed not in members),
                lambda pub: pub.key not in unwanted and self._route.reaches(pub),
            )
        if best == self.offered:
            return
        known_otherwise = self._addresses_from_other_sources()
        for address in self.offered.keys() - best.keys() - known_otherwise:
            shell.deliver(events.AddressForgotten(address))
            del self.offered[address]
        new_offers = {
            address: peer for address, peer in best.items() if address not in self.offered
        }
        self.offered |= new_offers
        if new_offers:
            offers = (
                events.Address(address, peer, autoconnect=False, source=events.FROM_PUB)
                for address, peer in new_offers.items()
            )
            shell.deliver(events.AddressesOffered(tuple(offers)))


class Pubs:
    """The latest address that each author gave for each pub."""

    def __init__(self) -> None:
        self._by_author: dict[FeedId, dict[FeedId, NetAddress]] = {}
        """For each author, the address of each pub by its id, the oldest announcement first."""

    def add(self, messages: Iterable[Stored]) -> None:
        """Add ``pub`` messages in order of receipt. Invite codes are ignored."""
        for stored in messages:
            content = content_of(stored)
            pub = pub_address_of(content) if isinstance(content, dict) else None
            if pub is None or pub.seed is not None:  # an address with a seed is an invite code
                continue
            pubs_of_author = self._by_author.setdefault(stored.author, {})
            pubs_of_author.pop(pub.key, None)  # so that it moves to the end
            pubs_of_author[pub.key] = pub
            if len(pubs_of_author) > PER_AUTHOR_MAX:
                del pubs_of_author[next(iter(pubs_of_author))]

    def best(
        self, authors: Iterable[FeedId], is_usable: Callable[[NetAddress], bool]
    ) -> dict[str, FeedId]:
        """Return the ids of the usable pubs that these authors have announced, by address.

        Within the limits, earlier authors have precedence, and then later announcements.
        """
        pubs = dict.fromkeys(
            pub
            for author in authors
            if author in self._by_author
            for pub in reversed(self._by_author[author].values())
        )
        chosen: dict[str, FeedId] = {}
        counts: Counter[FeedId] = Counter()
        for pub in pubs:
            if len(chosen) == OFFERED_MAX:
                break
            if counts[pub.key] < PER_PUB_MAX and is_usable(pub):
                counts[pub.key] += 1
                chosen[encode_address(pub)] = pub.key
        return chosen
