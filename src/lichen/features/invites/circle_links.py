"""Takes the user of a circle link into the circle, once both sides have agreed.

A *circle link* is a friend link that also names a circle. Its maker, the inviter, may be any
member, but only the circle's *steward* admits people, by an entry in the *minutes*, the circle's
record of its members. A private circle lives in a group with a shared key, and outsiders cannot
write there. With a link, that key goes only to somebody who follows the group's *creator*, unless
the creator was removed for good. (In a public circle, the creator is the founder.) So after the
link is used, both peers take these steps by themselves:

    newcomer   follows inviter and creator, unless the creator was removed for good
    inviter    sends the key of the group, if the circle is private
    newcomer   accepts the key, and asks to join
    inviter    admits the newcomer as steward; or else, if the circle is public, tells the steward

The user of a link in place of a member is admitted by the app ``circles``, which replaces members.

Each side saves what it awaits after each step: the inviter in ``IssuedLink.awaits``, the newcomer
in ``PendingCircle.awaits``. So a step may be repeated after a crash, but is never skipped. A
repeated step finds its message in the own feed, and signs no second one. No task runs while nothing
is awaited.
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
"""How long the other side is waited for: a peer that knows no circles never takes its step.

The inviter counts from the link's expiry, and the newcomer from accepting the link.
"""
RETRY_S = 5.0
"""The longest pause between two attempts.

New messages end the pause at once, but publishing can become allowed without one.
"""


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
        """Have the circles checked, and work in the background while something is awaited."""
        self._service.circle_feeds.wake()
        if self.is_awaiting():
            self.keep_running("circle-links", N_("Invitations"), self._watch)

    def is_awaiting(self) -> bool:
        """Return whether a link still needs a step of this peer."""
        return bool(self._links.awaiting() or pending_circles(self._context))

    async def _watch(self) -> None:
        """Try the next steps of all links after each check of the circles, or ``RETRY_S``."""
        while self.is_awaiting():
            # Taken before the steps, so that a check during them is not missed.
            checked = self._service.circle_feeds.next_check()
            for link in self._links.awaiting():
                with automatic(link.id):
                    await self._attempt(link.id, self._receive(link.id))
            for pending in pending_circles(self._context):
                with automatic(pending.id):
                    await self._attempt(pending.id, self._enter(pending.id))
            await wait_at_most(RETRY_S, checked.wait())

    async def _attempt(self, subject_id: str, steps: Awaitable[None]) -> None:
        """Run the steps for an issued link or a pending circle, and keep an error in ``faults``."""
        try:
            with store_errors():
                await steps
            self.faults.pop(subject_id, None)
        except ApiError as error:
            is_new = subject_id not in self.faults
            self.faults[subject_id] = error
            # The steps are tried again and again, so only the first failure in a row is reported.
            if is_new:
                log.warning("circle-link", reason=error.slug)
                self._context.hub.notify("invite")

    # The inviter

    async def describe(self, circle: str) -> LinkedCircle:
        """Return what a new link says of the circle with an id or name.

        For a circle that the owner has continued as its deputy, the link leads to the continuation.
        Raises ApiError if the owner cannot invite to the circle, or if it is full.
        """
        target = await self._peer.circles.find(circle)
        if await asyncio.to_thread(self._peer.circles.is_continued, target):
            target = await asyncio.to_thread(self._own_continuation, target)
        if not await self._can_invite(target):
            raise ApiError("refused", N_("Only a member of a circle can invite to it."))
        await asyncio.to_thread(self._peer.circles.check_inviter, target)
        check_room(target, 1)
        return await self.linked(target)

    def _own_continuation(self, old: Circle) -> Circle:
        """Return the circle that the owner has started to carry on ``old``. Raises ApiError."""
        for circle in self._peer.circles.joined():
            if circle.continues == old.id and circle.steward == self._peer.id:
                return circle
        raise ApiError("refused", N_("A deputy has continued this circle. Use the new one."))

    async def linked(self, circle: Circle) -> LinkedCircle:
        """Return what a newcomer needs to find a circle, without checking who may invite."""
        group = await asyncio.to_thread(self._groups.get, circle.group) if circle.group else None
        if group is None:
            return LinkedCircle(circle.id, circle.founder, circle.group, circle.name)
        removed = await asyncio.to_thread(self._groups.memberships.removed_creator, group.id)
        return LinkedCircle(
            circle.id, group.creator, circle.group, circle.name, is_creator_removed=bool(removed)
        )

    async def _can_invite(self, circle: Circle) -> bool:
        """Return whether the owner is still a member of a circle that nobody has continued."""
        # A deputy has started a new circle in this one's place. The deputy's peer admits the old
        # circle's members to the new one by itself, so a link to the old circle would let somebody
        # in without the deputy's agreement.
        if await asyncio.to_thread(self._peer.circles.is_continued, circle):
            return False
        own_id = self._context.keyring.id
        group = await asyncio.to_thread(self._groups.get, circle.group) if circle.group else None
        has_access = circle.group is None or (group is not None and not group.is_left)
        return has_access and own_id in circle.members and own_id not in circle.leavers()

    async def _receive(self, link_id: FeedId) -> None:
        """Take the inviter's next step for a used link."""
        circles = self._peer.circles
        context = self._context
        # Wait until the stored messages of circles are indexed.
        await circles.folded()
        # The first lock keeps the link from being revoked meanwhile. The second keeps others from
        # publishing between our reading of the minutes and our entry.
        async with context.lock(friend_links.SETTING), context.lock(LOCK):
            link = self._links.issued.get(link_id)
            if link is None or not link.awaits:  # revoked meanwhile
                return
            assert link.circle and link.used_by, "only a used circle link awaits"  # noqa: PT018
            if time.time() > link.expires_s + AWAITED_S_MAX:
                await self._links.set_awaited(link, None)
            elif circles.is_complete():  # or else an entry of the minutes could be overlooked
                circle = await asyncio.to_thread(circles.get, link.circle)
                if circle is not None:
                    await self._receive_into(circle, link, link.used_by)

    async def _receive_into(self, circle: Circle, link: IssuedLink, feed: FeedId) -> None:
        """Send the key to the newcomer ``feed`` and admit them, as far as that is possible now.

        The link awaits ``follows`` until the key is sent, then the newcomer's ``request`` to join,
        then nothing. Returning without a change means that the step is tried again later.
        """
        if self._context.relation(feed) == BLOCKS or not await self._can_invite(circle):
            await self._links.set_awaited(link, None)
            return
        if link.awaits == "follows":
            group = circle.group
            if group and not await self._send_key(circle, group, feed, link.used_after):
                return
            await self._links.set_awaited(link, "request")
        if feed in circle.applicants() and feed not in circle.members:
            # The app ``circles`` admits the newcomer and removes the replaced member in one entry.
            if link.in_place_of and circle.steward == self._context.keyring.id:
                return
            # For example, the group's key has changed, and the newcomer's peer has not yet said
            # that its version can use a changed key.
            if not await asyncio.to_thread(self._peer.circles.can_admit, circle, feed):
                return
            await self._admit(circle, feed)
        elif feed not in circle.members:  # the request to join has not arrived
            return
        await self._links.set_awaited(link, None)

    async def _send_key(self, circle: Circle, group: str, feed: FeedId, used_after: int) -> bool:
        """Send the group's key once the follows have arrived; return whether that step is done.

        ``used_after`` is the length of the own feed when the link was used. An own invitation with
        a higher sequence was signed for this use, so the key is not sent again.
        """
        own_id = self._context.keyring.id
        graph = self._context.shell.core.graph
        info = await asyncio.to_thread(self._groups.get, group)
        assert info is not None, "only a member of the group can invite"
        if feed == info.creator:
            return True
        # Pairs of follower and followed.
        needed_follows = [(own_id, feed), (feed, own_id)]
        if not await asyncio.to_thread(self._groups.memberships.removed_creator, group):
            needed_follows.append((feed, info.creator))
        if any(graph.value(*pair) != FOLLOWS for pair in needed_follows):
            return False
        if not await self._groups.memberships.caught_up():  # the key may have been sent already
            return False
        if await asyncio.to_thread(self._last_invitation, group, feed) <= used_after:
            # Raises if the circle is full.
            check_room(circle, 0 if feed in circle.members else 1)
            await self._groups.invite(group, [feed])
        return True

    def _last_invitation(self, group: str, feed: FeedId) -> int:
        """Return the sequence of the newest own message that gives somebody the key, or 0."""
        received_nos = additions_of(self._peer.private.views, group, feed, INVITATIONS_MAX)
        sent = self._context.store.log.at_numbers(received_nos)
        return max(
            (stored.sequence for stored in sent if stored.author == self._peer.id), default=0
        )

    async def _claims_to_be_member(self, circle: Circle, feed: FeedId) -> bool:
        """Return whether somebody claims to be the new identity of a member."""
        await self._peer.folded(MovesView.name)
        return bool(await asyncio.to_thread(claimed_predecessor, self._peer, circle, feed))

    async def _admit(self, circle: Circle, feed: FeedId) -> None:
        """Admit somebody who has asked to join; or name them to the steward, if that is another.

        The steward has to decide by hand about somebody whom a steward has ever removed or declined
        (``refused``), or who claims to be the new identity of a member.
        """
        circles = self._peer.circles
        if circle.steward != self._context.keyring.id:
            # Naming the newcomer makes the steward fetch their feed, which has the request. In a
            # group, the steward already fetches everybody who was sent the key.
            if circle.group is None and feed not in circle.invited:
                await circles.publish({"type": MEMBER, "invited": feed}, circle)
        elif feed not in circle.refused and not await self._claims_to_be_member(circle, feed):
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
        # ``is_earlier``: only an earlier identity of the owner was in the group, so this one may
        # join.
        if group is not None and group.is_left and not group.is_earlier:
            raise ApiError(
                "refused", N_("You have left this circle for good, or were removed from it.")
            )

    async def accept(self, circle: LinkedCircle, inviter: FeedId) -> None:
        """Begin to join the circle of a link that the inviter has just accepted."""
        # The steps may be signed later, in the background. So if this would be the first message
        # after a restore, the owner has to accept the warning about that now.
        require_warning(self._context.store)
        pending = PendingCircle(**asdict(circle), inviter=inviter, accepted_s=time.time())
        # After a restore, background work signs nothing unless the owner has asked for it.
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
        """Return the awaited circle with an id; None if it is not awaited."""
        return next(
            (pending for pending in pending_circles(self._context) if pending.id == circle), None
        )

    async def _enter(self, circle_id: str) -> None:
        """Take the newcomer's steps, as far as they are possible now."""
        await self._peer.circles.folded()
        async with self._context.lock(SETTING):
            pending = self.pending(circle_id)
            while pending is not None and (after := await self._step(pending)) != pending:
                await self._save(circle_id, after)
                pending = after

    async def _step(self, pending: PendingCircle) -> PendingCircle | None:
        """Take one step of the newcomer, and return what is pending then.

        An unchanged value means that something has yet to arrive. None means that nothing is left
        to do: the owner has asked to join, has blocked the inviter or the creator, or has waited
        too long. Whether the steward admits the owner is not awaited here.
        """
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
        # The link is not signed. One that calls a public circle private must not make the owner
        # ask in public.
        if circle.group != pending.group:
            raise ApiError("invalid", N_("The link does not match its circle."), ASK_FOR_NEW)
        await circles.join(circle.id)
        return None

    async def _follow(self, *feeds: FeedId) -> None:
        """Follow in public those who are not followed so yet.

        The inviter waits for these follows, and cannot see a private one.
        """
        context = self._context
        own_id = self._context.keyring.id
        # ``follow_back`` takes the same lock, so that nobody is followed twice.
        async with context.lock("join"):
            await context.folded()
            public_follows = (await asyncio.to_thread(read_network, context.store, own_id)).follows
            follows: list[JsonValue] = [
                {"type": "contact", "contact": feed, "following": True}
                for feed in dict.fromkeys(feeds)
                if feed != own_id
                and not (feed in public_follows and context.relation(feed) == FOLLOWS)
            ]
            if follows:
                await context.publish(follows)

    def _has_key(self, pending: PendingCircle, group: str) -> bool:
        """Return whether the owner is in the group, or has an undeclined invitation to it.

        The invitation must be by the link's inviter, and name the link's creator.
        """
        memberships = self._groups.memberships
        expected = (group, pending.inviter, pending.creator)
        info = self._groups.get(group)
        return (info is not None and not info.is_earlier) or any(
            (offer.group.id, offer.stored.author, offer.creator) == expected
            and not memberships.is_declined(offer)
            for offer in memberships.offers(OFFERS_MAX, [pending.inviter], are_theirs=True)
        )

    async def _save(self, circle_id: str, pending: PendingCircle | None) -> None:
        """Replace the saved state of a pending circle; None deletes it. Raises ApiError."""
        context = self._context
        others = [other for other in pending_circles(context) if other.id != circle_id]
        value = to_json([*others, pending] if pending else others) or None
        with store_errors():
            await asyncio.wrap_future(
                context.store.local.set_setting(SETTING, value, is_durable=True)
            )
        context.hub.notify("invite")
