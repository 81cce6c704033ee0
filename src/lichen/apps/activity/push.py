"""Web Push as an outlet: notifications that reach a phone while Lichen is closed on it.

``Outlet`` calls ``_notify`` with what is new, and ``push_texts`` words it. A *subscription* holds a
device's address at its browser's *push service*, and the choices of its user. Each notification is
sent in its own task, so that a slow service delays no other device, and is retried for a while. A
notification replaces an earlier one with the same *tag*, which stands for its chat or subject.

On iOS it does not, and the browser's service worker may not drop it either. So for those devices a
*hold* keeps a chat's next notification back while its last one is unread. Holds and unsent
notifications are lost at a restart.
"""

import asyncio
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING, NamedTuple

from msgspec.structs import replace

from lichen.appkit.loops import start_job
from lichen.apps.activity.outlets import Outlet
from lichen.sdk import ApiError, MsgId, Peer, StoreError, Subscription, later

if TYPE_CHECKING:
    from lichen.apps.activity.news import Fresh
    from lichen.apps.activity.push_texts import Notification

WAITS_S = (0.0, 60.0, 300.0, 1800.0)
"""The least wait before each attempt. After the last attempt, the notification is given up."""
HOLD_S = 1800.0
"""The time between two notifications of an unread chat, where they do not replace each other."""
STACKING_SERVICE = ".push.apple.com"
"""How the host names of Apple's push service end, whose devices need holds."""

# Imported on first use, so that a peer without subscriptions does not load the queries.
_news = later("lichen.apps.activity.news")
_texts = later("lichen.apps.activity.push_texts")


class _Hold(NamedTuple):
    """The post that a chat's last notification showed, and when the next may follow anyway."""

    post: MsgId
    until_s: float
    """A time of ``time.monotonic``."""


class PushOutlet(Outlet):
    """Notifies every device that has subscribed."""

    # Checks without a message are rare: fifty peers may share a process, and reminders come a day
    # ahead.
    CLOCK_S = 600.0

    def __init__(self, peer: Peer) -> None:
        super().__init__(peer)
        self._sending: dict[tuple[str, str], asyncio.Task[None]] = {}
        """By device id and tag. A notification replaces an unsent one with the same tag."""
        self._holds: dict[tuple[str, str], _Hold] = {}
        """By device id and tag."""

    @contextmanager
    def delivering(self) -> Iterator[None]:
        """Serve ``peer.push.announce`` during a ``with`` block, and then give up what is unsent."""
        self._peer.push.deliver_with(self._announce)
        try:
            yield
        finally:
            self._peer.push.deliver_with(None)
            for task in self._sending.values():
                task.cancel()

    def _is_on(self) -> bool:
        return bool(self._subscribed()) and self._peer.push.is_available()

    def _subscribed(self) -> dict[str, Subscription]:
        """Return the subscriptions by device id, without those that the service says are gone."""
        subscriptions = self._peer.push.subscriptions()
        return {
            device_id: subscription
            for device_id, subscription in subscriptions.items()
            if subscription.address
        }

    async def _notify(self, fresh: "Fresh") -> None:
        now_s = time.monotonic()
        self._holds = {key: hold for key, hold in self._holds.items() if hold.until_s > now_s}
        due = [
            (device_id, subscription, notification)
            for device_id, subscription in self._subscribed().items()
            for notification in await _texts.notifications_of(self._peer, subscription, fresh)
        ]
        # Sending begins only once all are worded. After an unexpected error ``Outlet`` repeats the
        # round, which would send some of them twice.
        for delivery in due:
            self._start_delivery(*delivery)

    def _announce(self, sentence: str, path: str, tag: str) -> None:
        """Send every device a notice from outside Activity, such as of a newly paired phone."""
        if not self._is_on():
            return
        for device_id, subscription in self._subscribed().items():
            title = self._peer.push.words(subscription).translate(sentence)
            self._start_delivery(
                device_id, subscription, _texts.make_notification(title, "", path, tag)
            )

    def _start_delivery(
        self, device_id: str, subscription: Subscription, notification: "Notification"
    ) -> None:
        self._sending = {key: task for key, task in self._sending.items() if not task.done()}
        key = device_id, notification.tag
        if earlier := self._sending.get(key):
            earlier.cancel()
        self._sending[key] = start_job("push", self._deliver(device_id, subscription, notification))

    async def _deliver(
        self, device_id: str, subscription: Subscription, notification: "Notification"
    ) -> None:
        """Send a notification, and begin a hold for its chat if the device needs one.

        If the chat has a hold whose post is still unread, wait first until that hold ends.
        """
        key = device_id, notification.tag
        post = notification.post
        # A full or damaged disk needs no report from here, since every page shows it.
        with suppress(ApiError, StoreError):
            hold = self._holds.get(key)
            if hold and await self._is_still_news(hold.post):
                await asyncio.sleep(hold.until_s - time.monotonic())
            is_sent = await self._send(device_id, subscription, notification)
            # Only a notification of ordinary chat messages has a post. Mentions are not held back.
            if is_sent and post and subscription.service.endswith(STACKING_SERVICE):
                self._holds[key] = _Hold(post, time.monotonic() + HOLD_S)

    async def _send(
        self, device_id: str, subscription: Subscription, notification: "Notification"
    ) -> bool:
        """Try to send a notification, and return whether the push service has accepted it.

        The attempts end early if its post was read or hidden, or the subscription has changed.
        """
        push = self._peer.push
        for wait_s in WAITS_S:
            await asyncio.sleep(wait_s)
            # The service can ask for a pause, and prolong it in answer to another notification.
            while requested_s := push.wait_s(device_id):  # noqa: ASYNC110
                await asyncio.sleep(requested_s)
            is_outdated = notification.post and not await self._is_still_news(notification.post)
            if is_outdated or not self._stored_if_same(device_id, subscription):
                return False
            outcome = await push.send(
                device_id, subscription, notification.encode(), notification.tag
            )
            self._record_outcome(device_id, subscription, outcome)
            # "refused" and "gone" are final too: only after "failed" can a retry help.
            if outcome != "failed":
                return outcome == "sent"
        return False

    async def _is_still_news(self, post: MsgId) -> bool:
        return bool(await asyncio.to_thread(_news.is_still_news, self._peer, post))

    def _record_outcome(self, device_id: str, subscription: Subscription, outcome: str) -> None:
        """Save the outcome of an attempt in the subscription, for the pages to report.

        A subscription that is gone loses its address but keeps its user's choices, so that a page
        can renew it. An accepted notification clears ``is_renewed``, which allows another renewal
        without a tap.
        """
        if current := self._stored_if_same(device_id, subscription):
            changed = replace(
                current,
                address="" if outcome == "gone" else current.address,
                has_failed=outcome != "sent",
                is_renewed=current.is_renewed and outcome != "sent",
            )
            if changed != current:
                with suppress(ApiError):  # a full disk does not end the attempts
                    self._peer.push.save(device_id, changed)

    def _stored_if_same(self, device_id: str, subscription: Subscription) -> Subscription | None:
        """Return the stored form of a subscription, unless its user has ended or changed it."""
        stored = self._subscribed().get(device_id)
        if stored is None:
            return None
        # These two fields record outcomes, and are no choice of the user.
        expected = replace(subscription, has_failed=stored.has_failed, is_renewed=stored.is_renewed)
        return stored if stored == expected else None
