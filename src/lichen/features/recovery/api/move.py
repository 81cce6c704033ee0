"""The requests and results for moving to a new identity."""

from collections.abc import Sequence

from lichen.api.requests import Number, Record
from lichen.features.recovery.api import PrivateRequest
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_feed_id, is_msg_id
from lichen.node.errors import ApiError
from lichen.node.interface.paths import segment_of
from lichen.node.interface.requests import Json
from lichen.words import N_, Phrase, parse_phrase


class MoveEntry(Record, Hidden, frozen=True):
    """A decision of the old identity, which becomes one message of the new one."""

    id: str
    """Unique in its feed."""
    kind: str
    subject: str
    """An id, a channel, a field of the profile or the name of a fact."""
    text: str
    """The value or the reason. It is untrusted."""
    is_private: bool
    at_ms: Number
    content: dict[str, Json]
    """The content of the message, without the members that name its author."""

    def ids(self) -> list[str]:
        """Return the ids of people and messages in the subject. That of a move has two."""
        return [each for each in self.subject.split() if is_feed_id(each) or is_msg_id(each)]

    def content_for(self, author: FeedId) -> dict[str, JsonValue]:
        """Return what an author publishes to take this over."""
        if self.kind == "profile":
            return {"type": "about", "about": author, **self.content}
        return {**self.content, "recps": [author]} if self.is_private else self.content


class MoveTask(Record, Hidden, frozen=True):
    """Something that a new identity does not take over, such as the membership of a circle."""

    kind: str
    label: str
    """The kind in English words."""
    name: str
    path: str
    """Its page in the web app."""
    people: tuple[FeedId, ...] = ()


class MoveCircle(Record, Hidden, frozen=True):
    """A circle with other members, which the old identity keeps or has just handed over."""

    id: MsgId
    name: str
    deputy: FeedId | None
    """Who should continue it if it is not handed over. Without a deputy, any member can."""
    candidates: list[FeedId]
    """To whom the move can hand it over, the deputy first. Empty if the old feed cannot publish."""
    heir: FeedId | None
    """To whom it was handed over."""
    needs_new_group: bool
    """It is private, and the new identity does not decrypt the old one's last messages."""
    without_posters: list[FeedId] = []
    """If it has a poster: the members whose peers may not show its requests to a steward."""
    obstacles: dict[FeedId, str] = {}
    """The candidates to whom a hand-over is refused for now, each with ``lacks-key`` (not known to
    have the newest key) or ``must-update``."""


class MoveRepository(Record, Hidden, frozen=True):
    """A git repository that the old identity owns, or has just handed to the new one."""

    id: MsgId
    name: str
    is_offered: bool = False
    """The move can hand it over, if it has a claim."""
    is_in_circle: bool = False
    is_handed_over: bool = False


class MoveHosting(Record, frozen=True):
    """The site of an owner who hosts members."""

    origin: str
    is_lent: bool
    """A room has lent its name to the old identity, so the new one cannot use it."""


class MovePreview(Record, frozen=True):
    """What a move would take over from the messages of ``old`` up to ``sequence``."""

    old: FeedId
    is_lost: bool
    is_guarded: bool
    is_claimed: bool
    sequence: int
    at_ms: Number
    ignored: int
    """How many later messages there are."""
    digest: str
    entries: list[MoveEntry]
    """Newest first. The private ones are returned only with ``private``."""
    tasks: list[MoveTask]
    """Empty without ``private``."""
    circles: list[MoveCircle] = []
    """Empty without ``private``."""
    hosting: MoveHosting | None = None
    """Null unless the old identity is a host on this computer."""
    repositories: list[MoveRepository] = []
    """Empty without ``private``."""
    unsettled: list[Json] = []
    """The template and values of a sentence for each debt or open entry. Only with ``private``."""

    def without(self, names: Sequence[str]) -> list[MoveEntry]:
        """Return the entries that are not named. Raises ApiError for an unknown name."""
        named = set(names)
        known = {name for each in self.entries for name in (each.id, each.subject)}
        if unknown := named - known:
            raise ApiError("usage", N_("The preview has no entry {name}.", name=min(unknown)))
        return [each for each in self.entries if named.isdisjoint((each.id, each.subject))]


class MoveResult(Record, frozen=True):  # also the stored form, in local.db
    """A move that has happened."""

    old: FeedId
    new: FeedId
    at_ms: Number
    is_claimed: bool
    claim: dict[str, Json]
    """The content that names the old identity. It is kept, as the old key signs nothing later."""
    tasks: list[MoveTask]
    """Empty without ``private``."""
    circles: list[MoveCircle] = []
    """Empty without ``private``."""
    repositories: list[MoveRepository] = []
    """Empty without ``private``."""


def unsettled_in(preview: MovePreview) -> list[Phrase]:
    """Return the sentences about what the old identity has not settled."""
    return [*filter(None, map(parse_phrase, preview.unsettled))]


def other_tasks(move: MovePreview | MoveResult) -> list[MoveTask]:
    """Return the tasks of a move, except for the repositories that it lists separately."""
    paths = {f"/git/{segment_of(each.id)}" for each in move.repositories}
    return [each for each in move.tasks if each.path not in paths]


class _MoveChoices[Result](PrivateRequest[Result], kw_only=True):
    lost: str = ""
    """The id of an identity without a key here, whose feed is fetched from then on. If it is
    empty, the present identity is the old one."""
    as_of_ms: float | None = None
    """Ignore the messages after this time."""
    without: tuple[str, ...] = ()
    """The entries to leave out, each by its id or subject."""
    sequence: int | None = None
    """Ignore the messages after this one. A move gives that of its preview."""


class PreviewMove(_MoveChoices[MovePreview]):
    """Return what a move would take over."""

    METHOD = "lichen.previewMove"


class Move(_MoveChoices[MoveResult], kw_only=True):
    """Move as previewed. Without ``lost``, the peer then restarts with a new key."""

    METHOD = "lichen.move"

    digest: str = ""
    """That of the preview. With any other, the move is refused."""
    claim: bool = True
    """Name the old identity in public."""
    heirs: dict[str, FeedId] = {}
    """The circles to hand over first: for the id of each, one of its ``candidates``."""
    repositories: tuple[str, ...] = ()
    """The ids of the repositories to hand to the new identity. Each must be offered."""


class GetLastMove(PrivateRequest[MoveResult | None]):
    """Return the move that led to this identity, or null if there was none."""

    METHOD = "lichen.lastMove"


class ClaimMove(PrivateRequest[MoveResult]):
    """Publish the claim of the last move unless that is done, and return the move."""

    METHOD = "lichen.claimMove"
