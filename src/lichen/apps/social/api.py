"""Requests and results of the ``social.`` methods.

Each request class declares one method, and its fields are the method's arguments. Commands, pages
and other programs use these classes, and ``docs/reference/api.md`` is generated from their
docstrings. The functions that answer them are in the modules that ``app.py`` lists.

    METHOD       the method's name
    POSITIONAL   the members that may also be given as bare arguments, in this order
    LOCK         a lock that is held during the call, so that calls which share it take turns
    READS        "always" if the method only reads, and so works on a read-only data folder
    IS_PRIVATE   the method publishes nothing unencrypted, so it need not refuse ``recps``

The *owner* is the person whose key the peer holds. A *circle* is a group of people who decide
together, in public or in private. A *move* is somebody's change to a new identity, which the new
feed announces in a *claim*. A feed is *hidden* if the owner blocks or mutes it, or hides it because
of other people's blocks. The *heads* of a thread are its messages that no other one links to.

A stored message appears in results as ``{key, value, timestamp}``.
"""

from typing import Literal, get_args

import msgspec
from msgspec import UNSET, UnsetType

from lichen.feed.message import FeedId, MsgId
from lichen.sdk import Cause, Json, Published, Request, StreamRequest, Succession
from lichen.words import Words

ALL = "all"
FOLLOWING = "following"
NEARBY = "nearby"
CHANNELS = "channels"
FILTERS = (ALL, FOLLOWING, NEARBY, CHANNELS)
"""The filters of Home. ``all`` combines the other three; ``nearby`` means friends of friends."""
PeopleKind = Literal[
    "follows",
    "followers",
    "nearby",
    "blocked",
    "friends",
    "suggested",
    "kept",
    "mutual",
    "introducers",
]
PEOPLE_KINDS: dict[str, PeopleKind] = {kind: kind for kind in get_args(PeopleKind)}
"""Maps each kind to itself, so that a lookup both validates a text and narrows its type."""


class PublishRequest(Request[Published], kw_only=True):
    """The members of every request that publishes a public message."""

    dry_run: bool = False
    """Check and return the content, but publish nothing."""
    recps: Json = None
    """Recipients. Refused, even as an empty list: the message would not be encrypted."""


class PublishPost(PublishRequest):
    """Publish a post or a reply.

    ``@Name`` becomes a mention of the one person whom the owner knows by that name. If several
    match, nothing is published and the error lists them under ``people``. A public reply to a
    private message is refused.
    """

    METHOD = "social.post"
    text: str
    root: str | None = None
    """Any message of the thread to reply in."""
    branch: str | list[str] = msgspec.field(default_factory=list)
    """Up to 20 messages that the post replies to; by default the heads of the thread."""
    fork: bool = False
    """Start a side thread at ``root`` instead of continuing its thread."""
    answers: str | None = None
    """The one message that is answered: ``branch`` names it first, and ``reply`` its author."""
    channel: str | None = None
    content_warning: str = ""
    """A line that readers see instead of the text until they open it."""
    people: dict[str, str | None] = msgspec.field(default_factory=dict)
    """The feed that each name in the text means; null for nobody."""
    as_written: bool = False
    """Leave the names in the text unlinked."""


class Edit(PublishRequest):
    """Replace the text of one of the owner's posts, unless it was deleted.

    Publishes ``{type: "edit", original, text, mentions}``, for a private post encrypted to its
    readers. For a public post, a ``post-edit`` with the same text precedes it.
    """

    METHOD = "social.edit"
    POSITIONAL = ("id",)
    id: str
    text: str
    people: dict[str, str | None] = msgspec.field(default_factory=dict)
    """The feed that each name in the text means; null for nobody."""


class Delete(PublishRequest):
    """Ask everybody to hide one of the owner's posts or articles.

    Publishes ``{type: "drop-content-request", sequence, hash}``, for a private post encrypted to
    its readers.
    """

    METHOD = "social.delete"
    POSITIONAL = ("id",)
    id: str


class React(PublishRequest):
    """Like a message, or withdraw the like."""

    METHOD = "social.vote"
    LOCK = "social.vote"
    POSITIONAL = ("id",)
    id: str
    value: int | None = 1
    """1 to like, 0 to withdraw; anything else is refused."""
    expression: str = ""
    """A word or an emoji of at most 32 characters."""
    allow_private: bool = False
    """Accept a private message too. The like is then encrypted to its readers."""


class ContactRequest(PublishRequest):
    """A request that changes the owner's relation to another feed."""

    LOCK = "social.relation"
    POSITIONAL = ("id",)
    id: str


class Follow(ContactRequest):
    """Follow a feed."""

    METHOD = "social.follow"


class Unfollow(ContactRequest):
    """Stop following a feed; a private block of it stays. Without a follow, end a block.

    A follow or block that was only private ends privately.
    """

    METHOD = "social.unfollow"


class HasPublicNetwork(Request[bool]):
    """Return whether the web app shows public posts. Methods work the same either way."""

    METHOD = "social.hasPublicNetwork"
    IS_PRIVATE = True


class ListSharedCircles(Request[list[str]]):
    """List the ids of the owner's circles that somebody is a member of.

    Ask before blocking a person in public: that block would keep the owner's answers in these
    circles from them.
    """

    METHOD = "social.sharedCircles"
    READS = "always"
    POSITIONAL = ("id",)
    id: str


class Block(ContactRequest):
    """Block a feed publicly. For a reason or a private block, use ``moderation.block``."""

    METHOD = "social.block"


class Subscribe(PublishRequest):
    """Subscribe to a channel publicly, as Patchwork and Manyverse do, or unsubscribe."""

    METHOD = "social.subscribe"
    channel: str
    subscribed: bool = True


class SetName(PublishRequest):
    """Give a feed, message or blob a public name. Refused for a private message."""

    METHOD = "social.setName"
    LOCK = "social.about"
    POSITIONAL = ("id",)
    id: str
    name: str


class Introduce(Request[None]):
    """Give the owner a name, which only private circles learn unless the present one is public.

    Somebody who has no public message and no private circle publishes it with their first public
    message.
    """

    METHOD = "social.introduce"
    LOCK = "social.about"
    POSITIONAL = ("name",)
    IS_PRIVATE = True
    name: str


class SetProfile(PublishRequest):
    """Publish a name, description or picture, all changes in one message.

    An absent field is left unchanged, and null removes what the owner had published. For a private
    message, only removing is allowed.
    """

    METHOD = "social.setProfile"
    LOCK = "social.about"
    POSITIONAL = ("id",)
    id: str | UnsetType | None = UNSET
    """A feed, message or blob; the owner if absent. Null is refused."""
    name: str | UnsetType | None = UNSET
    description: str | UnsetType | None = UNSET
    image: str | dict[str, Json] | UnsetType | None = UNSET
    """A blob id, or ``{link, type, size, width, height}``."""


class SetPrivateName(Request[Published]):
    """Give a feed, message or blob a name that only the owner sees."""

    METHOD = "social.setPrivateName"
    LOCK = "social.about"
    POSITIONAL = ("id",)
    IS_PRIVATE = True
    id: str
    name: str | None
    """Null removes the name."""
    dry_run: bool = False


class GetName(Request[str | None]):
    """Return the name that the owner sees for a feed, message or blob; null if it has none.

    The name may be private. To publish a name, take the first of ``social.namesOf`` whose source is
    not ``private``.
    """

    METHOD = "social.name"
    READS = "always"
    POSITIONAL = ("id",)
    id: str


class GetNames(Request[dict[str, str]]):
    """Return ``social.name`` for up to 1,000 ids. Invalid and nameless ones are left out."""

    METHOD = "social.names"
    READS = "always"
    ids: list[Json]
    within: str | None = None
    """The id of a circle, group or message. If it is private, people have the names that its page
    shows. Never publish those."""
    given: bool = False
    """Return only the names that people gave themselves in the private circle of ``within``."""


class Named(msgspec.Struct, frozen=True, rename="camel", omit_defaults=True):
    """An id with the name that the owner sees for it."""

    id: str
    name: str
    is_followed: bool = False
    """The owner follows them. Like the members below, it is set only with ``closest``."""
    is_similar: bool = False
    """The person had the name before, has it as one word of their name, or has a look-alike."""
    is_contact: bool = False
    """The owner follows them or gave them the name."""
    moved_to: str = ""
    """The person's new id, if the owner has accepted their move and follows that id."""
    is_old: bool = False
    """The owner has accepted their move, or one of the owner's circles has replaced this id."""


class FeedsByName(Request[list[Named]]):
    """Return the feeds known by a name, ordered by id. Names given by the owner take precedence."""

    METHOD = "social.byName"
    READS = "always"
    POSITIONAL = ("name",)
    name: str
    limit: int | None = None
    """At most 1,000, which is the default."""
    after: str = ""
    """Continue after this id."""
    closest: bool = False
    """Put the closest first, and ignore ``after``. If nobody whom the owner follows or has named
    has the name, add those of them who have a similar one."""


class FollowsByName(Request[list[Named]]):
    """Return whom the owner follows and sees by a name that contains each word of ``name``.

    Case and accents are ignored, and hidden people are left out.
    """

    METHOD = "social.followsByName"
    READS = "always"
    POSITIONAL = ("name",)
    name: str


class ThingsByName(Request[list[Named]]):
    """Return the messages and blobs known by a name."""

    METHOD = "social.thingsByName"
    READS = "always"
    POSITIONAL = ("name",)
    name: str


class UsedName(msgspec.Struct, frozen=True):
    """One name of a subject, and who uses it."""

    name: str
    source: str
    """The rule by which it ranks: ``private`` or ``mine`` (the owner gave it, in private or in
    public), ``circle`` (several people whom the owner follows), ``owner`` (the named person, or the
    author of the named message) or ``others``.
    """
    count: int
    by: list[FeedId]
    """Up to 12 of its ``count`` users, nearest first."""


class SubjectNames(msgspec.Struct, frozen=True):
    """The names of a feed, message or blob."""

    id: str
    names: list[UsedName]
    """Up to 30 names; the owner sees the first."""
    lookalikes: list[FeedId]
    """Other feeds with almost the same name."""


class NamesOf(Request[SubjectNames]):
    """Return who uses which name for a feed, message or blob."""

    METHOD = "social.namesOf"
    READS = "always"
    id: str


class ListedPerson(msgspec.Struct, frozen=True, rename="camel", omit_defaults=True):
    """A person in a list."""

    id: FeedId
    name: str | None
    mine: str
    """The owner's relation to them: ``follows``, ``blocks`` or ``none``."""
    theirs: str
    """The person's relation to the owner."""
    introduced_by: list[FeedId]
    """Some of their followers whom the owner follows."""
    looks_like: FeedId | None = None
    """The person for whom they can be mistaken."""
    is_blocked_privately: bool = False
    message_bytes: int | None = None
    """The space that their messages take. Only in the list ``kept``, like ``fileBytes``."""
    file_bytes: int | None = None


class PeoplePage(msgspec.Struct, frozen=True):
    """A page of a list of people."""

    people: list[ListedPerson]
    before: int | None
    """The cursor of the next page; null after the last."""


class ListPeople(Request[PeoplePage]):
    """Return a page of a list of people, the most recently followed or blocked first."""

    METHOD = "social.people"
    READS = "always"
    kind: str = "follows"
    """``follows``, ``followers``, ``friends``, ``nearby``, ``blocked``, ``suggested`` or ``kept``.
    With ``of``: the first three, ``mutual`` or ``introducers``."""
    of: str | None = None
    """Whose list it is; by default the owner's."""
    name: str = ""
    """Only people with a word in their name that starts with this."""
    limit: int = 50
    """At most 200."""
    before: int | None = None
    """The ``before`` of the previous page."""


class Reason(msgspec.Struct, frozen=True):
    """Why a thread is shown: ``wrote``, ``replied`` (``feeds``, newest first) or ``channel``.

    For a friend of friends, ``by`` lists their followers whom the owner follows.
    """

    kind: str
    feeds: tuple[FeedId, ...]
    channel: str = ""
    by: tuple[FeedId, ...] = ()

    def sentence(self, words: Words, viewer: str) -> str:
        """Return a sentence with ``{people}``, ``{by}`` and ``{channel}`` to be filled in."""
        if self.channel:
            return words.gettext("You subscribe to {channel}")
        if self.kind == "replied" and self.by:
            return words.gettext("{people} replied (followed by {by})")
        if self.kind == "replied":
            return words.gettext("{people} replied")
        if self.by:
            return words.gettext("The author is followed by {by}")
        if self.feeds == (viewer,):
            return words.gettext("You began this thread")
        return words.gettext("You follow the author")


class HomeThread(msgspec.Struct, frozen=True):
    """A thread on Home."""

    thread: MsgId
    root: dict[str, Json] | None
    """The thread's first message; null if that is missing."""
    reason: Reason
    replies: int
    hidden: Cause | None
    """Why it is normally hidden; null if it is not."""


class HomePage(msgspec.Struct, frozen=True, rename="camel"):
    """A page of Home."""

    threads: list[HomeThread]
    older_before: int | None
    """The ``before`` of the next page; null after the last."""


class Home(Request[HomePage]):
    """Return the threads of follows, friends of friends and subscribed channels, newest first."""

    METHOD = "social.home"
    show: str = ALL
    """``all``, ``following``, ``nearby`` or ``channels``."""
    hidden: bool = False
    """Include hidden threads."""
    limit: int | None = None
    """12 by default; at most 100 are returned."""
    before: int | None = None
    """The ``olderBefore`` of the previous page."""
    since: float | None = None
    """Only threads with a post from this time on, in milliseconds since 1970."""


class Channel(msgspec.Struct, frozen=True, rename="camel"):
    """A channel in a list. ``posts`` counts up to 100 posts of people who are not hidden."""

    name: str
    posts: int
    is_subscribed: bool


class Channels(msgspec.Struct, frozen=True, rename="camel"):
    """A page of channels. Only the first page has ``subscribed`` ones."""

    subscribed: list[Channel]
    others: list[Channel]
    older_before: int | None
    """The ``before`` of the next page; null after the last."""


class ListChannels(Request[Channels]):
    """Return the owner's channels, then the others by their newest post."""

    METHOD = "social.channels"
    before: int | None = None
    """The ``olderBefore`` of the previous page."""


class Thread(StreamRequest[dict[str, Json]]):
    """Stream the messages of a thread in reading order.

    A missing message is ``{key, isMissing: true}``. Messages of blocked feeds are left out, and
    other hidden ones are ``{key, hidden: cause}``. A message has ``looksLike`` if its author can be
    mistaken for somebody. The root has ``title`` if its author gave it one in a later message, as
    for a gathering.
    """

    METHOD = "social.thread"
    READS = "always"
    POSITIONAL = ("id",)
    id: str
    """Any message of the thread."""
    hidden: bool = False
    """Include hidden and blocked messages in full."""


class Location(msgspec.Struct, frozen=True, rename="camel"):
    """The thread of a message, and who can read it."""

    key: MsgId
    type: str
    root: MsgId
    """The first message of its thread, which may be the message itself."""
    circle: str | None = None
    """The circle that its content names."""
    group: str | None = None
    """The message's private group, which may be that of a circle."""
    people: tuple[FeedId, ...] = ()
    """The others in its private conversation; the owner alone for a note to oneself."""
    post: dict[str, Json] | None = None
    """A private post as ``private.messages`` gives it, unless its author is blocked."""
    is_blocked: bool = False
    """Whether the owner blocks its author."""
    is_deleted: bool = False
    """Whether its author has deleted it."""

    @property
    def is_private(self) -> bool:
        """Return whether the message is encrypted."""
        return bool(self.group or self.people)

    def __repr__(self) -> str:
        """Show no members, since they may be private."""
        return "Location(...)"


class Locate(Request[Location]):
    """Return where a message belongs. One that is missing or cannot be decrypted is not found."""

    METHOD = "social.locate"
    READS = "always"
    POSITIONAL = ("id",)
    id: str
    private: bool = False
    """Use private data too. Without it nothing is decrypted, and ``isBlocked`` is false."""


class ReadTimeline(StreamRequest[dict[str, Json]]):
    """Stream the posts that start a thread, newest first, except those of hidden feeds."""

    METHOD = "social.timeline"
    READS = "always"
    limit: int = 30
    """At most 1,000."""
    lt: float | None = None
    """Only posts received before this time; pass the ``timestamp`` of the last one."""


class Version(msgspec.Struct, frozen=True, rename="camel"):
    """One version of the text of a post."""

    key: MsgId
    """The post itself, or the edit that set this text."""
    received_no: int
    """The position of the message ``key`` in this peer's log."""
    timestamp: float
    text: str


class History(StreamRequest[Version]):
    """Stream the versions of a public post, newest first; none if it was deleted."""

    METHOD = "social.history"
    READS = "always"
    id: str


class Excerpt(msgspec.Struct, frozen=True):
    """A part of a text. Each mark is the ``[start, end)`` of a match, in code points."""

    text: str
    marks: tuple[tuple[int, int], ...] = ()

    @property
    def pieces(self) -> list[tuple[str, bool]]:
        """Return the text in pieces, each with whether it is a match."""
        pieces = []
        previous_end = 0
        for match_start, match_end in self.marks:
            pieces += [
                (self.text[previous_end:match_start], False),
                (self.text[match_start:match_end], True),
            ]
            previous_end = match_end
        return [piece for piece in (*pieces, (self.text[previous_end:], False)) if piece[0]]


class SearchHit(msgspec.Struct, frozen=True, rename="camel"):
    """A message that matches a query."""

    message: dict[str, Json]
    excerpt: Excerpt
    care: str
    """The message's content warning, or an empty text."""
    thread: MsgId
    thread_title: str


class SearchPage(msgspec.Struct, frozen=True, rename="camel"):
    """A page of search results."""

    found: list[SearchHit]
    after: str | None
    """The cursor of the next page; null after the last."""
    count: int | None
    """The number of matches, on the first page only. There are more unless ``isCountWhole``."""
    is_count_whole: bool
    folded: int
    """How many of the ``total`` messages in the log are indexed."""
    total: int
    people: dict[str, tuple[FeedId, ...]]
    """The feeds that each name in the query means."""
    has_private: bool | None
    """Whether a private post matches, too; null if that was not checked."""
    notes: list[Json]
    """Remarks for the user, as translatable phrases."""


class Search(Request[SearchPage]):
    """Search messages, newest first. An invalid query is refused with a hint."""

    METHOD = "social.search"
    READS = "always"
    query: str
    limit: int = 20
    """At most 200."""
    after: str = ""
    """The ``after`` of the previous page."""


class UndoSetting(msgspec.Struct, frozen=True):
    """How long a post from the web app can be undone."""

    seconds: int


class UndoTime(Request[UndoSetting]):
    """Return or set how long a post from the web app is held before it is signed."""

    METHOD = "social.undoTime"
    seconds: int | None = None
    """The new time, from 0 to 300."""


class ListMoves(Request[list[Succession]]):
    """List the claims that feeds have moved to new ids, the ten most credible for each old id.

    By default the old ids are the owner's, and those that the owner follows, blocks, mutes or has
    accepted a successor of.
    """

    METHOD = "social.moves"
    READS = "always"
    POSITIONAL = ("id",)
    id: str | None = None
    """Only the claims by and about this feed, with their competitors and chains."""


class MoveAnswered(msgspec.Struct, frozen=True, rename="camel"):
    """The contents that an answer has published, or would; none if it was in effect already."""

    contents: list[dict[str, Json]]
    is_public: bool
    """Everybody can read some of them."""
    readable_circles: list[str] = []
    """After accepting: the circles that the old key can read, and whose steward the owner is."""


class AnswerMove(Request[MoveAnswered]):
    """Accept or dismiss the claim of ``new`` to succeed ``old``, or undo either.

    Accepting follows the new id, unfollows the old one, and copies a private name and a mute. It is
    public, unless the tie to either id is private. Dismissing is private.
    """

    METHOD = "social.answerMove"
    LOCK = ContactRequest.LOCK
    POSITIONAL = ("old", "new", "answer")
    old: str
    new: str
    answer: Literal["accept", "dismiss", "undo"]
    dry_run: bool = False
    """Check and return the contents, but publish nothing."""
