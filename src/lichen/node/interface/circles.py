"""Circles for apps (``peer.circles``): who is a member, and the owner's requests to join.

A *circle* is people who decide together, in public or in a private *group*, whose members share a
key. Its *steward* admits and removes members, and records that in the *minutes*. Anybody can found
a circle and list anybody there, so a circle is the owner's only if the owner has founded it or
asked to join. The *owner* is the person whose key this peer holds.

- A *continuation* is a new circle that carries on an earlier one. That of the *deputy*, whom the
  steward has named, can take the earlier one's place; that of another member stands beside it.
- A *removal for good* also shuts somebody out of the group, whose key is then changed.
- A *community* is a circle with its deputies' continuations: what members see as one circle.
- A *poster* is a reusable link for asking to join. A *helper* is a member whose computer takes
  these requests, and forwards them to the steward. An *open invitation* lets the computers on a
  Wi-Fi ask in the same way.
- A *host* runs the peers of *hosted* people, and keeps their keys. With an *introduction*, a
  member tells a private circle their host and their name there.
- ``reads`` is a number with which a member tells a private circle what their peer understands.

The rules are in ``feed/circles.py``. The app ``circles`` has the pages and the steward's actions.
Methods that are not ``async`` may read the database, so callers usually run them in a thread.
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
from lichen.store.errors import ContentRefused
from lichen.store.log import Stored
from lichen.store.views.groups import additions_of
from lichen.text.lines import clean_line
from lichen.words import N_

CIRCLES: Final = StatementIndex(
    "circles", N_("Circles"), (CIRCLE, MEMBER, CLOSE, REQUEST), circles.subjects_of
)
"""The index of the messages of circles, by circle, author, group and continued circle."""
# Version 2 has the requests of posters. They are private, so the public view need not be rebuilt.
CIRCLES.private.version = 2
MATCHES_MAX: Final = 20
"""How many circles are considered for an id prefix, and of each person in ``Circles.others``."""
INVITATIONS_MAX: Final = 20
"""How many of a person's newest invitations to a group ``Circles.was_invited`` reads."""
PREDECESSORS_MAX: Final = 10
"""From how many earlier circles a continuation inherits profiles."""
LOCK: Final = "circles"
"""The name of the lock that serialises the steps that read the minutes and then publish."""
DECLINED: Final = "declined-requests"
"""The setting that lists the requests of posters that the owner has declined, as keyed hashes."""


class _ShortForm(Hidden, frozen=True):
    """The ``https`` form of a friend link, whose users send requests that the owner confirms."""

    requests: tuple[object, ...] = ()


class _FriendLink(Hidden, frozen=True):
    """The fields needed here of a link that ``features/invites/friend_links.py`` has saved."""

    link: str
    """Empty once the link is used or revoked."""
    expires_s: float
    circle: str | None = None
    short: _ShortForm | None = None
    used_by: FeedId | None = None
    awaits: str | None = None
    """The step that is awaited of the link's user; None before the use, and once it is settled."""
    in_place_of: FeedId | None = None
    """The member whose place the link's user is to take."""

    def is_unused(self, now_s: float) -> bool:
        has_requests = self.short and self.short.requests
        return bool(self.link) and now_s < self.expires_s and not has_requests


class PosterRequest(Hidden, frozen=True, kw_only=True):
    """A request to join that was made with a poster.

    Anybody can give any name, so only ``code`` tells the steward who has made the request.
    """

    feed: FeedId
    name: str
    note: str
    code: str
    """Six digits, which the newcomer sees too."""
    asked_s: float
    """When the request arrived here, as a Unix time."""
    poster: FeedId
    helper: FeedId
    message: MsgId
    """The private message in which ``helper`` has forwarded the request."""
    received_no: int
    has_namesake: bool
    """Another listed request, or a member, has a name that looks the same."""
    was_removed: bool
    """The person was a member, and a steward has removed, declined or unseated them."""
    is_declined: bool
    host: FeedId | None = None
    """Who keeps the person's key, and so can read all that the person can."""
    was_here: bool = False
    """The person says that they were in the circle with another key."""
    is_nearby: bool = False
    """The request was made with an open invitation, whose key is then ``poster``."""


class Circles:
    """The circles whose minutes are stored here, as ``peer.circles``. Reading is thread-safe."""

    __slots__ = ("_as_given", "_context", "_continuations", "_groups", "_of_people", "_statements")

    def __init__(
        self, context: Context, groups: Groups, statements: Statements, *, as_given: bool = False
    ) -> None:
        self._as_given = as_given
        """The app is an installed one, so ``publish`` keeps the empty objects of its contents."""
        self._context = context
        self._groups = groups
        self._statements = statements
        self._of_people: tuple[object, list[Circle]] = None, []
        """The cache of ``others``: its basis, and the circles of the owner and followed people."""
        self._continuations: dict[MsgId, tuple[Circle, Circle]] = {}
        """The cache of ``_with_inherited``: each circle as it was read, and as it was returned."""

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

        Counts would then be too low, and closed polls look open. When the peer has caught up, it
        sets the event of ``peer.growth``.
        """
        return self._context.catch_up.check()

    async def require_caught_up(self) -> None:
        """Wait while the peer is catching up. Raises ApiError if it still is afterwards.

        A form waits only briefly, and background work not at all.
        """
        await self._context.catch_up.require()

    def has_feed(self, feed: FeedId) -> bool:
        """Return whether all stored messages of a feed are indexed."""
        return self._statements.has_feed(feed)

    def version(self) -> object:
        """Return a value that changes when a circle or its requests may have changed."""
        return self._statements.version(), self._context.store.local.setting(DECLINED)

    def get(self, circle: str) -> Circle | None:
        """Return the circle with an id; None if its first message is missing or unreadable."""
        as_read = self._read(circle)
        if as_read and (as_read.continues or as_read.replaced):
            return self._with_inherited(as_read)
        return as_read

    def _read(self, circle_id: str) -> Circle | None:
        """Return a circle as its own messages describe it, without anything inherited."""
        return self._statements.read(circle_id, circles.read_circle)

    def _with_inherited(self, circle: Circle) -> Circle:
        """Return a circle with the profiles of earlier circles in its group, and of replaced keys.

        The latest circle's profile of a person wins. If an earlier circle had hidden a message that
        this one hides too, ``hidden`` names the steward who hid it there.
        """
        profiles = circle.profiles
        replaced = circle.replaced
        hidden = circle.hidden
        for old in islice(circles_before(circle, self._read), PREDECESSORS_MAX):
            # A profile was written for the readers of one group. A public circle has no profiles.
            if circle.group is None or old.group != circle.group:
                break
            profiles = {**old.profiles, **profiles}
            replaced = {**old.replaced, **replaced}
            hidden = {key: old.hidden.get(key, steward) for key, steward in hidden.items()}
        profiles = _with_new_keys(profiles, replaced.items())
        # Return the same object while nothing has changed, as ``Statements.read`` does.
        last_read, extended = self._continuations.get(circle.id, (circle, circle))
        if last_read is not circle or (extended.profiles, extended.hidden) != (profiles, hidden):
            extended = msgspec.structs.replace(circle, profiles=profiles, hidden=hidden)
            self._continuations[circle.id] = circle, extended
        return extended

    async def find(self, circle: str) -> Circle:
        """Return the circle with an id or a name, or the beginning of one. Raises ApiError.

        It waits for the newest messages. Names ignore case. The owner's circles come first, and a
        circle before the one that it continues. An undone continuation is found only by its id.
        Except in background work, it also waits like ``require_caught_up``.
        """
        await self._context.catch_up.before_lookup()
        await self.folded()
        matches = await asyncio.to_thread(self._circles_matching, circle.strip())
        if not matches:
            hint = N_("Ask a member for an invitation.")
            raise ApiError("not-found", N_("There is no such circle here."), hint)
        if len(matches) > 1:
            choices = ", ".join(match.id[:9] for match in matches[:9])
            hint = N_("Choose one of: {choices}", choices=choices)
            raise ApiError("usage", N_("Several circles have this name."), hint)
        return matches[0]

    def _circles_matching(self, text: str) -> list[Circle]:
        """Return the circles that ``find`` considers for an id or a name."""
        if text.startswith("%"):
            # Commands print a shortened id with a final "…", which may be pasted too.
            keys = self._context.store.log.ids_with_prefix(text.removesuffix("…"), MATCHES_MAX)
            return [*filter(None, map(self.get, [text] if is_msg_id(text) else keys))]
        if not text:
            return []
        for list_circles in (self.joined, self.others):
            in_force = (circle for circle in list_circles() if self.reverted_to(circle) is None)
            by_name = [(circle.name.strip(), circle) for circle in in_force]
            if matches := named_as(text, by_name, takes_prefix=True):
                continued_ids = {circle.continues for circle in matches}
                return [circle for circle in matches if circle.id not in continued_ids]
        return []

    def of(self, feed: FeedId) -> list[Circle]:
        """Return the circles that somebody has founded or ever asked to join, oldest first."""
        return [*filter(None, map(self.get, self._statements.read(feed, _circles_of_feed)))]

    def _ever_joined(self) -> list[Circle]:
        """Return the circles that any key of the owner has founded or asked to join."""
        keyring = self._context.keyring
        return [circle for feed in (keyring.id, *keyring.earlier) for circle in self.of(feed)]

    def joined(self) -> list[Circle]:
        """Return the circles that the owner has founded, is in, or waits to be admitted to.

        Only the owner's own messages decide this: anybody can list anybody as a member.
        """
        own = self._context.keyring.id
        return [
            circle for circle in self.of(own) if circle.has_joined(own) and self.is_open(circle)
        ]

    def unfinished(self) -> list[Circle]:
        """Return the circles that the owner is no longer in, but may still have a part in.

        While the minutes list the owner, a close of a poll can count their answer and the steward
        can hand over to them. A delegate reports for a circle for as long as they hold its seat in
        a wider circle. A circle that everybody has left is not listed.
        """
        own = self._context.keyring.id
        seated_ids = {circle.seats.get(own) for circle in self.joined()}
        unfinished = []
        for circle in self.of(own):
            if circle.has_joined(own) or not self.is_open(circle):
                continue
            has_part = circle.id in seated_ids or (
                own in circle.members and not self.is_continued(circle)
            )
            if has_part and circle.remaining():
                unfinished.append(circle)
        return unfinished

    def community(self, circle: Circle) -> Community:
        """Return a circle with its continuations, and its people with their keys.

        Use it to show, list and warn. No count, balance or key may depend on it, since it rests on
        a steward's word, and differs between readers while messages travel.
        """
        owner = self._context.keyring.id
        return read_community(self, circle, owner, self._removed_for_good(circle))

    def current(self) -> list[Circle]:
        """Return the circles of ``joined`` that stand for their community, oldest first.

        Of each community, that is the latest circle that the owner has joined, even while they wait
        to be admitted. An undone continuation is listed only if the owner has joined nothing else
        of its community.
        """
        own = self._context.keyring.id
        current = []
        for circle in self.joined():
            may_be_in_line = circle.continues or circle.ever_deputies
            line = self.community(circle).line if may_be_in_line else ()  # the latest first
            latest_joined = next((other for other in line if other.has_joined(own)), circle)
            if latest_joined.id == circle.id:
                current.append(circle)
        return current

    def latest(self) -> list[Circle]:
        """Return the circles of ``current`` that are neither undone nor continued by another one.

        A member's continuation thus stands for the original, whose profiles it inherits.
        """
        in_force = [circle for circle in self.current() if self.reverted_to(circle) is None]
        continuations = (circle for circle in in_force if circle.continues)
        origin_ids = {origin.id for new in continuations for origin in self.community(new).origins}
        return [circle for circle in in_force if circle.id not in origin_ids]

    def homes(self) -> list[Circle]:
        """Return the circle in which the owner writes, for each community that they are in.

        Unlike in ``current``, the owner must have been admitted: until a deputy's continuation
        lists them, they write in the earlier circle. A member's continuation is a community of its
        own, and is listed beside the original.
        """
        own = self._context.keyring.id
        homes = []
        for circle in self.joined():
            member = self.community(circle).member(own)
            if member.key == own and member.circle is not None and member.circle.id == circle.id:
                homes.append(circle)
        return homes

    def continuation(self, circle: Circle) -> Circle | None:
        """Return the deputy's continuation that replaces a circle for the owner; None if none."""
        later = self.successors(circle) if circle.ever_deputies else []
        in_force = (successor for successor in later if self.reverted_to(successor) is None)
        return circle.continuation(in_force, self._context.keyring.id)

    def is_continued(self, circle: Circle) -> bool:
        """Return whether a deputy's continuation has taken the place of a circle."""
        return self.continuation(circle) is not None

    def _removed_for_good(self, circle: Circle) -> frozenset[FeedId]:
        """Return who was removed for good from a circle's group; nobody for a public circle."""
        if circle.group is None:
            return frozenset()
        return self._groups.keys._removed(circle.group)

    def reverted_to(self, circle: Circle) -> Circle | None:
        """Return the circle that holds again if this one is an undone continuation; else None.

        Removing a deputy for good undoes their continuation, and those that have followed it.
        """
        if circle.group is None or circle.continues is None:
            return None
        removed = self._removed_for_good(circle)
        holding = None
        new = circle
        # Walk back through the continuations by deputies. The earliest whose founder was removed
        # decides.
        while removed and (old := self.get(new.continues or "")):
            if old.group != new.group or new.founder not in old.ever_deputies:
                break
            if new.founder in removed:
                holding = old
            new = old
        return holding

    def others(self) -> list[Circle]:
        """Return known circles that are not in ``joined``.

        These are the circles of the owner's groups, and the latest ones that the owner or a
        followed person has founded or asked to join.
        """
        own = self._context.keyring.id
        edges = self._context.shell.core.graph.edges(own)
        basis = (edges, self.version())
        cached_basis, of_people = self._of_people
        if cached_basis != basis:
            people = [own, *(feed for feed, relation in edges.items() if relation == FOLLOW)]
            of_people = [circle for feed in people for circle in self.of(feed)[-MATCHES_MAX:]]
            self._of_people = basis, of_people
        # Groups are read from the views of private.db, which are the store's ``extra_views``.
        groups = self._groups.all() if self._context.store.extra_views else []
        known = [circle for group in groups for circle in self.in_group(group.id)] + of_people
        joined_ids = {circle.id for circle in self.joined()}
        return [*{circle.id: circle for circle in known if circle.id not in joined_ids}.values()]

    def names(self) -> dict[FeedId, str]:
        """Return the untrusted names that people have in the owner's circles. Never publish one.

        The name in somebody's newest introduction wins over the one with which they were admitted
        by poster.
        """
        own = self._context.keyring.id
        terms = self._hosting_terms()
        known = self._with_predecessors(self.of(own))
        names = {terms.host: terms.host_name} if terms else {}
        for circle in reversed(known):  # the oldest circle wins
            names |= circle.names
        if self._context.unsigned_name and self._statements.has_private():
            names[own] = self._context.unsigned_name
        if terms and terms.name:
            names[own] = terms.name
        introductions = latest(circle.introductions for circle in known)
        return names | {feed: newest.name for feed, newest in introductions.items() if newest.name}

    def names_in(self, circle: Circle) -> dict[FeedId, str]:
        """Return the untrusted names that people gave in a private circle. Never publish one.

        The circles of one group have the same readers, and so the same names. A new key has the
        name of the one that it replaces in this circle's community, until it gives one.
        """
        if circle.group is None:
            return {}
        keyring = self._context.keyring
        of_group = (other for other in self.of(keyring.id) if other.group == circle.group)
        known = self._with_predecessors([*of_group, circle])
        # As in ``names``: the oldest circle wins, and an introduction wins over that.
        names = {feed: name for other in reversed(known) for feed, name in other.names.items()}
        introductions = latest(other.introductions for other in known)
        names |= {feed: newest.name for feed, newest in introductions.items() if newest.name}
        moves = [(old, keyring.id) for old in keyring.earlier]
        moves += reversed([*self.community(circle).replaced.items()])  # the latest name wins
        cleaned = {
            feed: clean_line(name, circles.ASKED_NAME_CHARACTERS_MAX)
            for feed, name in _with_new_keys(names, moves).items()
        }
        return {feed: name for feed, name in cleaned.items() if name}

    def hosts(self) -> dict[FeedId, FeedId]:
        """Return the host of each hosted person in the owner's circles. Never publish one."""
        own = self._context.keyring.id
        terms = self._hosting_terms()
        known = self._with_predecessors(self.of(own))
        admitted = {feed: host for circle in known for feed, host in circle.hosted.items()}
        introductions = latest(circle.introductions for circle in known)
        introduced = {feed: newest.host for feed, newest in introductions.items()}
        # A None overrides an earlier host: that person is not hosted any more.
        hosts = {**admitted, **introduced, own: terms.host if terms else None}
        return {feed: host for feed, host in hosts.items() if host}

    def computers(self, circles: Iterable[Circle]) -> dict[FeedId, list[FeedId]]:
        """Return each computer of some circles, with the remaining members whose keys it runs.

        This is ``Circle.computers`` for these circles together, with what the owner's other circles
        add. A person runs on one computer, but tells each private circle only with their next
        message there, and a public one never. So the host that they have named last holds
        everywhere, if it counts in any of the owner's circles.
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
        """Return circles, each preceded by the circles whose place it has taken, once each.

        A newcomer has never joined those, so ``of`` lacks them. This goes by the minutes and not by
        ``community``, since it decides which hosts are let in.
        """
        own = self._context.keyring.id
        chains = ([*reversed(circle.predecessors(self.get, own)), circle] for circle in circles)
        return [*{circle.id: circle for chain in chains for circle in chain}.values()]

    def count_by_host(self, statements: Sequence[Statement]) -> dict[FeedId, int]:
        """Return how many of the statements each host's computer has signed, the most first.

        A statement counts for the host that its author had last named by then. A host's own
        statements count too, but only if one of a person whom it hosts is among them.
        """
        introductions = [
            circle.introductions
            for circle in self.of(self._context.keyring.id)
            if circle.introductions
        ]
        if not introductions:
            return {}
        hosts = [host_at(introductions, statement) for statement in statements]
        signers = Counter(
            host or statement.author for host, statement in zip(hosts, statements, strict=True)
        )
        return {feed: count for feed, count in signers.most_common() if feed in hosts}

    def _hosting_terms(self) -> Hosted | None:
        """Return who hosts the owner; None if nobody does, or the caller reads only public data."""
        terms = self._context.settings.hosted
        return terms if terms and self._statements.has_private() else None

    def due_introduction(self, circle: Circle, name: str = "") -> dict[str, JsonValue]:
        """Return the fields that tell a private circle the owner's host and name.

        The result is empty if the circle knows both already, or is public. Somebody who has never
        been hosted, and has no name for circles only, says nothing, except to give a new ``name``
        or that of their earlier key. A name from another circle is told only for lack of a public
        one.
        """
        own = self._context.keyring.id
        terms = self._hosting_terms()
        # The owner has moved to a new identity, which takes over the name of the earlier one.
        if self._context.keyring.earlier:
            name = name or self.names_in(circle).get(own, "")
        if circle.group is None or not (name or self._needs_introductions(self.of(own))):
            return {}
        host = terms.host if terms else None
        own_introductions = circle.introductions.get(own)
        name = name or self.names_in(circle).get(own, "")
        if not (name or own_name_for(self._context.store, own, own)):  # no public name either
            name = self.names().get(own, "")
        name = clean_line(name, circles.ASKED_NAME_CHARACTERS_MAX)
        if own_introductions is not None:
            newest = own_introductions[-1]
            if (newest.host, newest.name) == (host, name):
                return {}
        return encode_introduction(host, name)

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
        """Return what ``due_reads`` would, considering only some of the owner's circles."""
        own = self._context.keyring.id
        due_by_original = {}
        for circle in own_circles:
            if circle.group is None or own in circle.reading_bills:
                continue
            has_part = own in circle.ever_members or circle.has_joined(own)
            if not (has_part and self.is_open(circle)):
                continue
            # A circle and its deputies' continuations share their expenses, so telling one of them
            # is enough. The first in the list is the original.
            sharing = sharing_circles(circle, self.in_group(circle.group))
            if not any(own in other.reading_bills for other in sharing):
                due_by_original[sharing[0].id] = circle
        return [*due_by_original.values()]

    async def _due_introductions(
        self, group: str, sent_fields: Collection[str]
    ) -> list[dict[str, JsonValue]]:
        """Return the introductions and the ``reads`` that precede the next messages to a group.

        ``Groups.seal_and_publish`` signs this *preface* together with those messages. Signed alone,
        it could be the newest own message without the owner knowing, who could then not tell after
        a restore whether the own feed is complete.

        ``sent_fields`` are the fields of any ``circle-member`` among those messages. What they say
        already is not due.
        """
        if not await asyncio.to_thread(self._may_have_preface, group):
            return []
        await self.folded()
        return await asyncio.to_thread(self._preface_for, group, sent_fields)

    def _may_have_preface(self, group: str) -> bool:
        """Return whether anything may be due, without first waiting for the newest messages."""
        own_circles = self.of(self._context.keyring.id)
        in_group = (circle for circle in own_circles if circle.group == group)
        return self._needs_introductions(own_circles) or bool(self._due_reads(in_group))

    def _needs_introductions(self, own_circles: Iterable[Circle]) -> bool:
        """Return whether the owner is or was hosted, or has a name for circles only."""
        if self._context.unsigned_name:
            return True
        own = self._context.keyring.id
        return bool(self._hosting_terms()) or any(
            own in circle.introductions or own in circle.hosted for circle in own_circles
        )

    def _preface_for(self, group: str, sent_fields: Collection[str]) -> list[dict[str, JsonValue]]:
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
        """Return the founder of each circle that the owner has joined, but that is missing here.

        The own feed names the founder, so that a restored peer can fetch the circle again.
        """
        founders = self._statements.read(self._context.keyring.id, _circles_of_feed)
        return {
            circle_id: founder
            for circle_id, founder in founders.items()
            if founder and self.get(circle_id) is None
        }

    def pending(self) -> list[PendingCircle]:
        """Return the circles of links and posters that the owner has used, and still waits for."""
        waiting = (
            application.circle
            for application in applications(self._context)
            if not application.has_joined
        )
        by_poster = (with_removal(self._context, circle) for circle in waiting)
        through_host = (admission.circle for admission in admissions(self._context))
        return [*pending_circles(self._context), *by_poster, *through_host]

    def unused_links(self, circle: str) -> int:
        """Return how many of the owner's friend links to a circle wait for somebody to use them."""
        return sum(link.is_unused(time.time()) for link in self._friend_links(circle))

    def linked_replacements(self, circle: Circle) -> dict[FeedId, FeedId]:
        """Return who has used an own link that was made to replace a member, with that member.

        A link counts until its user is admitted, it is revoked, or the owner's peer gives up.
        """
        in_use = (link for link in self._friend_links(circle.id) if link.awaits)
        return {
            link.used_by: link.in_place_of for link in in_use if link.used_by and link.in_place_of
        }

    def _friend_links(self, circle_id: str) -> list[_FriendLink]:
        saved = self._context.store.local.setting(FRIEND_LINKS) or []
        return [
            link for link in msgspec.convert(saved, list[_FriendLink]) if link.circle == circle_id
        ]

    def replaceable(self, circle: Circle) -> list[FeedId]:
        """Return the people in whose place the steward can admit a new key, as after a lost phone.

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
            message = N_("You are the steward of this circle.")
            raise ApiError("refused", message, N_("Hand it over to another member first."))
        if feed in circle.replaced:
            hint = N_("Choose their newest identity: {id}", id=circle.newest_key(feed))
            raise ApiError("refused", N_("Somebody has taken this place already."), hint)
        if feed not in self.replaceable(circle):
            raise ApiError("refused", N_("This person has never been in the circle."))

    def poster_requests(
        self, circle: Circle, *, with_declined: bool = False
    ) -> list[PosterRequest]:
        """Return who has asked by poster, oldest first; nobody unless the owner is the steward.

        Left out are people who are barred (see ``is_barred``), and keys that their host has
        deleted.
        """
        # A private circle can have open invitations, which its minutes do not name.
        if not (circle.posters or circle.group) or circle.steward != self._context.keyring.id:
            return []
        requests = posters.open_requests(circle, self.forwarded(circle), time.time() * 1000)
        declined = self.declined(forwarded.request for forwarded in requests.values())
        names = {
            feed: clean_line(forwarded.request.name, circles.ASKED_NAME_CHARACTERS_MAX) or "?"
            for feed, forwarded in requests.items()
            if (with_declined or feed not in declined)
            and not (forwarded.is_deleted or self.is_barred(circle, feed))
        }
        # The members of a continuation may have given their names in an earlier circle.
        member_names = self.names() if circle.continues and names else circle.names
        all_names = [*names.values(), *map(member_names.get, circle.members)]
        # Names that look the same have a shape in common.
        shapes = (shape for name in all_names for shape in shapes_of(name))
        shape_counts = Counter(shapes) if names else Counter()
        return [
            PosterRequest(
                feed=feed,
                name=names[feed],
                note=clean_line(forwarded.request.note, posters.NOTE_CHARACTERS_MAX),
                code=forwarded.request.code,
                asked_s=forwarded.statement.received_ms / 1000,
                poster=forwarded.request.poster,
                helper=forwarded.statement.author,
                message=forwarded.statement.key,
                received_no=forwarded.statement.received_no,
                has_namesake=any(shape_counts[shape] > 1 for shape in shapes_of(names[feed])),
                was_removed=feed in circle.refused and feed in circle.ever_members,
                is_declined=feed in declined,
                host=forwarded.host,
                was_here=forwarded.request.was_here,
                is_nearby=bool(forwarded.request.agreed_code),
            )
            for feed, forwarded in requests.items()
            if feed in names
        ]

    def choose_requests(self, circle: Circle, people: Iterable[str]) -> list[PosterRequest]:
        """Return the poster requests, also declined ones, that ``people`` name by id or code.

        The id of somebody who is a member already is skipped. Raises ApiError for any other text
        that matches no request, or several.
        """
        waiting = self.poster_requests(circle, with_declined=True)
        chosen: list[PosterRequest] = []
        for text in people:
            wanted = text if is_feed_id(text) else parse_code(text)
            matches = [request for request in waiting if wanted in (request.feed, request.code)]
            if len(matches) > 1:
                raise ApiError("usage", N_("Several requests have this number."))
            if not matches and text not in circle.members:
                raise self._no_request_error(circle, wanted)
            chosen += matches
        return [*dict.fromkeys(chosen)]

    def _no_request_error(self, circle: Circle, wanted: str) -> ApiError:
        """Return the error that says why no request has the feed id or code ``wanted``."""
        requests = posters.open_requests(circle, self.forwarded(circle), time.time() * 1000)
        deleted = (forwarded.request for forwarded in requests.values() if forwarded.is_deleted)
        if any(wanted in (request.feed, request.code) for request in deleted):
            message = N_("The host has deleted the identity that made this request.")
            return ApiError("refused", message, N_("The person has to scan the poster again."))
        if is_feed_id(wanted):
            return ApiError("not-found", N_("This person has not asked to join."))
        return ApiError("not-found", N_("No request has this number."))

    def check_poster_keys(self, circle: Circle) -> None:
        """Raise ApiError if a newcomer to a circle would not get the newest key of its group.

        A group can hold several circles. Once its key has changed, the new key goes to the members
        of the group's own circle and of its deputies' continuations, so joining another circle is
        not enough.
        """
        if circle.group is None:
            return
        access = self._groups.memberships.access.restrictions(circle.group)
        if access.keys and all(keyed_circle.id != circle.id for keyed_circle in access.circles):
            message = N_("Newcomers must first join the circle that this one is in.")
            raise ApiError("refused", message)

    def forwarded(self, circle: Circle) -> Sequence[Statement]:
        """Return the unchecked ``circle-request`` messages that the owner has sent or received."""
        return self._statements.read(circles.requests_subject(circle.id), _unparsed)

    def declined(self, requests: Iterable[posters.SignedRequest]) -> set[FeedId]:
        """Return the authors of those of some requests that the owner has declined."""
        context = self._context
        if not (marks := set(declined_marks(context))):
            return set()
        return {request.feed for request in requests if request_mark(context, request) in marks}

    def is_barred(self, circle: Circle, feed: FeedId) -> bool:
        """Return whether somebody is blocked, or can never be given the key of a circle.

        The latter holds for an earlier key of the owner, and for whoever has left the circle's
        group or was removed from it.
        """
        if self._context.relation(feed) == BLOCK or feed in self._context.keyring.earlier:
            return True
        group = circle.group
        return group is not None and self._groups.memberships.is_left(GroupId(group), feed)

    def in_group(self, group: str) -> list[Circle]:
        """Return the circles of a private group, in order of receipt."""
        founded = map(self.get, self._statements.read(group, _founded_circle_ids))
        return [circle for circle in founded if circle is not None and circle.group == group]

    def successors(self, circle: Circle) -> list[Circle]:
        """Return the circles that continue one, if somebody who was in it has founded them.

        A founder who was removed for good does not count.
        """
        candidates = filter(
            None, map(self.get, self._statements.read(circle.id, _founded_circle_ids))
        )
        founders = circle.ever_members - circle.removals.excluded
        return [
            later
            for later in candidates
            if later.continues == circle.id and later.founder in founders
        ]

    def can_admit(self, circle: Circle, feed: FeedId) -> bool:
        """Return whether somebody is not removed for good, and can use the group's newest key.

        Once the key has changed, their peer must be known to follow such a change
        (``Circle.updated``). A peer without the newest key would close questions on the answers
        that it can see.
        """
        if circle.group is None:
            return True
        status = self._groups.keys.status(circle.group)
        has_updated = any(feed in other.updated for other in self.in_group(circle.group))
        return feed not in status.removed and (has_updated or not status.has_changed)

    def check_inviter(self, circle: Circle) -> None:
        """Raise ApiError if a newcomer could not see a circle without keys from its steward.

        That is so for a deputy's continuation that was founded under a later key of the group. Only
        its steward can then invite.
        """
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
        received_nos = additions_of(private.views, circle.readers, feed, INVITATIONS_MAX)
        for stored in self._context.store.log.at_numbers(received_nos):
            # What the founder wrote before founding the circle was not for its sake.
            if stored.author == founding.author and stored.sequence < founding.sequence:
                continue
            invitation = private.get(stored.key)
            if invitation and (feed in circle.requests or invitation.content.get("text") in names):
                return True
        return False

    async def publish(self, content: Mapping[str, JsonValue], circle: Circle) -> Stored:
        """Publish content for the readers of a circle, with its id as ``circle``.

        Returns once it is durable. Raises ApiError.
        """
        await self.require_caught_up()
        if permits := self._permits(content, circle):
            try:
                return await self._publish({**content, **permits}, circle)
            except ApiError as error:
                # An app's entry may admit more people than fit with their permits.
                if not (isinstance(error.__cause__, ContentRefused) and error.__cause__.excess):
                    raise
        return await self._publish(content, circle)

    async def _publish(self, content: Mapping[str, JsonValue], circle: Circle) -> Stored:
        addressed_content = addressed({**content, "circle": circle.id}, circle.readers)
        return (await self._context.publish([addressed_content], as_given=self._as_given))[0]

    def _permits(self, content: Mapping[str, JsonValue], circle: Circle) -> dict[str, JsonValue]:
        """Return the field ``permits`` if a content admits people to a private circle."""
        after = content.get("after")
        added = circles.feeds_in(content.get("add"))
        if not (circle.group and content.get("type") == CIRCLE and is_msg_id(after) and added):
            return {}
        sign = self._context.keyring.sign_permit
        return {"permits": [sign(circle.id, after, feed) for feed in added]}

    async def join(self, circle: str, place: str = "") -> Stored | None:
        """Ask to join the circle with an id or name; None if the owner has joined it already.

        ``place`` is a house number for the owner's profile. A public circle does not get it. Raises
        ApiError.
        """
        own = self._context.keyring.id
        async with self._context.lock(LOCK):
            target = await self.find(circle)
            if target.has_joined(own):
                return None
            # Whoever the minutes list already needs no further room.
            if own not in target.members:
                check_room(target, 1)
            return await self.publish(await asyncio.to_thread(self._request, target, place), target)

    def _request(self, circle: Circle, place: str = "") -> dict[str, JsonValue]:
        """Return a request to join. A private circle also learns what this peer can read."""
        request = circles.encode_request(circle.id, circle.founder, circle.last, is_joined=True)
        if circle.group is not None:
            request["reads"] = circles.READS
        if circle.group is not None and place:
            # A profile replaces the previous one as a whole, so the rest of that is repeated.
            profile = circle.profiles.get(self._context.keyring.id, MemberProfile())
            request |= encode_profile(msgspec.structs.replace(profile, place=place))
        return request | self.due_introduction(circle)

    def is_open(self, circle: Circle) -> bool:
        """Return whether the owner can still write to a circle: it is public, or in their group."""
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
    """Return the entry of ``DECLINED`` for a request: a hash that only the owner can compute.

    A corrected request has another code, and so another entry: declining the first does not hide
    it.
    """
    label = f"lichen request {request.poster} {request.feed} {request.code}"
    # The last key is derived from the owner's first identity, so a move does not change it.
    return context.keyring.derive_keys(label.encode())[-1][:9].hex()


def declined_marks(context: Context) -> list[str]:
    """Return the entries of ``DECLINED``, oldest first."""
    marks = context.store.local.setting(DECLINED)
    return [*map(str, marks)] if isinstance(marks, list) else []


def _with_new_keys[Value](
    values: Mapping[FeedId, Value], moves: Iterable[tuple[FeedId, FeedId]]
) -> dict[FeedId, Value]:
    """Return the values, where each new key that has none gets that of its old key.

    ``moves`` are pairs of an old and a new key. The first pair that gives a key a value wins.
    """
    extended = {**values}
    for old, new in moves:
        if old in extended:
            extended.setdefault(new, extended[old])
    return extended


def _unparsed(_subject: str, statements: Sequence[Statement]) -> Sequence[Statement]:
    """Return statements as they are.

    ``Statements.read`` caches by function, so no lambda will do.
    """
    return statements


def _circles_of_feed(feed: str, statements: Sequence[Statement]) -> dict[MsgId, FeedId | None]:
    """Return the ids of the circles that a feed has founded or ever asked to join, in that order.

    The value is the circle's founder; None if the feed's latest word was to leave, or named no
    founder.
    """
    founders: dict[MsgId, FeedId | None] = {}
    for statement in sorted(statements, key=attrgetter("sequence")):
        if statement.author != feed:
            continue
        content = statement.content
        circle_id = content.get("circle")
        founder = content.get("founder")
        if circles.is_founding(statement):
            founders[statement.key] = statement.author
        elif is_msg_id(circle_id) and "joined" in content:
            founders[circle_id] = founder if content["joined"] and is_feed_id(founder) else None
    return founders


def _founded_circle_ids(_subject: str, statements: Sequence[Statement]) -> list[MsgId]:
    return [statement.key for statement in statements if circles.is_founding(statement)]
