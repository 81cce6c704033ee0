"""Takes an admitted person into a circle: fetches the stewards, accepts the key, and joins."""

import asyncio
import time
from math import inf

from lichen.features.invites.circle_links import AWAITED_S_MAX, RETRY_S
from lichen.feed.message import MsgId
from lichen.gossip.events import FeedsSought
from lichen.node.errors import ApiError, store_errors
from lichen.node.invites.errors import ASK_FOR_NEW
from lichen.node.invites.pending_circles import ADMISSIONS, Admission, PendingCircle, admissions
from lichen.node.logs import log
from lichen.node.runtime.automatic import automatic
from lichen.node.runtime.feature import Part
from lichen.node.runtime.service import Service
from lichen.node.tasks import wait_at_most
from lichen.node.values import to_json
from lichen.words import N_


async def has_entered(member: Service, circle: MsgId) -> bool:
    """Return whether a peer has the minutes that admit its owner, and has joined."""
    found, own = await asyncio.to_thread(member.peer_for("").circles.get, circle), member.keyring.id
    return found is not None and own in found.members and found.has_joined(own)


async def enter(service: Service, pending: PendingCircle) -> bool:
    """Accept the key and join; return False while messages are missing. Raises ApiError."""
    circles = service.peer_for("").circles
    await circles.folded()
    if pending.group is not None and await asyncio.to_thread(_is_offered, service, pending):
        await service.groups.accept(pending.group)
    circle = await asyncio.to_thread(circles.get, pending.id)
    if circle is None or service.keyring.id not in circle.members:
        return False
    if circle.group != pending.group:  # a request must not be more public than was agreed
        raise ApiError("invalid", N_("The link does not match its circle."), ASK_FOR_NEW)
    await circles.join(circle.id, pending.place)
    await service.circle_feeds.settle()
    return True


def _is_offered(service: Service, pending: PendingCircle) -> bool:
    invitations = service.groups.invitations(with_declined=True)
    return any((each.id, each.creator) == (pending.group, pending.creator) for each in invitations)


class Admissions(Part):
    """The circles that a hosted peer has yet to enter. No task runs without one."""

    def __init__(self, service: Service) -> None:
        super().__init__(service)
        self._service = service

    async def start(self) -> None:
        """Go on with the saved admissions."""
        if admissions(self._context) and not self._loops.is_running:
            self._seek()
            self.keep_running("admissions", N_("Requests to join"), self._watch)

    async def begin(self, new: Admission) -> None:
        """Save an admission, and enter in the background. Raises ApiError."""
        saved = {each.circle.id: each.stewards for each in admissions(self._context)}
        if saved.get(new.circle.id) != new.stewards:
            await self._save(new.circle.id, new)
        await self.start()

    async def forget(self, circle: MsgId) -> None:
        """Stop waiting for a circle."""
        await self._save(circle, None)

    async def _watch(self) -> None:
        while waiting := admissions(self._context):
            checked = self._service.circle_feeds.next_check()
            for each in waiting:
                try:
                    with store_errors(), automatic():
                        await self._step(each.circle)
                except ApiError as error:
                    log.info("admission-postponed", reason=error.slug)
            await wait_at_most(RETRY_S, checked.wait())

    async def _step(self, pending: PendingCircle) -> None:
        if self._context.catch_up.progress is not None and await self._has_key(pending):
            return  # joining would be refused
        circle = await asyncio.to_thread(self._service.peer_for("").circles.get, pending.id)
        has_left = circle is not None and self._context.keyring.id in circle.leavers()
        is_over = has_left or time.time() > pending.accepted_s + AWAITED_S_MAX
        if is_over or await enter(self._service, pending):
            await self.forget(pending.id)

    async def _has_key(self, pending: PendingCircle) -> bool:
        return pending.group in await asyncio.to_thread(self._service.groups.memberships.joined)

    def _seek(self) -> None:
        saved = admissions(self._context)
        feeds = {feed: inf for each in saved for feed in (each.circle.creator, *each.stewards)}
        self._context.shell.deliver(FeedsSought("admissions", feeds, inf, is_private=True))

    async def _save(self, key: MsgId, admission: Admission | None) -> None:
        context = self._context
        others = [each for each in admissions(context) if each.circle.id != key]
        value = to_json([*others, admission] if admission else others) or None
        with store_errors():
            saved = context.store.local.set_setting(ADMISSIONS, value, is_durable=True)
            self._seek()
            self._service.circle_feeds.wake()
            context.hub.notify("invite")
            await asyncio.shield(asyncio.wrap_future(saved))
