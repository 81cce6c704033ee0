"""Puts blobs into a data folder that is being restored. The caller flushes their folders."""

import hashlib
from collections.abc import Iterable
from pathlib import Path

from lichen.store.blobs import BLOBS_FOLDER
from lichen.system.files import link_or_copy, new_file, remove_file


def blob_file(digest: bytes, directory: Path) -> Path:
    """Return the path of the blob with this SHA-256 hash in a data folder."""
    digits = digest.hex()
    return directory / BLOBS_FOLDER / "sha256" / digits[:2] / digits[2:]


def write_blob(digest: bytes, pieces: Iterable[bytes | memoryview], directory: Path) -> bool:
    """Write a blob, and return whether it is intact. A damaged one is not kept."""
    to = _free_place(digest, directory)
    hasher = hashlib.sha256()
    with new_file(to) as file:
        for piece in pieces:
            hasher.update(piece)
            file.write(piece)
    if hasher.digest() != digest:
        remove_file(to)
    return hasher.digest() == digest


def link_blob(digest: bytes, source: Path, directory: Path) -> bool:
    """Link or copy a blob from the data folder ``source``; return False if it is not there."""
    try:
        link_or_copy(blob_file(digest, source), _free_place(digest, directory))
    except FileNotFoundError:
        return False
    return True


def _free_place(digest: bytes, directory: Path) -> Path:
    to = blob_file(digest, directory)
    to.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
    remove_file(to)  # an interrupted restore may have written a part of it
    return to
