"""The process log. structlog is imported for the first entry, and most runs have none."""

import json
import sys
from collections.abc import Callable
from functools import cache, partial
from typing import TextIO

from lichen.feed.boxes.hidden import traceback_of


class _Log:
    def __init__(self) -> None:
        self.reset()

    def reset(self) -> None:
        """Pass every entry to structlog, as the embedding program has configured it."""
        self._is_verbose = True
        self._is_embedded = False
        self._prepare: Callable[[], None] = lambda: None

    def to_logging(self) -> None:
        """Use the standard logger ``lichen``, unless the embedding program configures structlog."""
        self._is_embedded = True

    def to_stderr(self, level: str, *, is_json: bool = False) -> None:
        """Write entries to standard error, because standard output is for data."""
        self._is_verbose = level != "warning"
        self._prepare = cache(partial(_configure, level, sys.stderr, is_json=is_json))
        if "structlog" in sys.modules:  # an installed app may use it directly
            self._prepare()

    def record(self, event: str, /, **values: object) -> None:
        """Write an entry of the level ``info`` that an operator gets without ``--verbose``."""
        self._write("record", event, **values)

    def __getattr__(self, level: str) -> Callable[..., None]:
        return partial(self._write, level)

    def _write(self, level: str, event: str, /, **values: object) -> None:
        if level in {"debug", "info"} and not self._is_verbose:
            return
        if level == "exception":
            level, values = "error", {"exc_info": True, **values}
        if error := values.pop("exc_info", None):
            values["exception"] = _traceback(error)
        try:
            import structlog  # noqa: PLC0415 (a tenth of the time that a peer takes to start)
        except OSError:  # no file descriptor is left
            sys.stderr.write(f"level={level} event={event}\n")
        else:
            self._prepare()
            logger = structlog.get_logger()
            if self._is_embedded and not structlog.is_configured():  # it would use standard output
                import logging  # noqa: PLC0415

                logger = structlog.wrap_logger(
                    logging.getLogger("lichen"), [structlog.processors.LogfmtRenderer()]
                )
            elif level == "record":
                unfiltered = structlog.make_filtering_bound_logger("info")
                logger = structlog.wrap_logger(None, wrapper_class=unfiltered)
            getattr(logger, "info" if level == "record" else level)(event, **values)


def _traceback(exc_info: object) -> str:
    """Return a traceback without exception messages, which may quote private text."""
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
