"""Writes the journal while a host runs, and reports when the backup disk fails.

Each round saves the members' keys if they have changed, then messages, and then some pictures. So
the journal has no message of a member whose key is not on the same disk. Nobody waits for a round:
without the disk, the street goes on.
"""

import asyncio
import os
import time
from collections.abc import Callable, Mapping
from contextlib import aclosing, suppress
from pathlib import Path

from lichen.features.hosting import limits
from lichen.features.hosting.hold import Hold
from lichen.features.hosting.host_backup import read_current, shared_files
from lichen.features.hosting.journal.file import JournalFile
from lichen.features.hosting.journal.writer import JournalWriter
from lichen.features.hosting.roster import Roster
from lichen.features.recovery import backup_folder
from lichen.features.recovery.backups import Backups, Schedule
from lichen.node.errors import ApiError, store_errors
from lichen.node.logs import log
from lichen.node.runtime.service import Service
from lichen.node.tasks import in_threads, wait_at_most
from lichen.store.blobs import Blobs
from lichen.words import N_

SLOW = ApiError(
    "failed",
    N_("The disk with your backup folder is so slow that the newest messages are not on it yet."),
    N_("If this lasts, choose a folder on another disk."),
)
STALLED = ApiError(
    "failed",
    N_("The newest messages are no longer being written to your backup folder."),
    N_("Lichen keeps trying. If this lasts, check the disk and restart Lichen."),
)


class JournalKeeper:
    """The journal of a running host. ``settings`` returns what is saved with the members' keys."""

    def __init__(self, service: Service, roster: Roster, settings: Callable[[], object]) -> None:
        self._service = service
        self._roster = roster
        self._settings = settings
        self._backups = Backups.of(service)
        self._hold = Hold.of(service)
        self._writer: JournalWriter | None = None
        self._saved: object = None
        """The records and settings as of the last saving of the keys."""
        self._saved_s = 0.0
        self._backed_up: set[str] = set()
        self._round_at: float | None = None
        """When the loop began or last finished a round, on a clock that stops during sleep."""
        self._backups.journal_problem = self._age_problem

    def _age_problem(self) -> ApiError | None:
        """Report a loop that hangs or keeps failing, which notes no problem by itself."""
        if self._round_at is None:
            return None
        return STALLED if time.monotonic() - self._round_at > limits.JOURNAL_AGE_S_MAX else None

    async def watch(self) -> None:
        """Write soon after each new message, and look at the disk every few seconds."""
        if self._round_at is None:  # a restart is no progress
            self._round_at = time.monotonic()
        while True:
            grown = self._service.context.hub.growth()
            has_more = await self._round_in_time()
            self._round_at = time.monotonic()
            await self._renew_backup()
            if self._backups.disk_problem is not None:
                await asyncio.sleep(limits.JOURNAL_CHECK_S)
            elif not has_more:
                await asyncio.sleep(limits.JOURNAL_PAUSE_S)
                await wait_at_most(limits.JOURNAL_CHECK_S, grown.wait())

    async def finish(self) -> None:
        """Write what is left when the host stops, unless that takes long."""
        self._round_at = None
        try:
            await wait_at_most(limits.JOURNAL_SLOW_S, self.round())
        except Exception:  # the members' peers have yet to be closed
            log.exception("task-failed", task="journal")

    async def round(self) -> bool:
        """Write once, and note the disk's state. Return whether pictures are left."""
        await self._hold.check()  # after sleep, the disk may belong to another computer
        await self._hold.check_marks()  # a restore can also use the disk while it stays connected
        schedule = self._backups.schedule
        if schedule is None or not self._service.home.is_host or self._backups.obstacle():
            self._backups.note_disk(None)
            return False
        try:
            with store_errors():
                has_more = await self._write(schedule)
        except ApiError as error:
            self._backups.note_disk(error)
            return False
        self._backups.note_disk(None)
        return has_more

    async def _round_in_time(self) -> bool:
        loop = asyncio.get_running_loop()
        alarm = loop.call_later(limits.JOURNAL_SLOW_S, self._backups.note_disk, SLOW)
        try:
            return await self.round()
        finally:
            alarm.cancel()

    async def _renew_backup(self) -> None:
        """Begin a backup if no journal can be continued, one has failed, or somebody has none."""
        schedule = self._backups.schedule
        if schedule is not None and self._service.home.is_host and not self._backups.disk_problem:
            if self._writer is None:
                self._backups.require_backup()
            if self._writer is None or schedule.fault:
                await self._backups.begin_if_due()
            else:
                self._back_up_newcomers()

    def _back_up_newcomers(self) -> None:
        """Give a new member a first backup, since only that opens with their own words."""
        members = self._roster.members.items()
        entered = {name for name, each in members if each.service and not each.is_entering}
        if not entered <= self._backed_up and self._backups.begin_additions():
            self._backed_up = entered

    async def _write(self, schedule: Schedule) -> bool:
        last = self._writer
        self._writer = None  # after a failure, the file is read again
        folder = await self._backups.locate(schedule)
        unsaved = await self._save_keys()
        try:
            writer = await asyncio.to_thread(self._current_writer, folder, last)
            if last is not None and writer is not last:
                await self._complete(last)
            if writer is None:
                return False
            await self._write_messages(writer)
            has_more = await asyncio.to_thread(writer.write_pictures, self._holders())
        except OSError as error:
            explain = backup_folder.write_error
            raise await asyncio.to_thread(explain, error, folder, schedule.marker) from error
        self._writer = writer
        if unsaved is not None:
            raise unsaved
        return has_more

    async def _save_keys(self) -> ApiError | None:
        """Return why keys are not saved. One member's damaged folder must not stop the journal."""
        records = [each.record for each in self._roster.members.values()]
        state = (records, self._settings(), self._backups.schedule)
        if state != self._saved or time.monotonic() > self._saved_s + limits.CHECK_S:
            try:
                await self._backups.save_keys()
            except ApiError as error:
                return error
            self._saved = state
            self._saved_s = time.monotonic()
        return None

    def _current_writer(self, folder: Path, last: JournalWriter | None) -> JournalWriter | None:
        """Return the writer for this computer's newest backup, if that is on the disk. Blocks."""
        keyring = self._service.keyring
        path = read_current(self._service.home.directory, folder, keyring.id)
        if path is None or not os.path.isdir(path.parent):  # noqa: PTH112 (never raises)
            return None
        if last is not None and last.path == path and last.is_unchanged():
            return last
        file = JournalFile(path, keyring)
        writer = JournalWriter(file, shared_files(folder, keyring), self._service.store.log)
        writer.resume()
        return writer

    def _running(self) -> Mapping[str, Service]:
        """Return the peers of the members by their id, and the host's under ""."""
        members = self._roster.members.items()
        return {"": self._service} | {name: each.service for name, each in members if each.service}

    def _holders(self) -> Mapping[str, Blobs]:
        return {name: each.store.blobs for name, each in self._running().items()}

    async def _write_messages(self, writer: JournalWriter) -> None:
        authors = {each.keyring.id: each.store.log for each in self._running().values()}
        async with aclosing(in_threads(writer.write_messages(authors))) as entries:
            async for _entry in entries:
                pass

    async def _complete(self, writer: JournalWriter) -> None:
        """Continue a journal until the next has begun, so that together they leave no gap."""
        # Its backup may be deleted. The next journal reports a failing disk.
        with suppress(OSError):
            if await asyncio.to_thread(writer.is_unchanged):
                await self._write_messages(writer)
