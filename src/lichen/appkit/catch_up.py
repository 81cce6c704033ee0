"""Pages, watches and methods that must neither answer nor act on a part of a circle."""

from collections.abc import AsyncGenerator, Mapping
from contextlib import aclosing
from functools import partial

from msgspec.structs import replace

from lichen.node.interface.app import Call, Item, Method
from lichen.node.interface.page import Page, Watch


def needing_circles[Route: (Page, Watch)](*routes: Route) -> tuple[Route, ...]:
    """Return pages or watches that wait while the peer is catching up on its circles."""
    return tuple(replace(each, needs_circles="always") for each in routes)


def after_catch_up(methods: Mapping[str, Method]) -> dict[str, Method]:
    """Return methods that wait while the peer is catching up on its circles."""
    return {name: replace(each, run=partial(_run, each)) for name, each in methods.items()}


async def _run(method: Method, call: Call) -> AsyncGenerator[Item]:
    await call.peer.circles.require_caught_up()
    async with aclosing(method.run(call)) as items:
        async for item in items:
            yield item
