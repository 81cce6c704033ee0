"""Automatic backups: the owner's schedule, and the timer that follows it.

The timer compares the date with that of the last backup once a minute. So it needs no notice of
sleep, of a clock that was set, or of a stick that was plugged in. A clock can also be set back,
which is why differences of times are taken with ``abs``.

``backup_folder.py`` writes and prunes the backups. It recognises the chosen folder by its *marker*,
a random text in a file. Backups are encrypted with the owner's key, so the recovery words open
them.

A feature can add a *part* (``BackupPart``), which its *saver* writes after the owner's backup.
Hosting has one: a *host* runs the peers of hosted members, and its part is their keys and data.
Between two backups, a host also writes new messages to a *journal* on the same disk. The journal's
keeper (``features/hosting/journal/keeper.py``) reports here through ``note_journal_problem`` and
``journal_problem``, and calls ``save_keys``, ``require_backup`` and ``begin_additions``.

An *obstacle* is a state of the peer in which no backup may be made. A *fault* is the saved error of
the last attempt. The *guard* stops publishing after a restore, until the own feed has come back.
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
"""The setting with the ``Schedule``. It is absent while automatic backups are off."""
DAYS = {"daily": 1, "weekly": 7}
GRACE_DAYS = 3
"""How long a backup is due before it is overdue: a long weekend without the stick."""
REMINDER_S = 7 * DAY_S
"""How long a dismissed reminder stays away."""
CHECK_S = 60.0
RETRY_S = HOUR_S
"""The pause after a failed backup. It ends early if the disk is reconnected or gets more room."""
DISK_FAULTS = ("not-found", "limit")
"""The error slugs for an absent and a full disk. After either, a host's backup stays due."""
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
    """The data folder is on the same disk, so both would be lost together."""
    since_s: float
    """When the last successful backup began or, before the first, when the folder was chosen."""
    saved: str = ""
    """The identity of the last backup in this folder; "" before the first one.

    After a move to a new identity, it differs from the own id, which makes a backup due.
    """
    fault: tuple[str, str, str] | None = None
    """Why the last attempt failed, as the arguments of ``parse_error``."""
    dismissed_s: float = 0
    """When the owner last dismissed the reminder of an overdue backup."""
    restored: tuple[str, float] | None = None
    """The identity and time of the backup in this folder from which the data was restored.

    A backup has the schedule as it was before, and so does not know of itself. None again after the
    next one.
    """

    def last_s(self, own_id: str) -> float | None:
        """Return the time of an identity's last backup in the folder; None if it has none."""
        if self.restored and self.restored[0] == own_id:
            return self.restored[1]
        return self.since_s if self.saved == own_id else None


class Status(msgspec.Struct, frozen=True):
    """The state of automatic backups. ``folder`` is empty while they are off."""

    problem: ApiError | None
    """The obstacle, or else a problem of the journal, or else the last attempt's error."""
    progress: "Progress | None" = None
    """The progress of the running backup; None if none is running."""
    folder: str = ""
    every: str = ""
    last_s: float | None = None
    """The Unix time of this identity's last backup in the folder; None if it has none."""
    is_overdue: bool = False
    is_same_disk: bool = False
    is_host: bool = False

    @property
    def needs_attention(self) -> bool:
        """Whether to warn.

        After a first backup, an absent disk is normal until the next one is overdue, except on a
        host.
        """
        if self.is_overdue:
            return True
        if self.problem is None or not self.folder:
            return False
        is_disk_absent = self.problem.slug == "not-found"
        return self.is_host or not is_disk_absent or self.last_s is None

    def describe(self, moment: Callable[[float], str]) -> str:
        """Return a phrase that says when the last backup succeeded. ``moment`` formats a time."""
        if self.last_s is not None:
            return last_backup(self.last_s, time.time(), moment)
        return N_("No automatic backup has been made yet.") if self.folder else OFF


class Backups(Part):
    """The automatic backups of one peer. At most one is made at a time."""

    def __init__(self, service: Service) -> None:
        super().__init__(service)
        self._service = service
        self._parts = [feature.backup for feature in service.features if feature.backup]
        self.progress: Progress | None = None
        self._task: asyncio.Task[ApiError | None] | None = None
        """The running or last backup."""
        self._additions: asyncio.Task[None] | None = None
        """The running or last task of ``begin_additions``."""
        self._failed_s = 0.0
        """The Unix time from which the pause of ``RETRY_S`` counts; 0 if there is no pause."""
        self._free_bytes_when_full: int | None = None
        """The free space that the last backup left, if it failed for lack of more."""
        self._is_required = False
        """A backup is due whatever the date; see ``require_backup``."""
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
        # While a new attempt runs, the error of the previous one is not shown.
        if problem is None and schedule.fault and self.progress is None:
            slug, text, details = schedule.fault
            problem = parse_error(slug, text, details.encode())
        last_s = schedule.last_s(self._context.keyring.id)
        age_s = abs(time.time() - (last_s or schedule.since_s))
        is_old = age_s > (DAYS[schedule.every] + GRACE_DAYS) * DAY_S
        return Status(
            problem=problem,
            progress=self.progress,
            folder=schedule.folder,
            every=schedule.every,
            last_s=last_s,
            # A guarded peer may make no backup.
            is_overdue=is_old and not self._context.gate.facts().is_guarded,
            is_same_disk=schedule.is_same_disk,
            is_host=self._context.home.is_host,
        )

    def obstacle(self) -> ApiError | None:
        """Return why no backup may be made now, whatever the folder; None if one may."""
        gate = self._context.gate
        facts = gate.facts()
        # The host has moved to another computer, which has taken over the backup folder.
        if facts.is_retired:
            return gate.explain(Reason.RETIRED)
        # The host has yet to say whether it was restored on another computer, which would write to
        # the same backup folder.
        if facts.question == "elsewhere":
            return gate.explain(Reason.OPEN_QUESTION)
        if not is_checked(self._context.store.local, self._context.keyring.id):
            message = N_("Backups wait until you have checked the recovery words that open them.")
            return ApiError("refused", message, N_("In a terminal: lichen identity check"))
        # The backups of a copied data folder would push out those of the original.
        if self._context.store.is_copy:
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
        """Turn backups on, or change them. None leaves a choice as it is. Raises ApiError.

        The disk is needed only if ``folder`` is given or backups are off, so that the interval can
        change without it.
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
        """Mark a folder, and make it that of the schedule. Raises ApiError.

        Unlike ``choose``, it ignores obstacles: a host that is moving away calls it while retired.
        """
        schedule = self.schedule
        directory = self._context.home.directory
        path, marker, is_same_disk = await asyncio.to_thread(backup_folder.mark, folder, directory)
        # Another marker means another folder. Its schedule starts afresh, and whatever is being
        # written to the old one is given up.
        if schedule is None or schedule.marker != marker:
            every = schedule.every if schedule else "daily"
            self._save(Schedule(str(path), marker, every, is_same_disk, since_s=time.time()))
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
            self.keep_running("backups", N_("Automatic backups"), self._run_timer)

    async def close(self) -> None:
        """Stop the timer, and give up a backup that is being made."""
        await super().close()
        await _cancel(self._task)
        await _cancel(self._additions)

    async def _run_timer(self) -> None:
        while True:
            await asyncio.sleep(CHECK_S)
            # A host that wakes from a long sleep may have been restored elsewhere. This check turns
            # that doubt into an obstacle before a backup can begin.
            await self._service.check_holds()
            await self.begin_if_due()
            self._record_used_parts()

    def _used_parts(self) -> list[BackupPart]:
        """Return the parts of the features in use: that of hosting on a host, otherwise none."""
        return [feature.backup for feature in used_features(self._service) if feature.backup]

    def _record_used_parts(self) -> None:
        """Save in the settings which parts are in use, so that a restore notices a missing one."""
        local = self._context.store.local
        used_parts = self._used_parts()
        for part in self._parts:
            if (part in used_parts) != bool(local.setting(part.setting)):
                local.set_setting(part.setting, part in used_parts)

    async def save_keys(self) -> None:
        """Save the features' keys that have changed since the last backup. Raises ApiError.

        It does nothing before this identity's first backup in the folder, or during an obstacle.
        """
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

    def note_journal_problem(self, problem: ApiError | None) -> None:
        """Note why the journal was not written, or None if it was."""
        if problem is not None and self.disk_problem is None:
            log.warning("journal-failed", reason=str(problem.message))
        self.disk_problem = problem

    def require_backup(self) -> None:
        """Make a backup due, unless one is being made. A host's journal needs one to continue."""
        self._is_required = self._task is None or self._task.done()

    def _saver(self, part: BackupPart, folder: Path, schedule: Schedule) -> "BackupSaver":
        context = self._context
        return part.saver(context.home.directory, folder, schedule.marker, context.keyring)

    async def begin_if_due(self) -> asyncio.Task[ApiError | None] | None:
        """Begin a backup if one is due and can be made, and return its task; otherwise None."""
        schedule = self.schedule
        if schedule is None or not self._is_due(schedule) or self.obstacle():
            return None
        try:
            folder = await self.locate(schedule)
        except ApiError as error:
            # Here and below: the owner may have changed the schedule during an ``await``.
            if schedule == self.schedule:
                self._record_fault(error)
            return None
        has_failed_lately = abs(time.time() - self._failed_s) < RETRY_S
        if has_failed_lately and not await self._was_space_freed(folder):
            return None
        return self.begin() if schedule == self.schedule else None

    async def _was_space_freed(self, folder: Path) -> bool:
        """Return whether space was freed on a disk that the last backup found full."""
        if (free_before := self._free_bytes_when_full) is None:
            return False
        free_now = await asyncio.to_thread(backup_folder.free_bytes, folder)
        return free_now > free_before + FREED_BYTES_MIN

    def begin_additions(self) -> bool:
        """Begin to save what has no backup at all yet, such as a host's new member.

        Return False if that must wait: backups are off, meet an obstacle, or are being written.
        """
        schedule = self.schedule
        is_busy = any(task and not task.done() for task in (self._task, self._additions))
        if schedule is None or is_busy or self.obstacle():
            return False
        self._additions = start_job("backup-additions", self._save_additions(schedule))
        return True

    async def _save_additions(self, schedule: Schedule) -> None:
        # The journal reports a failing disk, and the next backup reports any other error.
        with suppress(ApiError):
            for saver in self._savers(await self.locate(schedule), schedule):
                await self._run(saver.run_additions(time.time() * 1000), is_shown=False)

    def _is_due(self, schedule: Schedule) -> bool:
        """Return whether the timer should make a backup."""
        lacked_disk = schedule.fault is not None and schedule.fault[0] in DISK_FAULTS
        # The owner's backup may have succeeded, and set the date, before the disk failed a part.
        if self._is_required or (lacked_disk and self._used_parts()):
            return True
        # Calendar days are counted, so that a computer that runs an hour a day skips no day.
        days = _local_day(time.time()) - _local_day(schedule.since_s)
        return schedule.saved != self._context.keyring.id or abs(days) >= DAYS[schedule.every]

    def begin(self) -> asyncio.Task[ApiError | None]:
        """Begin a backup unless one is being made, and return its task, due or not.

        The task's result is the backup's error, if any. Raises ApiError if backups are off, or if
        there is an obstacle.
        """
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

    async def make_final_backup(self, schedule: Schedule) -> None:
        """Stop the timer, and make the backup with which a host moves to another computer.

        The data folder is already retired then, so obstacles are ignored. Raises ApiError.
        """
        await self.close()
        # A durable write also flushes the earlier ones, which the backup must contain.
        for part in self._used_parts():
            await asyncio.wrap_future(
                self._context.store.local.set_setting(part.setting, True, is_durable=True)
            )
        if error := await self._back_up(schedule):
            raise error

    async def _back_up(self, schedule: Schedule) -> ApiError | None:
        """Back up the owner and then the parts. Record the error, if any, and return it."""
        began_s = time.time()
        self._failed_s = began_s  # until it succeeds, so that any kind of failure starts the pause
        self._is_required = False
        self._free_bytes_when_full = None
        self._record_used_parts()
        await self._wait_for_settings()
        await _cancel(self._additions)
        try:
            folder = await self.locate(schedule)
            savers = self._savers(folder, schedule)
            await self._back_up_owner(savers, folder, schedule, began_s)
            failure = await self._back_up_parts(savers, schedule, began_s)
        except ApiError as error:
            failure = error
        except Exception:  # the timer does not await the result, so no report would show it
            self._record_fault(ApiError("failed", N_("This is a bug in Lichen.")))
            raise
        else:
            # The owner's backup is made, so the date advances even if a part has failed.
            self.disk_problem = None
            own_id = self._context.keyring.id
            self._change(
                folder=str(folder), since_s=began_s, saved=own_id, fault=None, restored=None
            )
            # After a fault of the disk, the backup stays due, and so needs the pause.
            if failure is None or failure.slug not in DISK_FAULTS:
                self._failed_s = 0
        if failure is not None:
            self._record_fault(failure)
        if failure is not None and failure.slug == "limit":
            self._free_bytes_when_full = await asyncio.to_thread(backup_folder.free_bytes, folder)
        return failure

    async def _wait_for_settings(self) -> None:
        """Let queued settings reach the file that is copied. A failed write stops no backup."""
        written = asyncio.wrap_future(self._context.store.local.save_again())
        await asyncio.gather(written, return_exceptions=True)

    def _savers(self, folder: Path, schedule: Schedule) -> "list[BackupSaver]":
        """Return a saver for each part with files in the data folder, even an unused part."""
        directory = self._context.home.directory
        parts = [part for part in self._parts if os.path.exists(directory / part.folder)]  # noqa: PTH110 (never raises)
        return [self._saver(part, folder, schedule) for part in parts]

    async def _back_up_owner(
        self, savers: "list[BackupSaver]", folder: Path, schedule: Schedule, began_s: float
    ) -> None:
        directory = self._context.home.directory
        identity = self._context.keyring.identity
        back_up = partial(backup_folder.back_up, directory, folder, schedule.marker, identity)
        # A saver decides how the owner's backup is written: a host's shares files with the
        # members'.
        for saver in savers:
            back_up = partial(back_up, kind=await asyncio.to_thread(saver.own_backup))
        try:
            await self._run(back_up(began_s * 1000))
        except ApiError as error:
            # The files that the failed backup has stored would leave no room for the journal.
            if error.slug == "limit":
                for saver in savers:
                    await asyncio.to_thread(saver.free_space)
            raise

    async def _back_up_parts(
        self, savers: "list[BackupSaver]", schedule: Schedule, began_s: float
    ) -> ApiError | None:
        """Save the parts, and return the last error, if any. Raises ApiError if the disk is gone.

        Other errors are not raised, since the backup would then stay due. Hourly attempts for one
        broken part would push out all older backups.
        """
        last_error = None
        for saver in savers:
            try:
                await self._run(saver.run(began_s * 1000))
            except ApiError as error:
                await self.locate(schedule)  # raises if the disk was removed
                last_error = error
        return last_error

    async def _run(self, work: "Iterator[Progress]", *, is_shown: bool = True) -> None:
        """Run blocking work in threads. With ``is_shown``, its steps become ``progress``.

        In a running peer, the work pauses for half of the time, to keep the computer usable.
        """
        with store_errors():
            async with aclosing(in_threads(work, is_throttled=self._loops.is_running)) as steps:
                async for progress in steps:
                    if is_shown:
                        self.progress = progress

    def _record_fault(self, error: ApiError) -> None:
        """Save an error in the schedule. One that repeats is neither saved nor logged again."""
        fault_fields = (error.slug, error.words, error.details.decode())
        if (schedule := self.schedule) and schedule.fault != fault_fields:
            if self._loops.is_running:  # a command shows the error itself
                log.warning("backup-failed", reason=str(error.message))
            self._change(fault=fault_fields)

    def _change(self, **changes: object) -> None:
        """Change fields of the saved schedule, unless backups are off."""
        if schedule := self.schedule:
            self._save(replace(schedule, **changes))

    def _save(self, schedule: Schedule | None) -> None:
        self._context.store.local.set_setting(SETTING, to_json(schedule))


def page_notices(visit: OwnVisit, path: str) -> Iterator[Notice]:
    """Yield the reminder of an overdue backup: on the page Home, and not on a paired device."""
    backups = Backups.of(visit.service)
    if not visit.device and is_home(visit, path) and backups.needs_reminder():
        problem = backups.status().problem
        button = Button(N_("Back up"), "/recovery/backups")
        text = problem.message if problem else ""
        yield Notice("backups", Urgency.WARNING, OVERDUE, text, button, icon="save")


def _local_day(at_s: float) -> float:
    """Return the number of the calendar day of a Unix time, in the local time zone."""
    return moment_at(at_s).toordinal()


async def _cancel(task: asyncio.Task[object] | None) -> None:
    """Cancel a task, and wait until it has ended."""
    if task is not None:
        task.cancel()
        await asyncio.wait([task])
