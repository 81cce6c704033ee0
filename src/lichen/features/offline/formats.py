"""The file formats of clocks and bundles, as described in docs/reference/messages.md.

A *clock* is a JSON file that lists what a peer has and wants. A friend answers it with a *bundle*
of messages and blobs (attached files), which is gzipped:

    lichen-bundle 1
    the ``Head``, as one line of JSON
    one line of JSON for each message, feed by feed
    for each blob a line "ID SIZE", then SIZE bytes
    end

Anybody may have made a file. So a bundle is streamed, and the sizes that it claims are checked
against limits. ``bundles.py`` decides what to write, and verifies the messages and blobs that are
read. The functions that read or write block on the disk, so call them in a thread.
"""

import gzip
import zlib
from collections.abc import Generator, Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import IO, Annotated, Literal, NamedTuple

import msgspec

from lichen.feed.message import BlobId, FeedId
from lichen.feed.refs import is_blob_id, is_feed_id
from lichen.feed.texts import TextError, decode_text
from lichen.gossip.limits import HOPS_LIMIT
from lichen.node.errors import ApiError, cannot_read, cannot_write, no_file, refuse_reserved_name
from lichen.node.runtime.home import BLOB_LIMIT_MAX
from lichen.store.errors import DISK_FULL, reason_of
from lichen.system.files import atomic_file
from lichen.words import N_

CLOCK_BYTES_MAX = 32 * 1024 * 1024
"""A clock file, or a bundle's header: enough for 200,000 feeds, even in UTF-16."""
LINE_BYTES_MAX = 128 * 1024
"""A line of a bundle: several times the largest valid message."""

_GZIP_MAGIC = b"\x1f\x8b"
_FORMAT_NAME = b"lichen-bundle "
_FIRST_LINE = _FORMAT_NAME + b"1\n"
_LAST_LINE = b"end\n"
_GZIP_ERRORS = (EOFError, zlib.error, gzip.BadGzipFile)


class Clock(msgspec.Struct, frozen=True):
    """What a peer has and wants."""

    format: Literal["lichen-clock 1"]
    id: FeedId
    """The peer that the clock describes. Nothing proves it."""
    network: str
    """A hash of the keys of the peer's Scuttlebutt network."""
    hops: Annotated[int, msgspec.Meta(ge=0, le=HOPS_LIMIT)]
    """Up to how many follows away the peer wants feeds."""
    feeds: dict[FeedId, Annotated[int, msgspec.Meta(ge=0)]] = {}
    """The last sequence that the peer has of each feed that it wants; 0 for none."""
    contacts: dict[FeedId, Annotated[int, msgspec.Meta(ge=-2, le=1)]] = {}
    """The peer's public contacts, since its feed may not have reached the other side: 1 is a
    follow, -1 a block, and -2 neither any more.
    """
    blobs: list[BlobId] = []
    """Blobs that the peer lacks, and that messages in the feeds that it wants link."""


class Head(msgspec.Struct, frozen=True):
    """The header of a bundle: its recipient and its sender's clock."""

    recipient: FeedId
    clock: Clock


class Blob(NamedTuple):
    """A blob from a bundle; its id is not verified yet."""

    id: BlobId
    data: bytes


class BrokenBundleError(Exception):
    """A bundle is truncated or malformed."""


@contextmanager
def new_file(path: Path, *, is_replacing: bool) -> Iterator[IO[bytes]]:
    """Open a file that is renamed into place once it is durable. Raises ApiError.

    If the block raises, ``path`` stays as it was. ``is_replacing`` allows an existing file there.
    """
    refuse_reserved_name(path)
    try:
        if path.exists() and not path.is_file():
            raise ApiError("usage", N_("{path} is not a file. Add a file name.", path=path))
        if path.exists() and not is_replacing:
            raise ApiError(
                "usage",
                N_("The file {path} already exists.", path=path),
                N_("Choose another name, or replace it with --force."),
            )
        with atomic_file(path) as file:
            yield file
    except OSError as error:
        slug = "limit" if reason_of(error) == DISK_FULL else "failed"
        raise cannot_write(path, error, slug) from error


@contextmanager
def _open_to_read(path: Path) -> Iterator[IO[bytes]]:
    try:
        if not path.is_file():
            raise no_file(path)
        with path.open("rb") as file:
            yield file
    except OSError as error:
        raise cannot_read(path, error) from error


def write_clock(path: Path, clock: Clock, *, is_replacing: bool) -> None:
    """Write a clock file. Raises ApiError."""
    with new_file(path, is_replacing=is_replacing) as file:
        file.write(msgspec.json.format(msgspec.json.encode(clock), indent=1) + b"\n")


def read_clock(path: Path) -> Clock:
    """Return the clock in a clock file, or in the header of a bundle. Raises ApiError."""
    with _open_to_read(path) as file:
        if file.read(len(_GZIP_MAGIC)) == _GZIP_MAGIC:
            return read_head(path).clock
        file.seek(0)
        data = file.read(CLOCK_BYTES_MAX)
    try:
        # The file may have been saved in another encoding, which ``decode_text`` recognises.
        clock = msgspec.json.decode(decode_text(data), type=Clock)
    except TextError, msgspec.DecodeError, RecursionError:
        clock = None
    if clock is None or not is_feed_id(str(clock.id)):
        raise ApiError(
            "invalid",
            N_("{path} is not a clock file, or it is incomplete.", path=path),
            N_("Your friend makes one with: lichen bundle clock FILE"),
        )
    return clock


def write_bundle(
    file: IO[bytes], head: Head, pieces: Iterable[list[bytes] | Blob]
) -> Generator[None]:
    """Write a bundle, pausing after each piece so that the caller can report progress.

    A piece is a list of message texts, or a blob. The caller must put the blobs last, and run the
    generator to its end: without the last line, the bundle counts as cut off.
    """
    with gzip.GzipFile("", "wb", compresslevel=1, fileobj=file, mtime=0) as packed:
        packed.write(_FIRST_LINE + msgspec.json.encode(head) + b"\n")
        for piece in pieces:
            if isinstance(piece, Blob):
                packed.write(b"%s %d\n%s" % (piece.id.encode(), len(piece.data), piece.data))
            else:
                packed.write(b"\n".join(piece) + b"\n")
            yield
        packed.write(_LAST_LINE)


def read_head(path: Path) -> Head:
    """Return the header of a bundle. Raises ApiError."""
    with _open_to_read(path) as file:
        # A file that ends within the magic bytes counts as cut off, not as another kind of file.
        if not _GZIP_MAGIC.startswith(file.read(len(_GZIP_MAGIC))):
            raise _no_bundle(path)
        file.seek(0)
        try:
            with gzip.open(file) as packed:
                first_line = packed.readline(LINE_BYTES_MAX)
                if first_line and not first_line.startswith(_FORMAT_NAME):
                    raise _no_bundle(path)
                if first_line and first_line != _FIRST_LINE:
                    message = N_("{path} needs a newer version of Lichen.", path=path)
                    raise ApiError("invalid", message)
                head = msgspec.json.decode(packed.readline(CLOCK_BYTES_MAX), type=Head)
        except (*_GZIP_ERRORS, ValueError, msgspec.DecodeError, RecursionError) as error:
            raise broken_error(path, "invalid") from error
    if not all(map(is_feed_id, (head.recipient, head.clock.id))):
        raise broken_error(path, "invalid")
    return head


def read_pieces(path: Path) -> Generator[bytes | Blob]:
    """Yield each message's text and each blob. Raises ``BrokenBundleError``, ApiError.

    All that precedes the damage is yielded before ``BrokenBundleError`` is raised.
    """
    with _open_to_read(path) as file, gzip.open(file) as packed:
        try:
            # Skip the first line and the header, which ``read_head`` checks.
            packed.readline(LINE_BYTES_MAX)
            packed.readline(CLOCK_BYTES_MAX)
            while (line := packed.readline(LINE_BYTES_MAX)) != _LAST_LINE:
                # The file has ended early, or the line is too long.
                if not line.endswith(b"\n"):
                    raise BrokenBundleError
                yield line[:-1] if line.startswith(b"{") else _read_blob(line, packed)
            if packed.read(1):  # reading to the end also compares the checksum
                raise BrokenBundleError
        except (*_GZIP_ERRORS, ValueError) as error:
            raise BrokenBundleError from error


def _read_blob(line: bytes, packed: gzip.GzipFile) -> Blob:
    """Read the blob that a line announces. If the file ends early, its data is too short."""
    blob_id, size = line.decode().split()
    # A blob is read into memory whole. The limit is in MiB, and the highest that a peer can be set
    # to.
    if not is_blob_id(blob_id) or not 0 <= int(size) < BLOB_LIMIT_MAX << 20:
        raise BrokenBundleError
    return Blob(blob_id, packed.read(int(size)))


def _no_bundle(path: Path) -> ApiError:
    return ApiError(
        "invalid",
        N_("{path} is not a bundle.", path=path),
        N_("For a clock file, use lichen bundle create --clock; for an export, lichen import."),
    )


def broken_error(path: Path, slug: str) -> ApiError:
    """Return the error for a truncated or damaged bundle. ``slug`` decides the exit code."""
    return ApiError(
        slug,
        N_("{path} is cut off or damaged.", path=path),
        N_("What could be verified is kept. Copy the file again, or ask for a new bundle."),
    )
