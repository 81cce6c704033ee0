"""Bare repositories on disk: their location, refs, record and disk usage.

Each repository has a bare one in the app's folder, which ``mirror.py`` builds from the *packs*
(files of git objects) that its *updates* (``git-update`` messages) name. A *scratch* repository is
a temporary one beside it, which takes new objects or other refs without changing the original.

Refs are written as one file, so readers see all changes or none, and a ref name never becomes a
file name.
"""

import os
import shutil
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from pathlib import Path

import msgspec

from lichen.apps.git.limits import QUOTA_BYTES
from lichen.feed.message import BlobId, FeedId, MsgId
from lichen.feed.refs import msg_id_from_bytes, msg_key_bytes
from lichen.sdk import ApiError, Peer
from lichen.store.errors import DISK_FULL, reason_of
from lichen.words import N_, phrase_of

RECORD = "lichen.json"
"""The file in a bare repository that holds its ``Record``."""
SCRATCH = "scratch-"
"""Begins the name of a scratch repository, by which ``sweep_scratch`` finds leftovers."""
_CONFIG = b"""[core]
repositoryformatversion = 0
bare = true
[gc]
auto = 0
[uploadpack]
allowFilter = true
allowReachableSHA1InWant = true
"""
"""Git must not collect garbage, since later pushes may need unreachable objects.

The settings of ``uploadpack`` allow partial clones, and fetching a commit by its id.
"""


class Record(msgspec.Struct):
    """The saved state of a bare repository. Without it, all packs are checked again."""

    is_cloned: bool = False
    """The user has fetched, synced or pushed to the repository, so the peer keeps it up to date."""
    asked: set[FeedId] = set()
    """People whose packs the user requested, beyond the allowance for strangers."""
    taken: set[MsgId] = set()
    """Updates whose packs are in the repository."""
    refused: dict[MsgId, str] = {}
    """Updates whose packs git refused, with its error message."""
    whole: dict[str, str] = {}
    """The types of objects whose history is complete and whose files can be listed."""
    unlistable: set[tuple[str, str]] = set()
    """Pairs of a proposer ("" for maintainers) and an object with too many files."""
    pinned: set[BlobId] = set()
    """Blobs that are protected from deletion for this repository, until that is removed."""
    holders: dict[FeedId, float] = {}
    """Peers that confirmed a full copy, and when (ms)."""
    dependent: dict[FeedId, list[FeedId]] = {}
    """Peers that lacked only former maintainers' and other outsiders' work, with those people.

    A *republication*, in which a maintainer publishes that work again, can mend this.
    """
    dependent_despite: list[MsgId] = []
    """The republications that were in use then. With others, ``dependent`` is out of date."""


@contextmanager
def disk_errors() -> Iterator[None]:
    """Convert OSError to ApiError: ``limit`` for a full disk, else ``failed``."""
    try:
        yield
    except OSError as error:
        reason = reason_of(error)
        message = N_("The repository cannot be written: {words}.", words=phrase_of(reason))
        raise ApiError("limit" if reason == DISK_FULL else "failed", message) from error


def path_of(peer: Peer, repo_id: MsgId) -> Path:
    """Return the path of a repository's bare repository."""
    return peer.folder() / f"{msg_key_bytes(repo_id).hex()}.git"


def stored_repos(peer: Peer) -> dict[MsgId, Path]:
    """Return the paths of all bare repositories, by the id of their repository."""
    paths = peer.folder().glob("[0-9a-f]" * 64 + ".git")
    return {msg_id_from_bytes(bytes.fromhex(path.stem)): path for path in paths}


def make_bare(path: Path) -> None:
    """Create a bare repository that only the current user can access.

    If it exists, its objects stay, but its refs are removed.
    """
    for folder in ("", "refs", "objects", "objects/pack", "objects/info"):
        (path / folder).mkdir(mode=0o700, exist_ok=True)
    _replace_file(path / "config", _CONFIG)
    write_refs(path, {}, "refs/heads/main")


def write_refs(path: Path, refs: Mapping[str, str], head: str) -> None:
    """Replace all refs, and make ``head`` the default branch."""
    lines = (f"{refs[name]} {name}\n" for name in sorted(refs))
    _replace_file(path / "packed-refs", "".join(lines).encode())
    _replace_file(path / "HEAD", f"ref: {head}\n".encode())


def read_record(path: Path) -> Record:
    """Return the record of a bare repository; an empty one if it is missing or damaged."""
    try:
        return msgspec.json.decode((path / RECORD).read_bytes(), type=Record)
    except FileNotFoundError, msgspec.DecodeError:
        return Record()


def write_record(path: Path, record: Record) -> None:
    """Save the record of a bare repository."""
    _replace_file(path / RECORD, msgspec.json.encode(record, order="deterministic"))


def _replace_file(file: Path, data: bytes) -> None:
    """Give a file new content in one step, unless it has that content already."""
    with suppress(FileNotFoundError):
        if file.read_bytes() == data:
            return
    draft = file.with_suffix(".new")
    draft.write_bytes(data)
    draft.replace(file)


def make_scratch(first: Path, *others: Path) -> Path:
    """Create a repository without refs that borrows others' objects. The caller removes it.

    The others must be in the same folder as ``first``.
    """
    path = Path(tempfile.mkdtemp(prefix=SCRATCH, dir=first.parent))
    make_bare(path)
    lent = b"".join(os.fsencode(f"../../{lender.name}/objects\n") for lender in (first, *others))
    (path / "objects/info/alternates").write_bytes(lent)
    return path


@contextmanager
def scratch(first: Path, *others: Path) -> Iterator[Path]:
    """Yield a temporary scratch repository, to compare repositories or to write new objects."""
    with disk_errors():
        path = make_scratch(first, *others)
    try:
        yield path
    finally:
        shutil.rmtree(path, ignore_errors=True)


@contextmanager
def empty_scratch(folder: Path) -> Iterator[Path]:
    """Yield a temporary repository in a folder, which borrows no objects."""
    with disk_errors(), tempfile.TemporaryDirectory(prefix=SCRATCH, dir=folder) as name:
        make_bare(Path(name))
        yield Path(name)


def quota_of(peer: Peer) -> int:
    """Return how many bytes all bare repositories may use: the user's setting, or the default."""
    quota = peer.note("quota")
    return quota if isinstance(quota, int) else QUOTA_BYTES


def used_bytes(peer: Peer) -> int:
    """Return how many bytes all bare repositories use. Blocking: it visits every pack."""
    total = 0
    for file in peer.folder().glob("*.git/objects/pack/*"):
        with suppress(FileNotFoundError):  # repacked meanwhile
            total += file.stat().st_size
    return total
