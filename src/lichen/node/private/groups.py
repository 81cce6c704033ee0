"""Private groups for apps (``peer.groups``): creating, joining, leaving and publishing.

A group is people who share a key. Its first message is its *root*, and any member can send the key
to others in an *invitation*. A group can have an *own circle*, whose *minutes* record who is a
member, and can remove somebody *for good*. Its users know only the circle, so errors then speak of
that. An *earlier identity* is one from which the owner has moved; a thief may have its key.

A message to a group is an ordinary private message: ``peer.private`` decrypts it, and private views
get it with ``FoldRow.group``, the group whose key decrypted it. Only that proves that a message is
in a group, since anybody can name one in ``recps``, the list of recipients.

``Memberships`` tracks the groups as messages are *folded* (indexed). ``GroupKeys`` chooses the key
for a message, and its *preface*: what is signed just before it, such as a switch to a new key. This
module checks and composes the messages. A ``Letter`` is a content with the keys to encrypt it for,
and a ``Sequel`` makes a content from the messages signed before it in the same transaction.

The format is that of ssb-tribes 4, version 1 of private-group-spec. It is implemented in
``feed/boxes``; this module does not depend on its contents and keys.
"""

import asyncio
import os
from collections.abc import Callable, Collection, Sequence
from contextlib import nullcontext
from functools import partial
from typing import Final, Protocol

from lichen.feed.boxes.answers import Decline, Join, encode_answer
from lichen.feed.boxes.curves import KEY_BYTES, curve_public
from lichen.feed.boxes.groups import (
    INVITED_MAX,
    Group,
    GroupId,
    Tips,
    encode_add_member,
    encode_exclude_member,
    encode_for_group,
    encode_group_init,
    identify_group,
)
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.boxes.recipients import GROUP_SCHEME, Recipient
from lichen.feed.canonical import JsonValue, encode_compact
from lichen.feed.circles import MEMBER
from lichen.feed.formats import ContentError
from lichen.feed.formats.publishable import check_publishable, group_of, recipients_of
from lichen.feed.formats.sealing import Letter, OwnContent, Sequel
from lichen.feed.group_access import ADD, EXCLUDE
from lichen.feed.message import FeedId, Message, MsgId
from lichen.gossip.exchange.replication import BLOCK, FOLLOW
from lichen.node.errors import ApiError, from_store_error
from lichen.node.invites.pending_circles import PendingCircle
from lichen.node.old_keys import check_newcomers, check_readers
from lichen.node.private.group_keys import GroupKeys
from lichen.node.private.memberships import MEMBERS_MAX, Membership, Memberships, Offer
from lichen.node.private.messages import Opened
from lichen.node.private.preface import publish_after
from lichen.node.runtime.context import Context
from lichen.store.errors import ContentRefused
from lichen.store.log import Stored
from lichen.store.views.groups import note_read
from lichen.store.views.private import PRIVATE_FILE
from lichen.store.views.tangles import tips_of
from lichen.words import N_, Phrase

OFFERS_MAX: Final = 200
"""How many of the newest invitations are considered: of known people, and as many of others.

With a limit for each, strangers cannot crowd out the invitations of known people.
"""
DECLINED_MAX: Final = 50
"""The invitations that one message can decline: more do not fit."""
EXCLUDED_MAX: Final = 50
"""The people that one message excludes."""
_LOCK: Final = "groups"
"""Serialises the steps that check the owner's groups and then publish."""
_TO_EARLIER: Final = N_("Your old identity could read this, so it is not sent.")
_LEFT_CIRCLE: Final = N_("You have left this circle for good, or were removed from it.")


class GroupInfo(Hidden, frozen=True):
    """A group that the owner has joined, and perhaps left since."""

    id: GroupId
    root: MsgId
    """The id of the group's first message."""
    creator: FeedId
    members: tuple[FeedId, ...]
    """The known members, oldest first, including the owner until leaving."""
    is_left: bool = False
    """The owner has left, or was removed."""
    invited_by: FeedId | None = None
    """Whose invitation the owner accepted; None if the owner created the group."""
    is_earlier: bool = False
    """Only an identity from which the owner has moved was in the group, so it counts as left."""
    is_exposed: bool = False
    """An identity from which the owner has moved has the group's key."""
    former: tuple[FeedId, ...] = ()
    """The others who have left. They keep the keys that they had."""
    may_have_more: bool = False
    """Somebody's invitations may not arrive here, so there may be unknown members."""
    saved_name: str = ""
    """The group's name when the feed of its creator was removed from this computer; else empty."""
    keyless: tuple[FeedId, ...] = ()
    """The members and former members who are not given the group's newest key."""

    @property
    def readers(self) -> tuple[FeedId, ...]:
        """The members and former members who can read what the owner writes."""
        keyless = set(self.keyless)
        return tuple(feed for feed in (*self.members, *self.former) if feed not in keyless)


class Invitation(Hidden, frozen=True):
    """An invitation to a group. The members' feeds are not fetched until it is accepted."""

    id: GroupId
    root: MsgId
    creator: FeedId
    invited_by: FeedId
    text: str
    """The note that was sent with the invitation, often ""."""
    message: MsgId
    """The id of the inviting message."""
    is_declined: bool = False
    is_request: bool = False
    """The sender is not among the people whom the owner knows."""
    is_exposed: bool = False
    """An identity from which the owner has moved has the group's key."""


class _Circles(Protocol):
    def pending(self) -> list[PendingCircle]: ...
    async def _due_introductions(
        self, group: str, sent_fields: Collection[str]
    ) -> list[dict[str, JsonValue]]: ...


class _Peer(Protocol):
    @property
    def circles(self) -> _Circles: ...

    def known(self) -> frozenset[FeedId]: ...


class _Service(Protocol):
    """What ``Groups`` needs of the ``Service``, whose module imports this one.

    ``peer_for("")`` returns the ``Peer`` that belongs to no app.
    """

    context: Context

    def peer_for(self, app: str, /) -> _Peer: ...

    async def unsettled(self, group: str) -> list[Phrase]: ...

    async def unsettled_of(self, group: str, feed: FeedId) -> list[Phrase]: ...


class Groups:
    """The owner's private groups, as ``peer.groups``. Reading is thread-safe."""

    __slots__ = ("_context", "_service", "keys", "memberships")

    def __init__(self, service: _Service) -> None:
        self._service = service
        self._context = service.context
        self.memberships = Memberships(service.context)
        self.keys = GroupKeys(service.context, self.memberships, self._due_introductions)

    async def _due_introductions(
        self, group: str, sent_fields: Collection[str]
    ) -> list[dict[str, JsonValue]]:
        return await self._service.peer_for("").circles._due_introductions(group, sent_fields)

    def all(self) -> list[GroupInfo]:
        """Return the groups that the owner has joined, including those left; oldest first."""
        return [self._info(membership) for membership in self.memberships.joined().values()]

    def get(self, group: str) -> GroupInfo | None:
        """Return a group that the owner has joined or left; None for any other."""
        membership = self.memberships.joined().get(GroupId(group))
        return None if membership is None else self._info(membership)

    def invitations(
        self, *, with_declined: bool = False, with_requests: bool = True
    ) -> list[Invitation]:
        """Return the open invitations, one for each group, then the declined ones.

        Each part has those of known people first, newest first. Invitations from blocked people are
        omitted. Unless ``with_declined``, so are the declined ones, and those that the peer is
        about to accept because the owner has used a link or a poster. Without ``with_requests``,
        only those of known people are returned.
        """
        joined = self._joined_by_present_identity()
        known = self._service.peer_for("").known()
        pending = self._service.peer_for("").circles.pending()
        invitations: dict[GroupId, Invitation] = {}
        for offer, is_declined in self._offers(with_requests=with_requests):
            group = offer.group
            stored = offer.stored
            is_agreed = any(
                link.accepts(group.id, offer.creator, stored.author) for link in pending
            )
            if group.id not in joined and (with_declined or not (is_declined or is_agreed)):
                invitation = Invitation(
                    id=group.id,
                    root=group.root,
                    creator=offer.creator,
                    invited_by=stored.author,
                    text=offer.text,
                    message=stored.key,
                    is_declined=is_declined,
                    is_request=stored.author not in known,
                    is_exposed=self.memberships.is_exposed(group.id),
                )
                invitations.setdefault(group.id, invitation)
        return list(invitations.values())

    def _is_open(self, group: str) -> bool:
        """Return whether the owner has joined a group and not left it, without listing members."""
        return group in self.memberships.joined() and not self.memberships.is_left(GroupId(group))

    async def folded(self) -> None:
        """Wait briefly until groups and invitations reflect the newest messages."""
        await self.memberships.folded()

    async def create(
        self,
        naming: Callable[[MsgId], dict[str, JsonValue]] | None = None,
        feeds: Collection[FeedId] = (),
        text: str = "",
    ) -> GroupInfo:
        """Create a group, name it and invite people, all in one transaction. Raises ApiError.

        ``naming`` gets the id of the group's first message, and returns the content that names it.
        """
        context = self._context
        own = self._context.keyring.id
        key = os.urandom(KEY_BYTES)
        people = list(dict.fromkeys(feeds))
        if people:
            _check_invited_count(people)
        if reason := next(filter(None, map(self.why_not_invite_to_new, people)), None):
            raise ApiError("refused", reason)
        await check_newcomers(own, people)
        # The first message is encrypted for the new key, and for the owner's own.
        slots = [Recipient(key, GROUP_SCHEME), *context.keyring.slots([own])]

        # The group's id depends on its signed first message, so the other contents are sequels.
        def adding(signed: Sequence[Message], feeds: Sequence[FeedId], text: str = "") -> Letter:
            group = _group_created_by(signed, key)
            # The second message adds the owner, and so precedes any other in the members' tangle.
            tips = Tips([signed[-1].key], [message.key for message in signed[1:2]])
            return self._letter(encode_add_member(group, feeds, tips, text), group.recipient, feeds)

        def named(signed: Sequence[Message]) -> Letter:
            assert naming is not None, "only then it is called"
            group = _group_created_by(signed, key)
            data = encode_for_group(naming(group.root), group, Tips([signed[-1].key]))
            return self._letter(data, group.recipient, ())

        letters: list[OwnContent] = [
            Letter(encode_group_init(), slots),
            # Opened by the owner's own key too, this message restores the group with the own feed.
            partial(adding, feeds=[own]),
        ]
        letters += [named] if naming else []
        letters += [partial(adding, feeds=people, text=text)] if people else []
        messages = await context.publisher.publish_sealed(letters)
        return await self._adopt(_group_created_by(messages, key), messages)

    async def _adopt(self, group: Group, messages: Sequence[Message]) -> GroupInfo:
        """Start using a new group's key; its first messages may have been folded without it.

        ``messages`` are those that ``create`` has just published.
        """
        context = self._context
        context.keyring.add_group(group)
        stored = [entry for message in messages if (entry := context.store.log.get(message.key))]
        self.memberships.add_own(stored[1])  # the message that adds the owner
        note = partial(note_read, groups=[group.id])  # no older message can be for it
        numbers = [entry.received_no for entry in stored]
        refolding = context.store.read_again(PRIVATE_FILE, numbers, note, is_exact=True)
        await asyncio.wrap_future(refolding)
        await self.memberships.caught_up()
        return self._info(Membership(group, context.keyring.id, None))

    async def invite(
        self, group: str, feeds: Collection[FeedId], text: str = "", *, is_lichen: bool = False
    ) -> Stored:
        """Send people the group's first key with an optional text, and return that message.

        One call invites at most 15 people. Raises ApiError, also for the reasons that
        ``why_not_invite`` returns, which explains ``is_lichen``.
        """
        people = list(dict.fromkeys(feeds))
        _check_invited_count(people)
        await self.folded()
        own_group = await self._own_group(group)
        for feed in people:
            reason = await asyncio.to_thread(self.why_not_invite, group, feed, is_lichen=is_lichen)
            if reason is not None:
                raise ApiError("refused", reason)
        # Both checks are about the old keys of people who have moved to a new identity.
        await check_readers(self._context.keyring.id, [{"recps": [group]}])
        await check_newcomers(self._context.keyring.id, people)
        creator = await asyncio.to_thread(self.memberships.removed_creator, group)
        # An invitation names a creator who was removed for good, so that the newcomer fetches the
        # root. JavaScript peers ignore one with that field, so it is sent only where needed.
        graph = self._context.shell.core.graph
        if creator and all(graph.value(feed, creator) == FOLLOW for feed in people):
            creator = None
        content = encode_add_member(
            own_group, people, await self._tips(own_group), text, creator=creator
        )
        stored = await self._send(ADD, content, own_group, people)
        await self.folded()
        return stored

    def why_not_invite(self, group: str, feed: FeedId, *, is_lichen: bool = False) -> Phrase | None:
        """Return a sentence on why somebody cannot be invited, or None if they can.

        An invitation can be repeated, since the sender never learns whether it was accepted,
        declined or lost. ``is_lichen``: their peer fetches the creator's feed without a follow.
        """
        membership = self.memberships.joined().get(GroupId(group))
        if membership is None:
            return N_("You are not in this group.")
        own = self._context.keyring.id
        graph = self._context.shell.core.graph
        is_circle = self._is_circle(group)
        if self.memberships.is_left(GroupId(group)):
            return _LEFT_CIRCLE if is_circle else N_("You are no longer in this group.")
        if is_circle and feed in (own, membership.creator):
            return N_("This person needs no invitation.")
        if feed == membership.creator:
            return N_("This person is in the group already.")
        if self.memberships.is_left(GroupId(group), feed):
            return N_("This person has left or was removed. Nobody can be added again.")
        if reason := self.why_not_invite_to_new(feed):
            return reason
        # The invited peer can verify the invitation only with the root, in the creator's feed.
        has_root = is_lichen or graph.value(feed, membership.creator) == FOLLOW
        if not has_root and self.memberships.removed_creator(group):
            # The invitation names the creator then, and a peer heeds that from those it follows.
            is_creator_blocked = graph.value(feed, membership.creator) == BLOCK
            if graph.value(feed, own) == FOLLOW and not is_creator_blocked:
                return None
        if own != membership.creator and not has_root:
            # JavaScript peers crash if they lack the first message of a group.
            if is_circle:
                return N_(
                    "This person does not follow the founder. Send them a link to the circle."
                )
            return N_(
                "This person does not follow whoever created the group, and some programs fail "
                "then. Only the creator can invite this person."
            )
        return None

    def why_not_invite_to_new(self, feed: FeedId) -> Phrase | None:
        """Return why somebody cannot be invited to any group, not even to a new one."""
        own = self._context.keyring.id
        graph = self._context.shell.core.graph
        if feed == own:
            return N_("This person is in the group already.")
        if feed in self._context.keyring.earlier:
            return _TO_EARLIER
        if graph.value(own, feed) == BLOCK:
            return N_("You block this person.")
        if curve_public(feed) is None:
            return N_("Nobody can write to this person in private: the id allows no encryption.")
        return None

    async def accept(self, group: str) -> GroupInfo:
        """Join a group that the owner was invited to, also after declining. Raises ApiError.

        This replicates the members' feeds and decrypts stored messages with the new key. If that
        takes long it continues in the background; see ``peer.private.views.progress()``.
        """
        await self.folded()
        async with self._context.lock(_LOCK):
            membership = (await asyncio.to_thread(self._joined_by_present_identity)).get(
                GroupId(group)
            )
            if membership is not None:
                await self._own_group(group)  # raises if the owner has left
                return self._info(membership)
            offer = await self._find_offer(group)
            await self._publish_answer(Join(offer.group, offer.creator, offer.stored.author))
            self._context.keyring.add_group(offer.group)
            self.memberships.refresh()
        await self.memberships.caught_up()
        return self._info(Membership(offer.group, offer.creator, offer.stored.author))

    async def _accept_ahead(self, group: str, host: Groups) -> None:
        """Let a new identity accept an invitation that only its host has yet. Raises ApiError.

        A host runs the peers of its members in one process, and ``host`` is its ``Groups``. Nothing
        happens if the identity has published already, or the host has no valid invitation for it.

        The group's messages are then decrypted as they arrive. Without the key, each is first tried
        in vain, which takes several times as long.
        """
        async with self._context.lock(_LOCK):
            if self._context.store.log.received(self._context.keyring.id):
                return
            await host.folded()
            offer = await asyncio.to_thread(self.memberships.offer_held_by, host.memberships, group)
            if offer is not None and offer.group.id == group:
                await self._publish_answer(Join(offer.group, offer.creator, offer.stored.author))
                self._context.keyring.add_group(offer.group)
                self.memberships.refresh()

    async def decline(self, group: str) -> None:
        """Decline the open invitations to a group, for all own devices. Raises ApiError."""
        await self.folded()
        async with self._context.lock(_LOCK):
            if GroupId(group) in await asyncio.to_thread(self._joined_by_present_identity):
                raise ApiError("refused", N_("You have joined already."), N_("Leave it instead."))
            await self._find_offer(group)  # raises if there is no invitation
            keys = [
                offer.stored.key
                for offer, is_declined in await asyncio.to_thread(self._offers)
                if offer.group.id == group and not is_declined
            ]
            for start in range(0, len(keys), DECLINED_MAX):
                await self._publish_answer(
                    Decline(GroupId(group), (*keys[start : start + DECLINED_MAX],))
                )

    async def unsettled(self, group: str) -> list[Phrase]:
        """Return a sentence for each of the owner's open matters in a group, such as a debt."""
        return await self._service.unsettled(group)

    async def unsettled_of(self, group: str, feed: FeedId) -> list[Phrase]:
        """Like ``unsettled``, for somebody who is about to be removed for good."""
        return await self._service.unsettled_of(group, feed)

    async def leave(self, group: str) -> None:
        """Leave a group permanently: nobody can be added a second time. Raises ApiError.

        Earlier messages stay readable. The other members are notified.
        """
        await self.folded()
        async with self._context.lock(_LOCK):
            own_group = await self._own_group(group)
            own = self._context.keyring.id
            content = encode_exclude_member(own_group, [own], await self._tips(own_group))
            await self._send(EXCLUDE, content, own_group)
            self.memberships.mark_left(own_group.id)
        await self.folded()

    async def exclude(self, group: str, feeds: Sequence[FeedId]) -> list[MsgId]:
        """Announce removals for good to programs that do not read them from the minutes.

        People who are not in ``KeyStatus.unannounced`` are skipped. Raises ApiError.
        """
        published = []
        async with self._context.lock(_LOCK):
            await self.folded()
            own_group = await self._own_group(group)
            status = await asyncio.to_thread(self.keys.status, group)
            people = [feed for feed in status.unannounced if feed in feeds]
            for start in range(0, len(people), EXCLUDED_MAX):
                batch = people[start : start + EXCLUDED_MAX]
                content = encode_exclude_member(own_group, batch, await self._tips(own_group))
                published.append((await self._send(EXCLUDE, content, own_group)).key)
        await self.folded()
        return published

    async def publish(self, content: dict[str, JsonValue], group: str) -> Stored:
        """Publish content to a group, setting its ``recps`` and ``tangles.group``.

        Returns once it is durable. Raises ApiError if the owner is not in the group.
        """
        (stored,) = await self._context.publish([{**content, "recps": [group]}])
        return stored

    async def addressed_like(
        self, original: Opened, content: dict[str, JsonValue]
    ) -> dict[str, JsonValue]:
        """Return a content with the ``recps`` that give it the readers of ``original``.

        Raises ApiError if that is for a group which the owner is not in.
        """
        group_id = original.group or group_of(original.content)
        if group_id is None:
            return {**content, "recps": [*sorted(original.recps)]}
        if original.group is None:  # it only names a group, and was encrypted to the owner
            raise ApiError("refused", N_("You are not in this group."))
        return {**content, "recps": [(await self._own_group(group_id)).id]}

    async def publish_after_leaving(self, content: dict[str, JsonValue], group: str) -> Stored:
        """Publish content to a group that the owner has left, to settle an open matter.

        Members get it only if they still fetch the owner's feed. Raises ApiError.
        """
        membership = (await asyncio.to_thread(self._joined_by_present_identity)).get(GroupId(group))
        if membership is None:
            raise ApiError("not-found", N_("You are not in this group."))
        addressed: dict[str, JsonValue] = {**content, "recps": [group]}
        await check_readers(self._context.keyring.id, [addressed])
        data = encode_for_group(addressed, membership.group, await self._tips(membership.group), ())
        return await self._send(content.get("type"), data, membership.group)

    async def seal_and_publish(
        self, contents: Sequence[JsonValue | Sequel[JsonValue]]
    ) -> list[Message]:
        """Seal and publish contents, together with a due switch or introduction before them."""
        # Only a message to a group needs its key to stay the same until it is signed.
        has_group = any(group_of(content) for content in contents if not callable(content))
        async with self.keys.lock if has_group else nullcontext():
            preface, sealed = await self._seal(contents)
            return await publish_after(self._context.publisher, preface, sealed)

    async def seal(self, contents: Sequence[JsonValue | Sequel[JsonValue]]) -> list[OwnContent]:
        """Encode contents for the store, as letters if their ``recps`` begin with a group.

        As in ssb-tribes, ``tangles`` are set, and other feeds in ``recps`` can read them too.
        A due switch or introduction is published at once, so prefer ``seal_and_publish``.
        Raises ApiError if the owner is not in the group, or the content cannot be published.
        """
        preface, sealed = await self._seal(contents)
        if preface:
            await self._context.publisher.publish_sealed(preface)
        return sealed

    async def _seal(
        self, contents: Sequence[JsonValue | Sequel[JsonValue]]
    ) -> tuple[list[Letter], list[OwnContent]]:
        """Return the preface of some contents, and their encoded forms.

        A content for no group becomes plain JSON, which the store encrypts if it has ``recps``.
        """
        await check_readers(self._context.keyring.id, contents)
        preface: list[Letter] = []
        sealed: list[OwnContent] = []
        tips: dict[GroupId, Tips] = {}
        keys: dict[GroupId, Recipient] = {}
        for index, content in enumerate(contents):
            if callable(content):
                sealed.append(partial(self._encode_sequel, content))
                continue
            self._refuse_earlier(content)
            group_id = group_of(content)
            if group_id is None or not isinstance(content, dict):
                sealed.append(_encode(content))
                continue
            own = self._context.keyring.id
            try:
                check_publishable(content, own)
            except ContentError as error:
                reason = Phrase(error.template, error.values)
                raise from_store_error(ContentRefused(index, reason)) from error
            group = await self._own_group(group_id)
            feeds = recipients_of(content, own)
            # The key, preface and tips are found once for all contents to one group.
            if group.id not in tips:
                group_contents = _contents_for(group, contents)
                kinds = [other.get("type") for other in group_contents]
                of_member = (other for other in group_contents if other.get("type") == MEMBER)
                sent_fields = {field for other in of_member for field in other}
                keys[group.id], due = await self.keys._prepare(group, kinds, sent_fields)
                preface += due
                tips[group.id] = await self._tips(group)
            data = encode_for_group(content, group, tips[group.id], feeds)
            sealed.append(self._letter(data, keys[group.id], feeds))
        return preface, sealed

    def _encode_sequel(self, sequel: Sequel[JsonValue], signed: Sequence[Message]) -> bytes:
        """Encode a sequel's content. It does not get a group's key or tangles."""
        self._refuse_earlier(content := sequel(signed))
        return _encode(content)

    def _refuse_earlier(self, content: JsonValue) -> None:
        """Raise ApiError if a content is for an earlier key, which a thief may have."""
        earlier = self._context.keyring.earlier
        if isinstance(content, dict) and any(feed in str(content.get("recps")) for feed in earlier):
            raise ApiError("refused", _TO_EARLIER)

    def _joined_by_present_identity(self) -> dict[GroupId, Membership]:
        """Return the groups that the present identity has joined."""
        return {
            group_id: membership
            for group_id, membership in self.memberships.joined().items()
            if not membership.is_earlier
        }

    def _has_shut_out_earlier(self, group: str) -> bool:
        """Return whether the key has changed since the owner's earlier identities were removed."""
        circle = self.memberships.access.restrictions(group).circle
        if circle is None or not circle.removals.keys:
            return False
        return circle.removals.keyed.isdisjoint(self._context.keyring.earlier)

    def _info(self, membership: Membership) -> GroupInfo:
        group = membership.group
        own = self._context.keyring.id
        people = self.memberships.people(group.id)
        is_left = self.memberships.is_left(group.id)
        members = tuple(feed for feed, has_left in people.items() if not has_left)
        former = tuple(feed for feed, has_left in people.items() if has_left and feed != own)
        if not is_left and own not in members:  # the owner's own entry is not folded yet
            members = (*members, own)
        return GroupInfo(
            id=group.id,
            root=group.root,
            creator=membership.creator,
            members=members,
            is_left=is_left,
            invited_by=membership.invited_by,
            is_earlier=membership.is_earlier,
            is_exposed=self.memberships.is_exposed(group.id)
            and not self._has_shut_out_earlier(group.id),
            former=former,
            # Former members keep the key and can pass it on, but are not replicated as members.
            may_have_more=bool(former) or self._lacks_feeds(membership, members),
            saved_name=self.memberships.saved.get(group.id).name,
            keyless=tuple(sorted(self.memberships.access.restrictions(group.id).keyless())),
        )

    def _lacks_feeds(self, membership: Membership, members: Sequence[FeedId]) -> bool:
        """Return whether the feed of the creator is missing, or that of a member is not fetched.

        A block in either direction can stop a feed, and members beyond ``MEMBERS_MAX`` are not
        fetched.
        """
        own = self._context.keyring.id
        core = self._context.shell.core
        return (
            len(members) >= MEMBERS_MAX
            or not self._context.store.log.received(membership.creator)
            or any(
                core.is_stopped_by_block(feed) or core.blocks_publicly(feed, own)
                for feed in members
            )
        )

    async def _own_group(self, group: str) -> Group:
        """Return a group that the owner is in now. Raises ApiError."""
        membership = (await asyncio.to_thread(self.memberships.joined)).get(GroupId(group))
        if membership is None:
            # The group may just not be indexed yet, as during a first sync or a rebuild.
            await self._context.catch_up.before_lookup()
            membership = (await asyncio.to_thread(self.memberships.joined)).get(GroupId(group))
        if membership is None:
            raise ApiError(
                "not-found",
                N_("You are not in the group {id}.", id=group),
                N_("If you were invited to it, accept the invitation first."),
            )
        if membership.is_earlier:
            is_circle = await asyncio.to_thread(self._is_circle, group)
            raise ApiError(
                "refused",
                N_("Your old identity was in this circle.")
                if is_circle
                else N_("Your old identity was in this group."),
                N_("To write here, ask a member to invite your new identity."),
            )
        if await asyncio.to_thread(self.memberships.is_left, membership.group.id):
            if await asyncio.to_thread(self._is_circle, group):
                raise ApiError("refused", _LEFT_CIRCLE)
            raise ApiError(
                "refused",
                N_("You are no longer in this group, and nobody can return to a group."),
                N_("Ask its members to create a new one."),
            )
        return membership.group

    def _is_circle(self, group: str) -> bool:
        """Return whether a group has an own circle."""
        return self.memberships.access.get(group).circle is not None

    def _offers(self, *, with_requests: bool = True) -> list[tuple[Offer, bool]]:
        """Return the invitations of unblocked people and whether each is declined; those last.

        Without ``with_requests``, return only the invitations of people whom the owner knows.
        """
        graph = self._context.shell.core.graph
        own = self._context.keyring.id
        known = self._service.peer_for("").known()
        memberships = self.memberships
        offers = [*memberships.offers(OFFERS_MAX, known, are_theirs=True)]
        if with_requests:
            blocked = [feed for feed, value in graph.edges(own).items() if value == BLOCK]
            offers += memberships.offers(OFFERS_MAX, known.union(blocked), are_theirs=False)
        pairs = [(offer, memberships.is_declined(offer)) for offer in offers]
        return sorted(pairs, key=lambda pair: pair[1])

    async def _find_offer(self, group: str) -> Offer:
        """Return the first invitation to a group in ``_offers``. Raises ApiError if none."""
        for offer, _is_declined in await asyncio.to_thread(self._offers):
            if offer.group.id == group:
                return offer
        raise ApiError("not-found", N_("Nobody has invited you to {id}.", id=group))

    async def _tips(self, group: Group) -> Tips:
        """Return the latest messages of a group's two tangles, which a new message names.

        A tangle orders messages by such links. One has all messages, the other the changes of
        members.
        """

        def find() -> Tips:
            views = self.memberships.private.views
            tips = partial(tips_of, views, self._context.store.log, group.root)
            return Tips(tips("group"), tips("members"))

        return await asyncio.to_thread(find)

    async def _publish_answer(self, answer: Join | Decline) -> None:
        """Record an acceptance or refusal in a private message that only the owner can read."""
        to_self = await self.memberships.private.publish(encode_answer(answer), ())
        self.memberships.add_own(to_self)

    def _letter(self, data: bytes, key: Recipient, feeds: Collection[FeedId]) -> Letter:
        """Return a letter that a group's ``key`` opens, and each of ``feeds`` with their own."""
        return Letter(data, [key, *self._context.keyring.slots(feeds)])

    async def _send(
        self, kind: JsonValue, data: bytes, group: Group, feeds: Collection[FeedId] = ()
    ) -> Stored:
        """Publish an encoded content of the type ``kind`` to a group, after any due preface.

        ``feeds`` can read it even without the group's key, as invited people must.
        """
        async with self.keys.lock:
            key, preface = await self.keys._prepare(group, [kind])
            letter = self._letter(data, key, feeds)
            (message,) = await publish_after(self._context.publisher, preface, [letter])
        stored = self._context.store.log.get(message.key)
        assert stored is not None, "a published message is in the log"
        return stored


def _group_created_by(signed: Sequence[Message], key: bytes) -> Group:
    """Return the group whose root is the first of these messages."""
    group = identify_group(signed[0], key)
    assert group is not None, "it was just made"
    return group


def _contents_for(
    group: Group, contents: Sequence[JsonValue | Sequel[JsonValue]]
) -> list[dict[str, JsonValue]]:
    objects = (content for content in contents if isinstance(content, dict))
    return [content for content in objects if group_of(content) == group.id]


def _check_invited_count(people: Collection[FeedId]) -> None:
    if not 0 < len(people) <= INVITED_MAX:
        raise ApiError(
            "usage",
            N_("An invitation is for 1 to {most} people.", most=INVITED_MAX),
            N_("Invite the others after that."),
        )


def _encode(content: JsonValue) -> bytes:
    return encode_compact(content).encode("utf-8", "surrogatepass")
