"""Answers to group invitations, stored as private messages to oneself.

The group format has no answers, so these two types are Lichen's own. They are encrypted with
private-box for their author only, and other programs ignore them. ``group/join`` holds everything
needed to rejoin from one's own feed alone: the key arrived in somebody else's message, and that
feed may be gone. ``group/decline`` names the group and the invitations that it answers.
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
    """The author accepted an invitation to a group."""

    group: Group
    creator: FeedId
    invited_by: FeedId


class Decline(msgspec.Struct, frozen=True):
    """The author declined to join a group. ``invitations`` may be empty."""

    group: GroupId
    invitations: tuple[MsgId, ...] = ()


def parse_answer(content: dict[str, JsonValue]) -> Join | Decline | None:
    """Parse one's own decrypted content; None if it is not a valid answer."""
    kind = content.get("type")
    group = content.get("group")
    if not is_cloaked_id(group):
        return None
    name = GroupId(str(group))
    if kind == DECLINE:
        keys = content.get("invitations")
        return Decline(name, tuple(filter(is_msg_id, keys)) if isinstance(keys, list) else ())
    key = read_group_key(content.get("groupKey"))
    root = content.get("root")
    creator = content.get("creator")
    invited_by = content.get("invitedBy")
    if kind != JOIN or key is None or not is_msg_id(root):
        return None
    if not is_feed_id(creator) or not is_feed_id(invited_by):
        return None
    return Join(Group(name, key, root), creator, invited_by)


def encode_answer(answer: Join | Decline) -> dict[str, JsonValue]:
    """Return the content of an answer, to be encrypted for its author only."""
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
