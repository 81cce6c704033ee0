"""The newcomer's side of a poster: asks to join a circle, waits for the answer, and joins.

A poster is a reusable link for asking to join a circle. The circle's steward admits people, and
records that in the minutes. Helpers (``doors`` in saved data) are the members whose peers take
requests and forward them to the steward. They are reached through a room, a relay server.

    newcomer   gives a signed request to every helper that is online, and repeats that
    helper     says "admitted" once the minutes do, names the stewards, and gives a room invite
    newcomer   fetches their feeds from the helper, accepts the key, and publishes ``circle-member``

With the poster of a host, that host is the only helper, and is asked and dialled at its website.
With an open invitation (``is_nearby``) it is the steward, at an address on the local network.
``Application.room`` then holds that address in place of a room's.

An application is the saved request with its progress. Its ``circle.awaits`` is "door" until a
helper has the request, "steward" until admission, and then "circle". ``join.ask`` and
``nearby/newcomer.py`` create one, and call ``Applications.begin``. It then has two tasks: one asks
the helpers in rounds, and the other joins when the circle's messages arrive.

Nothing is published or fetched before admission, and nobody is followed. Every step can be
repeated. No task runs without an application.

A room's *guest* can only call others there, while a *member* can also be reached. So an application
can outlast joining (``has_joined``), to get the owner an invite to the room from a helper.
``GRACE_MS`` is 30 days, and ``AWAITED_S_MAX`` 90.
"""

import asyncio
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from functools import partial
from math import inf

import msgspec
from msgspec.structs import replace

from lichen.features.invites import site_calls
from lichen.features.invites.circle_links import AWAITED_S_MAX
from lichen.features.invites.guest_call import redeem
from lichen.features.invites.nearby.addresses import steward_addresses
from lichen.features.invites.posters.admissions import enter, has_entered
from lichen.features.invites.posters.helper import RETRY_S, HelperReply
from lichen.features.invites.posters.keys import STEWARDS_MAX
from lichen.feed.invites import PeerAddress
from lichen.feed.message import FeedId, MsgId
from lichen.feed.posters import GRACE_MS
from lichen.feed.refs import is_feed_id
from lichen.feed.rooms import tunnel_address
from lichen.feed.short_links import SiteLink
from lichen.gossip import events
from lichen.node.errors import ApiError, store_errors
from lichen.node.first_message import require_warning
from lichen.node.invites import websites
from lichen.node.invites.pending_circles import (
    APPLICATIONS,
    STATES,
    Application,
    PendingCircle,
    Refusal,
    applications,
    state_text,
    with_removal,
)
from lichen.node.runtime.automatic import automatic
from lichen.node.runtime.feature import Part
from lichen.node.runtime.limits import HELPERS_ASKED_MAX
from lichen.node.runtime.service import Service
from lichen.node.tasks import wait_at_most
from lichen.node.values import to_json
from lichen.people.network import BLOCKS
from lichen.words import N_

PAUSE_S_MIN = 0.5
"""The time between the starts of two rounds. It doubles while nothing changes."""
PAUSE_S_MAX = 15.0
"""The longest such time. A helper may hold its answer for longer."""
DECLINED_PAUSE_S_MAX = 600.0
"""The longest such time after "declined" or "moved", which rarely change again."""
STRAGGLERS_S = 2.0
"""How long other helpers are waited for, once one has taken or decided a request."""
WITHDRAWAL_S_MAX = 3.0
"""How long the owner waits while the steward of an open invitation is told of a withdrawal."""
REFUSALS: tuple[Refusal, ...] = ("declined", "moved", "revoked", "expired", "full")
"""If helpers give different refusals, the first in this order counts.

"moved" means that the deputy, the steward's stand-in, has started a new circle in place of this
one. "revoked" also covers a replaced poster. "full": the helpers take no more requests, or the
circle no more members.
"""
Replies = Mapping[FeedId, HelperReply]
"""The replies of one round, by helper. A helper that gave none is missing."""


def after_replies(application: Application, replies: Replies, now_ms: float) -> Application:
    """Return an application as it stands after the replies of one round.

    Helpers can disagree, since some may lack the steward's latest messages, or be full. So
    "admitted" counts before "declined", that before "waiting", and that before the other refusals.
    """
    circle = application.circle
    states = {reply.state for reply in replies.values()}
    refusal = next((state for state in REFUSALS if state in states), None)
    if "admitted" in states:
        circle = replace(circle, awaits="circle", refusal=None)
        return replace(application, circle=circle, stewards=_stewards(application, replies))
    # A decline stays until an admission: a helper that does not know of it still says "waiting".
    if "declined" in (refusal, circle.refusal):
        circle = replace(circle, awaits="steward", refusal="declined")
    elif "waiting" in states:
        circle = replace(circle, awaits="steward", refusal=None)
    elif circle.is_nearby:  # the steward is the only helper, so their refusal is final
        expiry: Refusal | None = "expired" if now_ms > application.until_ms else None
        circle = replace(circle, refusal=refusal or circle.refusal or expiry)
    elif "moved" in (refusal, circle.refusal):
        circle = replace(circle, refusal="moved")
    elif circle.awaits == "door":  # no helper has the request, so it ends with the poster
        is_late = now_ms > application.until_ms
        circle = replace(circle, refusal=refusal or ("expired" if is_late else None))
    elif now_ms > application.until_ms + GRACE_MS:
        # A helper took the request in time, and the steward can answer it until ``GRACE_MS`` after
        # the poster's expiry. Before then, the refusals of other helpers are ignored.
        circle = replace(circle, refusal=refusal)
    return replace(application, circle=circle)


def _stewards(application: Application, replies: Replies) -> tuple[FeedId, ...]:
    """Return the stewards known so far, plus those that the "admitted" replies name.

    Their feeds are fetched. The known ones keep their places, so a helper cannot make this peer
    fetch more than ``STEWARDS_MAX`` feeds by naming others in each round.
    """
    stewards = [*application.stewards]
    for reply in replies.values():
        if reply.state == "admitted":
            stewards += [feed for feed in (reply.steward, *reply.former) if is_feed_id(feed)]
    return tuple(dict.fromkeys(stewards))[:STEWARDS_MAX]


def _wants(application: Application, *, may_wait: bool) -> str:
    """Return the ``wants`` of a round's calls.

    "invite" asks only for an invite to the room. "news" lets a helper hold its answer until the
    steward decides. A helper holds few calls at once, so only a delivered, undecided request uses
    that. "" asks for the state at once.
    """
    if application.has_joined:
        return "invite"
    is_open = application.circle.awaits == "steward" and not application.circle.refusal
    return "news" if may_wait and is_open else ""


class Applications(Part):
    """The requests that one peer has made with posters, at most one for each circle."""

    def __init__(self, service: Service) -> None:
        super().__init__(service)
        self._service = service
        self._peer = service.peer_for("")
        self._tasks: dict[MsgId, list[asyncio.Task[None]]] = {}
        """The asking and the entering task of each application, by the id of the circle."""
        self.faults: dict[str, ApiError] = {}
        """Why the last step failed, by the id of the circle. The waiting page shows it."""

    async def start(self) -> None:
        """Resume the applications of an earlier run."""
        for application in applications(self._context):
            self._seek_steward_feeds()
            self._resume(application.circle.id)

    async def close(self) -> None:
        """Cancel the tasks. The applications stay saved."""
        for circle_id in [*self._tasks]:
            await self._stop(circle_id)

    async def on_sync(self) -> object:
        """Take each step once for ``lichen sync``, which calls this until the result repeats.

        That command connects, exchanges messages and exits, so no helper is asked to hold its
        answer.
        """
        for circle_id in [application.circle.id for application in applications(self._context)]:
            with self._attempt(circle_id):
                await self._round(circle_id, may_wait=False)
            with self._attempt(circle_id):
                await self._enter(circle_id)
        return applications(self._context)

    def get(self, circle_id: str) -> Application | None:
        """Return the saved application to a circle; None if there is none."""
        return next(
            (saved for saved in applications(self._context) if saved.circle.id == circle_id), None
        )

    async def begin(self, new: Application) -> Application:
        """Ask the helpers once, and go on in the background. Raises ApiError if they refuse.

        ``new`` replaces an earlier application to the circle, which an ApiError puts back.
        """
        # Joining signs a message later. A warning that is due before the owner's first message
        # after a restore has to come now.
        require_warning(self._context.store)
        circle_id = new.circle.id
        async with self._context.lock("apply"):
            await self._stop(circle_id)
            try:
                return await self._begin(new, self.get(circle_id))
            finally:
                # After a failure the earlier application is back, and needs its tasks again.
                self._resume(circle_id)

    async def _begin(self, new: Application, old: Application | None) -> Application:
        """Save ``new``, run its first round, and return it as it then stands."""
        circle_id = new.circle.id
        is_repeated = old is not None and (old.request, old.room) == (new.request, new.room)
        # The same request keeps its progress. Whether the owner has joined is checked below.
        if old is not None and is_repeated and not old.circle.refusal:
            new = replace(old, has_joined=False)
        elif old is not None and old.room == new.room:
            # The room may have been entered only for the earlier request.
            new = replace(new, had_room=old.had_room)
        if old is not None and old.request == new.request and old.circle.refusal == "declined":
            # A helper who has not learned of the steward's decline would still reply "waiting".
            new = replace(new, circle=replace(new.circle, refusal="declined"))
        # After a restore, background work signs nothing. But the owner has asked to join.
        self._context.shell.automatic.allow_link(circle_id)
        try:
            await self._save(circle_id, new)
            replies = await self._ask_helpers(new, "")
            self._record_removal(circle_id, replies)
            new = after_replies(new, replies, time.time() * 1000)
            # A member can use the poster too, to get an invite to its room.
            # They need no admission, so it does not matter if no helper has answered.
            is_admitted_or_unanswered = new.circle.awaits == "circle" or not replies
            if is_admitted_or_unanswered and await self._has_joined(circle_id):
                new = replace(new, circle=replace(new.circle, refusal=None), has_joined=True)
            self._raise_refusal(new.circle)
        except ApiError:
            await self._save(circle_id, old)
            await self._leave_room(new)
            raise
        await self._save(circle_id, new)
        # A member who offers to be a helper uses the poster to get into its room. The result of
        # ``offer_help`` says whether that has worked, so this is not left to the background.
        if new.has_joined:
            with self._attempt(circle_id):
                await self._meet_helpers(new, replies)
        return new

    async def cancel(self, application: Application) -> None:
        """Stop waiting, and leave a room that was entered only to ask.

        A request by open invitation is withdrawn too, if its steward can be reached now. One by
        poster stays with the steward, since helpers take no withdrawals.
        """
        async with self._context.lock("apply"):
            await self._stop(application.circle.id)
            await self._save(application.circle.id, None)
            await self._leave_room(application)
            if application.circle.is_nearby and not application.circle.refusal:
                withdrawal = self._ask_steward(application, "withdrawal")
                with suppress(TimeoutError):
                    await asyncio.wait_for(withdrawal, WITHDRAWAL_S_MAX)

    async def _leave_room(self, application: Application) -> None:
        """Leave a room that was entered only for this application.

        The owner stays if they were in it before, if another application needs it, or if they have
        joined it by a link since, which sets ``website``.
        """
        rooms = self._service.rooms
        room_id = application.room.peer
        is_needed = any(other.room.peer == room_id for other in applications(self._context))
        room = rooms.joined.get(room_id)
        if room and not (application.had_room or is_needed or room.website):
            await rooms.leave(room)

    def _resume(self, circle_id: MsgId) -> None:
        title = N_("Requests to join")
        self._tasks[circle_id] = [
            self._loops.start("poster-asking", title, partial(self._keep_asking, circle_id)),
            self._loops.start("poster-entering", title, partial(self._keep_entering, circle_id)),
        ]

    async def _stop(self, circle_id: MsgId) -> None:
        tasks = self._tasks.pop(circle_id, [])
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
        self.faults.pop(circle_id, None)

    def _still_asking(self, circle_id: MsgId) -> Application | None:
        """Return the application to a circle, or None if there is none that can still succeed.

        After "declined" a steward can reconsider, and after "moved" come back. So those two are
        asked again, for ``AWAITED_S_MAX`` from the request.
        """
        application = self.get(circle_id)
        if application is None or application.circle.refusal is None:
            return application
        is_recent = time.time() < application.circle.accepted_s + AWAITED_S_MAX
        may_change = application.circle.refusal in ("declined", "moved")
        return application if may_change and is_recent else None

    @contextmanager
    def _attempt(self, circle_id: MsgId) -> Iterator[None]:
        """Run a background step. An ApiError is kept in ``faults``, and not raised.

        After a restore, ``automatic`` work may not publish until the owner has acted, unless
        ``_begin`` has exempted this circle.
        """
        try:
            with store_errors(), automatic(circle_id):
                yield
        except ApiError as error:
            self.faults[circle_id] = error
            self._context.hub.notify("invite")

    # Asking the helpers

    async def _keep_asking(self, circle_id: MsgId) -> None:
        pause_s = PAUSE_S_MIN
        while before := self._still_asking(circle_id):
            began_s = time.monotonic()
            with self._attempt(circle_id):
                await self._round(circle_id, may_wait=True)
            longest_s = DECLINED_PAUSE_S_MAX if before.circle.refusal else PAUSE_S_MAX
            pause_s = min(2 * pause_s, longest_s) if self.get(circle_id) == before else PAUSE_S_MIN
            # The pause counts from the round's start, so a held call is followed by the next at
            # once.
            await asyncio.sleep(began_s + pause_s - time.monotonic())

    async def _round(self, circle_id: MsgId, *, may_wait: bool) -> None:
        """Ask the helpers once, save the new state, and connect to those who say "admitted".

        With ``may_wait``, helpers may hold their answers until the steward decides.
        """
        if (application := self._still_asking(circle_id)) is None:
            return
        # After joining, an application remains only to get the owner an invite to the room.
        if application.has_joined and (
            self._is_in_room(application) or not await self._still_needs_room_invite(application)
        ):
            await self._save(circle_id, None)
            return
        replies = await self._ask_helpers(application, _wants(application, may_wait=may_wait))
        self._record_removal(circle_id, replies)
        # Read it again: the entering task may have changed or ended it during the calls.
        if (current := self.get(circle_id)) and not current.has_joined:
            await self._save(circle_id, after_replies(current, replies, time.time() * 1000))
        await self._meet_helpers(application, replies)

    def _record_removal(self, circle_id: MsgId, replies: Replies) -> None:
        """Remember whether the declining helpers say that a steward has removed the owner.

        The owner's peer may lack the minutes that say so. Pages then say "removed", not "declined".
        """
        declines = [reply for reply in replies.values() if reply.state == "declined"]
        if any(reply.is_removed for reply in declines):
            self._context.removed_from.add(circle_id)
        elif declines:
            self._context.removed_from.discard(circle_id)

    def is_removed(self, circle: PendingCircle) -> bool:
        """Return whether a request was declined, and a steward has removed the owner before."""
        return with_removal(self._context, circle).refusal == "removed"

    def _raise_refusal(self, circle: PendingCircle) -> None:
        refusal = with_removal(self._context, circle).refusal
        if refusal == "removed":
            raise ApiError("refused", STATES["removed"])
        if refusal:
            raise refusal_error(refusal, is_nearby=circle.is_nearby)

    async def _meet_helpers(self, application: Application, replies: Replies) -> None:
        for helper, reply in replies.items():
            if reply.state == "admitted":
                await self._meet(application, helper)

    async def _still_needs_room_invite(self, application: Application) -> bool:
        """Return whether an owner who has joined should go on asking for an invite to the room.

        That ends when the room deletes the poster's link, or the owner leaves the room or circle.
        """
        circles = self._peer.circles
        is_over = time.time() * 1000 > application.until_ms + GRACE_MS
        if is_over or application.room.peer not in self._service.rooms.joined:
            return False
        await circles.folded()
        # While the circles are not fully indexed, a missing membership proves nothing.
        return not circles.is_complete() or await self._has_joined(application.circle.id)

    async def _find_helpers(self, application: Application) -> list[FeedId]:
        """Enter the room, and return the helpers to try. Raises ApiError.

        These are the helpers in the link, then those that the room lists, except the owner and
        blocked people.
        """
        service = self._service
        own_id = self._peer.id
        listed: list[FeedId] = []
        # This also registers the owner as a guest again, since a restricted room keeps few guests.
        # If it fails, as when the room has deleted the link, the link's own helpers remain.
        with suppress(ApiError):
            http = service.http_client
            short = application.short
            listed = await websites.find_helpers(http, short, own_id, application.tag)
        if joined := service.rooms.joined.get(application.room.peer):
            await service.rooms.enter(joined)
        else:
            await service.rooms.join(application.room)
        self._clear_fault(application)
        helpers = dict.fromkeys((*application.doors, *listed))
        usable = [
            feed for feed in helpers if feed != own_id and self._peer.relation(feed) != BLOCKS
        ]
        return usable[:HELPERS_ASKED_MAX]  # ten at most, however many the room lists

    def _clear_fault(self, application: Application) -> None:
        """Forget why the helpers could not be asked. After admission, a fault has other causes."""
        circle = application.circle
        if circle.awaits != "circle" and self.faults.pop(circle.id, None) is not None:
            self._context.hub.notify("invite")

    async def _ask_site(self, application: Application, link: SiteLink, wants: str) -> Replies:
        request = application.request
        reply = await site_calls.ask_at_site(self._service, link, request, waits=wants == "news")
        self._clear_fault(application)
        return {application.room.peer: reply} if reply else {}

    async def _ask_steward(self, application: Application, wants: str) -> Replies:
        """Ask the steward of an open invitation, and save the address that has answered.

        Several addresses are tried, since the steward's may have changed.
        """
        steward = application.room.peer
        for address in steward_addresses(self._service, application):
            at_address = replace(application, room=PeerAddress(address, steward))
            if (reply := await self._call(at_address, steward, wants)) is None:
                continue
            if current := self.get(application.circle.id):
                await self._save(current.circle.id, replace(current, room=at_address.room))
            self._clear_fault(application)
            return {steward: reply}
        return {}

    async def _ask_helpers(self, application: Application, wants: str) -> Replies:
        """Ask all helpers at once, and return the replies that came in time. Raises ApiError.

        With ``wants`` "news", the first decision ends the round. Otherwise the round ends
        ``STRAGGLERS_S`` after the latest reply that has taken or decided the request. Without such
        a reply, every call is awaited.
        """
        if application.circle.is_nearby:
            return await self._ask_steward(application, wants)
        if isinstance(link := application.link, SiteLink):
            return await self._ask_site(application, link, wants)
        replies: dict[FeedId, HelperReply] = {}

        async def ask(helper: FeedId, deadline: asyncio.Timeout) -> None:
            reply = await self._call(application, helper, wants)
            if reply is None or deadline.expired():  # an expired timeout cannot be rescheduled
                return
            replies[helper] = reply
            now = asyncio.get_running_loop().time()
            is_decided = reply.state in ("admitted", "declined")
            if wants == "news" and is_decided:
                deadline.reschedule(now)
            elif wants != "news" and (is_decided or reply.state == "waiting"):
                deadline.reschedule(now + STRAGGLERS_S)

        helpers = await self._find_helpers(application)
        with suppress(TimeoutError):
            async with asyncio.timeout(None) as deadline, asyncio.TaskGroup() as tasks:
                for helper in helpers:
                    tasks.create_task(ask(helper, deadline))
        return replies

    async def _call(
        self, application: Application, helper: FeedId, wants: str
    ) -> HelperReply | None:
        """Call ``invite.use`` at a helper, with the key that the link's seed gives.

        Return None if the peer is offline, cannot publish, is no helper, or answers nonsense.
        """
        options = application.request.fields()
        if application.circle.is_nearby:
            address = application.room.address
            options["nonce"] = application.nonce
        else:
            address = tunnel_address(application.room.peer, helper)
        with suppress(ApiError, ValueError, RecursionError):  # the last two: unusable JSON
            target = PeerAddress(address, helper)
            answer = await redeem(
                self._context, target, application.seed, "", **options, wants=wants
            )
            return msgspec.json.decode(answer, type=HelperReply)
        return None

    async def _meet(self, application: Application, helper: FeedId) -> None:
        """Become a member of the room if a helper can invite, and connect to the helper.

        ``AddressAdded`` has this peer dial with the owner's own key. The calls with the link's key
        cannot fetch any feed.
        """
        room = application.room
        if application.circle.is_nearby:
            # Without ``autoconnect``, the address stays out of the saved address book. On every
            # other network it leads to somebody else.
            steward = (self.get(application.circle.id) or application).room
            entry = events.Address(
                steward.address, helper, autoconnect=False, source=events.FROM_LAN
            )
            self._context.shell.deliver(events.AddressAdded(entry))
            return
        if application.is_at_site:
            site = site_calls.address_entry(self._service, room)
            self._context.shell.deliver(events.AddressAdded(site))
            return
        async with self._context.lock("meet"):
            if not self._is_in_room(application):
                reply = await self._call(application, helper, "invite")
                if reply is not None and reply.invite:
                    await self._service.rooms.join_invited(room, websites.link_in(reply.invite))
        tunnel = tunnel_address(room.peer, helper)
        address = events.Address(tunnel, helper, autoconnect=False, source=events.FROM_ROOM)
        self._context.shell.deliver(events.AddressAdded(address))

    def _is_in_room(self, application: Application) -> bool:
        """Return whether the owner is a member of the poster's room, or needs none."""
        if application.is_at_site or application.circle.is_nearby:
            return True
        return self._context.shell.core.room(application.room.peer).metadata.membership

    # Entering the circle

    async def _keep_entering(self, circle_id: MsgId) -> None:
        while (application := self.get(circle_id)) and not application.has_joined:
            # Get the event first, so that messages which arrive during the step are not missed.
            checked = self._service.circle_feeds.next_check()
            with self._attempt(circle_id):
                await self._enter(circle_id)
            # Publishing can become allowed without a new message, hence the retry. After a refusal
            # nothing is published.
            await wait_at_most(None if application.circle.refusal else RETRY_S, checked.wait())

    async def _enter(self, circle_id: MsgId) -> None:
        """Accept the key and join, as far as the messages for that are here."""
        application = self.get(circle_id)
        if application is None or application.has_joined:
            return
        if application.circle.refusal:
            if await self._has_joined(circle_id):  # admitted in another way
                await self._save(circle_id, None)
            return
        # Test ``stewards`` and not ``awaits``: one "admitted" is enough, even if a helper that is
        # behind has said "waiting" since.
        if not application.stewards:
            # No helper has answered, but the owner is a member: their restored feed has come back.
            if application.circle.awaits == "door" and await self._has_joined(circle_id):
                await self._finish(application)
            return
        if await enter(self._service, application.circle):
            await self._finish(application)

    async def _finish(self, application: Application) -> None:
        """Delete an application after joining, or keep it until the room's invite has come."""
        circle_id = application.circle.id
        self.faults.pop(circle_id, None)
        await self._save(
            circle_id,
            None if self._is_in_room(application) else replace(application, has_joined=True),
        )

    async def _has_joined(self, circle_id: MsgId) -> bool:
        """Return whether the minutes here admit the owner, and the owner has joined."""
        return await has_entered(self._service, circle_id)

    def _seek_steward_feeds(self) -> None:
        """Fetch the feeds with the minutes and keys of the circles that have admitted the owner.

        They have no size limit (``inf``), and strangers are not shown that this peer wants them.
        """
        admitted = [
            application for application in applications(self._context) if application.is_entering
        ]
        feeds = {
            feed: inf
            for application in admitted
            for feed in (application.circle.creator, *application.stewards)
        }
        self._context.shell.deliver(events.FeedsSought("posters", feeds, inf, is_private=True))

    async def _save(self, circle_id: MsgId, application: Application | None) -> None:
        """Replace the saved application to a circle, or delete it with None. Raises ApiError."""
        if application == self.get(circle_id):
            return
        context = self._context
        others = [other for other in applications(context) if other.circle.id != circle_id]
        value = to_json([*others, application] if application else others) or None
        with store_errors():
            saved = context.store.local.set_setting(APPLICATIONS, value, is_durable=True)
            self._seek_steward_feeds()
            self._service.circle_feeds.wake()  # its next check wakes ``_keep_entering``
            context.hub.notify("invite")  # for open pages
            # ``_stop`` may cancel this task, which must not cancel the write.
            await asyncio.shield(asyncio.wrap_future(saved))


def refusal_error(refusal: Refusal, *, is_nearby: bool) -> ApiError:
    """Return the error for a refused request by poster, or by open invitation."""
    # A new poster or invitation does not help against the steward's decision.
    if refusal == "declined":
        hint = ""
    elif is_nearby:
        hint = N_("Ask whoever invited you to do so again.")
    else:
        hint = N_("Ask a member for a new poster.")
    message = state_text(refusal, is_nearby=is_nearby)
    return ApiError("limit" if refusal == "full" else "refused", message, hint)
