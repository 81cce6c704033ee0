"""Requests and results of the methods for private groups.

``service.py`` implements the methods. The requests that other apps send too are in
``appkit/private_requests.py``. The docstrings of these classes go into the API reference.
``IS_PRIVATE`` says that a method publishes nothing unencrypted, and a ``Hidden`` result shows no
fields in its ``repr``, so that private text stays out of logs.
"""

from collections.abc import Sequence

from msgspec import Struct

from lichen.appkit.private_requests import LIMIT_DEFAULT, GroupSummary
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import DecryptedPost, Json, Request, StreamRequest


class GroupThread(Struct, frozen=True):
    """A thread of a group."""

    root: MsgId
    """The id of the thread's first message."""
    count: int
    """How many messages of the thread are stored here, including those not in ``messages``."""
    messages: list[DecryptedPost]
    """The first message and the newest replies."""


class GroupInvitation(Hidden, frozen=True, rename="camel"):
    """An invitation to a group that is open or was declined."""

    id: str
    """The id of the group."""
    root: MsgId
    """The id of the group's first message."""
    creator: FeedId
    invited_by: FeedId
    text: str
    """What the inviter wrote. Its first line is usually the name of the group or circle."""
    message: MsgId
    """The message that contains the invitation."""
    declined: bool
    is_request: bool = False
    """The inviter is neither followed nor a member of one of the owner's circles or groups."""
    is_exposed: bool = False
    """An identity from which the owner has moved has the key of the group."""
    circle_name: str | None = None
    """The name of the circle that the invitation is for; null for a plain group.

    Only the first ten invitations of a list are examined, so it is null for the others too.
    """


class GroupMember(Struct, frozen=True, rename="camel"):
    """A member of a group."""

    id: FeedId
    invited_by: FeedId | None
    """Null for the creator, or if it is unknown."""
    host: FeedId | None = None
    """Who keeps the member's key and so can read the group, as far as a common circle tells."""
    is_keyless: bool = False
    """The member is not given the group's newest key, and so cannot read new messages."""
    is_former: bool = False
    """The member has left the group's circle or was removed from it, but can still read."""


class Unsettled(Hidden, frozen=True):
    """Something that the owner has not settled in a group."""

    text: str
    """An English sentence."""
    phrase: Json
    """The sentence's template and values, for translating it; null if an app gave plain text."""


class ListInvitations(Request[list[GroupInvitation]]):
    """List the open invitations: those of known people first, then newest first.

    Those from blocked people are left out.
    """

    METHOD = "groups.invitations"
    IS_PRIVATE = True
    declined: bool = False
    """Also list the declined ones, after the open ones."""


class IsGroupHost(Request[bool]):
    """Return whether the owner hosts a member of one of a group's circles, or offers to."""

    METHOD = "groups.isHost"
    IS_PRIVATE = True
    group: str


class ListMembers(Request[list[GroupMember]]):
    """List the members of a group, including those who were invited and have not answered."""

    METHOD = "groups.members"
    IS_PRIVATE = True
    group: str
    """The group's id, its root, or its name if no other group has the same."""


class ListThreads(StreamRequest[GroupThread]):
    """Stream the threads of a group, the most recently active first."""

    METHOD = "groups.threads"
    IS_PRIVATE = True
    group: str
    """The group's id, its root, or its name if no other group has the same."""
    limit: int = LIMIT_DEFAULT
    """From 1 to 200."""


class ReadGroupThread(StreamRequest[DecryptedPost]):
    """Stream the first message of a thread and its newest replies, in order."""

    METHOD = "groups.messages"
    IS_PRIVATE = True
    group: str
    """The group's id, its root, or its name if no other group has the same."""
    root: MsgId | None = None
    """The first message of the thread; required."""
    limit: int = LIMIT_DEFAULT
    """From 1 to 200."""


class CreateGroup(Request[GroupSummary]):
    """Create a group, and invite up to 15 people.

    If one of them cannot be invited, nobody is. The error then says that the group was created.
    """

    METHOD = "groups.create"
    IS_PRIVATE = True
    name: str = ""
    """Required; one line."""
    people: Sequence[FeedId] = ()
    text: str = ""
    """A note for the invited people."""


class InviteToGroup(Request[list[GroupMember]]):
    """Give up to 15 people the key of a group, and return its members.

    They can then read all of it, from the beginning. Refuses members who are known to have joined,
    former members, blocked people and, unless the owner is the creator, people who do not follow
    the creator. Those might lack the group's first message, without which an invitation cannot be
    verified.
    """

    METHOD = "groups.invite"
    IS_PRIVATE = True
    group: str
    """The group's id, its root, or its name if no other group has the same."""
    people: Sequence[FeedId] = ()
    text: str = ""
    """A note for the invited people."""


class AcceptInvitation(Request[GroupSummary]):
    """Join a group, also after declining. The peer then replicates the feeds of its members."""

    METHOD = "groups.accept"
    IS_PRIVATE = True
    group: str
    """The ``id`` or ``root`` of the invitation."""


class DeclineInvitation(Request[GroupInvitation]):
    """Decline an invitation. Nothing is sent to the group."""

    METHOD = "groups.decline"
    IS_PRIVATE = True
    group: str
    """The ``id`` or ``root`` of the invitation."""


class ListUnsettled(Request[list[Unsettled]]):
    """List what the owner should settle before leaving a group, such as a debt."""

    METHOD = "groups.unsettled"
    IS_PRIVATE = True
    group: str
    """The group's id, its root, or its name if no other group has the same."""


class WriteAnyway(Request[list[FeedId]]):
    """Allow writing with the old key, although members have changed to an unknown one.

    Messages of the steward that name the new key may be missing here. Somebody who was removed for
    good may then read what the owner writes. Return the members who have changed keys, or an empty
    list if there was nothing to allow. The steward counts among them if a removal for good has
    arrived without its new key.
    """

    METHOD = "groups.writeAnyway"
    IS_PRIVATE = True
    group: str
    """The group's id, its root, or its name if no other group has the same."""


class LeaveGroup(Request[GroupSummary]):
    """Leave a group. This is final: nobody can invite the owner again."""

    METHOD = "groups.leave"
    IS_PRIVATE = True
    group: str
    """The group's id, its root, or its name if no other group has the same."""
    anyway: bool = False
    """Leave even if ``groups.unsettled`` lists something."""
