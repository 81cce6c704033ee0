"""Web Push as an outlet: each notification is sent in its own task, and retried for a while."""

import asyncio
from contextlib import suppress
from typing import TYPE_CHECKING

import msgspec
from msgspec.structs import replace

from lichen.apps.activity.outlets import Outlet
from lichen.sdk import ApiError, Peer, Subscription, later

if TYPE_CHECKING:
    from lichen.apps.activity.news import Fresh

WAITS_S = (0.0, 60.0, 300.0, 1800.0)
"""The wait before each attempt. After the last, only the pages show what is new."""

_notifications_of = later("lichen.apps.activity.push_texts:notifications_of")


class PushOutlet(Outlet):
    """Notifies every device that has subscribed."""

    CLOCK_S = 600.0  # fifty peers may share a process, and reminders come a day ahead

    def __init__(self, peer: Peer) -> None:
        super().__init__(peer)
        self._sending: dict[tuple[str, str], asyncio.Task[None]] = {}
        """By device and tag. As on the phone, a notification replaces one with the same tag."""

    async def run(self) -> None:
        """Notify until cancelled, and then give up what is not sent yet."""
        try:
            await super().run()
        finally:
            for task in self._sending.values():
                task.cancel()

    def _is_on(self) -> bool:
        return bool(self._subscribed()) and self._peer.push.is_available()

    def _subscribed(self) -> dict[str, Subscription]:
        return {id_: each for id_, each in self._peer.push.subscriptions().items() if each.address}

    async def _notify(self, fresh: "Fresh") -> None:
        self._sending = {key: task for key, task in self._sending.items() if not task.done()}
        for device_id, subscription in self._subscribed().items():
            for each in await _notifications_of(self._peer, subscription, fresh):
                if earlier := self._sending.get((device_id, each.tag)):
                    earlier.cancel()
                work = self._deliver(device_id, subscription, msgspec.json.encode(each))
                self._sending[device_id, each.tag] = asyncio.create_task(work)

    async def _deliver(self, device_id: str, subscription: Subscription, json: bytes) -> None:
        for wait_s in WAITS_S:
            await asyncio.sleep(wait_s)
            if not self._current(device_id, subscription):
                return
            outcome = await self._peer.push.send(device_id, subscription, json)
            if current := self._current(device_id, subscription):
                address = "" if outcome == "gone" else current.address
                changed = replace(current, address=address, has_failed=outcome != "sent")
                if changed != current:
                    with suppress(ApiError):  # every page reports a full disk
                        self._peer.push.save(device_id, changed)
            if outcome != "failed":
                return

    def _current(self, device_id: str, known: Subscription) -> Subscription | None:
        """Return the stored form of a subscription, unless its user has ended or changed it."""
        found = self._subscribed().get(device_id)
        return found if found and found == replace(known, has_failed=found.has_failed) else None
