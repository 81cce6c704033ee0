"""What a peer remembers about push services while it runs: their tokens, and requests to wait."""

from collections.abc import Callable

import msgspec

TOKEN_REUSE_S = 6 * 3600
"""Apple asks for at most one new token an hour. A token is valid for twice this time."""
RETRY_AFTER_S_MAX = 6 * 3600
"""The longest wait that a push service can ask for."""


class Channel(msgspec.Struct):
    """The state of sending to one device through one push service."""

    scope: tuple[str, ...]
    """All that the token depends on."""
    token: str = ""
    signed_s: float = 0
    retry_s: float = 0

    def choose_token(self, new: str, now_s: float) -> str:
        """Return the token to send, which is ``new`` only if the last one is too old."""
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

    def channel(self, device_id: str, *scope: str) -> Channel:
        """Return a device's channel, which is new if its scope has changed."""
        known = self.channels.get(device_id)
        if known is None or known.scope != scope:
            self.channels[device_id] = Channel(scope)
        return self.channels[device_id]
