"""A demo in the test's own process, whose links have no delay."""

import asyncio
import os
from collections.abc import Awaitable, Callable
from pathlib import Path

import pytest

from lichen.demo import circles, links, player
from lichen.demo.app import open_demo
from lichen.demo.tour import Tour
from lichen.program.web_server import open_web

PATIENCE_S = 240


def run_tour(folder: Path, visit: Callable[[Tour], Awaitable[None]]) -> None:
    """Start a demo without chatter, and visit it at once, before its setup has ended."""

    async def run() -> None:
        async with open_demo(folder, open_web) as tour, asyncio.timeout(PATIENCE_S):
            await visit(tour)

    umask = os.umask(0o077)
    try:
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(links, "DELAY_S", 0)
            patch.setattr(circles, "ANSWER_S", 1)
            patch.setattr(player, "PACE_S", 2 * PATIENCE_S)
            asyncio.run(run())
    finally:
        os.umask(umask)
