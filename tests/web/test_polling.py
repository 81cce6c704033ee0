"""Live updates without watches in URLs: subscriptions in a body, and long polling."""

import asyncio
from collections.abc import AsyncIterator
from typing import Any

import httpx
import pytest

from lichen.node.interface.page import Visit, Watch
from lichen.program.web_server import open_web
from lichen.web import limits

pytestmark = [pytest.mark.slow, pytest.mark.anyio]


class Page:
    """A signed-in page on a real socket. Its watch ``number`` has whatever result a test sets."""

    def __init__(self, service: Any, server: Any, http: httpx.AsyncClient) -> None:
        self.http = http
        self.live = server._live
        self.number = 1
        self._service = service
        self.live.add(Watch("number", self._read))

    async def _read(self, _visit: Visit) -> int:
        return self.number

    def change(self) -> None:
        self.number += 1
        self._service.hub.notify("message")

    async def poll(self, **fields: Any) -> httpx.Response:
        return await self.http.post("/-/poll", json={"watches": ["number"], **fields})

    async def wait(self) -> asyncio.Task[httpx.Response]:
        """Start a poll that has the present result."""
        (update,) = (await self.poll()).json()
        return asyncio.create_task(self.poll(digests={"number": update["digest"]}, waits=True))


@pytest.fixture
async def page(open_peer: Any, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Page]:
    monkeypatch.setattr(limits, "POLL_S_MAX", 600)
    monkeypatch.setattr(limits, "LIVE_LATER_S", 0)
    async with open_peer(has_lan=False, has_pubs=False) as service, open_web(service, 0) as server:
        headers = {"origin": server.origin}
        async with httpx.AsyncClient(base_url=server.origin, headers=headers, timeout=60) as http:
            await http.get(server.open_link().url)
            yield Page(service, server, http)


async def test_a_stream_greets_and_takes_its_watches_from_a_body(page: Page) -> None:
    async with page.http.stream("GET", "/live?stream=a") as stream:
        lines = (line async for line in stream.aiter_lines() if line)
        assert [await anext(lines), await anext(lines)] == ["event: ping", "data:"]
        watches = [f"web.files?of={'A' * 100_000}", "number"]
        assert (await page.http.post("/live?stream=a", json={"watches": watches})).is_success
        assert "web.files" in await anext(lines)
        assert await anext(lines) == 'data: {"watch":"number","answer":1}'


async def test_a_poll_waits_for_another_result(page: Page, until: Any) -> None:
    waiting = await page.wait()
    await until(lambda: page.live._streams)
    page.change()
    response = await waiting
    assert [(update["watch"], update["answer"]) for update in response.json()] == [("number", 2)]
    assert int(response.headers["content-length"]) == len(response.content)
    assert not page.live._streams


async def test_a_change_between_polls_is_not_lost(page: Page) -> None:
    waiting = await page.wait()
    page.change()
    assert (await waiting).json()[0]["answer"] == 2


@pytest.mark.parametrize(("limit", "value"), [("POLL_S_MAX", 0.05), ("PAGES_LIVE_MAX", 0)])
async def test_a_poll_ends_at_a_limit(
    page: Page, monkeypatch: pytest.MonkeyPatch, limit: str, value: float
) -> None:
    monkeypatch.setattr(limits, limit, value)
    assert (await (await page.wait())).json() == []


async def test_an_abandoned_poll_frees_its_place(page: Page, until: Any) -> None:
    waiting = await page.wait()
    await until(lambda: page.live._streams)
    waiting.cancel()
    await until(lambda: not page.live._streams)
    assert waiting.cancelled()


async def test_a_poll_ends_with_its_session(page: Page, until: Any) -> None:
    waiting = await page.wait()
    await until(lambda: page.live._streams)
    await page.http.post("/leave")
    page.change()
    assert (await waiting).status_code == 401
    assert (await page.http.head("/-/poll")).status_code == 401


async def test_bad_bodies_are_refused(page: Page) -> None:
    bodies = {
        b"watch=number": 400,
        b'{"watches":[1]}': 400,
        b'{"watches":["\xff"]}': 400,
        b'{"a":' + b"[" * 100_000: 400,
        b" " * (limits.WATCHES_BYTES_MAX + 1): 413,
    }
    for path in ("/-/poll", "/live?stream=a"):
        statuses = [(await page.http.post(path, content=body)).status_code for body in bodies]
        assert statuses == [*bodies.values()]
