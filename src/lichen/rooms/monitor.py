"""Checks the disk of a running server, and writes what its operator wants to know to the log.

A server may have nothing to write for days, so it checks by itself whether its disk is full. The
log gets each change of members and bans, each check that begins to fail, and the recovery. It names
people by their feed id alone: never by an invite, a note or an IP address.

For a pub, a disk without space for its reserve (``reserve.py``) counts as full.
"""

import asyncio
import os
import tempfile
from contextlib import suppress
from pathlib import Path
from time import gmtime, monotonic, strftime

from lichen.node.errors import ApiError
from lichen.node.logs import log
from lichen.rooms import limits
from lichen.rooms.database.sqlite import FREE_UP_SPACE
from lichen.rooms.reserve import fill_reserve, require_space
from lichen.rooms.server import Server
from lichen.store.errors import DISK_FULL, reason_of
from lichen.words import N_, phrase_of


class Monitor:
    """Watches one server whose data is in ``directory``, until that server closes."""

    def __init__(self, server: Server, directory: Path, *, holds_reserve: bool = False) -> None:
        self._holds_reserve = holds_reserve
        self._server = server
        self._directory = directory
        self._next_trial_at = monotonic()
        self._logged_number = 0
        """The last change that was logged. On a full disk, it stays in the database."""
        self._failed_checks: set[str] = set()
        """The checks whose failure was logged since the server was last healthy."""

    async def start(self) -> None:
        """Begin to watch. Return once the server's health reflects its disk."""
        await self._check_disk()
        self._server.loops.start("server-disk", N_("Network"), self._check_disk_forever)
        self._server.loops.start("server-log", N_("Network"), self._log_forever)

    async def _check_disk_forever(self) -> None:
        while True:
            await asyncio.sleep(limits.DISK_CHECK_S)
            await self._check_disk()

    async def _check_disk(self) -> None:
        self._server.disk_error = await asyncio.to_thread(self._try_writing)
        if self._server.disk_error is None:
            self._server.retry_writing()

    def _try_writing(self) -> ApiError | None:
        """Return why the disk takes no write, or None. Write the reserve if it is missing."""
        try:
            require_space(self._directory, limits.DISK_FREE_BYTES_MIN)
            # Only a write shows a quota or a failing disk, but frequent ones wear out an SD card.
            if self._server.disk_error or monotonic() >= self._next_trial_at:
                self._next_trial_at = monotonic() + limits.TRIAL_WRITE_S
                with tempfile.TemporaryFile(dir=self._directory) as file:
                    file.write(os.urandom(limits.TRIAL_WRITE_BYTES))
            if self._holds_reserve:
                fill_reserve(self._directory)
        except OSError as error:
            reason = reason_of(error)
            message = N_("Cannot write to disk: {reason}.", reason=phrase_of(reason))
            hint = FREE_UP_SPACE if reason == DISK_FULL else N_("Check the disk of the server.")
            return ApiError("failed", message, hint)
        return None

    async def _log_forever(self) -> None:
        while True:
            self._log_health()
            with suppress(ApiError):  # the health check reports a database that fails
                await self._log_changes()
            await asyncio.sleep(limits.TICK_S)

    def _log_health(self) -> None:
        problems = self._server.problems()
        if self._failed_checks and not problems:
            self._failed_checks.clear()
            log.record("health-ok")
        for problem in problems:
            if problem.check not in self._failed_checks:
                self._failed_checks.add(problem.check)
                # The start has printed what a pub waits for.
                is_known = problem.words == self._server.wait_notice
                cause = {} if is_known else {"words": problem.words, "remedy": problem.remedy}
                log.warning("health-failing", check=problem.check, **cause)

    async def _log_changes(self) -> None:
        db = self._server.db
        changes = db.unlogged.after(self._logged_number)
        for change in changes:
            # A change from while the server was stopped is older than its entry in the log.
            changed = strftime("%Y-%m-%dT%H:%M:%SZ", gmtime(change.changed_s))
            log.record(change.event, id=change.feed, changed=changed)
            self._logged_number = change.number
        if changes:
            await db.write(db.unlogged.drop_until, self._logged_number)
