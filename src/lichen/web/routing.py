"""Finds a request's route by the first segment of its path. Starlette would try hundreds.

``application.py`` has a route for each page of each app, and puts a ``SegmentRouter`` in place of
Starlette's own. The same route must answer as with that one.
"""

from collections.abc import Awaitable, Callable, Sequence
from functools import cached_property

from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import BaseRoute, Match, Route, Router
from starlette.types import Receive, Scope, Send

from lichen.node.interface.app import App
from lichen.node.interface.page import Page

Handler = Callable[[Request], Awaitable[Response]]


class PageRoute(BaseRoute):
    """The route of a page, built on first use. Each peer has hundreds, and uses few.

    ``handler_of`` makes the page's handler at that time. ``path`` replaces the page's own, as for
    its JSON form.
    """

    def __init__(
        self, page: Page, app: App, handler_of: Callable[[Page, App], Handler], path: str = ""
    ) -> None:
        self.path = path or page.path
        self._page = page
        self._app = app
        self._handler_of = handler_of

    @cached_property
    def _route(self) -> Route:
        handler = self._handler_of(self._page, self._app)
        return Route(self.path, handler, methods=[*self.methods])

    @property
    def methods(self) -> set[str]:
        """The HTTP methods that it answers."""
        return {"GET", "HEAD"} if self._page.method == "GET" else {self._page.method}

    def matches(self, scope: Scope) -> tuple[Match, Scope]:
        """Return how well a request matches, and its path parameters."""
        return self._route.matches(scope)

    async def handle(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Answer a request that matches."""
        await self._route.handle(scope, receive, send)


class SegmentRouter(Router):
    """Tries only the routes that can match, in their order.

    It never redirects to add or remove a final slash, which would reveal the existing pages to a
    client without a session.
    """

    def __init__(self, routes: Sequence[BaseRoute]) -> None:
        super().__init__(routes, redirect_slashes=False)
        self._segments = [*map(_fixed_segment, routes)]
        self._routers: dict[str | None, Router] = {}
        """A router for each first segment, made on first use. That of None is for all others."""

    async def app(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Answer a request."""
        segment: str | None = _first_segment(scope.get("path", ""))
        # Unknown segments share one router, so that a client cannot make the cache grow.
        if segment not in self._routers and segment not in self._segments:
            segment = None
        if segment not in self._routers:
            pairs = zip(self.routes, self._segments, strict=True)
            routes = [route for route, fixed_segment in pairs if fixed_segment in {segment, None}]
            self._routers[segment] = Router(routes, redirect_slashes=False)
        await self._routers[segment].app(scope, receive, send)


def _fixed_segment(route: BaseRoute) -> str | None:
    """Return the first segment of all paths of a route, or None if it varies."""
    if not isinstance(route, (Route, PageRoute)):
        return None
    segment = _first_segment(route.path)
    return None if "{" in segment else segment


def _first_segment(path: str) -> str:
    # Starlette's patterns end with "$", which also matches before a final line break.
    return path[1:].partition("/")[0].removesuffix("\n")
