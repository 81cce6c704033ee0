"""Automatic backups: the owner's schedule, and the timer that follows it.

The timer compares the date with that of the last backup once a minute. So it needs no notice of
sleep, of a clock that was set, or of a stick that was plugged in.
"""

import asyncio
import os
import time
from collections.abc import Callable, Iterator
from contextlib import aclosing, suppress
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Literal

import msgspec
from msgspec.structs import replace

from lichen.features.recovery.wording import last_backup
from lichen.node.errors import ApiError, parse_error, store_errors
from lichen.node.interface.home_page import is_home
from lichen.node.interface.notices import Button, Notice, Urgency
from lichen.node.interface.page import OwnVisit
from lichen.node.later import later
from lichen.node.logs import log
from lichen.node.recovery.checked_words import is_checked
from lichen.node.runtime.feature import BackupPart, Part, used_features
from lichen.node.runtime.loops import start_job
from lichen.node.runtime.service import Service
from lichen.node.signing.rules import Reason
from lichen.node.tasks import in_threads
from lichen.node.values import to_json
from lichen.store.errors import DataDirCopied
from lichen.words import N_, moment_at
from lichen.words.words import DAY_S, HOUR_S

if TYPE_CHECKING:
    from lichen.features.recovery import backup_folder
    from lichen.node.runtime.feature_hooks import BackupSaver
    from lichen.store.maintenance.report import Progress
else:
    backup_folder = later("lichen.features.recovery.backup_folder")

SETTING = "backups"
DAYS = {"daily": 1, "weekly": 7}
GRACE_DAYS = 3
"""How long a backup is due before it is overdue: a long weekend without the stick."""
REMINDER_S = 7 * DAY_S
"""How long a dismissed reminder stays away."""
CHECK_S = 60.0
RETRY_S = HOUR_S
"""The pause after a backup that began and failed, unless the disk is plugged in again."""
DISK_FAULTS = ("not-found", "limit")
"""The faults of a disk that is absent or full. After one, a host's backup stays due."""
FREED_BYTES_MIN = 10**6
"""By how much the free space of a full disk must grow to end the pause of ``RETRY_S``."""
OFF = N_("Automatic backups are off.")
OVERDUE = N_("A backup is overdue.")


class Schedule(msgspec.Struct, frozen=True):
    """The chosen folder and interval, and the outcome of the last attempt. Times are Unix times."""

    folder: str
    marker: str
    every: Literal["daily", "weekly"]
    is_same_disk: bool
    since_s: float
    """The time of the last backup, or else of the choice."""
    saved: str = ""
    """The id that the last backup in this folder belongs to."""
    fault: tuple[str, str, str] | None = None
    """Why the last attempt failed, as the arguments of ``parse_error``."""
    dismissed_s: float = 0


class Status(msgspec.Struct, frozen=True):
    """The state of automatic backups. ``folder`` is empty while they are off."""

    problem: ApiError | None
    progress: "Progress | None" = None
    folder: str = ""
    every: str = ""
    last_s: float | None = None
    is_overdue: bool = False
    is_same_disk: bool = False
    is_host: bool = False

    @property
    def needs_attention(self) -> bool:
        """Whether to warn. An absent disk is normal for a while, except on a host."""
        if self.problem is None or not self.folder or self.is_overdue:
            return self.is_overdue
        return self.is_host or self.problem.slug != "not-found" or self.last_s is None

    def describe(self, moment: Callable[[float], str]) -> str:
        """Return a phrase that says when the last backup succeeded."""
        if self.last_s is not None:
            return last_backup(self.last_s, time.time(), moment)
        return N_("No automatic backup has been made yet.") if self.folder else OFF


class Backups(Part):
    """The automatic backups of one peer. At most one is made at a time."""

    def __init__(self, service: Service) -> None:
        super().__init__(service)
        self._service = service
        self._parts = [each.backup for each in service.features if each.backup]
        self.progress: Progress | None = None
        self._task: asyncio.Task[ApiError | None] | None = None
        self._additions: asyncio.Task[None] | None = None
        self._failed_s = 0.0
        self._room_bytes: int | None = None
        """The free space that the last backup left, if it failed for lack of more."""
        self._is_required = False
        self.disk_problem: ApiError | None = None
        """Why a host's journal cannot be written at present."""
        self.journal_problem: Callable[[], ApiError | None] = lambda: None
        """Returns an error if a host's journal has not finished a round for too long."""

    @property
    def schedule(self) -> Schedule | None:
        """Return the owner's choice, or None if backups are off."""
        try:
            return msgspec.convert(self._context.store.local.setting(SETTING), Schedule)
        except msgspec.ValidationError:
            return None

    def status(self) -> Status:
        """Return the state, without touching the disk of the backups."""
        schedule = self.schedule
        problem = self.obstacle()
        if schedule is None:
            return Status(problem)
        problem = problem or self.disk_problem or self.journal_problem()
        if problem is None and schedule.fault and self.progress is None:
            slug, text, details = schedule.fault
            problem = parse_error(slug, text, details.encode())
        age_s = abs(time.time() - schedule.since_s)
        is_old = age_s > (DAYS[schedule.every] + GRACE_DAYS) * DAY_S
        return Status(
            problem=problem,
            progress=self.progress,
            folder=schedule.folder,
            every=schedule.every,
            last_s=schedule.since_s if schedule.saved == self._context.keyring.id else None,
            # A restored folder has the date of an earlier backup, and may not make one yet.
            is_overdue=is_old and not self._context.gate.facts().is_guarded,
            is_same_disk=schedule.is_same_disk,
            is_host=self._context.home.is_host,
        )

    def obstacle(self) -> ApiError | None:
        """Return why no backup may be made now, whatever the folder."""
        gate = self._context.gate
        facts = gate.facts()
        if facts.is_retired:  # the folder is the new computer's now
            return gate.explain(Reason.RETIRED)
        if facts.question == "elsewhere":  # another computer may use the folder
            return gate.explain(Reason.OPEN_QUESTION)
        if not is_checked(self._context.store.local, self._context.keyring.id):
            message = N_("Backups wait until you have checked the recovery words that open them.")
            return ApiError("refused", message, N_("In a terminal: lichen identity check"))
        if self._context.store.is_copy:  # its backups would push out those of the original
            message = N_("Backups wait until you confirm that this is the only copy of your data.")
            return ApiError("refused", message, DataDirCopied(self._context.home.directory).hint)
        if facts.is_guarded:
            message = N_("Backups wait until your own messages are back and you can publish.")
            hint = N_("Connect to people who know you, or: lichen allow-publishing")
            return ApiError("refused", message, hint)
        return None

    def needs_reminder(self) -> bool:
        """Return whether a backup is overdue and will not be made without the owner."""
        schedule = self.schedule
        if schedule is None or abs(time.time() - schedule.dismissed_s) < REMINDER_S:
            return False
        status = self.status()
        return status.is_overdue and status.problem is not None

    def dismiss_reminder(self) -> None:
        """Hide the reminder for ``REMINDER_S``."""
        self._change(dismissed_s=time.time())

    async def choose(self, folder: str | None, every: str | None) -> None:
        """Turn backups on, or change them; None keeps a choice. Raises ApiError.

        Only a folder that is named gets a marker, so that the interval can change without the disk.
        """
        schedule = self.schedule
        every = every or (schedule.every if schedule else "daily")
        if every not in ("daily", "weekly"):
            raise ApiError("usage", N_("Backups are made daily or weekly."))
        if folder is not None or schedule is None:
            if obstacle := self.obstacle():
                raise obstacle
            await self.use_folder(folder or "")
        self._change(every=every)

    async def use_folder(self, folder: str) -> None:
        """Mark a folder, and make it that of the schedule. Raises ApiError."""
        schedule = self.schedule
        directory = self._context.home.directory
        path, marker, is_same_disk = await asyncio.to_thread(backup_folder.mark, folder, directory)
        if schedule is None or schedule.marker != marker:
            every = schedule.every if schedule else "daily"
            self._save(Schedule(str(path), marker, every, is_same_disk, time.time()))
            await _cancel(self._task)
            await _cancel(self._additions)
        self._change(folder=str(path), is_same_disk=is_same_disk, fault=None)
        self._failed_s = 0

    async def turn_off(self) -> None:
        """Make no more backups. Those that exist stay."""
        self._save(None)
        await _cancel(self._task)
        await _cancel(self._additions)

    async def start(self) -> None:
        """Start the timer, unless the peer runs for one command only."""
        if not self._context.is_brief:
            self.keep_running("backups", N_("Automatic backups"), self._watch)

    async def close(self) -> None:
        """Stop the timer, and give up a backup that is being made."""
        await super().close()
        await _cancel(self._task)
        await _cancel(self._additions)

    async def _watch(self) -> None:
        while True:
            await asyncio.sleep(CHECK_S)
            await self._service.check_holds()
            await self.begin_if_due()
            self._note_parts()

    def _used_parts(self) -> list[BackupPart]:
        return [each.backup for each in used_features(self._service) if each.backup]

    def _note_parts(self) -> None:
        local = self._context.store.local
        used = self._used_parts()
        for part in self._parts:
            if (part in used) != bool(local.setting(part.setting)):
                local.set_setting(part.setting, part in used)

    async def save_keys(self) -> None:
        """Save the features' keys that have changed since the last backup. Raises ApiError."""
        schedule = self.schedule
        if schedule is None or schedule.saved != self._context.keyring.id:
            return
        for part in self._used_parts():
            if not self.obstacle():
                saver = self._saver(part, await self.locate(schedule), schedule)
                await asyncio.to_thread(saver.save_keys)

    async def locate(self, schedule: Schedule) -> Path:
        """Return the folder of the backups, wherever its disk is mounted. Raises ApiError."""
        try:
            folder = Path(schedule.folder)
            return await asyncio.to_thread(backup_folder.locate, folder, schedule.marker)
        except ApiError:
            self._failed_s = 0  # once the disk is back, a backup need not wait
            raise

    def note_disk(self, problem: ApiError | None) -> None:
        """Note why the journal was not written, or None if it was."""
        if problem is not None and self.disk_problem is None:
            log.warning("journal-failed", reason=str(problem.message))
        self.disk_problem = problem

    def require_backup(self) -> None:
        """Make a backup due, unless one is being made."""
        self._is_required = self._task is None or self._task.done()

    def _saver(self, part: BackupPart, folder: Path, schedule: Schedule) -> "BackupSaver":
        context = self._context
        return part.saver(context.home.directory, folder, schedule.marker, context.keyring)

    async def begin_if_due(self) -> asyncio.Task[ApiError | None] | None:
        """Begin a backup if one is due and can be made, and return its task."""
        schedule = self.schedule
        if schedule is None or not self._is_due(schedule) or self.obstacle():
            return None
        try:
            folder = await self.locate(schedule)
        except ApiError as error:
            if schedule == self.schedule:
                self._note_fault(error)
            return None
        is_early = abs(time.time() - self._failed_s) < RETRY_S and not await self._has_room(folder)
        return None if is_early or schedule != self.schedule else self.begin()

    async def _has_room(self, folder: Path) -> bool:
        """Return whether space was freed on a disk that the last backup found full."""
        if (before := self._room_bytes) is None:
            return False
        return await asyncio.to_thread(backup_folder.free_bytes, folder) > before + FREED_BYTES_MIN

    def begin_additions(self) -> bool:
        """Begin to save what the features have no backup of. Return False while that must wait."""
        schedule = self.schedule
        is_busy = any(each and not each.done() for each in (self._task, self._additions))
        if schedule is None or is_busy or self.obstacle():
            return False
        self._additions = start_job("backup-additions", self._add(schedule))
        return True

    async def _add(self, schedule: Schedule) -> None:
        with suppress(ApiError):  # the journal reports the disk, and the next backup all else
            for saver in self._savers(await self.locate(schedule), schedule):
                await self._run(saver.run_additions(time.time() * 1000), is_shown=False)

    def _is_due(self, schedule: Schedule) -> bool:
        """Count calendar days, so that a computer that runs an hour a day skips no day."""
        lacked_disk = schedule.fault is not None and schedule.fault[0] in DISK_FAULTS
        if self._is_required or (lacked_disk and self._used_parts()):
            return True
        days = _local_day(time.time()) - _local_day(schedule.since_s)
        return schedule.saved != self._context.keyring.id or abs(days) >= DAYS[schedule.every]

    def begin(self) -> asyncio.Task[ApiError | None]:
        """Begin a backup unless one is being made. The task's result is its error, if any."""
        schedule = self.schedule
        if schedule is None:
            raise ApiError(
                "refused", OFF, N_("To turn them on: lichen identity backups set FOLDER")
            )
        if obstacle := self.obstacle():
            raise obstacle
        if self._task is None or self._task.done():
            self.progress = backup_folder.BEGUN
            self._task = start_job("backup", self._back_up(schedule))
            self._task.add_done_callback(lambda _task: setattr(self, "progress", None))
        return self._task

    async def make_last(self, schedule: Schedule) -> None:
        """Stop the timer, and make a backup despite the folder's retirement. Raises ApiError."""
        await self.close()
        # A durable write also flushes the earlier ones, which the backup must contain.
        for part in self._used_parts():
            await asyncio.wrap_future(
                self._context.store.local.set_setting(part.setting, True, is_durable=True)
            )
        if error := await self._back_up(schedule):
            raise error

    async def _back_up(self, schedule: Schedule) -> ApiError | None:
        self._failed_s = began_s = time.time()
        self._is_required = False
        self._room_bytes = None
        self._note_parts()
        await self._wait_for_settings()
        await _cancel(self._additions)
        try:
            folder = await self.locate(schedule)
            savers = self._savers(folder, schedule)
            await self._back_up_owner(savers, folder, schedule, began_s)
            fault = await self._back_up_parts(savers, schedule, began_s)
        except ApiError as error:
            fault = error
        except Exception:  # the timer does not await the result, so no report would show it
            self._note_fault(ApiError("failed", N_("This is a bug in Lichen.")))
            raise
        else:
            self.disk_problem = None
            saved = self._context.keyring.id
            self._change(folder=str(folder), since_s=began_s, saved=saved, fault=None)
            if fault is None or fault.slug not in DISK_FAULTS:
                self._failed_s = 0
        if fault is not None:
            self._note_fault(fault)
        if fault is not None and fault.slug == "limit":
            self._room_bytes = await asyncio.to_thread(backup_folder.free_bytes, folder)
        return fault

    async def _wait_for_settings(self) -> None:
        """Let queued settings reach the file that is copied. A failed write stops no backup."""
        written = asyncio.wrap_future(self._context.store.local.save_again())
        await asyncio.gather(written, return_exceptions=True)

    def _savers(self, folder: Path, schedule: Schedule) -> "list[BackupSaver]":
        directory = self._context.home.directory
        parts = [each for each in self._parts if os.path.exists(directory / each.folder)]  # noqa: PTH110 (never raises)
        return [self._saver(part, folder, schedule) for part in parts]

    async def _back_up_owner(
        self, savers: "list[BackupSaver]", folder: Path, schedule: Schedule, began_s: float
    ) -> None:
        directory = self._context.home.directory
        identity = self._context.keyring.identity
        back_up = partial(backup_folder.back_up, directory, folder, schedule.marker, identity)
        for saver in savers:
            back_up = partial(back_up, kind=await asyncio.to_thread(saver.own_backup))
        try:
            await self._run(back_up(began_s * 1000))
        except ApiError as error:
            if error.slug == "limit":  # what it has stored would leave no room for the journal
                for saver in savers:
                    await asyncio.to_thread(saver.free_space)
            raise

    async def _back_up_parts(
        self, savers: "list[BackupSaver]", schedule: Schedule, began_s: float
    ) -> ApiError | None:
        """Return what was not saved. Hourly attempts for one part would push out all backups."""
        fault = None
        for saver in savers:
            try:
                await self._run(saver.run(began_s * 1000))
            except ApiError as error:
                await self.locate(schedule)  # after a removed disk, the backup stays due
                fault = error
        return fault

    async def _run(self, work: "Iterator[Progress]", *, is_shown: bool = True) -> None:
        with store_errors():
            async with aclosing(in_threads(work, is_throttled=self._loops.is_running)) as steps:
                async for progress in steps:
                    if is_shown:
                        self.progress = progress

    def _note_fault(self, error: ApiError) -> None:
        fault = (error.slug, error.words, error.details.decode())
        if (schedule := self.schedule) and schedule.fault != fault:
            if self._loops.is_running:  # a command shows the error itself
                log.warning("backup-failed", reason=str(error.message))
            self._change(fault=fault)

    def _change(self, **changes: object) -> None:
        if schedule := self.schedule:
            self._save(replace(schedule, **changes))

    def _save(self, schedule: Schedule | None) -> None:
        self._context.store.local.set_setting(SETTING, to_json(schedule))


def page_notices(visit: OwnVisit, path: str) -> Iterator[Notice]:
    """Yield the reminder of an overdue backup, which only Home on the computer has."""
    backups = Backups.of(visit.service)
    if not visit.device and is_home(visit, path) and backups.needs_reminder():
        problem = backups.status().problem
        button = Button(N_("Back up"), "/recovery/backups")
        text = problem.message if problem else ""
        yield Notice("backups", Urgency.WARNING, OVERDUE, text, button, icon="save")


def _local_day(at_s: float) -> float:
    return moment_at(at_s).toordinal()


async def _cancel(task: asyncio.Task[object] | None) -> None:
    if task is not None:
        task.cancel()
        await asyncio.wait([task])
