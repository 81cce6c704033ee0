"""How the check of readers reaches the sealing of messages; ``interface/readers.py`` has its rule.

Somebody can *move* to a new identity. Once the owner of this peer has accepted that move, the
earlier one is an *old key*, which a thief may have. So *sealing* (encrypting) something new for it
is refused, and carrying on something that it can read gives a warning.

Methods and forms of a built-in app run within ``checking``, which puts a ``Check`` into a context
variable. Sealing calls ``check_readers``, and inviting ``check_newcomers``, so no app can omit the
check. Where no check applies, both do nothing: raw ``publish``, ssb-server's methods and installed
apps seal what they are given.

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
"""What a content for a list of people does, which decides whether it may go to an old key.

A ``beginning`` starts something with them, and is refused. A ``note`` is free text in a step that
also works without it, and is refused with the hint to leave it out. A ``continuation`` carries on
something that exists, and only warns.
"""


def has_moved(old: str) -> Phrase:
    """Return the message of the error that refuses to write to an old key."""
    return N_("{id} has moved to a new identity.", id=old)


def old_key_warning(name: str) -> Phrase:
    """Return the warning that somebody's old key is among the readers."""
    return N_(
        "{name} has moved to a new identity. Whoever has the old key can read this.", name=name
    )


class Check(Protocol):
    """The check for one call or form. ``ReaderCheck`` implements it."""

    is_running: bool
    """True only inside ``checking``, so a task that outlives the block is not checked."""

    def applies_to(self, author: FeedId) -> bool:
        """Return whether the check covers what the running task signs as an author.

        A host runs the peers of several authors in one process.
        """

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
    """Raise ApiError if contents must not be sealed for their ``recps``, their recipients.

    An old key that may read them is noted in the check, which warns the caller afterwards.
    """
    if (check := _CHECK.get()) and check.applies_to(author):
        await check.readers(contents)


async def check_newcomers(author: FeedId, people: Collection[FeedId]) -> None:
    """Raise ApiError if nothing may begin with one of these people.

    An action that publishes in several steps calls it first, so that it does not stop halfway.
    """
    if (check := _CHECK.get()) and check.applies_to(author):
        await check.newcomers(people)
