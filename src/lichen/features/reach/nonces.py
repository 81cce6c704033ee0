"""The nonces of PCP mappings that may still exist, and the routers that know them.

A router renews or deletes a mapping only for its nonce, and no other router may see that nonce
(RFC 6887, 11.2). Many networks have the same addresses, so a router is also recognised by its
epoch: the seconds since it last lost its mappings (8.5).
"""

import time

import msgspec

from lichen.store.local import Local

GRANTS_MAX = 4  # networks that a laptop visits within one lease
GRANT_S_MAX = 86_400  # whatever lifetime the router grants
EPOCH_ERROR_S = 2.0  # both sides round (8.5)
EPOCH_DRIFT = 1 / 16  # of the cheapest clocks (8.5)

RELEASED_SETTING = "mapping-nonce"
"""The one nonce that earlier versions sent to every router."""
_SETTINGS = {False: "mapping-grants-ipv4", True: "mapping-grants-ipv6"}


class Epoch(msgspec.Struct, frozen=True):
    """What a gateway told an own address about its epoch, between two Unix times."""

    gateway: str
    host: str
    seconds: int
    asked_s: float
    answered_s: float

    def continues(self, earlier: Epoch) -> bool:
        """Return whether this is the same router, and has not restarted."""
        least_s = (self.asked_s - earlier.answered_s) * (1 - EPOCH_DRIFT) - EPOCH_ERROR_S
        most_s = (self.answered_s - earlier.asked_s) * (1 + EPOCH_DRIFT) + EPOCH_ERROR_S
        counted_s = self.seconds - earlier.seconds
        fits = least_s <= counted_s <= most_s or counted_s == 0  # a router that does not count
        return fits and (self.gateway, self.host) == (earlier.gateway, earlier.host)


class Grant(msgspec.Struct, frozen=True):
    """The nonce of a mapping. Earlier versions did not record the router."""

    nonce: bytes
    until_s: float
    epoch: Epoch | None = None
    first: bytes = b""
    """The nonce of an earlier run. A router may renew for any nonce, but check it to delete."""

    def is_known_to(self, router: Epoch) -> bool:
        """Return whether the router that has just answered may hold the mapping."""
        is_same = self.epoch is None or router.continues(self.epoch)
        return is_same and router.asked_s < self.until_s


class Grants:
    """The saved grants of one IP version."""

    def __init__(self, local: Local, *, is_ipv6: bool) -> None:
        self._local = local
        self._name = _SETTINGS[is_ipv6]

    def find(self, router: Epoch) -> Grant | None:
        """Return the grant that a router may hold."""
        return next((each for each in self._read() if each.is_known_to(router)), None)

    def replace(self, router: Epoch, grant: Grant | None) -> None:
        """Save or forget the grant of a router, and forget those that have expired."""
        kept = [grant] if grant else []
        kept += (each for each in self._read() if not each.is_known_to(router))
        kept = [each for each in kept if router.asked_s < each.until_s][:GRANTS_MAX]
        self._local.set_setting(self._name, msgspec.to_builtins(kept) or None)

    def _read(self) -> list[Grant]:
        return msgspec.convert(self._local.setting(self._name) or [], list[Grant])


def adopt_released(local: Local, lifetime_s: int) -> None:
    """Keep the nonce of an earlier version for the next router, while its mapping can exist."""
    if nonce := local.setting(RELEASED_SETTING):
        grant = Grant(bytes.fromhex(str(nonce)), time.time() + lifetime_s)
        for name in _SETTINGS.values():
            local.set_setting(name, msgspec.to_builtins([grant]))
        local.set_setting(RELEASED_SETTING, None)
