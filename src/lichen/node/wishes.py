"""The rule that a call signs nothing against a wish that its method ignores.

Methods of the local API ignore arguments that they do not know. A caller who guesses ``private``
or ``dryRun`` would then publish by mistake, which cannot be taken back. Such an ignored
argument is a *wish*. It asks

- for *privacy*: the call must publish nothing unencrypted;
- for certain *readers*: what it encrypts must have these ``recps`` (recipients);
- for *another call*, such as a dry run: it must sign nothing at all.

For whom a method encrypts often depends on its subject, so a wish may be met although it is
ignored. The call therefore runs within ``heeding``, and is refused only where it would sign or
store something against the wish: publishing calls ``heed_readers`` and ``heed_signing``, and
whatever is about to become public ``heed_privacy``. ``api/wishes.py`` finds the wishes, and words
the refusals.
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
    """The ignored wishes of one call, each as the error that refuses a step against it."""

    def __init__(self, *, allows_marks: bool) -> None:
        self.privacy: ApiError | None = None
        """None if the call has no such wish; likewise ``other_call``."""
        self.other_call: ApiError | None = None
        self.readers: list[Readers] = []
        self.has_met_readers = False
        """An encrypted content has passed ``admit``."""
        self.allows_marks = allows_marks
        """Public messages may accompany an encrypted one: they have none of the caller's text.

        An example is the update of a public offer beside a private step of its deal.
        """
        self.raised: ApiError | None = None
        """The refusal that was raised, if any."""

    def refuse(self, error: ApiError) -> NoReturn:
        """Raise an error, and keep it in case the method suppresses it."""
        self.raised = error
        raise error

    def end(self) -> None:
        """Drop all wishes, so that the call's tasks can publish once the call has ended."""
        self.privacy = None
        self.other_call = None
        self.readers = []

    def admit(self, contents: Sequence[object]) -> None:
        """Raise ApiError if an encrypted content has other readers than those wished for.

        Public contents are not checked here. With ``allows_marks``, an encrypted content that
        passes ends the wish for privacy.
        """
        for content in contents:
            if isinstance(content, dict) and is_private(content):
                for wish in self.readers:
                    if not wish.is_met(content["recps"]):
                        self.refuse(wish.refusal)
                self.has_met_readers = True
                if self.allows_marks:
                    self.privacy = None

    def judge(self, contents: Sequence[JsonValue]) -> None:
        """Raise the ApiError that signing these contents would.

        It is for the result of a dry run.
        """
        self.admit(contents)
        if self.privacy and not all(map(is_private, contents)):
            self.refuse(self.privacy)
        if self.other_call and contents:
            self.refuse(self.other_call)


_WISHES: ContextVar[Wishes | None] = ContextVar("wishes", default=None)


@contextmanager
def heeding(wishes: Wishes | None) -> Iterator[None]:
    """Apply wishes to a block and the tasks that it starts; None lifts any that apply."""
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

    A wish for readers forbids signing until a content has met it: the messages that make or extend
    a group are sealed with explicit keys, and have no ``recps`` that could be checked.
    """
    wishes = _WISHES.get()
    if wishes and wishes.other_call:
        wishes.refuse(wishes.other_call)
    if wishes and wishes.readers and not wishes.has_met_readers:
        wishes.refuse(wishes.readers[0].refusal)


def heed_readers(contents: Sequence[object]) -> None:
    """Apply ``Wishes.admit`` to what the running task is about to sign. Raises ApiError."""
    if wishes := _WISHES.get():
        wishes.admit(contents)
