"""Changing the key of a group (``peer.groups.keys``), and choosing the key to write under.

A group begins with one key, ``FIRST_KEY``. Its *own circle* has a *steward*, whose *minutes* record
who is a member. When the steward removes somebody *for good*, that person's messages after the
sequence in ``until`` are *silenced* (not shown), but they can still read. Shutting them out takes
these steps:

1. The steward waits until each member's peer has said that it can follow a change of key.
2. The steward makes a *later key*, sends it to the members, and names its hash in the minutes.
3. Each member publishes a *switch* under their old key, and writes under the new one from then on.

A switch normally waits for the owner's next message to the group. It is part of that message's
*preface* (``preface.py``), like the *introductions* that tell a circle of the owner's host or name.
``Groups`` calls ``_prepare`` before it seals a message, to get the key and the preface. That
refuses if the members would not get the message, or if there are signs of a new key that has not
arrived (``ahead``). During step 1, members go on writing under the old key, which the removed
person has.

The rules are in ``feed/group_access.py``. What is due follows from the log alone, as far as it is
*folded* (indexed), and each step is one transaction, so a crash leaves nothing half done.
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
_TYPES_FOR_OUTSIDERS: Final = (
    MEMBER, EXCLUDE, "market/entry", "market/entry-answer", "market/account-limit",
)  # fmt: skip
"""The types with which somebody who is no member asks to join, leaves, or settles an account."""
Introductions = Callable[[str, Collection[str]], Awaitable[list[dict[str, JsonValue]]]]
"""Returns the contents that would tell a group's circles of the owner's host, name or update.

It takes the group's id and the ``sent_fields`` of ``GroupKeys._prepare``.
"""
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
"""The prefix of a setting, which the group's id follows.

It lists the unknown keys despite which the owner has chosen to write; see ``write_anyway``.
"""


class KeyStatus(Hidden, frozen=True, kw_only=True):
    """The state of a group's keys.

    Members include those of a continuation: a circle with which the deputy carries on the group's
    own.
    """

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
    """The other members who have not said that they can follow a change, which waits for them."""
    has_changed: bool = False
    """The key has changed at least once."""
    unswitched: tuple[FeedId, ...] = ()
    """The members who have not switched to the newest key, which they do when they next write."""
    unreached: tuple[FeedId, ...] = ()
    """The other members who have not switched, and are not known to have received the newest key.
    """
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
        """Return the state of a group's keys, and the steps that are due.

        The result is empty for a group that the owner has never joined, or that has no own circle.
        """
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
        has_keys_ready = bool(access.keys) and not lacks_key and self._is_fully_indexed(group)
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
            is_switch_due=has_keys_ready and own in unswitched,
            owed=self._owed(access) if has_keys_ready else (),
        )

    def ahead(self, group: str) -> list[FeedId]:
        """Return who has switched to a key that neither the owner nor the minutes here know.

        The owner may be missing a removal for good, and is asked before writing. It is no more than
        a question, because any member can write such a switch. The steward counts too if a removal
        for good has arrived without the change of key that follows it.
        """
        setting = self._context.store.local.setting(_DISREGARDED + group)
        disregarded = setting if isinstance(setting, list) else []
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
        """Return the hash of the key of each member who writes under one that is unknown here.

        The steward is included, with a placeholder, while a new key is expected
        (``_expected_key``).
        """
        access = self._memberships.access.restrictions(group)
        rules = access.rules
        own = self._context.keyring.id
        if access.circle and access.circle.steward == own:
            return {}  # nobody but the steward makes keys
        if not rules.ranges:  # nobody has switched
            return _expected_key(access)
        known = {FIRST_KEY, *access.keys, *self._memberships.later_keys(group)}
        # Without the minutes, everybody who has switched and not left is taken for a member.
        members = access.members() if access.circle else rules.ranges.keys() - access.left
        keys = {feed: rules.key_of(feed) for feed in sorted(members) if feed != own}
        return {feed: key for feed, key in keys.items() if key not in known} | _expected_key(access)

    def until(self, group: str, people: Iterable[FeedId]) -> dict[str, JsonValue]:
        """Return the ``until`` of an entry in the minutes that silences these people.

        For each it is the last sequence that is shown here, so their earlier messages stay visible.
        """
        rules = self._memberships.access.get(group).rules
        log = self._context.store.log
        return {feed: int(min(log.received(feed), rules.limit_of(feed))) for feed in people}

    async def change(self, group: str) -> list[MsgId]:
        """Make a new key, send all keys to the members, name it in the minutes, and switch.

        The caller holds ``peer.circles.lock``. Nothing is published unless a change is due and no
        member is awaited. Raises ApiError.
        """
        async with self.lock:
            current = await self._current_group(group)
            own = self._context.keyring.id
            old_key, preface = await self._prepare(current, [CIRCLE])
            await self._memberships.caught_up()
            access = await asyncio.to_thread(self._memberships.access.get, group)
            if not await asyncio.to_thread(self._is_fully_indexed, group):
                raise _still_indexing()
            if access.circle is None or access.circle.steward != own:
                raise ApiError("refused", N_("Only the steward of the circle can do this."))
            is_change_due = bool(access.circle.removals.still_reading)
            if not is_change_due or {*access.awaited()} - {own}:
                return []
            contents = await asyncio.to_thread(
                self._change_messages, current, old_key, access, access.circle
            )
            return await self._publish(contents, preface)

    async def send(self, group: str) -> list[MsgId]:
        """Send all later keys to the people in ``KeyStatus.owed``. Raises ApiError."""
        async with self.lock:
            await self._memberships.folded()
            owed = (await asyncio.to_thread(self.status, group)).owed
            if not owed:
                return []
            keys = await asyncio.to_thread(self._memberships.access.keys_of, group)
            return await self._publish(self._key_messages([*keys.values()], owed))

    async def switch(self, group: str) -> None:
        """Switch the own feed to the newest key without waiting for a message. Raises ApiError."""
        async with self.lock:
            await self.recipient(await self._current_group(group), ())

    async def recipient(self, group: Group, kinds: Iterable[JsonValue]) -> Recipient:
        """Return the key for the next own messages of some types, after a switch if one is due.

        The caller holds ``lock``. Raises ApiError if the members would not get these messages, or a
        removed person would.
        """
        key, switch = await self._choose_key(group, kinds)
        if switch:
            await self._publish(switch)
        return key

    async def _prepare(
        self, group: Group, kinds: Iterable[JsonValue], sent_fields: Collection[str] = ()
    ) -> tuple[Recipient, list[Letter]]:
        """Like ``recipient``, but publish nothing, and also return the preface of the messages.

        ``kinds`` are the types of the messages. ``sent_fields`` are the fields of any
        ``circle-member`` among them, which the preface does not repeat.
        """
        key, switch = await self._choose_key(group, kinds)
        introductions = await self._introductions(group.id, sent_fields)
        return key, [
            *switch,
            *(_letter_without_tips(content, group, key) for content in introductions),
        ]

    async def _choose_key(
        self, group: Group, kinds: Iterable[JsonValue]
    ) -> tuple[Recipient, list[Letter]]:
        """Return the key for own messages of the types ``kinds``, and the switch to it if due.

        Raises ApiError like ``recipient``, or ``NotYetError`` if waiting will end the refusal, so
        that a browser's outbox tries again.
        """
        await self._memberships.folded()
        # While only a part of the circle's messages is here, the newest known key may be outdated.
        await self._context.catch_up.require()
        access, own_key, held = await asyncio.to_thread(self._key_state, group)
        newest = access.newest_key
        # The owner lacks the newest key, or is silenced.
        is_outside = newest not in held or access.rules.limit_of(self._context.keyring.id) < inf
        is_for_members = any(kind not in _TYPES_FOR_OUTSIDERS for kind in kinds)
        # Without the key that the own feed has switched to, no message would count.
        if own_key not in held or (is_outside and is_for_members):
            join_hint = _join_hint(access, self._context.keyring.id)
            if own_key in held and newest in held:
                raise ApiError(
                    "refused", N_("Only members of the circle can write here."), join_hint
                )
            # The key may be in a message that is not indexed yet.
            if not await asyncio.to_thread(self._is_fully_indexed, group.id):
                raise _still_indexing()
            raise ApiError("refused", _LACKS_KEY, join_hint or _LACKS_KEY_HINT)
        expected = _expected_key(access)
        may_be_behind = bool(access.rules.ranges or expected)
        ahead = await asyncio.to_thread(self.ahead, group.id) if may_be_behind else []
        if ahead and is_for_members:
            if not await asyncio.to_thread(self._is_fully_indexed, group.id):
                raise _still_indexing()
            # An expected key ends the refusal when it arrives. But any member can write a switch,
            # also to a key that never comes.
            refusal = NotYetError if expected else ApiError
            raise refusal("refused", _OTHERS_AHEAD, _OTHERS_AHEAD_HINT)
        # The own feed is ahead of the minutes if a steward's feed was removed from this computer.
        # The newest key in the minutes is then an old one, and a feed never returns to a key.
        is_ahead_of_minutes = own_key not in (FIRST_KEY, *access.keys)
        if newest not in held or own_key == newest or is_ahead_of_minutes:
            return held[own_key], []
        # What is not indexed yet may reveal a newer key.
        if not await asyncio.to_thread(self._is_fully_indexed, group.id):
            raise _still_indexing()
        return held[newest], [_letter_without_tips(encode_switch(newest), group, held[own_key])]

    async def _current_group(self, group: str) -> Group:
        """Return a group that the owner has joined and not left. Raises ApiError."""
        membership = (await asyncio.to_thread(self._memberships.joined)).get(GroupId(group))
        if membership is None or await asyncio.to_thread(
            self._memberships.is_left, membership.group.id
        ):
            raise ApiError("not-found", N_("You are not in this group."))
        return membership.group

    async def _publish(
        self, contents: Sequence[OwnContent], preface: Sequence[Letter] = ()
    ) -> list[MsgId]:
        messages = await publish_after(self._context.publisher, preface, contents)
        await self._memberships.folded()
        return [message.key for message in messages]

    def _key_state(self, group: Group) -> tuple[Access, str, dict[str, Recipient]]:
        """Return a group's access, the hash of the own feed's key, and the held keys by hash."""
        memberships = self._memberships
        own = self._context.keyring.id
        memberships.use_keys(group)
        indexed = self._own_indexed_to(group.id)
        access = memberships.access.restrictions(group.id)
        later = memberships.later_keys(group.id)
        # Which key the own feed is under must be exact, so the log supplies what is not indexed.
        records = [record for record in access.records if record.statement.sequence <= indexed]
        records += self._own_records(group.id, indexed + 1)
        own_key = Rules(key_ranges(records)).key_of(own)
        later_by_hash = {key_hash: key.recipient for key_hash, key in later.items()}
        return access, own_key, {FIRST_KEY: group.recipient, **later_by_hash}

    def _own_indexed_to(self, group: str) -> int:
        """Return the sequence up to which the access view has the own feed.

        It is 0 while a key of the group is untried, since the view may lack the messages under that
        key.
        """
        if not self._memberships.has_tried_keys(group):
            return 0
        return self._memberships.private.views.indexed_to(ACCESS, self._context.keyring.id)

    def _own_records(self, group: str, first: int) -> Iterator[Record]:
        """Yield the own messages to a group from the sequence ``first`` on, read from the log."""
        keyring = self._context.keyring
        log = self._context.store.log
        while run := log.run(keyring.id, first, log.received(keyring.id), limits.RUN_BYTES_MAX):
            for stored in run:
                opened = decrypt(keyring, stored)
                if opened is not None and opened.group == group:
                    content = opened.content.value
                    statement = Statement(stored.key, stored.author, stored.sequence, content)
                    yield Record(statement, opened.key_hash)
            first = run[-1].sequence + 1

    def _is_fully_indexed(self, group: str) -> bool:
        """Return whether the own feed and all older messages are folded with all keys."""
        own_last = self._context.store.log.received(self._context.keyring.id)
        if self._own_indexed_to(group) < own_last:
            return False
        # The folded part of the log must be one interval that begins with the first message.
        return [first for first, _ in self._memberships.private.views.folded(ACCESS)] == [1]

    def _unreached(self, access: Access, unswitched: Sequence[FeedId]) -> tuple[FeedId, ...]:
        """Return the other members who are not known to have the newest key.

        A peer records only how much of its own feed others have, so a key that somebody else sent
        them is not known to have arrived.
        """
        own = self._context.keyring.id
        others = [feed for feed in unswitched if feed != own]
        if access.circle is None or not others:
            return ()
        newest = access.newest_key
        sent = self._memberships.access.sent_to(newest)
        # A key is of no use without the entry that names it, which follows it.
        entries = (
            entry.statement for entry in access.circle.minutes if entry.statement.author == own
        )
        entry_sequence = next(
            (entry.sequence for entry in entries if entry.content.get("key") == newest), 0
        )
        delivered_to = self._context.shell.copies.delivered_to
        needed = {feed: max(sent.get(feed, inf), entry_sequence) for feed in others}
        return tuple(feed for feed in others if delivered_to(feed) < needed[feed])

    def _owed(self, access: Access) -> tuple[FeedId, ...]:
        """Return whom the owner has to send the keys, has not yet, and can encrypt for.

        Somebody who has switched to the newest key has it already.
        """
        newest = access.newest_key
        served = access.served_by(self._context.keyring.id)
        waiting = [feed for feed in served if access.rules.key_of(feed) != newest]
        sent = self._memberships.access.sent_to(newest) if waiting else {}
        return tuple(feed for feed in waiting if feed not in sent and curve_public(feed))

    def _key_messages(self, keys: Sequence[LaterKey], people: Iterable[FeedId]) -> list[OwnContent]:
        """Return the direct messages that give keys to people, and to the owner.

        People are left out if their id is no usable key for encryption.
        """
        own = self._context.keyring.id
        others = [feed for feed in people if feed != own and curve_public(feed)]
        return [encode_compact(content).encode() for content in encode_keys(keys, others, own)]

    def _change_messages(
        self, group: Group, old_key: Recipient, access: Access, circle: Circle
    ) -> list[OwnContent]:
        """Return the messages of a change. Keys come first: whoever has the entry has them too."""
        new = LaterKey(group.id, os.urandom(KEY_BYTES))
        keys = [*self._memberships.access.keys_of(group.id).values(), new]
        sending = self._key_messages(keys, access.members())
        # A change silences everybody who is no member, from their very first message unless
        # ``until`` lists them. So list the non-members who have the old key, to keep what they have
        # written.
        outside = access.rules.holders.difference(
            circle.members, circle.removals.until, access.members()
        )
        until = [*self.until(group.id, sorted(outside)).items()]
        # There is at least one entry, and the last one names the new key.
        entries: list[dict[str, JsonValue]] = [
            {"until": dict(until[start : start + UNTIL_PER_ENTRY])}
            for start in range(0, len(until) or 1, UNTIL_PER_ENTRY)
        ]
        entries[-1]["key"] = new.hash

        def entry(changes: dict[str, JsonValue], signed: Sequence[Message]) -> Letter:
            # Each entry names the one before it: for the first, that is the last of the old
            # minutes.
            after = signed[-1].key if len(signed) > len(sending) else circle.last
            return _letter_without_tips(encode_entry(circle.id, after, changes), group, old_key)

        # The entries and the switch are under the old key, which counts until the switch.
        switch = _letter_without_tips(encode_switch(new.hash), group, old_key)
        return [*sending, *(partial(entry, changes) for changes in entries), switch]


def _letter_without_tips(content: dict[str, JsonValue], group: Group, key: Recipient) -> Letter:
    """Return a content for a group, to be encrypted with ``key``, that names no tips.

    Tips are the ids of the group's latest messages. Under an old key they would point to newer
    ones.
    """
    return Letter(encode_for_group(content, group, Tips(())), [key])


def _expected_key(access: Access) -> dict[FeedId, str]:
    """Return the steward with a placeholder for their next key, if that key is expected.

    It is expected after a removal for good, once no member is awaited; otherwise the result is
    empty. It may be long in coming, because a removal ends the sync through the removed person. The
    placeholder names the last removed person, so that ``write_anyway`` does not cover a later
    removal.
    """
    circle = access.circle
    if circle is None or not circle.removals.still_reading or access.awaited():
        return {}
    return {circle.steward: f"without {circle.removals.still_reading[-1]}"}


def _join_hint(access: Access, own: FeedId) -> str:
    """Return the hint on how to ask to join a group's own circle.

    It is empty if there is no such circle, or the owner has asked already, or has left for good.
    """
    if access.circle is None or own in access.left:
        return ""
    if any(circle.has_joined(own) for circle in access.circles):
        return ""
    command = f"lichen circle join {access.circle.id[:9]}"
    return N_("To ask to join the circle: {command}", command=command)


def _still_indexing() -> ApiError:
    message = N_("Some messages of this circle are not indexed yet.")
    return NotYetError("refused", message, N_("Try again in a moment."))
