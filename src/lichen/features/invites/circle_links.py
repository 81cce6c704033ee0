"""Takes the user of a circle link into the circle, once both sides have agreed.

    newcomer   follows inviter and creator, unless the creator was removed for good
    inviter    sends the key of the group, if the circle is private
    newcomer   accepts the key, and asks to join
    inviter    admits the newcomer as steward, or else names them to the steward

The user of a link in place of a member is admitted by the app ``circles``, which replaces members.

Each side saves what it awaits after each step, so a step may be repeated but is never skipped.
A repeated step finds its message in the own feed, and signs no second one.
No task runs while nothing is awaited.
"""

import asyncio
import time
from collections.abc import Awaitable

from msgspec.structs import asdict, replace

from lichen.appkit.successors import claimed_predecessor
from lichen.features.invites import friend_links
from lichen.features.invites.friend_links import FriendLinks, IssuedLink
from lichen.feed.canonical import JsonValue
from lichen.feed.circles import MEMBER, Circle, encode_entry
from lichen.feed.invites import LinkedCircle
from lichen.feed.message import FeedId
from lichen.node.errors import ApiError, store_errors
from lichen.node.first_message import require_warning
from lichen.node.interface.circles import INVITATIONS_MAX, LOCK, check_room
from lichen.node.invites.errors import ASK_FOR_NEW
from lichen.node.invites.pending_circles import SETTING, PendingCircle, pending_circles
from lichen.node.logs import log
from lichen.node.private.groups import OFFERS_MAX
from lichen.node.runtime.automatic import automatic
from lichen.node.runtime.feature import Part
from lichen.node.runtime.service import Service
from lichen.node.tasks import wait_at_most
from lichen.node.values import to_json
from lichen.people.network import BLOCKS, FOLLOWS, read_network
from lichen.people.view import MovesView
from lichen.store.views.groups import additions_of
from lichen.words import N_
from lichen.words.words import DAY_S

AWAITED_S_MAX = 90 * DAY_S
"""How long the other side is waited for: a peer that knows no circles never takes its step."""
RETRY_S = 5.0
"""The longest pause between two attempts: publishing can be allowed without a new message."""


class CircleLinks(Part):
    """Both sides of the circle links of one peer."""

    def __init__(self, service: Service) -> None:
        super().__init__(service)
        self._service = service
        self._links = FriendLinks.of(service)
        self._groups = service.groups
        self._peer = service.peer_for("")
        self.faults: dict[str, ApiError] = {}
        """Why the last step failed, by the id of a pending circle or of an issued link."""
        self._links.on_use = self._resume

    async def start(self) -> None:
        """Resume what an earlier run was waiting for."""
        self._resume()

    def _resume(self) -> None:
        """Work in the background for as long as something is awaited."""
        self._service.circle_feeds.wake()
        if self.is_awaiting():
            self.keep_running("circle-links", N_("Invitations"), self._watch)

    def is_awaiting(self) -> bool:
        """Return whether a link still needs a step of this peer."""
        return bool(self._links.awaiting() or pending_circles(self._context))

    async def _watch(self) -> None:
        while self.is_awaiting():
            checked = self._service.circle_feeds.next_check()
            for given in self._links.awaiting():
                with automatic(given.id):
                    await self._attempt(given.id, self._receive(given.id))
            for pending in pending_circles(self._context):
                with automatic(pending.id):
                    await self._attempt(pending.id, self._enter(pending.id))
            await wait_at_most(RETRY_S, checked.wait())

    async def _attempt(self, key: str, steps: Awaitable[None]) -> None:
        try:
            with store_errors():
                await steps
            self.faults.pop(key, None)
        except ApiError as error:
            is_new = key not in self.faults
            self.faults[key] = error
            if is_new:
                log.warning("circle-link", reason=error.slug)
                self._context.hub.notify("invite")

    # The inviter

    async def describe(self, circle: str) -> LinkedCircle:
        """Return what a link says of a circle. Raises ApiError if the owner cannot invite to it."""
        found = await self._peer.circles.find(circle)
        if await asyncio.to_thread(self._peer.circles.is_continued, found):
            found = await asyncio.to_thread(self._own_continuation, found)
        if not await self._can_invite(found):
            raise ApiError("refused", N_("Only a member of a circle can invite to it."))
        await asyncio.to_thread(self._peer.circles.check_inviter, found)
        check_room(found, 1)
        return await self.linked(found)

    def _own_continuation(self, old: Circle) -> Circle:
        """Return the circle with which the owner continues another. Raises ApiError."""
        for each in self._peer.circles.joined():
            if each.continues == old.id and each.steward == self._peer.id:
                return each
        raise ApiError("refused", N_("A deputy has continued this circle. Use the new one."))

    async def linked(self, circle: Circle) -> LinkedCircle:
        """Return what a newcomer needs to find a circle."""
        group = await asyncio.to_thread(self._groups.get, circle.group) if circle.group else None
        if group is None:
            return LinkedCircle(circle.id, circle.founder, circle.group, circle.name)
        removed = await asyncio.to_thread(self._groups.memberships.removed_creator, group.id)
        return LinkedCircle(
            circle.id, group.creator, circle.group, circle.name, is_creator_removed=bool(removed)
        )

    async def _can_invite(self, circle: Circle) -> bool:
        # The deputy's peer would admit whoever enters the old circle, without asking its owner.
        if await asyncio.to_thread(self._peer.circles.is_continued, circle):
            return False
        own = self._context.keyring.id
        group = await asyncio.to_thread(self._groups.get, circle.group) if circle.group else None
        is_open = circle.group is None or (group is not None and not group.is_left)
        return is_open and own in circle.members and own not in circle.leavers()

    async def _receive(self, key: FeedId) -> None:
        """Take the inviter's next step for a used link."""
        circles = self._peer.circles
        context = self._context
        await circles.folded()
        async with context.lock(friend_links.SETTING), context.lock(LOCK):
            given = self._links.given.get(key)
            if given is None or not given.awaits:  # revoked meanwhile
                return
            assert given.circle and given.used_by, "only a used circle link awaits"  # noqa: PT018
            if time.time() > given.expires_s + AWAITED_S_MAX:
                await self._links.set_awaited(given, None)
            elif circles.is_complete():
                circle = await asyncio.to_thread(circles.get, given.circle)
                if circle is not None:
                    await self._receive_into(circle, given, given.used_by)

    async def _receive_into(self, circle: Circle, given: IssuedLink, feed: FeedId) -> None:
        if self._context.relation(feed) == BLOCKS or not await self._can_invite(circle):
            await self._links.set_awaited(given, None)
            return
        if given.awaits == "follows":
            group = circle.group
            if group and not await self._send_key(circle, group, feed, given.used_after):
                return
            await self._links.set_awaited(given, "request")
        if feed in circle.applicants() and feed not in circle.members:
            if given.in_place_of and circle.steward == self._context.keyring.id:
                return
            if not await asyncio.to_thread(self._peer.circles.can_admit, circle, feed):
                return
            await self._admit(circle, feed)
        elif feed not in circle.members:
            return
        await self._links.set_awaited(given, None)

    async def _send_key(self, circle: Circle, group: str, feed: FeedId, used_after: int) -> bool:
        """Send the key if the follows have arrived; return whether the newcomer has it now."""
        own = self._context.keyring.id
        graph = self._context.shell.core.graph
        info = await asyncio.to_thread(self._groups.get, group)
        assert info is not None, "only a member of the group can invite"
        if feed == info.creator:
            return True
        follows = [(own, feed), (feed, own)]
        if not await asyncio.to_thread(self._groups.memberships.removed_creator, group):
            follows.append((feed, info.creator))
        if any(graph.value(*pair) != FOLLOWS for pair in follows):
            return False
        if not await self._groups.memberships.caught_up():  # the key may have been sent already
            return False
        if await asyncio.to_thread(self._last_invitation, group, feed) <= used_after:
            check_room(circle, 0 if feed in circle.members else 1)
            await self._groups.invite(group, [feed])
        return True

    def _last_invitation(self, group: str, feed: FeedId) -> int:
        """Return the sequence of the newest own message that gives somebody the key, or 0."""
        numbers = additions_of(self._peer.private.views, group, feed, INVITATIONS_MAX)
        sent = self._context.store.log.at_numbers(numbers)
        return max((each.sequence for each in sent if each.author == self._peer.id), default=0)

    async def _has_moved_here(self, circle: Circle, feed: FeedId) -> bool:
        """Return whether somebody claims to be the new identity of a member."""
        await self._peer.folded(MovesView.name)
        return bool(await asyncio.to_thread(claimed_predecessor, self._peer, circle, feed))

    async def _admit(self, circle: Circle, feed: FeedId) -> None:
        """Admit somebody who has asked, unless the steward has to decide by hand."""
        circles = self._peer.circles
        if circle.steward != self._context.keyring.id:
            # In a group, the steward already fetches everybody who was sent the key.
            if circle.group is None and feed not in circle.invited:
                await circles.publish({"type": MEMBER, "invited": feed}, circle)
        elif feed not in circle.refused and not await self._has_moved_here(circle, feed):
            check_room(circle, 1)
            await circles.publish(encode_entry(circle.id, circle.last, {"add": [feed]}), circle)

    # The newcomer

    async def check(self, circle: LinkedCircle) -> None:
        """Raise ApiError if the owner cannot use a link to a circle."""
        if self._context.relation(circle.creator) == BLOCKS:
            raise ApiError(
                "refused",
                N_("This circle was started by somebody whom you block."),
                N_("Unblock it first: lichen unblock {peer}", peer=circle.creator),
            )
        group = await asyncio.to_thread(self._groups.get, circle.group) if circle.group else None
        if group is not None and group.is_left and not group.is_earlier:
            raise ApiError(
                "refused", N_("You have left this circle for good, or were removed from it.")
            )

    async def accept(self, circle: LinkedCircle, inviter: FeedId) -> None:
        """Begin to join the circle of a link that the inviter has just accepted."""
        require_warning(self._context.store)
        pending = PendingCircle(**asdict(circle), inviter=inviter, accepted_s=time.time())
        self._context.shell.automatic.allow_link(circle.id)
        async with self._context.lock(SETTING):
            await self._save(circle.id, pending)
        await self._attempt(circle.id, self._enter(circle.id))
        self._resume()

    async def forget(self, circle: str) -> None:
        """Stop waiting for a circle. The follows stay."""
        async with self._context.lock(SETTING):
            await self._save(circle, None)

    def pending(self, circle: str) -> PendingCircle | None:
        """Return a circle that is still awaited."""
        return next((each for each in pending_circles(self._context) if each.id == circle), None)

    async def _enter(self, circle: str) -> None:
        """Take the newcomer's steps, as far as they are possible now."""
        await self._peer.circles.folded()
        async with self._context.lock(SETTING):
            pending = self.pending(circle)
            while pending is not None and (after := await self._step(pending)) != pending:
                await self._save(circle, after)
                pending = after

    async def _step(self, pending: PendingCircle) -> PendingCircle | None:
        """Return what is pending after one step; None if nothing is left to do."""
        relations = map(self._context.relation, (pending.inviter, pending.creator))
        if BLOCKS in relations or time.time() > pending.accepted_s + AWAITED_S_MAX:
            return None
        if pending.awaits == "follows":
            await self._follow(*pending.feeds_to_follow(pending.inviter))
            return replace(pending, awaits="key" if pending.group else "circle")
        if pending.awaits == "key" and pending.group is not None:
            if not await asyncio.to_thread(self._has_key, pending, pending.group):
                return pending
            await self._groups.accept(pending.group)
            return replace(pending, awaits="circle")
        circles = self._peer.circles
        circle = await asyncio.to_thread(circles.get, pending.id)
        if circle is None or not circles.is_complete():
            return pending
        if circle.group != pending.group:  # a request must not be more public than was agreed
            raise ApiError("invalid", N_("The link does not match its circle."), ASK_FOR_NEW)
        await circles.join(circle.id)
        return None

    async def _follow(self, *feeds: FeedId) -> None:
        """Follow in public, since the inviter cannot see a private follow."""
        context = self._context
        own = self._context.keyring.id
        async with context.lock("join"):
            await context.folded()
            public = (await asyncio.to_thread(read_network, context.store, own)).follows
            follows: list[JsonValue] = [
                {"type": "contact", "contact": feed, "following": True}
                for feed in dict.fromkeys(feeds)
                if feed != own and not (feed in public and context.relation(feed) == FOLLOWS)
            ]
            if follows:
                await context.publish(follows)

    def _has_key(self, pending: PendingCircle, group: str) -> bool:
        """Return whether the owner is in the group, or has the inviter's open invitation to it."""
        memberships = self._groups.memberships
        named = (group, pending.inviter, pending.creator)
        info = self._groups.get(group)
        return (info is not None and not info.is_earlier) or any(
            (offer.group.id, offer.stored.author, offer.creator) == named
            and not memberships.is_declined(offer)
            for offer in memberships.offers(OFFERS_MAX, [pending.inviter], are_theirs=True)
        )

    async def _save(self, circle: str, pending: PendingCircle | None) -> None:
        context = self._context
        others = [each for each in pending_circles(context) if each.id != circle]
        value = to_json([*others, pending] if pending else others) or None
        with store_errors():
            await asyncio.wrap_future(
                context.store.local.set_setting(SETTING, value, is_durable=True)
            )
        context.hub.notify("invite")
