"""Whether a peer works and may publish, how to allow publishing, and how to stop the peer.

Every command beside a running peer imports this module, so it imports no other results.
"""

from collections.abc import Sequence
from typing import TYPE_CHECKING, Self

from msgspec import UNSET, Struct, UnsetType

from lichen.api.requests import Number, OwnRequest, Record
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError
from lichen.node.interface.requests import Json, members_in
from lichen.node.values import phrase_json
from lichen.words import parse_phrase

if TYPE_CHECKING:
    from lichen.node.signing.status import Publishing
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
    def of(cls, publishing: "Publishing") -> Self:
        """Return the result for what ``publishing_of`` has found."""
        phrases = Phrases.of(publishing.words, publishing.remedy)
        return cls(publishing.state, str(publishing.words), str(publishing.remedy), phrases)


class Problem(Record, frozen=True):
    """Something that the owner of a peer or a host has to attend to."""

    check: str
    """``certificate`` for the main address, ``address`` for another, ``untried`` for a new
    one, ``wifi``, ``disk``, ``backups``, ``clock``, ``poster``, ``seats``, ``standby``,
    ``publishing``, ``members``, ``indexing`` or ``tasks``. In ``problems``, the name of a check
    of ``doctor``."""
    is_failure: bool
    """Members are affected already."""
    words: str
    remedy: str
    phrases: Phrases

    @classmethod
    def of(cls, check: str, error: ApiError, *, is_failure: bool = True) -> Self:
        """Return the problem that an error describes."""
        phrases = Phrases.of(error.message, error.hint)
        return cls(check, is_failure, str(error.message), str(error.hint), phrases)

    @property
    def error(self) -> ApiError:
        """Return the problem and its remedy, ready to be translated."""
        message = parse_phrase(self.phrases.words)
        remedy = parse_phrase(self.phrases.remedy)
        return ApiError("failed", message or self.words, remedy or self.remedy)


class Health(Record, frozen=True):
    """The state of a peer in one word."""

    status: str
    """``ok``, ``failing``, ``paused`` or ``indexing``."""
    paused: Pause | UnsetType = UNSET
    """Only with the status ``paused``."""
    version: str | UnsetType = UNSET
    is_replaced: bool | UnsetType = UNSET
    """Lichen was updated since the peer started."""
    hosting: tuple[Problem, ...] | UnsetType = UNSET
    """Only on a host. A failure among them makes the status ``failing``."""
    backlog: str | UnsetType = UNSET
    """``circles`` while the peer catches up on circles, or else ``views`` while its views lag."""
    disk: Problem | UnsetType = UNSET
    """Only if the peer's data is damaged or cannot be written. The status is then ``failing``."""
    tasks: tuple[Problem, ...] | UnsetType = UNSET
    """Only if background work keeps failing, also a hosted member's. That counts as ``failing``."""
    problems: tuple[Problem, ...] | UnsetType = UNSET
    """Only if there are other problems. A failure among them makes the status ``failing``."""


class GetHealth(OwnRequest[Health]):
    """Return whether the store, publishing and the background tasks work."""

    METHOD = "lichen.health"
    READS = "always"

    ready: bool = False
    """Report ``indexing`` while the views lag behind."""
    version: bool = False
    """Add ``version`` and ``isReplaced`` to the result."""

    @classmethod
    def parse(cls, args: Sequence[JsonValue]) -> Self:
        """Accept any arguments, since a monitor would take an error for a failing peer."""
        members = members_in(args, ())
        return cls(ready=bool(members.get("ready")), version=bool(members.get("version")))


class Folding(Struct, frozen=True):
    """The backlog of the view that lags most: ``messages`` of ``total``, at ``rate`` a second.

    ``is_search``: only the search index, which is built last, has a backlog.
    """

    messages: int
    total: int
    rate: Number
    left_s: Number | None
    is_search: bool = False


class GetFolding(OwnRequest[Folding | None]):
    """Return how far the views lag behind the log, or null."""

    METHOD = "lichen.folding"
    READS = "always"


class Obstacles(Record, frozen=True):
    """What still stops publishing, as in ``status``."""

    is_guarded: bool
    paused: Pause | None


class ConfirmOnlyCopy(OwnRequest[Obstacles]):
    """Confirm that no other copy of this data folder is in use, which ends a ``copy`` pause."""

    METHOD = "lichen.confirmOnlyCopy"


class ContinueBranch(OwnRequest[Obstacles]):
    """Continue the owner's forked feed on this branch, which ends a ``fork`` pause."""

    METHOD = "lichen.continueBranch"


class LiftGuard(OwnRequest[bool]):
    """Confirm that this key publishes only here, and return true.

    This ends the wait for two peers and a ``copy`` pause, but not a ``fork`` pause. It also lets
    the peer publish by itself again.
    """

    METHOD = "lichen.liftGuard"


class Stopping(Record, frozen=True):
    """The process that is about to end."""

    pid: int


class Stop(OwnRequest[Stopping]):
    """Stop the peer, with exit code 0.

    Refused if the peer is part of another program than ``lichen start``.
    """

    METHOD = "lichen.stop"
