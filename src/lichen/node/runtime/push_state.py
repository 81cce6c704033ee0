"""What a peer remembers about push services while it runs: their tokens, and requests to wait.

A notification reaches a device through the push service of its browser's maker. Each request has a
signed *token* that identifies the sender, and a service may answer with ``Retry-After``.
``node/interface/push.py`` sends the requests, and uses this state to reuse a token and to wait as
long as it was asked to. Nothing is saved. All times are Unix times.
"""

from collections.abc import Callable

import msgspec

TOKEN_REUSE_S = 6 * 3600
"""How long a token is reused: half of its validity. Apple allows one new token an hour."""
RETRY_AFTER_S_MAX = 6 * 3600
"""The longest wait that a push service can ask for."""


class Channel(msgspec.Struct):
    """The state of sending to one device through one push service."""

    scope: tuple[str, ...]
    """All that the token depends on: whose key signs it, the site, and the service."""
    token: str = ""
    signed_s: float = 0
    """When ``token`` was first used."""
    retry_s: float = 0
    """When the pause that the service has asked for ends."""

    def choose_token(self, new: str, now_s: float) -> str:
        """Return the token to send: the last one, or ``new`` if that is missing or too old.

        One that seems to be from the future, after the clock was set back, is replaced too.
        """
        if not self.token or not 0 <= now_s - self.signed_s < TOKEN_REUSE_S:
            self.token = new
            self.signed_s = now_s
        return self.token

    def pause(self, wait_s: float, now_s: float) -> None:
        """Note a ``Retry-After``. It never shortens an earlier one."""
        if wait_s > self.wait_s(now_s):
            self.retry_s = now_s + min(wait_s, RETRY_AFTER_S_MAX)

    def wait_s(self, now_s: float) -> float:
        """Return what is left of the pause. A clock that was set far back ends it."""
        left_s = self.retry_s - now_s
        return left_s if 0 < left_s <= RETRY_AFTER_S_MAX else 0


class PushState:
    """The channel of each device, and the function that delivers announcements."""

    __slots__ = ("channels", "on_announce")

    def __init__(self) -> None:
        self.channels: dict[str, Channel] = {}
        self.on_announce: Callable[[str, str, str], None] | None = None
        """Notifies all devices of a sentence, with a path and a tag. The activity app sets it."""

    def channel(self, device_id: str, *scope: str) -> Channel:
        """Return a device's channel, which is new if its scope has changed."""
        channel = self.channels.get(device_id)
        if channel is None or channel.scope != scope:
            self.channels[device_id] = Channel(scope)
        return self.channels[device_id]
