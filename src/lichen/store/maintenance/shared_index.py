"""The index of a backup that uses shared files: the keys of the files that the backup needs."""

from pathlib import Path

import msgspec

from lichen.store.errors import BackupDamaged
from lichen.store.maintenance.log_outline import LogOutline
from lichen.store.maintenance.shared_files import FOLDER_NAME

INDEX_FILE = "index.msgpack"
_DIGEST_BYTES = 32


class SharedIndex(msgspec.Struct, frozen=True):
    """The content of ``INDEX_FILE``."""

    folder: str
    """The name of the folder with the shared files."""
    pictures: dict[bytes, bytes]
    """The key of each blob, by its SHA-256 hash."""
    log: LogOutline | None
    """None if the backup has its own copy of the log."""

    def keys(self) -> list[bytes]:
        """Return the keys of all files that the backup needs."""
        stretches = self.log.stretches.values() if self.log else ()
        return [*self.pictures.values(), *(key for keys in stretches for key in keys)]


def parse_index(data: bytes, backup: Path) -> SharedIndex:
    """Parse the index of a backup. Raises ``BackupDamaged``."""
    try:
        index = msgspec.msgpack.decode(data, type=SharedIndex)
    except msgspec.DecodeError as error:
        raise BackupDamaged(backup) from error
    has_digests = all(len(digest) == _DIGEST_BYTES for digest in index.pictures)
    if not (has_digests and FOLDER_NAME.fullmatch(index.folder)):
        raise BackupDamaged(backup)
    return index
