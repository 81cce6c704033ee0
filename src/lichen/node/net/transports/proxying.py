"""The proxy as a setting of a peer: remembered, changed while it runs, and tested."""

import asyncio
from typing import TYPE_CHECKING

from lichen.gossip import events
from lichen.node.errors import store_faults
from lichen.node.net.transports.route import open_proxy
from lichen.node.net.transports.socks import Proxy, ProxyError, parse_proxy

if TYPE_CHECKING:
    from lichen.node.service import Service

SETTING = "proxy"


async def load_proxy(service: "Service") -> None:
    """Take the proxy of this run, or the remembered one, before anything is dialled."""
    if service.settings.proxy is not None:
        service.route.change(parse_proxy(service.settings.proxy))
        await _save(service, service.settings.proxy)
    elif isinstance(saved := service.store.local.setting(SETTING), str):
        service.route.change(parse_proxy(saved))


async def set_proxy(service: "Service", text: str) -> None:
    """Change the proxy now and for later runs, and dial everybody anew. Raises ApiError."""
    proxy = parse_proxy(text)
    if proxy != service.route.proxy:
        service.route.change(proxy)
        service.shell.deliver(events.Resumed())
    await _save(service, text)


async def _save(service: "Service", text: str) -> None:
    # Durable: a peer that forgot its proxy in a power cut would dial directly.
    with store_faults():
        await asyncio.wrap_future(service.store.local.set_setting(SETTING, text, is_durable=True))


async def find_problem(proxy: Proxy) -> str | None:
    """Greet a proxy and hang up; return why it cannot be used, as dials count it."""
    try:
        (await open_proxy(proxy)).close()
    except ProxyError as error:
        return str(error)
    return None
