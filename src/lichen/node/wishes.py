"""The rule that a call signs nothing against a wish that its method ignores.

A *wish* is a member that asks for privacy or a dry run. Whether a method encrypts often depends on
its subject, so the call runs within ``heeding``, and is refused where it would sign or store
something against the wish. ``api/wishes.py`` finds the wishes, and words the refusals.
"""

from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import NoReturn

from lichen.feed.formats.publishable import is_private
from lichen.node.errors import ApiError


class Wishes:
    """The refusal for each ignored wish of one call. ``raised`` is the one that it has met."""

    def __init__(
        self, privacy: ApiError | None, dry_run: ApiError | None, *, allows_marks: bool
    ) -> None:
        self.privacy = privacy
        self.dry_run = dry_run
        self.allows_marks = allows_marks
        """Public messages may accompany an encrypted one: they have none of the caller's text."""
        self.raised: ApiError | None = None

    def refuse(self, error: ApiError) -> NoReturn:
        """Raise an error, and keep it in case the method suppresses it."""
        self.raised = error
        raise error

    def end(self) -> None:
        """Release the tasks that the call has started and that outlive it."""
        self.privacy = None
        self.dry_run = None


_WISHES: ContextVar[Wishes | None] = ContextVar("wishes", default=None)


@contextmanager
def heeding(wishes: Wishes | None) -> Iterator[None]:
    """Restrict a block and the tasks that it starts; None lets them publish."""
    token = _WISHES.set(wishes)
    try:
        yield
    finally:
        _WISHES.reset(token)


def wants_privacy() -> bool:
    """Return whether the running task must publish nothing unencrypted."""
    wishes = _WISHES.get()
    return wishes is not None and wishes.privacy is not None


def heed_privacy() -> None:
    """Raise ApiError if the running task must publish nothing unencrypted."""
    if (wishes := _WISHES.get()) and wishes.privacy:
        wishes.refuse(wishes.privacy)


def heed_dry_run() -> None:
    """Raise ApiError if the running task must sign nothing."""
    if (wishes := _WISHES.get()) and wishes.dry_run:
        wishes.refuse(wishes.dry_run)


def admit_marks(contents: Iterable[object]) -> None:
    """Count privacy as granted if the call ``allows_marks`` and one content is encrypted."""
    wishes = _WISHES.get()
    encrypted = (isinstance(each, dict) and is_private(each) for each in contents)
    if wishes and wishes.allows_marks and any(encrypted):
        wishes.privacy = None
