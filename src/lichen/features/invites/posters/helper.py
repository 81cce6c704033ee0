"""A member's side of a poster: takes requests, and tells newcomers what became of them.

The minutes say who is a helper, and the own feed what was forwarded, so nothing else is saved.
"""

import asyncio
import time
from collections.abc import Awaitable, Callable, Iterator
from contextlib import suppress
from functools import partial
from typing import Literal

import msgspec

from lichen.features.invites.friend_links import REFUSALS, FriendLinks
from lichen.features.invites.posters.keys import keyless, send_keys, stewards_of
from lichen.features.invites.posters.rooms import RoomListings, RoomReturn
from lichen.feed import posters
from lichen.feed.circles import MEMBERS_MAX, Circle
from lichen.feed.message import FeedId, MsgId
from lichen.feed.posters import SignedRequest
from lichen.node.errors import ApiError, store_errors
from lichen.node.invites.guests import Options
from lichen.node.invites.pending_circles import Refusal
from lichen.node.runtime.automatic import automatic
from lichen.node.runtime.feature import Part
from lichen.node.runtime.service import Service
from lichen.node.tasks import wait_at_most
from lichen.people.network import BLOCKS
from lichen.words import N_

HOLD_S = 20.0
"""How long the answer "waiting" is held back, so that an admission can be told at once."""
HELD_MAX = 20
"""Answers that are held at once. A room opens 32 tunnels of strangers to one member."""
RETRY_S = 5.0
"""Between attempts to publish, which can become possible without a new message."""
INVITE_S = 86_400.0
"""How long a newcomer is given the same room invite: a member may have only 50 open ones."""
DECLINED_PER_MESSAGE = 40
"""The signatures that fit into one message to a host."""
OUTDATED = "Update Lichen to use this poster"
"""The refusal of a call without a signature. Earlier versions show it."""

State = Literal["waiting", "admitted"] | Refusal


class HelperReply(msgspec.Struct, frozen=True, omit_defaults=True):
    """The answer to ``invite.use`` for a poster. Only a member learns who the stewards are."""

    state: State
    steward: FeedId | None = None
    former: tuple[FeedId, ...] = ()
    """The earlier stewards, whose feeds have the earlier minutes."""
    invite: str = ""
    is_removed: bool = False
    """The state is ``declined``, and a steward has removed the caller, who may not know that."""


class Helper(Part):
    """Answers for the posters of the circles in which the owner is a helper (``guests.Host``)."""

    def __init__(self, service: Service) -> None:
        super().__init__(service)
        self._service = service
        self._peer = service.peer_for("")
        self._circles: dict[FeedId, Circle] = {}
        """The circle of each poster that this peer answers for."""
        self._held: set[asyncio.Event] = set()
        self._invites: dict[tuple[FeedId, FeedId], tuple[str, float]] = {}
        self._is_closed = False
        self.has_invitations = False
        """The owner has opened an invitation, and so may admit people without any poster."""
        self.rooms = RoomListings(service.context)
        self._return = RoomReturn(service)
        FriendLinks.of(service).guests.helper = self

    async def start(self) -> None:
        """Follow the minutes."""
        self.keep_running("poster-helper", N_("Requests to join"), self._watch)

    async def close(self) -> None:
        """Stop, and send the answers that are held."""
        self._is_closed = True
        self.release()
        await super().close()
        await self.rooms.close()

    async def on_sync(self) -> None:
        """Publish what is due."""
        await self._try_steps()

    async def _watch(self) -> None:
        feeds = self._service.circle_feeds
        while True:
            changed = feeds.next_change()
            is_idle = not (feeds.needs.has_posters or self._circles or self.has_invitations)
            is_done = is_idle or await self._try_steps()
            await wait_at_most(None if is_done else RETRY_S, changed.wait())

    async def _try_steps(self) -> bool:
        with self._context.postponed.attempt("poster-helper"), automatic():
            await self.refresh()
            present = (each.poster for each in self._circles.values() if each.poster)
            has_rooms = await self._return.attempt(present)
            await self.take_steps()
            return has_rooms
        return False

    async def refresh(self) -> None:
        """Read for which posters the owner is a helper, and tell their rooms."""
        async with self._context.lock("helpers"):
            joined = await asyncio.to_thread(self._peer.circles.joined)
            own = [each for each in joined if each.posters and self._peer.id in each.helpers()]
            self._circles = {poster.id: each for each in reversed(own) for poster in each.posters}
            self.rooms.announce(poster for each in own for poster in each.posters)
        self.release()

    def release(self) -> None:
        """Have the held answers checked again."""
        for each in self._held:
            each.set()

    # What is left after an admission or a hand-over

    async def take_steps(self) -> None:
        """Publish what is due. Raises ApiError."""
        async with self._context.lock("helper steps"):
            await self._peer.circles.folded()
            for step in await asyncio.to_thread(list, self._steps()):
                await step()

    async def is_needed(self) -> bool:
        """Return whether this peer takes the requests of an open poster, or has a step to take."""
        joined = await asyncio.to_thread(self._peer.circles.joined)
        own = (each for each in joined if self._peer.id in posters.takers(each))
        ends_ms = (each.poster.until_ms for each in own if each.poster)
        is_open = max(ends_ms, default=0) > time.time() * 1000
        return is_open or await asyncio.to_thread(any, self._steps())

    def _steps(self) -> Iterator[Callable[[], Awaitable[object]]]:
        """Send keys to admitted people, declines to hosts, and open requests to a new steward."""
        for circle in self._peer.circles.joined():
            if circle.steward != self._peer.id:
                for request in self._due_to_heir(circle):
                    yield partial(self.take, circle.id, request)
                continue
            if keyless(self._service, circle):
                yield partial(send_keys, self._service, circle)
            for host, some in self._due_to_hosts(circle):
                content = posters.encode_declined(some, circle)
                yield partial(self._peer.private.publish, content, [host])

    def _due_to_hosts(self, circle: Circle) -> Iterator[tuple[FeedId, list[SignedRequest]]]:
        """Yield the declined requests that their hosts have not been told of."""
        circles = self._peer.circles
        own = self._peer.id
        if not circle.host_offers or not circles.has_feed(own):
            return
        told = posters.declined_signatures(circle, circles.forwarded(circle))
        untold = [e for e in self._open(circle).values() if e.request.signature not in told]
        declined = circles.declined(each.request for each in untold)
        for host in circle.host_offers.keys() - {own}:
            taken = (each.request for each in untold if each.statement.author == host)
            due = [each for each in taken if each.feed in declined]
            for start in range(0, len(due), DECLINED_PER_MESSAGE):
                yield host, due[start : start + DECLINED_PER_MESSAGE]

    def _due_to_heir(self, circle: Circle) -> list[SignedRequest]:
        """Return the open requests that this peer or a former member gave an earlier steward.

        Those of earlier posters are left out, as they may be a flood. Their senders repeat them.
        So does a host, whose request must not lose its label.
        """
        if circle.poster is None or self.has_moved(circle):
            return []
        others = {*circle.remaining()} - {self._peer.id}
        due = [
            each.request
            for each in self._open(circle).values()
            if each.request.poster == circle.poster.id
            and each.host is None
            and each.statement.author not in others
            and circle.steward not in each.statement.readers
        ]
        declined = self._peer.circles.declined(due)
        return [each for each in due if each.feed not in declined]

    # Guests

    def expects(self, key: FeedId) -> bool:
        """Return whether a key is a poster's. A steward cannot declare a known peer to be one."""
        if key not in self._circles or key in self._service.rooms.joined:
            return False
        return self._context.relation(key) is None and not self._peer.log.received(key)

    async def use(self, key: FeedId, feed: FeedId, options: Options) -> bytes:
        """Take a request, and return its state. A newcomer repeats the call until admission."""
        if "signature" not in options:
            raise ApiError("refused", OUTDATED)
        circle = self._circles.get(key)
        request = posters.parse_request(key, options)
        if circle is None or request is None:
            raise ApiError("refused", REFUSALS["refused"])
        if self._context.relation(feed) == BLOCKS and circle.steward != self._peer.id:
            raise _failure()  # it is for the steward to decide, through another helper
        try:
            with store_errors(), automatic():
                return msgspec.json.encode(await self.reply(circle, request, options.get("wants")))
        except ApiError as error:  # its text is only for the owner
            raise _failure() from error

    async def reply(
        self, circle: Circle, request: SignedRequest, wants: object, *, is_at_site: bool = False
    ) -> HelperReply:
        """Answer a call. ``wants``: ``news`` waits for a decision, ``invite`` forwards nothing."""
        circle = await self._catch_up(circle, request.feed)
        if wants == "invite":
            state = await asyncio.to_thread(self._verdict, circle, request) or "waiting"
        else:
            state = await self.take(circle.id, request, is_at_site=is_at_site)
        if state == "full" and not (
            is_at_site or await asyncio.to_thread(self._are_all_full, circle)
        ):
            raise _failure()  # the newcomer keeps trying, since another helper may take it
        return await self._finish_reply(circle, request, state, wants)

    async def report(self, circle: Circle, request: SignedRequest, *, waits: bool) -> HelperReply:
        """Answer for a request that the steward has already. ``waits``: for a decision."""
        circle = await self._catch_up(circle, request.feed)
        state = await asyncio.to_thread(self._verdict, circle, request) or "waiting"
        return await self._finish_reply(circle, request, state, "news" if waits else "")

    async def _finish_reply(
        self, circle: Circle, request: SignedRequest, state: State, wants: object
    ) -> HelperReply:
        if state == "waiting" and wants == "news" and len(self._held) < HELD_MAX:
            state = await self._hold(circle.id, request)
        if state == "declined":
            is_removed = await asyncio.to_thread(self.was_removed, circle.id, request.feed)
            return HelperReply(state, is_removed=is_removed)
        if state != "admitted":
            return HelperReply(state)
        circle = await self._catch_up(circle, request.feed)
        steward, *former = await asyncio.to_thread(stewards_of, self._service, circle)
        invite = await self._invite(circle, request) if wants == "invite" else ""
        return HelperReply(state, steward, tuple(former), invite)

    async def _catch_up(self, circle: Circle, caller: FeedId) -> Circle:
        """Return the present minutes, and tell the core now if they have just admitted the caller.

        Its own check may be seconds away, and a new member would be told to wait until then.
        """
        feeds = self._service.circle_feeds
        # The caller can have read an admission before this peer's own views have it.
        await self._peer.circles.folded()
        present = await asyncio.to_thread(self._peer.circles.get, circle.id)
        circle = present or circle
        if caller not in feeds.needs.fellows and caller in circle.remaining():
            await feeds.settle()
        return circle

    async def is_new(self, circle: Circle, request: SignedRequest) -> bool:
        """Return whether taking a request could make this peer sign a message."""
        return await asyncio.to_thread(self._state, circle, request) is None

    async def take(
        self,
        key: MsgId,
        request: SignedRequest,
        *,
        is_hosted: bool = False,
        is_at_site: bool = False,
    ) -> State:
        """Forward a request, unless it is refused, decided or already with the steward.

        ``is_hosted``: this computer keeps the key. ``is_at_site``: another one asks at its site.
        """
        circles = self._peer.circles
        async with self._context.lock("helper"):
            await circles.folded()
            is_indexed = await asyncio.to_thread(circles.has_feed, self._peer.id)
            circle = await asyncio.to_thread(circles.get, key)
            if circle is None or not is_indexed:
                raise _failure()
            if is_hosted and (end := await asyncio.to_thread(self._hosted_end, circle, request)):
                return end
            if is_at_site and (end := await asyncio.to_thread(self._site_end, circle, request)):
                return end
            if self._peer.id not in circle.members:
                raise _failure()
            if state := await asyncio.to_thread(self._state, circle, request):
                return state
            content = posters.encode_forwarded(request, circle)
            if is_hosted:
                content["hosted"] = True
            await self._peer.private.publish(content, [circle.steward])
        return "waiting"

    def _hosted_end(self, circle: Circle, request: SignedRequest) -> Refusal | None:
        """Return why a host does not forward a request, beyond the reasons of any helper."""
        if self._peer.id not in circle.remaining():
            return "revoked"
        if request.feed in circle.members:
            return None
        sent = self._peer.circles.forwarded(circle)
        if request.signature in posters.declined_signatures(circle, sent):
            return "declined"
        if all(each.content.get("signature") != request.signature for each in sent):
            return None if self._peer.id in circle.poster_hosts() else "revoked"
        # The host repeats a request by itself, which must not ask again for a former member.
        is_former = request.feed in circle.ever_members and request.feed not in self._open(circle)
        return "declined" if is_former else None

    def _site_end(self, circle: Circle, request: SignedRequest) -> Refusal | None:
        """Return why a site does not forward a computer's request, beyond those reasons."""
        own = self._peer.id
        if own not in circle.remaining():
            return "revoked"
        waiting = self._open(circle)
        known = waiting.get(request.feed)
        if self._verdict(circle, request) or request.feed in circle.members:
            return None
        if known is not None and known.request == request:
            return None
        if own not in circle.poster_hosts():
            return "revoked"
        sent = self._peer.circles.forwarded(circle)
        is_full = posters.count_unadmitted(circle, sent, own) >= posters.SITE_REQUESTS_MAX
        return "full" if is_full else None

    def _state(self, circle: Circle, request: SignedRequest) -> State | None:
        """Return the state of a request; None if it has to be forwarded."""
        if verdict := self._verdict(circle, request):
            return verdict
        if request.feed in circle.members:
            return "waiting"  # until the core knows it
        known = self._open(circle).get(request.feed)
        if known is not None and known.request == request:
            if circle.steward in known.statement.readers:
                return "waiting"
        elif circle.poster is None or circle.poster.id != request.poster:
            return "revoked"
        elif circle.poster.until_ms <= time.time() * 1000:
            return "expired"
        return "full" if self._is_full(circle, request.poster) else None

    def _is_full(self, circle: Circle, poster: FeedId) -> bool:
        counts = posters.count_forwarded(circle, self._peer.circles.forwarded(circle), poster)
        return counts[self._peer.id] >= posters.REQUESTS_MAX or len(circle.members) >= MEMBERS_MAX

    def _are_all_full(self, circle: Circle) -> bool:
        return posters.is_full(circle, self._peer.circles.forwarded(circle))

    def _verdict(self, circle: Circle, request: SignedRequest) -> State | None:
        """Return ``admitted``, ``declined`` or ``moved``; None while a request is open."""
        circles = self._peer.circles
        feed = request.feed
        if circles.is_barred(circle, feed):
            return "declined"
        if feed in circle.members:
            # The newcomer dials at once, and only a fellow is let through a room.
            is_welcome = feed in self._service.circle_feeds.needs.fellows
            return "admitted" if is_welcome else None
        if self.has_moved(circle):
            return "moved"
        return (
            "declined"
            if circles.declined([request]) or self._is_reported(circle, request)
            else None
        )

    def _is_reported(self, circle: Circle, request: SignedRequest) -> bool:
        """Return whether the steward has told this host that a request is declined."""
        if self._peer.id not in circle.host_offers:
            return False
        sent = self._peer.circles.forwarded(circle)
        return request.signature in posters.declined_signatures(circle, sent)

    def was_removed(self, circle_id: MsgId, feed: FeedId) -> bool:
        """Return whether a steward has removed a key, or put another one in its place. Blocks."""
        circle = self._peer.circles.get(circle_id)
        if circle is None:
            return False
        member = self._peer.circles.community(circle).member(feed)
        return member.key != feed or member.standing == "removed"

    def has_moved(self, circle: Circle) -> bool:
        """Return whether a deputy has continued a circle, whose poster then takes no requests."""
        return self._peer.circles.is_continued(circle)

    def _open(self, circle: Circle) -> dict[FeedId, posters.Forwarded]:
        forwarded = self._peer.circles.forwarded(circle)
        return posters.open_requests(circle, forwarded, time.time() * 1000)

    async def _hold(self, key: MsgId, request: SignedRequest) -> State:
        self._held.add(changed := asyncio.Event())
        try:
            with suppress(TimeoutError):
                async with asyncio.timeout(HOLD_S):
                    while not self._is_closed:
                        changed.clear()
                        circle = await asyncio.to_thread(self._peer.circles.get, key)
                        if circle is None:
                            break
                        if verdict := await asyncio.to_thread(self._verdict, circle, request):
                            return verdict
                        await changed.wait()
        finally:
            self._held.discard(changed)
        return "waiting"

    async def _invite(self, circle: Circle, request: SignedRequest) -> str:
        """Return an invite to the room of a poster; empty if the room gives this peer none."""
        rooms = self._service.rooms
        named = next((each.room for each in circle.posters if each.id == request.poster), None)
        if named is None or (room := rooms.joined.get(named)) is None:
            return ""
        async with self._context.lock("helper invites"):
            invite, made_s = self._invites.get((room.id, request.feed), ("", 0.0))
            if not invite or time.time() > made_s + INVITE_S:
                invite = await rooms.new_invite(room)
                self._invites[room.id, request.feed] = invite, time.time()
        return invite


def _failure() -> ApiError:
    return ApiError("failed", REFUSALS["failed"])
