"""The quicker router answers as Starlette's does."""

import httpx
import pytest
from starlette.responses import PlainTextResponse
from starlette.routing import Route, Router

from lichen.web.routing import SegmentRouter

ROUTES = ("GET /", "GET /a.json", "GET /{any:path}.json", "GET /a/{id}", "POST /a/{id}", "GET /b")
PATHS = ("/", "/a", "/a.json", "/a/1", "/a/1.json", "/b", "/b/", "/b%0A", "/c", "/c.json", "//b")


@pytest.mark.anyio
async def test_the_same_route_answers() -> None:
    routes = [
        Route(path, PlainTextResponse(f"{method} {path}"), methods=[method])
        for method, path in map(str.split, ROUTES)
    ]

    async def answers(router: Router) -> list[str]:
        async with httpx.AsyncClient(transport=httpx.ASGITransport(router)) as client:
            return [
                (await client.request(method, f"http://127.0.0.1{path}")).text
                for method in ("GET", "POST")
                for path in PATHS
            ]

    expected = await answers(Router(routes, redirect_slashes=False))
    assert {*expected} == {*ROUTES, "Not Found", "Method Not Allowed"}
    assert await answers(SegmentRouter(routes)) == expected
