"""Private groups: the messages that distribute the key and record the members.

Rules: private-group-spec, version 1, as used by ssb-tribes 4. The creator publishes a
``group/init`` that only the new key opens; its cloaked id names the group. ``group/add-member``
gives the key to others, the creator first. ``group/exclude-member`` removes members, or oneself
when leaving. An excluded member cannot return, but keeps the key; ``later_keys.py`` replaces it.

JavaScript peers ignore contents with unknown fields; here only the unknown fields are ignored. If a
field that is used is invalid, the whole content parses as None.
"""

from binascii import a2b_base64, b2a_base64
from collections.abc import Sequence
from typing import NewType

import msgspec

from lichen.feed.boxes.curves import KEY_BYTES
from lichen.feed.boxes.envelope import cloak, unbox2
from lichen.feed.boxes.hidden import BoxError, Hidden
from lichen.feed.boxes.recipients import GROUP_SCHEME, Recipient
from lichen.feed.boxes.tangles import Tangle, encode_tangle, parse_tangle
from lichen.feed.boxes.texts import RECPS_MAX, BoxKind, parse_boxed, read_content
from lichen.feed.canonical import JsonValue, encode_compact
from lichen.feed.message import ChainedMessage, FeedId, Message, MsgId
from lichen.feed.refs import is_canonical_base64, is_cloaked_id, is_feed_id, is_msg_id

GroupId = NewType("GroupId", str)
"""``%`` + base64 of 32 bytes + ``.cloaked``: an id that reveals nothing to outsiders."""

INVITED_MAX = 15
"""People that one message can add to a group: each takes a slot, and so does the group."""
CONTENT_BYTES_MAX = 5800
"""The largest content for a group that still fits into a message when boxed."""
CONTENT_BYTES_MANY_MAX = 5320
"""The largest content for a group if feeds are addressed too: each feed takes a slot."""
_TIP_BYTES = 55  # an id, its quotes and a comma


class Group(Hidden, frozen=True):
    """A group and its key; ``root`` is its ``group/init`` message."""

    id: GroupId
    key: bytes
    root: MsgId

    @property
    def recipient(self) -> Recipient:
        """The group as an envelope recipient, for writing and reading."""
        return Recipient(self.key, GROUP_SCHEME)


class Tips(msgspec.Struct, frozen=True):
    """The latest known messages of a group's two tangles."""

    group: Sequence[MsgId]
    members: Sequence[MsgId] = ()


class GroupInit(msgspec.Struct, frozen=True):
    """The first message of a group."""


class AddMember(Hidden, frozen=True):
    """Gives the group key to feeds. ``group`` is unverified: see ``identify_group``."""

    group: Group
    members: tuple[FeedId, ...]
    text: str | None = None
    creator: FeedId | None = None
    """Whose feed has the group's root, if the sender does not expect the members to follow it."""


class ExcludeMember(msgspec.Struct, frozen=True):
    """Removes feeds from a group, possibly the author."""

    group: GroupId
    members: tuple[FeedId, ...]


GroupContent = GroupInit | AddMember | ExcludeMember


def identify_group(init: ChainedMessage | Message, key: bytes) -> Group | None:
    """Return the group that a message created; None if ``key`` opens no ``group/init`` there.

    A new member compares the id with the one claimed in the ``group/add-member``.
    """
    boxed = parse_boxed(init.content)
    if boxed is None or boxed.kind is not BoxKind.BOX2 or len(key) != KEY_BYTES:
        return None
    opened = unbox2(boxed.data, init.author, init.previous, [Recipient(key, GROUP_SCHEME)])
    content = None if opened is None else read_content(opened.plain)
    if opened is None or content is None:
        return None
    if not isinstance(parse_group_content(content.value), GroupInit):
        return None
    return Group(cloaked_id(init.key, opened.read_key), key, init.key)


def cloaked_id(message: MsgId, read_key: bytes) -> GroupId:
    """Return the id of the group that would begin with a message."""
    name = b2a_base64(cloak(message, read_key), newline=False).decode("ascii")
    return GroupId(f"%{name}.cloaked")


def parse_group_content(content: dict[str, JsonValue]) -> GroupContent | None:
    """Parse a decrypted content; None if it is not a valid group message."""
    kind = content.get("type")
    if kind == "group/init":
        tangle = parse_tangle(content, "group")
        return GroupInit() if tangle is not None and tangle.root is None else None
    recps = content.get("recps")
    if not isinstance(recps, list) or not recps or not is_cloaked_id(recps[0]):
        return None
    group = GroupId(str(recps[0]))
    if kind == "group/add-member":
        return _parse_add_member(content, group, _read_feeds(recps[1:RECPS_MAX]))
    if kind == "group/exclude-member":
        excluded = _read_feeds(content.get("excludes"))
        return ExcludeMember(group, excluded) if excluded else None
    return None


def read_group_key(text: JsonValue) -> bytes | None:
    """Parse a group key in base64; None if it is invalid."""
    if not isinstance(text, str) or not is_canonical_base64(text):
        return None
    key = a2b_base64(text)
    return key if len(key) == KEY_BYTES else None


def encode_group_init() -> bytes:
    """Write the first content of a group; box it for the new key, then for oneself."""
    tangle = encode_tangle(Tangle(None, ()))
    return encode_compact({"type": "group/init", "tangles": {"group": tangle}}).encode()


def encode_add_member(
    group: Group,
    members: Sequence[FeedId],
    tips: Tips,
    text: str | None = None,
    *,
    creator: FeedId | None = None,
) -> bytes:
    """Write the content that gives feeds the key; box it for the group, then for each of them."""
    content: dict[str, JsonValue] = {
        "type": "group/add-member",
        "version": "v1",
        "groupKey": b2a_base64(group.key, newline=False).decode("ascii"),
        "root": group.root,
    }
    if not members:
        raise BoxError("nobody is named who would be added to the group")
    if text:
        content["text"] = text
    if creator:
        content["creator"] = creator
    return encode_for_group(content, group, tips, members)


def encode_exclude_member(group: Group, members: Sequence[FeedId], tips: Tips) -> bytes:
    """Write the content that takes feeds out of a group; box it for the group."""
    if not members:
        raise BoxError("nobody is named who would be excluded from the group")
    content: dict[str, JsonValue] = {"type": "group/exclude-member", "excludes": list(members)}
    return encode_for_group(content, group, tips)


def encode_for_group(
    content: dict[str, JsonValue], group: Group, tips: Tips, feeds: Sequence[FeedId] = ()
) -> bytes:
    """Write any content for a group and additional feeds, with its tangles.

    If there are too many tips, it names the first ones that fit, and at least one.
    """
    if len(feeds) >= RECPS_MAX:
        raise BoxError(f"a message to a group is for at most {RECPS_MAX - 1} people beside it")
    tips_by_tangle = {"group": list(tips.group) or [group.root]}
    if content.get("type") in ("group/add-member", "group/exclude-member"):
        tips_by_tangle["members"] = list(tips.members) or [group.root]
    bytes_max = CONTENT_BYTES_MANY_MAX if feeds else CONTENT_BYTES_MAX
    tangles = content.get("tangles")
    others = tangles if isinstance(tangles, dict) else {}
    recps: list[JsonValue] = [group.id, *feeds]
    while True:
        ours = {
            name: encode_tangle(Tangle(group.root, tuple(tips_by_tangle[name])))
            for name in tips_by_tangle
        }
        whole: dict[str, JsonValue] = {**content, "recps": recps, "tangles": {**others, **ours}}
        data = encode_compact(whole).encode()
        longest = max(tips_by_tangle.values(), key=len)
        excess = len(data) - bytes_max
        if excess <= 0 or len(longest) == 1:
            return data
        del longest[max(1, len(longest) - 1 - excess // _TIP_BYTES) :]


def _parse_add_member(
    content: dict[str, JsonValue], group: GroupId, members: tuple[FeedId, ...]
) -> AddMember | None:
    key = content.get("groupKey")
    root = content.get("root")
    text = content.get("text")
    secret = read_group_key(key)
    if content.get("version") != "v1" or secret is None or not is_msg_id(root) or not members:
        return None
    creator = content.get("creator")
    return AddMember(
        Group(group, secret, root),
        members,
        text=text if isinstance(text, str) else None,
        creator=creator if is_feed_id(creator) else None,
    )


def _read_feeds(ids: JsonValue) -> tuple[FeedId, ...]:
    """Return the distinct feeds of a list; empty if it contains anything else."""
    if not isinstance(ids, list):
        return ()
    feeds = tuple(dict.fromkeys(feed for feed in ids if is_feed_id(feed)))
    return feeds if all(is_feed_id(feed) for feed in ids) else ()
