"""Detection of a copied data folder: publishing from two copies would fork the own feed.

The directory holds an empty file that is never written, and ``local.db`` records how the file
system identifies it. A copy has another inode and another change time. Either alone proves nothing:
``chown`` sets the change time, and some file systems renumber inodes at each mount. Path, device
number and host name are not used, since a rename, a reboot or a new container changes them. A disk
image or a snapshot keeps the inode, and goes unnoticed.
"""

import os
from contextlib import closing, suppress
from pathlib import Path

import msgspec

from lichen.store.errors import StoreError
from lichen.store.local import LOCAL_SCHEMA, Local
from lichen.store.schema import durable, open_for_writing
from lichen.system.drives import file_system, identify
from lichen.system.files import flush_folder, open_descriptor

ORIGIN_FILE = "origin"
SETTING = "origin"
_STABLE = frozenset(
    {"apfs", "bcachefs", "btrfs", "ext2", "ext3", "ext4", "f2fs", "hfs", "jfs"}
    | {"ntfs", "ntfs3", "overlay", "refs", "tmpfs", "ufs", "xfs", "zfs"}
)
"""File systems with stable inodes. On others, such as network shares, nothing is concluded."""
_FAT = frozenset({"exfat", "fat", "fat32", "msdos", "vfat"})
"""File systems without stable inodes. A move to or from one of them is still detectable."""


class Origin(msgspec.Struct, frozen=True):
    """How the file system identifies the ``ORIGIN_FILE`` of a data folder."""

    inode: int
    generation: int
    """Distinguishes files that reused one inode; 0 if unknown."""
    changed_ns: int
    """0 on Windows, where the inode alone is proof."""
    is_fat: bool = False

    def is_other_file(self, other: Origin) -> bool:
        """Return whether inode and change time both differ."""
        generations = {self.generation, other.generation} - {0}
        is_other_inode = self.inode != other.inode or len(generations) > 1
        return is_other_inode and (self.changed_ns != other.changed_ns or not self.changed_ns)


def is_copy(directory: Path, local: Local, *, adopts: bool = True) -> bool:
    """Return whether a directory is certainly a copy. ``adopts`` records a missing origin."""
    try:
        saved = msgspec.convert(local.setting(SETTING), Origin)
    except msgspec.ValidationError:
        if adopts:
            with suppress(OSError, StoreError):  # on a full disk, the next start retries
                adopt(directory, local)
        return False
    try:
        current = _read_origin(directory)
    except OSError as error:  # a backup has no such file, nor has a copy of the databases alone
        return isinstance(error, FileNotFoundError)
    if current == msgspec.structs.replace(saved, is_fat=False):
        return False
    kind = file_system(directory)
    if kind in _FAT:
        return not saved.is_fat
    return kind in _STABLE and (saved.is_fat or saved.is_other_file(current))


def adopt(directory: Path, local: Local) -> None:
    """Record a directory as the original. Raises ``OSError`` or ``StoreError``."""
    record = msgspec.to_builtins(_make_origin(directory))
    if record or local.setting(SETTING):
        local.set_setting(SETTING, record).result()


def adopt_restored(path: Path) -> None:
    """Like ``adopt``, for the folder of a ``local.db`` that is not open."""
    text = msgspec.json.encode(_make_origin(path.parent)).decode()
    with closing(open_for_writing(path, LOCAL_SCHEMA)) as db, durable(db):
        db.execute("REPLACE INTO settings VALUES(?,?)", (SETTING, text))


def forget_origin(path: Path) -> None:
    """Clear the origin in a restored ``local.db``, so that the next start adopts its folder."""
    with closing(open_for_writing(path, LOCAL_SCHEMA)) as db, durable(db):
        db.execute("DELETE FROM settings WHERE name = ?", (SETTING,))


def _make_origin(directory: Path) -> Origin | None:
    kind = file_system(directory)
    if kind not in _STABLE | _FAT:
        return None
    os.close(open_descriptor(directory / ORIGIN_FILE, os.O_RDONLY | os.O_CREAT))
    flush_folder(directory)
    return msgspec.structs.replace(_read_origin(directory), is_fat=kind in _FAT)


def _read_origin(directory: Path) -> Origin:
    return Origin(*identify(directory / ORIGIN_FILE))
