"""Web Push (RFC 8030): the subscriptions of the owner's devices, and sending to them.

A subscription is stored with its device, so it ends with that session and is in no backup. The
sender's key is derived for each device, so it does not tell a push service which belong together.
"""

import asyncio
from contextlib import suppress
from http import HTTPStatus
from importlib.util import find_spec
from typing import Literal

import msgspec

from lichen.feed.boxes.hidden import Hidden
from lichen.node.errors import ApiError
from lichen.node.logs import log
from lichen.node.net.http import HttpClient
from lichen.node.runtime.context import Context
from lichen.node.runtime.devices import Devices
from lichen.words import LANGUAGES, Words, words_for

Outcome = Literal["sent", "failed", "refused", "gone"]


class Subscription(Hidden, frozen=True):
    """Where the notifications for one device go, and what its user has chosen."""

    address: str
    """The browser's ``PushSubscription`` as JSON. Empty once it is gone."""
    site: str
    """The host name at which the device uses Lichen. Push services ask for a contact."""
    language: str
    wants_chat: bool = True
    shows_text: bool = False
    has_failed: bool = False
    """The push service did not accept the last notification."""


class Push:
    """Notifications for the owner's devices, as ``peer.push``. They go by ``visit.device_id``."""

    __slots__ = ("_context", "_devices", "_http_client")

    def __init__(self, context: Context, devices: Devices, http_client: HttpClient) -> None:
        self._context = context
        self._devices = devices
        self._http_client = http_client

    def is_available(self) -> bool:
        """Return whether the extra ``hosting`` is installed, which ``key`` and ``send`` need."""
        return find_spec("webpush") is not None

    async def key(self, device_id: str) -> str:
        """Return the public key with which a device's browser subscribes."""
        return await asyncio.to_thread(_public_key, self._seed(device_id))

    def subscriptions(self) -> dict[str, Subscription]:
        """Return the subscription of each device that has one."""
        found = {}
        for device_id, data in self._devices.subscriptions().items():
            with suppress(ValueError):  # its page says that notifications are off
                found[device_id] = msgspec.json.decode(data, type=Subscription)
        return found

    def save(self, device_id: str, subscription: Subscription | None) -> None:
        """Replace the subscription of a device; None ends it. Raises ApiError."""
        data = None if subscription is None else msgspec.json.encode(subscription)
        self._devices.set_subscription(device_id, data)

    def words(self, subscription: Subscription) -> Words:
        """Return the language of the owner's settings, or else that of the device."""
        wanted = self._context.store.local.setting("language"), subscription.language, "en"
        return words_for(next(code for code in map(str, wanted) if code in LANGUAGES))

    async def send(self, device_id: str, subscription: Subscription, json: bytes) -> Outcome:
        """Send up to 3 KiB to a public address. Only after ``failed`` can a retry help."""
        try:
            request = await asyncio.to_thread(_encode, json, subscription, self._seed(device_id))
            status = await self._http_client.post(*request)
        except ValueError:
            return "refused"
        except ApiError as error:
            log.warning("push-failed", reason=error.slug)
            return "failed" if error.slug == "unreachable" else "refused"
        if status < HTTPStatus.MULTIPLE_CHOICES:
            return "sent"
        log.warning("push-failed", status=status)
        if status in {HTTPStatus.NOT_FOUND, HTTPStatus.GONE}:
            return "gone"
        is_busy = status == HTTPStatus.TOO_MANY_REQUESTS
        return "failed" if is_busy or status >= HTTPStatus.INTERNAL_SERVER_ERROR else "refused"

    def _seed(self, device_id: str) -> bytes:
        """Return a secret from the owner's first key, so that it stays the same after a move."""
        return self._context.keyring.derive_keys(b"lichen push to " + device_id.encode())[-1]


def _public_key(seed: bytes) -> str:
    from lichen.node.net import web_push  # noqa: PLC0415 (slow, and needs an extra)

    return web_push.public_key(seed)


def _encode(json: bytes, to: Subscription, seed: bytes) -> tuple[str, bytes, dict[str, str]]:
    from lichen.node.net import web_push  # noqa: PLC0415 (slow, and needs an extra)

    return web_push.encode_push(json, to.address, seed, f"postmaster@{to.site}")
