"""The newcomer's side of a short friend link: asks its maker, and waits for the answer.

    newcomer   commits to a nonce; the inviter answers with another
    newcomer   reveals the nonce; both now show the same code
    inviter    confirms or refuses, at any later time
    newcomer   asks until there is an answer, then joins the room, follows, and enters the circle

Nothing is published before the confirmation. No task runs while no request is waiting.
"""

import asyncio
import time
from contextlib import suppress
from functools import partial
from secrets import token_hex

import msgspec
from msgspec.structs import replace

from lichen.features.invites.circle_links import AWAITED_S_MAX, CircleLinks
from lichen.features.invites.friend_links import Reply
from lichen.features.invites.guest_call import follow_back, redeem
from lichen.features.invites.own_requests import SETTING, SentRequest, own_requests
from lichen.features.invites.posters.helper import Helper
from lichen.feed.invites import FriendLink
from lichen.feed.short_links import code_of, commitment_to
from lichen.node.errors import ApiError, store_errors
from lichen.node.first_message import require_warning
from lichen.node.interface.hooks import Duty
from lichen.node.invites.errors import ASK_FOR_NEW, FRIEND_OFFLINE, NOT_ACCEPTED
from lichen.node.invites.pending_circles import admissions, applications
from lichen.node.invites.websites import link_in
from lichen.node.runtime.automatic import automatic
from lichen.node.runtime.feature import Part
from lichen.node.runtime.service import Service
from lichen.node.values import to_json
from lichen.people.network import BLOCKS
from lichen.words import N_

PAUSE_S_MIN = 1.0
PAUSE_S_MAX = 30.0
"""Between two questions to an inviter. The pause is a hundredth of the time already waited."""
ANSWERED_MAX = 10
"""Answered requests that are kept to be shown."""


class Approvals(Part):
    """The requests of one peer to the makers of short links."""

    def __init__(self, service: Service) -> None:
        super().__init__(service)
        self._rooms = service.rooms
        self._circle_links = CircleLinks.of(service)
        self._tasks: dict[str, asyncio.Task[None]] = {}

    async def start(self) -> None:
        """Resume the requests of an earlier run."""
        self._resume()

    def _resume(self) -> None:
        """Wait in the background for the answer to each request."""
        self._tasks = {code: task for code, task in self._tasks.items() if not task.done()}
        for each in own_requests(self._context):
            if each.state == "waiting" and each.code not in self._tasks:
                wait = partial(self._wait, each)
                self._tasks[each.code] = self._loops.start("approval", N_("Invitations"), wait)

    async def ask(self, link: FriendLink, name: str) -> str:
        """Make a request unless one is waiting, and return its code. Raises ApiError."""
        async with self._context.lock("ask"):
            for each in own_requests(self._context):
                if each.link.seed == link.seed and each.state == "waiting":
                    return each.code
                if each.link.seed == link.seed and each.state == "confirmed":
                    raise ApiError("refused", N_("You have already used this link."))
            require_warning(self._context.store)
            nonce = token_hex(16)
            theirs = (await self._call(link, commitment=commitment_to(nonce))).nonce
            code = code_of(link.friend.peer, self._context.keyring.id, theirs, nonce)
            await self._call(link, nonce=nonce, name=name)
            self._context.shell.automatic.allow_link(code)
            try:
                await self._save(link, SentRequest(link, nonce, code, time.time()))
            finally:
                self._resume()  # a request that the disk refuses stays in memory
        return code

    async def forget(self, code: str) -> SentRequest | None:
        """Stop waiting for an answer, or stop showing it. Returns the request, if there is one."""
        found = next((each for each in own_requests(self._context) if each.code == code), None)
        if task := self._tasks.pop(code, None):
            task.cancel()
        if found is not None:
            await self._save(found.link, None)
        return found

    async def _call(self, link: FriendLink, **options: str) -> Reply:
        answer = await redeem(self._context, link.friend, link.seed, FRIEND_OFFLINE, **options)
        try:
            return msgspec.json.decode(answer, type=Reply)
        except (ValueError, RecursionError) as error:
            words = N_("This invite is used up, or the other side does not know it.")
            raise ApiError("refused", words, ASK_FOR_NEW) from error

    async def _wait(self, request: SentRequest) -> None:
        while True:
            waited_s = time.time() - request.asked_s
            await asyncio.sleep(min(max(waited_s / 100, PAUSE_S_MIN), PAUSE_S_MAX))
            # An error means that one side is offline, or cannot write.
            with suppress(ApiError), store_errors(), automatic(request.code):
                if (answered := await self._poll(request)) is not None:
                    await self._save(request.link, answered)
                    peer = request.link.friend.peer
                    self._context.hub.notify(f"friend-{answered.state}", peer=peer)
                    return

    async def _poll(self, request: SentRequest) -> SentRequest | None:
        """Ask once, and act on a confirmation. Returns the request if it has been answered."""
        link = request.link
        context = self._context
        is_old = time.time() > request.asked_s + AWAITED_S_MAX
        if is_old or context.relation(link.friend.peer) == BLOCKS:
            return replace(request, state="refused")
        try:
            reply = await self._call(link, nonce=request.nonce)
        except ApiError as error:
            # A peer also hangs up when too many guests are connected, which is no answer.
            is_refused = error.slug == "refused" and str(error.__cause__) != NOT_ACCEPTED
            return replace(request, state="refused") if is_refused else None
        if not reply.confirmed:
            return None
        if link.room is not None:
            await self._rooms.join_invited(link.room, link_in(reply.invite))
        if not await follow_back(context, link.friend):
            return None
        if link.circle is not None:
            await self._circle_links.accept(link.circle, link.friend.peer)
        return replace(request, state="confirmed")

    async def _save(self, link: FriendLink, request: SentRequest | None) -> None:
        context = self._context
        async with context.lock(SETTING):
            kept = [each for each in own_requests(context) if each.link.seed != link.seed]
            old = [each for each in kept if each.state != "waiting"][:-ANSWERED_MAX]
            kept = [each for each in kept if each not in old]
            if request is not None:
                kept.append(request)
            with store_errors():
                saved = context.store.local.set_setting(SETTING, to_json(kept), is_durable=True)
                await asyncio.wrap_future(saved)
        context.hub.notify("invite")


async def duties(service: Service) -> list[Duty]:
    """Return duties if a request, a circle link or a poster needs a message of this peer."""
    is_asking = any(each.state == "waiting" for each in own_requests(service.context))
    is_admitted = any(each.is_entering for each in applications(service.context))
    is_admitted = is_admitted or bool(admissions(service.context))
    found = []
    if service.circle_feeds.needs.has_posters and await Helper.of(service).is_needed():
        found.append(Duty(N_("Take the requests of a poster"), "/circles"))
    if is_asking or is_admitted or CircleLinks.of(service).is_awaiting():
        found.append(Duty(N_("Complete an invitation"), "/network"))
    return found
