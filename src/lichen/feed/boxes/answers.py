"""What somebody answered to an invitation to a group: a private message to oneself.

The format of groups has no answer, so these two types are Lichen's own. They are in the first kind
of box and for their author alone, and other programs pass over them. ``group/join`` holds all that
is needed to be in the group again with nothing but one's own feed: the key came in a message of
somebody else, whose feed may be gone by then. ``group/decline`` names the group, and the
invitations that it answers.
"""

from binascii import b2a_base64

import msgspec

from lichen.feed.boxes.groups import Group, GroupId, read_group_key
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_cloaked_id, is_feed_id, is_msg_id

JOIN = "group/join"
DECLINE = "group/decline"


class Join(Hidden, frozen=True):
    """The author is in a group from now on, on somebody's invitation."""

    group: Group
    creator: FeedId
    invited_by: FeedId


class Decline(msgspec.Struct, frozen=True):
    """The author does not want to be in a group. Some messages name no ``invitations``."""

    group: GroupId
    invitations: tuple[MsgId, ...] = ()


def parse_answer(content: dict[str, JsonValue]) -> Join | Decline | None:
    """Read an opened content of one's own; None if it is no answer, or no valid one."""
    kind, group = content.get("type"), content.get("group")
    if not is_cloaked_id(group):
        return None
    name = GroupId(str(group))
    if kind == DECLINE:
        keys = content.get("invitations")
        return Decline(name, tuple(filter(is_msg_id, keys)) if isinstance(keys, list) else ())
    key, root = read_group_key(content.get("groupKey")), content.get("root")
    creator, invited_by = content.get("creator"), content.get("invitedBy")
    if kind != JOIN or key is None or not is_msg_id(root):
        return None
    if not is_feed_id(creator) or not is_feed_id(invited_by):
        return None
    return Join(Group(name, key, root), creator, invited_by)


def encode_answer(answer: Join | Decline) -> dict[str, JsonValue]:
    """Return the content of an answer; it is to be sealed for its author alone."""
    if isinstance(answer, Decline):
        content: dict[str, JsonValue] = {"type": DECLINE, "group": answer.group}
        return {**content, "invitations": [*answer.invitations]} if answer.invitations else content
    return {
        "type": JOIN,
        "group": answer.group.id,
        "groupKey": b2a_base64(answer.group.key, newline=False).decode("ascii"),
        "root": answer.group.root,
        "creator": answer.creator,
        "invitedBy": answer.invited_by,
    }
