"""On a slow link, messages queue in the peer, where an EBT note can still cancel them."""

import asyncio
import socket
from collections.abc import Callable
from typing import Any

import pytest
from programs import Program

from lichen.node.runtime.limits import UNSENT_BYTES_MAX
from lichen.system.tcp import tcp_option
from lichen.wire.events import CallKind, OpenCall


@pytest.mark.unix("TCP_NOTSENT_LOWAT")
def test_both_ends_of_a_link_limit_what_the_kernel_queues(
    open_peer: Callable[..., Any], link_up: Callable[..., Any]
) -> None:
    async def run() -> None:
        async with open_peer("one") as caller, open_peer("other") as callee:
            await link_up(caller, callee)
            for peer in (caller, callee):
                (exchange,) = peer.shell.core.exchanges()
                end = peer.shell.link_of(exchange.connection).transport.get_extra_info("socket")
                limit = end.getsockopt(socket.IPPROTO_TCP, tcp_option("TCP_NOTSENT_LOWAT"))
                assert limit == UNSENT_BYTES_MAX

    asyncio.run(run())


def test_a_link_that_is_resumed_twice_in_one_turn_loses_nothing(
    open_peer: Callable[..., Any], until: Callable[..., Any]
) -> None:
    async def run() -> None:
        async with open_peer() as peer:
            program = await Program.connect(peer.home)
            (link,) = await until(lambda: list(peer.listeners._programs))
            for call in range(1, 6):
                link.pause_reading()
                await program.send(OpenCall(call, ("whoami",), b"[]", CallKind.ASYNC))
                await asyncio.sleep(0.02)  # lets a read that was under way finish
                link.resume_reading()
                link.pause_reading()
                link.resume_reading()
                (answer,) = await asyncio.wait_for(program.receive(), 30)
                assert answer.call == call
            program.socket.close()

    asyncio.run(run())
