"""The way through the home router: a forwarded IPv4 port, and the global IPv6 address.

``Reach`` runs ``keep_mapped`` while the owner has this way switched on, and offers the reported
addresses to friends. A *mapping* is the router's rule that forwards an *outer* port to this peer,
for a limited lifetime. It can be requested by PCP, NAT-PMP or UPnP, each with a ``Client``. Until
one succeeds, they are *probed* with a request that changes nothing, each a moment after the last,
and tried in the order of the router's answers. IPv6 needs no forwarding, so its address is offered
at once, and PCP only tries to open the firewall.

Each renewal is a whole request, so it also restores what a restarted router has forgotten, and
shows a new outer address. Nothing is sent with a proxy, or for an address on which the peer does
not listen. A *cause* is a short code for programs, such as ``second-nat``.
"""

import asyncio
from contextlib import suppress
from functools import partial

from lichen.features.reach import routers
from lichen.features.reach.gateway import find_gateway
from lichen.features.reach.nonces import Grants, adopt_released
from lichen.features.reach.pcp_clients import NatPmp, Pcp
from lichen.features.reach.routers import (
    FAULT,
    NO_ANSWER,
    REFUSED,
    SECOND_NAT,
    Client,
    RefusalError,
    Target,
)
from lichen.features.reach.upnp_client import Upnp
from lichen.features.reach.way import Report, WayState
from lichen.feed.addresses import NetAddress, encode_address, is_public
from lichen.gossip.connections.schedule import MAYBE_DENIED
from lichen.node.logs import log
from lichen.node.net.failures import DENIAL
from lichen.node.net.own_addresses import WORLD, global_ipv6, source_address
from lichen.node.net.transports.transport import EVERY_IPV4, EVERY_IPV6
from lichen.node.runtime.context import Context
from lichen.node.tasks import wait_at_most
from lichen.system.local_network import MaybeDeniedError
from lichen.words import N_

HEAD_START_S = 0.3  # of each protocol before the next; a router at home answers within 0.05 s
RETRY_S = 60.0  # after a failure: a router needs about as long to restart
REFUSAL_S = 3.0  # until a refusal is shown, although another protocol may still answer
REMOVE_S_MAX = 2.0  # the exit waits for this; what is not removed expires
REMOVE_PERMANENT_S_MAX = 12.0  # two calls to a slow router, for what would never expire

PORT_SETTING = "mapping-port"
"""The outer port that was last granted. It is asked for again, since friends know it."""

_EXPLANATIONS = {
    "proxy": N_("With a proxy, your router is not asked: that would reveal where you are."),
    "not-listening": N_(
        "Your Lichen does not listen on the network that leads to the internet. "
        "Start it without --host."
    ),
    "no-gateway": N_("No router was found. This computer is offline, or uses a VPN."),
    NO_ANSWER: N_(
        "Your router does not answer. Check that UPnP or PCP is on in its settings, and that no "
        "firewall on this computer blocks them."
    ),
    MAYBE_DENIED: DENIAL,
    FAULT: N_("Your router answers, but fails to open a port. Restart it, or choose another way."),
    REFUSED: N_(
        "Your router refuses to open a port. Allow that for this computer in its settings."
    ),
    SECOND_NAT: N_(
        "Your router reports no public address. It is probably offline, or behind a second router "
        "at your home or at your provider, which Lichen cannot ask for a port."
    ),
}
_CAUSES = (NO_ANSWER, MAYBE_DENIED, FAULT, REFUSED, SECOND_NAT)
"""If the protocols fail differently, the cause that comes last here is shown."""


async def keep_mapped(context: Context, port: int, report: Report) -> None:
    """Keep the port open to the internet until cancelled.

    The cause is that of IPv4: ``pcp``, ``nat-pmp``, ``upnp``, ``public`` for a machine that needs
    no mapping, or why there is none. An IPv6 address comes last, and alone makes the way ready.
    """
    ipv4 = ipv6 = WayState("trying")
    report(ipv4)
    # An earlier version may have left a PCP mapping, which only its saved nonce can renew or
    # delete.
    adopt_released(context.store.local, routers.LIFETIME_S)

    def update(is_ipv6: bool, state: WayState) -> None:
        nonlocal ipv4, ipv6
        before = _combined_state(ipv4, ipv6)
        if is_ipv6:
            ipv6 = state
        else:
            ipv4 = state
        if (joined := _combined_state(ipv4, ipv6)) != before:
            report(joined)

    async with asyncio.TaskGroup() as tasks:
        for is_ipv6 in (False, True):
            tasks.create_task(_Lease(context, port, is_ipv6, partial(update, is_ipv6)).keep())


def _combined_state(ipv4: WayState, ipv6: WayState) -> WayState:
    """Return one state for both IP versions, with the cause and explanation of IPv4."""
    state = "ready" if ipv4.state == "failed" and ipv6.addresses else ipv4.state
    return WayState(state, ipv4.addresses + ipv6.addresses, ipv4.cause, ipv4.explanation)


class _Lease:
    """The open port of one IP version."""

    def __init__(self, context: Context, port: int, is_ipv6: bool, report: Report) -> None:
        self._context = context
        self._port = port
        self._is_ipv6 = is_ipv6
        self._report = report
        self._client: Client | None = None
        """The client whose mapping may exist."""

    async def keep(self) -> None:
        """Renew or retry until cancelled, and then remove the mapping."""
        try:
            while True:
                try:
                    wait_s = await self._refresh()
                except RefusalError as error:
                    self._report_failed(str(error))
                    wait_s = None
                if wait_s is None:
                    await self._remove()
                await asyncio.sleep(wait_s or RETRY_S)
        finally:
            await self._remove()

    async def _refresh(self) -> float | None:
        """Make or renew the mapping. Return the seconds until its renewal; None if it has none.

        Raises RefusalError if there is no address to offer.
        """
        # The own address towards the internet, or "" if there is none.
        host = global_ipv6() if self._is_ipv6 else source_address(WORLD[0])
        if self._context.route.proxy is not None:
            raise RefusalError("proxy")
        every_host = EVERY_IPV6 if self._is_ipv6 else EVERY_IPV4
        if self._context.settings.host not in {"", host, every_host}:
            raise RefusalError("not-listening")
        if not host:
            raise RefusalError("no-gateway")
        if not self._is_ipv6 and not is_public(host, set()):
            return await self._map(host)
        # The own address is public, so it needs no forwarding.
        self._report_ready(host, self._port, "public")
        with suppress(RefusalError):  # whether a firewall is in the way, only a friend can tell
            return await self._map(host) if self._is_ipv6 else None
        return None

    async def _map(self, host: str) -> float:
        """Renew the mapping, or else try all protocols. Return the seconds until the renewal."""
        try:
            gateway = await find_gateway(is_ipv6=self._is_ipv6)
        except MaybeDeniedError as error:
            raise RefusalError(MAYBE_DENIED) from error
        if not gateway:
            raise RefusalError("no-gateway")
        target = Target(gateway, host, self._port)
        local = self._context.store.local
        if self._client is not None and self._client.target == target:
            with suppress(OSError):
                return await self._request_mapping(self._client)
            # The router may take the next request for a renewal, and those must be this far apart.
            if isinstance(self._client, Pcp):
                await asyncio.sleep(routers.RENEW_S_MIN)
        await self._remove()
        others = () if self._is_ipv6 else (NatPmp(target), Upnp(target, local))
        return await self._try_all(Pcp(target, Grants(local, is_ipv6=self._is_ipv6)), *others)

    async def _try_all(self, *clients: Client) -> float:
        """Try clients in the order in which the router answers their probes, until one succeeds.

        Return the seconds until the renewal. Raises RefusalError if all fail.
        """
        initial_probes = [
            asyncio.create_task(_probe(client, index * HEAD_START_S))
            for index, client in enumerate(clients)
        ]
        probes = list(initial_probes)
        cause = NO_ANSWER
        try:
            while probes:
                wait_s = REFUSAL_S if probes[0] in initial_probes else HEAD_START_S
                await asyncio.wait(probes, timeout=wait_s, return_when=asyncio.FIRST_COMPLETED)
                if (probe := next((task for task in probes if task.done()), None)) is None:
                    # Show a clear refusal already, while the slow protocols can still succeed. The
                    # IPv6 address stays offered anyway.
                    if cause in {REFUSED, SECOND_NAT} and not self._is_ipv6:
                        self._report_failed(cause)
                    continue
                probes.remove(probe)
                try:
                    return await self._request_mapping(probe.result())
                except OSError as error:
                    log.info("mapping-failed", ipv6=self._is_ipv6, reason=repr(error))
                    has_answered = probe.exception() is None
                    cause = max(cause, _cause_of(error, has_answered), key=_CAUSES.index)
                    await self._remove()
                    # A gateway can have several UPnP devices, and another may be the router.
                    if has_answered and (alternative := probe.result().alternative()):
                        probes.append(asyncio.create_task(_probe(alternative, 0)))
        finally:
            for task in probes:
                task.cancel()
            await asyncio.gather(*probes, return_exceptions=True)
        raise RefusalError(cause)

    async def _request_mapping(self, client: Client) -> float:
        """Ask one client for the mapping, and return the seconds until its renewal.

        Raises OSError.
        """
        local = self._context.store.local
        saved_port = None if self._is_ipv6 else local.setting(PORT_SETTING)
        # Set first: the mapping can exist even if the answer is lost or refused here.
        self._client = client
        answer = await client.map(saved_port if isinstance(saved_port, int) else self._port)
        is_wrong_version = (":" in answer.host) != self._is_ipv6
        if not answer.port or not answer.lifetime_s or is_wrong_version:
            raise RefusalError(FAULT)
        if not self._is_ipv6:
            if answer.port != saved_port:
                local.set_setting(PORT_SETTING, answer.port)
            self._report_ready(answer.host, answer.port, client.name)
        # Half of the lifetime, within bounds, since a router can grant any.
        return max(min(answer.lifetime_s, routers.LIFETIME_S) / 2, routers.RENEW_S_MIN)

    async def _remove(self) -> None:
        """Try for a limited time to remove the mapping, and forget its client."""
        if self._client is not None:
            wait_s = REMOVE_PERMANENT_S_MAX if self._client.is_permanent else REMOVE_S_MAX
            with suppress(OSError):
                await wait_at_most(wait_s, self._client.unmap())
            self._client = None

    def _report_failed(self, cause: str) -> None:
        self._report(WayState("failed", (), cause, _EXPLANATIONS[cause]))

    def _report_ready(self, host: str, port: int, cause: str) -> None:
        address = encode_address(NetAddress(host, port, self._context.keyring.id))
        self._report(WayState("ready", (address,), cause))


def _cause_of(error: OSError, has_answered: bool) -> str:
    """Return the cause for an error. ``has_answered`` says that the probe got an answer."""
    if isinstance(error, RefusalError):
        return str(error)
    if isinstance(error, MaybeDeniedError):
        return MAYBE_DENIED
    return FAULT if has_answered else NO_ANSWER


async def _probe(client: Client, delay_s: float) -> Client:
    await asyncio.sleep(delay_s)
    await client.probe()
    return client
