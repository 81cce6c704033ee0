"""The newcomer's side of a poster.

    newcomer   gives a signed request to every helper that is online, and repeats that
    helper       says "admitted" once the minutes do, names the stewards, and gives a room invite
    newcomer   fetches their feeds from the helper, accepts the key, and publishes ``circle-member``

With the poster of a host, that host is the only helper, and is asked and dialled at its site.
With an open invitation it is the steward, at an address on the local network.

Nothing is published or fetched before admission, and nobody is followed. Every step can be
repeated. No task runs without an application.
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
PAUSE_S_MAX = 15.0
"""Between the starts of two rounds. A helper holds its answer for longer, so none is missed."""
DECLINED_PAUSE_S_MAX = 600.0
"""The same after a decline, which a steward rarely takes back."""
STRAGGLERS_S = 2.0
"""How long other helpers are waited for, once one has taken a new request."""
WITHDRAWAL_S_MAX = 3.0
"""How long the owner waits while the steward of an open invitation is told of a withdrawal."""
REFUSALS: tuple[Refusal, ...] = ("declined", "moved", "revoked", "expired", "full")
"""In the order in which they count, if helpers give several."""
Replies = Mapping[FeedId, HelperReply]


def after_replies(application: Application, replies: Replies, now_ms: float) -> Application:
    """Return an application after a round. Helpers can disagree, since some may be behind."""
    circle = application.circle
    states = {each.state for each in replies.values()}
    refusal = next((each for each in REFUSALS if each in states), None)
    if "admitted" in states:
        circle = replace(circle, awaits="circle", refusal=None)
        return replace(application, circle=circle, stewards=_stewards(application, replies))
    if "declined" in (refusal, circle.refusal):
        circle = replace(circle, awaits="steward", refusal="declined")
    elif "waiting" in states:
        circle = replace(circle, awaits="steward", refusal=None)
    elif circle.is_nearby:  # the steward is the only helper, so their refusal is final
        is_late = now_ms > application.until_ms
        circle = replace(
            circle, refusal=refusal or circle.refusal or ("expired" if is_late else None)
        )
    elif "moved" in (refusal, circle.refusal):
        circle = replace(circle, refusal="moved")
    elif circle.awaits == "door":
        is_late = now_ms > application.until_ms
        circle = replace(circle, refusal=refusal or ("expired" if is_late else None))
    elif now_ms > application.until_ms + GRACE_MS:
        # Until then the request counts, since a helper that is offline has taken it in time.
        circle = replace(circle, refusal=refusal)
    return replace(application, circle=circle)


def _stewards(application: Application, replies: Replies) -> tuple[FeedId, ...]:
    """Add the stewards that helpers name. None is dropped, so the limit holds for all rounds."""
    named = [*application.stewards]
    for each in replies.values():
        if each.state == "admitted":
            named += [feed for feed in (each.steward, *each.former) if is_feed_id(feed)]
    return tuple(dict.fromkeys(named))[:STEWARDS_MAX]


def _wants(application: Application, *, may_wait: bool) -> str:
    """Return what a round asks of the helpers. Only an open request uses their held calls."""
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
        self.faults: dict[str, ApiError] = {}
        """Why the last step failed, by the id of the circle."""

    async def start(self) -> None:
        """Resume the applications of an earlier run."""
        for each in applications(self._context):
            self._seek()
            self._resume(each.circle.id)

    async def close(self) -> None:
        """Cancel the tasks. The applications stay saved."""
        for key in [*self._tasks]:
            await self._stop(key)

    async def on_sync(self) -> object:
        """Take each step once, and return how far the applications have come."""
        for key in [each.circle.id for each in applications(self._context)]:
            with self._attempt(key):
                await self._round(key, may_wait=False)
            with self._attempt(key):
                await self._enter(key)
        return applications(self._context)

    def get(self, key: str) -> Application | None:
        """Return the application to a circle."""
        return next((each for each in applications(self._context) if each.circle.id == key), None)

    async def begin(self, new: Application) -> Application:
        """Ask the helpers, and go on in the background. Raises ApiError if they refuse."""
        require_warning(self._context.store)
        key = new.circle.id
        async with self._context.lock("apply"):
            await self._stop(key)
            try:
                return await self._begin(new, self.get(key))
            finally:
                self._resume(key)

    async def _begin(self, new: Application, old: Application | None) -> Application:
        key = new.circle.id
        is_repeated = old is not None and (old.request, old.room) == (new.request, new.room)
        if old is not None and is_repeated and not old.circle.refusal:
            new = replace(old, has_joined=False)
        elif old is not None and old.room == new.room:
            new = replace(new, had_room=old.had_room)
        if old is not None and old.request == new.request and old.circle.refusal == "declined":
            # Only the steward knows of a decline, so a helper would say that it waits.
            new = replace(new, circle=replace(new.circle, refusal="declined"))
        self._context.shell.automatic.allow_link(key)
        try:
            await self._save(key, new)
            replies = await self._ask_helpers(new, "")
            self._note_removal(key, replies)
            new = after_replies(new, replies, time.time() * 1000)
            if (new.circle.awaits == "circle" or not replies) and await self._has_joined(key):
                new = replace(new, circle=replace(new.circle, refusal=None), has_joined=True)
            self._raise_refusal(new.circle)
        except ApiError:
            await self._save(key, old)
            await self._leave_room(new)
            raise
        await self._save(key, new)
        if new.has_joined:  # a member who offers to be a helper is told next whether that works
            with self._attempt(key):
                await self._meet_helpers(new, replies)
        return new

    async def cancel(self, application: Application) -> None:
        """Stop waiting, and leave a room that was entered only to ask.

        A request by open invitation is withdrawn too, if its steward can be reached now.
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
        rooms = self._service.rooms
        key = application.room.peer
        is_needed = any(each.room.peer == key for each in applications(self._context))
        room = rooms.joined.get(key)
        if room and not (application.had_room or is_needed or room.website):
            await rooms.leave(room)

    def _resume(self, key: MsgId) -> None:
        title = N_("Requests to join")
        self._tasks[key] = [
            self._loops.start("poster-asking", title, partial(self._keep_asking, key)),
            self._loops.start("poster-entering", title, partial(self._keep_entering, key)),
        ]

    async def _stop(self, key: MsgId) -> None:
        tasks = self._tasks.pop(key, [])
        for each in tasks:
            each.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
        self.faults.pop(key, None)

    def _active(self, key: MsgId) -> Application | None:
        """Return an application that can still succeed. A steward can reconsider, or come back."""
        found = self.get(key)
        if found is None or found.circle.refusal is None:
            return found
        is_recent = time.time() < found.circle.accepted_s + AWAITED_S_MAX
        return found if found.circle.refusal in ("declined", "moved") and is_recent else None

    @contextmanager
    def _attempt(self, key: MsgId) -> Iterator[None]:
        try:
            with store_errors(), automatic(key):
                yield
        except ApiError as error:
            self.faults[key] = error
            self._context.hub.notify("invite")

    # The helpers

    async def _keep_asking(self, key: MsgId) -> None:
        pause_s = PAUSE_S_MIN
        while before := self._active(key):
            began = time.monotonic()
            with self._attempt(key):
                await self._round(key, may_wait=True)
            longest_s = DECLINED_PAUSE_S_MAX if before.circle.refusal else PAUSE_S_MAX
            pause_s = min(2 * pause_s, longest_s) if self.get(key) == before else PAUSE_S_MIN
            await asyncio.sleep(began + pause_s - time.monotonic())

    async def _round(self, key: MsgId, *, may_wait: bool) -> None:
        if (asked := self._active(key)) is None:
            return
        if asked.has_joined and (self._is_in_room(asked) or not await self._is_wanted(asked)):
            await self._save(key, None)
            return
        replies = await self._ask_helpers(asked, _wants(asked, may_wait=may_wait))
        self._note_removal(key, replies)
        if (current := self.get(key)) and not current.has_joined:
            await self._save(key, after_replies(current, replies, time.time() * 1000))
        await self._meet_helpers(asked, replies)

    def _note_removal(self, key: MsgId, replies: Replies) -> None:
        declines = [reply for reply in replies.values() if reply.state == "declined"]
        if any(reply.is_removed for reply in declines):
            self._context.removed_from.add(key)
        elif declines:
            self._context.removed_from.discard(key)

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

    async def _is_wanted(self, application: Application) -> bool:
        """Return whether the room keeps the link, and a member has left neither circle nor room."""
        circles = self._peer.circles
        is_over = time.time() * 1000 > application.until_ms + GRACE_MS
        if is_over or application.room.peer not in self._service.rooms.joined:
            return False
        await circles.folded()
        return not circles.is_complete() or await self._has_joined(application.circle.id)

    async def _find_helpers(self, application: Application) -> list[FeedId]:
        """Enter the room, and return the helpers to try. Raises ApiError."""
        service = self._service
        own = self._peer.id
        listed: list[FeedId] = []
        # A restricted room keeps few guests, so this also registers again. The link may be gone.
        with suppress(ApiError):
            http = service.http_client
            short = application.short
            listed = await websites.find_helpers(http, short, own, application.tag)
        if joined := service.rooms.joined.get(application.room.peer):
            await service.rooms.enter(joined)
        else:
            await service.rooms.join(application.room)
        self._clear_fault(application)
        helpers = dict.fromkeys((*application.doors, *listed))
        usable = [each for each in helpers if each != own and self._peer.relation(each) != BLOCKS]
        return usable[:HELPERS_ASKED_MAX]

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
        """Ask the steward of an open invitation, and save the address that has answered."""
        steward = application.room.peer
        for address in steward_addresses(self._service, application):
            moved = replace(application, room=PeerAddress(address, steward))
            if (reply := await self._call(moved, steward, wants)) is None:
                continue
            if current := self.get(application.circle.id):
                await self._save(current.circle.id, replace(current, room=moved.room))
            self._clear_fault(application)
            return {steward: reply}
        return {}

    async def _ask_helpers(self, application: Application, wants: str) -> Replies:
        """Ask all helpers at once, until one has what is wanted. Raises ApiError."""
        if application.circle.is_nearby:
            return await self._ask_steward(application, wants)
        if isinstance(link := application.link, SiteLink):
            return await self._ask_site(application, link, wants)
        replies: dict[FeedId, HelperReply] = {}

        async def ask(helper: FeedId, limit: asyncio.Timeout) -> None:
            if (reply := await self._call(application, helper, wants)) is None or limit.expired():
                return
            replies[helper], now = reply, asyncio.get_running_loop().time()
            is_news = reply.state in ("admitted", "declined")
            if wants == "news" and is_news:
                limit.reschedule(now)
            elif wants != "news" and (is_news or reply.state == "waiting"):
                limit.reschedule(now + STRAGGLERS_S)

        helpers = await self._find_helpers(application)
        with suppress(TimeoutError):
            async with asyncio.timeout(None) as limit, asyncio.TaskGroup() as tasks:
                for helper in helpers:
                    tasks.create_task(ask(helper, limit))
        return replies

    async def _call(
        self, application: Application, helper: FeedId, wants: str
    ) -> HelperReply | None:
        """Return the reply of a helper; None if it is offline, cannot publish, or is none."""
        options = application.request.fields()
        if application.circle.is_nearby:
            address = application.room.address
            options["nonce"] = application.nonce
        else:
            address = tunnel_address(application.room.peer, helper)
        with suppress(ApiError, ValueError, RecursionError):
            host = PeerAddress(address, helper)
            answer = await redeem(self._context, host, application.seed, "", **options, wants=wants)
            return msgspec.json.decode(answer, type=HelperReply)
        return None

    async def _meet(self, application: Application, helper: FeedId) -> None:
        """Become a member of the room if a helper can invite, and connect to the helper."""
        room = application.room
        if application.circle.is_nearby:
            # The address is not saved, since it leads to somebody else on every other network.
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

    # The circle

    async def _keep_entering(self, key: MsgId) -> None:
        while (found := self.get(key)) and not found.has_joined:
            checked = self._service.circle_feeds.next_check()
            with self._attempt(key):
                await self._enter(key)
            await wait_at_most(None if found.circle.refusal else RETRY_S, checked.wait())

    async def _enter(self, key: MsgId) -> None:
        """Accept the key and join, as far as the messages for that are here."""
        found = self.get(key)
        if found is None or found.has_joined:
            return
        if found.circle.refusal:
            if await self._has_joined(key):  # admitted in another way
                await self._save(key, None)
            return
        # One "admitted" is enough, even if a helper that is behind has said "waiting" since.
        if not found.stewards:
            if found.circle.awaits == "door" and await self._has_joined(key):  # the feed is back
                await self._finish(found)
            return
        if await enter(self._service, found.circle):
            await self._finish(found)

    async def _finish(self, found: Application) -> None:
        key = found.circle.id
        self.faults.pop(key, None)
        await self._save(key, None if self._is_in_room(found) else replace(found, has_joined=True))

    async def _has_joined(self, key: MsgId) -> bool:
        return await has_entered(self._service, key)

    def _seek(self) -> None:
        """Fetch the feeds with the minutes and keys, without showing that to strangers."""
        admitted = [each for each in applications(self._context) if each.is_entering]
        feeds = {feed: inf for each in admitted for feed in (each.circle.creator, *each.stewards)}
        self._context.shell.deliver(events.FeedsSought("posters", feeds, inf, is_private=True))

    async def _save(self, key: MsgId, application: Application | None) -> None:
        if application == self.get(key):
            return
        context = self._context
        others = [each for each in applications(context) if each.circle.id != key]
        value = to_json([*others, application] if application else others) or None
        with store_errors():
            saved = context.store.local.set_setting(APPLICATIONS, value, is_durable=True)
            self._seek()
            self._service.circle_feeds.wake()
            context.hub.notify("invite")
            await asyncio.shield(asyncio.wrap_future(saved))


def refusal_error(refusal: Refusal, *, is_nearby: bool) -> ApiError:
    """Return the error for a refused request by poster, or by open invitation."""
    if refusal == "declined":
        hint = ""
    elif is_nearby:
        hint = N_("Ask whoever invited you to do so again.")
    else:
        hint = N_("Ask a member for a new poster.")
    words = state_text(refusal, is_nearby=is_nearby)
    return ApiError("limit" if refusal == "full" else "refused", words, hint)
