"""The way through the home router: a forwarded IPv4 port, and the global IPv6 address.

Each renewal is a whole request, so it also restores what a restarted router has forgotten, and
shows a new outer address. Nothing is sent with a proxy, or for an address on which the peer does
not listen.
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
from lichen.node.net.monitor import WORLD, global_ipv6, source_address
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
    adopt_released(context.store.local, routers.LIFETIME_S)

    def update(is_ipv6: bool, state: WayState) -> None:
        nonlocal ipv4, ipv6
        before = _join(ipv4, ipv6)
        if is_ipv6:
            ipv6 = state
        else:
            ipv4 = state
        if (joined := _join(ipv4, ipv6)) != before:
            report(joined)

    async with asyncio.TaskGroup() as tasks:
        for is_ipv6 in (False, True):
            tasks.create_task(_Lease(context, port, is_ipv6, partial(update, is_ipv6)).keep())


def _join(ipv4: WayState, ipv6: WayState) -> WayState:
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
        """Make or renew the mapping. Return the seconds until its renewal; None if it has none."""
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
        self._report_ready(host, self._port, "public")
        with suppress(RefusalError):  # whether a firewall is in the way, only a friend can tell
            return await self._map(host) if self._is_ipv6 else None
        return None

    async def _map(self, host: str) -> float:
        """Renew, or else start anew."""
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
                return await self._ask(self._client)
            if isinstance(self._client, Pcp):  # the router may take the next request for a renewal
                await asyncio.sleep(routers.RENEW_S_MIN)
        await self._remove()
        others = () if self._is_ipv6 else (NatPmp(target), Upnp(target, local))
        return await self._try_all(Pcp(target, Grants(local, is_ipv6=self._is_ipv6)), *others)

    async def _try_all(self, *clients: Client) -> float:
        """Try clients in the order in which the router answers them."""
        first = [
            asyncio.create_task(_probe(client, place * HEAD_START_S))
            for place, client in enumerate(clients)
        ]
        probes = list(first)
        cause = NO_ANSWER
        try:
            while probes:
                wait_s = REFUSAL_S if probes[0] in first else HEAD_START_S
                await asyncio.wait(probes, timeout=wait_s, return_when=asyncio.FIRST_COMPLETED)
                if (probe := next((each for each in probes if each.done()), None)) is None:
                    if cause in {REFUSED, SECOND_NAT} and not self._is_ipv6:
                        self._report_failed(cause)
                    continue
                probes.remove(probe)
                try:
                    return await self._ask(probe.result())
                except OSError as error:
                    log.info("mapping-failed", ipv6=self._is_ipv6, reason=repr(error))
                    has_answered = probe.exception() is None
                    cause = max(cause, _cause_of(error, has_answered), key=_CAUSES.index)
                    await self._remove()
                    if has_answered and (other := probe.result().alternative()):
                        probes.append(asyncio.create_task(_probe(other, 0)))
        finally:
            for task in probes:
                task.cancel()
            await asyncio.gather(*probes, return_exceptions=True)
        raise RefusalError(cause)

    async def _ask(self, client: Client) -> float:
        local = self._context.store.local
        saved = None if self._is_ipv6 else local.setting(PORT_SETTING)
        self._client = client
        answer = await client.map(saved if isinstance(saved, int) else self._port)
        if not answer.port or not answer.lifetime_s or (":" in answer.host) != self._is_ipv6:
            raise RefusalError(FAULT)
        if not self._is_ipv6:
            if answer.port != saved:  # friends know this port
                local.set_setting(PORT_SETTING, answer.port)
            self._report_ready(answer.host, answer.port, client.name)
        return max(min(answer.lifetime_s, routers.LIFETIME_S) / 2, routers.RENEW_S_MIN)

    async def _remove(self) -> None:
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
    if isinstance(error, RefusalError):
        return str(error)
    if isinstance(error, MaybeDeniedError):
        return MAYBE_DENIED
    return FAULT if has_answered else NO_ANSWER


async def _probe(client: Client, delay_s: float) -> Client:
    await asyncio.sleep(delay_s)
    await client.probe()
    return client
