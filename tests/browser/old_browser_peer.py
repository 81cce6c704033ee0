"""``lichen`` without the ``Sec-Fetch-*`` headers of requests, which Safari sends only from 16.4."""

import runpy

from starlette.types import ASGIApp
from uvicorn.protocols.http.h11_impl import RequestResponseCycle

_run = RequestResponseCycle.run_asgi


async def _run_without_headers(cycle: RequestResponseCycle, app: ASGIApp) -> None:
    headers = cycle.scope["headers"]
    cycle.scope["headers"] = [
        header for header in headers if not header[0].startswith(b"sec-fetch-")
    ]
    await _run(cycle, app)


RequestResponseCycle.run_asgi = _run_without_headers
runpy.run_module("lichen", run_name="__main__")
