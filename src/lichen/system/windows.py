"""What the other modules share in their calls of pywin32. Imported on Windows only."""

import sys
from collections.abc import Iterator
from contextlib import contextmanager

import pywintypes

assert sys.platform == "win32"


@contextmanager
def os_errors(path: object = None) -> Iterator[None]:
    """Turn the errors of pywin32 into the ``OSError`` that Python would raise."""
    try:
        yield
    except pywintypes.error as error:
        name = None if path is None else str(path)
        raise OSError(None, error.strerror.rstrip("."), name, error.winerror) from None
