"""Logs why a loop leaves a step to its next round, once for each change of reason."""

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
        """Suppress ApiError, ``StoreError`` and ``more``. The step's name must not be private."""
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
        words = error.message
        return f"{error.slug}: {words.template}" if isinstance(words, Phrase) else error.slug
    number = error.errno if isinstance(error, OSError) else None
    return errno.errorcode.get(number or 0, type(error).__name__)
