"""The links of a message of any type: its position in a thread, and its mentions.

Parsing is tolerant: a field of the wrong type counts as absent.
"""

import re
from collections.abc import Mapping

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.feed.message import MsgId
from lichen.feed.refs import is_link, is_msg_id

_find_id_values = re.compile(
    rb'"(%[A-Za-z0-9+/]{42}[AEIMQUYcgkosw048]=\.sha256)"(?!:)(?<=[:,\[].{54})', re.DOTALL
).findall


class Mention(msgspec.Struct, frozen=True):
    """Something a text points at: a feed, a message, a blob or a ``#channel``."""

    link: str
    name: str = ""


class ThreadPosition(msgspec.Struct, frozen=True):
    """The thread position that a message of any type claims."""

    root: MsgId | None = None
    fork: MsgId | None = None
    branch: tuple[MsgId, ...] = ()


NOWHERE = ThreadPosition()
"""The position of a message that is not a reply."""


def parse_place(content: Mapping[str, JsonValue]) -> ThreadPosition:
    """Read root, fork and branch of a content of any type."""
    if not ("root" in content or "fork" in content or "branch" in content):
        return NOWHERE
    return ThreadPosition(
        root=_message_link(content.get("root")),
        fork=_message_link(content.get("fork")),
        branch=_message_links(content.get("branch")),
    )


class ThreadMessage(msgspec.Struct, frozen=True):
    """What the order of a thread depends on. ``links``: every message the value points at."""

    key: MsgId
    links: frozenset[MsgId]
    received_ms: float
    timestamp: float


def message_links(data: bytes) -> frozenset[MsgId]:
    """Return every message id that is a value, anywhere in a message's canonical text.

    Nothing is parsed. An id has only one spelling there, a quotation mark inside a string follows a
    backslash, and one that opens a value follows a colon, a comma or a bracket.
    """
    return frozenset(MsgId(key.decode()) for key in _find_id_values(data))


def parse_mentions(value: JsonValue) -> tuple[Mention, ...]:
    """Parse the ``mentions`` of a post, skipping entries that are not links."""
    if not isinstance(value, list):
        return ()
    mentions = []
    for item in value:
        link = item.get("link") if isinstance(item, dict) else item
        name = item.get("name") if isinstance(item, dict) else ""
        if isinstance(link, str) and (link.startswith("#") or is_link(link)):
            mentions.append(Mention(link, name if isinstance(name, str) else ""))
    return tuple(mentions)


def _message_link(value: JsonValue) -> MsgId | None:
    text = value.get("link") if isinstance(value, dict) else value
    return text if is_msg_id(text) else None


def _message_links(value: JsonValue) -> tuple[MsgId, ...]:
    if not isinstance(value, list):
        link = _message_link(value)
        return () if link is None else (link,)
    links = map(_message_link, value)
    return tuple(dict.fromkeys(link for link in links if link is not None))
