"""The nonces of PCP mappings that may still exist, and the routers that know them.

PCP (RFC 6887, whose sections are cited here) asks a router to forward a port. Such a *mapping*
belongs to a *nonce*, a random value in the request. A router renews or deletes a mapping only for
its nonce, so the client in ``pcp_clients.py`` saves each as a *grant*, for a run after a crash.

No other router may see that nonce (11.2). Many networks have the same addresses, so a router is
also recognised by its *epoch*: the seconds since it last lost its mappings (8.5). The same router's
epoch has grown by the time that has passed here.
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
"""The name of the setting with the grants, by ``is_ipv6``."""


class Epoch(msgspec.Struct, frozen=True):
    """One answer of a router about its epoch."""

    gateway: str
    host: str
    """The own address from which the gateway was asked."""
    seconds: int
    """The epoch, which the router read between the Unix times ``asked_s`` and ``answered_s``."""
    asked_s: float
    answered_s: float

    def continues(self, earlier: Epoch) -> bool:
        """Return whether the router of an earlier answer gave this one, with no restart since."""
        least_s = (self.asked_s - earlier.answered_s) * (1 - EPOCH_DRIFT) - EPOCH_ERROR_S
        most_s = (self.answered_s - earlier.asked_s) * (1 + EPOCH_DRIFT) + EPOCH_ERROR_S
        counted_s = self.seconds - earlier.seconds
        fits = least_s <= counted_s <= most_s or counted_s == 0  # a router that does not count
        return fits and (self.gateway, self.host) == (earlier.gateway, earlier.host)


class Grant(msgspec.Struct, frozen=True):
    """The nonce of a mapping, with the router that knows it."""

    nonce: bytes
    until_s: float
    """The Unix time at which the mapping expires."""
    epoch: Epoch | None = None
    """None for a nonce of an earlier version, which did not record the router.

    Any router matches.
    """
    first: bytes = b""
    """The oldest nonce that was saved for this router, or empty.

    A router may renew a mapping for any nonce, but delete it only for the one that made it.
    """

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
        """Return the grant that a router may hold, or None."""
        return next((grant for grant in self._read() if grant.is_known_to(router)), None)

    def replace(self, router: Epoch, grant: Grant | None) -> None:
        """Save a router's grant, or forget it for None, and forget the grants that have expired.

        Beyond ``GRANTS_MAX``, the oldest is dropped.
        """
        grants = [grant] if grant else []
        grants += (other for other in self._read() if not other.is_known_to(router))
        grants = [other for other in grants if router.asked_s < other.until_s][:GRANTS_MAX]
        self._local.set_setting(self._name, msgspec.to_builtins(grants) or None)

    def _read(self) -> list[Grant]:
        return msgspec.convert(self._local.setting(self._name) or [], list[Grant])


def adopt_released(local: Local, lifetime_s: int) -> None:
    """Turn the nonce of an earlier version into a grant for both IP versions, once.

    It counts for ``lifetime_s``, while its mapping can still exist.
    """
    if nonce := local.setting(RELEASED_SETTING):
        grant = Grant(bytes.fromhex(str(nonce)), time.time() + lifetime_s)
        for name in _SETTINGS.values():
            local.set_setting(name, msgspec.to_builtins([grant]))
        local.set_setting(RELEASED_SETTING, None)
