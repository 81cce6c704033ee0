"""Has the core fetch the feeds of the owner's circles at any distance, and meet their members.

They are extra feeds: their authors gain no trust, and the limit per feed applies. Those of private
circles are hidden from strangers. The owner's block stops none of them, unless the owner has also
removed its messages.

The computers of private circles are met too, since a host need not be a member. A host also meets
the computers of its members' circles, if it has agreed to serve these circles.
"""

import asyncio
import time
from collections.abc import Callable, Iterable, Sequence
from itertools import islice
from math import inf

import msgspec

from lichen.feed.boxes.groups import GroupId
from lichen.feed.circles import MEMBER, Circle
from lichen.feed.hosts import latest
from lichen.feed.message import FeedId
from lichen.feed.sites import Street, dialled_sites, site_address, street_of
from lichen.feed.statements import Statement
from lichen.gossip.events import FeedsSought, FellowsChanged, PartnersChanged, SitesChanged
from lichen.gossip.exchange.replication import SharedMinutes
from lichen.node.interface.circles import CIRCLES, Circles
from lichen.node.interface.replication import report_removed
from lichen.node.interface.statements import Statements
from lichen.node.invites.pending_circles import ADMISSIONS
from lichen.node.logs import log
from lichen.node.private.groups import Groups
from lichen.node.private.messages import PrivateMessages
from lichen.node.runtime import limits
from lichen.node.runtime.context import Context
from lichen.node.runtime.loops import Loops
from lichen.node.tasks import wait_at_most
from lichen.store.errors import StoreError
from lichen.words import N_

FEEDS_MAX = 1_000
"""Feeds fetched for one circle: a steward can replace all members before each close."""
CHECK_S = 0.05
"""The shortest pause between two checks while messages arrive or are folded."""
REST_FACTOR = 10
"""The pause is this many times as long as the check took."""
REST_S_MAX = 5.0
NEWCOMER_REST_S_MAX = 0.2
"""The same while a hosted member's page waits for their circle."""


class Needs(msgspec.Struct, frozen=True):
    """The feeds to fetch and the people to meet, each with whether a public circle names it."""

    feeds: dict[FeedId, bool] = {}
    fellows: dict[FeedId, bool] = {}
    has_posters: bool = False
    """A circle that the owner is or was in has ever had a poster, or admitted somebody nearby."""
    hosts: dict[FeedId, FeedId] = {}
    """The host of each hosted fellow."""
    named_hosts: dict[FeedId, FeedId] = {}
    """The host that each person has named in their own feed. No steward can change that."""
    minutes: list[SharedMinutes] = []
    sites: dict[FeedId, tuple[str, ...]] = {}
    """As ``SitesChanged.addresses``."""
    streets: list[Street] = []
    """The owner's present circles that have a host. A hosted peer has neither these nor sites."""
    applicants: set[FeedId] = set()
    """Who has the key of a private circle, and waits to be admitted."""
    ever_members: set[FeedId] = set()
    computers: set[FeedId] = set()
    """The other computers of the owner's private circles, and of the stewards who have yet to learn
    that the owner has left. For a hosted owner, only of the circles that the host serves.
    """
    hosted_members: set[FeedId] = set()
    """The members of those circles who are listed at a host, even if they have moved out."""
    serving_hosts: set[FeedId] = set()
    """As ``FellowsChanged.serving_hosts``."""


class CircleFeeds:
    """Tells the core which feeds the circles need. ``needs`` may be read from any thread."""

    def __init__(
        self,
        context: Context,
        circles: Circles,
        minutes: Statements,
        groups: Groups,
        private: PrivateMessages,
    ) -> None:
        self.needs = Needs()
        self.on_computers: Callable[[], None] = lambda: None
        """Called when ``needs.computers`` has changed."""
        self._computers_of_hosted: set[FeedId] = set()
        self._delivered = self.needs
        """What the core knows. It lags behind ``needs`` if telling it has failed."""
        self._context = context
        self._circles = circles
        self._minutes = minutes
        self._groups = groups
        self._private = private
        self._version: object = None
        self._was_complete = False
        self._is_online = False
        self._lock = asyncio.Lock()
        self._woken = asyncio.Event()
        self._checked, self._changed = asyncio.Event(), asyncio.Event()
        self._loops = Loops(context.loops)

    async def start(self, *, is_online: bool) -> None:
        """Apply the minutes as far as they are folded, and watch them if the peer is online."""
        self._is_online = is_online
        await self._check()
        if is_online:
            self._loops.start("circle-feeds", N_("Circles"), self._watch)

    async def close(self) -> None:
        """Stop watching."""
        await self._loops.close()

    def computers(self) -> set[FeedId]:
        """Return the computers that this one lets in and looks for, also for hosted members."""
        return self.needs.computers | self._computers_of_hosted

    def set_computers_of_hosted(self, computers: set[FeedId]) -> None:
        """Name the ``Needs.computers`` of all members whom this peer hosts."""
        others = computers - {self._context.keyring.id}
        if others != self._computers_of_hosted:
            self._computers_of_hosted = others
            self._context.shell.deliver(PartnersChanged("hosted circles", tuple(sorted(others))))

    def wake(self) -> None:
        """Check again, because private messages may have become readable."""
        self._woken.set()

    def next_check(self) -> asyncio.Event:
        """Return an event that is set when more messages have arrived or are folded."""
        return self._checked

    def next_change(self) -> asyncio.Event:
        """Return an event that is set when a circle or group has changed, and the core knows."""
        return self._changed

    async def settle(self) -> bool:
        """Wait briefly until ``needs`` reflects the whole log; return whether it does."""
        await self._circles.folded()
        # Somebody without circles need not wait until the feeds of others are folded.
        if not self.needs.feeds and await asyncio.to_thread(self._has_own_feed):
            await self._groups.folded()  # a restored feed may have brought keys
            await self._check()
            if not self.needs.feeds:
                return True
        folded = self._context.store.wait_folded(CIRCLES.public.name, CIRCLES.private.name)
        is_folded = await wait_at_most(limits.FOLD_S_MAX, asyncio.wrap_future(folded))
        await self._groups.folded()
        await self._check()
        return is_folded

    def _has_own_feed(self) -> bool:
        store = self._context.store
        own = self._context.keyring.id
        files = (CIRCLES.public, store.views), (CIRCLES.private, self._private.views)
        last = store.log.received(own)
        return all(views.indexed_to(view.name, own) >= last for view, views in files)

    async def _watch(self) -> None:
        while True:
            self._woken.clear()
            news = self._context.hub.growth(), self._woken
            began = time.monotonic()
            is_complete = self._circles.is_complete()
            await self._check()
            self._checked.set()
            self._checked = asyncio.Event()
            rest_s = REST_FACTOR * (time.monotonic() - began)
            if self._context.store.local.setting(ADMISSIONS):
                rest_s = min(rest_s, NEWCOMER_REST_S_MAX)
            await asyncio.sleep(min(max(CHECK_S, rest_s), REST_S_MAX))
            # Waiting for the views instead would have them folded before those of open pages.
            if is_complete:
                await _any_of(news)

    async def _check(self) -> None:
        async with self._lock:
            report_removed(self._context)
            is_complete = self._circles.is_complete()
            version = self._basis()
            # A step may have waited for the rest of the log, even if that was only chat.
            if version == self._version and (self._was_complete or not is_complete):
                return
            try:
                needs = await asyncio.to_thread(self._read)
            except StoreError as error:  # the views are rebuilt, which changes the version
                log.warning("circle-feeds", reason=str(error))
            else:
                self._apply(needs)
            self._version = version
            self._was_complete = is_complete
            self._changed.set()
            self._changed = asyncio.Event()

    def _basis(self) -> object:
        store = self._context.store
        groups = self._private.views.changes("groups") if store.extra_views else 0
        graph = self._context.shell.core.graph
        # The owner's block holds back the key of somebody who came by a poster.
        relations = dict(graph.edges(self._context.keyring.id)) if self.needs.has_posters else {}
        return self._circles.version(), groups, store.log.cuts, relations

    def _read(self) -> Needs:
        own = self._context.keyring.id
        joined = self._circles.joined()
        needs = Needs(has_posters=any(map(_takes_requests, self._circles.of(own))))

        def add(feeds: Sequence[FeedId], fellows: Sequence[FeedId], *, is_public: bool) -> None:
            for found, more in (needs.feeds, feeds), (needs.fellows, fellows):
                found |= {feed: is_public or found.get(feed, False) for feed in more}

        def add_computers(circle: Circle, members: Iterable[FeedId]) -> None:
            if circle.group is None:
                return
            computers = [circle.computer_of(member) for member in members]
            add((), computers, is_public=False)
            terms = self._context.settings.hosted
            if terms is None or circle.is_served_by(terms.host):
                needs.computers.update(computers)

        for circle in joined:
            fellows = [*circle.remaining(), circle.steward]  # one who has left can hand it back
            add(circle.feeds[:FEEDS_MAX], fellows, is_public=circle.group is None)
            add_computers(circle, fellows)
            if circle.group is not None:
                needs.hosted_members.update(circle.hosted.keys() & circle.remaining())
            needs.serving_hosts.update(circle.hosts_in_use())
            needs.minutes.append(_shared_minutes(circle, fellows))
            old = self._circles.get(circle.continues) if circle.continues else None
            if old and old.is_continued_by_deputy(circle, own):
                # Who may write in a continuation follows from the old minutes.
                shared = _shared_minutes(old, fellows)
                add([*shared.lasts], (), is_public=old.group is None)
                needs.minutes.append(shared)
        for circle in self._circles.unfinished():
            # The steward has to learn that the owner has left; an heir has to reach the others.
            fellows = circle.remaining() if circle.steward == own else [circle.steward]
            add(circle.feeds[:FEEDS_MAX], fellows, is_public=circle.group is None)
            add_computers(circle, fellows)
        for circle in self._circles.of(own):
            add((), self._in_chat(circle), is_public=False)
            if circle.group and circle.steward != own and own in circle.leavers():
                # Also after the owner has left the group, until the minutes record it.
                add([circle.steward], [circle.steward], is_public=False)
                add_computers(circle, [circle.steward])
        for key, founder in self._circles.awaited().items():
            public = self._minutes.read(own, _asked_in_public)
            add([founder], [founder], is_public=key in public)
        needs.fellows.pop(own, None)
        needs.computers.discard(own)
        hosts = self._circles.hosts() if needs.fellows else {}
        needs.hosts.update({feed: host for feed, host in hosts.items() if feed in needs.fellows})
        said = latest(each.introductions for each in self._circles.of(own))
        needs.named_hosts.update({feed: each.host for feed, each in said.items() if each.host})
        if not self._context.settings.hosted:
            self._add_streets(needs, joined)
            self._add_sites(needs)
        return needs

    def _add_streets(self, needs: Needs, joined: Sequence[Circle]) -> None:
        for circle in joined:
            needs.ever_members.update(circle.ever_members)
            needs.applicants.update(circle.applicants() if circle.group else ())
            if circle.host_offers and self._circles.continuation(circle) not in joined:
                needs.streets.append(street_of(circle))

    def _add_sites(self, needs: Needs) -> None:
        """Add the sites of the circles with whose members the owner still has to sync."""
        own = self._context.keyring.id
        for circle in self._circles.of(own):
            if not circle.host_offers:
                continue
            for feed in circle.host_offers:
                needs.sites.setdefault(feed, ())
            is_inside = own in circle.members or circle.has_joined(own) or self._in_chat(circle)
            if own in circle.removals.excluded or not is_inside:
                continue
            # A deputy withdraws the old offer, maybe before the owner has followed them.
            new = self._circles.continuation(circle)
            sites = dialled_sites(circle) | (dialled_sites(new) if new else {})
            for feed, origin in sites.items():
                addresses = {*needs.sites.get(feed, ()), site_address(origin, feed)}
                needs.sites[feed] = tuple(sorted(addresses))
        needs.sites.pop(own, None)

    def _in_chat(self, circle: Circle) -> list[FeedId]:
        """Return the present and former members who share the chat of a circle with a poster.

        They may follow nobody, so nothing else connects them once their membership has ended.
        """
        if not (circle.group and _takes_requests(circle) and self._circles.is_open(circle)):
            return []
        group = GroupId(circle.group)
        is_left = self._groups.memberships.is_left
        people = circle.ever_members - circle.removals.excluded
        if self._context.keyring.id not in people:
            return []
        return [e for e in circle.feeds[:FEEDS_MAX] if e in people and not is_left(group, e)]

    def _apply(self, needs: Needs) -> None:
        before = self._delivered
        deliver = self._context.shell.deliver
        self.needs = needs
        self._context.shell.copies.hosts = needs.hosts
        if needs.feeds != before.feeds:
            for holder, is_public in ("public circles", True), ("private circles", False):
                quotas = {feed: inf for feed in needs.feeds if needs.feeds[feed] == is_public}
                deliver(FeedsSought(holder, quotas, inf, is_private=not is_public))
        event = _fellows_changed(needs)
        if event != _fellows_changed(before):
            deliver(event)
        sites = self._sites_changed(needs)
        if sites != self._sites_changed(before):
            deliver(sites)
        if needs.computers != before.computers:
            self.on_computers()
        self._delivered = needs

    def _sites_changed(self, needs: Needs) -> SitesChanged:
        hosts = {host for each in needs.streets for host in each.hosts}
        if last_host := needs.named_hosts.get(self._context.keyring.id):
            hosts.add(last_host)
        sites = needs.sites if self._is_online else {}
        return SitesChanged(sites, frozenset(hosts), frozenset(needs.computers))


def _takes_requests(circle: Circle) -> bool:
    """Return whether a circle has had a poster, or has admitted somebody by open invitation."""
    return bool(circle.posters or circle.names)


def _fellows_changed(needs: Needs) -> FellowsChanged:
    return FellowsChanged(
        fellows=needs.fellows,
        needed=frozenset(needs.feeds),
        minutes=tuple(needs.minutes),
        hosts=needs.named_hosts,
        serving_hosts=frozenset(needs.serving_hosts),
    )


def _shared_minutes(circle: Circle, readers: Sequence[FeedId]) -> SharedMinutes:
    """Return how much of which feeds it takes to read a circle's minutes."""
    lasts = {each.statement.author: each.statement.sequence for each in circle.minutes}
    for feed, until in islice(circle.removals.until.items(), FEEDS_MAX):
        lasts[feed] = max(until, lasts.get(feed, 0))
    return SharedMinutes(frozenset(readers), lasts)


def _asked_in_public(feed: str, statements: Sequence[Statement]) -> list[object]:
    """Return the circles that a feed has named in public requests."""
    own = (each for each in statements if each.author == feed and each.type == MEMBER)
    return [each.content.get("circle") for each in own if not each.readers]


async def _any_of(events: Sequence[asyncio.Event]) -> None:
    waits = [asyncio.create_task(each.wait()) for each in events]
    try:
        await asyncio.wait(waits, return_when=asyncio.FIRST_COMPLETED)
    finally:
        for each in waits:
            each.cancel()
