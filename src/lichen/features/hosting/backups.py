"""The members' part of a host's automatic backups.

All keys are saved before any data, since only they cannot come back from other peers. Each member's
backup has their settings, and the keys of the shared files with their messages and pictures. It
reads the members' folders, so their peers may run or not.
"""

import os
import threading
from collections.abc import Collection, Generator, Iterable, Iterator, Mapping
from contextlib import closing, contextmanager, suppress
from functools import cached_property, partial
from pathlib import Path

from msgspec.structs import replace

from lichen.features.hosting import records
from lichen.features.hosting.host_backup import (
    HostBackup,
    delete_unneeded,
    next_number,
    shared_files,
)
from lichen.features.hosting.records import FORMER
from lichen.features.hosting.relocation import move_file
from lichen.features.hosting.restore_mark import remove_marks
from lichen.features.hosting.saved import (
    HOST_FILE,
    KEY_FILE,
    SITE_FILE,
    SavedHost,
    SavedMember,
    SavedMembers,
    deleted_places,
    remove_place,
)
from lichen.features.recovery import backup_folder
from lichen.features.recovery.backups import OVERDUE, Backups
from lichen.feed.message import FeedId
from lichen.node.errors import ApiError, store_errors
from lichen.node.logs import log
from lichen.node.runtime.home import Home, load_identity
from lichen.node.runtime.keyring import Keyring
from lichen.node.runtime.service import Service
from lichen.store.binding import LOG_FILE
from lichen.store.errors import StoreError
from lichen.store.maintenance.encrypted import BackupKind, EncryptedBackup, find_backups
from lichen.store.maintenance.files import LOCAL_FILE
from lichen.store.maintenance.log_outline import read_ends
from lichen.store.maintenance.manifest import copying_to
from lichen.store.maintenance.parts import PART_PATTERN
from lichen.store.maintenance.report import Progress
from lichen.store.maintenance.shared_backup import SharedBackup
from lichen.store.maintenance.shared_files import SharedFiles
from lichen.system.files import remove_file, remove_if_empty
from lichen.words import N_

_writing_keys = threading.Lock()


class MembersBackup:
    """One backup of all members into the marked folder. Everything blocks."""

    def __init__(self, directory: Path, folder: Path, marker: str, keyring: Keyring) -> None:
        self._directory = directory
        self._folder = folder
        self._marker = marker
        self._saved = SavedMembers(folder, keyring)
        self._keyring = keyring
        self._faults: dict[Path, ApiError] = {}

    @cached_property
    def _number(self) -> int:
        return next_number(self._folder)

    @cached_property
    def _files(self) -> SharedFiles:
        return shared_files(self._folder, self._keyring, turn=self._number)

    def own_backup(self) -> BackupKind:
        """Return the kind of the host's own backup. After hosting has ended, it shares nothing."""
        if not Home(self._directory).is_host:
            return EncryptedBackup
        return partial(HostBackup, files=self._files, keyring=self._keyring, number=self._number)

    def save_keys(self) -> None:
        """Save the terms, and each member's key and record. Raises ApiError if one is not saved."""
        self._save_keys()
        self._raise_faults()

    def free_space(self) -> None:
        """Delete the shared files that no backup needs."""
        try:
            delete_unneeded(self._files, self._keyring)
        except OSError as error:  # the backups are good, and the next one tries again
            log.warning("backup-not-pruned", reason=str(error))

    def _save_keys(self) -> dict[Path, SavedMember]:
        members = {}
        with _writing_keys:
            with self._noting_fault(self._directory):
                if not Home(self._directory).is_retired:  # a running host may have written since
                    move_file.use_up(self._saved)
                self._saved.take_over()
                self._save_terms()
            for folder in records.member_folders(self._directory):
                with self._noting_fault(folder):
                    member = _read_member(folder)
                    self._saved.write(self._saved.root / folder.name / KEY_FILE, member)
                    members[folder] = member
        return members

    def run(self, now_ms: float) -> Generator[Progress]:
        """Save and prune everything. Afterwards, raises ApiError if anything was not saved."""
        members = self._save_keys()
        room_bytes = 0
        with _writing_keys, self._noting_fault(self._directory):
            move_file.forget_use(self._saved)
            self._remove_deleted()
            room_bytes = self._largest_bytes()
        yield from self._back_up(members, _ends_in(members), now_ms, room_bytes)
        self.free_space()
        self._raise_faults()

    def run_additions(self, now_ms: float) -> Generator[Progress]:
        """Back up the members who have no backup yet. Raises ApiError like ``run``."""
        members = self._save_keys()
        new = {
            folder: each
            for folder, each in members.items()
            if each.record.state == "active" and each.record.ask is None
            if not find_backups(self._saved.root / folder.name)
        }
        if new:
            yield from self._back_up(new, _ends_in(members), now_ms, 0)
        self._raise_faults()

    def _back_up(
        self,
        members: Mapping[Path, SavedMember],
        ends: Mapping[FeedId, Collection[int]],
        now_ms: float,
        room_bytes: int,
    ) -> Iterator[Progress]:
        kind = partial(SharedBackup, files=self._files, ends=ends)
        for number, (folder, member) in enumerate(members.items()):
            has_data = all(map(os.path.exists, (folder / LOG_FILE, folder / LOCAL_FILE)))
            if member.record.is_unconfirmed and not has_data:
                continue  # restored with only the key and item receipts
            work = backup_folder.back_up(
                folder,
                self._folder,
                self._marker,
                member.identity,
                now_ms,
                into=self._saved.root / folder.name,
                room_bytes=room_bytes,
                kind=kind,
            )
            with self._noting_fault(folder), closing(work):
                for _ in work:
                    yield Progress("members", number, len(members))

    def _save_terms(self) -> None:
        if Home(self._directory).is_host:
            terms = replace(records.read_terms(self._directory), consents=())
            file = self._directory / SITE_FILE
            before = self._saved.host()
            site = file.read_bytes() if file.exists() else before.site if before else b""
            former = {each.name: each.read_bytes() for each in file.parent.glob(f"{FORMER}*.json")}
            self._saved.write(self._saved.root / HOST_FILE, SavedHost(terms, site, former))

    def _remove_deleted(self) -> None:
        for place in deleted_places(self._directory, self._saved.members()):
            remove_place(place)
        if not Home(self._directory).is_host and not self._saved.members():
            remove_file(self._saved.root / HOST_FILE)
            remove_marks(self._saved.root)
            remove_if_empty(self._saved.root)

    def _largest_bytes(self) -> int:
        """Return the size of the largest backup, whose successor must find room."""
        backups = [*self._folder.glob("lichen-*"), *self._saved.root.glob("*/lichen-*")]
        sizes = (sum(part.stat().st_size for part in each.glob(PART_PATTERN)) for each in backups)
        return max(sizes, default=0)

    @contextmanager
    def _noting_fault(self, folder: Path) -> Iterator[None]:
        try:
            with store_errors(), copying_to(self._folder):
                yield
        except ApiError as error:
            self._faults[folder] = error
        except Exception:  # one member's folder must not stop the others
            log.exception("member-not-saved", member=folder.name)
            self._faults[folder] = ApiError("failed", N_("This is a bug in Lichen."))

    def _raise_faults(self) -> None:
        # A member who was deleted meanwhile is not missed.
        failed = [each for each in records.member_folders(self._directory) if each in self._faults]
        if failed:
            # Their ids: names are private, and this text is logged.
            error = self._faults[failed[0]]
            names = ", ".join(each.name for each in failed)
            words = N_("Members not backed up: {names}. {why}", names=names, why=error.message)
            if error.slug in ("limit", "not-found"):  # the disk is full, or was removed
                raise ApiError(error.slug, words, error.hint)
            hint = N_("To replace damaged data from a backup: lichen host restore FOLDER")
            raise ApiError("failed", words, hint)
        if self._directory in self._faults:
            raise self._faults[self._directory]


def _ends_in(folders: Iterable[Path]) -> dict[FeedId, set[int]]:
    """Return the sequences at which each feed ends in the members' logs."""
    ends: dict[FeedId, set[int]] = {}
    for folder in folders:
        with suppress(StoreError):  # its backup reports a damaged log
            for feed, last in read_ends(folder / LOG_FILE).items():
                ends.setdefault(feed, set()).add(last)
    return ends


def _read_member(folder: Path) -> SavedMember:
    record = records.read_record(folder)
    identity = load_identity(Home(folder))
    if identity is None or identity.id != record.feed:
        raise ApiError("damaged", N_("{path} is missing or damaged.", path=Home(folder).secret))
    return SavedMember(identity.seed, replace(record, sign_in=None))


def backup_warning(service: Service) -> ApiError | None:
    """Return why members could be lost with this computer. It does not touch the other disk."""
    status = Backups.of(service).status()
    if status.problem and status.needs_attention:
        return status.problem
    if status.last_s is None or status.is_same_disk:
        return ApiError(
            "not-found",
            N_("No backup is on another disk. If this one fails, your members' keys are lost."),
            N_("Run: {command}", command="lichen identity backups set FOLDER"),
        )
    if status.is_overdue:
        hint = N_("Run: {command}", command="lichen identity backups now")
        return ApiError("failed", OVERDUE, hint)
    return None
