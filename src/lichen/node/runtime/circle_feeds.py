"""Has the core fetch the feeds of the owner's circles at any distance, and meet their members.

The core (``gossip``) decides what to replicate and whom to dial, and does not read circles. But
members need each other's messages without following each other. So ``CircleFeeds`` reads the
circles whenever they change, sums them up as ``Needs``, and tells the core what is different.

These are extra feeds: their authors gain no trust, and the limit per feed applies. Those of private
circles are hidden from strangers. The owner's block stops none of them, unless the owner has also
removed its messages.

The computers of private circles are met too, since a host need not be a member. A host also meets
the computers of its members' circles, if it has agreed to serve these circles.

    minutes       the record of a circle's members, in the feeds of its stewards
    fellow        another member of one of the owner's circles
    group         the shared key and chat of a private circle; a public circle has none
    computer      a member's own peer, or that of the host who runs their peer
    site          a host's web address, which members' computers dial
    street        the computers and sites of a circle that has a host, typically one of neighbours
    poster        a reusable link for asking to join a circle
    continuation  a new circle that carries on an old one, usually founded by its deputy
    to fold       to index stored messages in a view, from which circles are read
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
from lichen.feed.message import FeedId, MsgId
from lichen.feed.permits import Permit, permit_of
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
"""The most feeds that are fetched for one circle.

Former members count too, and a steward can replace all members each time they close a question.
"""
CHECK_S = 0.05
"""The shortest pause between two checks while messages arrive or are folded."""
REST_FACTOR = 10
"""The pause is this many times as long as the check took, which limits the load."""
REST_S_MAX = 5.0
"""The longest pause."""
NEWCOMER_REST_S_MAX = 0.2
"""The longest pause while a new hosted member's page waits for their circle."""


class Needs(msgspec.Struct, frozen=True):
    """What the owner's circles need of the network. Only ``CircleFeeds._read`` fills it in."""

    feeds: dict[FeedId, bool] = {}
    """The feeds to fetch, each with whether a public circle names it."""
    fellows: dict[FeedId, bool] = {}
    """The people and computers to meet, each with whether a public circle names it."""
    in_chat: set[FeedId] = set()
    """The fellows, also former members, with whom the owner shares a private circle's chat."""
    has_posters: bool = False
    """A circle that the owner is or was in has ever had a poster, or admitted somebody nearby."""
    hosts: dict[FeedId, FeedId] = {}
    """The host of each hosted fellow."""
    named_hosts: dict[FeedId, FeedId] = {}
    """The host that each person has named in their own feed. No steward can change that."""
    minutes: list[SharedMinutes] = []
    """For each circle, the messages that its members give each other despite a block."""
    sites: dict[FeedId, tuple[str, ...]] = {}
    """The addresses to dial for everybody who has ever offered a site; empty if none is due."""
    streets: list[Street] = []
    """The owner's present circles that have a host. A hosted peer has neither these nor sites."""
    applicants: set[FeedId] = set()
    """Who has the key of a private circle, and waits to be admitted. Empty for a hosted peer."""
    ever_members: set[FeedId] = set()
    """The present and former members of the owner's circles. Empty for a hosted peer."""
    computers: set[FeedId] = set()
    """The other computers of the owner's private circles, and of the stewards who have yet to learn
    that the owner has left. For a hosted owner, only of the circles that the host serves.
    """
    hosted_members: set[FeedId] = set()
    """The members of private circles who are listed at a host, even if they have moved out."""
    serving_hosts: set[FeedId] = set()
    """The computers that run the key of a member other than their owner."""
    private_circles: dict[MsgId, Circle] = {}
    """The private circles that the owner has joined, against which permits are checked."""
    permits: dict[Permit, list[FeedId]] = {}
    """The proofs of the owner's admissions to these, each with the circle's computers."""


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
        self._checked_version: object = None
        self._was_complete = False
        """Whether the views had the whole log when the circles were last read."""
        self._is_online = False
        self._lock = asyncio.Lock()
        self._woken = asyncio.Event()
        self._checked = asyncio.Event()
        self._changed = asyncio.Event()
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
        """Have this host also meet the ``Needs.computers`` of all members whom it hosts."""
        others = computers - {self._context.keyring.id}
        if others != self._computers_of_hosted:
            self._computers_of_hosted = others
            self._context.shell.deliver(PartnersChanged("hosted circles", tuple(sorted(others))))

    def wake(self) -> None:
        """Check again, because private messages may have become readable."""
        self._woken.set()

    def next_check(self) -> asyncio.Event:
        """Return an event that is set after the next check, as when more messages are folded."""
        return self._checked

    def next_change(self) -> asyncio.Event:
        """Return an event that is set when a circle or group has changed, and the core knows."""
        return self._changed

    async def settle(self) -> bool:
        """Wait briefly until ``needs`` reflects the whole log; return whether it does.

        It is for callers that cannot wait for the next check, which may be seconds away, or whose
        peer is offline and does not watch the log.
        """
        await self._circles.folded()
        # Only own messages decide which circles the owner is in. So somebody without circles need
        # not wait until the feeds of others are folded.
        if not self.needs.feeds and await asyncio.to_thread(self._is_own_feed_folded):
            await self._groups.folded()  # a restored feed may have brought keys
            await self._check()
            if not self.needs.feeds:
                return True
        folded = self._context.store.wait_folded(CIRCLES.public.name, CIRCLES.private.name)
        is_folded = await wait_at_most(limits.FOLD_S_MAX, asyncio.wrap_future(folded))
        await self._groups.folded()
        await self._check()
        return is_folded

    def _is_own_feed_folded(self) -> bool:
        """Return whether both views of circles have all own messages."""
        store = self._context.store
        own = self._context.keyring.id
        files = (CIRCLES.public, store.views), (CIRCLES.private, self._private.views)
        last = store.log.received(own)
        return all(views.indexed_to(view.name, own) >= last for view, views in files)

    async def _watch(self) -> None:
        """Check whenever the log grows or ``wake`` is called, with a rest after each check."""
        while True:
            self._woken.clear()
            # Taken before the check, so that a message that arrives during it is not missed.
            wakers = self._context.hub.growth(), self._woken
            began = time.monotonic()
            is_complete = self._circles.is_complete()
            await self._check()
            self._checked.set()
            self._checked = asyncio.Event()
            rest_s = REST_FACTOR * (time.monotonic() - began)
            if self._context.store.local.setting(ADMISSIONS):
                rest_s = min(rest_s, NEWCOMER_REST_S_MAX)
            await asyncio.sleep(min(max(CHECK_S, rest_s), REST_S_MAX))
            # While the views are behind, the loop polls. Waiting for them instead would have them
            # folded before those of open pages.
            if is_complete:
                await _any_of(wakers)

    async def _check(self) -> None:
        """Read the circles and tell the core, unless nothing has changed since the last time."""
        async with self._lock:
            # The core has to know which blocked feeds were deleted, or it would fetch them again.
            report_removed(self._context)
            is_complete = self._circles.is_complete()
            version = self._inputs_version()
            # Whoever waits for ``next_change`` may need complete views. So their completion counts
            # as a change, even if the rest of the log was only chat.
            has_become_complete = is_complete and not self._was_complete
            if version == self._checked_version and not has_become_complete:
                return
            try:
                needs = await asyncio.to_thread(self._read)
            except StoreError as error:  # the views are rebuilt, which changes the version
                log.warning("circle-feeds", reason=str(error))
            else:
                self._apply(needs)
            self._checked_version = version
            self._was_complete = is_complete
            self._changed.set()
            self._changed = asyncio.Event()

    def _inputs_version(self) -> object:
        """Return a value that changes when the circles have to be read again.

        It covers the minutes, the groups, and truncated feeds (``log.cuts``), but not chat
        messages.
        """
        store = self._context.store
        groups = self._private.views.changes("groups") if store.extra_views else 0
        graph = self._context.shell.core.graph
        # Somebody admitted by poster is not sent the group's key while the owner blocks them. So an
        # unblock has to wake the work that waits for ``next_change``.
        relations = dict(graph.edges(self._context.keyring.id)) if self.needs.has_posters else {}
        return self._circles.version(), groups, store.log.cuts, relations

    def _read(self) -> Needs:
        """Return the needs according to the views. It blocks, and runs in a thread."""
        own = self._context.keyring.id
        joined = self._circles.joined()
        needs = Needs(has_posters=any(map(_takes_requests, self._circles.of(own))))

        def add(feeds: Sequence[FeedId], fellows: Sequence[FeedId], *, is_public: bool) -> None:
            """Add feeds and fellows. One that any public circle names stays public."""
            for known, added in (needs.feeds, feeds), (needs.fellows, fellows):
                known |= {feed: is_public or known.get(feed, False) for feed in added}

        def add_computers(circle: Circle, members: Iterable[FeedId]) -> None:
            """Add the computers of some members, if their circle is private."""
            if circle.group is None:
                return
            computers = [circle.computer_of(member) for member in members]
            add((), computers, is_public=False)
            # The host lets these computers in, and a hosted member could found a circle and list
            # anybody. So the host itself must have agreed to serve it.
            terms = self._context.settings.hosted
            if terms is None or circle.is_served_by(terms.host):
                needs.computers.update(computers)

        for circle in joined:
            # A steward who has left still counts, because they can hand the circle back.
            fellows = [*circle.remaining(), circle.steward]
            add(circle.feeds[:FEEDS_MAX], fellows, is_public=circle.group is None)
            add_computers(circle, fellows)
            if circle.group is not None:
                needs.hosted_members.update(circle.hosted.keys() & circle.remaining())
                needs.private_circles[circle.id] = circle
                if permit := permit_of(circle, own):
                    needs.permits[permit] = [*circle.computers()]
            needs.serving_hosts.update(circle.hosts_in_use())
            needs.minutes.append(_shared_minutes(circle, fellows))
            old = self._circles.get(circle.continues) if circle.continues else None
            if old and old.is_continued_by_deputy(circle, own):
                # Who may write in a continuation follows from the old minutes.
                shared = _shared_minutes(old, fellows)
                add([*shared.lasts], (), is_public=old.group is None)
                needs.minutes.append(shared)
        # The owner has left these, but is still listed in their minutes or holds their seat.
        for circle in self._circles.unfinished():
            # The steward has to learn that the owner has left. If the circle was meanwhile handed
            # over to the owner, the owner has to reach the others.
            fellows = circle.remaining() if circle.steward == own else [circle.steward]
            add(circle.feeds[:FEEDS_MAX], fellows, is_public=circle.group is None)
            add_computers(circle, fellows)
        for circle in self._circles.of(own):
            needs.in_chat.update(feed for feed in self._in_chat(circle) if feed != own)
            if circle.group and circle.steward != own and own in circle.leavers():
                # The steward is needed until the minutes record that the owner has left, even if
                # the owner has left the group too.
                add([circle.steward], [circle.steward], is_public=False)
                add_computers(circle, [circle.steward])
        add((), sorted(needs.in_chat), is_public=False)
        # The owner has joined these circles, but their first message is still to come from the
        # founder.
        for circle_id, founder in self._circles.awaited().items():
            public_ids = self._minutes.read(own, _asked_in_public)
            add([founder], [founder], is_public=circle_id in public_ids)
        needs.fellows.pop(own, None)
        needs.computers.discard(own)
        hosts = self._circles.hosts() if needs.fellows else {}
        needs.hosts.update({feed: host for feed, host in hosts.items() if feed in needs.fellows})
        introductions = latest(circle.introductions for circle in self._circles.of(own))
        needs.named_hosts.update(
            {
                feed: introduction.host
                for feed, introduction in introductions.items()
                if introduction.host
            }
        )
        if not self._context.settings.hosted:
            self._add_streets(needs, joined)
            self._add_sites(needs)
        return needs

    def _add_streets(self, needs: Needs, joined: Sequence[Circle]) -> None:
        """Add the circles that have a host, and the people whom a site has to recognise."""
        for circle in joined:
            needs.ever_members.update(circle.ever_members)
            needs.applicants.update(circle.applicants() if circle.group else ())
            # A circle whose continuation the owner has joined is represented by that one.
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
            # A deputy who continues the circle withdraws their offer to host the old one, maybe
            # before the owner has joined the continuation. So its sites are dialled too.
            continuation = self._circles.continuation(circle)
            sites = dialled_sites(circle) | (dialled_sites(continuation) if continuation else {})
            for feed, origin in sites.items():
                addresses = {*needs.sites.get(feed, ()), site_address(origin, feed)}
                needs.sites[feed] = tuple(sorted(addresses))
        needs.sites.pop(own, None)

    def _in_chat(self, circle: Circle) -> list[FeedId]:
        """Return the present and former members who share a circle's chat with the owner.

        These stay in touch through rooms, sites and beeps, until they leave or are removed for
        good. A former member may still have a balance to settle, and may follow nobody.
        """
        if not (circle.group and self._circles.is_open(circle)):
            return []
        group = GroupId(circle.group)
        is_left = self._groups.memberships.is_left
        people = circle.ever_members - circle.removals.excluded
        if self._context.keyring.id not in people:
            return []
        feeds = circle.feeds[:FEEDS_MAX]
        return [feed for feed in feeds if feed in people and not is_left(group, feed)]

    def _apply(self, needs: Needs) -> None:
        """Replace ``needs``, and deliver to the core the parts that have changed."""
        before = self._delivered
        deliver = self._context.shell.deliver
        self.needs = needs
        self._context.shell.copies.hosts = needs.hosts
        if needs.feeds != before.feeds:
            for holder, is_public in ("public circles", True), ("private circles", False):
                # Each event replaces the last one of its holder. There is no quota beyond the limit
                # per feed.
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
        """Return the event with sites, hosts and computers.

        An offline peer gets no site to dial. The hosts and computers are for the guard, which
        blocks publishing after a restore until peers confirm that the own feed is complete. A
        circle's computers confirm that only once all have answered, since the last own message may
        have reached just one.
        """
        hosts = {host for street in needs.streets for host in street.hosts}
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
    lasts = {entry.statement.author: entry.statement.sequence for entry in circle.minutes}
    # A silenced feed, such as that of somebody removed for good, still counts up to ``until``.
    for feed, until in islice(circle.removals.until.items(), FEEDS_MAX):
        lasts[feed] = max(until, lasts.get(feed, 0))
    return SharedMinutes(frozenset(readers), lasts)


def _asked_in_public(feed: str, statements: Sequence[Statement]) -> list[object]:
    """Return the ids of the circles that a feed has named in unencrypted requests to join."""
    own = (
        statement
        for statement in statements
        if statement.author == feed and statement.type == MEMBER
    )
    return [statement.content.get("circle") for statement in own if not statement.readers]


async def _any_of(events: Sequence[asyncio.Event]) -> None:
    waits = [asyncio.create_task(event.wait()) for event in events]
    try:
        await asyncio.wait(waits, return_when=asyncio.FIRST_COMPLETED)
    finally:
        for wait in waits:
            wait.cancel()
