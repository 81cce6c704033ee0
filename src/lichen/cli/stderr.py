"""A standard error stream that drops output instead of blocking.

A peer may write to a pipe that nobody reads, or to a terminal that is paused with Ctrl-S. Once the
buffer is full, an ordinary write would block the peer forever. So lines that do not fit are
dropped, and their number is reported when the stream is writable again.
"""

import io
import threading
from typing import TextIO

from lichen.cli.words import ngettext
from lichen.system.streams import PIECE_BYTES, writer_if_ready


class NonBlockingStderr(io.TextIOBase):
    """A thread-safe replacement for ``sys.stderr`` whose writes never block."""

    def __init__(self, stream: TextIO) -> None:
        self._stream = stream
        self._lock = threading.RLock()
        self._dropped = 0
        self._put = writer_if_ready(stream)

    @property
    def encoding(self) -> str:  # type: ignore[override]
        """Return the encoding of the stream."""
        return self._stream.encoding

    def fileno(self) -> int:
        """Return the file descriptor of the stream."""
        return self._stream.fileno()

    def isatty(self) -> bool:
        """Return whether the stream is a terminal."""
        return self._stream.isatty()

    def writable(self) -> bool:
        """Return True."""
        return True

    def write(self, text: str, /) -> int:
        """Write as much of a text as fits without blocking."""
        with self._lock:
            if self._dropped:
                template = ngettext(
                    "{count} line was dropped because the output was not being read.",
                    "{count} lines were dropped because the output was not being read.",
                    self._dropped,
                )
                if self._put("\n" + template.format(count=self._dropped) + "\n"):
                    self._dropped = 0
            # At four bytes per character, a piece still fits into any writable pipe.
            pieces = range(0, len(text), PIECE_BYTES // 4)
            is_whole = all(self._put(text[at : at + PIECE_BYTES // 4]) for at in pieces)
            # A line and its line break may be written separately.
            self._dropped += not is_whole and not text.isspace()
        return len(text)

    def flush(self) -> None:
        """Do nothing, since writes are not buffered."""
