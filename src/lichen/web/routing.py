"""Finds a request's route by the first segment of its path. Starlette would try hundreds."""

from collections.abc import Sequence

from starlette.routing import BaseRoute, Route, Router
from starlette.types import Receive, Scope, Send


class SegmentRouter(Router):
    """Tries only the routes that can match, in their order.

    It never redirects, which would reveal the existing pages to a client without a session.
    """

    def __init__(self, routes: Sequence[BaseRoute]) -> None:
        super().__init__(routes, redirect_slashes=False)
        self._segments = [*map(_fixed_segment, routes)]
        self._parts: dict[str, Router] = {}

    async def app(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Answer a request."""
        segment = _first_segment(scope.get("path", ""))
        if segment not in self._parts:
            if segment not in self._segments:
                await super().app(scope, receive, send)
                return
            pairs = zip(self.routes, self._segments, strict=True)
            routes = [route for route, its in pairs if its in {segment, None}]
            self._parts[segment] = Router(routes, redirect_slashes=False)
        await self._parts[segment].app(scope, receive, send)


def _fixed_segment(route: BaseRoute) -> str | None:
    """Return the first segment of all paths of a route, or None if it varies."""
    if not isinstance(route, Route):
        return None
    segment = _first_segment(route.path)
    return None if "{" in segment else segment


def _first_segment(path: str) -> str:
    return path[1:].partition("/")[0]
