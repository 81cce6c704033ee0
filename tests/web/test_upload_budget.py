"""Who waits for the memory of uploads, and who does not."""

import asyncio
from pathlib import Path

import pytest

from lichen.node.runtime.turns import for_member
from lichen.web import limits
from lichen.web.upload_budget import UploadBudget, upload_budget


async def settle() -> None:
    for _ in range(10):
        await asyncio.sleep(0)


@pytest.mark.anyio
async def test_forms_wait_in_order_and_no_member_takes_it_all() -> None:
    began: list[str] = []

    async def upload(member: str) -> None:
        with for_member(Path(member)):
            async with upload_budget().reserve(limits.UPLOAD_BYTES_MAX):
                began.append(member)
                await asyncio.Event().wait()

    tasks = [asyncio.create_task(upload(member)) for member in ("bea", "bea", "cy", "dan", "eve")]
    await settle()
    assert began == ["bea", "cy"]
    tasks[3].cancel()
    tasks[0].cancel()
    await settle()
    assert began == ["bea", "cy", "eve"]
    for task in tasks:
        task.cancel()
    await asyncio.wait(tasks)


def test_the_oldest_files_that_await_a_reply_make_room() -> None:
    budget = UploadBudget()
    uploads = [["first"], ["second"], ["third"]]
    for files in uploads:
        budget.keep(limits.UPLOADS_KEPT_BYTES_MAX // 2, files.clear)
    assert uploads == [[], ["second"], ["third"]]
