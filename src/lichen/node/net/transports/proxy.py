"""The proxy setting of a peer: loading, changing and testing it."""

import asyncio

from lichen.gossip import events
from lichen.node.errors import ApiError, store_errors
from lichen.node.net.transports.route import open_proxy
from lichen.node.net.transports.socks import Proxy, ProxyError, parse_proxy
from lichen.node.runtime.context import Context
from lichen.node.runtime.declared_settings import PROXY
from lichen.words import N_


async def load_proxy(context: Context) -> None:
    """Apply the proxy of this run, or the saved one, before anything is dialled."""
    if context.settings.hosted:
        return  # it gets that of its host
    if context.settings.proxy is not None:
        context.route.change(parse_proxy(context.settings.proxy))
        await _save(context, context.settings.proxy)
    elif PROXY.is_saved(context.store.local):
        context.route.change(parse_proxy(PROXY.read(context.store.local)))


async def set_proxy(context: Context, text: str) -> None:
    """Change the proxy now and for later runs, and redial all peers. Raises ApiError."""
    if context.settings.hosted:
        raise ApiError("refused", N_("Only your host can choose a proxy."))
    proxy = parse_proxy(text)
    if proxy != context.route.proxy:
        context.route.change(proxy)
        context.shell.deliver(events.Resumed())
    await _save(context, text)


async def _save(context: Context, text: str) -> None:
    # Durable: a peer that forgot its proxy in a power cut would dial directly.
    with store_errors():
        saved = context.store.local.set_setting(PROXY.name, text, is_durable=True)
        await asyncio.wrap_future(saved)


async def find_problem(proxy: Proxy) -> str | None:
    """Test the handshake with a proxy; return the failure reason, or None."""
    try:
        (await open_proxy(proxy)).close()
    except ProxyError as error:
        return str(error)
    return None
