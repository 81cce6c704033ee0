"""The output of a command: data on standard output, messages on standard error.

With ``--json``, each value is one line of JSON, and standard error carries only errors, ending with
a JSON object. Without it, the same values are printed as tables and sentences. Colour is used only
on a terminal and never carries meaning alone; NO_COLOR and CLICOLOR_FORCE are respected.

Control and direction characters are always escaped in JSON, which keeps its value. In texts and
documents they are escaped on a terminal only, so that a pipe or file gets the exact bytes.
"""

import asyncio
import codecs
import os
import re
import signal
import sys
import time
from collections import deque
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from pathlib import Path

import click
from msgspec import Struct

from lichen.cli.exits import Exit
from lichen.cli.terminal import escape_controls, safe_block, safe_line, text_width
from lichen.cli.words import WORDS, _
from lichen.feed.canonical import JsonValue, encode_compact
from lichen.node.errors import ApiError
from lichen.store.errors import DISK_FULL, reason_of
from lichen.system import streams
from lichen.words import phrase_of

PROGRESS_S_TERMINAL = 0.2
PROGRESS_S_PLAIN = 5.0
SUPPRESSED_MAX = 50
"""The most messages that ``--quiet`` retains, since they may explain a failure."""
LAUNCHER: ContextVar[str] = ContextVar("launcher", default="")
"""What the user must type in place of ``lichen`` to reach the same peer, as in a demo."""
_SUGGESTED = re.compile(r"(?<![\w/\\.-])lichen(?= (?!demo\b)[a-z-])")
_STYLES = {"bold": "1", "dim": "2", "red": "31", "green": "32", "yellow": "33"}
_STYLE = re.compile(f"(\x1b\\[(?:0|{'|'.join(_STYLES.values())})m)")


class OutputClosed(Exception):  # noqa: N818 (a closed pipe is not an error)
    """Standard output was closed by its reader, or failed with ``error``."""

    def __init__(self, error: OSError) -> None:
        super().__init__()
        self.error: ApiError | None = None
        if not streams.is_closed_pipe(error):
            reason = reason_of(error)
            template = _("Cannot write to standard output: {words}.")
            self.error = ApiError(
                (Exit.LIMIT if reason == DISK_FULL else Exit.FAILED).slug,
                template.format(words=WORDS.translate(phrase_of(reason))),
                _("Choose another place, or free up disk space."),
            )


class Output:
    """The standard output and standard error of a command. Accepts untrusted text."""

    def __init__(self, *, is_json: bool, colour: str = "auto", is_quiet: bool = False) -> None:
        self.is_json = is_json
        self.is_quiet = is_quiet
        self._suppressed: deque[str] = deque(maxlen=SUPPRESSED_MAX)
        self._is_tty = sys.stdout.isatty()
        self._has_colour = wants_colour(colour, is_tty=self._is_tty)
        self._decoder = codecs.getincrementaldecoder("utf-8")("backslashreplace")
        self.is_error_tty = sys.stderr.isatty()
        """Whether standard error is a terminal, where a line can be redrawn."""
        self._progress_at = 0.0
        self._progress_width = 0
        self._write_lock = asyncio.Lock()

    def can_ask(self) -> bool:
        """Return whether a person at a terminal can answer a prompt."""
        return sys.stdin.isatty() and self.is_error_tty and not self.is_json

    def confirm(self, prompt: str) -> bool:
        """Ask a question of yes or no; without a terminal, the answer is no."""
        if not self.can_ask():
            return False
        with _prompting():
            return click.confirm(prompt, err=True)

    def ask(self, prompt: str, default: str = "") -> str:
        """Ask for a line; without a terminal or an answer, return ``default``."""
        if not self.can_ask():
            return default
        with _prompting():
            typed = click.prompt(prompt, default, show_default=bool(default), err=True)
        return str(typed).strip()

    def is_progress_due(self) -> bool:
        """Return whether to show progress: the first time, then at a readable rate."""
        now = time.monotonic()
        if now < self._progress_at:
            return False
        self._progress_at = now + (PROGRESS_S_TERMINAL if self.is_error_tty else PROGRESS_S_PLAIN)
        return True

    def value(self, value: JsonValue | Struct, text: str) -> None:
        """Print a result: ``value`` with ``--json``, otherwise ``text``."""
        if self.is_json:
            self.line_of_json(value)
        else:
            self.text(text)

    def line_of_json(self, value: JsonValue | Struct) -> None:
        """Write one value as one line of JSON."""
        self._write(json_line(value))

    def text(self, text: str) -> None:
        """Write a text and a line break to standard output."""
        self._write(text_line(text))

    def document(self, piece: str | bytes) -> None:
        """Write a piece of a file's content unchanged, except for escapes on a terminal."""
        data = piece.encode("utf-8", "replace") if isinstance(piece, str) else piece
        self._write(_encoded(escape_controls(self._decoder.decode(data))) if self._is_tty else data)

    def raw(self, data: bytes) -> None:
        """Write bytes unchanged, even to a terminal. Never use this for untrusted data."""
        self._write(data)

    def info(self, text: str) -> None:
        """Print a message on standard error, unless ``--json`` or ``--quiet`` is given."""
        if self.is_quiet:
            self._suppressed.append(text)
        else:
            self.warning(text)

    def end_quiet(self) -> None:
        """Print the messages that ``--quiet`` suppressed. Called when the command fails."""
        while self._suppressed:
            self.warning(self._suppressed.popleft())

    def warning(self, text: str) -> None:
        """Print a message on standard error, even with ``--quiet``, but not with ``--json``."""
        if not self.is_json:
            self.end_progress()
            _print_message(text)

    def alert(self, text: str) -> None:
        """Print a warning that scripts must see too: with ``--json``, as ``{"warning": text}``."""
        if self.is_json:
            _write_error(json_line({"warning": text}).decode().removesuffix("\n"))
        self.warning(text)

    def progress(self, text: str) -> None:
        """Redraw the progress line on a terminal, or print a new line elsewhere."""
        if self.is_json or self.is_quiet:
            return
        if not self.is_error_tty:
            _print_message(text)
            return
        line = safe_line(text)
        padding = max(0, self._progress_width - text_width(line))
        sys.stderr.write("\r" + line + " " * padding)
        sys.stderr.flush()
        self._progress_width = text_width(line)

    def end_progress(self) -> None:
        """Finish the progress line, so that output continues below it."""
        if self._progress_width:
            sys.stderr.write("\n")
            self._progress_width = 0

    def table(self, header: Sequence[str], rows: Sequence[Sequence[str]]) -> None:
        """Write rows in aligned columns below a header."""
        cells = [[safe_line(cell) for cell in row] for row in rows]
        widths = [
            max(text_width(row[column]) for row in [list(header), *cells])
            for column in range(len(header))
        ]
        self.text(self.style(_columns(header, widths), "bold"))
        for row in cells:
            self.text(_columns(row, widths))

    def style(self, text: str, style: str) -> str:
        """Return a text in bold, dim, red, green or yellow, if colour is enabled."""
        return f"\x1b[{_STYLES[style]}m{text}\x1b[0m" if self._has_colour else text

    async def write_async(self, line: bytes) -> None:
        """Write a line without blocking the event loop if the reader is slow."""
        async with self._write_lock:
            try:
                await streams.write_async(sys.stdout, line)
            except OSError as error:
                _close_stdout()
                raise OutputClosed(error) from error

    def flush(self) -> None:
        """Flush standard output."""
        try:
            sys.stdout.flush()
        except OSError as error:
            _close_stdout()
            raise OutputClosed(error) from error

    def _write(self, data: bytes) -> None:
        try:
            sys.stdout.buffer.write(data)
            if self._is_tty:
                sys.stdout.flush()
        except OSError as error:
            _close_stdout()
            raise OutputClosed(error) from error


@contextmanager
def _prompting() -> Iterator[None]:
    _flush_results()
    # The event loop's handler would leave the prompt waiting after Ctrl-C.
    handler = signal.signal(signal.SIGINT, signal.default_int_handler)
    try:
        yield
    finally:
        signal.signal(signal.SIGINT, handler)


def json_line(value: JsonValue | Struct) -> bytes:
    """Encode a value as one line of JSON, as JavaScript would, with all controls escaped."""
    if isinstance(value, Struct):
        from lichen.node.values import to_json  # noqa: PLC0415 (not needed for --help)

        value = to_json(value)
    return (escape_controls(encode_compact(value)) + "\n").encode("utf-8", "replace")


def text_line(text: str) -> bytes:
    """Encode a text and a line break for standard output."""
    if sys.stdout.isatty():
        parts = _STYLE.split(text)
        parts[::2] = map(escape_controls, parts[::2])
        text = "".join(parts)
    return _encoded(text + "\n")


def _encoded(text: str) -> bytes:
    return text.encode(sys.stdout.encoding or "utf-8", "replace")


def print_error(error: ApiError, *, is_json: bool, code: int | None = None) -> None:
    """Print an error on standard error: as text, or as an object with ``--json``."""
    message, hint = error.translate(WORDS)
    if not is_json:
        _print_message(_("Error: {message}").format(message=message))
        if hint:
            _print_message(hint)
        if isinstance(error, Unpublished):
            _print_retry(error)
        return
    report: dict[str, JsonValue] = {
        "message_type": "exit_error",
        "code": error.exit_code if code is None else code,
        "error": error.slug,
        "message": message,
        "hint": hint,
    }
    cause = error.__cause__ if isinstance(error, Unpublished) else error
    if isinstance(cause, AmbiguousId):
        report["candidates"] = list(cause.candidates)
    if isinstance(error, Unpublished):
        report["again"] = error.again
    _write_error(escape_controls(encode_compact(report)))


class AmbiguousId(ApiError):  # noqa: N818 (the name states the problem)
    """The error for a text that matches several ids.

    ``candidates`` are some of the ids, and ``descriptions`` the lines that list them.
    """

    def __init__(self, text: str, candidates: Sequence[str], descriptions: Sequence[str]) -> None:
        super().__init__(
            Exit.USAGE.slug,
            _("{text} is ambiguous:").format(text=text)
            + "".join(f"\n  {line}" for line in descriptions),
            _("Type more of the id."),
        )
        self.candidates = tuple(candidates)


class Unpublished(ApiError):  # noqa: N818 (the name states the problem)
    """An error that prevented publishing. ``again`` is the command to retry.

    ``is_certain`` is False if the connection to the peer was lost, so that the outcome is unknown.
    """

    def __init__(self, error: ApiError, again: str, *, is_certain: bool) -> None:
        super().__init__(error.slug, error.message, error.hint)
        self.again = again
        self.is_certain = is_certain


def _print_retry(error: Unpublished) -> None:
    # A refusal may be final, and says itself what would lift it.
    if error.slug == Exit.REFUSED.slug:
        message = _("Nothing was published. So that nothing is lost, here is your command:")
    elif error.is_certain:
        message = _("Nothing was published. Once the problem is fixed, run this to publish it:")
    else:
        message = _(
            "Check with lichen log whether it was published; if not, run this to publish it:"
        )
    _print_message(f"\n{message}\n")
    _write_error(_with_launcher(error.again, count=1))  # the rest is the user's text


def wants_colour(choice: str, *, is_tty: bool) -> bool:
    """Decide on colour: the flag, then NO_COLOR, CLICOLOR_FORCE, CLICOLOR, then the terminal."""
    if choice != "auto":
        return choice == "always"
    if os.environ.get("NO_COLOR"):
        return False
    if os.environ.get("CLICOLOR_FORCE", "0") not in {"", "0"}:
        return True
    return is_tty and os.environ.get("CLICOLOR") != "0" and os.environ.get("TERM") != "dumb"


def _columns(cells: Sequence[str], widths: Sequence[int]) -> str:
    padded = [
        cell + " " * (width - text_width(cell)) for cell, width in zip(cells, widths, strict=True)
    ]
    return "  ".join(padded).rstrip()


def _print_message(text: str) -> None:
    _write_error(safe_block(_with_launcher(text)))


def _with_launcher(text: str, count: int = 0) -> str:
    """Let the commands that a message suggests begin with the ``LAUNCHER``, if there is one."""
    launcher = LAUNCHER.get()
    return _SUGGESTED.sub(lambda _match: launcher, text, count) if launcher else text


def _write_error(text: str) -> None:
    _flush_results()
    encoding = sys.stderr.encoding or "utf-8"
    sys.stderr.write(text.encode(encoding, "replace").decode(encoding) + "\n")
    sys.stderr.flush()


def _flush_results() -> None:
    """Flush the results before a message or a prompt. The command's last flush reports errors."""
    with suppress(OSError):
        sys.stdout.flush()


def _close_stdout() -> None:
    # Python flushes standard output again at exit, and would report the broken pipe.
    with Path(os.devnull).open("wb") as nowhere:
        os.dup2(nowhere.fileno(), sys.stdout.fileno())
