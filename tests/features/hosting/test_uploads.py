"""Members' uploads share the host's memory."""

import asyncio
import gc
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack
from pathlib import Path

import httpx
import pytest
from hosts import Street

from lichen.node.interface.page import Upload
from lichen.node.interface.paths import segment_of
from lichen.node.runtime.turns import for_member
from lichen.web import forms, limits
from lichen.web.upload_budget import upload_budget

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]

FILES = {"files": ("plan.txt", b"x" * 2 * limits.SMALL_FORM_BYTES_MAX)}


async def test_a_stalled_upload_holds_up_nobody(street: Street) -> None:
    bea = await street.join("Bea")
    form = httpx.Request("POST", "/files", data={"private": "1"}, files=FILES)
    body = form.read()

    async def stall() -> AsyncIterator[bytes]:
        yield body[:-100]
        other = await bea.http.post("/files", data={"private": "1"}, files=FILES)
        assert "markdown" in other.json()
        yield body[-100:]

    stalled = await bea.http.post("/files", content=stall(), headers=form.headers)
    assert "markdown" in stalled.json()


async def test_a_file_waits_for_memory_with_its_text_but_a_message_does_not(street: Street) -> None:
    bea = await street.join("Bea")
    chat = f"/private/{segment_of(bea.member.record.feed)}"
    budget = upload_budget()
    async with AsyncExitStack() as others:
        for name in "cy", "dan":
            with for_member(Path(name)):
                await others.enter_async_context(budget.reserve(limits.MEMBER_UPLOAD_BYTES_MAX))
        waiting = asyncio.create_task(bea.http.post(chat, data={"text": "The plan"}, files=FILES))
        await street.until(budget._queue.locked)
        page = await bea.http.post(chat, files={"text": (None, "Only words")})
        assert "Only words" in page.text
        assert not waiting.done()
    page = await waiting
    assert "The plan" in page.text
    assert "plan.txt" in page.text


async def test_refused_files_are_freed_without_a_garbage_collection(
    street: Street, monkeypatch: pytest.MonkeyPatch
) -> None:
    freed: list[str] = []

    class Watched(Upload, frozen=True):
        def __del__(self) -> None:
            freed.append(self.name)

    bea = await street.join("Bea")
    monkeypatch.setattr(forms, "Upload", Watched)
    fields = {
        f"/private/{segment_of(bea.member.record.feed)}": "files",
        "/files": "files",
        f"/circles/{segment_of(street.circle)}/profile": "photo",
    }
    gc.disable()
    try:
        for path, field in fields.items():
            files = {field: (path, b"\xff\xd8\xff damaged")}
            page = await bea.http.post(path, data={"private": "1"}, files=files)
            assert "not a readable picture" in page.text
        await street.until(lambda: sorted(freed) == sorted(fields))
    finally:
        gc.enable()
