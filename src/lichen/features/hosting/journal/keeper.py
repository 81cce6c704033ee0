"""Writes the journal while a host runs, and reports when the backup disk fails.

A host runs the peers of its members, and backs them up to another disk. The journal is a file
beside the newest backup that gets the messages and pictures which arrive after it. ``Host`` runs
``JournalKeeper.watch`` as a background loop, and ``JournalWriter`` finds what the file lacks.

Each *round* saves the members' keys if they have changed, then messages, and then some pictures. So
a member's key reaches the disk before their messages, unless saving it fails. Publishing does not
wait for a round: without the disk, host and members go on, and the owner is warned through
``Backups``.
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
    """The journal of a running host.

    ``settings`` returns the host's terms and address, which are saved with the members' keys. Its
    result is only compared, to notice a change.
    """

    def __init__(self, service: Service, roster: Roster, settings: Callable[[], object]) -> None:
        self._service = service
        self._roster = roster
        self._settings = settings
        self._backups = Backups.of(service)
        self._hold = Hold.of(service)
        """Stops signing and backups while this host may have been restored on another computer."""
        self._writer: JournalWriter | None = None
        """None at first, after a failed write, and while the disk has no backup to continue."""
        self._saved_state: object = None
        """The members' records, the settings and the schedule when the keys were last saved."""
        self._saved_s = 0.0
        self._backed_up_ids: set[str] = set()
        """The members who had entered their circle when first backups were last begun."""
        self._round_at: float | None = None
        """When the loop began or last finished a round; None before it begins and after ``finish``.

        The clock stops during sleep, so that waking up does not look like a stall.
        """
        self._backups.journal_problem = self._stall_problem

    def _stall_problem(self) -> ApiError | None:
        """Return ``STALLED`` if no round has finished for long.

        A loop that hangs or keeps raising notes no problem by itself.
        """
        if self._round_at is None:
            return None
        return STALLED if time.monotonic() - self._round_at > limits.JOURNAL_AGE_S_MAX else None

    async def watch(self) -> None:
        """Write soon after each new message, and look at the disk every few seconds."""
        # The loop is restarted after an exception. That is no progress, so the old time stays.
        if self._round_at is None:
            self._round_at = time.monotonic()
        while True:
            # Taken before the round, so that a message which arrives during the round is noticed.
            log_grew = self._service.context.hub.growth()
            has_more_pictures = await self._round_in_time()
            self._round_at = time.monotonic()
            await self._renew_backup()
            if self._backups.disk_problem is not None:
                await asyncio.sleep(limits.JOURNAL_CHECK_S)
            elif not has_more_pictures:
                # The pause lets a burst of messages share one write. Pictures do not set the event,
                # so the wait has a limit.
                await asyncio.sleep(limits.JOURNAL_PAUSE_S)
                await wait_at_most(limits.JOURNAL_CHECK_S, log_grew.wait())

    async def finish(self) -> None:
        """Write what is left when the host stops, unless that takes long."""
        self._round_at = None
        try:
            await wait_at_most(limits.JOURNAL_SLOW_S, self.round())
        except Exception:  # the members' peers have yet to be closed
            log.exception("task-failed", task="journal")

    async def round(self) -> bool:
        """Write once, and note the disk's state. Return whether pictures are left to save.

        Nothing is written without a backup folder, or while ``Backups.obstacle`` forbids backups.
        Neither counts as a problem of the disk.
        """
        # A host that was restored elsewhere writes to the same backup folder, so this one has to
        # stop. The hold looks for signs of that: a long absence, such as sleep, and the mark that
        # a restore leaves on the disk, even if the disk stays connected here.
        await self._hold.check()
        await self._hold.check_marks()
        schedule = self._backups.schedule
        if schedule is None or not self._service.home.is_host or self._backups.obstacle():
            self._backups.note_journal_problem(None)
            return False
        try:
            with store_errors():
                has_more_pictures = await self._write(schedule)
        except ApiError as error:
            self._backups.note_journal_problem(error)
            return False
        self._backups.note_journal_problem(None)
        return has_more_pictures

    async def _round_in_time(self) -> bool:
        """Run a round, and report ``SLOW`` while it takes too long. The round is not cancelled."""
        loop = asyncio.get_running_loop()
        alarm = loop.call_later(limits.JOURNAL_SLOW_S, self._backups.note_journal_problem, SLOW)
        try:
            return await self.round()
        finally:
            alarm.cancel()

    async def _renew_backup(self) -> None:
        """Begin a backup if there is no journal, the last backup failed, or a member has none."""
        schedule = self._backups.schedule
        if schedule is not None and self._service.home.is_host and not self._backups.disk_problem:
            if self._writer is None:
                self._backups.require_backup()
            if self._writer is None or schedule.fault:
                await self._backups.begin_if_due()
            else:
                self._back_up_newcomers()

    def _back_up_newcomers(self) -> None:
        """Give new members a first backup, since their own recovery words open no journal.

        A member who is still entering, that is, fetching their circle's messages, gets it later.
        """
        entered_ids = {
            member_id
            for member_id, member in self._roster.members.items()
            if member.service and not member.is_entering
        }
        if not entered_ids <= self._backed_up_ids and self._backups.begin_additions():
            self._backed_up_ids = entered_ids

    async def _write(self, schedule: Schedule) -> bool:
        """Save keys, messages and some pictures. Return whether pictures are left.

        Raises ApiError if the disk fails, or, after writing the rest, if the keys could not be
        saved.
        """
        previous = self._writer
        self._writer = None  # after a failure, the next round makes a writer that reads the file
        folder = await self._backups.locate(schedule)
        key_error = await self._save_keys()
        try:
            writer = await asyncio.to_thread(self._current_writer, folder, previous)
            if previous is not None and writer is not previous:
                await self._finish_old_journal(previous)
            if writer is None:
                return False
            await self._write_messages(writer)
            has_more_pictures = await asyncio.to_thread(writer.write_pictures, self._blob_stores())
        except OSError as error:
            explain = backup_folder.write_error
            raise await asyncio.to_thread(explain, error, folder, schedule.marker) from error
        self._writer = writer
        if key_error is not None:
            raise key_error
        return has_more_pictures

    async def _save_keys(self) -> ApiError | None:
        """Save the members' keys and records after a change, and otherwise every ``CHECK_S``.

        An error is returned and not raised, since one member's damaged folder must not stop the
        journal.
        """
        records = [member.record for member in self._roster.members.values()]
        state = (records, self._settings(), self._backups.schedule)
        if state != self._saved_state or time.monotonic() > self._saved_s + limits.CHECK_S:
            try:
                await self._backups.save_keys()
            except ApiError as error:
                return error
            self._saved_state = state
            self._saved_s = time.monotonic()
        return None

    def _current_writer(self, folder: Path, previous: JournalWriter | None) -> JournalWriter | None:
        """Return the writer for this computer's newest backup; None if that is not on the disk.

        ``previous`` is reused if it writes that journal, and nothing else has changed the file.
        Blocks.
        """
        keyring = self._service.keyring
        path = read_current(self._service.home.directory, folder, keyring.id)
        if path is None or not os.path.isdir(path.parent):  # noqa: PTH112 (never raises)
            return None
        if previous is not None and previous.path == path and previous.is_unchanged():
            return previous
        file = JournalFile(path, keyring)
        writer = JournalWriter(file, shared_files(folder, keyring), self._service.store.log)
        writer.resume()
        return writer

    def _running_peers(self) -> Mapping[str, Service]:
        """Return the running peers of the members by member id, and the host's under ""."""
        members = self._roster.members.items()
        return {"": self._service} | {
            member_id: member.service for member_id, member in members if member.service
        }

    def _blob_stores(self) -> Mapping[str, Blobs]:
        return {member_id: peer.store.blobs for member_id, peer in self._running_peers().items()}

    async def _write_messages(self, writer: JournalWriter) -> None:
        authors = {peer.keyring.id: peer.store.log for peer in self._running_peers().values()}
        async with aclosing(in_threads(writer.write_messages(authors))) as entries:
            # Each step writes one entry, in a thread.
            async for _entry in entries:
                pass

    async def _finish_old_journal(self, writer: JournalWriter) -> None:
        """Write the last messages to a journal that is given up, usually for a new backup's.

        The old journal then reaches the beginning of the new one, so that together they leave no
        gap.
        """
        # The old backup may have been deleted. If the disk fails, the new journal reports that.
        with suppress(OSError):
            if await asyncio.to_thread(writer.is_unchanged):
                await self._write_messages(writer)
