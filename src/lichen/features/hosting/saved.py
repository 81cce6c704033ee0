"""What a host keeps of its members in the folder of its automatic backups.

    lichen-members-TAG/        the tag is derived from the host's key
        host.lichen            the terms and the public addresses, under the host's key
        move.*                 what only the last backup before a move has (``relocation/``)
        ID/member.lichen       a member's key and record, under the host's key
        ID/lichen-DATE-SALT/   a backup under the member's key, which needs the shared files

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
FILE_BYTES_MAX = 1 << 24
"""Enough for the sessions of all members."""
_PURPOSE = b"lichen key for hosted members"
_ID_PATTERN = "[0-9a-f]" * 12


class SavedHost(Hidden, frozen=True):
    """The terms without links, and the content of ``SITE_FILE``."""

    terms: Terms
    site: bytes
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
    """What a host adds to its last backup, once it has stopped for good."""

    made_s: float
    ends: dict[FeedId, int]
    """The last sequence of each feed that could publish."""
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
        self.root = self.roots[0]
        self._boxes = [SecretBox(hmac.digest(key, b"files", "sha256")) for key in keys]

    def host(self) -> SavedHost | None:
        """Return the saved terms and address, if they can be read."""
        found = (_read(root / HOST_FILE, SavedHost, self._boxes) for root in self.roots)
        return next(filter(None, found), None)

    def members(self) -> dict[Path, SavedMember | None]:
        """Return each member's folder and key; None if that is damaged. Raises ``OSError``."""
        places = [each for root in self.roots for each in sorted(root.glob(_ID_PATTERN))]
        used = filter(_is_used, places)
        return {each: _read(each / KEY_FILE, SavedMember, self._boxes) for each in used}

    def move(self, file: Path) -> SavedMove | None:
        """Return the content of a file of the last backup, if it can be read."""
        return _read(file, SavedMove, self._boxes[:1])

    def write[Value: (SavedHost, SavedMember, SavedMove)](self, file: Path, value: Value) -> None:
        """Replace a file if it differs, and read it back. Raises ``OSError``."""
        present = self._boxes[:1]
        if _read(file, type(value), present) == value:
            return
        for folder in (self.root, file.parent):
            folder.mkdir(0o700, exist_ok=True)  # no parents: the disk may have been removed
            flush_folder(folder.parent)
        write_file(file, present[0].encrypt(msgspec.json.encode(value)))
        drop_from_cache(file)
        if _read(file, type(value), present) != value:
            raise OSError(errno.EIO, os.strerror(errno.EIO))

    def take_over(self) -> None:
        """Put the files of earlier identities under the present key. Raises ``OSError``."""
        if host := self.host():
            self.write(self.root / HOST_FILE, host)
        for place, member in self.members().items():
            if member is not None:
                self.write(place / KEY_FILE, member)
            if not (to := self.root / place.name).exists():
                self.root.mkdir(0o700, exist_ok=True)
                replace_file(place, to)
                flush_folder(self.root)
        for root in self.roots[1:]:
            remove_file(root / HOST_FILE)
            remove_if_empty(root)


def deleted_places(directory: Path, members: Mapping[Path, SavedMember | None]) -> list[Path]:
    """Return the saved folders of those whom a host has deleted, their earlier stays first.

    Only the mark of ``records.delete_folder`` counts. A member who is merely absent may have been
    lost with a disk.
    """
    present = {each.name for each in member_folders(directory)}
    absent = {place: each for place, each in members.items() if place.name not in present}
    marked = [place for place in absent if was_deleted(directory, place.name)]
    ends_s = {each.record.feed: each.record.since_s for each in map(absent.get, marked) if each}
    earlier = [
        place
        for place, each in absent.items()
        if each and place not in marked and each.record.since_s < ends_s.get(each.record.feed, 0)
    ]
    return earlier + marked


def remove_place(place: Path) -> None:
    """Delete a member's key and backups, and their folder if that is empty. Raises ``OSError``."""
    remove_file(place / KEY_FILE)
    remove_file((place / KEY_FILE).with_suffix(SCRATCH_SUFFIX))
    remove_all_backups(place)
    remove_if_empty(place)
    flush_folder(place.parent)


def _is_used(place: Path) -> bool:
    """Return False for the folder of a deleted member, which only the owner's files have kept."""
    with suppress(OSError):
        return os.path.lexists(place / KEY_FILE) or has_written_backups(place)
    return True


def _read[Value: (SavedHost, SavedMember, SavedMove)](
    file: Path, kind: type[Value], boxes: Collection[SecretBox]
) -> Value | None:
    for box in boxes:
        with suppress(OSError, ValueError, CryptoError), file.open("rb") as opened:
            return msgspec.json.decode(box.decrypt(opened.read(FILE_BYTES_MAX)), type=kind)
    return None
