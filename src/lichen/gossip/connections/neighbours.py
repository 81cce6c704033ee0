"""Neighbour selection: which of the due peers to dial, and which link to drop for them.

1. Joined rooms, the sites of circles and peers that the user asked for are always dialled.
   Introducers are kept.
2. Friends (followed peers) are dialled regardless of the limit until they have half as many links
   as there are slots. What others claim to carry cannot be checked, and one friend may be false.
3. A free slot goes to the peer that carries most of the wanted feeds without a carrier, then of
   those with only one. Among equals, those that have brought news come first.
4. Without a free slot, a better known peer replaces the weakest link. An unknown peer does so only
   once a day, because its first notes name every feed, or for feeds without a carrier while such
   notes stay within a daily allowance.
5. Friends and saved addresses without a slot take turns, as they may have what no neighbour gets.

A link is dropped only once its replacement has answered. The feeds claimed by a stranger who
dialled us do not count, so strangers cannot make our own links look redundant.
"""

from collections.abc import Callable, Iterator
from math import inf
from typing import NamedTuple

from lichen.feed.message import FeedId
from lichen.gossip import limits
from lichen.gossip.connections.coverage import Cover, Coverage
from lichen.gossip.connections.offers import Offers
from lichen.gossip.connections.schedule import Entry, Lost, Schedule
from lichen.gossip.connections.session import Session
from lichen.gossip.connections.sites import Sites
from lichen.gossip.events import FROM_LAN, AddressesOffered, ClockRecalled, LinksChanged
from lichen.gossip.ports import Random
from lichen.gossip.state import CoreState

NOT_NEEDED = "not-needed"
"""The close reason of a link whose slot went to a better peer."""

EXPLORE_S = 1800.0
"""The least time between free slots that go to a peer without news rather than one with news.

The peer without news must be at least as good otherwise. Without such turns, eight peers that bring
news would hide a ninth for as long as their links keep breaking.
"""

NOTED_FEEDS_MAX = 10_000
"""Feeds noted in a day to unknown peers that are dialled for feeds without a carrier: 1.2 MB."""

_OUR_CHOICE = frozenset({NOT_NEEDED, "blocked", "dismissed", "gave-way"})


class Worth(NamedTuple):
    """What a peer adds to the other neighbours; the greater, the better."""

    is_first: bool
    """The peer's address is saved, or it is a friend whose feed no other neighbour carries."""
    missing: int
    """The feeds that no other neighbour carries. Their messages would not arrive at all."""
    scarce: int
    is_local: bool


class Neighbours:
    """Chooses the links that one node dials."""

    __slots__ = (
        "_compared_at",
        "_explored_at",
        "_held",
        "_hurried_at",
        "_losses",
        "_new_at",
        "_noted_at",
        "_rng",
        "_searched_at",
        "_state",
        "_turn_at",
        "coverage",
        "dials_all",
        "is_metered",
        "is_server",
        "offers",
        "schedule",
        "sites",
    )

    def __init__(self, state: CoreState, rng: Random) -> None:
        self._state = state
        self._rng = rng
        self.schedule = Schedule(rng, self._is_close)
        self.coverage = Coverage(state)
        self.offers = Offers(state.replication, self.schedule)
        self.sites = Sites(state, self.schedule)
        self.is_metered = self.is_server = False
        self.dials_all = 0
        """How many callers have asked for all saved addresses and nearby friends to be dialled."""
        self._new_at: float | None = None
        self._compared_at = self._searched_at = self._hurried_at = self._turn_at = -inf
        self._explored_at = -inf
        self._noted_at = -inf
        """Until when the allowance for first notes is used up."""
        self._held: dict[FeedId, float] = {}
        """Until when the slot of a good link that broke is held: a replacement would cost notes."""
        self._losses: dict[FeedId, float] = {}

    def on_offered(self, event: AddressesOffered, now: float) -> None:
        """Add candidate addresses."""
        self.offers.add(event.addresses, now)
        if self.offers.unlisted and not any(
            self.is_friend(offer.peer) for offer in event.addresses
        ):
            self.review_soon(now)  # one sort for many batches
        else:
            self.offers.sort(self.coverage.is_met)
            self._state.timers.set("dial", now)

    def on_clock_recalled(self, event: ClockRecalled, now: float) -> None:
        """Record the feeds that a peer carried, unless it has reported them in this run."""
        if event.clock and not self.coverage.is_met(event.peer):
            self.coverage.remember(event.peer, self.coverage.in_clock(event.clock))
            self.review_soon(now)

    def on_links_changed(self, event: LinksChanged, now: float) -> None:
        """Apply changed dial settings."""
        if event.is_metered is not None:
            self.is_metered = event.is_metered
        if event.allows_loopback is not None:
            self.schedule.allows_loopback = event.allows_loopback
        if event.dials_all is not None:
            self.dials_all = max(0, self.dials_all + (1 if event.dials_all else -1))
        self._state.timers.set("dial", now)

    def review_soon(self, now: float) -> None:
        """Schedule ``review``, after what we know of the candidates has changed."""
        self._state.timers.set_if_unset("review", now + limits.REVIEW_S)

    def review(self, now: float) -> None:
        """Rank the candidates by the current follow graph."""
        self.coverage.forget_estimates()
        self.offers.sort(self.coverage.is_met)
        self.schedule.shorten_waits(now)
        self._state.timers.set("dial", now)

    @property
    def dialled_max(self) -> int:
        """How many links are dialled, besides those to rooms."""
        return limits.LINKS_METERED_MAX if self.is_metered else limits.LINKS_MAX

    @property
    def _friends_min(self) -> int:
        return self.dialled_max // 2

    def is_friend(self, peer: FeedId) -> bool:
        """Return whether a peer is followed and is not a room."""
        return self._state.replication.is_followed(peer) and peer not in self._state.rooms

    def is_required(self, peer: FeedId) -> bool:
        """Return whether a peer is dialled regardless of the feeds that it carries."""
        takes_all = self.is_server or self.dials_all
        for entry in self.schedule.of(peer):
            if entry.is_pinned or (takes_all and not entry.is_offered):
                return True
        state = self._state
        return peer in state.rooms or peer in state.introducers or self.sites.has_site(peer)

    def _is_close(self, peer: FeedId) -> bool:
        return self.is_friend(peer) or self.is_required(peer)

    def counts(self, session: Session) -> bool:
        """Return whether a connection is a neighbour that we rely on for feeds."""
        if session.is_in_process:
            return False
        return self.takes_place(session) or self._state.replication.is_wanted(session.peer)

    def takes_place(self, session: Session) -> bool:
        """Return whether a connection counts against the limit."""
        return (
            session.is_client
            and not session.is_in_process
            and session.peer not in self._state.rooms
        )

    def links(self) -> list[Session]:
        """Return the neighbours."""
        return [session for session in self._state.sessions.values() if self.counts(session)]

    def _is_loose(self, link: Session) -> bool:
        return self.takes_place(link) and not link.is_pinned and not self.is_required(link.peer)

    def _free(self, links: list[Session]) -> int:
        """Return how many more links may be dialled; negative if there are too many."""
        free = self.dialled_max - sum(map(self.takes_place, links))
        loose = [self.is_friend(link.peer) for link in links if self._is_loose(link)]
        fixed_friends = sum(self.is_friend(link.peer) for link in links) - sum(loose)
        kept_count = min(sum(loose), self._friends_min - fixed_friends)
        # One more slot is for turns.
        return max(free, max(limits.CHOSEN_LINKS_MIN, kept_count + 1) - len(loose))

    def needs(self) -> Callable[[FeedId], bool]:
        """Return a predicate for the peers that are sure to be dialled once they are due."""
        links = self.links()
        if self._free(links) > 0:
            return lambda _: True
        friends = sum(self.is_friend(link.peer) for link in links)
        return self._is_close if friends < self._friends_min else self.is_required

    def cover(self, links: list[Session]) -> Cover:
        """Return the feeds that these neighbours carry."""
        cover = Cover()
        for link in links:
            cover = cover.plus(self.coverage.of_link(link))
        return cover

    def worth(self, neighbour: Entry | Session, others: Cover) -> Worth:
        """Return what a candidate or a link adds to others."""
        peer = neighbour.peer
        feeds = (
            self.coverage.of(peer)
            if isinstance(neighbour, Entry)
            else self.coverage.of_link(neighbour)
        )
        is_only = self.is_friend(peer) and not self.coverage.has(others.once, peer)
        is_first = is_only or self.schedule.is_requested(peer)
        missing = (feeds & ~others.once).bit_count()
        return Worth(is_first, missing, others.scarce(feeds), neighbour.source == FROM_LAN)

    def rank(self, entry: Entry, cover: Cover) -> tuple[int, Worth, tuple[float, ...]]:
        """Return a candidate's sort key. Dead addresses come last, or they would use all dials."""
        record: tuple[float, ...]
        if entry.chances:  # those that bring news take turns, however short their last links were
            record = (True, not entry.misses, -entry.next_at, entry.tiebreak)
        else:
            is_met = self.coverage.is_met(entry.peer)
            misses = 0 if entry.was_turned_away else entry.misses
            record = (False, -misses, is_met, entry.tiebreak)
        return -entry.unanswered, self.worth(entry, cover), record

    def choose(self, due: list[Entry], now: float) -> Iterator[Entry]:
        """Yield the entries to dial. The schedule starts each dial before it takes the next."""
        candidates = []
        for entry in due:
            if self.is_required(entry.peer):
                yield entry
            else:
                candidates.append(entry)
        if candidates:
            yield from self._fill(candidates, now)

    def _fill(self, candidates: list[Entry], now: float) -> Iterator[Entry]:
        schedule = self.schedule
        links = [link for link in self.links() if not link.is_silent]
        awaited = [peer for peer in schedule.awaited(now) if peer not in self._state.rooms]
        self._held = {peer: at for peer, at in self._held.items() if at > now}
        held = 0 if schedule.is_searching(now) else len(self._held)
        free = self._free(links) - len(awaited) - held
        if held:
            self._state.timers.set("compare", min(self._held.values()))
        friends = sum(map(self.is_friend, (*(link.peer for link in links), *awaited)))
        friends_min = self._friends_min
        if free > 0 or friends < friends_min:
            followed = [entry for entry in candidates if self.is_friend(entry.peer)]
            cover = self.cover(links)
            for peer in awaited:
                cover = cover.plus(self.coverage.of(peer))
            while free > 0 or friends < friends_min:
                pool = schedule.with_free_dial(followed, now) if friends < friends_min else []
                if not pool and free > 0:
                    pool = schedule.with_free_dial(candidates, now)
                if not pool:
                    break
                best = self._best_or_other(pool, cover, now)
                yield best
                awaited.append(best.peer)
                cover = cover.plus(self.coverage.of(best.peer))
                free -= 1
                friends += self.is_friend(best.peer)
        if free <= 0 and not awaited and not held:
            yield from self._improve(candidates, links, now)

    def _best(self, pool: list[Entry], cover: Cover) -> Entry:
        # ``unanswered`` is the first part of a rank, and the cheapest.
        fewest = min(entry.unanswered for entry in pool)
        likely = (entry for entry in pool if entry.unanswered == fewest)
        return max(likely, key=lambda entry: self.rank(entry, cover))

    def _best_or_other(self, pool: list[Entry], cover: Cover, now: float) -> Entry:
        """Return the best candidate or, now and then, an equal one that has brought no news."""
        best = self._best(pool, cover)
        if not best.chances or now < self._explored_at + EXPLORE_S:
            return best
        other = self._best([entry for entry in pool if not entry.chances] or [best], cover)
        if other is best or self.rank(other, cover)[:2] < self.rank(best, cover)[:2]:
            return best
        self._explored_at = now
        other.trial = "turn"  # or a slow dial would find the slot taken
        return other

    def _improve(self, due: list[Entry], links: list[Session], now: float) -> Iterator[Entry]:
        """Yield a replacement for the weakest link, if there is one."""
        timers = self._state.timers
        if self._new_at is None:
            # At a random time, so that restarts make it neither more frequent nor impossible.
            self._new_at = now + limits.NEW_NEIGHBOUR_S * self._rng.random()
            self._turn_at = now + limits.TURN_S
        if now < self._compared_at + limits.COMPARE_S_MIN:
            timers.set("compare", self._compared_at + limits.COMPARE_S_MIN)
            return
        self._compared_at = now
        ends = (self._new_at, self._turn_at, *(link.trial_ends_at for link in links))
        if later := [at for at in ends if at > now]:
            timers.set("compare", min(later))
        cover = self.cover(links)
        weakest = self._weakest(links, cover, now)
        if weakest is None or any(_has_turn(link, now) for link in links):
            return
        if _is_delivering(weakest, now):
            timers.set("compare", now + limits.STALL_S)
            return
        carried = self.coverage.of_link(weakest)
        others = cover.minus(carried)
        least = self.worth(weakest, others)
        others = others._replace(once=cover.once)  # the current links already carry these friends
        pool = self.schedule.with_free_dial(due, now)
        known = [entry for entry in pool if not carried or not self._is_unknown(entry.peer)]
        worths = {entry: self.worth(entry, others) for entry in known}
        better = [entry for entry in known if self._beats(worths[entry], least)]
        better = better or self._new_carriers(pool, others, least, now)
        waiting = [entry for entry in known if self._is_turn(entry, worths[entry], now)]
        if waiting and (least.is_first or not better):
            best = min(waiting, key=_due_since)
            best.trial = "turn"
            yield best
        elif better:
            yield self._best(better, others)
        elif pool and now >= self._new_at:
            unmet = [entry for entry in pool if not self.coverage.is_met(entry.peer)]
            best = self._best(unmet, others) if unmet else min(pool, key=_due_since)
            best.trial = "new"
            yield best

    def _new_carriers(
        self, pool: list[Entry], others: Cover, least: Worth, now: float
    ) -> list[Entry]:
        """Return the unknown peers that would bring more of the feeds without a carrier."""
        uncovered = len(self._state.replication.wanted) - others.once.bit_count()
        needed = least.missing + self._gain_min
        if least.is_first or uncovered <= needed or now < self._noted_at + self._notes_cost_s:
            return []
        return [entry for entry in pool if self.worth(entry, others).missing > needed]

    @property
    def _gain_min(self) -> float:
        return len(self._state.replication.wanted) * limits.GAIN_SHARE_MIN

    @property
    def _notes_cost_s(self) -> float:
        """The part of the daily allowance that the first notes to one peer take."""
        return limits.NEW_NEIGHBOUR_S * len(self._state.replication.wanted) / NOTED_FEEDS_MAX

    def _is_turn(self, entry: Entry, worth: Worth, now: float) -> bool:
        if entry.is_owed or (worth.is_first and not entry.misses):
            return True
        # A peer that was offline may have messages that nobody else has.
        is_due = entry.unanswered > 0 or now >= self._turn_at
        return is_due and (worth.is_first or self.is_friend(entry.peer))

    def _is_unknown(self, peer: FeedId) -> bool:
        is_chosen = self.is_friend(peer) or self.schedule.is_requested(peer)
        return not is_chosen and not self.coverage.is_met(peer)

    def _beats(self, new: Worth, old: Worth) -> bool:
        if new.is_first != old.is_first or new.is_local > old.is_local:
            return new > old
        is_safer = new.missing >= old.missing and new.scarce - old.scarce > self._gain_min
        return is_safer or new.missing - old.missing > self._gain_min

    def _weakest(self, links: list[Session], cover: Cover, now: float) -> Session | None:
        """Return the least valuable of the links that may be dropped."""
        friends = [link for link in links if self.is_friend(link.peer) and not link.is_silent]

        def rank(link: Session) -> tuple[bool, bool, Worth, int, int]:
            worth = self.worth(link, cover.minus(self.coverage.of_link(link)))
            is_on_trial = link.trial is not None and now < link.trial_ends_at
            return not link.is_silent, is_on_trial, worth, link.brought, -link.connection

        protected = friends if len(friends) <= self._friends_min else []
        loose = [link for link in links if self._is_loose(link) and link not in protected]
        return min(loose, key=rank, default=None)

    def surplus(self, now: float, *arriving: Session) -> Session | None:
        """Return a link to close if there are too many, counting the ``arriving`` ones."""
        sessions = [*self._state.sessions.values(), *arriving]
        if sum(session.is_client for session in sessions) <= self.dialled_max:
            return None
        links = list(filter(self.counts, sessions))
        if self._free(links) >= 0:
            return None
        return self._weakest(links, self.cover(links), now)

    def arrived(self, session: Session, now: float) -> None:
        """Register a new connection, before anything is sent on it."""
        session.trial_ends_at = now + limits.REVIEW_S
        if not session.is_client:
            return
        if self._is_unknown(session.peer):
            self._noted_at = max(self._noted_at, now - limits.NEW_NEIGHBOUR_S) + self._notes_cost_s
        entries = self.schedule.of(session.peer)
        session.is_pinned = not entries or any(entry.is_pinned for entry in entries)
        for entry in entries:
            trial, entry.trial = entry.trial, None
            if trial == "turn":
                session.trial = trial
                if now >= self._turn_at:
                    self._turn_at = now + self._turn_pause_s()
            elif trial == "new" and self._new_at is not None and now >= self._new_at:
                session.trial = trial
                session.trial_ends_at = now + limits.TRIAL_S
                self._new_at = now + limits.NEW_NEIGHBOUR_S

    def _turn_pause_s(self) -> float:
        state = self._state
        empty = sum(not state.log.received(feed) for feed in state.replication.wanted)
        return min(max(limits.TURN_S, empty * limits.TURN_S_PER_EMPTY_FEED), limits.BACKOFF_S_MAX)

    def lost(self, session: Session, reason: str, now: float) -> None:
        """Handle the end of a connection: schedule the redial, and search after a mass failure."""
        peer = session.peer
        lasted_s = now - session.since
        if not (self.counts(session) or self.schedule.is_known(peer)):
            return
        self.coverage.of_link(session)
        if session.carried is not None:
            self.coverage.remember(peer, session.carried)
        links = self.links()
        was_steady = lasted_s >= limits.STEADY_S and reason not in _OUR_CHOICE
        was_last = self.is_friend(peer) and not any(self.is_friend(link.peer) for link in links)
        is_missed = was_steady and (was_last or self.is_required(peer))
        is_late = reason == NOT_NEEDED and not lasted_s
        lost = Lost(peer, session.address, reason, lasted_s, session.brought, is_missed, is_late)
        self.schedule.disconnected(lost, now)
        for entry in self.schedule.of(peer):
            if was_steady and self.schedule.is_searching(now):
                entry.end_wait(now)  # or its slot would go to an address that may be dead
            has_broken = self.takes_place(session) and reason not in _OUR_CHOICE
            entry.is_owed = has_broken and session.brought > 0
            is_soon = entry.next_at <= now + limits.BACKOFF_S_MIN
            is_good = not entry.misses or (entry.chances > 0 and is_soon)
            if has_broken and is_good and not entry.is_dialling:
                self._held[peer] = entry.next_at
        self._state.timers.set("dial", now)
        if not was_steady or not self.counts(session):
            return
        if was_last:
            # Friends that did not answer are not dialled for every break of a flapping link.
            is_rare = now >= self._hurried_at + limits.FRIEND_WAIT_S_MAX
            self._hurried_at = now if is_rare else self._hurried_at
            for entry in self.schedule.entries():
                if (
                    entry.peer != peer
                    and self.is_friend(entry.peer)
                    and (is_rare or not entry.unanswered)
                ):
                    entry.end_wait(now)
        since = now - limits.MASS_FAILURE_S
        self._losses = {other: at for other, at in self._losses.items() if at > since} | {peer: now}
        is_mass = len(self._losses) >= max(2, len(links))
        if is_mass and now >= self._searched_at + limits.FRIEND_WAIT_S_MAX:
            self._searched_at = now
            self.schedule.search(now)
            self._state.timers.set("mass-failure", now)


def _has_turn(link: Session, now: float) -> bool:
    return link.trial == "turn" and now < link.trial_ends_at


def _is_delivering(link: Session, now: float) -> bool:
    """Return whether a young link may still be bringing what we had missed."""
    heard_at = link.received_at if link.ebt is None else link.ebt.heard_at
    return now < min(max(heard_at, link.since) + limits.STALL_S, link.since + limits.TURN_S)


def _due_since(entry: Entry) -> float:
    return entry.next_at
