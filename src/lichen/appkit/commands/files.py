"""Reading a file that a command names."""

from pathlib import Path

from lichen.node.errors import cannot_read


def read_start(file: Path, bytes_max: int) -> bytes:
    """Return the first ``bytes_max`` bytes of a file. Raises ApiError if it cannot be read."""
    try:
        with file.open("rb") as opened:
            return opened.read(bytes_max)
    except OSError as error:
        raise cannot_read(file, error) from error
