"""Code that waits for a catch-up goes on only if all messages are there."""

import asyncio
from concurrent.futures import Future
from unittest.mock import Mock

import pytest

from lichen.node.items import NotYetError
from lichen.node.runtime.catch_up import CatchUp
from lichen.node.runtime.circle_backlog import CircleBacklog


def test_a_waiting_command_is_refused_when_the_peer_closes() -> None:
    with pytest.raises(NotYetError):
        asyncio.run(close_during_a_command())


async def close_during_a_command() -> None:
    is_waiting = asyncio.Event()

    def hurry() -> Future[None]:
        is_waiting.set()
        return Future()

    backlog = Mock(
        hurry=hurry,
        is_stuck=lambda: False,
        is_arriving=lambda: False,
        members=set,
        stored=lambda _feeds: 0,
        unindexed=lambda _last_no: 1_000,
    )
    catch_up = CatchUp(on_end=lambda: None)
    catch_up.start(backlog)
    command = asyncio.create_task(catch_up.require())
    await is_waiting.wait()
    await catch_up.close()
    await command


def test_a_peer_without_circles_compares_no_claims() -> None:
    context = Mock()
    context.shell.core.lacking.return_value = {}
    feeds = Mock(needs=Mock(fellows=()))
    backlog = CircleBacklog(context, Mock(fetched=()), feeds, views=(), private_views=())
    assert not backlog.is_arriving()
    context.shell.core.lacking.assert_not_called()
