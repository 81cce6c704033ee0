"""Whether a peer works and may publish, and how to stop it.

Every command beside a running peer imports this module, so it imports no other results.
"""

from typing import TYPE_CHECKING, Self

from msgspec import UNSET, UnsetType

from lichen.api.requests import OwnRequest, Record
from lichen.node.interface.requests import Json
from lichen.node.values import phrase_json

if TYPE_CHECKING:
    from lichen.node.runtime.publishing import Publishing
    from lichen.store.errors import PublishPaused


class Phrases(Record, frozen=True):
    """The texts ``words`` and ``remedy`` in translatable form; null for a plain text."""

    words: Json
    remedy: Json

    @classmethod
    def of(cls, words: str, remedy: str) -> Self:
        """Return the translatable form of two texts."""
        return cls(phrase_json(words), phrase_json(remedy))


class Pause(Record, frozen=True):
    """Why publishing is paused until the owner confirms."""

    reason: str
    """``copy`` or ``fork``."""
    words: str
    remedy: str
    phrases: Phrases

    @classmethod
    def of(cls, pause: "PublishPaused | None") -> Self | None:
        """Return the pause of a store, or None if there is none."""
        if pause is None:
            return None
        phrases = Phrases.of(pause.message, pause.hint)
        return cls(pause.reason, str(pause.message), str(pause.hint), phrases)


class PublishingState(Record, frozen=True):
    """What publishing waits for, and what the owner can do about it."""

    state: str
    """``allowed``, ``paused``, ``guarded``, or ``unconfirmed`` while only the owner can publish."""
    words: str
    remedy: str
    phrases: Phrases

    @classmethod
    def of(cls, found: "Publishing") -> Self:
        """Return the result for what ``publishing_of`` has found."""
        phrases = Phrases.of(found.words, found.remedy)
        return cls(found.state, str(found.words), str(found.remedy), phrases)


class Health(Record, frozen=True):
    """The state of a peer in one word."""

    status: str
    """``ok``, ``failing``, ``paused`` or ``indexing``."""
    paused: Pause | UnsetType = UNSET
    """Only with the status ``paused``."""
    version: str | UnsetType = UNSET
    is_replaced: bool | UnsetType = UNSET
    """Lichen was updated since the peer started."""


class GetHealth(OwnRequest[Health]):
    """Return whether the store and publishing work."""

    METHOD = "lichen.health"
    READS = "always"

    ready: bool = False
    """Report ``indexing`` while the views lag behind."""
    version: bool = False
    """Add ``version`` and ``isReplaced`` to the result."""


class Stopping(Record, frozen=True):
    """The process that is about to end."""

    pid: int


class Stop(OwnRequest[Stopping]):
    """Stop the peer, with exit code 0.

    Refused if the peer is part of another program than ``lichen start``.
    """

    METHOD = "lichen.stop"
