"""The process log: the program's diagnostics, not the log of stored messages.

Code writes ``log.warning("event-name", key=value)``, or ``debug``, ``info``, ``error``,
``exception`` or ``record``. structlog formats the entries. It is slow to import, so that happens
only for the first entry, and most runs have none.

A command calls ``to_stderr``. Where Lichen is a library in another program, the *embedding* one, it
calls ``to_logging``. Private text must not reach the log, so tracebacks lose their messages.
"""

import json
import sys
from collections.abc import Callable
from functools import cache, partial
from typing import TYPE_CHECKING, TextIO

from lichen.feed.boxes.hidden import traceback_of

if TYPE_CHECKING:
    from logging import LogRecord


class _Log:
    def __init__(self) -> None:
        self.reset()

    def reset(self) -> None:
        """Pass every entry to structlog as it is configured. This is the initial state."""
        self._is_verbose = True
        self._is_embedded = False
        self._takes_asyncio_errors = False
        self._prepare: Callable[[], None] = lambda: None
        """Configures structlog before an entry is written. It does so only once."""

    def to_logging(self) -> None:
        """Use the standard logger ``lichen``, unless the embedding program configures structlog."""
        self._is_embedded = True

    def to_stderr(self, level: str, *, is_json: bool = False) -> None:
        """Write entries from a ``level`` up to standard error; standard output is for data."""
        import logging  # noqa: PLC0415 (not for --help)

        self._takes_asyncio_errors = True
        logging.getLogger("asyncio").addFilter(self._take_asyncio_error)
        self._is_verbose = level != "warning"
        self._prepare = cache(partial(_configure, level, sys.stderr, is_json=is_json))
        if "structlog" in sys.modules:  # an installed app may use it directly
            self._prepare()

    def _take_asyncio_error(self, report: "LogRecord") -> bool:
        """Write asyncio's report of an exception as an entry. Returns False if that was done.

        asyncio reports the errors that nobody awaits: those of callbacks, of forgotten tasks, and
        of shielded work whose caller was cancelled. Its text quotes messages and arguments.
        """
        error = report.exc_info[1] if report.exc_info else None
        if error is None or not self._takes_asyncio_errors:
            return True
        self._write("error", "unhandled", exc_info=error)
        return False

    def record(self, event: str, /, **values: object) -> None:
        """Write an entry of the level ``info`` that an operator gets without ``--verbose``."""
        self._write("record", event, **values)

    def __getattr__(self, level: str) -> Callable[..., None]:
        """Return the function that writes an entry of a level, as for ``log.warning``."""
        return partial(self._write, level)

    def _write(self, level: str, event: str, /, **values: object) -> None:
        # Dropped here, so that such entries do not cause the import of structlog.
        if level in {"debug", "info"} and not self._is_verbose:
            return
        if level == "exception":
            level, values = "error", {"exc_info": True, **values}
        # structlog would format the exception with its message.
        if error := values.pop("exc_info", None):
            values["exception"] = _traceback(error)
        try:
            import structlog  # noqa: PLC0415 (a tenth of the time that a peer takes to start)
        except OSError:  # no file descriptor is left
            sys.stderr.write(f"level={level} event={event}\n")
        else:
            self._prepare()
            logger = structlog.get_logger()
            # Without a configuration, structlog would write to the program's standard output.
            if self._is_embedded and not structlog.is_configured():
                import logging  # noqa: PLC0415

                logger = structlog.wrap_logger(
                    logging.getLogger("lichen"), [structlog.processors.LogfmtRenderer()]
                )
            elif level == "record":  # it has to pass a filter that is set to "warning"
                unfiltered = structlog.make_filtering_bound_logger("info")
                logger = structlog.wrap_logger(None, wrapper_class=unfiltered)
            getattr(logger, "info" if level == "record" else level)(event, **values)


def _traceback(exc_info: object) -> str:
    """Return a traceback without exception messages, which may quote private text.

    ``exc_info`` is an exception, or any other true value for the one that is being handled.
    """
    error = exc_info if isinstance(exc_info, BaseException) else sys.exception()
    return "" if error is None else "\n".join(traceback_of(error))


def _escape_controls(_logger: object, _level: str, line: object) -> str:
    """Make an entry safe for a terminal: its values can quote other peers."""
    return "".join(char if char.isprintable() else json.dumps(char)[1:-1] for char in str(line))


def _configure(level: str, file: TextIO, *, is_json: bool) -> None:
    import structlog  # noqa: PLC0415

    structlog.configure(
        processors=[
            structlog.processors.add_log_level,
            structlog.processors.TimeStamper(fmt="iso"),
            structlog.processors.JSONRenderer()
            if is_json
            else structlog.processors.LogfmtRenderer(key_order=["timestamp", "level", "event"]),
            _escape_controls,
        ],
        wrapper_class=structlog.make_filtering_bound_logger(level),
        logger_factory=structlog.PrintLoggerFactory(file),
        cache_logger_on_first_use=False,
    )


log = _Log()
