"""Makes pages, watches and methods wait while the peer is catching up on its circles.

After a first sync, a long absence or a rebuild of the index, only some of a circle's messages are
there. Counts would then be too low, closed polls would look open, and a key could be outdated. An
app wraps whatever reads or signs for a circle. A *watch* is a query that an open page repeats.
"""

from collections.abc import AsyncGenerator, Mapping
from contextlib import aclosing
from functools import partial

from msgspec.structs import replace

from lichen.node.interface.app import Call, Item, Method
from lichen.node.interface.page import Page, Watch


def needing_circles[Route: (Page, Watch)](*routes: Route) -> tuple[Route, ...]:
    """Return copies of pages or watches that need whole circles.

    During a catch-up, such a page shows a progress bar instead, and such a watch rests.
    """
    return tuple(replace(route, needs_circles="always") for route in routes)


def after_catch_up(methods: Mapping[str, Method]) -> dict[str, Method]:
    """Return methods that first wait for a catch-up, and raise ApiError if it takes too long."""
    return {name: replace(method, run=partial(_run, method)) for name, method in methods.items()}


async def _run(method: Method, call: Call) -> AsyncGenerator[Item]:
    await call.peer.circles.require_caught_up()
    async with aclosing(method.run(call)) as items:
        async for item in items:
            yield item
