"""The content of posts in private conversations and groups.

Parsing is tolerant, because other programs write these too: a field of the wrong type counts as
absent.
"""

from collections.abc import Mapping

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.feed.message import MsgId
from lichen.feed.refs import is_msg_id

TYPE = "post"


class Said(msgspec.Struct, frozen=True):
    """A post. ``root`` is the first message of its thread, ``branch`` what it replies to.

    ``warning`` is its content warning. ``mentions`` are written for other programs and never read
    here.
    """

    text: str
    root: MsgId | None = None
    branch: tuple[MsgId, ...] = ()
    warning: str = ""
    mentions: tuple[JsonValue, ...] = ()


def parse_said(content: Mapping[str, JsonValue]) -> Said | None:
    """Parse a decrypted content; None if it is not a post."""
    if content.get("type") != TYPE:
        return None
    text, warning = content.get("text"), content.get("contentWarning")
    root, branch = _message_in(content.get("root")), content.get("branch")
    links = map(_message_in, branch if isinstance(branch, list) else [branch])
    return Said(
        text if isinstance(text, str) else "",
        root,
        tuple(dict.fromkeys(link for link in links if link is not None)),
        warning if isinstance(warning, str) else "",
    )


def encode_said(said: Said) -> dict[str, JsonValue]:
    """Return the content of a post, without ``recps``."""
    content: dict[str, JsonValue] = {"type": TYPE, "text": said.text}
    if said.root is not None:
        content["root"] = said.root
        content["branch"] = said.branch[0] if len(said.branch) == 1 else list(said.branch)
    if said.warning:
        content["contentWarning"] = said.warning
    if said.mentions:
        content["mentions"] = list(said.mentions)
    return content


def _message_in(value: JsonValue) -> MsgId | None:
    text = value.get("link") if isinstance(value, dict) else value
    return text if is_msg_id(text) else None
