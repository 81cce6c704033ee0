"""The standard streams: their encoding, and writing that never blocks the event loop.

A pipe that nobody reads blocks its writer, and so does a paused terminal. Unix tells whether a
piece fits. Windows does not, so there a thread does the writing.
"""

import errno
import io
import os
import select
import sys
from collections.abc import Callable
from contextlib import suppress
from typing import TextIO

PIECE_BYTES = 4096
"""The size of one write to a slow reader. It fits into any writable pipe."""


def is_closed_pipe(error: OSError) -> bool:
    """Return whether a write failed because the reader has gone."""
    is_windows_error = sys.platform == "win32" and error.errno == errno.EINVAL
    return isinstance(error, BrokenPipeError) or is_windows_error


def _descriptor_of(stream: TextIO) -> int | None:
    try:
        return stream.fileno()
    except OSError, ValueError:  # as in a test
        return None


if sys.platform == "win32":
    import atexit
    import locale
    import stat
    import threading
    from concurrent.futures import Future, wait
    from functools import cache
    from queue import SimpleQueue

    from lichen.system.terminal import is_console, show_colours

    QUEUED_PIECES_MAX = 256
    EXIT_WAIT_S = 1.0

    def prepare_streams() -> None:
        """Make the standard streams exist and use UTF-8, and name the user's language in LANG."""
        import win32api  # noqa: PLC0415 (not for --version)

        for name in ("stdin", "stdout", "stderr"):
            stream = getattr(sys, name)
            if stream is None or (stream.isatty() and not is_console(stream)):
                # pythonw.exe has no streams, and the null device claims to be a terminal.
                setattr(sys, name, io.TextIOWrapper(_Null(os.devnull, "r+"), "utf-8", "replace"))
            elif isinstance(stream, io.TextIOWrapper):
                stream.reconfigure(encoding="utf-8", errors=stream.errors)
        show_colours(sys.stdout)
        language = locale.windows_locale.get(win32api.GetUserDefaultLangID(), "")
        os.environ.setdefault("LANG", language)

    class _Null(io.FileIO):
        def isatty(self) -> bool:
            return False

    class _Writer:
        """A thread that writes to a stream in order."""

        def __init__(self, stream: TextIO) -> None:
            self.queue: SimpleQueue[tuple[bytes, Future[None]]] = SimpleQueue()
            # Without the buffer, whose lock a blocked thread would hold when the program exits.
            self._raw = getattr(stream.buffer, "raw", stream.buffer)
            threading.Thread(target=self._work, daemon=True).start()
            atexit.register(lambda: wait([self.submit(b"")], EXIT_WAIT_S))

        def submit(self, data: bytes) -> Future[None]:
            written: Future[None] = Future()
            written.set_running_or_notify_cancel()
            self.queue.put((data, written))
            return written

        def _work(self) -> None:
            while True:
                data, written = self.queue.get()
                try:
                    while data:
                        data = data[self._raw.write(data) :]
                except (OSError, ValueError) as error:
                    written.set_exception(error)
                else:
                    written.set_result(None)

    _writer_of = cache(_Writer)

    async def write_async(stream: TextIO, data: bytes) -> None:
        """Write to a stream while the event loop runs on."""
        import asyncio  # noqa: PLC0415 (slow, and not for --help)

        stream.flush()
        await asyncio.wrap_future(_writer_of(stream).submit(data))

    def writer_if_ready(stream: TextIO) -> Callable[[str], bool]:
        """Return a function that writes a piece of text, or returns False if that would block."""
        number = _descriptor_of(stream)
        never_blocks = number is None or stat.S_ISREG(os.fstat(number).st_mode)

        def write(piece: str) -> bool:
            if never_blocks:
                with suppress(OSError):  # a full disk counts as written
                    stream.write(piece)
                    stream.flush()
            elif _writer_of(stream).queue.qsize() < QUEUED_PIECES_MAX:
                _writer_of(stream).submit(piece.encode(stream.encoding, "replace"))
            else:
                return False
            return True

        return write

else:

    def prepare_streams() -> None:
        """Do nothing: the locale names the encoding and the language."""

    async def write_async(stream: TextIO, data: bytes) -> None:
        """Write to a stream while the event loop runs on."""
        for start in range(0, len(data), PIECE_BYTES):
            await _wait_writable(stream)
            stream.buffer.write(data[start : start + PIECE_BYTES])
            stream.flush()

    async def _wait_writable(stream: TextIO) -> None:
        import asyncio  # noqa: PLC0415 (slow, and not for --help)

        loop = asyncio.get_running_loop()
        is_writable = asyncio.Event()
        try:
            number = stream.fileno()
            loop.add_writer(number, is_writable.set)
        except OSError, ValueError:  # a regular file cannot be polled, and is always writable
            return
        try:
            await is_writable.wait()
        finally:
            loop.remove_writer(number)

    def writer_if_ready(stream: TextIO) -> Callable[[str], bool]:
        """Return a function that writes a piece of text, or returns False if that would block."""
        poll = select.poll()
        number = _descriptor_of(stream)
        if number is not None:
            poll.register(number, select.POLLOUT)

        def write(piece: str) -> bool:
            if number is not None and not poll.poll(0):
                return False
            with suppress(OSError):  # a closed stream counts as written
                stream.write(piece)
                stream.flush()
            return True

        return write
