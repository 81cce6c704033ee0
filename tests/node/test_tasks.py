"""Work that outlives its caller."""

import asyncio
import gc
from typing import Any

from lichen.node.tasks import finish


def test_error_after_cancellation_is_not_logged() -> None:
    logged: list[dict[str, Any]] = []
    steps: list[str] = []

    async def run() -> None:
        asyncio.get_running_loop().set_exception_handler(lambda _, what: logged.append(what))
        started = asyncio.Event()
        may_end = asyncio.Event()

        async def work() -> None:
            started.set()
            await may_end.wait()
            steps.append("ended")
            raise ValueError("private text")

        caller = asyncio.create_task(finish(work()))
        await started.wait()
        caller.cancel()
        await asyncio.wait([caller])
        assert caller.cancelled()
        may_end.set()
        await asyncio.wait(asyncio.all_tasks() - {asyncio.current_task()})

    asyncio.run(run())
    gc.collect()
    assert steps == ["ended"]
    assert not logged
