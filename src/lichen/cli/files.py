"""Output files that are written atomically and overwrite nothing; the limit on open files."""

import contextlib
import gzip
import os
from collections.abc import Iterator
from pathlib import Path
from typing import BinaryIO, cast

from lichen.cli.command import usage_error
from lichen.cli.words import _
from lichen.node.errors import cannot_write
from lichen.store.disk import flush, flush_folder


@contextlib.contextmanager
def atomic_file(path: Path, *, is_packed: bool = False) -> Iterator[BinaryIO]:
    """Open a new file that appears at ``path`` only once it is complete and on disk.

    ``is_packed`` compresses it with gzip. Raises ApiError.
    """
    scratch = path.with_name(f".{path.name}.{os.getpid()}.new")
    try:
        with scratch.open("xb") as file:
            if is_packed:
                with gzip.open(file, "wb") as packed:
                    yield cast("BinaryIO", packed)
            else:
                yield file
            file.flush()
            flush(file.fileno())
        scratch.replace(path)
        flush_folder(path.parent)
    except OSError as error:
        raise cannot_write(path, error) from error
    finally:
        with contextlib.suppress(OSError):
            scratch.unlink()


def refuse_existing(path: Path, hint: str) -> None:
    """Raise a usage error with this hint if the file exists."""
    with contextlib.suppress(OSError):  # the write will report the error
        if path.exists():
            raise usage_error(_("The file {path} already exists.").format(path=path), hint)


def raise_file_limit(wanted: int) -> None:
    """Allow this process ``wanted`` open files and sockets, or as many as the system permits."""
    import resource  # noqa: PLC0415 (not for --help)

    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    allowed = wanted if hard == resource.RLIM_INFINITY else min(wanted, hard)
    if 0 <= soft < allowed:
        with contextlib.suppress(ValueError, OSError):  # it may permit fewer than it reports
            resource.setrlimit(resource.RLIMIT_NOFILE, (allowed, hard))
