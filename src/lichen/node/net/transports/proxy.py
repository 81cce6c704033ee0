"""The proxy setting of a peer: loading, changing and testing it.

The setting is a text that ``parse_proxy`` reads: the address of a SOCKS5 server, "tor" or "off". It
takes effect in ``context.route``, through which outgoing connections are opened. A hosted member,
whose peer runs on a host's computer, has no setting and uses the host's proxy.
"""

import asyncio

from lichen.gossip import events
from lichen.node.errors import ApiError, store_errors
from lichen.node.net.transports.route import open_proxy
from lichen.node.net.transports.socks import Proxy, ProxyError, parse_proxy
from lichen.node.runtime.context import Context
from lichen.node.runtime.declared_settings import PROXY
from lichen.words import N_


async def load_proxy(context: Context) -> None:
    """Apply the proxy before anything is dialled.

    One that was given for this run, as by an option, replaces the saved one for later runs too.
    """
    if context.settings.hosted:
        return  # it gets that of its host
    if context.settings.proxy is not None:
        context.route.change(parse_proxy(context.settings.proxy))
        await _save(context, context.settings.proxy)
    elif PROXY.is_saved(context.store.local):
        context.route.change(parse_proxy(PROXY.read(context.store.local)))


async def set_proxy(context: Context, text: str) -> None:
    """Change the proxy now and for later runs, and redial all peers. Raises ApiError.

    The proxy is not tested, so one that does not work is saved too.
    """
    if context.settings.hosted:
        raise ApiError("refused", N_("Only your host can choose a proxy."))
    proxy = parse_proxy(text)
    if proxy != context.route.proxy:
        context.route.change(proxy)
        # The change has closed the outgoing links. As after sleep, the core now replaces them.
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
