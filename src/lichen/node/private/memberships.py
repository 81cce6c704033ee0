"""Tracks which private groups the owner is in.

Only own messages decide this: the creation of a group, and answers to invitations. The secret alone
decrypts them, so groups return with the own feed. The keyring then gets the group keys, old
messages are folded again with them, and the core learns whose feeds to fetch. The groups of
an identity from which the owner has moved count as left, until the present one joins them.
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
"""Answers on members that are cached: pages, counters and duties all ask for the same ones."""
SOUGHT_INVITATIONS_MAX: Final = 10
"""The newest invitations by followed people, for which the feed of a group's creator is fetched."""
Work = Callable[[], Coroutine[None, None, None]]


class Membership(Hidden, frozen=True):
    """A group that the owner has joined. ``invited_by`` is None if the owner created it."""

    group: Group
    creator: FeedId
    invited_by: FeedId | None
    is_earlier: bool = False


class Offer(Hidden, frozen=True):
    """A verified invitation: a message that gives the owner the key of a group."""

    stored: Stored
    group: Group
    creator: FeedId
    text: str


class _KeptRows:
    """What was read while the view of groups had this number of changes."""

    def __init__(self, changes: int) -> None:
        self.changes = changes
        self.people_of = lru_cache(ANSWERS_CACHED_MAX)(tables.people_of)
        self.excluded_from = lru_cache(ANSWERS_CACHED_MAX)(tables.excluded_from)


class Memberships:
    """The groups of one peer, kept in step with its log. Reading is thread-safe."""

    def __init__(self, context: Context) -> None:
        self._context = context
        self.private = PrivateMessages(context)
        self.saved = SavedGroups(context, self._completed)
        self.access = GroupAccess(context)
        self._joins: dict[GroupId, Join] = {}
        self._earlier_keys = EarlierKeys(context)
        self._own_contents: dict[int, AddMember | Join | Decline | None] = {}
        self._earlier_numbers: set[int] = set()
        self._lock = Lock()
        self._seen_changes = -1
        self._kept_rows = _KeptRows(-1)
        self._creators: dict[MsgId, FeedId] = {}
        self._left: set[GroupId] = set()
        self._offered: dict[int, AddMember | None] = {}
        self.fetched: tuple[FeedId, ...] = ()
        """The feeds that are replicated because they share a group with the owner."""
        self._sought: set[FeedId] = set()
        self._key_holders: KeyHolders | None = None
        self._waited_for: set[str] = set()
        self._waited_at = -1
        self._waited_rewinds = 0
        self._settled_at: object = None
        self._due: set[str] = set()
        self._tasks: dict[str, asyncio.Task[None]] = {}

    # The owner's messages

    def joined(self) -> dict[GroupId, Membership]:
        """Return the groups that the owner has joined, including those left; oldest first."""
        found: dict[GroupId, Membership] = {}
        self._read_new()
        for number, content in sorted(self._own_contents.items()):
            if isinstance(content, Join):
                creator = content.creator
                invited_by = content.invited_by
            elif isinstance(content, AddMember):
                creator = self._creator_of(content.group)
                invited_by = None
            else:
                continue
            group = content.group
            is_earlier = number in self._earlier_numbers
            if group.id not in found or found[group.id].is_earlier:
                found[group.id] = Membership(group, creator, invited_by, is_earlier)
        return found

    def _creator_of(self, group: Group) -> FeedId:
        """Return the author of a group's first message, or the owner if that is missing."""
        if group.root not in self._creators and (root := self._context.store.log.get(group.root)):
            self._creators[group.root] = root.author
        return self._creators.get(group.root, self._context.keyring.id)

    def earlier(self) -> set[GroupId]:
        """Return the groups that only an earlier identity of the owner has joined."""
        joined = self.joined() if self._context.keyring.earlier else {}
        return {group for group, each in joined.items() if each.is_earlier}

    def is_exposed(self, group: GroupId) -> bool:
        """Return whether an earlier identity of the owner was given the key of a group."""
        answers = (self._own_contents.get(number) for number in self._earlier_numbers)
        return any(isinstance(each, Join) and each.group.id == group for each in answers) or any(
            tables.additions_of(self.private.views, group, feed, 1)
            for feed in self._context.keyring.earlier
        )

    def is_declined(self, offer: Offer) -> bool:
        """Return whether the owner has declined this invitation, not just an earlier one."""
        self._read_new()
        return any(
            offer.stored.key in content.invitations
            if content.invitations
            else self._is_older(offer, no)
            for no, content in self._own_contents.items()
            if isinstance(content, Decline) and content.group == offer.group.id
        )

    def _is_older(self, offer: Offer, received_no: int) -> bool:
        """Return whether an invitation was received or written before an own message."""
        # A restored own feed comes before the invitations that it answers.
        return offer.stored.received_no < received_no or any(
            decode_row(offer.stored).timestamp < decode_row(own).timestamp
            for own in self._context.store.log.at_numbers([received_no])
        )

    def add_own(self, stored: Stored) -> None:
        """Add an own message that was just published, before it is folded."""
        self._add([stored])

    def _read_new(self) -> None:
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
        new = {stored.received_no: self._parse(stored) for stored in messages}
        with self._lock:
            # Copy, since other threads may be iterating.
            self._own_contents = {**self._own_contents, **new}
            self._joins |= {each.group.id: each for each in new.values() if isinstance(each, Join)}

    def _parse(self, stored: Stored) -> AddMember | Join | Decline | None:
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

    def _rows(self) -> _KeptRows:
        kept = self._kept_rows
        changes = self.private.views.changes("groups")
        if kept.changes != changes:
            kept = self._kept_rows = _KeptRows(changes)
        return kept

    def members(self, group: GroupId) -> tuple[FeedId, ...]:
        """Return the known members of a group, oldest first."""
        members = [feed for feed, has_left in self.people(group).items() if not has_left]
        return tuple(members[:MEMBERS_MAX])

    def people(self, group: GroupId) -> dict[FeedId, bool]:
        """Return who is known to have the key of a group, and whether each has left."""
        found = {**self.saved.get(group).people}
        for feed, has_left in self._named(group).items():
            found[feed] = has_left or found.get(feed, False)
        if join := self._joins.get(group):  # the messages that add these two may be missing
            for feed in (join.creator, join.invited_by):
                if feed not in found:
                    found[feed] = self.is_left(group, feed)
        return {feed: is_named and self.is_left(group, feed) for feed, is_named in found.items()}

    def _named(self, group: GroupId) -> dict[FeedId, bool]:
        """Return who was added and whether each is excluded, ignoring what the removed write."""
        views = self.private.views
        access = self.access.restrictions(group)
        if not access.rules.removed:
            return self._rows().people_of(views, group, MEMBERS_MAX)
        holders = tables.in_order_of_addition(views, group, access.rules.holders)
        return {feed: feed in access.left for feed in holders}

    def is_left(self, group: GroupId, feed: FeedId | None = None) -> bool:
        """Return whether a member, by default the owner, has left a group or was removed."""
        if feed is None and (group in self._left or group in self.earlier()):
            return True
        feed, saved = feed or self._context.keyring.id, self.saved.get(group)
        if feed in self.access.restrictions(group).left:
            return True
        was_left = saved.people.get(feed, False)
        if not (was_left or feed in self._rows().excluded_from(self.private.views, group)):
            return False
        access = self.access.get(group)
        if saved.has_circle:
            return was_left or feed in access.left
        if access.circle is None or feed in access.left:
            return True
        # Anybody's exclusion may have been saved. It stands only in place of a missing feed.
        is_missing = not self._context.store.log.received(feed)
        return was_left and is_missing and feed not in access.circle.members

    def _completed(self, group: str, saved: SavedGroup) -> SavedGroup:
        """Add what a group would lose with the feed of a steward."""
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
        """Yield the valid invitations from ``feeds``, or from everybody else; newest first."""
        views = self.private.views
        own = self._context.keyring.id
        numbers = tables.offers(views, limit, feeds, are_theirs=are_theirs)
        for group in self.earlier():  # its key opens invitations, so the view lists none
            numbers += tables.additions_of(views, group, own, limit)
        found = self._context.store.log.at_numbers(sorted({*numbers}, reverse=True))
        asked = (stored for stored in found if (stored.author in feeds) == are_theirs)
        return (offer for stored in asked if (offer := self._offer(stored)) is not None)

    def _offer(self, stored: Stored) -> Offer | None:
        content = self._unverified_offer(stored)
        return None if content is None else self._verified(stored, content, self._context.store.log)

    def _unverified_offer(self, stored: Stored) -> AddMember | None:
        offered = self._offered
        number = stored.received_no
        if number not in offered:
            if len(offered) >= OFFERS_CACHED_MAX:
                offered = self._offered = {}
            offered[number] = self._parse_offer(stored)
        return offered[number]

    def _creators_of_invitations(self, joined: Collection[GroupId]) -> set[FeedId]:
        """Return the creators whom open invitations name, to be fetched without trust.

        An invitation can be verified only with the group's root, which is in its creator's feed.
        It names a creator who was removed for good, since a newcomer does not follow that person.
        Only people whom the owner follows are heeded, so no stranger causes a fetch.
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
            if offer is None or not self.is_declined(offer):
                creators.add(content.creator)
        return creators

    def offer_held_by(self, other: Memberships, group: str) -> Offer | None:
        """Return the owner's newest invitation to a group from the log of another peer."""
        held = other._context.store.log
        numbers = tables.additions_of(other.private.views, group, self._context.keyring.id, 1)
        for stored in filter(held.is_checked, held.at_numbers(numbers)):
            if content := self._parse_offer(stored):
                return self._verified(stored, content, held)
        return None

    def _verified(self, stored: Stored, content: AddMember, held: Log) -> Offer | None:
        root = held.get(content.group.root)
        init = None if root is None else self._context.format.chain_text(root.data)
        if not isinstance(init, ChainedMessage) or root is None:
            return None
        if identify_group(init, content.group.key) != content.group:
            return None
        return Offer(stored, content.group, root.author, content.text or "")

    def _parse_offer(self, stored: Stored) -> AddMember | None:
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
            self.fetched = self._fetched(self.joined())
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
        """Return the groups, by default of all, and their later keys that await a refold."""
        groups, views = groups or self.joined(), self.private.views
        later = {key_hash for group in groups for key_hash in self.later_keys(group)}
        return {*groups} - tables.groups_read(views), later - keys_tried(views) if later else later

    async def folded(self) -> None:
        """Wait briefly until groups, their keys and invitations reflect the newest messages."""
        await self.private.folded("groups", "tangles", ACCESS)
        await self.wait_for_keys()

    def refresh(self) -> None:
        """Process changes of private.db in the background. Call it in the event loop."""
        self._schedule("catch up", self._catch_up)

    def refresh_if_changed(self) -> None:
        """Like ``refresh``, but do nothing after messages that cannot affect a membership."""
        if self._basis() != self._settled_at:
            self.refresh()

    def _basis(self) -> object:
        views = self.private.views
        cuts = self._context.store.log.cuts
        return views.changes("groups"), views.rewinds("groups"), self.private.facts.changes(), cuts

    def _awaits_feeds(self, joined: dict[GroupId, Membership]) -> bool:
        """Return whether a feed is missing, so that any message or block can make a difference."""
        lasts: dict[FeedId | None, int] = {}
        for group, each in joined.items():
            people = each.creator, each.invited_by, *self.saved.get(group).people
            lasts |= dict.fromkeys(people, 1)
        wanted = chain(lasts.items(), self._context.keyring.earlier.items())
        return any(feed and self._context.store.log.received(feed) < last for feed, last in wanted)

    async def wait_for_keys(self) -> None:
        """Wait briefly, once, for the messages that a new key opens."""
        views = self.private.views
        while (changes := views.changes("groups") + views.changes(ACCESS)) != self._waited_at:
            untried = {*chain(*await asyncio.to_thread(self._untried))}
            # A key counts as read from the moment that old messages begin to be folded again.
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
        views = [each.name for each in self.private.views.progress()]
        with suppress(TimeoutError):
            async with asyncio.timeout(limits.FOLD_S_MAX):
                for name in ("catch up", "read"):
                    if name in self._tasks:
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
            f"groups: {name}", N_("Circles"), partial(self._do, name, work)
        )

    async def _do(self, name: str, work: Work) -> None:
        while name in self._due:
            self._due.remove(name)
            try:
                await work()
            except StoreError as error:  # retried when private.db is next written
                self._settled_at = None
                log.warning("groups", reason=str(error))
            except Exception:
                self._due.add(name)  # for the restart
                raise

    async def _catch_up(self) -> None:
        """Replicate the members of all groups, and start reading old messages."""
        self._settled_at = None
        basis = self._basis()
        await self._earlier_keys.catch_up()

        def read() -> tuple[bool, tuple[FeedId, ...], set[FeedId], list[GroupId]]:
            joined = self.joined()
            waits = self._awaits_feeds(joined)
            untrusted = self._silenced(joined) | self._creators_of_invitations(joined)
            return waits, self._fetched(joined), untrusted, self._unreached(joined)

        is_waiting, members, sought, unreached = await asyncio.to_thread(read)
        self._settled_at = None if is_waiting else basis
        if members != self.fetched:
            self.fetched = members
            self._context.shell.deliver(events.MembersChanged(members))
        if sought != self._sought:
            self._sought = sought
            quotas = dict.fromkeys(sorted(sought), inf)
            self._context.shell.deliver(events.FeedsSought(ACCESS, quotas, inf, is_private=True))
        # This can take long, and new members must not wait for it.
        if self._own_contents:  # otherwise the owner has joined no group
            self._schedule("read", self._read_old)
        if unreached and self._key_holders is None:
            self._key_holders = KeyHolders(self._context, self.refresh)
        if self._key_holders is not None:
            await self._key_holders.look(unreached)

    def _unreached(self, joined: dict[GroupId, Membership]) -> list[GroupId]:
        """Return the groups of whose creator or inviter nothing is here, although it is wanted."""
        context = self._context

        def is_missing(feed: FeedId | None) -> bool:
            if feed is None or context.store.log.received(feed):
                return False
            return not context.shell.core.is_stopped_by_block(feed)

        return [
            group
            for group, each in joined.items()
            if is_missing(each.creator) or is_missing(each.invited_by)
            if not (context.settings.hosted or self.is_left(group))
        ]

    async def _read_old(self) -> None:
        """Try each new key on the whole log, once."""
        store = self._context.store
        groups, later = await asyncio.to_thread(self._untried)
        await asyncio.to_thread(self._use_all_keys)

        def note(db: apsw.Connection) -> None:
            tables.note_read(db, groups)
            note_tried(db, later)

        if groups or later:
            held = await asyncio.to_thread(self._held_keys)
            later &= {name for _, name in held}  # a key may have left with its feed meanwhile
            new = {key for (group, name), key in held.items() if group in groups or name in later}
            await asyncio.wrap_future(store.wait_folded("index"))
            numbers = await asyncio.to_thread(find_opened, store, held, new)
            is_exact = len(numbers) <= EXACT_MAX
            refolding = store.read_again(PRIVATE_FILE, numbers, note, is_exact=is_exact)
            await asyncio.wrap_future(refolding)

    def _held_keys(self) -> dict[KeyName, Recipient]:
        held: dict[KeyName, Recipient] = {}
        for group, membership in self.joined().items():
            held[group, FIRST_KEY] = membership.group.recipient
            held |= {(group, key.hash): key.recipient for key in self.later_keys(group).values()}
        return held

    def _silenced(self, joined: Collection[GroupId]) -> set[FeedId]:
        """Return the feeds to replicate without trust, for the history, results and balances."""
        feeds: set[FeedId] = set()
        for group in joined:
            circle = self.access.restrictions(group).circle
            if circle is not None and not self.is_left(group):
                feeds.update([*circle.removals.until][:MEMBERS_MAX])
        return feeds

    def _fetched(self, joined: dict[GroupId, Membership]) -> tuple[FeedId, ...]:
        """Return the feeds to replicate: the members, creator and inviter of each group."""
        feeds: dict[FeedId, None] = {}
        for membership in joined.values():
            if not (membership.is_earlier or self.is_left(membership.group.id)):
                removed = self.access.restrictions(membership.group.id).rules.removed
                for feed in (membership.creator, membership.invited_by):
                    if feed is not None and feed not in removed:
                        feeds[feed] = None
                feeds |= dict.fromkeys(self.members(membership.group.id))
                holders = self._key_holders.found if self._key_holders else {}
                for feed in holders.get(membership.group.id, ()):
                    if feed not in removed and not self.is_left(membership.group.id, feed):
                        feeds[feed] = None
        # Members are trusted, and a thief may have an earlier key.
        own = self.private.own_ids
        return tuple(feed for feed in feeds if feed not in own)
