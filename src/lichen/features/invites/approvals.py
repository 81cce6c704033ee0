"""The newcomer's side of a short friend link: asks its maker, and waits for the answer.

A friend link makes two people follow each other. Its short form is stored by a room, a relay server
that could read it and use it first. So using it only makes a *request*. Both people see a *code* of
six digits and compare it, and the link's maker, the inviter, confirms. Each side adds a random
nonce to the code, and the newcomer sends a hash of theirs first, the *commitment*, so that neither
can choose the code.

    newcomer   commits to a nonce; the inviter answers with another
    newcomer   reveals the nonce; both now show the same code
    inviter    confirms or refuses, at any later time
    newcomer   asks until there is an answer, then joins the room, follows, and enters the circle

``join.py`` calls ``Approvals.ask``, and ``friend_links.py`` is the inviter's side. Requests are
saved in a setting, so the wait goes on after a restart. Nothing is published before the
confirmation. No task runs while no request is waiting.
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

# The bounds of the pause between two questions to an inviter. Within them, the pause is a hundredth
# of the time already waited.
PAUSE_S_MIN = 1.0
PAUSE_S_MAX = 30.0
ANSWERED_MAX = 10
"""How many earlier confirmed or refused requests are kept, so that pages can show them."""


class Approvals(Part):
    """The requests of one peer to the makers of short links."""

    def __init__(self, service: Service) -> None:
        super().__init__(service)
        self._rooms = service.rooms
        self._circle_links = CircleLinks.of(service)
        self._tasks: dict[str, asyncio.Task[None]] = {}
        """The task that waits for the answer to each request, by the request's code."""

    async def start(self) -> None:
        """Resume the requests of an earlier run."""
        self._resume()

    def _resume(self) -> None:
        """Start a task for each waiting request that has none."""
        self._tasks = {code: task for code, task in self._tasks.items() if not task.done()}
        for request in own_requests(self._context):
            if request.state == "waiting" and request.code not in self._tasks:
                wait = partial(self._wait, request)
                self._tasks[request.code] = self._loops.start("approval", N_("Invitations"), wait)

    async def ask(self, link: FriendLink, name: str) -> str:
        """Make a request under the owner's ``name``, and return its code. Raises ApiError.

        If a request with this link is waiting, its code is returned. After a refusal, the link can
        be used for a new request.
        """
        async with self._context.lock("ask"):
            for earlier in own_requests(self._context):
                if earlier.link.seed == link.seed and earlier.state == "waiting":
                    return earlier.code
                if earlier.link.seed == link.seed and earlier.state == "confirmed":
                    raise ApiError("refused", N_("You have already used this link."))
            # The follow is signed later, in the background. So if it would be the first message
            # after a restore, the owner has to accept the warning about that now.
            require_warning(self._context.store)
            nonce = token_hex(16)
            inviters_nonce = (await self._call(link, commitment=commitment_to(nonce))).nonce
            code = code_of(link.friend.peer, self._context.keyring.id, inviters_nonce, nonce)
            await self._call(link, nonce=nonce, name=name)
            # After a restore, background work signs nothing unless the owner has asked for it.
            self._context.shell.automatic.allow_link(code)
            try:
                await self._save(link, SentRequest(link, nonce, code, time.time()))
            finally:
                # A request that the disk refuses stays in memory, and is waited for as well.
                self._resume()
        return code

    async def forget(self, code: str) -> SentRequest | None:
        """Drop the request with a code, and return it; None if there is none.

        This ends the wait for its answer, or the display of that answer. The inviter is not told.
        """
        request = next((saved for saved in own_requests(self._context) if saved.code == code), None)
        if task := self._tasks.pop(code, None):
            task.cancel()
        if request is not None:
            await self._save(request.link, None)
        return request

    async def _call(self, link: FriendLink, **options: str) -> Reply:
        """Call ``invite.use`` at the inviter, with the key of the link. Raises ApiError."""
        answer = await redeem(self._context, link.friend, link.seed, FRIEND_OFFLINE, **options)
        try:
            return msgspec.json.decode(answer, type=Reply)
        except (ValueError, RecursionError) as error:
            message = N_("This invite is used up, or the other side does not know it.")
            raise ApiError("refused", message, ASK_FOR_NEW) from error

    async def _wait(self, request: SentRequest) -> None:
        """Ask the inviter until the request is answered, then save the answer and announce it."""
        while True:
            waited_s = time.time() - request.asked_s
            await asyncio.sleep(min(max(waited_s / 100, PAUSE_S_MIN), PAUSE_S_MAX))
            # An error means that one side is offline, or cannot write. The next round tries again.
            with suppress(ApiError), store_errors(), automatic(request.code):
                if (answered := await self._poll(request)) is not None:
                    await self._save(request.link, answered)
                    peer = request.link.friend.peer
                    self._context.hub.notify(f"friend-{answered.state}", peer=peer)
                    return

    async def _poll(self, request: SentRequest) -> SentRequest | None:
        """Ask once, and act on a confirmation. Returns the request with its final state.

        None means that the request has to be asked about again. A request that is older than
        ``AWAITED_S_MAX``, or whose inviter the owner has blocked, counts as refused.
        """
        link = request.link
        context = self._context
        is_old = time.time() > request.asked_s + AWAITED_S_MAX
        if is_old or context.relation(link.friend.peer) == BLOCKS:
            return replace(request, state="refused")
        try:
            reply = await self._call(link, nonce=request.nonce)
        except ApiError as error:
            # ``NOT_ACCEPTED``: the inviter hung up on seeing the link's key. A peer also does that
            # when too many guests are connected, so it is no answer.
            is_refused = error.slug == "refused" and str(error.__cause__) != NOT_ACCEPTED
            return replace(request, state="refused") if is_refused else None
        if not reply.confirmed:
            return None
        # The short form has no invite to the room. Only the confirmation brings one.
        if link.room is not None:
            await self._rooms.join_invited(link.room, link_in(reply.invite))
        # While the own feed is being restored, the follow has to wait for a later round.
        if not await follow_back(context, link.friend):
            return None
        if link.circle is not None:
            await self._circle_links.accept(link.circle, link.friend.peer)
        return replace(request, state="confirmed")

    async def _save(self, link: FriendLink, request: SentRequest | None) -> None:
        """Replace the saved request for a link; None deletes it. Raises ApiError."""
        context = self._context
        async with context.lock(SETTING):
            others = [other for other in own_requests(context) if other.link.seed != link.seed]
            outdated = [other for other in others if other.state != "waiting"][:-ANSWERED_MAX]
            requests = [other for other in others if other not in outdated]
            if request is not None:
                requests.append(request)
            with store_errors():
                saved = context.store.local.set_setting(SETTING, to_json(requests), is_durable=True)
                await asyncio.wrap_future(saved)
        context.hub.notify("invite")


async def duties(service: Service) -> list[Duty]:
    """Return what this feature would sign by itself, for a request, a link or a poster.

    After a restore, such work waits for the owner, who is shown these duties. The list covers the
    whole feature, not only short links.
    """
    is_asking = any(request.state == "waiting" for request in own_requests(service.context))
    is_admitted = any(application.is_entering for application in applications(service.context))
    is_admitted = is_admitted or bool(admissions(service.context))
    due = []
    if service.circle_feeds.needs.has_posters and await Helper.of(service).is_needed():
        due.append(Duty(N_("Take the requests of a poster"), "/circles"))
    if is_asking or is_admitted or CircleLinks.of(service).is_awaiting():
        due.append(Duty(N_("Complete an invitation"), "/network"))
    return due
