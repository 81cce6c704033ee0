"""Decides which public messages concern the *owner*, the person whose peer this is, and how.

``inbox`` calls ``concern_of`` with other people's messages, and with the ``Interests`` that it has
read from the owner's feed. The functions here do no I/O. Contents are untrusted, so the type of
each member is checked.

A message that concerns the owner is listed in Activity if its author is known to the owner, or if
it is an *answer* that the owner has invited, as by a public post. Otherwise it is a *request*,
which waits in a separate list and causes no notification. A *record* is a message of the owner that
invites no answers, such as a follow. So a stranger cannot notify the owner by replying to one.
"""

from collections.abc import Container, Mapping
from functools import lru_cache

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.feed.content import contact_of
from lichen.feed.foreign import is_meant_private
from lichen.feed.message import FeedId, MsgId
from lichen.feed.posts import is_of_repository
from lichen.feed.refs import is_msg_id
from lichen.people.abouts import link_of, parse_about
from lichen.people.rules import NAME_CHARACTERS_MAX
from lichen.text.excerpts import first_words
from lichen.text.lines import clean_line

MENTION = "mention"
REPLY = "reply"
REACTION = "reaction"
FOLLOW = "follow"
NAME = "name"
"""The kind of a message in which somebody gives the owner a name."""
GATHERING = "gathering"
UPDATE = "update"
"""The kind of the items that other apps add."""
KINDS = (MENTION, REPLY, REACTION, FOLLOW, NAME, GATHERING, UPDATE)
PRIVATE = "private"
INVITATION = "invitation"
REQUEST_KINDS = (PRIVATE, INVITATION, *KINDS)
"""What a row under Requests counts. The first two come from other apps."""
# What changed in a gathering.
TIME = "time"
PLACE = "place"
TIME_AND_PLACE = "time and place"
TEXT = "text"
FOLLOWED = "followed"
MUTED = "muted"
DEFAULT = "default"
STATES = (FOLLOWED, MUTED, DEFAULT)
"""What the owner can choose for a thread."""

EXPRESSION_CHARACTERS_MAX = 32
"""The maximum length of a reaction; real ones are a word or an emoji."""
EXCERPTS_KEPT = 300
"""The size of the excerpt cache: enough for the first page of every kind."""
_PLAIN_LIKES = frozenset({"like", "yup", "dig", "dug", "upvote"})
"""The expressions of a reaction that are shown as a plain like."""
_OPEN_TYPES = frozenset(
    {"post", "blog", "gathering", "poll", "market/offer"}
    | {"git-repo", "git-update", "git-release", "issue", "pull-request"}
)
"""The types of messages that invite answers from anybody."""
_first_words = lru_cache(maxsize=EXCERPTS_KEPT)(first_words)

Content = dict[str, JsonValue]


class Interests(msgspec.Struct, frozen=True):
    """The owner's messages, threads and gatherings, against which messages are matched."""

    owner: FeedId
    written: Mapping[MsgId, MsgId]
    """The thread of each of the owner's messages."""
    joined: Mapping[MsgId, float]
    """By thread, the time in ms of the owner's first reply in it."""
    followed: Mapping[MsgId, float]
    """By thread, the time in ms at which the owner chose to follow it."""
    attended: Mapping[MsgId, float]
    """By gathering, the time in ms at which the owner agreed to attend; 0 if they announced it."""
    records: Container[MsgId] = frozenset()
    """Those of the owner's messages that invite no answers: follows, private messages, deleted
    posts and the like.
    """


class Concern(msgspec.Struct, frozen=True, gc=False):
    """How a message concerns the owner.

    For each author, kind and ``topic`` only the latest counts, even if it ``is_withdrawn``.
    """

    kind: str
    subject: MsgId | None = None
    """The message to show: the post, what was reacted to, or the gathering."""
    thread: MsgId | None = None
    detail: str = ""
    """The given name, the reaction unless it is a like, or what changed in a gathering."""
    is_withdrawn: bool = False
    """The message takes back a follow, a reaction or a name. It is not listed itself."""
    is_answer: bool = False
    """The owner has invited the message, so it is no request, whoever wrote it.

    That is a reply in a thread that the owner has replied in, follows, or started with a message
    that is no record, or a reaction to such a message. ``inbox`` also sets it for the host's change
    to a gathering.
    """

    @property
    def topic(self) -> object:
        """Return the key under which a later message replaces this one.

        It includes the detail for gatherings, so that a new title does not hide a new time.
        """
        return (self.subject, self.detail) if self.kind == GATHERING else self.subject


def concern_of(
    key: MsgId, content: Content, received_ms: float, interests: Interests
) -> Concern | None:
    """Return how another person's message concerns the owner; None if it does not."""
    match content.get("type"):
        case "post" | "blog" | "feed":  # "feed" is a short post of another client
            return _post_concern(key, content, received_ms, interests)
        case "vote":
            return _reaction_concern(content.get("vote"), interests)
        case "contact" if content.get("contact") == interests.owner:
            # The value is 1 for a follow. An unfollow or a block withdraws the follow.
            contact = contact_of(interests.owner, 0, content)
            return Concern(FOLLOW, is_withdrawn=contact is None or contact.value != 1)
        case "about":
            return _name_concern(content, interests.owner) or _gathering_concern(
                content, received_ms, interests
            )
    return None


def is_request(author: FeedId, concern: Concern, known: Container[FeedId]) -> bool:
    """Return whether a message belongs under Requests instead of in Activity."""
    return author not in known and not concern.is_answer


def is_record(content: JsonValue, open_types: Container[object] = ()) -> bool:
    """Return whether a message invites no answers. ``open_types`` are further types that do."""
    kind = content.get("type") if isinstance(content, dict) else None
    return kind not in _OPEN_TYPES and kind not in open_types


def thread_of(key: MsgId, content: JsonValue) -> MsgId:
    """Return the root of a message's thread: the message itself unless it is a reply."""
    root = link_of(content.get("root")) if isinstance(content, dict) else None
    return root if is_msg_id(root) else key


def attendance_of(content: JsonValue, author: FeedId) -> tuple[MsgId, bool] | None:
    """Return the gathering that a message answers, and whether its author attends.

    None for any other content, including an answer on somebody else's behalf.
    """
    if not isinstance(content, dict) or content.get("type") != "about":
        return None
    key = content.get("about")
    attendee = content.get("attendee")
    if is_msg_id(key) and isinstance(attendee, dict) and attendee.get("link") == author:
        return key, not attendee.get("remove")
    return None


def excerpt_of(content: JsonValue) -> str:
    """Return the first words of a content's warning, or else of its text, or else of its title.

    It is empty for an encrypted content, or one that another client has marked as private.
    """
    if not isinstance(content, dict) or is_meant_private(content):
        return ""
    texts = map(content.get, ("contentWarning", "text", "title"))
    return next((_first_words(text) for text in texts if isinstance(text, str) and text), "")


def _post_concern(
    key: MsgId, content: Content, received_ms: float, interests: Interests
) -> Concern | None:
    """Return a post as a mention, or else as a reply in a thread that the owner cares about."""
    thread = thread_of(key, content)
    # The git app lists a review of the owner's pull request, with its verdict.
    if "review" in content and is_of_repository(content) and thread in interests.written:
        return None
    mentions = content.get("mentions")
    since_ms = min(
        interests.joined.get(thread, received_ms), interests.followed.get(thread, received_ms)
    )
    # In another person's thread, only what arrives after the owner joined or followed it counts.
    # If the owner did neither, ``since_ms`` equals ``received_ms``.
    is_after_joining = since_ms < received_ms
    is_reply = thread != key and (thread in interests.written or is_after_joining)
    is_answer = is_reply and (is_after_joining or thread not in interests.records)
    if isinstance(mentions, list) and interests.owner in map(link_of, mentions):
        return Concern(MENTION, key, thread, is_answer=is_answer)
    return Concern(REPLY, key, thread, is_answer=is_answer) if is_reply else None


def _reaction_concern(vote: JsonValue, interests: Interests) -> Concern | None:
    """Return a vote on one of the owner's messages. Without a positive value it is withdrawn."""
    if not isinstance(vote, dict):
        return None
    subject = MsgId(link_of(vote.get("link")) or "")
    if subject not in interests.written:
        return None
    value = vote.get("value")
    raw_expression = vote.get("expression")
    expression = (
        clean_line(raw_expression, EXPRESSION_CHARACTERS_MAX)
        if isinstance(raw_expression, str)
        else ""
    )
    return Concern(
        kind=REACTION,
        subject=subject,
        thread=interests.written[subject],
        detail="" if expression.casefold() in _PLAIN_LIKES else expression,
        is_withdrawn=not (isinstance(value, int | float) and value > 0),
        is_answer=subject not in interests.records,
    )


def _gathering_concern(
    content: Content, received_ms: float, interests: Interests
) -> Concern | None:
    """Return a change to a gathering that has arrived after the owner agreed to attend."""
    key = content.get("about")
    if not is_msg_id(key) or interests.attended.get(key, received_ms) >= received_ms:
        return None
    has_time = any(isinstance(content.get(name), dict) for name in ("startDateTime", "endDateTime"))
    has_place, *has_texts = (
        content.get(name) is not None for name in ("location", "title", "description")
    )
    # No thread is set: somebody who mutes the discussion still needs the time and place.
    if has_time:
        return Concern(GATHERING, key, detail=TIME_AND_PLACE if has_place else TIME)
    if "cancelled" in content and not has_place:
        return None  # the app for gatherings reports it, if its author may cancel
    if has_place or any(has_texts):
        return Concern(GATHERING, key, detail=PLACE if has_place else TEXT)
    return None


def _name_concern(content: Content, owner: FeedId) -> Concern | None:
    """Return a name that a message gives the owner. An empty name withdraws the earlier one."""
    about = parse_about(content)
    fields = dict(about.fields) if about is not None and about.subject == owner else {}
    if "name" not in fields:
        return None
    name = clean_line(fields["name"] or "", NAME_CHARACTERS_MAX)
    return Concern(NAME, detail=name, is_withdrawn=not name)
