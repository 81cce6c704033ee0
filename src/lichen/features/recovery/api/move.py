"""The requests and results for moving to a new identity.

After a fork, a theft or the loss of the key, a new identity publishes the old one's latest
decisions again (*entries*). It can also publish a *claim*, which names the old identity so that
friends can accept the move. A move cannot be undone, so a caller first gets a preview, and passes
its ``digest`` and ``sequence`` to the move. ``move.py`` does the work.

A circle's steward can *hand it over* to a member, its *heir*, before the key changes. A repository
is handed over to the new identity. ``private`` is an option of all these requests, and a ``Hidden``
struct shows no fields in logs.
"""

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
    """Unique in its feed: the name of a profile's field, or else the sequence of its message."""
    kind: str
    """``profile``, ``follow``, ``block``, ``name``, ``channel``, ``mute``, ``bookmark``, or
    ``fact`` for any other private note.
    """
    subject: str
    """An id, a channel, a field of the profile or the name of a fact."""
    text: str
    """The value, the reason for a block or mute, or the kind of a fact. It is untrusted."""
    is_private: bool
    at_ms: Number
    """When the old identity decided it."""
    content: dict[str, Json]
    """The content of the message, without the members that name its author."""

    def ids(self) -> list[str]:
        """Return the ids of people and messages in the subject.

        The fact that accepts or dismisses a move has two, "OLD NEW".
        """
        return [part for part in self.subject.split() if is_feed_id(part) or is_msg_id(part)]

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
    """The page of the item in the web app."""
    people: tuple[FeedId, ...] = ()
    """The people whom it involves."""


class MoveCircle(Record, Hidden, frozen=True):
    """A circle with other members, whose steward the old identity is or was until just now."""

    id: MsgId
    name: str
    deputy: FeedId | None
    """Who should continue it if it is not handed over. Without a deputy, any member can."""
    candidates: list[FeedId]
    """To whom the move can hand it over, the deputy first. Empty if the old feed cannot publish."""
    heir: FeedId | None
    """To whom it was handed over; null if it was not."""
    needs_new_group: bool
    """The circle is private, and the new identity does not decrypt the old one's last messages.

    So the owner can return only if it is continued in a new group.
    """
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
    """The move can hand it over, provided that the move publishes a claim."""
    is_in_circle: bool = False
    """The repository's readers are a private circle or group.

    The new identity must join that circle or group first.
    """
    is_handed_over: bool = False


class MoveHosting(Record, frozen=True):
    """The site of an owner who hosts members."""

    origin: str
    """The web address at which the members use Lichen."""
    is_lent: bool
    """A room has lent its name to the old identity, so the new one cannot use it."""


class MovePreview(Record, frozen=True):
    """What a move would take over from the messages of ``old`` up to ``sequence``."""

    old: FeedId
    is_lost: bool
    """``old`` is not the present identity, which is then the new one."""
    is_guarded: bool
    """The peer still waits for its own feed, so the newest decisions may be missing."""
    is_claimed: bool
    """The present identity has already published a claim that names ``old``."""
    sequence: int
    """The last message that counts; 0 if there is none."""
    at_ms: Number
    """When that message was written."""
    ignored: int
    """How many later messages there are."""
    digest: str
    """Identifies ``old`` and all entries. The move must be given it."""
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
        """Return the entries except those whose id or subject is in ``names``.

        Raises ApiError for a name that matches no entry.
        """
        left_out = set(names)
        known = {name for entry in self.entries for name in (entry.id, entry.subject)}
        if unknown := left_out - known:
            raise ApiError("usage", N_("The preview has no entry {name}.", name=min(unknown)))
        return [entry for entry in self.entries if left_out.isdisjoint((entry.id, entry.subject))]


class MoveResult(Record, frozen=True):  # also the stored form, in local.db
    """A move that has happened."""

    old: FeedId
    new: FeedId
    at_ms: Number
    is_claimed: bool
    """The claim is published."""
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
    paths = {f"/git/{segment_of(repository.id)}" for repository in move.repositories}
    return [task for task in move.tasks if task.path not in paths]


class _MoveChoices[Result](PrivateRequest[Result], kw_only=True):
    """The options that a preview and its move have in common."""

    lost: str = ""
    """The id of an identity without a key here, whose feed is fetched from then on. If it is
    empty, the present identity is the old one."""
    as_of_ms: float | None = None
    """Ignore the messages after this time, as after a theft."""
    without: tuple[str, ...] = ()
    """The entries to leave out, each by its id or subject."""
    sequence: int | None = None
    """Ignore the messages after this one. Give a move the ``sequence`` of its preview."""


class PreviewMove(_MoveChoices[MovePreview]):
    """Return what a move would take over."""

    METHOD = "lichen.previewMove"


class Move(_MoveChoices[MoveResult], kw_only=True):
    """Move as previewed. Without ``lost``, the peer then restarts with a new key."""

    METHOD = "lichen.move"

    digest: str = ""
    """The ``digest`` of the preview. With any other, the move is refused."""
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
