"""Tracks which private groups the owner is in, who else is, and which keys and feeds that needs.

Only own messages decide the owner's groups: the creation of a group, and *answers* to invitations
(``Join``, which holds the key, and ``Decline``). The owner's secret key alone decrypts them, so
groups return with the own feed. The groups of an *earlier identity*, from which the owner has
moved, count as left until the present one joins them.

Members are known from the messages that add and exclude people. In a group with an *own circle*,
that circle's *minutes* (its record of members) decide instead who is shut out. They can remove
somebody *for good*, which *silences* (hides) that person's later messages, and name *later keys*,
which replace the first. ``saved`` has what was known before a feed was removed from this computer.

Reading uses the views of private.db, into which messages are *folded* (indexed) in the background.
After a change there, ``refresh`` starts the task "catch up", which tells the replication core whose
feeds to fetch, and starts the task "read". That gives the keyring the keys, and has the old
messages that a new key opens folded again, which is called a *refold*.

``Groups`` is the interface for apps, and publishes. A ``number`` here is a ``received_no``: a
message's position in the log.
"""

import asyncio
from collections.abc import Callable, Collection, Coroutine, Iterator, Sequence
from contextlib import suppress
from functools import lru_cache, partial
from itertools import chain
from math import inf
from threading import Lock
from typing import TYPE_CHECKING, Final

import apsw

from lichen.feed.boxes.answers import Decline, Join, parse_answer
from lichen.feed.boxes.groups import AddMember, Group, GroupId, identify_group, parse_group_content
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.boxes.later_keys import FIRST_KEY, LaterKey
from lichen.feed.boxes.recipients import Recipient
from lichen.feed.message import ChainedMessage, FeedId, MsgId
from lichen.gossip import events
from lichen.gossip.exchange.replication import FOLLOW
from lichen.node.later import later
from lichen.node.logs import log
from lichen.node.private.access import GroupAccess
from lichen.node.private.boxes import decrypt
from lichen.node.private.messages import PrivateMessages
from lichen.node.private.saved_groups import SavedGroup, SavedGroups
from lichen.node.recovery.earlier_keys import EarlierKeys, load_earlier_keys
from lichen.node.runtime import limits
from lichen.node.runtime.context import Context
from lichen.store.errors import StoreError
from lichen.store.log import Log, Stored
from lichen.store.views import groups as tables
from lichen.store.views.access import ACCESS, KeyName, keys_tried, note_tried
from lichen.store.views.order import EXACT_MAX
from lichen.store.views.private import PRIVATE_FILE
from lichen.store.views.rows import decode_row
from lichen.words import N_

if TYPE_CHECKING:
    from lichen.node.private.key_holders import KeyHolders
    from lichen.node.private.new_keys import find_opened
else:  # only a comeback or a new key needs them
    find_opened = later("lichen.node.private.new_keys:find_opened")
    KeyHolders = later("lichen.node.private.key_holders:KeyHolders")

MEMBERS_MAX: Final = 1_000
"""Members of a group that are listed; their feeds are fetched."""
OFFERS_CACHED_MAX: Final = 1_000
"""Decrypted invitations that are cached: decrypting one tries the keys of all groups."""
ANSWERS_CACHED_MAX: Final = 200
"""Results of queries on members that are cached: pages, counters and duties ask the same."""
SOUGHT_INVITATIONS_MAX: Final = 10
"""The newest invitations by followed people, for which the feed of a group's creator is fetched."""
Work = Callable[[], Coroutine[None, None, None]]


class Membership(Hidden, frozen=True):
    """A group that the owner has joined."""

    group: Group
    creator: FeedId
    invited_by: FeedId | None
    """Whose invitation the owner accepted; None if the owner created the group."""
    is_earlier: bool = False
    """Only an earlier identity of the owner has joined it."""


class Offer(Hidden, frozen=True):
    """A verified invitation: a message that gives the owner the key of a group."""

    stored: Stored
    group: Group
    creator: FeedId
    text: str


class Addition(Hidden, frozen=True):
    """When the first message that adds somebody to a group was received, and written."""

    received_no: int
    timestamp: float

    def is_after(self, received_no: int, timestamp: float) -> bool:
        """Return whether the person was added after a message with this position and time."""
        # An addition can arrive late, and a clock can be wrong. So both have to agree.
        return self.received_no > received_no and self.timestamp > timestamp


class _CachedQueries:
    """Queries on members, cached while the view of groups has this number of ``changes``."""

    def __init__(self, changes: int) -> None:
        self.changes = changes
        self.people_of = lru_cache(ANSWERS_CACHED_MAX)(tables.people_of)
        self.excluded_from = lru_cache(ANSWERS_CACHED_MAX)(tables.excluded_from)


class Memberships:
    """The groups of one peer, kept in step with its log. Reading is thread-safe."""

    def __init__(self, context: Context) -> None:
        self._context = context
        self.private = PrivateMessages(context)
        self.saved = SavedGroups(context, self._complete_saved)
        self.access = GroupAccess(context)
        self._joins: dict[GroupId, Join] = {}
        self._earlier_keys = EarlierKeys(context)
        self._own_contents: dict[int, AddMember | Join | Decline | None] = {}
        """The own messages about memberships, by number; None for one that does not count."""
        self._earlier_numbers: set[int] = set()
        """Which of ``_own_contents`` an earlier identity wrote."""
        self._lock = Lock()
        self._seen_changes = -1
        self._cached_queries = _CachedQueries(-1)
        self._creators: dict[MsgId, FeedId] = {}
        self._left: set[GroupId] = set()
        """The groups that the owner has left in this run, which the views may not show yet."""
        self._parsed_offers: dict[int, AddMember | None] = {}
        self.fetched: tuple[FeedId, ...] = ()
        """The feeds that are replicated because they share a group with the owner."""
        self._sought: set[FeedId] = set()
        """The feeds that are fetched *without trust*: their authors do not count as members."""
        self._key_holders: KeyHolders | None = None
        self._waited_for: set[str] = set()
        """The ids of groups and hashes of later keys for which ``wait_for_keys`` has waited."""
        self._waited_at = -1
        """The views' changes when ``wait_for_keys`` last found nothing to wait for."""
        self._waited_rewinds = 0
        """The view's ``rewinds``, which grow with each refold, when ``wait_for_keys`` last waited.
        """
        self._caught_up_marker: object = None
        """The ``_change_marker`` of the last catch-up; None if any change needs another."""
        self._due: set[str] = set()
        """The names of the background tasks that have to run, or to run once more."""
        self._tasks: dict[str, asyncio.Task[None]] = {}

    # The owner's messages

    def joined(self) -> dict[GroupId, Membership]:
        """Return the groups that the owner has joined, including those left; oldest first."""
        memberships: dict[GroupId, Membership] = {}
        self._read_new()
        for number, content in sorted(self._own_contents.items()):
            if isinstance(content, Join):
                creator = content.creator
                invited_by = content.invited_by
            elif isinstance(content, AddMember):  # a creator adds themselves
                creator = self._creator_of(content.group)
                invited_by = None
            else:
                continue
            group = content.group
            is_earlier = number in self._earlier_numbers
            # The first message about a group counts, unless an earlier identity wrote it.
            if group.id not in memberships or memberships[group.id].is_earlier:
                memberships[group.id] = Membership(group, creator, invited_by, is_earlier)
        return memberships

    def _creator_of(self, group: Group) -> FeedId:
        """Return the author of a group's first message, or the owner if that is missing."""
        if group.root not in self._creators and (root := self._context.store.log.get(group.root)):
            self._creators[group.root] = root.author
        return self._creators.get(group.root, self._context.keyring.id)

    def earlier(self) -> set[GroupId]:
        """Return the groups that only an earlier identity of the owner has joined."""
        joined = self.joined() if self._context.keyring.earlier else {}
        return {group for group, membership in joined.items() if membership.is_earlier}

    def is_exposed(self, group: GroupId) -> bool:
        """Return whether an earlier identity of the owner was given the key of a group."""
        answers = (self._own_contents.get(number) for number in self._earlier_numbers)
        if any(isinstance(answer, Join) and answer.group.id == group for answer in answers):
            return True
        return any(
            tables.additions_of(self.private.views, group, feed, limit=1)
            for feed in self._context.keyring.earlier
        )

    def is_declined(self, offer: Offer) -> bool:
        """Return whether the owner has declined this invitation, not just an earlier one."""
        self._read_new()
        for number, content in self._own_contents.items():
            if not isinstance(content, Decline) or content.group != offer.group.id:
                continue
            if offer.stored.key in content.invitations:
                return True
            # An answer that lists no invitations declines all earlier ones.
            if not content.invitations and self._precedes(offer, number):
                return True
        return False

    def _precedes(self, offer: Offer, received_no: int) -> bool:
        """Return whether an invitation was received or written before an own message."""
        # A restored own feed is received before the invitations that it answers, so the
        # timestamps count too.
        return offer.stored.received_no < received_no or any(
            decode_row(offer.stored).timestamp < decode_row(own).timestamp
            for own in self._context.store.log.at_numbers([received_no])
        )

    def add_own(self, stored: Stored) -> None:
        """Add an own message that was just published, before it is folded."""
        self._add([stored])

    def _read_new(self) -> None:
        """Add to ``_own_contents`` what has been folded since the last call."""
        views = self.private.views
        changes = views.changes("groups")
        if changes == self._seen_changes:
            return
        own, *earlier = (tables.answers_of(views, feed) for feed in self.private.own_ids)
        self._earlier_numbers = {*chain(*earlier)}
        numbers = [*own, *self._earlier_numbers]
        new = [number for number in numbers if number not in self._own_contents]
        self._add(self._context.store.log.at_numbers(new))
        self._seen_changes = changes

    def _add(self, messages: Sequence[Stored]) -> None:
        new = {stored.received_no: self._parse_own(stored) for stored in messages}
        with self._lock:
            # Copy, since other threads may be iterating.
            self._own_contents = {**self._own_contents, **new}
            self._joins |= {
                content.group.id: content for content in new.values() if isinstance(content, Join)
            }

    def _parse_own(self, stored: Stored) -> AddMember | Join | Decline | None:
        """Return what a message of any own identity says about its membership, or None."""
        keyring = self._context.keyring
        own = stored.author
        unsealed = decrypt(keyring, stored) if own in keyring.own_ids else None
        if unsealed is None:
            return None
        if (answer := parse_answer(unsealed.content.value)) is not None:
            return answer
        content = parse_group_content(unsealed.content.value)
        return content if isinstance(content, AddMember) and own in content.members else None

    # The messages of others

    def _queries(self) -> _CachedQueries:
        """Return the cached queries, after emptying the cache if the view has changed."""
        queries = self._cached_queries
        changes = self.private.views.changes("groups")
        if queries.changes != changes:
            queries = self._cached_queries = _CachedQueries(changes)
        return queries

    def members(self, group: GroupId) -> tuple[FeedId, ...]:
        """Return the known members of a group, oldest first."""
        members = [feed for feed, has_left in self.people(group).items() if not has_left]
        return tuple(members[:MEMBERS_MAX])

    def people(self, group: GroupId) -> dict[FeedId, bool]:
        """Return who is known to have the key of a group, and whether each has left."""
        is_excluded = {**self.saved.get(group).people}
        for feed, has_left in self._added_people(group).items():
            is_excluded[feed] = has_left or is_excluded.get(feed, False)
        if join := self._joins.get(group):  # the messages that add these two may be missing
            for feed in (join.creator, join.invited_by):
                if feed not in is_excluded:
                    is_excluded[feed] = self.is_left(group, feed)
        # Any holder of the key can write an exclusion, so ``is_left`` decides whether it counts.
        return {
            feed: is_listed_as_left and self.is_left(group, feed)
            for feed, is_listed_as_left in is_excluded.items()
        }

    def additions(self, group: GroupId) -> dict[FeedId, Addition]:
        """Return when people were added to a group, for those whose addition is stored here."""
        numbers = tables.first_additions(self.private.views, group, MEMBERS_MAX)
        by_number = {
            stored.received_no: Addition(stored.received_no, decode_row(stored).timestamp)
            for stored in self._context.store.log.at_numbers(sorted({*numbers.values()}))
        }
        return {feed: by_number[number] for feed, number in numbers.items() if number in by_number}

    def _added_people(self, group: GroupId) -> dict[FeedId, bool]:
        """Return who was added to a group, and whether each is listed as excluded.

        Invitations and exclusions by somebody who was removed for good are ignored once they are
        silenced.
        """
        views = self.private.views
        access = self.access.restrictions(group)
        if not access.rules.removed:
            return self._queries().people_of(views, group, MEMBERS_MAX)
        holders = tables.in_order_of_addition(views, group, access.rules.holders)
        return {feed: feed in access.left for feed in holders}

    def is_left(self, group: GroupId, feed: FeedId | None = None) -> bool:
        """Return whether a member, by default the owner, has left a group or was removed."""
        if feed is None and (group in self._left or group in self.earlier()):
            return True
        feed = feed or self._context.keyring.id
        saved = self.saved.get(group)
        if feed in self.access.restrictions(group).left:
            return True
        was_left = saved.people.get(feed, False)
        # Most people are in no exclusion, which is cheaper to learn than the group's full access.
        if not (was_left or feed in self._queries().excluded_from(self.private.views, group)):
            return False
        access = self.access.get(group)
        # The minutes decided what was saved, and may have been removed with their steward's feed.
        if saved.has_circle:
            return was_left or feed in access.left
        # Without an own circle, anybody's exclusion counts.
        if access.circle is None or feed in access.left:
            return True
        # Anybody's exclusion may have been saved. It stands only in place of a missing feed.
        is_missing = not self._context.store.log.received(feed)
        return was_left and is_missing and feed not in access.circle.members

    def _complete_saved(self, group: str, saved: SavedGroup) -> SavedGroup:
        """Return a group to be saved, with what it would lose with the feed of its steward.

        The steward writes the minutes, which name the later keys.
        """
        secrets = tuple(key.secret for key in self.later_keys(group).values())
        has_circle = self.saved.get(group).has_circle or self.access.get(group).circle is not None
        return SavedGroup(saved.name, saved.people, secrets, has_circle)

    def removed_creator(self, group: str) -> FeedId | None:
        """Return the creator of a group if its circle has removed them for good, else None.

        No newcomer has to follow such a creator; see ``_creators_of_invitations``.
        """
        membership = self.joined().get(GroupId(group))
        removed = self.access.restrictions(GroupId(group)).rules.removed
        return membership.creator if membership and membership.creator in removed else None

    def mark_left(self, group: GroupId) -> None:
        """Record that the owner has just left a group, before that is folded."""
        self._left.add(group)

    def offers(self, limit: int, feeds: Collection[FeedId], *, are_theirs: bool) -> Iterator[Offer]:
        """Yield the verified invitations to the owner, newest first.

        With ``are_theirs`` they are those that ``feeds`` have sent, and otherwise those of
        everybody else. ``limit`` bounds how many messages each query considers.
        """
        views = self.private.views
        own = self._context.keyring.id
        numbers = tables.offers(views, limit, feeds, are_theirs=are_theirs)
        # The view lists only invitations that no known group key opened, and the owner has the keys
        # of an earlier identity's groups.
        for group in self.earlier():
            numbers += tables.additions_of(views, group, own, limit)
        messages = self._context.store.log.at_numbers(sorted({*numbers}, reverse=True))
        matching = (stored for stored in messages if (stored.author in feeds) == are_theirs)
        return (offer for stored in matching if (offer := self._offer(stored)) is not None)

    def _offer(self, stored: Stored) -> Offer | None:
        """Return a message as a verified invitation to the owner, or None."""
        content = self._unverified_offer(stored)
        return None if content is None else self._verified(stored, content, self._context.store.log)

    def _unverified_offer(self, stored: Stored) -> AddMember | None:
        """Like ``_parse_offer``, through a cache that is emptied when it is full."""
        cache = self._parsed_offers
        number = stored.received_no
        if number not in cache:
            if len(cache) >= OFFERS_CACHED_MAX:
                cache = self._parsed_offers = {}
            cache[number] = self._parse_offer(stored)
        return cache[number]

    def _creators_of_invitations(self, joined: Collection[GroupId]) -> set[FeedId]:
        """Return the creators whom open invitations name, to be fetched without trust.

        An invitation can be verified only with the group's first message, which is in its creator's
        feed. It names the creator if that person was removed for good, since a newcomer does not
        follow them. Only people whom the owner follows are heeded, so no stranger causes a fetch.
        """
        edges = self._context.shell.core.graph.edges(self._context.keyring.id)
        followed = [feed for feed, value in [*edges.items()] if value == FOLLOW]
        views = self.private.views
        numbers = tables.offers(views, SOUGHT_INVITATIONS_MAX, followed, are_theirs=True)
        creators = set()
        for stored in self._context.store.log.at_numbers(numbers):
            content = self._unverified_offer(stored)
            if content is None or content.creator is None or content.group.id in joined:
                continue
            offer = self._offer(stored)
            if offer is None or not self.is_declined(offer):  # None: it is not verified yet
                creators.add(content.creator)
        return creators

    def offer_held_by(self, other: Memberships, group: str) -> Offer | None:
        """Return the owner's newest invitation to a group from the log of another peer.

        ``other`` belongs to the owner's host, in the same process. Return None if it has no such
        message, or that message's signature or its group is not verified.
        """
        other_log = other._context.store.log
        own = self._context.keyring.id
        numbers = tables.additions_of(other.private.views, group, own, limit=1)
        for stored in filter(other_log.is_checked, other_log.at_numbers(numbers)):
            if content := self._parse_offer(stored):
                return self._verified(stored, content, other_log)
        return None

    def _verified(self, stored: Stored, content: AddMember, source_log: Log) -> Offer | None:
        """Return an invitation if its key opens the group's first message and gives its id.

        Return None otherwise, also while ``source_log`` lacks that message, the *root*.
        """
        root = source_log.get(content.group.root)
        init = None if root is None else self._context.format.chain_text(root.data)
        if not isinstance(init, ChainedMessage) or root is None:
            return None
        if identify_group(init, content.group.key) != content.group:
            return None
        return Offer(stored, content.group, root.author, content.text or "")

    def _parse_offer(self, stored: Stored) -> AddMember | None:
        """Return the content of a message in which somebody else adds the owner, or None."""
        own = self._context.keyring.id
        unsealed = decrypt(self._context.keyring, stored)
        content = None if unsealed is None else parse_group_content(unsealed.content.value)
        if stored.author != own and isinstance(content, AddMember) and own in content.members:
            return content
        return None

    # Keys and replication

    def load_keys(self) -> None:
        """Give the keyring all earlier keys and group keys, before any message is decrypted."""
        load_earlier_keys(self._context)
        self._context.keyring.is_shown = self.access.is_shown
        try:
            self._use_all_keys()
            self.fetched = self._feeds_to_fetch(self.joined())
        except StoreError as error:
            # A damaged file is rebuilt, and the keys are found again then.
            log.warning("groups", reason=str(error))

    def later_keys(self, group: str) -> dict[str, LaterKey]:
        """Return the owner's keys of a group after its first, by hash."""
        saved = (LaterKey(GroupId(group), secret) for secret in self.saved.get(group).secrets)
        return {key.hash: key for key in saved} | self.access.keys_of(group)

    def use_keys(self, group: Group) -> None:
        """Give the keyring all keys of a group."""
        self._context.keyring.add_group(group)
        for key in self.later_keys(group.id).values():
            self._context.keyring.add_later_key(key)

    def _use_all_keys(self) -> None:
        for membership in self.joined().values():
            self.use_keys(membership.group)

    def has_tried_keys(self, group: str) -> bool:
        """Return whether the refold has begun for each key of a group."""
        return not any(self._untried([group]))

    def _untried(self, groups: Collection[str] = ()) -> tuple[set[str], set[str]]:
        """Return the ids of groups, and the hashes of their later keys, that await a refold.

        An id stands for the group's first key. Without ``groups``, all joined groups are
        considered.
        """
        groups = groups or self.joined()
        views = self.private.views
        later = {key_hash for group in groups for key_hash in self.later_keys(group)}
        untried_groups = {*groups} - tables.groups_read(views)
        untried_later = later - keys_tried(views) if later else later
        return untried_groups, untried_later

    async def folded(self) -> None:
        """Wait briefly until groups, their keys and invitations reflect the newest messages."""
        await self.private.folded("groups", "tangles", ACCESS)
        await self.wait_for_keys()

    def refresh(self) -> None:
        """Process changes of private.db in the background. Call it in the event loop."""
        self._schedule("catch up", self._catch_up)

    def refresh_if_changed(self) -> None:
        """Like ``refresh``, but do nothing after messages that cannot affect a membership.

        It is called after decrypted messages were folded, which are mostly just chat.
        """
        if self._change_marker() != self._caught_up_marker:
            self.refresh()

    def _change_marker(self) -> object:
        """Return a value that differs after private messages that can affect memberships or keys.

        Facts count because one of them holds the keys of earlier identities. ``cuts`` counts
        truncated feeds. The value is not enough while a feed is missing; see ``_awaits_feeds``.
        """
        views = self.private.views
        cuts = self._context.store.log.cuts
        return views.changes("groups"), views.rewinds("groups"), self.private.facts.changes(), cuts

    def _awaits_feeds(self, joined: dict[GroupId, Membership]) -> bool:
        """Return whether a feed is missing, so that any message or block can make a difference."""
        needed_sequences: dict[FeedId | None, int] = {}
        for group, membership in joined.items():
            people = membership.creator, membership.invited_by, *self.saved.get(group).people
            needed_sequences |= dict.fromkeys(people, 1)  # any message of theirs is enough
        # The feed of an earlier identity is needed up to the last message that the owner wrote.
        wanted = chain(needed_sequences.items(), self._context.keyring.earlier.items())
        return any(feed and self._context.store.log.received(feed) < last for feed, last in wanted)

    async def wait_for_keys(self) -> None:
        """Wait briefly for the messages that a new key opens.

        Each key and refold is waited for only once, so a long refold does not delay every later
        call.
        """
        views = self.private.views
        while (changes := views.changes("groups") + views.changes(ACCESS)) != self._waited_at:
            untried = {*chain(*await asyncio.to_thread(self._untried))}
            # A key counts as tried from the moment that its refold begins, so also wait if one has
            # begun since the last wait. ``rewinds`` has grown then.
            rewinds = views.rewinds("groups")
            if untried <= self._waited_for and rewinds == self._waited_rewinds:
                self._waited_at = changes
                return
            # The messages under one key can name the next, so look again afterwards.
            self.refresh()
            is_caught_up = await self.caught_up()
            self._waited_for |= untried
            self._waited_rewinds = rewinds if is_caught_up else views.rewinds("groups")
            if not is_caught_up:
                return

    async def caught_up(self) -> bool:
        """Wait briefly until old messages are folded with all keys; return whether they are."""
        views = [progress.name for progress in self.private.views.progress()]
        with suppress(TimeoutError):
            async with asyncio.timeout(limits.FOLD_S_MAX):
                for name in ("catch up", "read"):
                    if name in self._tasks:
                        # The timeout must end only this wait, not the task.
                        await asyncio.shield(self._tasks[name])
                await asyncio.wrap_future(self._context.store.wait_folded(*views))
                return True
        return False

    async def close(self) -> None:
        """Cancel the background work; the next start resumes it."""
        for task in self._tasks.values():
            task.cancel()
        if self._tasks:
            await asyncio.wait(self._tasks.values())

    def _schedule(self, name: str, work: Work) -> None:
        """Run work in the background, or once more afterwards if it is already running."""
        self._due.add(name)
        self._tasks[name] = self._context.loops.start_once(
            f"groups: {name}", N_("Circles"), partial(self._run_while_due, name, work)
        )

    async def _run_while_due(self, name: str, work: Work) -> None:
        while name in self._due:
            self._due.remove(name)
            try:
                await work()
            except StoreError as error:  # retried when private.db is next written
                self._caught_up_marker = None
                log.warning("groups", reason=str(error))
            except Exception:
                self._due.add(name)  # for the restart
                raise

    async def _catch_up(self) -> None:
        """Tell the core whose feeds to fetch for the groups, and start the refold for new keys."""
        self._caught_up_marker = None
        # Taken before reading, so that a change in the meantime leads to another catch-up.
        marker = self._change_marker()
        await self._earlier_keys.catch_up()

        def read() -> tuple[bool, tuple[FeedId, ...], set[FeedId], list[GroupId]]:
            joined = self.joined()
            awaits_feeds = self._awaits_feeds(joined)
            untrusted = self._silenced_feeds(joined) | self._creators_of_invitations(joined)
            return (
                awaits_feeds,
                self._feeds_to_fetch(joined),
                untrusted,
                self._groups_lacking_feeds(joined),
            )

        is_waiting, members, sought, lacking_feeds = await asyncio.to_thread(read)
        self._caught_up_marker = None if is_waiting else marker
        if members != self.fetched:
            self.fetched = members
            self._context.shell.deliver(events.MembersChanged(members))
        if sought != self._sought:
            self._sought = sought
            # These feeds have no quota, singly or together, and are hidden from strangers.
            quotas = dict.fromkeys(sorted(sought), inf)
            self._context.shell.deliver(events.FeedsSought(ACCESS, quotas, inf, is_private=True))
        # This can take long, and new members must not wait for it.
        if self._own_contents:  # otherwise the owner has joined no group
            self._schedule("read", self._refold_for_new_keys)
        if lacking_feeds and self._key_holders is None:
            self._key_holders = KeyHolders(self._context, self.refresh)
        if self._key_holders is not None:
            await self._key_holders.look(lacking_feeds)

    def _groups_lacking_feeds(self, joined: dict[GroupId, Membership]) -> list[GroupId]:
        """Return the groups of whose creator or inviter nothing is here, although it is wanted.

        Those feeds say who the members are, so ``KeyHolders`` looks for members in another way. It
        does not for a group that was left, or on a peer that runs on somebody's host.
        """
        context = self._context

        def is_missing(feed: FeedId | None) -> bool:
            if feed is None or context.store.log.received(feed):
                return False
            return not context.shell.core.is_stopped_by_block(feed)

        return [
            group
            for group, membership in joined.items()
            if is_missing(membership.creator) or is_missing(membership.invited_by)
            if not (context.settings.hosted or self.is_left(group))
        ]

    async def _refold_for_new_keys(self) -> None:
        """Try each new key on the whole log, once, and refold the messages that it opens."""
        store = self._context.store
        groups, later = await asyncio.to_thread(self._untried)
        await asyncio.to_thread(self._use_all_keys)

        # It runs in the transaction that starts the refold, so a crash cannot separate the two.
        def note(db: apsw.Connection) -> None:
            tables.note_read(db, groups)
            note_tried(db, later)

        if groups or later:
            held = await asyncio.to_thread(self._held_keys)
            later &= {name for _, name in held}  # a key may have left with its feed meanwhile
            new = {key for (group, name), key in held.items() if group in groups or name in later}
            # ``find_opened`` finds the private messages through the public index.
            await asyncio.wrap_future(store.wait_folded("index"))
            numbers = await asyncio.to_thread(find_opened, store, held, new)
            is_exact = len(numbers) <= EXACT_MAX
            refolding = store.read_again(PRIVATE_FILE, numbers, note, is_exact=is_exact)
            await asyncio.wrap_future(refolding)

    def _held_keys(self) -> dict[KeyName, Recipient]:
        """Return all keys of the joined groups, by group and hash."""
        held: dict[KeyName, Recipient] = {}
        for group, membership in self.joined().items():
            held[group, FIRST_KEY] = membership.group.recipient
            held |= {(group, key.hash): key.recipient for key in self.later_keys(group).values()}
        return held

    def _silenced_feeds(self, joined: Collection[GroupId]) -> set[FeedId]:
        """Return the silenced people of the groups that the owner is still in.

        Their feeds are replicated without trust, for the history, results of polls and balances.
        """
        feeds: set[FeedId] = set()
        for group in joined:
            circle = self.access.restrictions(group).circle
            if circle is not None and not self.is_left(group):
                feeds.update([*circle.removals.until][:MEMBERS_MAX])
        return feeds

    def _feeds_to_fetch(self, joined: dict[GroupId, Membership]) -> tuple[FeedId, ...]:
        """Return the feeds to replicate: the members, creator and inviter of each group.

        Those whom ``KeyHolders`` has found count as members. Groups that were left are skipped.
        """
        feeds: dict[FeedId, None] = {}  # a set that keeps its order
        for membership in joined.values():
            group = membership.group.id
            if membership.is_earlier or self.is_left(group):
                continue
            removed = self.access.restrictions(group).rules.removed
            for feed in (membership.creator, membership.invited_by):
                if feed is not None and feed not in removed:
                    feeds[feed] = None
            feeds |= dict.fromkeys(self.members(group))
            holders = self._key_holders.found if self._key_holders else {}
            for feed in holders.get(group, ()):
                if feed not in removed and not self.is_left(group, feed):
                    feeds[feed] = None
        # Leave out the owner's identities: members are trusted, and a thief may have an old key.
        own = self.private.own_ids
        return tuple(feed for feed in feeds if feed not in own)
