"""The members' part of a host's automatic backups.

A host keeps its members' keys and data. The scheduler in ``features/recovery/backups.py`` makes a
``MembersBackup`` for each job. A full backup calls ``own_backup`` and then ``run``. Between two
full backups, the jobs are ``save_keys`` and ``run_additions``. ``saved.py`` describes the folder.

All keys are saved before any data, since only they cannot come back from other peers. Each member's
backup has their settings, and the keys of the *shared files*, which store every message and picture
once for all members. The members' folders are read directly, so their peers may run or not.

One member's error does not stop the others' backups. Errors are collected, and raised at the end.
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
    deleted_saved_folders,
    remove_saved_folder,
)
from lichen.features.recovery import backup_folder
from lichen.feed.message import FeedId
from lichen.node.errors import ApiError, store_errors
from lichen.node.logs import log
from lichen.node.runtime.home import Home, load_identity
from lichen.node.runtime.keyring import Keyring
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
"""Held while the saved keys and terms change, since jobs run in several threads."""


class MembersBackup:
    """One backup of all members. Everything blocks.

    ``directory`` is the host's data folder, and ``folder`` that of the backups. ``marker`` is the
    random text by which the chosen disk is recognised.
    """

    def __init__(self, directory: Path, folder: Path, marker: str, keyring: Keyring) -> None:
        self._directory = directory
        self._folder = folder
        self._marker = marker
        self._saved = SavedMembers(folder, keyring)
        self._keyring = keyring
        self._errors: dict[Path, ApiError] = {}
        """The errors by member's folder, or by the host's data folder for any other step."""

    @cached_property
    def _journal_number(self) -> int:
        """The number of the journal, the file that gets new messages until the next backup."""
        return next_number(self._folder)

    @cached_property
    def _files(self) -> SharedFiles:
        # The number also selects the pictures to verify, so that each backup checks other ones.
        return shared_files(self._folder, self._keyring, turn=self._journal_number)

    def own_backup(self) -> BackupKind:
        """Return the class with which the host's own data is backed up.

        After hosting has ended, that is an ordinary backup without shared files or a journal.
        """
        if not Home(self._directory).is_host:
            return EncryptedBackup
        return partial(
            HostBackup, files=self._files, keyring=self._keyring, number=self._journal_number
        )

    def save_keys(self) -> None:
        """Save the terms, and each member's key and record. Raises ApiError if one is not saved."""
        self._save_keys()
        self._raise_errors()

    def free_space(self) -> None:
        """Delete the shared files that no backup needs."""
        try:
            delete_unneeded(self._files, self._keyring)
        except OSError as error:  # the backups are good, and the next one tries again
            log.warning("backup-not-pruned", reason=str(error))

    def _save_keys(self) -> dict[Path, SavedMember]:
        """Save the host's terms and each member's key, and return the saved members by folder."""
        members = {}
        with _writing_keys:
            with self._noting_error(self._directory):
                # The file of a move to another computer lets its restore sign at once. A host that
                # is not retired by the move may have written since, so the file must be void.
                if not Home(self._directory).is_retired:
                    move_file.use_up(self._saved)
                self._saved.take_over()  # in case the host has a new identity
                self._save_terms()
            for folder in records.member_folders(self._directory):
                with self._noting_error(folder):
                    member = _read_member(folder)
                    self._saved.write(self._saved.root / folder.name / KEY_FILE, member)
                    members[folder] = member
        return members

    def run(self, now_ms: float) -> Generator[Progress]:
        """Save and prune everything. Afterwards, raises ApiError if anything was not saved."""
        members = self._save_keys()
        room_bytes = 0
        with _writing_keys, self._noting_error(self._directory):
            move_file.forget_use(self._saved)
            self._remove_deleted()
            room_bytes = self._largest_bytes()
        yield from self._back_up(members, _feed_ends(members), now_ms, room_bytes)
        self.free_space()
        self._raise_errors()

    def run_additions(self, now_ms: float) -> Generator[Progress]:
        """Back up the new members who have entered their circle. Raises ApiError like ``run``.

        Otherwise a newcomer's recovery words would open no backup until the next full one.
        """
        members = self._save_keys()
        newcomers = {
            folder: member
            for folder, member in members.items()
            if member.record.state == "active" and member.record.ask is None
            if not find_backups(self._saved.root / folder.name)
        }
        if newcomers:
            yield from self._back_up(newcomers, _feed_ends(members), now_ms, room_bytes=0)
        self._raise_errors()

    def _back_up(
        self,
        members: Mapping[Path, SavedMember],
        ends: Mapping[FeedId, Collection[int]],
        now_ms: float,
        room_bytes: int,
    ) -> Iterator[Progress]:
        """Back up each member's data, and prune their old backups.

        Pruning tries to leave room for a backup of ``room_bytes``. ``ends`` is from ``_feed_ends``.
        """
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
            with self._noting_error(folder), closing(work):
                for _ in work:
                    yield Progress("members", number, len(members))

    def _save_terms(self) -> None:
        """Save the host's terms and public addresses, without the open links to move here."""
        if Home(self._directory).is_host:
            terms = replace(records.read_terms(self._directory), consents=())
            site_file = self._directory / SITE_FILE
            saved_before = self._saved.host()
            if site_file.exists():
                site = site_file.read_bytes()
            else:
                site = saved_before.site if saved_before else b""
            former_files = site_file.parent.glob(f"{FORMER}*.json")
            former = {file.name: file.read_bytes() for file in former_files}
            self._saved.write(self._saved.root / HOST_FILE, SavedHost(terms, site, former))

    def _remove_deleted(self) -> None:
        """Delete deleted members' backups, and the rest once hosting and members are gone."""
        for saved_folder in deleted_saved_folders(self._directory, self._saved.members()):
            remove_saved_folder(saved_folder)
        if not Home(self._directory).is_host and not self._saved.members():
            remove_file(self._saved.root / HOST_FILE)
            remove_marks(self._saved.root)
            remove_if_empty(self._saved.root)

    def _largest_bytes(self) -> int:
        """Return the size of the largest backup of host or member, whose successor needs room."""
        backups = [*self._folder.glob("lichen-*"), *self._saved.root.glob("*/lichen-*")]
        sizes = (
            sum(part.stat().st_size for part in backup.glob(PART_PATTERN)) for backup in backups
        )
        return max(sizes, default=0)

    @contextmanager
    def _noting_error(self, folder: Path) -> Iterator[None]:
        """Catch an error in a block, and keep it under ``folder`` for ``_raise_errors``."""
        try:
            with store_errors(), copying_to(self._folder):
                yield
        except ApiError as error:
            self._errors[folder] = error
        except Exception:  # one member's folder must not stop the others
            log.exception("member-not-saved", member=folder.name)
            self._errors[folder] = ApiError("failed", N_("This is a bug in Lichen."))

    def _raise_errors(self) -> None:
        """Raise one ApiError for all members who were not saved, or else that of another step."""
        # A member who was deleted meanwhile is not missed.
        failed_folders = [
            folder for folder in records.member_folders(self._directory) if folder in self._errors
        ]
        if failed_folders:
            # Members are listed by id, since names are private and this text is logged.
            error = self._errors[failed_folders[0]]
            names = ", ".join(folder.name for folder in failed_folders)
            message = N_("Members not backed up: {names}. {why}", names=names, why=error.message)
            if error.slug in ("limit", "not-found"):  # the disk is full, or was removed
                raise ApiError(error.slug, message, error.hint)
            hint = N_("To replace damaged data from a backup: lichen host restore FOLDER")
            raise ApiError("failed", message, hint)
        if self._directory in self._errors:
            raise self._errors[self._directory]


def _feed_ends(folders: Iterable[Path]) -> dict[FeedId, set[int]]:
    """Return the sequences at which each feed ends in the members' logs.

    A shared file of messages is cut at each, so that no member gets the key to a message that their
    peer did not hold.
    """
    ends: dict[FeedId, set[int]] = {}
    for folder in folders:
        with suppress(StoreError):  # its backup reports a damaged log
            for feed, last in read_ends(folder / LOG_FILE).items():
                ends.setdefault(feed, set()).add(last)
    return ends


def _read_member(folder: Path) -> SavedMember:
    """Return a member's key and record, without the sign-in link. Raises ApiError."""
    record = records.read_record(folder)
    identity = load_identity(Home(folder))
    # A wrong key must not replace the saved one.
    if identity is None or identity.id != record.feed:
        raise ApiError("damaged", N_("{path} is missing or damaged.", path=Home(folder).secret))
    return SavedMember(identity.seed, replace(record, sign_in=None))
