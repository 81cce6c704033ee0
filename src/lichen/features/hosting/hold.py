"""The *hold*: a pause in signing for a host and its members, until its owner answers a question.

A host signs with its own key and its members' keys. If a second computer signs with them too, the
feeds fork for good. There are two questions, each "asked", answered with "yes", or not open:

    elsewhere   Was this host restored on another computer? It is asked if the backup disk says so,
                or after an absence that leaves doubt. Nothing is signed or backed up. After "yes"
                that stays so, and "no" ends it.
    removals    Was anybody removed from a circle after the restored backup? They could read what
                is written next. After "yes", the stewards, who manage a circle's members, sign
                only what a removal takes. "done" or "no" ends it.

A restore leaves a random *mark* on the backup disk, if it can write there. A mark that is not in
the hold's record therefore shows a restore elsewhere.

A host is *away* while no phone can reach it. Every publication first compares the clock with the
last time that one could, so no timer has to notice sleep or a corrected clock in time.

The hold is a ``Source`` of facts for the signing gate, which decides (``node/signing/rules.py``).
``questions.py`` has the methods with which the owner answers.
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

_HOW_TO_ANSWER = N_("Answer on Home, or with: lichen host answer")
_PROBLEM_TEXTS = {
    ("elsewhere", "asked"): (
        N_("Nothing is sent until you answer: has this Lichen been set up elsewhere?"),
        _HOW_TO_ANSWER,
    ),
    ("elsewhere", "yes"): (
        N_("This Lichen has been set up elsewhere, so nothing is sent from here."),
        N_("Use the other computer. If that answer was wrong: lichen host answer"),
    ),
    ("removals", "asked"): (
        N_("Your circles wait until you answer: was anybody removed lately?"),
        _HOW_TO_ANSWER,
    ),
    ("removals", "yes"): (
        N_("Nothing else is sent to your circles until the steward has repeated the removal."),
        N_("Then say so on Home, or with: lichen host answer removals done"),
    ),
}
"""The message and hint for each question and its state."""


class _Disk(NamedTuple):
    """Whether the chosen backup disk is connected, or only another one, and the marks on it."""

    state: Literal["present", "other", "missing"]
    marks: frozenset[str] = frozenset()


class Members(Protocol):
    """What the hold needs of the running ``Host``."""

    def is_reachable(self) -> bool:
        """Return whether phones can connect."""

    def note_absence(self) -> bool:
        """Stop signing for members who may have used their recovery words elsewhere meanwhile.

        Return whether that is saved for all of them.
        """

    def wake_members(self) -> None:
        """Tell the members' pages and background work that the hold has changed."""


class Hold(Part, Source):
    """The hold of one host. It also exists in a peer that runs for one command only."""

    def __init__(self, service: Service) -> None:
        super().__init__(service)
        self.members: Members | None = None
        """Set while the host serves its members."""
        self._service = service
        self._directory = service.home.directory
        self._stewards: frozenset[FeedId] = frozenset()
        """The stewards of the host's circles. They are read while a removal is to be repeated."""
        self._lock = asyncio.Lock()
        self._announced: tuple[Question | None, bool, frozenset[FeedId]] = None, False, frozenset()
        """The question, ``is_affirmed`` and the stewards as of the last ``_announce``."""
        self.load()
        service.gate.register(self)

    def load(self) -> None:
        """Read the hold's record from disk."""
        self.record = records.read_hold(self._directory, time.time())
        self._saved: HoldRecord | None = None
        """The record as it was last written; None before the first write."""
        self._has_read_disk = False
        if self.record.seen_s > time.time() + limits.AWAY_S_MIN:
            # The clock is wrong or was wrong, so the absence can have had any length.
            self.record = replace(self.record, seen_s=0, answered_s=0)
        self._announce()

    @property
    def question(self) -> Question | None:
        """The open question, or None. If both are open, ``elsewhere`` comes first."""
        if self.record.elsewhere:
            return "elsewhere"
        return "removals" if self.record.removals else None

    @property
    def is_affirmed(self) -> bool:
        """Whether the owner has answered the open question with yes."""
        return (self.record.elsewhere or self.record.removals) == "yes"

    @property
    def problem(self) -> ApiError | None:
        """What the open question stops and what the owner can do, or None without a hold."""
        if self.question is None:
            return None
        return ApiError(
            "refused", *_PROBLEM_TEXTS[self.question, "yes" if self.is_affirmed else "asked"]
        )

    @property
    def _is_hosting(self) -> bool:
        # A folder is retired once the host has moved to another computer.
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
        """Return the error for a refusal that the open question has caused, or else None."""
        return self.problem if reason is Reason.OPEN_QUESTION else None

    async def check(self, *, is_visited: bool = False) -> None:
        """Notice an absence, and note the time if phones can connect.

        ``is_visited`` says that a member's request has just arrived, which proves that they can.
        """
        if not self._is_hosting:
            return
        # An old computer that starts beside a marked disk must notice before it signs.
        if not self._has_read_disk:
            await self.check_marks()
        async with self._lock:
            await self._follow_clock(is_visited=is_visited)
            if self.record.removals == "yes":
                with self._context.postponed.attempt("read-stewards"):
                    joined = await asyncio.to_thread(self._service.peer_for("").circles.joined)
                    self._stewards = frozenset(circle.steward for circle in joined)
            self.save(is_lazy=True)
            self._announce()

    async def check_marks(self) -> None:
        """Open ``elsewhere`` if the backup disk shows a restore, even without an absence."""
        self._has_read_disk = True
        if self._is_hosting and not self.record.elsewhere:
            await self._note_marks((await self._read_disk()).marks)

    async def read_cause(self) -> str:
        """Return why ``elsewhere`` is asked, as the backup disk is now; see ``HostQuestion``.

        If the backup disk was missing and is plugged in again, the question stays open: the disk
        has no mark if the host was restored from a copy of it.
        """
        if self.record.cause == "marked":
            return "marked"
        disk = await self._read_disk()
        await self._note_marks(disk.marks)
        if self.record.cause != "missing":
            return self.record.cause
        return "back" if disk.state == "present" else disk.state

    async def _note_marks(self, marks: frozenset[str]) -> None:
        """Open ``elsewhere`` if one of the disk's marks is unknown. An earlier "yes" stays."""
        async with self._lock:
            if not marks <= self.record.marks:
                elsewhere = self.record.elsewhere or "asked"
                self.record = replace(self.record, elsewhere=elsewhere, cause="marked")
                self.save()
                self._announce()

    async def answer(self, question: Question, *, is_yes: bool) -> None:
        """Take the owner's answer; "done" counts as no. Raises ApiError.

        A no to a question that is not open is ignored. An answer has no effect unless it is saved.
        """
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
                # The owner has explained the marks that are there, so they must not ask again.
                marks = record.marks | (await self._read_disk()).marks
                record = replace(record, elsewhere="", marks=marks, answered_s=time.time())
            records.save_hold(self._directory, record)
            self.record = self._saved = record
        await self.check()

    def save(self, *, is_lazy: bool = False) -> None:
        """Save the record if it has changed and the disk allows.

        With ``is_lazy``, a small change of ``seen_s`` alone is not written, to spare the disk.
        """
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

    async def _follow_clock(self, *, is_visited: bool) -> None:
        """Act on an absence, and then move ``seen_s`` to the present if phones can connect."""
        now_s = time.time()
        seen_s = min(self.record.seen_s, now_s)  # the clock may have been set back
        answered_s = min(self.record.answered_s, now_s)
        self.record = replace(self.record, seen_s=seen_s, answered_s=answered_s)
        # The owner's last answer covers the absence up to then.
        unexplained_s = now_s - max(seen_s, answered_s)
        if unexplained_s > limits.AWAY_S_MIN and not self.record.elsewhere:
            await self._ask_if_in_doubt(unexplained_s)
        if self.members is None:  # no site is open, so the absence goes on
            return
        if now_s - seen_s > limits.AWAY_S_MIN and not self.members.note_absence():
            return  # ``seen_s`` stays old, so that the absence is noticed again after a restart
        if is_visited or self.members.is_reachable():
            self.record = replace(self.record, seen_s=now_s)

    async def _ask_if_in_doubt(self, away_s: float) -> None:
        """Open ``elsewhere`` after an absence, unless a restore elsewhere is unlikely."""
        if Backups.of(self._service).schedule is None:  # nothing can have been restored
            return
        if not await asyncio.to_thread(_hosts_somebody, self._directory):
            return
        disk = await self._read_disk()
        if disk.state != "present":
            self.record = replace(self.record, elsewhere="asked", cause="missing")
        elif not disk.marks <= self.record.marks:
            self.record = replace(self.record, elsewhere="asked", cause="marked")
        # The disk has no new mark, but by now a copy of it may have been restored.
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
            # Nothing was added to the log, but this is the signal that such work waits for.
            self._service.hub.log_grew()
            if self.members is not None:
                self.members.wake_members()

    async def on_confirmation(self) -> None:
        """Take the owner's "this key publishes only here" as a no to ``elsewhere``.

        It does not undo an explicit yes.
        """
        await self.check()
        if self.record.elsewhere == "asked":
            await self.answer("elsewhere", is_yes=False)


async def check_hold(service: Service) -> None:
    """Update the hold. The peer calls this when it opens, and for its automatic backups."""
    await Hold.of(service).check()


def _hosts_somebody(directory: Path) -> bool:
    """Return whether a readable record is that of an active member. Blocks."""
    for folder in records.member_folders(directory):
        with suppress(ApiError):
            if records.read_record(folder).state == "active":
                return True
    return False
