"""Circles for apps (``peer.circles``): who is a member, and the owner's requests to join.

The rules are in ``feed/circles.py``. The app ``circles`` has the pages and the steward's actions.
"""

import asyncio
import time
from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from itertools import islice
from operator import attrgetter
from typing import Final

import msgspec

from lichen.feed import circles, posters
from lichen.feed.boxes.groups import GroupId
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.canonical import JsonValue
from lichen.feed.circles import CIRCLE, CLOSE, MEMBER, MEMBERS_MAX, REQUEST, Circle
from lichen.feed.communities import Community, replaced_in
from lichen.feed.hosts import encode_introduction, host_at, latest
from lichen.feed.member_profiles import MemberProfile, encode_profile
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_feed_id, is_msg_id
from lichen.feed.shared_expenses import sharing_circles
from lichen.feed.short_links import parse_code
from lichen.feed.statements import Statement, addressed
from lichen.gossip.exchange.replication import BLOCK, FOLLOW
from lichen.node.errors import ApiError
from lichen.node.interface.communities import circles_before, read_community
from lichen.node.interface.statements import StatementIndex, Statements
from lichen.node.invites.pending_circles import (
    FRIEND_LINKS,
    PendingCircle,
    admissions,
    applications,
    pending_circles,
    with_removal,
)
from lichen.node.private.groups import Groups
from lichen.node.runtime.context import Context
from lichen.node.runtime.home import Hosted
from lichen.people.confusables import shapes_of
from lichen.people.names import own_name_for
from lichen.people.rules import named_as
from lichen.store.log import Stored
from lichen.store.views.groups import additions_of
from lichen.text.lines import clean_line
from lichen.words import N_

CIRCLES: Final = StatementIndex(
    "circles", N_("Circles"), (CIRCLE, MEMBER, CLOSE, REQUEST), circles.subjects_of
)
CIRCLES.private.version = 2  # requests are private, so the public view need not be rebuilt
MATCHES_MAX: Final = 20
"""The circles that are considered for the beginning of an id, and of one followed person."""
INVITATIONS_MAX: Final = 20
"""The newest invitations of one person to a group that are read."""
PREDECESSORS_MAX: Final = 10
"""The earlier circles from which a continuation inherits profiles."""
LOCK: Final = "circles"
"""Serialises the steps that read the minutes and then publish."""
DECLINED: Final = "declined-requests"
"""The setting that lists the requests of posters that the owner has declined, as keyed hashes."""


class _ShortForm(Hidden, frozen=True):
    requests: tuple[object, ...] = ()


class _Link(Hidden, frozen=True):
    link: str
    expires_s: float
    circle: str | None = None
    short: _ShortForm | None = None
    used_by: FeedId | None = None
    awaits: str | None = None
    in_place_of: FeedId | None = None

    def is_unused(self, now_s: float) -> bool:
        has_requests = self.short and self.short.requests
        return bool(self.link) and now_s < self.expires_s and not has_requests


class PosterRequest(Hidden, frozen=True, kw_only=True):
    """A request that was made with a poster. Only ``code`` tells who has made it."""

    feed: FeedId
    name: str
    note: str
    code: str
    """Six digits, which the newcomer sees too."""
    asked_s: float
    """When it arrived here."""
    poster: FeedId
    helper: FeedId
    message: MsgId
    """The helper's private message."""
    received_no: int
    has_namesake: bool
    """Somebody else has asked with a name that looks the same."""
    was_removed: bool
    is_declined: bool
    host: FeedId | None = None
    """Who keeps their key, and so can read all that they can."""
    was_here: bool = False
    """They say that they were in the circle with another key."""
    is_nearby: bool = False
    """It was made with an open invitation, whose key is then ``poster``."""


class Circles:
    """The circles whose minutes are stored here, as ``peer.circles``. Reading is thread-safe."""

    __slots__ = ("_as_given", "_context", "_continuations", "_groups", "_of_people", "_statements")

    def __init__(
        self, context: Context, groups: Groups, statements: Statements, *, as_given: bool = False
    ) -> None:
        self._as_given = as_given
        self._context = context
        self._groups = groups
        self._statements = statements
        self._of_people: tuple[object, list[Circle]] = None, []
        """The circles of the owner and of followed people, with what they depend on."""
        self._continuations: dict[MsgId, tuple[Circle, Circle]] = {}
        """Each circle that inherits profiles, as it was read and with them."""

    @property
    def lock(self) -> asyncio.Lock:
        """The lock for steps that read the minutes and then publish. ``join`` takes it itself."""
        return self._context.lock(LOCK)

    async def folded(self) -> None:
        """Wait briefly until the minutes reflect the newest messages."""
        if self._context.store.extra_views:
            await self._groups.folded()
        await self._statements.folded()

    def is_complete(self) -> bool:
        """Return whether all stored messages are indexed, so that no entry is overlooked."""
        return self._context.catch_up.progress is None and self._statements.is_complete()

    def is_catching_up(self) -> bool:
        """Return whether much of the owner's circles has yet to be stored or indexed.

        Counts would then be too low, and closed polls look open. Its end sets ``peer.growth``.
        """
        return self._context.catch_up.check()

    async def require_caught_up(self) -> None:
        """Wait while the peer is catching up; in a form, briefly. Raises ApiError if in vain."""
        await self._context.catch_up.require()

    def has_feed(self, feed: FeedId) -> bool:
        """Return whether all stored messages of a feed are indexed."""
        return self._statements.has_feed(feed)

    def version(self) -> object:
        """Return a value that changes when a circle or its requests may have changed."""
        return self._statements.version(), self._context.store.local.setting(DECLINED)

    def get(self, circle: str) -> Circle | None:
        """Return a circle; None if its first message is missing or unreadable."""
        found = self._read(circle)
        return (
            self._with_inherited(found) if found and (found.continues or found.replaced) else found
        )

    def _read(self, circle: str) -> Circle | None:
        """Return a circle as its own messages describe it, without anything inherited."""
        return self._statements.read(circle, circles.read_circle)

    def _with_inherited(self, circle: Circle) -> Circle:
        """Return a circle with the profiles of earlier circles in its group, and of replaced keys.

        A message that was hidden there already keeps the steward who hid it.
        """
        profiles = circle.profiles
        replaced = circle.replaced
        hidden = circle.hidden
        for old in islice(circles_before(circle, self._read), PREDECESSORS_MAX):
            if circle.group is None or old.group != circle.group:
                break
            profiles = {**old.profiles, **profiles}
            replaced = {**old.replaced, **replaced}
            hidden = {key: old.hidden.get(key, steward) for key, steward in hidden.items()}
        profiles = _passed_on(profiles, replaced.items())
        read, whole = self._continuations.get(circle.id, (circle, circle))
        if read is not circle or (whole.profiles, whole.hidden) != (profiles, hidden):
            whole = msgspec.structs.replace(circle, profiles=profiles, hidden=hidden)
            self._continuations[circle.id] = circle, whole
        return whole

    async def find(self, circle: str) -> Circle:
        """Return the circle with an id or a name, or the beginning of one. Raises ApiError.

        It waits for the newest messages. Names ignore case. The owner's circles come first, and
        a circle before the one that it continues. An undone continuation has no name.
        Except in background work, it also waits like ``require_caught_up``.
        """
        await self._context.catch_up.before_lookup()
        await self.folded()
        found = await asyncio.to_thread(self._matches, circle.strip())
        if not found:
            hint = N_("Ask a member for an invitation.")
            raise ApiError("not-found", N_("There is no such circle here."), hint)
        if len(found) > 1:
            hint = N_("Choose one of: {choices}", choices=", ".join(c.id[:9] for c in found[:9]))
            raise ApiError("usage", N_("Several circles have this name."), hint)
        return found[0]

    def _matches(self, text: str) -> list[Circle]:
        if text.startswith("%"):
            keys = self._context.store.log.ids_with_prefix(text.removesuffix("…"), MATCHES_MAX)
            return [*filter(None, map(self.get, [text] if is_msg_id(text) else keys))]
        for listing in (self.joined, self.others) if text else ():
            live = (each for each in listing() if self.reverted_to(each) is None)
            named = [(each.name.strip(), each) for each in live]
            if found := named_as(text, named, takes_prefix=True):
                continued = {each.continues for each in found}
                return [each for each in found if each.id not in continued]
        return []

    def of(self, feed: FeedId) -> list[Circle]:
        """Return the circles that somebody has founded or ever asked to join, oldest first."""
        return [*filter(None, map(self.get, self._statements.read(feed, _asked)))]

    def _ever_joined(self) -> list[Circle]:
        """Return the circles that any key of the owner has founded or asked to join."""
        keyring = self._context.keyring
        return [each for feed in (keyring.id, *keyring.earlier) for each in self.of(feed)]

    def joined(self) -> list[Circle]:
        """Return the circles that the owner has founded, is in, or waits to be admitted to.

        Only the owner's own messages decide this: anybody can list anybody as a member.
        """
        own = self._context.keyring.id
        return [each for each in self.of(own) if each.has_joined(own) and self.is_open(each)]

    def unfinished(self) -> list[Circle]:
        """Return the circles that the owner is no longer in, but may still have a part in.

        While the minutes list the owner, a close can count their answer and the steward can hand
        over to them. A delegate reports for a circle for as long as they hold its seat.
        """
        own = self._context.keyring.id
        seats = {each.seats.get(own) for each in self.joined()}
        left = (each for each in self.of(own) if not each.has_joined(own) and self.is_open(each))
        listed = (
            e for e in left if e.id in seats or (own in e.members and not self.is_continued(e))
        )
        return [each for each in listed if each.remaining()]

    def community(self, circle: Circle) -> Community:
        """Return a circle with its continuations, and its people with their keys.

        Use it to show, list and warn. No count, balance or key may depend on it.
        """
        owner = self._context.keyring.id
        return read_community(self, circle, owner, self._removed_for_good(circle))

    def current(self) -> list[Circle]:
        """Return those of ``joined`` that stand for their community, oldest first.

        That is the latest one that the owner has joined, even while they wait to be admitted. An
        undone continuation is listed only if the owner has joined nothing else of its community.
        """
        own = self._context.keyring.id
        current = []
        for circle in self.joined():
            line = self.community(circle).line if circle.continues or circle.ever_deputies else ()
            latest = next((other for other in line if other.has_joined(own)), circle)
            if latest.id == circle.id:
                current.append(circle)
        return current

    def latest(self) -> list[Circle]:
        """Return those of ``current`` that are not undone, and that no other of them continues.

        A member's continuation thus stands for the original, whose profiles it inherits.
        """
        in_force = [circle for circle in self.current() if self.reverted_to(circle) is None]
        continuations = (circle for circle in in_force if circle.continues)
        origin_ids = {origin.id for new in continuations for origin in self.community(new).origins}
        return [circle for circle in in_force if circle.id not in origin_ids]

    def homes(self) -> list[Circle]:
        """Return the circle in which the owner writes, for each community in which they are here.

        A member's continuation is a community of its own, and is listed beside the original.
        """
        own = self._context.keyring.id
        homes = []
        for circle in self.joined():
            member = self.community(circle).member(own)
            if member.key == own and member.circle is not None and member.circle.id == circle.id:
                homes.append(circle)
        return homes

    def continuation(self, circle: Circle) -> Circle | None:
        """Return the deputy's continuation that has taken the place of a circle for the owner."""
        later = self.successors(circle) if circle.ever_deputies else []
        in_force = (successor for successor in later if self.reverted_to(successor) is None)
        return circle.continuation(in_force, self._context.keyring.id)

    def is_continued(self, circle: Circle) -> bool:
        """Return whether a deputy's continuation has taken the place of a circle."""
        return self.continuation(circle) is not None

    def _removed_for_good(self, circle: Circle) -> frozenset[FeedId]:
        if circle.group is None:
            return frozenset()
        return self._groups.keys._removed(circle.group)

    def reverted_to(self, circle: Circle) -> Circle | None:
        """Return the circle that holds again if this one is an undone continuation.

        Removing a deputy for good undoes their continuation, and those that have followed it.
        """
        if circle.group is None or circle.continues is None:
            return None
        removed = self._removed_for_good(circle)
        found = None
        new = circle
        while removed and (old := self.get(new.continues or "")):
            if old.group != new.group or new.founder not in old.ever_deputies:
                break
            if new.founder in removed:
                found = old
            new = old
        return found

    def others(self) -> list[Circle]:
        """Return the circles of the owner's groups and of followed people, and those left."""
        own = self._context.keyring.id
        edges = self._context.shell.core.graph.edges(own)
        basis = (edges, self.version())
        (kept_for, of_people) = self._of_people
        if kept_for != basis:
            people = [own, *(feed for feed, value in edges.items() if value == FOLLOW)]
            of_people = [each for feed in people for each in self.of(feed)[-MATCHES_MAX:]]
            self._of_people = basis, of_people
        groups = self._groups.all() if self._context.store.extra_views else []
        found = [each for info in groups for each in self.in_group(info.id)] + of_people
        joined = {each.id for each in self.joined()}
        return [*{each.id: each for each in found if each.id not in joined}.values()]

    def names(self) -> dict[FeedId, str]:
        """Return the untrusted names that people have in the owner's circles. Never publish one."""
        own = self._context.keyring.id
        terms = self._terms()
        known = self._with_predecessors(self.of(own))
        found = {terms.host: terms.host_name} if terms else {}
        for circle in reversed(known):  # the oldest circle wins
            found |= circle.names
        if self._context.unsigned_name and self._statements.has_private():
            found[own] = self._context.unsigned_name
        if terms and terms.name:
            found[own] = terms.name
        said = latest(each.introductions for each in known)
        return found | {feed: each.name for feed, each in said.items() if each.name}

    def names_in(self, circle: Circle) -> dict[FeedId, str]:
        """Return the untrusted names that people gave in a private circle. Never publish one.

        The circles of one group have the same readers, and so the same names. A new key has the
        name of the one that it replaces in this circle's community, until it gives one.
        """
        if circle.group is None:
            return {}
        keyring = self._context.keyring
        of_group = (each for each in self.of(keyring.id) if each.group == circle.group)
        known = self._with_predecessors([*of_group, circle])
        found = {feed: name for each in reversed(known) for feed, name in each.names.items()}
        said = latest(each.introductions for each in known)
        found |= {feed: each.name for feed, each in said.items() if each.name}
        moves = [(old, keyring.id) for old in keyring.earlier]
        moves += reversed([*self.community(circle).replaced.items()])  # the latest name wins
        lines = {
            feed: clean_line(name, circles.ASKED_NAME_CHARACTERS_MAX)
            for feed, name in _passed_on(found, moves).items()
        }
        return {feed: line for feed, line in lines.items() if line}

    def hosts(self) -> dict[FeedId, FeedId]:
        """Return the host of each hosted person in the owner's circles. Never publish one."""
        own = self._context.keyring.id
        terms = self._terms()
        known = self._with_predecessors(self.of(own))
        admitted = {feed: host for each in known for feed, host in each.hosted.items()}
        said = {feed: e.host for feed, e in latest(each.introductions for each in known).items()}
        found = {**admitted, **said, own: terms.host if terms else None}
        return {feed: host for feed, host in found.items() if host}

    def computers(self, circles: Iterable[Circle]) -> dict[FeedId, list[FeedId]]:
        """Return ``Circle.computers`` for some circles together, with what the owner's others add.

        A person runs on one computer, but tells each private circle only with their next message
        there, and a public one never. So the host that they have named last holds everywhere, if
        it counts in any of the owner's circles.
        """
        latest_hosts = self.hosts()
        host_of = {
            member: computer
            for circle in self._with_predecessors(self.of(self._context.keyring.id))
            for computer, members in circle.computers().items()
            for member in members
            if latest_hosts.get(member) == computer
        }
        members_by_computer: dict[FeedId, list[FeedId]] = {}
        for member in dict.fromkeys(feed for circle in circles for feed in circle.remaining()):
            members_by_computer.setdefault(host_of.get(member, member), []).append(member)
        return members_by_computer

    def _with_predecessors(self, circles: Iterable[Circle]) -> list[Circle]:
        """Return circles, each after those that it continues, which a newcomer has never joined.

        It goes by the minutes and not by ``community``, since it decides which hosts are let in.
        """
        own = self._context.keyring.id
        chains = ([*reversed(each.predecessors(self.get, own)), each] for each in circles)
        return [*{each.id: each for chain in chains for each in chain}.values()]

    def count_by_host(self, statements: Sequence[Statement]) -> dict[FeedId, int]:
        """Return how many statements each host's computer has signed, the most first.

        A host's own are counted if there is one of somebody else.
        """
        said = [e.introductions for e in self.of(self._context.keyring.id) if e.introductions]
        hosts = [host_at(said, each) for each in statements] if said else []
        signers = Counter(host or e.author for host, e in zip(hosts, statements, strict=False))
        return {feed: count for feed, count in signers.most_common() if feed in hosts}

    def _terms(self) -> Hosted | None:
        terms = self._context.settings.hosted
        return terms if terms and self._statements.has_private() else None

    def due_introduction(self, circle: Circle, name: str = "") -> dict[str, JsonValue]:
        """Return the fields that tell a private circle the owner's host and name, unless it knows.

        Somebody who has never been hosted says nothing, except to give a new ``name``, or that of
        their earlier key. A name from another circle is told only for lack of a public one.
        """
        own = self._context.keyring.id
        terms = self._terms()
        if self._context.keyring.earlier:
            name = name or self.names_in(circle).get(own, "")
        if circle.group is None or not (name or self._needs_introductions(self.of(own))):
            return {}
        host = terms.host if terms else None
        said = circle.introductions.get(own)
        name = name or self.names_in(circle).get(own, "")
        if not (name or own_name_for(self._context.store, own, own)):
            name = self.names().get(own, "")
        name = clean_line(name, circles.ASKED_NAME_CHARACTERS_MAX)
        is_known = said is not None and (said[-1].host, said[-1].name) == (host, name)
        return {} if is_known else encode_introduction(host, name)

    async def introduce(self, circle: Circle, name: str = "") -> Stored | None:
        """Publish the ``due_introduction``, if any. The caller holds ``lock``. Raises ApiError."""
        fields = await asyncio.to_thread(self.due_introduction, circle, name)
        return await self.publish({"type": MEMBER, **fields}, circle) if fields else None

    def due_reads(self) -> list[Circle]:
        """Return the private circles that have not been told that this peer can show expenses.

        The owner has joined them with an earlier release, and may have left since. Of circles that
        share their expenses, only the one that the owner joined last is listed.
        """
        return self._due_reads(self.of(self._context.keyring.id))

    def _due_reads(self, own_circles: Iterable[Circle]) -> list[Circle]:
        own = self._context.keyring.id
        due_by_original = {}
        for circle in own_circles:
            if circle.group is None or own in circle.reading_bills:
                continue
            has_part = own in circle.ever_members or circle.has_joined(own)
            if not (has_part and self.is_open(circle)):
                continue
            sharing = sharing_circles(circle, self.in_group(circle.group))
            if not any(own in other.reading_bills for other in sharing):
                due_by_original[sharing[0].id] = circle
        return [*due_by_original.values()]

    async def _due_introductions(
        self, group: str, sent_fields: Collection[str]
    ) -> list[dict[str, JsonValue]]:
        """Return the introductions and the ``reads`` that precede the next messages to a group.

        ``sent_fields`` are those of any ``circle-member`` among these messages. They are not due.
        """
        if not await asyncio.to_thread(self._may_have_preface, group):
            return []
        await self.folded()
        return await asyncio.to_thread(self._introductions_in, group, sent_fields)

    def _may_have_preface(self, group: str) -> bool:
        own_circles = self.of(self._context.keyring.id)
        in_group = (circle for circle in own_circles if circle.group == group)
        return self._needs_introductions(own_circles) or bool(self._due_reads(in_group))

    def _needs_introductions(self, known: Iterable[Circle]) -> bool:
        """Return whether the owner is or was hosted, or has a name for circles only."""
        if self._context.unsigned_name:
            return True
        own = self._context.keyring.id
        return bool(self._terms()) or any(own in e.introductions or own in e.hosted for e in known)

    def _introductions_in(
        self, group: str, sent_fields: Collection[str]
    ) -> list[dict[str, JsonValue]]:
        # A newer name or ``reads`` may not be indexed yet.
        if not self.has_feed(self._context.keyring.id):
            return []
        due: list[tuple[Circle, dict[str, JsonValue]]] = []
        if "host" not in sent_fields:
            joined = (circle for circle in self.joined() if circle.group == group)
            due += [(circle, self.due_introduction(circle)) for circle in joined]
        if "reads" not in sent_fields:
            untold = (circle for circle in self.due_reads() if circle.group == group)
            due += [(circle, {"reads": circles.READS}) for circle in untold]
        return [{"type": MEMBER, "circle": circle.id, **fields} for circle, fields in due if fields]

    def awaited(self) -> dict[MsgId, FeedId]:
        """Return the founder of each circle that the owner has joined, but that is missing here."""
        asked = self._statements.read(self._context.keyring.id, _asked)
        return {key: feed for key, feed in asked.items() if feed and self.get(key) is None}

    def pending(self) -> list[PendingCircle]:
        """Return the circles of links and posters that the owner has used, and still waits for."""
        waiting = (each.circle for each in applications(self._context) if not each.has_joined)
        asked = (with_removal(self._context, circle) for circle in waiting)
        admitted = (each.circle for each in admissions(self._context))
        return [*pending_circles(self._context), *asked, *admitted]

    def unused_links(self, circle: str) -> int:
        """Return how many of the owner's friend links to a circle wait for somebody to use them."""
        return sum(each.is_unused(time.time()) for each in self._links(circle))

    def linked_replacements(self, circle: Circle) -> dict[FeedId, FeedId]:
        """Return who has used a link that the owner made in place of somebody, with that person."""
        used = (each for each in self._links(circle.id) if each.awaits)
        return {e.used_by: e.in_place_of for e in used if e.used_by and e.in_place_of}

    def _links(self, circle: str) -> list[_Link]:
        saved = self._context.store.local.setting(FRIEND_LINKS) or []
        return [each for each in msgspec.convert(saved, list[_Link]) if each.circle == circle]

    def replaceable(self, circle: Circle) -> list[FeedId]:
        """Return in whose place the steward can admit somebody.

        These are the present and former members of a circle and of those that it continues, except
        the steward and those whose place is taken already.
        """
        history = [circle, *circles_before(circle, self.get)]
        people = (feed for old in history for feed in (*old.members, *sorted(old.ever_members)))
        taken = {circle.steward, *replaced_in(history)}
        return [feed for feed in dict.fromkeys(people) if feed not in taken]

    def check_replaceable(self, circle: Circle, feed: FeedId) -> None:
        """Raise ApiError unless the owner can admit somebody in the place of a person."""
        if circle.steward != self._context.keyring.id:
            raise ApiError("refused", N_("Only the steward of the circle can do this."))
        if feed == circle.steward:
            words = N_("You are the steward of this circle.")
            raise ApiError("refused", words, N_("Hand it over to another member first."))
        if feed in circle.replaced:
            hint = N_("Choose their newest identity: {id}", id=circle.newest_key(feed))
            raise ApiError("refused", N_("Somebody has taken this place already."), hint)
        if feed not in self.replaceable(circle):
            raise ApiError("refused", N_("This person has never been in the circle."))

    def poster_requests(
        self, circle: Circle, *, with_declined: bool = False
    ) -> list[PosterRequest]:
        """Return who has asked by poster, oldest first; nobody unless the owner is the steward."""
        # A private circle can have open invitations, which its minutes do not name.
        if not (circle.posters or circle.group) or circle.steward != self._context.keyring.id:
            return []
        found = posters.open_requests(circle, self.forwarded(circle), time.time() * 1000)
        declined = self.declined(each.request for each in found.values())
        names = {
            feed: clean_line(each.request.name, circles.ASKED_NAME_CHARACTERS_MAX) or "?"
            for feed, each in found.items()
            if (with_declined or feed not in declined)
            and not (each.is_deleted or self.is_barred(circle, feed))
        }
        called = self.names() if circle.continues and names else circle.names
        taken = [*names.values(), *map(called.get, circle.members)]
        uses = Counter(shape for name in taken for shape in shapes_of(name)) if names else Counter()
        return [
            PosterRequest(
                feed=feed,
                name=names[feed],
                note=clean_line(each.request.note, posters.NOTE_CHARACTERS_MAX),
                code=each.request.code,
                asked_s=each.statement.received_ms / 1000,
                poster=each.request.poster,
                helper=each.statement.author,
                message=each.statement.key,
                received_no=each.statement.received_no,
                has_namesake=any(uses[shape] > 1 for shape in shapes_of(names[feed])),
                was_removed=feed in circle.refused and feed in circle.ever_members,
                is_declined=feed in declined,
                host=each.host,
                was_here=each.request.was_here,
                is_nearby=bool(each.request.agreed_code),
            )
            for feed, each in found.items()
            if feed in names
        ]

    def choose_requests(self, circle: Circle, people: Iterable[str]) -> list[PosterRequest]:
        """Return the poster's requests with some feed ids or codes, also declined ones.

        Members are skipped. Raises ApiError.
        """
        waiting = self.poster_requests(circle, with_declined=True)
        chosen: list[PosterRequest] = []
        for text in people:
            wanted = text if is_feed_id(text) else parse_code(text)
            found = [each for each in waiting if wanted in (each.feed, each.code)]
            if len(found) > 1:
                raise ApiError("usage", N_("Several requests have this number."))
            if not found and text not in circle.members:
                raise self._no_request(circle, wanted)
            chosen += found
        return [*dict.fromkeys(chosen)]

    def _no_request(self, circle: Circle, wanted: str) -> ApiError:
        found = posters.open_requests(circle, self.forwarded(circle), time.time() * 1000)
        deleted = (each.request for each in found.values() if each.is_deleted)
        if any(wanted in (each.feed, each.code) for each in deleted):
            words = N_("The host has deleted the identity that made this request.")
            return ApiError("refused", words, N_("The person has to scan the poster again."))
        if is_feed_id(wanted):
            return ApiError("not-found", N_("This person has not asked to join."))
        return ApiError("not-found", N_("No request has this number."))

    def check_poster_keys(self, circle: Circle) -> None:
        """Raise ApiError if only the members of another circle in the group get its newest key."""
        if circle.group is None:
            return
        access = self._groups.memberships.access.restrictions(circle.group)
        if access.keys and all(each.id != circle.id for each in access.circles):
            words = N_("Newcomers must first join the circle that this one is in.")
            raise ApiError("refused", words)

    def forwarded(self, circle: Circle) -> Sequence[Statement]:
        """Return the unchecked ``circle-request`` messages that the owner has sent or received."""
        return self._statements.read(circles.requests_subject(circle.id), _unparsed)

    def declined(self, requests: Iterable[posters.SignedRequest]) -> set[FeedId]:
        """Return whose requests, among some, the owner has declined."""
        context = self._context
        if not (marks := set(declined_marks(context))):
            return set()
        return {e.feed for e in requests if request_mark(context, e) in marks}

    def is_barred(self, circle: Circle, feed: FeedId) -> bool:
        """Return whether somebody is blocked, or can never be given the key of a circle."""
        if self._context.relation(feed) == BLOCK or feed in self._context.keyring.earlier:
            return True
        group = circle.group
        return group is not None and self._groups.memberships.is_left(GroupId(group), feed)

    def in_group(self, group: str) -> list[Circle]:
        """Return the circles of a private group, in order of receipt."""
        found = map(self.get, self._statements.read(group, _founded))
        return [each for each in found if each is not None and each.group == group]

    def successors(self, circle: Circle) -> list[Circle]:
        """Return the circles that continue one, if somebody who was in it has founded them."""
        found = filter(None, map(self.get, self._statements.read(circle.id, _founded)))
        founders = circle.ever_members - circle.removals.excluded
        return [each for each in found if each.continues == circle.id and each.founder in founders]

    def can_admit(self, circle: Circle, feed: FeedId) -> bool:
        """Return whether somebody is not removed for good, and can use the group's newest key.

        A peer without it would close questions on the answers that it can see.
        """
        if circle.group is None:
            return True
        status = self._groups.keys.status(circle.group)
        has_updated = any(feed in each.updated for each in self.in_group(circle.group))
        return feed not in status.removed and (has_updated or not status.has_changed)

    def check_inviter(self, circle: Circle) -> None:
        """Raise ApiError if a newcomer could not see a circle without keys from its steward."""
        if circle.group is None or circle.steward == self._context.keyring.id:
            return
        access = self._groups.memberships.access.restrictions(circle.group)
        if access.is_hidden_continuation(circle.id):
            raise ApiError("refused", N_("Only the steward of the circle can do this."))

    def was_invited(self, circle: Circle, feed: FeedId) -> bool:
        """Return whether somebody was given the group's key for the sake of this circle.

        An invitation has the circle's name as its text. A link has none, but its user asks to join.
        """
        private = self._groups.memberships.private
        founding = circle.minutes[0].statement
        names = [entry.state.name for entry in circle.minutes]
        numbers = additions_of(private.views, circle.readers, feed, INVITATIONS_MAX)
        for stored in self._context.store.log.at_numbers(numbers):
            is_older = stored.author == founding.author and stored.sequence < founding.sequence
            opened = None if is_older else private.get(stored.key)
            if opened and (feed in circle.requests or opened.content.get("text") in names):
                return True
        return False

    async def publish(self, content: Mapping[str, JsonValue], circle: Circle) -> Stored:
        """Publish content for the readers of a circle, with its id as ``circle``.

        Returns once it is durable. Raises ApiError.
        """
        await self.require_caught_up()
        whole = addressed({**content, "circle": circle.id}, circle.readers)
        return (await self._context.publish([whole], as_given=self._as_given))[0]

    async def join(self, circle: str, place: str = "") -> Stored | None:
        """Ask to join a circle; return None if that is not needed. Raises ApiError.

        ``place`` is a house number for the owner's profile. A public circle does not get it.
        """
        own = self._context.keyring.id
        async with self._context.lock(LOCK):
            found = await self.find(circle)
            if found.has_joined(own):
                return None
            if own not in found.members:
                check_room(found, 1)
            return await self.publish(await asyncio.to_thread(self._request, found, place), found)

    def _request(self, circle: Circle, place: str = "") -> dict[str, JsonValue]:
        """Return a request to join. A private circle also learns what this peer can read."""
        request = circles.encode_request(circle.id, circle.founder, circle.last, is_joined=True)
        if circle.group is not None:
            request["reads"] = circles.READS
        if circle.group is not None and place:
            old = circle.profiles.get(self._context.keyring.id, MemberProfile())
            request |= encode_profile(msgspec.structs.replace(old, place=place))
        return request | self.due_introduction(circle)

    def is_open(self, circle: Circle) -> bool:
        """Return whether the owner can still write to a circle."""
        return circle.group is None or self._groups._is_open(circle.group)


def check_room(circle: Circle, count: int) -> None:
    """Raise ApiError unless a circle can take ``count`` more members."""
    if len(circle.members) + count > MEMBERS_MAX:
        raise ApiError(
            "limit",
            N_("A circle has at most {most} members.", most=MEMBERS_MAX),
            N_("Form several circles, and give each a seat in a circle of circles."),
        )


def request_mark(context: Context, request: posters.SignedRequest | PosterRequest) -> str:
    """Return the entry of ``DECLINED`` for a request. A corrected request has another."""
    label = f"lichen request {request.poster} {request.feed} {request.code}"
    return context.keyring.derive_keys(label.encode())[-1][:9].hex()


def declined_marks(context: Context) -> list[str]:
    """Return the entries of ``DECLINED``, oldest first."""
    marks = context.store.local.setting(DECLINED)
    return [*map(str, marks)] if isinstance(marks, list) else []


def _passed_on[Value](
    values: Mapping[FeedId, Value], moves: Iterable[tuple[FeedId, FeedId]]
) -> dict[FeedId, Value]:
    """Give each new key that has no value that of the old key."""
    found = {**values}
    for old, new in moves:
        if old in found:
            found.setdefault(new, found[old])
    return found


def _unparsed(_subject: str, statements: Sequence[Statement]) -> Sequence[Statement]:
    return statements


def _asked(feed: str, statements: Sequence[Statement]) -> dict[MsgId, FeedId | None]:
    """Return a feed's circles, each with its founder if the feed's latest request is to join."""
    found: dict[MsgId, FeedId | None] = {}
    for each in sorted(statements, key=attrgetter("sequence")):
        key = each.content.get("circle")
        founder = each.content.get("founder")
        if each.author == feed and circles.is_founding(each):
            found[each.key] = each.author
        elif each.author == feed and is_msg_id(key) and "joined" in each.content:
            found[key] = founder if each.content["joined"] and is_feed_id(founder) else None
    return found


def _founded(_subject: str, statements: Sequence[Statement]) -> list[MsgId]:
    return [each.key for each in statements if circles.is_founding(each)]
