"""What a host keeps of its members in the folder of its automatic backups.

    lichen-members-TAG/        the *root*; the tag is derived from the host's key
        host.lichen            the host's terms (its limits) and public addresses, under its key
        move.*                 what only the last backup before a move to another computer has
        ID/                    a member's *saved folder*, named like their data folder
            member.lichen      their key and record, under the host's key
            lichen-DATE-SALT/  a backup under their own key, which needs the shared files

``backups.py`` writes these, and ``restore.py`` reads them. Each identity of the host has its own
root and key. Those of earlier identities are still read, and ``take_over`` empties their roots.

There is one record of each member, the newest, so even an old backup of the host restores who has
left. All functions block.
"""

import errno
import hmac
import os
from collections.abc import Collection, Mapping
from contextlib import suppress
from pathlib import Path

import msgspec
from nacl.exceptions import CryptoError
from nacl.secret import SecretBox

from lichen.features.hosting import FOLDER
from lichen.features.hosting.records import MemberRecord, Terms, member_folders, was_deleted
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.identity import Identity, generate_identity
from lichen.feed.message import FeedId
from lichen.node.runtime.keyring import Keyring
from lichen.store.maintenance.backup import SCRATCH_SUFFIX
from lichen.store.maintenance.encrypted import has_written_backups, remove_all_backups
from lichen.system.files import (
    drop_from_cache,
    flush_folder,
    remove_file,
    remove_if_empty,
    replace_file,
    write_file,
)

HOST_FILE = "host.lichen"
KEY_FILE = "member.lichen"
SITE_FILE = f"{FOLDER}/site/site.json"
"""The settings of the public address, as a path in the host's data folder."""
FILE_BYTES_MAX = 1 << 24
"""The most that is read of a file: enough for a move with the sessions of all members."""
_PURPOSE = b"lichen key for hosted members"
_ID_PATTERN = "[0-9a-f]" * 12


class SavedHost(Hidden, frozen=True):
    """The host's terms, without the open links to move here, and its public addresses."""

    terms: Terms
    site: bytes
    """The content of ``SITE_FILE``; empty without a public address."""
    former: Mapping[str, bytes] = {}
    """The settings of the former addresses, by the names of their files beside it."""


class SavedMember(Hidden, frozen=True):
    """A member's key, and their record without its sign-in link."""

    seed: bytes
    record: MemberRecord

    @property
    def identity(self) -> Identity:
        """Return the member's identity."""
        return generate_identity(self.seed)


class SavedFile(Hidden, frozen=True):
    """The content of a file, and the time of its last change."""

    data: bytes
    changed_s: float


class SavedMove(Hidden, frozen=True):
    """What a host adds to its last backup, once it has stopped for good to move computer."""

    made_s: float
    ends: dict[FeedId, int]
    """The last sequence of each feed that could publish.

    A restored feed that ends there may sign.
    """
    files: dict[str, SavedFile]
    """The sessions and the files of the sites, by their path in the data folder."""
    certificates: dict[str, bytes]
    """The host's own certificates and their keys, by the path that a site's settings name."""


class SavedMembers:
    """The files of one host in a backup folder, also those of its earlier identities."""

    def __init__(self, folder: Path, keyring: Keyring) -> None:
        keys = keyring.derive_keys(_PURPOSE)
        tags = [hmac.digest(key, b"folder", "sha256")[:4].hex() for key in keys]
        self.roots = [folder / f"lichen-members-{tag}" for tag in tags]
        """One for each identity, the present one first. They need not exist."""
        self.root = self.roots[0]
        self._boxes = [SecretBox(hmac.digest(key, b"files", "sha256")) for key in keys]

    def host(self) -> SavedHost | None:
        """Return the saved terms and address, if they can be read."""
        hosts = (_read(root / HOST_FILE, SavedHost, self._boxes) for root in self.roots)
        return next(filter(None, hosts), None)

    def members(self) -> dict[Path, SavedMember | None]:
        """Return the member in each saved folder, or None where the key's file is unreadable.

        Raises ``OSError``.
        """
        folders = [folder for root in self.roots for folder in sorted(root.glob(_ID_PATTERN))]
        used = filter(_is_used, folders)
        return {folder: _read(folder / KEY_FILE, SavedMember, self._boxes) for folder in used}

    def move(self, file: Path) -> SavedMove | None:
        """Return the content of a move's file, if the present key can read it."""
        return _read(file, SavedMove, self._boxes[:1])

    def write[Value: (SavedHost, SavedMember, SavedMove)](self, file: Path, value: Value) -> None:
        """Encrypt a value into a file, unless the file has it. Raises ``OSError``.

        The file is read back from the disk, so that a disk which loses a key is reported.
        """
        present_boxes = self._boxes[:1]
        if _read(file, type(value), present_boxes) == value:
            return
        for folder in (self.root, file.parent):
            folder.mkdir(0o700, exist_ok=True)  # no parents: the disk may have been removed
            flush_folder(folder.parent)
        write_file(file, present_boxes[0].encrypt(msgspec.json.encode(value)))
        drop_from_cache(file)  # or the system would answer from memory
        if _read(file, type(value), present_boxes) != value:
            raise OSError(errno.EIO, os.strerror(errno.EIO))

    def take_over(self) -> None:
        """Move earlier identities' files to the present root and key. Raises ``OSError``."""
        if host := self.host():
            self.write(self.root / HOST_FILE, host)
        for folder, member in self.members().items():
            if member is not None:
                self.write(folder / KEY_FILE, member)
            if not (new_folder := self.root / folder.name).exists():
                self.root.mkdir(0o700, exist_ok=True)
                replace_file(folder, new_folder)
                flush_folder(self.root)
        for root in self.roots[1:]:
            remove_file(root / HOST_FILE)
            remove_if_empty(root)


def deleted_saved_folders(
    directory: Path, members: Mapping[Path, SavedMember | None]
) -> list[Path]:
    """Return the saved folders of the members whom the host in ``directory`` has deleted.

    Only the mark of ``records.delete_folder`` counts. A member who is merely absent may have been
    lost with a disk. Folders from an earlier stay of a deleted key are included. They come first,
    since they are recognised only while the marked folder exists.
    """
    present_names = {folder.name for folder in member_folders(directory)}
    absent = {
        folder: member for folder, member in members.items() if folder.name not in present_names
    }
    marked = [folder for folder in absent if was_deleted(directory, folder.name)]
    deleted_since_s = {
        member.record.feed: member.record.since_s for member in map(absent.get, marked) if member
    }
    earlier = [
        folder
        for folder, member in absent.items()
        if member and folder not in marked
        if member.record.since_s < deleted_since_s.get(member.record.feed, 0)
    ]
    return earlier + marked


def remove_saved_folder(folder: Path) -> None:
    """Delete a member's key and backups, and their folder if that is empty. Raises ``OSError``.

    Files that the owner has put there, and renamed copies of backups, stay.
    """
    remove_file(folder / KEY_FILE)
    remove_file((folder / KEY_FILE).with_suffix(SCRATCH_SUFFIX))
    remove_all_backups(folder)
    remove_if_empty(folder)
    flush_folder(folder.parent)


def _is_used(folder: Path) -> bool:
    """Return False for a deleted member's folder, which remains only for the owner's own files.

    It must not be reported as a member with a damaged key. An unreadable folder counts as used.
    """
    with suppress(OSError):
        return os.path.lexists(folder / KEY_FILE) or has_written_backups(folder)
    return True


def _read[Value: (SavedHost, SavedMember, SavedMove)](
    file: Path, kind: type[Value], boxes: Collection[SecretBox]
) -> Value | None:
    """Return a file's value, decrypted with the first box that fits; None if it is unreadable."""
    for box in boxes:
        with suppress(OSError, ValueError, CryptoError), file.open("rb") as opened:
            return msgspec.json.decode(box.decrypt(opened.read(FILE_BYTES_MAX)), type=kind)
    return None
