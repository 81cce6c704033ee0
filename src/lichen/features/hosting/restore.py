"""Brings members back from the folder of a host's automatic backups.

A member may have written or moved since, so each returns unconfirmed, with a guarded log. Every
step can be repeated after a kill. All functions block.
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
from lichen.features.hosting.saved import SITE_FILE, SavedMember, SavedMembers, deleted_places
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
    """Add journals and members to a host's restored files. Return None if it has neither."""
    saved = find_saved(backup, keyring)
    if saved is None and not journals_in(backup):
        return None
    if saved is not None:  # before the file of a move is used up
        _refuse_unreadable(saved, keyring)
    replay = Replay(_as_found(backup), keyring, to)
    yield from replay.add_messages()
    replay.add_receipts(keyring.id, to)
    result = RestoredMembers(0, 0, 0, are_missing=True)
    if saved is not None:
        home = to.parent if to.name == INCOMING_FOLDER else to
        work = MembersRestore(saved, home, to)
        work.add_receipts = replay.add_receipts
        yield from work.run()
        move = arrival.complete_move(saved, home, to)
        hold = note_restore(saved, to, move)
        result = replace(
            work.result, move=move, has_question=bool(hold.removals), is_unmarked=hold.is_unmarked
        )
        # A move brings the whole site, and somebody who has ended hosting needs none.
        is_moved = move is not None and move.state == "moved"
        if not is_moved and (Home(to).is_host or journals_in(backup)):
            result = replace(result, site_lacks=_find_site_lack(saved))
    yield from replay.add_pictures()
    return replace(result, reaches_s=replay.reaches_s, journal=replay.result)


def _refuse_unreadable(saved: SavedMembers, keyring: Keyring) -> None:
    refuse_unreadable(*saved.roots, shared_files(saved.root.parent, keyring).path)


class _SiteSettings(msgspec.Struct, frozen=True):
    address: SiteAddress


def _find_site_lack(saved: SavedMembers) -> SiteLack | None:
    """Return what the restored site needs before it can open on this computer."""
    host = saved.host()
    if host is None:
        return "settings"
    if not host.site:
        return "address"
    with suppress(ValueError):  # the site reports settings that it cannot read
        address = msgspec.json.decode(host.site, type=_SiteSettings).address
        if any(
            path and not os.access(path, os.R_OK) for path in (address.certificate, address.key)
        ):
            return "certificate"
    return None


def _as_found(backup: Path) -> FoundBackup:
    """Describe a backup. A plain one may lie among a host's automatic ones, too."""
    encrypted = [each for each in find_backups(backup) if each.path == backup]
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
        words = N_("There is no backup of your members in {path}.", path=folder)
        raise ApiError("not-found", words, N_("Choose the folder of your automatic backups."))
    work = MembersRestore(saved, directory, directory)
    work.add_journals = partial(_add_journals, saved.root.parent, service.keyring)
    with store_errors(), copying_to(directory):
        _refuse_unreadable(saved, service.keyring)
        deque(work.run(), 0)
        count = work.result.count
        for place, member in saved.members().items():
            own = records.members_folder(directory) / place.name
            if member is not None and own.is_dir():
                with suppress(DataDirLocked), DirectoryLock(own):
                    count += _repair(own, place, member)
    if work.result.lost and not count:
        raise ApiError("damaged", RestoredMembers(0, 0, work.result.lost).describe()[0])
    return count


def _add_journals(folder: Path, keyring: Keyring, to: Path) -> Iterator[Progress]:
    """Continue the feeds of a restored member, which a host from words alone cannot refill."""
    own = [each for each in find_backups(folder) if each.belongs_to(keyring.identity)]
    if own:
        replay = Replay(own[-1], keyring, to, read_ends(to / LOG_FILE).keys())
        yield from replay.add_messages()
        if feed := _key_in(to):
            replay.add_receipts(feed, to)


def find_saved(folder: Path, keyring: Keyring) -> SavedMembers | None:
    """Return a host's members in a folder, or beside it."""
    found = (SavedMembers(each, keyring) for each in (folder, folder.parent))
    return next((each for each in found if any(map(os.path.isdir, each.roots))), None)


class MembersRestore:
    """Writes the members that the data folder ``home`` lacks into the directory ``to``."""

    def __init__(self, saved: SavedMembers, home: Path, to: Path) -> None:
        self.result = RestoredMembers(0, 0, 0)
        self.add_journals: Callable[[Path], Iterator[Progress]] = lambda _folder: iter(())
        """Continues a member's restored log. Usually the host's log refills it instead."""
        self.add_receipts: Callable[[FeedId, Path], None] = lambda _feed, _folder: None
        """Adds the item receipts of the messages with which the host's log refills a member's."""
        self._saved = saved
        self._home = home
        self._to = to

    def run(self) -> Iterator[Progress]:
        """Restore them, with terms and address. Raises ApiError, ``StoreError`` or ``OSError``."""
        (absent, lost) = self._find_absent()
        held = read_ends(self._to / LOG_FILE)
        count = empty = pictures_unread = 0
        if absent or self._saved.host():
            self._restore_terms()
        for number, (place, member) in enumerate(absent):
            folder = records.members_folder(self._to) / f"{INCOMPLETE_PREFIX}{place.name}"
            remove_folder(folder)
            data = _DataRestore(place, member.identity, folder, self._to)
            is_member = member.record.state != "asking"
            try:
                with closing(data.run()) as steps:
                    yield from (Progress("members", number, len(absent)) for _ in steps)
                if (folder / LOG_FILE).exists():
                    yield from self.add_journals(folder)
                else:
                    _write_key(folder, member.identity)
                    # Whoever has joined since the last backup is refilled from the host's log.
                    empty += is_member and (data.has_backups or member.record.feed not in held)
                self.add_receipts(member.record.feed, folder)
                count += is_member
                pictures_unread += data.pictures_unread
                records.complete_folder(folder, _restored(member.record))
            finally:
                remove_folder(folder)
        moved_out = sum(each.record.state in ("leaving", "left") for _, each in absent)
        asking = sum(each.record.state == "asking" and each.record.needs_site for _, each in absent)
        self.result = RestoredMembers(
            count, empty, lost, pictures_unread=pictures_unread, moved_out=moved_out, asking=asking
        )

    def _find_absent(self) -> tuple[list[tuple[Path, SavedMember]], int]:
        """Return whom to restore, and how many keys are damaged. No key gets a second folder."""
        members = self._saved.members()
        present = records.member_folders(self._home)
        names = {each.name for each in present}
        feeds = {each.record.feed for at, each in members.items() if each and at.name in names}
        feeds.update(filter(None, map(_feed_in, present)))
        names.update(each.name for each in deleted_places(self._home, members))
        absent = [(place, each) for place, each in members.items() if place.name not in names]
        usable = [(place, each) for place, each in absent if each is not None]
        usable.sort(key=lambda pair: pair[1].record.since_s)
        newest = {each.record.feed: (place, each) for place, each in usable}
        chosen = [pair for feed, pair in newest.items() if feed not in feeds]
        return chosen, len(absent) - len(usable)

    def _restore_terms(self) -> None:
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


def _restored(record: MemberRecord) -> MemberRecord:
    """Return a record for a folder without sessions.

    Every browser is signed out, so only one that has the words is still worth a notice.
    """
    added = tuple(each for each in record.added_browsers if each.has_words)
    return replace(record, is_unconfirmed=True, added_browsers=added)


class _DataRestore:
    """Restores a member's best intact backup, if any, and links its pictures with the host's."""

    def __init__(self, place: Path, identity: Identity, to: Path, host: Path | None = None) -> None:
        self._backups = find_backups(place)
        self.has_backups = bool(self._backups)
        self.pictures_unread = 0
        self._identity = identity
        self._to = to
        self._host = host

    def run(self) -> Generator[Progress]:
        for each in rank_backups(self._backups, self._identity):
            with suppress(BackupRefused):
                work = EncryptedRestore(each.path, self._to, self._identity, self._host)
                yield from work.run()
                self.pictures_unread = work.blobs_damaged + work.blobs_missing
                return


def _repair(folder: Path, place: Path, member: SavedMember) -> bool:
    """Replace only what is unreadable in a member's folder, and return whether anything was."""
    finish_handover(folder)
    refuse_newer_files(folder)
    record = _record_in(folder)
    identity = member.identity
    has_key = _key_in(folder) == identity.id
    has_data = _has_data(folder)
    if record and has_key and has_data:
        return False
    if not has_data:
        deque(_DataRestore(place, identity, folder / INCOMING_FOLDER).run(), 0)
    is_restored = (folder / INCOMING_FOLDER / LOG_FILE).exists()
    if record and has_key and not (is_restored or (folder / LOG_FILE).exists()):
        return False  # the key alone is all that there is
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
    record = _record_in(folder)
    return record.feed if record else _key_in(folder)
