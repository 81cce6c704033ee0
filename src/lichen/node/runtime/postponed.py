"""Logs why a loop leaves a step to its next round, once for each change of reason.

A background loop may fail at a step for an expected reason, such as a pause in publishing, and
simply try again later. Logging every attempt would flood the log, and logging none would hide a
step that is stuck. Each peer has one ``Postponed``, in its ``Context``.
"""

import errno
from collections.abc import Iterator
from contextlib import contextmanager

from lichen.node.errors import ApiError, store_errors
from lichen.node.logs import log
from lichen.words import Phrase


class Postponed:
    """The steps of one peer whose last attempt has failed."""

    def __init__(self) -> None:
        self._reasons: dict[str, str] = {}

    @contextmanager
    def attempt(self, step: str, *more: type[Exception]) -> Iterator[None]:
        """Run a step, and suppress ApiError, ``StoreError`` and the errors in ``more``.

        ``step`` is logged, so it must not be private. After a success, the same reason is logged
        again.
        """
        expected: tuple[type[Exception], ...] = (ApiError, *more)
        try:
            with store_errors():
                yield
        except expected as error:
            reason = _reason_of(error)
            if reason != self._reasons.get(step):
                log.warning("step-postponed", step=step, reason=reason)
            self._reasons[step] = reason
        else:
            self._reasons.pop(step, None)


def _reason_of(error: Exception) -> str:
    """Describe an error without its values, which can be the names of people and circles."""
    if isinstance(error, ApiError):
        message = error.message
        # A phrase's template is its text before the values are filled in. The slug is the error's
        # kind.
        return f"{error.slug}: {message.template}" if isinstance(message, Phrase) else error.slug
    number = error.errno if isinstance(error, OSError) else None
    return errno.errorcode.get(number or 0, type(error).__name__)
