"""Changing the key of a group (``peer.groups.keys``), and choosing the key to write under.

The rules are in ``feed/group_access.py``. What is due follows from the log alone, and each step is
one transaction, so a crash leaves nothing half done.
"""

import asyncio
import os
from collections.abc import Awaitable, Callable, Collection, Iterable, Iterator, Sequence
from functools import partial
from math import inf
from typing import Final

from lichen.feed.boxes.curves import KEY_BYTES, curve_public
from lichen.feed.boxes.groups import Group, GroupId, Tips, encode_for_group
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.boxes.later_keys import FIRST_KEY, LaterKey, encode_keys, encode_switch
from lichen.feed.boxes.recipients import Recipient
from lichen.feed.canonical import JsonValue, encode_compact
from lichen.feed.circles import CIRCLE, MEMBER, Circle, encode_entry
from lichen.feed.formats.sealing import Letter, OwnContent
from lichen.feed.group_access import EXCLUDE, Access, Record, Rules, key_ranges
from lichen.feed.message import FeedId, Message, MsgId
from lichen.feed.statements import Statement
from lichen.node.errors import ApiError
from lichen.node.items import NotYetError
from lichen.node.private.boxes import decrypt
from lichen.node.private.memberships import Memberships
from lichen.node.private.preface import publish_after
from lichen.node.runtime import limits
from lichen.node.runtime.context import Context
from lichen.store.views.access import ACCESS
from lichen.words import N_

UNTIL_PER_ENTRY: Final = 60
"""The people in ``until`` that fit into one entry of the minutes."""
_ALWAYS_WRITTEN: Final = (
    MEMBER, EXCLUDE, "market/entry", "market/entry-answer", "market/account-limit",
)  # fmt: skip
"""The types with which somebody who is no member asks to join, leaves, or settles an account."""
Introductions = Callable[[str, Collection[str]], Awaitable[list[dict[str, JsonValue]]]]
"""Returns the contents that would tell a group's circles of the owner's host, name or update."""
_LACKS_KEY: Final = N_("This circle has a new key, which you do not have.")
_LACKS_KEY_HINT: Final = N_("The steward sends it to the members.")
_OTHERS_AHEAD: Final = N_(
    "Members have changed to a key that you do not have. Somebody who was removed for good might "
    "read what you write."
)
_OTHERS_AHEAD_HINT: Final = N_(
    "Wait for the steward's messages, or connect to another member. To write all the same, confirm "
    "it in the circle's chat, or run: lichen group write-anyway GROUP"
)
_DISREGARDED: Final = "disregarded-keys "
"""The prefix of the settings with the keys that the owner writes without; the group follows."""


class KeyStatus(Hidden, frozen=True, kw_only=True):
    """The state of a group's keys. Members include those of a deputy's continuation."""

    circle: MsgId | None = None
    """The group's own circle: the first that its creator has founded there."""
    holders: frozenset[FeedId] = frozenset()
    """Who was given the first key, except by somebody who was silenced."""
    members: tuple[FeedId, ...] = ()
    """Who gets the next key."""
    removed: frozenset[FeedId] = frozenset()
    """Who was removed for good."""
    unannounced: tuple[FeedId, ...] = ()
    """The removed people for whom ``Groups.exclude`` is due."""
    is_change_due: bool = False
    """Somebody was removed for good since the key last changed."""
    awaited: tuple[FeedId, ...] = ()
    """The other members who have not said that they can follow a change."""
    has_changed: bool = False
    unswitched: tuple[FeedId, ...] = ()
    """The members who have not switched to the newest key, which they do when they next write."""
    unreached: tuple[FeedId, ...] = ()
    """The other members who have neither switched, nor confirmed the owner's message with it."""
    lacks_key: bool = False
    """The owner lacks the newest key, and so the newest messages."""
    is_switch_due: bool = False
    """A switch will precede the owner's next message to the group."""
    owed: tuple[FeedId, ...] = ()
    """To whom the owner has yet to send the keys."""


class GroupKeys:
    """The keys of the owner's groups, as ``peer.groups.keys``. Reading is thread-safe."""

    __slots__ = ("_context", "_introductions", "_memberships")

    def __init__(
        self, context: Context, memberships: Memberships, introductions: Introductions
    ) -> None:
        self._introductions = introductions
        self._context = context
        self._memberships = memberships

    @property
    def lock(self) -> asyncio.Lock:
        """Held from choosing a key until publishing, so that no switch comes between."""
        return self._context.lock("group keys")

    def _removed(self, group: str) -> frozenset[FeedId]:
        """Return who was removed for good. It costs much less than ``status``."""
        return self._memberships.access.restrictions(group).rules.removed

    def status(self, group: str) -> KeyStatus:
        """Return the state of a group's keys, and the steps that are due."""
        memberships = self._memberships
        own = self._context.keyring.id
        if group not in memberships.joined():
            return KeyStatus()
        access = memberships.access.get(group)
        if access.circle is None:
            return KeyStatus()
        rules = access.rules
        newest = access.newest_key
        held = {FIRST_KEY, *memberships.later_keys(group)}
        lacks_key = not held.issuperset((newest, rules.key_of(own)))
        unswitched = tuple(feed for feed in access.members() if rules.key_of(feed) != newest)
        can_act = bool(access.keys) and not lacks_key and self._is_read(group)
        return KeyStatus(
            circle=access.circle.id,
            holders=rules.holders.union(memberships.people(GroupId(group))),
            members=tuple(access.members()),
            removed=rules.removed,
            unannounced=tuple(access.unannounced()),
            is_change_due=bool(access.circle.removals.still_reading),
            awaited=tuple(feed for feed in access.awaited() if feed != own),
            has_changed=bool(access.keys),
            unswitched=unswitched if access.keys else (),
            unreached=self._unreached(access, unswitched) if access.keys else (),
            lacks_key=lacks_key,
            is_switch_due=can_act and own in unswitched,
            owed=self._owed(access) if can_act else (),
        )

    def ahead(self, group: str) -> list[FeedId]:
        """Return who has switched to a key that neither the owner nor the minutes here know.

        The owner may be missing a removal for good, and is asked before writing. It is no more than
        a question, because any member can write such a switch. The steward counts too if a removal
        for good has arrived without the change of key that follows it.
        """
        saved = self._context.store.local.setting(_DISREGARDED + group)
        disregarded = saved if isinstance(saved, list) else []
        return [feed for feed, key in self._unknown_keys(group).items() if key not in disregarded]

    def lacks_key_of(self, group: str, authors: Iterable[FeedId]) -> bool:
        """Return whether the owner may be unable to read some people's newest messages.

        That is so if the owner lacks the newest key that the minutes name, or a key to which one of
        the people has switched. People who were removed for good are left out.
        """
        access = self._memberships.access.restrictions(group)
        held = {FIRST_KEY, *self._memberships.later_keys(group)}
        in_use = {access.rules.key_of(feed) for feed in authors if feed not in access.rules.removed}
        return not held.issuperset({access.newest_key, *in_use})

    async def write_anyway(self, group: str) -> list[FeedId]:
        """Let the owner write despite those who are ``ahead`` at present, and return them."""
        await self._memberships.folded()
        ahead = await asyncio.to_thread(self.ahead, group)
        if ahead:
            keys = sorted({*(await asyncio.to_thread(self._unknown_keys, group)).values()})
            self._context.store.local.set_setting(_DISREGARDED + group, [*keys])
        return ahead

    def _unknown_keys(self, group: str) -> dict[FeedId, str]:
        """Return a name for the key of each member who writes under an unknown one."""
        access = self._memberships.access.restrictions(group)
        rules = access.rules
        own = self._context.keyring.id
        if access.circle and access.circle.steward == own:
            return {}  # nobody but the steward makes keys
        if not rules.ranges:
            return _expected_key(access)
        known = {FIRST_KEY, *access.keys, *self._memberships.later_keys(group)}
        members = access.members() if access.circle else rules.ranges.keys() - access.left
        keys = {feed: rules.key_of(feed) for feed in sorted(members) if feed != own}
        return {feed: key for feed, key in keys.items() if key not in known} | _expected_key(access)

    def until(self, group: str, people: Iterable[FeedId]) -> dict[str, JsonValue]:
        """Return the ``until`` that silences people, and keeps what is shown of them here."""
        rules = self._memberships.access.get(group).rules
        log = self._context.store.log
        return {feed: int(min(log.received(feed), rules.limit_of(feed))) for feed in people}

    async def change(self, group: str) -> list[MsgId]:
        """Make a new key, send all keys to the members, name it in the minutes, and switch.

        The caller holds ``peer.circles.lock``. Nothing is published unless a change is due and no
        member is awaited. Raises ApiError.
        """
        async with self.lock:
            found, own = await self._group(group), self._context.keyring.id
            old, preface = await self._prepare(found, [CIRCLE])
            await self._memberships.caught_up()
            access = await asyncio.to_thread(self._memberships.access.get, group)
            if not await asyncio.to_thread(self._is_read, group):
                raise _still_indexing()
            if access.circle is None or access.circle.steward != own:
                raise ApiError("refused", N_("Only the steward of the circle can do this."))
            if not access.circle.removals.still_reading or {*access.awaited()} - {own}:
                return []
            contents = await asyncio.to_thread(self._changing, found, old, access, access.circle)
            return await self._publish(contents, preface)

    async def send(self, group: str) -> list[MsgId]:
        """Send all later keys to the people in ``KeyStatus.owed``. Raises ApiError."""
        async with self.lock:
            await self._memberships.folded()
            owed = (await asyncio.to_thread(self.status, group)).owed
            if not owed:
                return []
            keys = await asyncio.to_thread(self._memberships.access.keys_of, group)
            return await self._publish(self._sending([*keys.values()], owed))

    async def switch(self, group: str) -> None:
        """Switch the own feed to the newest key without waiting for a message. Raises ApiError."""
        async with self.lock:
            await self.recipient(await self._group(group), ())

    async def recipient(self, group: Group, kinds: Iterable[JsonValue]) -> Recipient:
        """Return the key for the next own messages of some types, after a switch if one is due.

        The caller holds ``lock``. Raises ApiError if the members would not get these messages, or a
        removed person would.
        """
        key, switch = await self._choose(group, kinds)
        if switch:
            await self._publish(switch)
        return key

    async def _prepare(
        self, group: Group, kinds: Iterable[JsonValue], sent_fields: Collection[str] = ()
    ) -> tuple[Recipient, list[Letter]]:
        """Like ``recipient``, but publish nothing, and also return the preface of the messages.

        The preface does not repeat the ``sent_fields`` of a ``circle-member`` among the messages.
        """
        key, switch = await self._choose(group, kinds)
        introductions = await self._introductions(group.id, sent_fields)
        return key, [*switch, *(_letter(each, group, key) for each in introductions)]

    async def _choose(
        self, group: Group, kinds: Iterable[JsonValue]
    ) -> tuple[Recipient, list[Letter]]:
        """Return the key for the next own messages, and the switch to it if one is due."""
        await self._memberships.folded()
        await self._context.catch_up.require()
        access, present, held = await asyncio.to_thread(self._keys, group)
        newest = access.newest_key
        is_outside = newest not in held or access.rules.limit_of(self._context.keyring.id) < inf
        is_for_members = any(kind not in _ALWAYS_WRITTEN for kind in kinds)
        if present not in held or (is_outside and is_for_members):
            way_in = _way_in(access, self._context.keyring.id)
            if present in held and newest in held:
                raise ApiError("refused", N_("Only members of the circle can write here."), way_in)
            if not await asyncio.to_thread(self._is_read, group.id):
                raise _still_indexing()
            raise ApiError("refused", _LACKS_KEY, way_in or _LACKS_KEY_HINT)
        expected = _expected_key(access)
        may_be_behind = bool(access.rules.ranges or expected)
        ahead = await asyncio.to_thread(self.ahead, group.id) if may_be_behind else []
        if ahead and is_for_members:
            if not await asyncio.to_thread(self._is_read, group.id):
                raise _still_indexing()
            refusal = NotYetError if expected else ApiError
            raise refusal("refused", _OTHERS_AHEAD, _OTHERS_AHEAD_HINT)
        # The own feed is ahead of the minutes if a steward's feed was removed.
        if newest not in held or present == newest or present not in (FIRST_KEY, *access.keys):
            return held[present], []
        if not await asyncio.to_thread(self._is_read, group.id):  # it may reveal a newer key
            raise _still_indexing()
        return held[newest], [_letter(encode_switch(newest), group, held[present])]

    async def _group(self, group: str) -> Group:
        found = (await asyncio.to_thread(self._memberships.joined)).get(GroupId(group))
        if found is None or await asyncio.to_thread(self._memberships.is_left, found.group.id):
            raise ApiError("not-found", N_("You are not in this group."))
        return found.group

    async def _publish(
        self, contents: Sequence[OwnContent], preface: Sequence[Letter] = ()
    ) -> list[MsgId]:
        made = await publish_after(self._context.publisher, preface, contents)
        await self._memberships.folded()
        return [each.key for each in made]

    def _keys(self, group: Group) -> tuple[Access, str, dict[str, Recipient]]:
        """Return the access, the hash of the own feed's key, and the owner's keys by hash."""
        memberships = self._memberships
        own = self._context.keyring.id
        memberships.use_keys(group)
        indexed = self._own_indexed_to(group.id)
        access = memberships.access.restrictions(group.id)
        later = memberships.later_keys(group.id)
        records = [each for each in access.records if each.statement.sequence <= indexed]
        records += self._own_messages(group.id, indexed + 1)
        held = {key_hash: key.recipient for key_hash, key in later.items()}
        return access, Rules(key_ranges(records)).key_of(own), {FIRST_KEY: group.recipient, **held}

    def _own_indexed_to(self, group: str) -> int:
        if not self._memberships.has_tried_keys(group):
            return 0
        return self._memberships.private.views.indexed_to(ACCESS, self._context.keyring.id)

    def _own_messages(self, group: str, first: int) -> Iterator[Record]:
        """Read own messages from the log, because a switch that is not folded yet counts too."""
        keyring = self._context.keyring
        log = self._context.store.log
        while run := log.run(keyring.id, first, log.received(keyring.id), limits.RUN_BYTES_MAX):
            for stored in run:
                opened = decrypt(keyring, stored)
                if opened is not None and opened.group == group:
                    place = stored.key, stored.author, stored.sequence
                    yield Record(Statement(*place, opened.content.value), opened.key_hash)
            first = run[-1].sequence + 1

    def _is_read(self, group: str) -> bool:
        """Return whether the own feed and all older messages are folded with all keys."""
        own_last = self._context.store.log.received(self._context.keyring.id)
        if self._own_indexed_to(group) < own_last:
            return False
        return [first for first, _ in self._memberships.private.views.folded(ACCESS)] == [1]

    def _unreached(self, access: Access, unswitched: Sequence[FeedId]) -> tuple[FeedId, ...]:
        """Return who is not known to have the newest key. Receipts are only for own messages."""
        own = self._context.keyring.id
        others = [feed for feed in unswitched if feed != own]
        if access.circle is None or not others:
            return ()
        newest = access.newest_key
        sent = self._memberships.access.sent_to(newest)
        # A key is of no use without the entry that names it, which follows it.
        entries = (each.statement for each in access.circle.minutes if each.statement.author == own)
        named = next((each.sequence for each in entries if each.content.get("key") == newest), 0)
        delivered_to = self._context.shell.copies.delivered_to
        needed = {feed: max(sent.get(feed, inf), named) for feed in others}
        return tuple(feed for feed in others if delivered_to(feed) < needed[feed])

    def _owed(self, access: Access) -> tuple[FeedId, ...]:
        newest = access.newest_key
        served = access.served_by(self._context.keyring.id)
        waiting = [feed for feed in served if access.rules.key_of(feed) != newest]
        sent = self._memberships.access.sent_to(newest) if waiting else {}
        return tuple(feed for feed in waiting if feed not in sent and curve_public(feed))

    def _sending(self, keys: Sequence[LaterKey], people: Iterable[FeedId]) -> list[OwnContent]:
        own = self._context.keyring.id
        others = [feed for feed in people if feed != own and curve_public(feed)]
        return [encode_compact(each).encode() for each in encode_keys(keys, others, own)]

    def _changing(
        self, group: Group, old: Recipient, access: Access, circle: Circle
    ) -> list[OwnContent]:
        """Return the messages of a change. Keys come first: whoever has the entry has them too."""
        new = LaterKey(group.id, os.urandom(KEY_BYTES))
        keys = [*self._memberships.access.keys_of(group.id).values(), new]
        sending = self._sending(keys, access.members())
        outside = access.rules.holders.difference(
            circle.members, circle.removals.until, access.members()
        )
        until = [*self.until(group.id, sorted(outside)).items()]
        entries: list[dict[str, JsonValue]] = [
            {"until": dict(until[start : start + UNTIL_PER_ENTRY])}
            for start in range(0, len(until) or 1, UNTIL_PER_ENTRY)
        ]
        entries[-1]["key"] = new.hash

        def entry(changes: dict[str, JsonValue], made: Sequence[Message]) -> Letter:
            after = made[-1].key if len(made) > len(sending) else circle.last
            return _letter(encode_entry(circle.id, after, changes), group, old)

        switch = _letter(encode_switch(new.hash), group, old)
        return [*sending, *(partial(entry, each) for each in entries), switch]


def _letter(content: dict[str, JsonValue], group: Group, key: Recipient) -> Letter:
    """Return a letter without tips, which under an old key would point to newer messages."""
    return Letter(encode_for_group(content, group, Tips(())), [key])


def _expected_key(access: Access) -> dict[FeedId, str]:
    """Return the steward and a name for their next key, if nothing keeps them from making it.

    It may be long in coming, because a removal ends the sync through the removed person.
    """
    circle = access.circle
    if circle is None or not circle.removals.still_reading or access.awaited():
        return {}
    return {circle.steward: f"without {circle.removals.still_reading[-1]}"}


def _way_in(access: Access, own: FeedId) -> str:
    """Return how somebody asks to join a group's own circle, unless they have, or never can."""
    if access.circle is None or own in access.left:
        return ""
    if any(each.has_joined(own) for each in access.circles):
        return ""
    command = f"lichen circle join {access.circle.id[:9]}"
    return N_("To ask to join the circle: {command}", command=command)


def _still_indexing() -> ApiError:
    words = N_("Some messages of this circle are not indexed yet.")
    return NotYetError("refused", words, N_("Try again in a moment."))
