"""A helper's side of a poster: takes requests to join, and tells newcomers what became of them.

A poster is a reusable link for asking to join a circle. The circle's steward admits people, and
records that in the minutes. The steward's computer is often off, so up to two more members are
helpers, and forward each request to the steward in a private message. The steward is a helper too,
and sends that message to themselves. The minutes say who is a helper, and the own feed what was
forwarded, so nothing else is saved.

Newcomers repeat their call until it is decided (``applications.py``). It arrives at:

    use      from a computer that dials through a room (a relay server), with the poster's key
    reply    from a computer that asks at the website of a host (``is_at_site``)
    take     from a host, for a phone user whose key and peer it will keep (``is_hosted``)
    report   from a computer that has used the steward's open invitation on a Wi-Fi

In the background, ``take_steps`` publishes what an admission, a decline or a hand-over to a new
steward (the heir) has left to do. The "core" is the part of the peer that decides on connections.
It learns of new members, its ``fellows``, some time after the minutes name them.

``circle.members`` are those whom the minutes list, and ``circle.remaining()`` those of them who
have neither left nor been removed for good. Work within ``automatic`` was not asked for by the
owner, so after a restore it may not publish until they have acted.
"""

import asyncio
import time
from collections.abc import Awaitable, Callable, Iterator
from contextlib import suppress
from functools import partial
from typing import Literal

import msgspec

from lichen.appkit.indexing import has_own_minutes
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
"""How long the answer "waiting" is held back, so that a decision can be told at once.

A guest's connection is closed after 30 seconds.
"""
HELD_MAX = 20
"""The most answers held at once.

It leaves free some of the 32 tunnels that a room gives strangers.
"""
RETRY_S = 5.0
"""The pause between attempts to publish, which can become possible without a new message."""
INVITE_S = 86_400.0
"""How long a newcomer is given the same room invite: a member may have only 50 open ones."""
DECLINED_PER_MESSAGE = 40
"""How many signatures of declined requests fit into one message to a host."""
OUTDATED = "Update Lichen to use this poster"
"""The refusal of a call without a signature, which a Lichen without posters makes and shows."""

State = Literal["waiting", "admitted"] | Refusal
"""What has become of a request.

The refusals are "declined", "expired", "revoked", "full" and "moved". The last means that the
deputy, a member whom the steward has named as their stand-in, has started a new circle in place of
this one. A hand-over differs: the circle and its poster stay.
"""


class HelperReply(msgspec.Struct, frozen=True, omit_defaults=True):
    """The answer to ``invite.use`` for a poster. Only "admitted" names the stewards."""

    state: State
    steward: FeedId | None = None
    former: tuple[FeedId, ...] = ()
    """The earlier stewards, whose feeds have the earlier minutes."""
    invite: str = ""
    """An invite to the poster's room, if an admitted caller wants one and the room gives it."""
    is_removed: bool = False
    """The state is ``declined``, and a steward has removed the caller, who may not know that."""


class Helper(Part):
    """Answers for the posters of the circles in which the owner is a helper (a ``guests.Host``)."""

    def __init__(self, service: Service) -> None:
        super().__init__(service)
        self._service = service
        self._peer = service.peer_for("")
        self._circles: dict[FeedId, Circle] = {}
        """The circle of each poster that this peer answers for, by the poster's key.

        Replaced and revoked posters are included, since their earlier requests still count.
        """
        self._held: set[asyncio.Event] = set()
        """One event for each held answer. Setting it has the request checked again."""
        self._invites: dict[tuple[FeedId, FeedId], tuple[str, float]] = {}
        """For a room and a newcomer: the invite that they were given, and when it was made."""
        self._is_closed = False
        self.has_invitations = False
        """The owner has opened an invitation, and so may admit people without any poster."""
        self.rooms = RoomListings(service.context)
        self._room_return = RoomReturn(service)
        FriendLinks.of(service).guests.helper = self

    async def start(self) -> None:
        """Start the loop that refreshes, and publishes what is due, whenever a circle changes."""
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
            # A peer that has never had to do with posters or invitations need not read its circles.
            is_idle = not (feeds.needs.has_posters or self._circles or self.has_invitations)
            is_done = is_idle or await self._try_steps()
            await wait_at_most(None if is_done else RETRY_S, changed.wait())

    async def _try_steps(self) -> bool:
        """Refresh, rejoin rooms and publish what is due. Return False if a retry is needed."""
        with self._context.postponed.attempt("poster-helper"), automatic():
            await self.refresh()
            present_posters = (circle.poster for circle in self._circles.values() if circle.poster)
            has_rooms = await self._room_return.attempt(present_posters)
            await self.take_steps()
            return has_rooms
        return False  # ``attempt`` has logged and suppressed an error

    async def refresh(self) -> None:
        """Read for which posters the owner is a helper, and tell their rooms."""
        async with self._context.lock("helpers"):
            joined = await asyncio.to_thread(self._peer.circles.joined)
            helped = [
                circle for circle in joined if circle.posters and self._peer.id in circle.helpers()
            ]
            self._circles = {
                poster.id: circle for circle in reversed(helped) for poster in circle.posters
            }
            self.rooms.announce(poster for circle in helped for poster in circle.posters)
        self.release()

    def release(self) -> None:
        """Wake the calls that wait in ``_hold``, so that each checks for a decision again."""
        for changed in self._held:
            changed.set()

    # What is left to publish after an admission, a decline or a hand-over

    async def take_steps(self) -> None:
        """Publish what is due. Raises ApiError."""
        async with self._context.lock("helper steps"):
            await self._peer.circles.folded()
            for step in await asyncio.to_thread(list, self._steps()):
                await step()

    async def is_needed(self) -> bool:
        """Return whether an open poster leads to this peer, or a step is due.

        After a restore, the owner is then told that this work waits for them.
        """
        joined = await asyncio.to_thread(self._peer.circles.joined)
        served = (circle for circle in joined if self._peer.id in posters.takers(circle))
        ends_ms = (circle.poster.until_ms for circle in served if circle.poster)
        is_open = max(ends_ms, default=0) > time.time() * 1000
        return is_open or await asyncio.to_thread(any, self._steps())

    def _steps(self) -> Iterator[Callable[[], Awaitable[object]]]:
        """Yield the work that is due, as functions to await. It reads the store, and blocks.

        A steward sends keys to admitted people, and declines to hosts. Any other member sends open
        requests to a new steward.
        """
        for circle in self._peer.circles.joined():
            if circle.steward != self._peer.id:
                for request in self._due_to_heir(circle):
                    yield partial(self.take, circle.id, request)
                continue
            if keyless(self._service, circle):
                yield partial(send_keys, self._service, circle)
            for host, requests in self._due_to_hosts(circle):
                content = posters.encode_declined(requests, circle)
                yield partial(self._peer.private.publish, content, [host])

    def _due_to_hosts(self, circle: Circle) -> Iterator[tuple[FeedId, list[SignedRequest]]]:
        """Yield each host with the declined requests that it has not been told of, in batches.

        This runs on the steward's peer. A decline is saved only there, and a host's newcomers
        cannot ask that peer. So the host gets a private message on the requests that it has
        forwarded.
        """
        circles = self._peer.circles
        own_id = self._peer.id
        # Until the own feed is indexed, a message that has told a host already could be missed.
        if not circle.host_offers or not circles.has_feed(own_id):
            return
        reported = posters.declined_signatures(circle, circles.forwarded(circle))
        unreported = [
            forwarded
            for forwarded in self._open_requests(circle).values()
            if forwarded.request.signature not in reported
        ]
        declined = circles.declined(forwarded.request for forwarded in unreported)
        # A steward who is a host too needs no message: ``_verdict`` reads their own declines
        # directly, from ``circles.declined``.
        for host in circle.host_offers.keys() - {own_id}:
            taken = (
                forwarded.request for forwarded in unreported if forwarded.statement.author == host
            )
            due = [request for request in taken if request.feed in declined]
            for start in range(0, len(due), DECLINED_PER_MESSAGE):
                yield host, due[start : start + DECLINED_PER_MESSAGE]

    def _due_to_heir(self, circle: Circle) -> list[SignedRequest]:
        """Return the open requests that this peer or a former member gave an earlier steward.

        A helper who is still a member sends their own. Requests with earlier posters are left out,
        as they may be a flood; their senders repeat them. Hosted requests are left out too: their
        host repeats them, and only its message can say that it keeps the key.
        """
        if circle.poster is None or self.has_moved(circle):
            return []
        other_members = {*circle.remaining()} - {self._peer.id}
        due = [
            forwarded.request
            for forwarded in self._open_requests(circle).values()
            if forwarded.request.poster == circle.poster.id
            and forwarded.host is None
            and forwarded.statement.author not in other_members
            and circle.steward not in forwarded.statement.readers
        ]
        declined = self._peer.circles.declined(due)
        return [request for request in due if request.feed not in declined]

    # Answering newcomers

    def expects(self, key: FeedId) -> bool:
        """Return whether a caller's key is that of a poster, so that it is treated as a guest.

        A guest can only call ``invite.use``, and exchanges no messages. A steward can write any id
        into the minutes as a poster's, and could thus cut this peer off from somebody. So the id of
        a joined room, of somebody whom the owner follows or blocks, or of a stored feed never
        counts.
        """
        if key not in self._circles or key in self._service.rooms.joined:
            return False
        return self._context.relation(key) is None and not self._peer.log.received(key)

    async def use(self, key: FeedId, feed: FeedId, options: Options) -> bytes:
        """Take the request of ``feed``, and return a ``HelperReply`` as JSON. Raises ApiError.

        ``key`` is the poster's key, with which the newcomer has dialled.
        """
        if "signature" not in options:
            raise ApiError("refused", OUTDATED)
        circle = self._circles.get(key)
        request = posters.parse_request(key, options)
        if circle is None or request is None:
            raise ApiError("refused", REFUSALS["refused"])
        # A helper's own block must not decline a request. The call fails, so that the request can
        # reach the steward through another helper.
        if self._context.relation(feed) == BLOCKS and circle.steward != self._peer.id:
            raise _try_later_error()
        try:
            with store_errors(), automatic():
                return msgspec.json.encode(await self.reply(circle, request, options.get("wants")))
        except ApiError as error:  # its text is only for the owner
            raise _try_later_error() from error

    async def reply(
        self, circle: Circle, request: SignedRequest, wants: object, *, is_at_site: bool = False
    ) -> HelperReply:
        """Forward a request if it is new, and return the reply. Raises ApiError.

        With ``wants`` "news", the answer "waiting" is held back until a decision or ``HOLD_S``.
        With "invite", nothing is forwarded, and an admitted caller gets an invite to the room.
        """
        circle = await self._catch_up(circle, request.feed)
        if wants == "invite":
            state = await asyncio.to_thread(self._verdict, circle, request) or "waiting"
        else:
            state = await self.take(circle.id, request, is_at_site=is_at_site)
        # "full" would end the newcomer's attempts, although another helper may take the request.
        # A caller at a site asks nobody else.
        if state == "full" and not (
            is_at_site or await asyncio.to_thread(self._are_all_full, circle)
        ):
            raise _try_later_error()
        return await self._finish_reply(circle, request, state, wants)

    async def report(self, circle: Circle, request: SignedRequest, *, waits: bool) -> HelperReply:
        """Return the reply to a request that the steward has already, without forwarding it.

        With ``waits``, the answer "waiting" is held back until a decision or ``HOLD_S``.
        """
        circle = await self._catch_up(circle, request.feed)
        state = await asyncio.to_thread(self._verdict, circle, request) or "waiting"
        return await self._finish_reply(circle, request, state, "news" if waits else "")

    async def _finish_reply(
        self, circle: Circle, request: SignedRequest, state: State, wants: object
    ) -> HelperReply:
        """Hold "waiting" back if that is wanted and possible, and add the state's details."""
        if state == "waiting" and wants == "news" and len(self._held) < HELD_MAX:
            state = await self._hold(circle.id, request)
        if state == "declined":
            is_removed = await asyncio.to_thread(self.was_removed, circle.id, request.feed)
            return HelperReply(state, is_removed=is_removed)
        if state != "admitted":
            return HelperReply(state)
        circle = await self._catch_up(circle, request.feed)  # it may have changed during the hold
        steward, *former = await asyncio.to_thread(stewards_of, self._service, circle)
        invite = await self._room_invite(circle, request) if wants == "invite" else ""
        return HelperReply(state, steward, tuple(former), invite)

    async def _catch_up(self, circle: Circle, caller: FeedId) -> Circle:
        """Return a circle with its present minutes, and tell the core if they admit the caller.

        The core's own check may be seconds away, and a new member would be told to wait until then.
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
        """Return whether taking a request could make this peer sign a message.

        A host's site counts only such requests towards a caller's rate limit.
        """
        return await asyncio.to_thread(self._state, circle, request) is None

    async def take(
        self,
        circle_id: MsgId,
        request: SignedRequest,
        *,
        is_hosted: bool = False,
        is_at_site: bool = False,
    ) -> State:
        """Forward a request unless it is refused, decided or already with the steward.

        Return its state. Raises ApiError. ``is_hosted``: this computer keeps the newcomer's key.
        ``is_at_site``: the newcomer's own computer asks at this host's website.
        """
        circles = self._peer.circles
        # With the lock, two calls with the same request cannot both forward it.
        async with self._context.lock("helper"):
            is_indexed = await has_own_minutes(self._peer)
            circle = await asyncio.to_thread(circles.get, circle_id)
            # Only the indexed own feed shows whether the request was forwarded before.
            if circle is None or not is_indexed:
                raise _try_later_error()
            if is_hosted:
                refusal = await asyncio.to_thread(self._hosted_refusal, circle, request)
                if refusal:
                    return refusal
            if is_at_site:
                refusal = await asyncio.to_thread(self._site_refusal, circle, request)
                if refusal:
                    return refusal
            # A helper who was removed forwards nothing. The newcomer may reach another one.
            if self._peer.id not in circle.members:
                raise _try_later_error()
            if state := await asyncio.to_thread(self._state, circle, request):
                return state
            content = posters.encode_forwarded(request, circle)
            if is_hosted:
                content["hosted"] = True
            await self._peer.private.publish(content, [circle.steward])
        return "waiting"

    def _hosted_refusal(self, circle: Circle, request: SignedRequest) -> Refusal | None:
        """Return why this host does not forward a hosted request; None to let ``_state`` decide."""
        if self._peer.id not in circle.remaining():
            return "revoked"
        if request.feed in circle.members:
            return None
        sent = self._peer.circles.forwarded(circle)
        if request.signature in posters.declined_signatures(circle, sent):
            return "declined"
        # A new request needs this host's agreement to the poster. A forwarded request stays valid
        # when that agreement ends.
        if all(statement.content.get("signature") != request.signature for statement in sent):
            return None if self._peer.id in circle.poster_hosts() else "revoked"
        # A host repeats a saved request without being asked. If that was granted, and the person is
        # no member any more, forwarding it again would make a new request in their name.
        if request.feed in circle.ever_members and request.feed not in self._open_requests(circle):
            return "declined"
        return None

    def _site_refusal(self, circle: Circle, request: SignedRequest) -> Refusal | None:
        """Return why this host does not forward a request at its site; None lets ``_state`` decide.

        Computers that were not admitted get only 40 of a host's 100 requests for a poster, so that
        a flood of them leaves room for phones.
        """
        own_id = self._peer.id
        if own_id not in circle.remaining():
            return "revoked"
        waiting = self._open_requests(circle)
        known = waiting.get(request.feed)
        # The checks further down are for new requests only.
        if self._verdict(circle, request) or request.feed in circle.members:
            return None
        if known is not None and known.request == request:
            return None
        if own_id not in circle.poster_hosts():
            return "revoked"
        sent = self._peer.circles.forwarded(circle)
        is_full = posters.count_unadmitted(circle, sent, own_id) >= posters.SITE_REQUESTS_MAX
        return "full" if is_full else None

    def _state(self, circle: Circle, request: SignedRequest) -> State | None:
        """Return the state of a request; None if it has to be forwarded."""
        if verdict := self._verdict(circle, request):
            return verdict
        if request.feed in circle.members:
            return "waiting"  # admitted, but the core does not know it yet; see ``_verdict``
        known = self._open_requests(circle).get(request.feed)
        # A known request stays valid when its poster is revoked or expires. If only an earlier
        # steward can read it, it is forwarded again.
        if known is not None and known.request == request:
            if circle.steward in known.statement.readers:
                return "waiting"
        elif circle.poster is None or circle.poster.id != request.poster:
            return "revoked"
        elif circle.poster.until_ms <= time.time() * 1000:
            return "expired"
        return "full" if self._is_full(circle, request.poster) else None

    def _is_full(self, circle: Circle, poster: FeedId) -> bool:
        """Return whether this helper has forwarded its 100 for a poster, or the circle is full."""
        counts = posters.count_forwarded(circle, self._peer.circles.forwarded(circle), poster)
        return counts[self._peer.id] >= posters.REQUESTS_MAX or len(circle.members) >= MEMBERS_MAX

    def _are_all_full(self, circle: Circle) -> bool:
        return posters.is_full(circle, self._peer.circles.forwarded(circle))

    def _verdict(self, circle: Circle, request: SignedRequest) -> State | None:
        """Return "admitted", "declined" or "moved"; None while a request is open."""
        circles = self._peer.circles
        feed = request.feed
        if circles.is_barred(circle, feed):  # blocked, or can never be given the circle's key
            return "declined"
        if feed in circle.members:
            # The newcomer dials as soon as they hear "admitted". Until the core knows them as a
            # fellow, it would take them for a stranger, and not let them in through a room.
            is_welcome = feed in self._service.circle_feeds.needs.fellows
            return "admitted" if is_welcome else None
        if self.has_moved(circle):
            return "moved"
        # ``circles.declined`` knows only the owner's own declines. So a helper who is neither
        # steward nor host does not learn of a decline, and goes on saying "waiting".
        if circles.declined([request]) or self._is_reported_declined(circle, request):
            return "declined"
        return None

    def _is_reported_declined(self, circle: Circle, request: SignedRequest) -> bool:
        """Return whether the steward has told this host that a request is declined."""
        if self._peer.id not in circle.host_offers:
            return False
        sent = self._peer.circles.forwarded(circle)
        return request.signature in posters.declined_signatures(circle, sent)

    def was_removed(self, circle_id: MsgId, feed: FeedId) -> bool:
        """Return whether a steward has removed a member's key, or put a new one in its place.

        It blocks, so call it in a thread.
        """
        circle = self._peer.circles.get(circle_id)
        if circle is None:
            return False
        member = self._peer.circles.community(circle).member(feed)
        return member.key != feed or member.standing == "removed"

    def has_moved(self, circle: Circle) -> bool:
        """Return whether a deputy has continued a circle, whose poster then takes no requests."""
        return self._peer.circles.is_continued(circle)

    def _open_requests(self, circle: Circle) -> dict[FeedId, posters.Forwarded]:
        """Return each person's latest request that is neither granted nor withdrawn.

        Declined requests are included, since the minutes do not record a decline.
        """
        forwarded = self._peer.circles.forwarded(circle)
        return posters.open_requests(circle, forwarded, time.time() * 1000)

    async def _hold(self, circle_id: MsgId, request: SignedRequest) -> State:
        """Return the verdict once there is one, or "waiting" after ``HOLD_S`` or ``close``."""
        self._held.add(changed := asyncio.Event())
        try:
            with suppress(TimeoutError):
                async with asyncio.timeout(HOLD_S):
                    while not self._is_closed:
                        changed.clear()
                        circle = await asyncio.to_thread(self._peer.circles.get, circle_id)
                        if circle is None:
                            break
                        if verdict := await asyncio.to_thread(self._verdict, circle, request):
                            return verdict
                        await changed.wait()
        finally:
            self._held.discard(changed)
        return "waiting"

    async def _room_invite(self, circle: Circle, request: SignedRequest) -> str:
        """Return an invite to the room of a poster; empty if the room gives this peer none.

        It makes the newcomer a member of the room. As a guest they could not be reached there.
        """
        rooms = self._service.rooms
        room_id = next(
            (poster.room for poster in circle.posters if poster.id == request.poster), None
        )
        if room_id is None or (room := rooms.joined.get(room_id)) is None:
            return ""
        async with self._context.lock("helper invites"):
            invite, made_s = self._invites.get((room.id, request.feed), ("", 0.0))
            if not invite or time.time() > made_s + INVITE_S:
                invite = await rooms.new_invite(room)
                self._invites[room.id, request.feed] = invite, time.time()
        return invite


def _try_later_error() -> ApiError:
    """Return the error that tells a caller nothing, so that they ask again later."""
    return ApiError("failed", REFUSALS["failed"])
