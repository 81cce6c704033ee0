"""Brings a host's members back from the folder of its automatic backups.

``restore_host`` is the last step of restoring the host itself. ``restore_missing`` serves ``lichen
host restore``, which adds or repairs members of a host that is otherwise intact.

For each member, the backup folder has a *saved folder* with their key, their record and backups of
their data (``saved.py``). The host's *journals* have the messages that arrived after a backup, and
their *item receipts*, which keep a phone that repeats a message from publishing it twice. The key
alone is enough for a member to return, since their peer refills its log from the host's.

A member may have written or moved since, so each returns *unconfirmed*: they sign nothing until
they have confirmed their newest message. The exception is a planned *move* of the host to another
computer, which ``relocation/arrival.py`` completes.

Every step can be repeated after a kill. All functions block. ``deque(work, 0)`` runs a generator to
its end and ignores its progress.
"""

import os
import secrets
from collections import deque
from collections.abc import Callable, Generator, Iterator
from contextlib import closing, suppress
from functools import partial
from pathlib import Path

import msgspec
from msgspec.structs import replace

from lichen.features.hosting import records
from lichen.features.hosting.host_backup import shared_files
from lichen.features.hosting.journal.file import journals_in
from lichen.features.hosting.journal.replay import Replay
from lichen.features.hosting.records import MemberRecord, Terms
from lichen.features.hosting.relocation import arrival
from lichen.features.hosting.restore_mark import note_restore
from lichen.features.hosting.saved import (
    SITE_FILE,
    SavedMember,
    SavedMembers,
    deleted_saved_folders,
)
from lichen.features.https.api import SiteAddress
from lichen.features.recovery.backup_access import refuse_unreadable, refuse_unsearchable
from lichen.feed.identity import Identity, encode_secret_file
from lichen.feed.message import FeedId
from lichen.node.errors import ApiError, store_errors
from lichen.node.runtime.home import Home, load_identity
from lichen.node.runtime.keyring import Keyring
from lichen.node.runtime.service import Service
from lichen.store.binding import LOG_FILE
from lichen.store.errors import BackupRefused, DataDirLocked, StoreError, opening
from lichen.store.handover import (
    INCOMING_FOLDER,
    Handover,
    finish_handover,
    stage_handover,
)
from lichen.store.lock import DirectoryLock
from lichen.store.maintenance.backup import COPIED_FILES, read_facts
from lichen.store.maintenance.encrypted import (
    EncryptedRestore,
    FoundBackup,
    find_backups,
    rank_backups,
)
from lichen.store.maintenance.files import (
    SCHEMAS,
    SECRET_FILE,
    refuse_newer_files,
    structure_errors,
)
from lichen.store.maintenance.log_outline import read_ends
from lichen.store.maintenance.manifest import copying_to, read_manifest
from lichen.store.maintenance.repair import DAMAGED_FOLDER
from lichen.store.maintenance.report import Progress, RestoredMembers, SiteLack
from lichen.store.member_folders import INCOMPLETE_PREFIX
from lichen.store.schema import delete_database
from lichen.system.files import flush_folder, link_or_copy, make_folder, remove_folder, write_file
from lichen.words import N_


def restore_host(
    backup: Path, to: Path, keyring: Keyring
) -> Generator[Progress, None, RestoredMembers | None]:
    """Add journals and members to a host's files, which are restored from ``backup`` into ``to``.

    Return the report, or None if the backup has neither, and so may not be a host's.
    """
    saved = find_saved(backup, keyring)
    if saved is None and not journals_in(backup):
        return None
    # Fail early, since a restore that gets further uses up the file of a move.
    if saved is not None:
        _refuse_unreadable(saved, keyring)
    replay = Replay(_as_found(backup), keyring, to)
    yield from replay.add_messages()
    replay.add_receipts(keyring.id, to)
    result = RestoredMembers(count=0, empty=0, lost=0, are_missing=True)
    if saved is not None:
        # A restore into a folder that has another identity is staged in a subfolder.
        home = to.parent if to.name == INCOMING_FOLDER else to
        members_restore = MembersRestore(saved, home, to)
        members_restore.add_receipts = replay.add_receipts
        yield from members_restore.run()
        move = arrival.complete_move(saved, home, to)
        hold = note_restore(saved, to, move)
        result = replace(
            members_restore.result,
            move=move,
            has_question=bool(hold.removals),
            is_unmarked=hold.is_unmarked,
        )
        # A move brings the whole site, and somebody who has ended hosting needs none.
        is_moved = move is not None and move.state == "moved"
        if not is_moved and (Home(to).is_host or journals_in(backup)):
            result = replace(result, site_lacks=_find_site_lack(saved))
    yield from replay.add_pictures()
    return replace(result, reaches_s=replay.reaches_s, journal=replay.result)


def _refuse_unreadable(saved: SavedMembers, keyring: Keyring) -> None:
    """Raise if this user may not read the saved folders or the files that backups share."""
    refuse_unreadable(*saved.roots, shared_files(saved.root.parent, keyring).path)


class _SiteSettings(msgspec.Struct, frozen=True):
    """The part of a site's saved settings that ``_find_site_lack`` reads."""

    address: SiteAddress


def _find_site_lack(saved: SavedMembers) -> SiteLack | None:
    """Return what the restored site needs before it can open on this computer, or None."""
    host = saved.host()
    if host is None:
        return "settings"
    if not host.site:
        return "address"
    with suppress(ValueError):  # the site reports settings that it cannot read
        address = msgspec.json.decode(host.site, type=_SiteSettings).address
        own_files = (address.certificate, address.key)  # empty unless the owner supplies them
        if any(path and not os.access(path, os.R_OK) for path in own_files):
            return "certificate"
    return None


def _as_found(backup: Path) -> FoundBackup:
    """Describe the backup at a path. An unencrypted one may lie among the automatic ones, too."""
    encrypted = [candidate for candidate in find_backups(backup) if candidate.path == backup]
    if encrypted:
        return encrypted[0]
    return FoundBackup(backup, read_manifest(backup).created_ms, None)


def restore_missing(service: Service, folder: Path) -> int:
    """Restore the members who are absent or unreadable, and return how many. Raises ApiError.

    Members whose peer runs, and those whom the host has deleted, are left alone.
    """
    directory = service.home.directory
    if (saved := find_saved(folder, service.keyring)) is None:
        with store_errors():
            refuse_unsearchable(folder)
        message = N_("There is no backup of your members in {path}.", path=folder)
        raise ApiError("not-found", message, N_("Choose the folder of your automatic backups."))
    members_restore = MembersRestore(saved, directory, directory)
    members_restore.add_journals = partial(_add_journals, saved.root.parent, service.keyring)
    with store_errors(), copying_to(directory):
        _refuse_unreadable(saved, service.keyring)
        deque(members_restore.run(), 0)
        count = members_restore.result.count
        for saved_folder, member in saved.members().items():
            member_folder = records.members_folder(directory) / saved_folder.name
            if member is not None and member_folder.is_dir():
                # A member's running peer holds this lock.
                with suppress(DataDirLocked), DirectoryLock(member_folder):
                    count += _repair(member_folder, saved_folder, member)
    if members_restore.result.lost and not count:
        report = RestoredMembers(count=0, empty=0, lost=members_restore.result.lost)
        raise ApiError("damaged", report.describe()[0])
    return count


def _add_journals(folder: Path, keyring: Keyring, to: Path) -> Iterator[Progress]:
    """Add the journals' messages to the feeds in the restored member's folder ``to``.

    A host that has come back from its recovery words alone lacks them, and so cannot refill the
    log.
    """
    host_backups = [
        backup for backup in find_backups(folder) if backup.belongs_to(keyring.identity)
    ]
    if host_backups:
        replay = Replay(host_backups[-1], keyring, to, read_ends(to / LOG_FILE).keys())
        yield from replay.add_messages()
        if feed := _key_in(to):
            replay.add_receipts(feed, to)


def find_saved(folder: Path, keyring: Keyring) -> SavedMembers | None:
    """Return a host's saved members in a folder or its parent, or None if neither has any.

    The parent counts because ``folder`` may be one backup of the host, beside which they lie.
    """
    candidates = (SavedMembers(path, keyring) for path in (folder, folder.parent))
    return next((saved for saved in candidates if any(map(os.path.isdir, saved.roots))), None)


class MembersRestore:
    """Writes the members that the data folder ``home`` lacks into the directory ``to``.

    The two differ if the restore is staged. Callers may set the two hooks before ``run``.
    """

    def __init__(self, saved: SavedMembers, home: Path, to: Path) -> None:
        self.result = RestoredMembers(count=0, empty=0, lost=0)
        """The report, once ``run`` has ended."""
        self.add_journals: Callable[[Path], Iterator[Progress]] = lambda _folder: iter(())
        """Continues a member's restored log. Usually the host's log refills it instead."""
        self.add_receipts: Callable[[FeedId, Path], None] = lambda _feed, _folder: None
        """Adds the item receipts of the messages with which the host's log refills a member's."""
        self._saved = saved
        self._home = home
        self._to = to

    def run(self) -> Iterator[Progress]:
        """Restore the members, terms and address.

        Raises ApiError, ``StoreError`` or ``OSError``.
        """
        absent, lost = self._find_absent()
        host_feed_ends = read_ends(self._to / LOG_FILE)
        count = 0  # without those who still wait for admission
        empty = 0  # of those, the ones whose data is lost, so that they have only their key
        pictures_unread = 0
        if absent or self._saved.host():
            self._restore_terms()
        for number, (saved_folder, member) in enumerate(absent):
            folder = records.members_folder(self._to) / f"{INCOMPLETE_PREFIX}{saved_folder.name}"
            remove_folder(folder)  # a killed restore may have left it
            data_restore = _DataRestore(saved_folder, member.identity, folder, self._to)
            is_member = member.record.state != "asking"
            try:
                with closing(data_restore.run()) as steps:
                    yield from (Progress("members", number, len(absent)) for _ in steps)
                if (folder / LOG_FILE).exists():
                    yield from self.add_journals(folder)
                else:
                    _write_key(folder, member.identity)
                    # Whoever has joined since the last backup has none, and loses nothing if the
                    # host's log has their feed.
                    empty += is_member and (
                        data_restore.has_backups or member.record.feed not in host_feed_ends
                    )
                self.add_receipts(member.record.feed, folder)
                count += is_member
                pictures_unread += data_restore.pictures_unread
                records.complete_folder(folder, _restored_record(member.record))
            finally:
                remove_folder(folder)  # after a success it has been renamed
        moved_out = sum(member.record.state in ("leaving", "left") for _, member in absent)
        asking = sum(
            member.record.state == "asking" and member.record.needs_site for _, member in absent
        )
        self.result = RestoredMembers(
            count, empty, lost, pictures_unread=pictures_unread, moved_out=moved_out, asking=asking
        )

    def _find_absent(self) -> tuple[list[tuple[Path, SavedMember]], int]:
        """Return the saved folders and members to restore, and how many saved keys are damaged.

        No key gets a second folder. Somebody who has left and come back has several saved folders,
        of which the newest is chosen.
        """
        members = self._saved.members()
        present = records.member_folders(self._home)
        present_names = {folder.name for folder in present}
        # The saved copy tells whose a present folder is, even if its record and key are unreadable.
        present_feeds = {
            member.record.feed
            for folder, member in members.items()
            if member and folder.name in present_names
        }
        present_feeds.update(filter(None, map(_feed_in, present)))
        deleted_names = {folder.name for folder in deleted_saved_folders(self._home, members)}
        skipped_names = present_names | deleted_names
        absent = [
            (folder, member)
            for folder, member in members.items()
            if folder.name not in skipped_names
        ]
        usable = [(folder, member) for folder, member in absent if member is not None]
        usable.sort(key=lambda pair: pair[1].record.since_s)
        newest = {member.record.feed: (folder, member) for folder, member in usable}
        chosen = [pair for feed, pair in newest.items() if feed not in present_feeds]
        return chosen, len(absent) - len(usable)

    def _restore_terms(self) -> None:
        """Restore the public addresses and the host's limits, unless it has them already.

        The file of the terms turns hosting on, so it is written even if no saved one is readable.
        """
        host = self._saved.host()
        site = self._to / SITE_FILE
        if host and host.site and not site.exists():
            make_folder(site.parent)
            for name, settings in host.former.items():
                write_file(site.with_name(name), settings)
            write_file(site, host.site)
        try:
            records.read_terms(self._to)
        except ApiError:
            records.save_terms(self._to, host.terms if host else Terms())


def _restored_record(record: MemberRecord) -> MemberRecord:
    """Return a saved record as it is restored: unconfirmed, for a folder without sessions.

    Every browser is signed out. So the notice of an added browser is kept only if that browser has
    the recovery words, with which it can sign in again.
    """
    added = tuple(browser for browser in record.added_browsers if browser.has_words)
    return replace(record, is_unconfirmed=True, added_browsers=added)


class _DataRestore:
    """Restores a member's best intact backup into ``to``, and does nothing if there is none.

    With ``host``, the host's data folder, the pictures are linked with those there.
    """

    def __init__(
        self, saved_folder: Path, identity: Identity, to: Path, host: Path | None = None
    ) -> None:
        self._backups = find_backups(saved_folder)
        self.has_backups = bool(self._backups)
        self.pictures_unread = 0
        self._identity = identity
        self._to = to
        self._host = host

    def run(self) -> Generator[Progress]:
        for backup in rank_backups(self._backups, self._identity):
            with suppress(BackupRefused):
                restore = EncryptedRestore(backup.path, self._to, self._identity, self._host)
                yield from restore.run()
                self.pictures_unread = restore.blobs_damaged + restore.blobs_missing
                return


def _repair(folder: Path, saved_folder: Path, member: SavedMember) -> bool:
    """Replace only what is unreadable in a member's folder, and return whether anything was.

    Restored data is staged in ``INCOMING_FOLDER``, and put in place by a *handover*, which a later
    call can finish after a kill.
    """
    finish_handover(folder)
    # The files of a newer Lichen must not be taken for damaged ones.
    refuse_newer_files(folder)
    record = _record_in(folder)
    identity = member.identity
    has_key = _key_in(folder) == identity.id
    has_data = _has_data(folder)
    if record and has_key and has_data:
        return False
    if not has_data:
        deque(_DataRestore(saved_folder, identity, folder / INCOMING_FOLDER).run(), 0)
    is_restored = (folder / INCOMING_FOLDER / LOG_FILE).exists()
    if record and has_key and not (is_restored or (folder / LOG_FILE).exists()):
        return False  # the key alone is all that there is
    # The record comes first, so that the member has to confirm even if this is killed.
    records.save_record(folder, replace(record or member.record, is_unconfirmed=True))
    if not has_key:
        _write_key(folder, identity)
    if not has_data:
        _set_data_aside(folder)
    if is_restored:
        handover = Handover(identity.id, is_guarded=True, old_secret=None, settings={})
        stage_handover(folder, handover, None)
        finish_handover(folder)
    return True


def _set_data_aside(folder: Path) -> None:
    """Keep a member's unreadable databases in ``DAMAGED_FOLDER``, and delete them from use."""
    aside = folder / DAMAGED_FOLDER / secrets.token_hex(4)
    make_folder(aside)
    for name in COPIED_FILES:
        for file in folder.glob(f"{name}*"):
            link_or_copy(file, aside / file.name)
    flush_folder(aside)
    for name in reversed([*SCHEMAS]):  # no view may outlive its log
        delete_database(folder / name)


def _write_key(folder: Path, identity: Identity) -> None:
    make_folder(folder)
    write_file(folder / SECRET_FILE, encode_secret_file(identity).encode())


def _has_data(folder: Path) -> bool:
    """Return whether a member's log and local database are both present and intact."""
    for name in COPIED_FILES:
        file = folder / name
        if not file.exists() or structure_errors(file, SCHEMAS[name], is_quick=False):
            return False
    with suppress(StoreError), opening(folder):
        return read_facts(folder / LOG_FILE).feed is not None
    return False


def _record_in(folder: Path) -> MemberRecord | None:
    with suppress(ApiError):
        return records.read_record(folder)
    return None


def _key_in(folder: Path) -> FeedId | None:
    with suppress(ApiError):
        if identity := load_identity(Home(folder)):
            return identity.id
    return None


def _feed_in(folder: Path) -> FeedId | None:
    """Return whose a member's folder is, by its record or else its key; None if neither reads."""
    record = _record_in(folder)
    return record.feed if record else _key_in(folder)
