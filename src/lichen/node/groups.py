"""Private groups as an app gets them: begun, joined, left and written to. ``peer.groups``.

What members write to a group is a private message like others: ``peer.private`` opens it, and the
views of private.db get it with ``FoldRow.group``, the group whose key opened it. Only that tells
that a message is in a group: anybody can name one in ``recps``.

The format is that of ssb-tribes 4, version 1 of private-group-spec. Another one would bring other
contents and other keys; ``feed/boxes`` is the place for them, and nothing here knows their form.
"""

import asyncio
import os
from collections.abc import Collection, Sequence
from functools import partial
from typing import TYPE_CHECKING, Final

import msgspec

from lichen.feed.boxes.answers import Decline, Join, encode_answer
from lichen.feed.boxes.curves import KEY_BYTES, curve_public
from lichen.feed.boxes.groups import (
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
from lichen.feed.formats import ContentError
from lichen.feed.formats.publishable import check_publishable
from lichen.feed.formats.recipients import group_of, recipients_of
from lichen.feed.formats.sealing import Letter
from lichen.feed.message import FeedId, MsgId
from lichen.gossip.exchange.replication import BLOCK, FOLLOW
from lichen.node.errors import ApiError, store_fault
from lichen.node.memberships import Membership, Memberships, Offer
from lichen.store.errors import ContentRefused
from lichen.store.log import Stored
from lichen.store.views.groups import note_read, tips_of
from lichen.store.views.private import PRIVATE_FILE
from lichen.words import N_, Phrase

if TYPE_CHECKING:
    from lichen.node.service import Service

INVITED_MAX: Final = 15
"""People that one message can add to a group: each takes a slot, and so does the group."""
OFFERS_MAX: Final = 200
"""Messages with invitations that are looked at, the newest first."""
_ALONE: Final = "groups"
"""Steps that look at the owner's groups first and then publish are taken one at a time."""


class GroupInfo(msgspec.Struct, frozen=True):
    """A group that the owner has joined, and perhaps left.

    ``members``: who is known to be in it, oldest first; the owner is one until leaving. ``is_left``
    is true as well if another member took the owner out, which some programs can.
    ``invited_by``: whose invitation the owner accepted, None for a group of the owner's own.
    """

    id: GroupId
    root: MsgId
    creator: FeedId
    members: tuple[FeedId, ...]
    is_left: bool = False
    invited_by: FeedId | None = None


class Invitation(Hidden, frozen=True):
    """Somebody gave the owner the key of a group; nothing of it is fetched before an answer.

    ``message``: the id of the message that says so. ``text``: what was written with it, often "".
    """

    id: GroupId
    root: MsgId
    creator: FeedId
    invited_by: FeedId
    text: str
    message: MsgId


class Groups:
    """The groups of one peer. Reading may be done from any thread."""

    __slots__ = ("_service", "memberships")

    def __init__(self, service: "Service") -> None:
        """Made by the service, once for all apps."""
        self._service = service
        self.memberships = Memberships(service)

    def all(self) -> list[GroupInfo]:
        """Return the groups that the owner has joined, those that were left too; oldest first."""
        return [self._info(each) for each in self.memberships.joined().values()]

    def get(self, group: str) -> GroupInfo | None:
        """Return a group that the owner has joined or left; None for any other."""
        found = self.memberships.joined().get(GroupId(group))
        return None if found is None else self._info(found)

    def invitations(self) -> list[Invitation]:
        """Return invitations that were neither accepted nor declined, newest first.

        Those of people whom the owner blocks are left out.
        """
        answered = {*self.memberships.joined(), *self.memberships.declined()}
        graph, own = self._service.shell.brain.graph, self._service.keyring.id
        found: dict[GroupId, Invitation] = {}
        for offer in self.memberships.offers(OFFERS_MAX):
            group, inviter = offer.group, offer.stored.feed
            if group.id not in answered and graph.value(own, inviter) != BLOCK:
                invitation = Invitation(
                    group.id, group.root, offer.creator, inviter, offer.text, offer.stored.key
                )
                found.setdefault(group.id, invitation)
        return list(found.values())

    async def folded(self) -> None:
        """Wait until groups and invitations show what the log got last, but not for long."""
        await self.memberships.private.folded("groups")

    async def create(self) -> GroupInfo:
        """Begin a group with the owner as its only member. Raises ApiError."""
        service, own = self._service, self._service.keyring.id
        key = os.urandom(KEY_BYTES)
        slots = [Recipient(key, GROUP_SCHEME), *service.keyring.slots([own])]
        (init,) = await service.publish_sealed([Letter(encode_group_init(), slots)])
        group = identify_group(init, key)
        assert group is not None, "it was just made"
        service.keyring.add_group(group)
        # No older message can be for it.
        note = partial(note_read, groups=[group.id])
        await asyncio.wrap_future(service.store.read_again(PRIVATE_FILE, (), note))
        stored = await self._send(encode_add_member(group, [own], Tips([])), group, [own])
        self.memberships.hear(stored)
        await self.folded()
        return self._info(Membership(group, own, None))

    async def invite(self, group: str, feeds: Collection[FeedId], text: str = "") -> Stored:
        """Give people the key, with a text for them; return the message that does.

        At most ``INVITED_MAX`` at once. Raises ApiError, also for what ``why_not_invite`` says.
        """
        people = list(dict.fromkeys(feeds))
        if not 0 < len(people) <= INVITED_MAX:
            raise ApiError(
                "usage",
                N_("An invitation is for 1 to {most} people.", most=INVITED_MAX),
                N_("Invite the others after that."),
            )
        await self.folded()
        found = await self._own_group(group)
        for feed in people:
            reason = await asyncio.to_thread(self.why_not_invite, group, feed)
            if reason is not None:
                raise ApiError("refused", reason)
        content = encode_add_member(found, people, await self._tips(found), text)
        stored = await self._send(content, found, people)
        await self.folded()
        return stored

    def why_not_invite(self, group: str, feed: FeedId) -> Phrase | None:
        """Return why somebody cannot be invited, a whole sentence; None: it is possible."""
        membership = self.memberships.joined().get(GroupId(group))
        if membership is None:
            return N_("You are not in this group.")
        own, graph = self._service.keyring.id, self._service.shell.brain.graph
        if self.memberships.is_left(GroupId(group)):
            return N_("You are no longer in this group.")
        if feed == own or feed in self.memberships.members(GroupId(group)):
            return N_("This person is in the group already.")
        if self.memberships.is_left(GroupId(group), feed):
            return N_("This person has left the group or was removed. Nobody can be added again.")
        if graph.value(own, feed) == BLOCK:
            return N_("You block this person.")
        if curve_public(feed) is None:
            return N_("Nobody can write to this person in private: the id is not a usable key.")
        if own != membership.creator and graph.value(feed, membership.creator) != FOLLOW:
            # JavaScript peers end when the message that began a group is not there.
            return N_(
                "This person does not follow whoever created the group, and some programs fail "
                "then. Only the creator can invite this person."
            )
        return None

    async def accept(self, group: str) -> GroupInfo:
        """Join a group that the owner was invited to, also after declining. Raises ApiError.

        From now on the feeds of its members are fetched. What is here already is read with the new
        key; if that takes long, it goes on in the background, and ``peer.private.views.progress()``
        tells how far it is.
        """
        await self.folded()
        async with self._service.alone(_ALONE):
            found = (await asyncio.to_thread(self.memberships.joined)).get(GroupId(group))
            if found is not None:
                await self._own_group(group)
                return self._info(found)
            offer = await self._offer(group)
            join = Join(offer.group, offer.creator, offer.stored.feed)
            await self._answer(join)
            joined = Membership(join.group, join.creator, join.invited_by)
            self._service.keyring.add_group(join.group)
            self.memberships.written()
        await self.memberships.caught_up()
        return self._info(joined)

    async def decline(self, group: str) -> None:
        """Leave an invitation aside, for all devices of the owner. Raises ApiError."""
        await self.folded()
        async with self._service.alone(_ALONE):
            if GroupId(group) in await asyncio.to_thread(self.memberships.joined):
                raise ApiError("refused", N_("You are in this group."), N_("Leave it instead."))
            if GroupId(group) not in self.memberships.declined():
                await self._answer(Decline((await self._offer(group)).group.id))

    async def leave(self, group: str) -> None:
        """Leave a group, for good: nobody can be added a second time. Raises ApiError.

        What was read so far stays readable. The other members are told.
        """
        await self.folded()
        async with self._service.alone(_ALONE):
            found, own = await self._own_group(group), self._service.keyring.id
            content = encode_exclude_member(found, [own], await self._tips(found))
            await self._send(content, found)
            self.memberships.hear_left(found.id)
        await self.folded()

    async def publish(self, content: dict[str, JsonValue], group: str) -> Stored:
        """Publish a content for a group; ``recps`` and ``tangles.group`` are set here.

        Returns once it is durable. Raises ApiError: a group that was left, or is not known.
        """
        (stored,) = await self._service.peer_for("").publish([{**content, "recps": [group]}])
        return stored

    async def publish_after_leaving(self, content: dict[str, JsonValue], group: str) -> Stored:
        """Publish a content for a group that the owner has left, to settle what was open then.

        Members get it only if they still fetch the owner's feed. Raises ApiError.
        """
        found = (await asyncio.to_thread(self.memberships.joined)).get(GroupId(group))
        if found is None:
            raise ApiError("not-found", N_("You are not in this group."))
        said: dict[str, JsonValue] = {**content, "recps": [group]}
        data = encode_for_group(said, found.group, await self._tips(found.group), ())
        return await self._send(data, found.group)

    async def seal(self, contents: Sequence[JsonValue]) -> list[bytes | Letter]:
        """Return contents as the store takes them: letters if their ``recps`` begin with a group.

        As ssb-tribes does it, ``tangles`` are set, and people named beside the group can read, too.
        Raises ApiError: the owner is not in the group, or the content cannot be published.
        """
        sealed: list[bytes | Letter] = []
        for index, content in enumerate(contents):
            named = group_of(content)
            if named is None or not isinstance(content, dict):
                sealed.append(encode_compact(content).encode("utf-8", "surrogatepass"))
                continue
            own = self._service.keyring.id
            try:
                check_publishable(content, own)
            except ContentError as error:
                reason = Phrase(error.template, error.values)
                raise store_fault(ContentRefused(index, reason)) from error
            group, feeds = await self._own_group(named), recipients_of(content, own)
            data = encode_for_group(content, group, await self._tips(group), feeds)
            sealed.append(self._letter(data, group, feeds))
        return sealed

    def _info(self, membership: Membership) -> GroupInfo:
        group, own = membership.group, self._service.keyring.id
        members, is_left = self.memberships.members(group.id), self.memberships.is_left(group.id)
        if not is_left and own not in members:  # its message is being read
            members = (*members, own)
        return GroupInfo(
            group.id, group.root, membership.creator, members, is_left, membership.invited_by
        )

    async def _own_group(self, group: str) -> Group:
        """Return a group that the owner is in now. Raises ApiError."""
        found = (await asyncio.to_thread(self.memberships.joined)).get(GroupId(group))
        if found is None:
            raise ApiError(
                "not-found",
                N_("You are not in the group {id}.", id=group),
                N_("If you were invited to it, accept the invitation first."),
            )
        if await asyncio.to_thread(self.memberships.is_left, found.group.id):
            raise ApiError(
                "refused",
                N_("You are no longer in this group, and nobody can return to a group."),
                N_("Ask its members to create a new one."),
            )
        return found.group

    async def _offer(self, group: str) -> Offer:
        offers = await asyncio.to_thread(lambda: list(self.memberships.offers(OFFERS_MAX)))
        for offer in offers:
            if offer.group.id == group:
                return offer
        raise ApiError("not-found", N_("Nobody has invited you to the group {id}.", id=group))

    async def _tips(self, group: Group) -> Tips:
        def find() -> Tips:
            views = self.memberships.private.views
            return Tips(tips_of(views, group.root, "group"), tips_of(views, group.root, "members"))

        return await asyncio.to_thread(find)

    async def _answer(self, answer: Join | Decline) -> None:
        own = self._service.keyring.id
        self.memberships.hear(await self.memberships.private.publish(encode_answer(answer), [own]))

    def _letter(self, data: bytes, group: Group, feeds: Collection[FeedId]) -> Letter:
        return Letter(data, [group.recipient, *self._service.keyring.slots(feeds)])

    async def _send(self, data: bytes, group: Group, feeds: Collection[FeedId] = ()) -> Stored:
        (message,) = await self._service.publish_sealed([self._letter(data, group, feeds)])
        stored = self._service.store.log.get(message.key)
        assert stored is not None, "a published message is in the log"
        return stored
