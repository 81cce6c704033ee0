"""Takes the peer of somebody who was admitted into their circle.

The circle's steward has named them in the minutes, the record of members. Their peer still has to
fetch the feeds of the circle's creator and stewards, accept the invitation with the key of a
private circle's group, and publish that it joins.

``enter`` does the last two steps, also for ``applications.py``, where a newcomer's own computer has
asked. ``Admissions`` is for a hosted member, whose peer runs on a host's computer, and whose host
has asked for them; see ``host.enter_admitted``. It saves the admission, and calls ``enter`` until
that succeeds, the member has left, or ``AWAITED_S_MAX`` (90 days) has passed.

A peer that was restored from a backup may lack its newest messages. So until its owner has acted,
work marked ``automatic`` gets an ApiError if it tries to publish. A refused step is repeated within
``RETRY_S`` (5 seconds). ``Admissions`` is a ``Part``: each peer has one instance.
"""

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
    minutes = await asyncio.to_thread(member.peer_for("").circles.get, circle)
    own_id = member.keyring.id
    return minutes is not None and own_id in minutes.members and minutes.has_joined(own_id)


async def enter(service: Service, pending: PendingCircle) -> bool:
    """Accept the key and join; return False while messages are missing. Raises ApiError.

    ``pending`` is the circle as the link described it. Its ``group`` is None for a public circle,
    which has no key, and its ``place`` is a house number for the owner's profile. Nothing more is
    published if the owner has joined already.
    """
    circles = service.peer_for("").circles
    await circles.folded()  # wait briefly until the stored messages are indexed
    if pending.group is not None and await asyncio.to_thread(
        _is_invited_to_group, service, pending
    ):
        await service.groups.accept(pending.group)
    circle = await asyncio.to_thread(circles.get, pending.id)
    if circle is None or service.keyring.id not in circle.members:
        return False
    # The owner agreed to what the link said. A circle that is in fact public, or in another group,
    # would show their joining to other readers.
    if circle.group != pending.group:
        raise ApiError("invalid", N_("The link does not match its circle."), ASK_FOR_NEW)
    await circles.join(circle.id, pending.place)
    await service.circle_feeds.settle()  # tell replication of the circle's members now
    return True


def _is_invited_to_group(service: Service, pending: PendingCircle) -> bool:
    """Return whether an invitation to the expected group has arrived, even a declined one.

    Without ``with_declined``, the list would also lack the invitations that a pending circle
    expects.
    """
    invitations = service.groups.invitations(with_declined=True)
    return any(
        (invitation.id, invitation.creator) == (pending.group, pending.creator)
        for invitation in invitations
    )


class Admissions(Part):
    """The circles that a hosted peer has yet to enter. No task runs without one."""

    def __init__(self, service: Service) -> None:
        super().__init__(service)
        self._service = service

    async def start(self) -> None:
        """Start the loop that enters the circles, if admissions are saved and it is not running."""
        if admissions(self._context) and not self._loops.is_running:
            self._seek_steward_feeds()
            self.keep_running("admissions", N_("Requests to join"), self._watch)

    async def begin(self, new: Admission) -> None:
        """Save an admission, and enter in the background. Raises ApiError."""
        saved_stewards = {
            admission.circle.id: admission.stewards for admission in admissions(self._context)
        }
        # The same admission is passed again if the member's peer restarts before it has joined. It
        # is replaced only if there are other stewards' feeds to fetch.
        if saved_stewards.get(new.circle.id) != new.stewards:
            await self._save(new.circle.id, new)
        await self.start()

    async def forget(self, circle: MsgId) -> None:
        """Stop waiting for a circle."""
        await self._save(circle, None)

    async def _watch(self) -> None:
        while waiting := admissions(self._context):
            # Get the event first, so that messages which arrive during the steps are not missed.
            checked = self._service.circle_feeds.next_check()
            for admission in waiting:
                try:
                    with store_errors(), automatic():
                        await self._step(admission.circle)
                except ApiError as error:
                    log.info("admission-postponed", reason=error.slug)
            await wait_at_most(RETRY_S, checked.wait())

    async def _step(self, pending: PendingCircle) -> None:
        """Try once to enter a circle, and forget the admission if that is done or pointless."""
        # While the peer catches up on its circles, joining would be refused. The key is accepted
        # even then, so that the group's messages are decrypted as they arrive.
        if self._context.catch_up.progress is not None and await self._has_key(pending):
            return
        circle = await asyncio.to_thread(self._service.peer_for("").circles.get, pending.id)
        # The minutes list somebody who has left until the steward records that. Without this test,
        # ``enter`` would take them for admitted, and publish that they join again.
        has_left = circle is not None and self._context.keyring.id in circle.leavers()
        is_over = has_left or time.time() > pending.accepted_s + AWAITED_S_MAX
        if is_over or await enter(self._service, pending):
            await self.forget(pending.id)

    async def _has_key(self, pending: PendingCircle) -> bool:
        return pending.group in await asyncio.to_thread(self._service.groups.memberships.joined)

    def _seek_steward_feeds(self) -> None:
        """Name the feeds to fetch for the saved admissions, in place of the last list.

        The feeds of a circle's creator and stewards hold its minutes and keys. ``inf`` lifts the
        size limits, and ``is_private`` keeps strangers from learning that this peer wants them.
        """
        saved = admissions(self._context)
        feeds = {
            feed: inf
            for admission in saved
            for feed in (admission.circle.creator, *admission.stewards)
        }
        self._context.shell.deliver(FeedsSought("admissions", feeds, inf, is_private=True))

    async def _save(self, circle_id: MsgId, admission: Admission | None) -> None:
        """Replace the saved admission to a circle, or delete it with None. Raises ApiError."""
        context = self._context
        others = [other for other in admissions(context) if other.circle.id != circle_id]
        value = to_json([*others, admission] if admission else others) or None
        with store_errors():
            saved = context.store.local.set_setting(ADMISSIONS, value, is_durable=True)
            self._seek_steward_feeds()
            self._service.circle_feeds.wake()  # its next check wakes ``_watch``
            context.hub.notify("invite")  # for open pages
            # The write must not be cancelled together with this task.
            await asyncio.shield(asyncio.wrap_future(saved))
