"""On a slow link, messages queue in the peer, where an EBT note can still cancel them."""

import asyncio
import socket
from collections.abc import Callable
from typing import Any

from lichen.node.limits import UNSENT_BYTES_MAX
from lichen.system.tcp import tcp_option


def test_both_ends_of_a_link_limit_what_the_kernel_queues(
    open_peer: Callable[..., Any], link_up: Callable[..., Any]
) -> None:
    async def run() -> None:
        async with open_peer("one") as one, open_peer("other") as other:
            await link_up(one, other)
            for peer in (one, other):
                (exchange,) = peer.shell.core.exchanges()
                end = peer.shell.link_of(exchange.connection).transport.get_extra_info("socket")
                limit = end.getsockopt(socket.IPPROTO_TCP, tcp_option("TCP_NOTSENT_LOWAT"))
                assert limit == UNSENT_BYTES_MAX

    asyncio.run(run())
