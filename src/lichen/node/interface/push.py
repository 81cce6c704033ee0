"""Web Push (RFC 8030): the subscriptions of the owner's devices, and sending to them.

A *device* is a phone or another browser that is paired with this peer. Its browser *subscribes* at
its maker's *push service*, with a public key from ``Push.key``. The peer then posts encrypted
notifications to the subscription's address, with a token signed by the matching secret key. The
activity app decides what is sent and when to retry; this module stores and sends.

A subscription is stored with its device, so it ends with that session and is in no backup. The
sender's key is derived for each device, so it does not tell a push service which belong together. A
device's *channel* (``runtime/push_state.py``) remembers its last signed token, and how long the
push service has asked the peer to wait.
"""

import asyncio
import hmac
import time
from collections.abc import Callable
from contextlib import suppress
from http import HTTPStatus
from importlib.util import find_spec
from typing import Literal
from urllib.parse import urlsplit

import msgspec

from lichen.feed.boxes.hidden import Hidden
from lichen.node.errors import ApiError
from lichen.node.logs import log
from lichen.node.net.http import HttpClient, parse_wait
from lichen.node.runtime.context import Context
from lichen.node.runtime.declared_settings import LANGUAGE
from lichen.node.runtime.devices import Devices
from lichen.words import LANGUAGES, Words, words_for

Outcome = Literal["sent", "failed", "refused", "gone"]
"""What became of a notification.

``sent``: the push service has accepted it. ``failed``: the service was busy, out of order or
unreachable, so a retry may help. ``refused``: a retry will not help. ``gone``: the subscription has
ended.
"""

TOPIC_CHARACTERS = 32
"""The length of the header ``Topic``, which is the most that RFC 8030 allows."""
_BUSY = frozenset({HTTPStatus.NOT_ACCEPTABLE, HTTPStatus.TOO_MANY_REQUESTS})
"""The statuses that ask for a later retry. Microsoft's service throttles a sender with 406."""


class Subscription(Hidden, frozen=True):
    """Where the notifications for one device go, and what its user has chosen."""

    address: str
    """The browser's ``PushSubscription`` as JSON.

    Empty once the push service says that it is gone.
    """
    site: str
    """The host name at which the device uses Lichen.

    Push services ask the sender for a contact, which is ``postmaster@`` this name.
    """
    language: str
    wants_chat: bool = True
    """The user wants notifications of all chat messages, and not only of mentions."""
    shows_text: bool = False
    """Notifications may show the text of a message."""
    has_failed: bool = False
    """The push service did not accept the last notification."""
    is_renewed: bool = False
    """A page has subscribed again by itself, and no notification was accepted since.

    Until one is, a further renewal needs a tap by the user.
    """
    made_by: str = ""
    """The id of the device whose key the browser got; if empty, the device's present id is used.

    A session that is carried elsewhere gets a new id, but its subscription stays bound to that key.
    """

    @property
    def service(self) -> str:
        """The host name of the push service; empty if there is none."""
        with suppress(ValueError):
            address = msgspec.json.decode(self.address, type=_Address)
            return urlsplit(address.endpoint).hostname or ""
        return ""


class _Address(Hidden, frozen=True):
    endpoint: str


class Push:
    """Notifications for the owner's devices, as ``peer.push``.

    A ``device_id`` is that of ``visit.device_id``.
    """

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
        subscriptions = {}
        for device_id, data in self._devices.subscriptions().items():
            # A damaged one is left out, so the device's page says that notifications are off.
            with suppress(ValueError):
                subscriptions[device_id] = msgspec.json.decode(data, type=Subscription)
        return subscriptions

    def save(self, device_id: str, subscription: Subscription | None) -> None:
        """Replace the subscription of a device; None ends it. Raises ApiError."""
        data = None if subscription is None else msgspec.json.encode(subscription)
        self._devices.set_subscription(device_id, data)
        channels = self._context.push_state.channels
        for ended in channels.keys() - {device.id for device in self._devices.all()}:  # unpaired
            del channels[ended]

    def words(self, subscription: Subscription) -> Words:
        """Return the language of the owner's settings, or else that of the device."""
        by_preference = LANGUAGE.read(self._context.store.local), subscription.language, "en"
        return words_for(next(code for code in by_preference if code in LANGUAGES))

    def announce(self, sentence: str, path: str, tag: str) -> None:
        """Notify every subscribed device in the background. Mark ``sentence`` with ``N_``.

        ``path`` is the page that the notification opens, and ``tag`` is as in ``send``. It does
        nothing unless ``deliver_with`` has set a function.
        """
        if deliver := self._context.push_state.on_announce:
            deliver(sentence, path, tag)

    def deliver_with(self, deliver: Callable[[str, str, str], None] | None) -> None:
        """Set the function behind ``announce``, or remove it with None.

        The activity app does so.
        """
        self._context.push_state.on_announce = deliver

    async def is_valid(self, subscription: Subscription) -> bool:
        """Return whether a message can be encrypted for a subscription. It sends nothing."""
        try:
            await asyncio.to_thread(_encode, b"", subscription, self._seed(subscription.made_by))
        except ValueError:
            return False
        return True

    def wait_s(self, device_id: str) -> float:
        """Return how long a device's push service wants no message. Until then ``send`` fails."""
        channel = self._context.push_state.channels.get(device_id)
        return channel.wait_s(time.time()) if channel else 0

    async def send(
        self, device_id: str, subscription: Subscription, json: bytes, tag: str = ""
    ) -> Outcome:
        """Send up to 3 KiB of JSON. Only after the result ``failed`` can a retry help.

        The notification replaces one with the same ``tag`` that still waits at the push service.
        The subscription's address must be a public one.
        """
        signer = subscription.made_by or device_id
        seed = self._seed(signer)
        scope = signer, subscription.site, subscription.service
        channel = self._context.push_state.channel(device_id, *scope)
        if channel.wait_s(time.time()):
            return "failed"
        try:
            url, body, headers = await asyncio.to_thread(_encode, json, subscription, seed)
            # An earlier token is used again for some hours, since Apple limits new ones.
            headers["authorization"] = channel.choose_token(headers["authorization"], time.time())
            if tag:
                headers["Topic"] = self._topic(device_id, tag)
            response = await self._http_client.send("POST", url, body, headers)
        except ValueError:  # such as a malformed subscription
            return "refused"
        except ApiError as error:
            log.warning("push-failed", reason=error.slug)
            return "failed" if error.slug == "unreachable" else "refused"
        if response.status < HTTPStatus.MULTIPLE_CHOICES:  # 2xx
            return "sent"
        log.warning("push-failed", status=response.status)
        retry_after = dict(response.headers).get(b"retry-after", b"").decode(errors="replace")
        channel.pause(parse_wait(retry_after, time.time()), time.time())
        return _outcome_of(response.status)

    def _topic(self, device_id: str, tag: str) -> str:
        """Return the header ``Topic`` for a tag. The push service can read it.

        So it differs for each device, and nobody else can compute it.
        """
        key = self._context.keyring.derive_keys(b"lichen push topic " + device_id.encode())[-1]
        return hmac.digest(key, tag.encode(), "sha256").hex()[:TOPIC_CHARACTERS]

    def _seed(self, device_id: str) -> bytes:
        """Return the secret from which the sender's key for a device is made.

        It is derived from the owner's first identity, the last in the list, so it stays the same
        after a move to a new one.
        """
        return self._context.keyring.derive_keys(b"lichen push to " + device_id.encode())[-1]


def _outcome_of(status: int) -> Outcome:
    if status in {HTTPStatus.NOT_FOUND, HTTPStatus.GONE}:
        return "gone"
    return "failed" if status in _BUSY or status >= HTTPStatus.INTERNAL_SERVER_ERROR else "refused"


def _public_key(seed: bytes) -> str:
    from lichen.node.net import web_push  # noqa: PLC0415 (slow, and needs an extra)

    return web_push.public_key(seed)


def _encode(
    json: bytes, subscription: Subscription, seed: bytes
) -> tuple[str, bytes, dict[str, str]]:
    """Return the URL, the encrypted body and the headers of a notification. Raises ValueError."""
    from lichen.node.net import web_push  # noqa: PLC0415 (slow, and needs an extra)

    return web_push.encode_push(json, subscription.address, seed, f"postmaster@{subscription.site}")
