"""Output files that are written atomically and overwrite nothing."""

import contextlib
import gzip
from collections.abc import Iterator
from pathlib import Path
from typing import BinaryIO, cast

from lichen.cli.command import usage_error
from lichen.cli.words import _
from lichen.node.errors import cannot_write, refuse_reserved_name
from lichen.system import files


@contextlib.contextmanager
def atomic_file(path: Path, *, is_packed: bool = False) -> Iterator[BinaryIO]:
    """Open a new file that appears at ``path`` only once it is complete and on disk.

    ``is_packed`` compresses it with gzip. Raises ApiError.
    """
    refuse_reserved_name(path)
    try:
        with files.atomic_file(path) as file:
            if is_packed:
                with gzip.GzipFile("", "wb", fileobj=file) as packed:
                    yield cast("BinaryIO", packed)
            else:
                yield file
    except OSError as error:
        raise cannot_write(path, error) from error


def refuse_existing(path: Path, hint: str) -> None:
    """Raise a usage error with this hint if the file exists."""
    refuse_reserved_name(path)
    with contextlib.suppress(OSError):  # the write will report the error
        if path.exists():
            raise usage_error(_("The file {path} already exists.").format(path=path), hint)
