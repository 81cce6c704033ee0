"""The rule that a person is warned before their first message after a return.

While background work waits for the owner (``runtime/automatic.py``), a form or a command on a
terminal runs within ``unwarned``, and is refused where it would sign. It is repeated once the
person has accepted the warning, or at once if there is nothing to warn of. Scripts are not refused.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import TYPE_CHECKING

from lichen.node.errors import ApiError
from lichen.words import N_

if TYPE_CHECKING:
    from lichen.store.store import Store

IsFirst = Callable[["Store"], bool]
"""Returns whether a store's next own message is the first after a return."""
ATTENDED = "attended."
"""Precedes the name of a method if the caller can show the warning to a person."""
UNWARNED = N_("Nothing was published. First check your newest message on the page Publishing.")


class UnwarnedError(ApiError):
    """The first message would be signed for somebody who has not accepted the warning."""

    def __init__(self, warning: str = "") -> None:
        super().__init__("refused", UNWARNED, warning)


class Attempt:
    """A form or call that must not sign a first message, unless ``is_first`` is None."""

    def __init__(self, is_first: IsFirst | None) -> None:
        self.is_first = is_first
        self.is_refused = False


_ATTEMPT: ContextVar[Attempt | None] = ContextVar("attempt", default=None)


@contextmanager
def unwarned(is_first: IsFirst | None) -> Iterator[Attempt]:
    """Restrict a block, and its tasks until it ends; None lets them sign."""
    attempt = Attempt(is_first)
    token = _ATTEMPT.set(attempt)
    try:
        yield attempt
    finally:
        attempt.is_first = None
        _ATTEMPT.reset(token)


def require_warning(store: "Store") -> None:
    """Raise ``UnwarnedError`` if the running task must not sign, or arrange to sign later."""
    attempt = _ATTEMPT.get()
    if attempt and attempt.is_first and attempt.is_first(store):
        attempt.is_refused = True
        raise UnwarnedError
