"""The rule that a person is warned before their first message after a return.

A *return* is a restore, an import or a copy of an identity. The peer may then lack the newest own
messages, and signing another one would *fork* the feed: give it two messages with one sequence.
Only the person knows what they published last. So background work waits until they have published
or confirmed (``runtime/automatic.py``), and they get a warning before that first message.

A form (``web/questions.py``) or a command on a terminal (``api/attended.py``) runs within
``unwarned``. Signing calls ``require_warning``, which refuses it, so no page or method can omit the
check. It is repeated once the person has accepted the warning, or at once if there is nothing to
warn of. Scripts are not refused, since they do not run within ``unwarned``.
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
"""Returns whether a store's next own message is the first after a return.

It takes the store because a host runs the peers of several people in one process.
"""
ATTENDED = "attended."
"""A command puts this before the name of a method if it can show the warning to a person."""
UNWARNED = N_("Nothing was published. First check your newest message on the page Publishing.")
"""The message of the refusal, by which a command recognises it."""


class UnwarnedError(ApiError):
    """The first message would be signed for somebody who has not accepted the warning.

    The error's hint is the text of the warning, if the caller gives one.
    """

    def __init__(self, warning: str = "") -> None:
        super().__init__("refused", UNWARNED, warning)


class Attempt:
    """A form or call that must not sign a first message, unless ``is_first`` is None."""

    def __init__(self, is_first: IsFirst | None) -> None:
        self.is_first = is_first
        self.is_refused = False
        """Signing was refused. This tells even if the page or method has caught the error."""


_ATTEMPT: ContextVar[Attempt | None] = ContextVar("attempt", default=None)


@contextmanager
def unwarned(is_first: IsFirst | None) -> Iterator[Attempt]:
    """Keep a block, and the tasks that it starts, from signing a first message.

    With None, they may sign, even inside another ``unwarned``.
    """
    attempt = Attempt(is_first)
    token = _ATTEMPT.set(attempt)
    try:
        yield attempt
    finally:
        attempt.is_first = None  # tasks that outlive the block still have this object
        _ATTEMPT.reset(token)


def require_warning(store: "Store") -> None:
    """Raise ``UnwarnedError`` if the running task must not sign, or arrange to sign later."""
    attempt = _ATTEMPT.get()
    if attempt and attempt.is_first and attempt.is_first(store):
        attempt.is_refused = True
        raise UnwarnedError
