"""The requests and results for conversations and groups that more than one app uses.

A *conversation* is encrypted for each of a few people, and a *group* with a key that its members
share. The *owner* is the person whose peer this is. The apps ``private`` and ``groups`` answer
these requests. Commands import this module, so it must not import the peer, which is slow to load.

The docstrings of the classes and their members become the reference of the API.
"""

from collections.abc import Sequence

import msgspec

from lichen.feed.boxes.hidden import Hidden
from lichen.feed.message import FeedId, MsgId
from lichen.node.interface.delivery_state import Obstacle
from lichen.node.interface.requests import Json, Request
from lichen.sdk.decrypted import DecryptedPost

LIMIT_DEFAULT = 30
"""How many conversations, threads or messages a call returns unless it sets a limit."""
LIMIT_MAX = 200
"""The most conversations, threads or messages that one call returns."""


class PublishedPrivately(Hidden, frozen=True, kw_only=True, omit_defaults=True):
    """A post that was encrypted and published, or would be."""

    message: Json = None
    """The published message; absent in a dry run."""
    content: Json = None
    """What a dry run would have encrypted."""
    group: str | None = None
    """Absent in a conversation."""
    people: list[FeedId]
    """Who can read the post besides the owner; in a group, also those who have left."""
    may_have_more: bool = msgspec.field(default=False, name="mayHaveMore")
    """True if the group may have members who are unknown here; otherwise absent."""
    named: list[Json] | None = None
    """In a dry run of a text with names: ``{name, id, isOpen, candidates}`` for each of them."""
    unknown: list[str] | None = None
    """With ``named``: the names that match nobody."""
    withheld: list[FeedId] | None = None
    """The readers who will not get the post, since the owner blocks them in public; absent if none.
    """
    unreachable: dict[FeedId, Obstacle] | None = None
    """The readers to whom no route is known, each with the reason; absent if there are none."""
    replaced: dict[FeedId, FeedId] | None = None
    """In a conversation: the readers whose key a circle of the owner has replaced, each with the
    new key, which cannot read the post; absent if there are none.
    """
    reader_count: int | None = msgspec.field(default=None, name="readerCount")
    """In a group: how many people can read the post, with the owner, as its chat counts them."""


class PrivatePostRequest(Request[PublishedPrivately], kw_only=True):
    """The members of every request that publishes an encrypted post."""

    IS_PRIVATE = True
    text: str = ""
    root: str | None = None
    """The message to reply to."""
    quote: str | None = None
    """A message with the same readers, which is shown above the text."""
    content_warning: str = ""
    mentions: dict[str, Json] = msgspec.field(default_factory=dict)
    """Who is meant by each ``@Name`` in the text: a feed id, or null for nobody."""
    as_written: bool = False
    """Leave the text as it is, so that no name mentions anybody."""
    dry_run: bool = False
    """Publish nothing, and return the content."""


class WritePrivately(PrivatePostRequest):
    """Encrypt a post for up to six people and the owner, and publish it.

    Without ``root``, it replies to the last message of their conversation. Refuses an empty text,
    and a name in it that matches several people.
    """

    METHOD = "private.write"
    people: list[FeedId]


class WriteToGroup(PrivatePostRequest):
    """Encrypt a post for a group, and publish it. Without ``root``, it starts a thread.

    Refuses an empty text, a name in it that matches several people, and a group that was left.
    """

    METHOD = "groups.write"
    group: str
    """The group's id, its root, or its name if no other group has the same."""


class GroupSummary(Hidden, frozen=True, rename="camel"):
    """A group that the owner has joined, and perhaps left."""

    id: str
    root: MsgId
    """The message that created the group."""
    name: str
    """Empty if nobody has named the group."""
    creator: FeedId
    members: list[FeedId]
    invited_by: FeedId | None
    left: bool
    """The owner has left the group."""
    unread: int
    last: DecryptedPost | None
    """The newest message; only ``groups.list`` fills in this and ``unread``."""
    is_earlier: bool = False
    """Only an identity from which the owner has moved was in it, so it counts as left."""
    is_exposed: bool = False
    """An identity from which the owner has moved has the group's key, and can read what is written.
    """
    former: Sequence[FeedId] = ()
    """The others who have left, but have the newest key and can read what reaches them."""
    may_have_more: bool = False
    """Somebody's invitations do not arrive here, as after a block, so members may be missing."""
    earlier_name: str = ""
    """For the chat of a renamed circle: the name that it had, which still finds it."""


class ListGroups(Request[list[GroupSummary]]):
    """List the owner's groups: those with unread messages first, and those that were left last."""

    METHOD = "groups.list"
    IS_PRIVATE = True
