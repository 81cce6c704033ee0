"""How the check of readers reaches the sealing of messages; ``interface/readers.py`` has its rule.

An *old key* is one whose move the owner has accepted. Every method and form of a built-in app runs
within ``checking``. Sealing calls ``check_readers``, and inviting ``check_newcomers``, so no app
can omit the check. Outside ``checking`` both do nothing: raw ``publish``, ssb-server's methods and
installed apps seal what they are given.

Commands import this module, so it imports no store.
"""

from collections.abc import Collection, Iterator, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Literal, Protocol

from lichen.feed.message import FeedId
from lichen.words import N_, Phrase

ANYWAY = "anyway"
"""The member of a call that overrides a refusal."""
OLD_READERS = "oldReaders"
"""The member of a result that maps the old keys that can read to the new ones."""

Purpose = Literal["beginning", "note", "continuation"]
"""What a content for a list of people is. A note is free text in a step that works without it."""


def has_moved(old: str) -> Phrase:
    """Return the message of a refusal."""
    return N_("{id} has moved to a new identity.", id=old)


def old_key_reads(name: str) -> Phrase:
    """Return the warning that somebody's old key is among the readers."""
    return N_(
        "{name} has moved to a new identity. Whoever has the old key can read this.", name=name
    )


class Check(Protocol):
    """The check for one call or form."""

    is_running: bool

    def applies_to(self, author: FeedId) -> bool:
        """Return whether it covers what the running task signs for an author."""

    async def readers(self, contents: Sequence[object]) -> None:
        """Check the readers of contents. Raises ApiError."""

    async def newcomers(self, people: Collection[FeedId]) -> None:
        """Check people with whom something begins. Raises ApiError."""


_CHECK: ContextVar[Check | None] = ContextVar("reader_check", default=None)


@contextmanager
def checking(check: Check) -> Iterator[None]:
    """Apply a check to a block, and to its tasks until it ends."""
    token = _CHECK.set(check)
    check.is_running = True
    try:
        yield
    finally:
        check.is_running = False
        _CHECK.reset(token)


async def check_readers(author: FeedId, contents: Sequence[object]) -> None:
    """Raise ApiError if contents must not be sealed for their ``recps``, or note a warning."""
    if (check := _CHECK.get()) and check.applies_to(author):
        await check.readers(contents)


async def check_newcomers(author: FeedId, people: Collection[FeedId]) -> None:
    """Raise ApiError if nothing may begin with one of these people.

    An action that publishes in several steps calls it first, so that it does not stop halfway.
    """
    if (check := _CHECK.get()) and check.applies_to(author):
        await check.newcomers(people)
