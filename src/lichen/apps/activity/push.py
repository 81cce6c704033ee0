"""Web Push as an outlet: each notification is sent in its own task, and retried for a while.

On iOS a notification does not replace one with the same tag, and a worker may not drop it. So the
sender holds a chat's next notification back while its last one is unread.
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
"""The least wait before each attempt. After the last, only the pages show what is new."""
HOLD_S = 1800.0
"""The time between two notifications of an unread chat, where they do not replace each other."""
STACKING_SERVICE = ".push.apple.com"
"""The end of the host names through which such devices are notified."""

_news = later("lichen.apps.activity.news")
_texts = later("lichen.apps.activity.push_texts")


class _Hold(NamedTuple):
    """The post that a chat's last notification showed, and when the next may follow anyway."""

    post: MsgId
    until_s: float


class PushOutlet(Outlet):
    """Notifies every device that has subscribed."""

    CLOCK_S = 600.0  # fifty peers may share a process, and reminders come a day ahead

    def __init__(self, peer: Peer) -> None:
        super().__init__(peer)
        self._sending: dict[tuple[str, str], asyncio.Task[None]] = {}
        """By device and tag. A notification replaces an unsent one with the same tag."""
        self._holds: dict[tuple[str, str], _Hold] = {}

    @contextmanager
    def delivering(self) -> Iterator[None]:
        """Take announcements during a block, and then give up what is not sent yet."""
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
        return {id_: each for id_, each in self._peer.push.subscriptions().items() if each.address}

    async def _notify(self, fresh: "Fresh") -> None:
        now_s = time.monotonic()
        self._holds = {key: hold for key, hold in self._holds.items() if hold.until_s > now_s}
        due = [
            (device_id, subscription, each)
            for device_id, subscription in self._subscribed().items()
            for each in await _texts.notifications_of(self._peer, subscription, fresh)
        ]
        for delivery in due:  # all or none, since a failure repeats the round
            self._start(*delivery)

    def _announce(self, sentence: str, path: str, tag: str) -> None:
        if not self._is_on():
            return
        for device_id, subscription in self._subscribed().items():
            title = self._peer.push.words(subscription).translate(sentence)
            self._start(device_id, subscription, _texts.make_notification(title, "", path, tag))

    def _start(self, device_id: str, to: Subscription, notification: "Notification") -> None:
        self._sending = {key: task for key, task in self._sending.items() if not task.done()}
        key = device_id, notification.tag
        if earlier := self._sending.get(key):
            earlier.cancel()
        self._sending[key] = start_job("push", self._deliver(device_id, to, notification))

    async def _deliver(
        self, device_id: str, to: Subscription, notification: "Notification"
    ) -> None:
        key = device_id, notification.tag
        post = notification.post
        with suppress(ApiError, StoreError):  # every page reports a full or damaged disk
            hold = self._holds.get(key)
            if hold and await self._is_news(hold.post):
                await asyncio.sleep(hold.until_s - time.monotonic())
            is_sent = await self._send(device_id, to, notification)
            if is_sent and post and to.service.endswith(STACKING_SERVICE):
                self._holds[key] = _Hold(post, time.monotonic() + HOLD_S)

    async def _send(self, device_id: str, to: Subscription, notification: "Notification") -> bool:
        """Try for as long as it is wanted, and return whether the push service accepted it."""
        push = self._peer.push
        for wait_s in WAITS_S:
            await asyncio.sleep(wait_s)
            while asked_s := push.wait_s(device_id):  # noqa: ASYNC110 (it may have grown)
                await asyncio.sleep(asked_s)
            is_outdated = notification.post and not await self._is_news(notification.post)
            if is_outdated or not self._current(device_id, to):
                return False
            outcome = await push.send(device_id, to, notification.encode(), notification.tag)
            self._record(device_id, to, outcome)
            if outcome != "failed":
                return outcome == "sent"
        return False

    async def _is_news(self, post: MsgId) -> bool:
        return bool(await asyncio.to_thread(_news.is_still_news, self._peer, post))

    def _record(self, device_id: str, to: Subscription, outcome: str) -> None:
        if current := self._current(device_id, to):
            changed = replace(
                current,
                address="" if outcome == "gone" else current.address,
                has_failed=outcome != "sent",
                is_renewed=current.is_renewed and outcome != "sent",
            )
            if changed != current:
                with suppress(ApiError):  # a full disk does not end the attempts
                    self._peer.push.save(device_id, changed)

    def _current(self, device_id: str, known: Subscription) -> Subscription | None:
        """Return the stored form of a subscription, unless its user has ended or changed it."""
        found = self._subscribed().get(device_id)
        if found is None:
            return None
        expected = replace(known, has_failed=found.has_failed, is_renewed=found.is_renewed)
        return found if found == expected else None
