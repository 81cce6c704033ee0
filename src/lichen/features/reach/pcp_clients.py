"""Ask the gateway for a port by PCP (RFC 6887) and by its predecessor NAT-PMP (RFC 6886).

A *mapping* is the router's rule that forwards an *outer* port to this peer, for a limited lifetime.
``mapping.py`` calls a client's ``probe`` first, then ``map`` for the mapping and for each renewal,
and ``unmap`` at the end. An answer's ``result`` is 0 for success. ``SECOND_NAT`` means that the
router has no public address, so its mapping would be useless.

A PCP mapping belongs to a *nonce*, a random value that is needed to renew or delete it, and that no
other router may see. A ``Grant`` is a nonce with the router that knows it, and ``Grants`` saves
them for a run after a crash. Many networks have the same addresses, so a router is also recognised
by its *epoch*: the seconds since it last lost its mappings.
"""

import secrets
import time
from functools import partial

from lichen.features.reach import routers
from lichen.features.reach.nonces import GRANT_S_MAX, Epoch, Grant, Grants
from lichen.features.reach.routers import (
    FAULT,
    LIFETIME_S,
    REFUSED,
    SECOND_NAT,
    Client,
    RefusalError,
    Target,
    require_public,
)
from lichen.wire import pcp

_NOT_AUTHORIZED = 2
_PCP_CAUSES = {
    _NOT_AUTHORIZED: REFUSED,
    7: SECOND_NAT,  # network failure
    8: SECOND_NAT,  # no resources, as miniupnpd calls a private address
    12: SECOND_NAT,  # the request has passed another NAT
}
_PMP_CAUSES = {_NOT_AUTHORIZED: REFUSED, 3: SECOND_NAT}  # 3: network failure


class Pcp(Client):
    """PCP, which also opens IPv6 firewalls.

    The network can change unnoticed, so a nonce is sent again only after the epoch was checked.
    """

    name = "pcp"

    def __init__(self, target: Target, grants: Grants) -> None:
        super().__init__(target)
        self._grants = grants
        self._grant: Grant | None = None
        """The grant of this client's last request; None before the first."""
        self._epoch: Epoch
        """Set by ``probe``."""

    async def probe(self) -> None:
        """Ask for the epoch."""
        gateway, host, _ = self.target
        asked_s = time.time()
        answer = await _ask(self.target, pcp.encode_announce(host))
        self._epoch = Epoch(gateway, host, answer.epoch_s, asked_s, time.time())

    async def map(self, outer_port: int) -> pcp.RouterAnswer:
        """Renew the mapping, or ask with a new nonce. That of an earlier run is the last resort."""
        if grant := await self._current_grant():
            answer = await self._request(grant.nonce, outer_port, is_renewal=True)
        else:
            answer = await self._request(secrets.token_bytes(pcp.NONCE_BYTES), outer_port)
            # The router may still hold the mapping of a run that crashed.
            if answer.result == _NOT_AUTHORIZED and (grant := self._grants.find(self._epoch)):
                answer = await self._request(grant.nonce, outer_port, is_renewal=True)
        # Save the nonce if it was accepted, or if the router knew it before. A refused new one must
        # not replace a saved one.
        if grant or not answer.result:
            self._grants.replace(self._epoch, self._grant)
        if answer.result:
            raise RefusalError(_PCP_CAUSES.get(answer.result, FAULT))
        require_public(answer.host)
        return answer

    async def unmap(self) -> None:
        """Delete the mapping by asking for a lifetime of 0, unless the router has changed."""
        if grant := await self._current_grant():
            _, host, port = self.target
            request = pcp.encode_map(host, grant.nonce, port, outer_port=0, lifetime_s=0)
            answer = await _ask(self.target, request)
            # Some routers renew a mapping for any nonce, but delete it only for the one that made
            # it.
            if answer.result == _NOT_AUTHORIZED and grant.first:
                request = pcp.encode_map(host, grant.first, port, outer_port=0, lifetime_s=0)
                await _ask(self.target, request)
            if (saved := self._grants.find(self._epoch)) and saved.nonce == grant.nonce:
                self._grants.replace(self._epoch, None)

    async def _current_grant(self) -> Grant | None:
        """Return the grant of this client, if the gateway is still the router that knows it."""
        if self._grant is None:
            return None
        await self.probe()
        return self._grant if self._grant.is_known_to(self._epoch) else None

    async def _request(
        self, nonce: bytes, outer_port: int, *, is_renewal: bool = False
    ) -> pcp.RouterAnswer:
        """Ask for the mapping with a nonce, which becomes this client's grant."""
        _, host, port = self.target
        saved = self._grants.find(self._epoch)
        first = (saved.first or saved.nonce) if saved else b""
        # The mapping can exist even if the answer is lost.
        self._grant = Grant(nonce, time.time() + LIFETIME_S, self._epoch, first)
        request = pcp.encode_map(host, nonce, port, outer_port, LIFETIME_S)
        # An IPv6 request is repeated as slowly as a renewal. A repetition would renew the opening
        # in the firewall, which the router software miniupnpd 2.3.1 then refuses to delete.
        answer = await _ask(self.target, request, is_renewal=is_renewal or ":" in host)
        # The router has granted more than was asked for, so the nonce is needed for longer.
        if not answer.result and answer.lifetime_s > LIFETIME_S:
            until_s = time.time() + min(answer.lifetime_s, GRANT_S_MAX)
            self._grant = Grant(nonce, until_s, self._epoch, first)
        return answer


class NatPmp(Client):
    """NAT-PMP, which has no nonces and maps only IPv4."""

    name = "nat-pmp"

    async def probe(self) -> None:
        """Ask for the outer address."""
        await _ask(self.target, pcp.PMP_ADDRESS_REQUEST)

    async def map(self, outer_port: int) -> pcp.RouterAnswer:
        """Ask for the outer address, which a mapping's answer lacks, and then for the mapping."""
        outer = await self._request(pcp.PMP_ADDRESS_REQUEST)
        require_public(outer.host)
        answer = await self._request(pcp.encode_pmp_map(self.target.port, outer_port, LIFETIME_S))
        return pcp.RouterAnswer(0, outer.host, answer.port, answer.lifetime_s)

    async def unmap(self) -> None:
        """Delete the mapping by asking for a lifetime of 0."""
        await self._request(pcp.encode_pmp_map(self.target.port, outer_port=0, lifetime_s=0))

    async def _request(self, request: bytes) -> pcp.RouterAnswer:
        answer = await _ask(self.target, request)
        if answer.result:
            raise RefusalError(_PMP_CAUSES.get(answer.result, FAULT))
        return answer


async def _ask(target: Target, request: bytes, *, is_renewal: bool = False) -> pcp.RouterAnswer:
    """Send a request until the gateway answers it. Raises OSError if it does not.

    With ``is_renewal``, the repetitions keep the distance that PCP demands between renewals.
    """
    parse = partial(pcp.parse_answer, request)
    resend_s = routers.RENEW_S_MIN if is_renewal else routers.RESEND_S
    rounds = [[(request, target.gateway)]]
    return await routers.repeat(target, rounds, pcp.PORT, parse, resend_s=resend_s)
