"""The supervisor of background loops, and that nothing starts a loop without it."""

import asyncio
import errno
import re
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest
from structlog.testing import capture_logs

import lichen
from lichen.appkit.loops import app_loop
from lichen.node.errors import ApiError
from lichen.node.runtime import loops
from lichen.node.runtime.loops import Failure, Loops, start_job
from lichen.node.runtime.postponed import Postponed
from lichen.words import N_

pytestmark = pytest.mark.anyio

BARE_TASKS = {
    # The supervisor
    "node/runtime/loops.py": 4,
    # Somebody awaits the result
    "api/ssb_server/gossip.py": 1,
    "api/ssb_server/messages.py": 1,
    "apps/circles/app.py": 1,
    "features/hosting/member.py": 1,
    "features/hosting/relocation/service.py": 1,
    "features/https/website.py": 1,
    "features/radio/modem.py": 2,
    "features/reach/mapping.py": 2,
    "features/recovery/pages/comeback.py": 1,
    "node/attachments/previews.py": 1,
    "node/interface/processes.py": 2,
    "node/migration/ingest.py": 1,
    "node/net/connect.py": 1,
    "node/runtime/circle_feeds.py": 1,
    "node/runtime/host_link.py": 1,
    "node/tasks.py": 2,
    "rooms/lending/pipe.py": 1,
    "web/application.py": 2,
    "web/data/api.py": 2,
    # One connection, call or post, which must not be repeated
    "api/sessions.py": 1,
    "apps/social/holds.py": 1,
    "node/invites/guests.py": 1,
    "node/net/dialer.py": 3,
    "rooms/lending/https_port.py": 1,
    "web/connections.py": 1,
}
BARE_TASK = re.compile(r"(?<!\btasks\.)\b(?:create_task|ensure_future)\b")
"""A task group, by convention ``tasks``, passes failures on."""


def test_no_task_bypasses_the_supervisor() -> None:
    source = Path(lichen.__file__).parent
    counts = {
        path.relative_to(source).as_posix(): count
        for package in ("api", "appkit", "apps", "features", "node", "rooms", "web")
        for path in (source / package).rglob("*.py")
        if (count := len(BARE_TASK.findall(path.read_text("utf-8"))))
    }
    assert counts == BARE_TASKS, "use Loops.start, Part.keep_running, app_loop or start_job"


async def settle() -> None:
    for _ in range(20):
        await asyncio.sleep(0)


class Work:
    """A loop that fails when it is told to, on a clock of its own."""

    def __init__(self) -> None:
        self.group = Loops()
        self.now = 0.0
        self.pauses: list[float] = []
        self.runs: list[asyncio.Future[None]] = []

    async def run(self) -> None:
        self.runs.append(asyncio.Future())
        await self.runs[-1]

    async def fail(self, times: int, after_s: float = 0) -> None:
        for _ in range(times):
            await settle()
            self.now += after_s
            self.runs[-1].set_exception(OSError("a private text"))
        await settle()

    async def pause(self, pause_s: float, ended: Any) -> bool:
        ended.close()
        self.pauses.append(pause_s)
        return False


@pytest.fixture
async def work(monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Work]:
    work = Work()
    monkeypatch.setattr(loops, "monotonic", lambda: work.now)
    monkeypatch.setattr(loops, "wait_at_most", work.pause)
    yield work
    await work.group.close()


async def test_pauses_double_until_a_run_has_lasted(work: Work) -> None:
    work.group.start("a", "A", work.run)
    await work.fail(8)
    await work.fail(1, after_s=loops.FORGET_S)
    assert work.pauses == [1, 2, 4, 8, 16, 32, 60, 60, 1]
    assert work.group.problems() == []


@pytest.mark.parametrize("first_round_s", [0, 60, 600])
async def test_a_loop_is_reported_until_it_has_recovered(work: Work, first_round_s: int) -> None:
    Loops(work.group).start("a", "A", work.run)
    await work.fail(2, first_round_s)
    assert work.group.problems() == []
    await work.fail(1, first_round_s)
    work.now += first_round_s
    assert work.group.problems() == [Failure("a", "A", "OSError", is_stopped=False)]
    work.now += loops.RECOVERY_S
    assert work.group.problems() == []


async def test_a_restart_waits_for_a_message_that_is_being_written(work: Work) -> None:
    written: asyncio.Future[None] = asyncio.Future()

    async def sign_and_run() -> None:
        loops.note_signing(written)
        await work.run()

    work.group.start("a", "A", sign_and_run)
    await work.fail(1)
    assert len(work.runs) == 1
    written.set_result(None)
    await settle()
    assert len(work.runs) == 2


async def test_a_cancelled_future_does_not_end_the_loop_that_awaits_it(work: Work) -> None:
    work.group.start("a", "A", work.run)
    await settle()
    work.runs[0].cancel()
    await settle()
    assert len(work.runs) == 2


async def test_an_error_while_it_is_cancelled_restarts_nothing(work: Work) -> None:
    async def run() -> None:
        try:
            await work.run()
        finally:
            raise OSError

    task = work.group.start("a", "A", run)
    await settle()
    task.cancel()
    await settle()
    assert task.done()


async def test_a_loop_can_be_started_again_the_moment_it_returns(work: Work) -> None:
    first = work.group.start_once("a", "A", work.run)
    await settle()
    assert work.group.start_once("a", "A", work.run) is first
    work.runs[0].set_result(None)
    await asyncio.sleep(0)
    assert work.group.start_once("a", "A", work.run) is not first


async def test_finishing_cuts_a_pause_short(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(loops, "PAUSE_S_MIN", loops.PAUSE_S_MAX)
    work = Work()
    work.group.start("a", "A", work.run)
    await work.fail(1)
    assert await work.group.finish(loops.PAUSE_S_MAX / 2)
    assert len(work.runs) == 1


async def test_the_loops_of_an_app_fail_separately(work: Work) -> None:
    other = Work()

    async def both() -> None:
        async with app_loop("bad", work.run), app_loop("good", other.run):
            await asyncio.Future()

    work.group.start("app", "App", both)
    await work.fail(3)
    assert [(problem.name, problem.title) for problem in work.group.problems()] == [("bad", "App")]
    await work.group.close()
    assert [task.cancelled() for task in other.runs] == [True]
    assert work.group.problems() == []


async def test_a_job_is_logged_without_its_text_and_not_repeated(work: Work) -> None:
    with capture_logs() as logged:
        task = start_job("a", work.run())
        await work.fail(1)
    assert task.done()
    assert [entry["task"] for entry in logged] == ["a"]
    assert "a private text" not in str(logged)


def test_a_postponed_step_is_logged_once_for_each_reason() -> None:
    postponed = Postponed()
    refused = ApiError("refused", N_("{name} has not moved out.", name="Bea"))
    full = OSError(errno.ENOSPC, "Bea's photo")
    with capture_logs() as logged:
        for error in (refused, refused, full, full, None, full):
            with postponed.attempt("step", OSError):
                if error:
                    raise error
    reasons = [entry["reason"] for entry in logged]
    assert reasons == ["refused: {name} has not moved out.", "ENOSPC", "ENOSPC"]
    with pytest.raises(OSError, match="photo"), postponed.attempt("step"):
        raise full


async def test_a_loop_counts_as_running_in_every_turn_of_its_restarts(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(loops, "PAUSE_S_MAX", 0.001)
    group = Loops()
    run_count = 0

    async def fail() -> None:
        nonlocal run_count
        run_count += 1
        raise OSError

    task = group.start_once("a", "A", fail)
    try:
        while run_count < loops.FAILURES_MIN + 3:
            await asyncio.sleep(0)
            assert group.start_once("a", "A", fail) is task
            assert group.is_running
            assert run_count <= loops.FAILURES_MIN or group.problems()
    finally:
        await group.close()
