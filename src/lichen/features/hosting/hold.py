"""Why a host may not sign, for itself or for its members: the questions that wait for its owner.

    elsewhere   The host was away, or its backup disk says that it was restored on another computer.
                Nothing is signed or backed up. After "yes" that stays so, and "no" ends it.
    removals    After a restore, a removal from a circle may be missing, so that the removed person
                could read what is written. After "yes" stewards sign only what a removal takes,
                and "done" or "no" ends it.

A host is away while no phone can reach it. Every publication first compares the clock with the
last time that one could, so no timer has to notice sleep or a corrected clock in time.
"""

import asyncio
import time
from contextlib import suppress
from pathlib import Path
from typing import Literal, NamedTuple, Protocol

from msgspec.structs import replace

from lichen.features.hosting import limits, records
from lichen.features.hosting.api import Question
from lichen.features.hosting.records import HoldRecord
from lichen.features.hosting.restore_mark import read_marks
from lichen.features.hosting.saved import SavedMembers
from lichen.features.recovery import backup_folder
from lichen.features.recovery.backups import Backups, Schedule
from lichen.feed.message import FeedId
from lichen.node.errors import ApiError
from lichen.node.runtime.feature import Part
from lichen.node.runtime.service import Service
from lichen.node.signing.rules import Facts, Reason, Request
from lichen.node.signing.source import Source
from lichen.words import N_

_ANSWER = N_("Answer on Home, or with: lichen host answer")
_WAITS = {
    ("elsewhere", "asked"): (
        N_("Nothing is sent until you answer: has this Lichen been set up elsewhere?"),
        _ANSWER,
    ),
    ("elsewhere", "yes"): (
        N_("This Lichen has been set up elsewhere, so nothing is sent from here."),
        N_("Use the other computer. If that answer was wrong: lichen host answer"),
    ),
    ("removals", "asked"): (
        N_("Your circles wait until you answer: was anybody removed lately?"),
        _ANSWER,
    ),
    ("removals", "yes"): (
        N_("Nothing else is sent to your circles until the steward has repeated the removal."),
        N_("Then say so on Home, or with: lichen host answer removals done"),
    ),
}


class _Disk(NamedTuple):
    """Whether the chosen backup disk is connected, or only another one, and the marks on it."""

    state: Literal["present", "other", "missing"]
    marks: frozenset[str] = frozenset()


class Members(Protocol):
    """What the hold needs of the running host."""

    def is_reachable(self) -> bool:
        """Return whether phones can connect."""

    def note_absence(self) -> bool:
        """Stop signing for those who could have gone elsewhere. Return whether that is saved."""

    def wake_members(self) -> None:
        """Tell the members' pages and background work that the hold has changed."""


class Hold(Part, Source):
    """The hold of one host. It also exists in a peer that runs for one command only."""

    def __init__(self, service: Service) -> None:
        super().__init__(service)
        self.members: Members | None = None
        self._service = service
        self._directory = service.home.directory
        self._stewards: frozenset[FeedId] = frozenset()
        """Those of the host's circles, while a removal is to be repeated."""
        self._lock = asyncio.Lock()
        self._announced: tuple[Question | None, bool, frozenset[FeedId]] = None, False, frozenset()
        self.load()
        service.gate.register(self)

    def load(self) -> None:
        """Read what is saved."""
        self.record = records.read_hold(self._directory, time.time())
        self._saved: HoldRecord | None = None
        self._has_read_disk = False
        if self.record.seen_s > time.time() + limits.AWAY_S_MIN:
            # The clock is wrong or was wrong, so the absence can have had any length.
            self.record = replace(self.record, seen_s=0, answered_s=0)
        self._announce()

    @property
    def question(self) -> Question | None:
        """The question that has to be settled first."""
        if self.record.elsewhere:
            return "elsewhere"
        return "removals" if self.record.removals else None

    @property
    def is_affirmed(self) -> bool:
        """Whether the owner has answered that question with yes."""
        return (self.record.elsewhere or self.record.removals) == "yes"

    @property
    def problem(self) -> ApiError | None:
        """What waits, and what the owner can do about it."""
        if self.question is None:
            return None
        return ApiError("refused", *_WAITS[self.question, "yes" if self.is_affirmed else "asked"])

    @property
    def _is_hosting(self) -> bool:
        return self._service.home.is_host and not self._service.home.is_retired

    def facts_for(self, feed: FeedId, facts: Facts) -> Facts:
        """Add what the hold means for the key of the host or of a member."""
        is_repeating = self.question == "removals" and self.is_affirmed and feed in self._stewards
        return replace(facts, question=self.question, repeats_removal=is_repeating)

    def add_facts(self, facts: Facts) -> Facts:
        """Add what the hold means for the host's own key."""
        return self.facts_for(self._service.keyring.id, facts)

    async def refresh(self, request: Request) -> Request:
        """Notice an absence before the host signs."""
        await self.check()
        return request

    def explain(self, reason: Reason, /) -> ApiError | None:
        """Name the open question."""
        return self.problem if reason is Reason.OPEN_QUESTION else None

    async def check(self, *, is_visited: bool = False) -> None:
        """Notice an absence, and note whether phones can connect, or one has just done so."""
        if not self._is_hosting:
            return
        if not self._has_read_disk:
            await self.check_marks()
        async with self._lock:
            await self._follow_clock(is_visited)
            if self.record.removals == "yes":
                with self._context.postponed.attempt("read-stewards"):
                    joined = await asyncio.to_thread(self._service.peer_for("").circles.joined)
                    self._stewards = frozenset(each.steward for each in joined)
            self.save(is_lazy=True)
            self._announce()

    async def check_marks(self) -> None:
        """Ask if the backup disk shows a restore, however briefly the host or the disk was away."""
        self._has_read_disk = True
        if self._is_hosting and not self.record.elsewhere:
            await self._note_marks((await self._read_disk()).marks)

    async def read_cause(self) -> str:
        """Return why ``elsewhere`` is asked, as the backup disk is now.

        A disk that is back does not end the question, since a copy of it may have been restored.
        """
        if self.record.cause == "marked":
            return "marked"
        disk = await self._read_disk()
        await self._note_marks(disk.marks)
        if self.record.cause != "missing":
            return self.record.cause
        return "back" if disk.state == "present" else disk.state

    async def _note_marks(self, marks: frozenset[str]) -> None:
        async with self._lock:
            if not marks <= self.record.marks:
                elsewhere = self.record.elsewhere or "asked"
                self.record = replace(self.record, elsewhere=elsewhere, cause="marked")
                self.save()
                self._announce()

    async def answer(self, question: Question, *, is_yes: bool) -> None:
        """Take the owner's answer. Raises ApiError."""
        await self.check()
        async with self._lock:
            record = self.record
            if not (record.elsewhere if question == "elsewhere" else record.removals):
                if is_yes:
                    raise ApiError("refused", N_("This question is not open."))
                return
            if question == "removals":
                record = replace(record, removals="yes" if is_yes else "")
            elif is_yes:
                record = replace(record, elsewhere="yes")
            else:
                marks = record.marks | (await self._read_disk()).marks
                record = replace(record, elsewhere="", marks=marks, answered_s=time.time())
            records.save_hold(self._directory, record)
            self.record = self._saved = record
        await self.check()

    def save(self, *, is_lazy: bool = False) -> None:
        """Save the record if the disk allows. ``is_lazy`` spares it small changes of the time."""
        saved = self._saved
        if is_lazy and saved and abs(self.record.seen_s - saved.seen_s) < limits.SEEN_SAVE_S:
            saved = replace(saved, seen_s=self.record.seen_s)
        if self.record != saved and self._service.home.is_host:
            with self._context.postponed.attempt("save-hold"):
                records.save_hold(self._directory, self.record)
                self._saved = self.record

    def forget(self) -> None:
        """Drop all questions, since hosting has ended. Raises ``OSError``."""
        records.delete_hold(self._directory)
        self.load()

    async def _follow_clock(self, is_visited: bool) -> None:
        now_s = time.time()
        seen_s = min(self.record.seen_s, now_s)  # the clock may have been set back
        answered_s = min(self.record.answered_s, now_s)
        self.record = replace(self.record, seen_s=seen_s, answered_s=answered_s)
        unexplained_s = now_s - max(seen_s, answered_s)
        if unexplained_s > limits.AWAY_S_MIN and not self.record.elsewhere:
            await self._ask_if_in_doubt(unexplained_s)
        if self.members is None:
            return
        if now_s - seen_s > limits.AWAY_S_MIN and not self.members.note_absence():
            return  # so that it is noticed again after a restart
        if is_visited or self.members.is_reachable():
            self.record = replace(self.record, seen_s=now_s)

    async def _ask_if_in_doubt(self, away_s: float) -> None:
        if Backups.of(self._service).schedule is None:  # nothing can have been restored
            return
        if not await asyncio.to_thread(_hosts_somebody, self._directory):
            return
        disk = await self._read_disk()
        if disk.state != "present":
            self.record = replace(self.record, elsewhere="asked", cause="missing")
        elif not disk.marks <= self.record.marks:
            self.record = replace(self.record, elsewhere="asked", cause="marked")
        elif away_s > limits.AWAY_S_MAX:
            self.record = replace(self.record, elsewhere="asked", cause="long")

    async def _read_disk(self) -> _Disk:
        """Look at the backup disk. One that does not answer counts as missing."""

        def read(schedule: Schedule) -> _Disk:
            try:
                folder = backup_folder.locate(Path(schedule.folder), schedule.marker)
            except backup_folder.OtherDisk:
                return _Disk("other")
            return _Disk("present", read_marks(SavedMembers(folder, self._service.keyring)))

        if schedule := Backups.of(self._service).schedule:
            with suppress(ApiError, TimeoutError):
                async with asyncio.timeout(limits.DISK_S_MAX):
                    return await asyncio.to_thread(read, schedule)
        return _Disk("missing")

    def _announce(self) -> None:
        """Wake background work if the hold has changed, since it may have waited for that."""
        state = self.question, self.is_affirmed, self._stewards
        if state != self._announced:
            self._announced = state
            self._service.hub.log_grew()
            if self.members is not None:
                self.members.wake_members()

    async def on_confirmation(self) -> None:
        """Take "this key publishes only here" as an answer, unless the owner has denied that."""
        await self.check()
        if self.record.elsewhere == "asked":
            await self.answer("elsewhere", is_yes=False)


async def check_hold(service: Service) -> None:
    """Decide whether a host may sign and make backups."""
    await Hold.of(service).check()


def _hosts_somebody(directory: Path) -> bool:
    for folder in records.member_folders(directory):
        with suppress(ApiError):
            if records.read_record(folder).state == "active":
                return True
    return False
