"""The rule that a call signs nothing against a wish that its method ignores.

A *wish* asks for privacy, for certain readers, or for another call, such as a dry run. For whom a
method encrypts often depends on its subject, so the call runs within ``heeding``, and is refused
where it would sign or store something against the wish.
``api/wishes.py`` finds the wishes, and words the refusals.
"""

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from typing import NamedTuple, NoReturn

from lichen.feed.canonical import JsonValue
from lichen.feed.formats.publishable import is_private
from lichen.node.errors import ApiError


class Readers(NamedTuple):
    """A wish for certain readers: whether some ``recps`` meet it, and the refusal if not."""

    is_met: Callable[[JsonValue], bool]
    refusal: ApiError


class Wishes:
    """The refusal for each ignored wish of one call. ``raised`` is the one that it has met."""

    def __init__(self, *, allows_marks: bool) -> None:
        self.privacy: ApiError | None = None
        self.other_call: ApiError | None = None
        self.readers: list[Readers] = []
        self.has_met_readers = False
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
        self.other_call = None
        self.readers = []

    def admit(self, contents: Sequence[object]) -> None:
        """Raise ApiError if an encrypted content has other readers than those wished for."""
        for each in contents:
            if isinstance(each, dict) and is_private(each):
                for wish in self.readers:
                    if not wish.is_met(each["recps"]):
                        self.refuse(wish.refusal)
                self.has_met_readers = True
                if self.allows_marks:
                    self.privacy = None

    def judge(self, contents: Sequence[JsonValue]) -> None:
        """Raise the ApiError that signing these contents would."""
        self.admit(contents)
        if self.privacy and not all(map(is_private, contents)):
            self.refuse(self.privacy)
        if self.other_call and contents:
            self.refuse(self.other_call)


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


def heed_signing() -> None:
    """Raise ApiError if the running task must sign nothing.

    A wish for readers forbids it until a content has met it: the letters that make or extend a
    group have no ``recps`` that could be checked.
    """
    wishes = _WISHES.get()
    if wishes and wishes.other_call:
        wishes.refuse(wishes.other_call)
    if wishes and wishes.readers and not wishes.has_met_readers:
        wishes.refuse(wishes.readers[0].refusal)


def admit_contents(contents: Sequence[object]) -> None:
    """Apply ``Wishes.admit`` to what the running task is about to sign. Raises ApiError."""
    if wishes := _WISHES.get():
        wishes.admit(contents)
