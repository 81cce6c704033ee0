"""The content of posts in private conversations and groups.

Parsing is tolerant, because other programs write these too: a field of the wrong type counts as
absent.
"""

from collections.abc import Mapping

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.feed.message import MsgId
from lichen.feed.refs import is_msg_id
from lichen.feed.threads import parse_place

TYPE = "post"
_ISSUE_TYPES = ("issue", "pull-request", "issue-edit")


class PostContent(msgspec.Struct, frozen=True):
    """A post. ``root`` is the first message of its thread, ``branch`` what it replies to.

    ``warning`` is its content warning. ``mentions`` are written for other programs and never read
    here. ``quote`` is the message to show above it; other programs ignore that. A ``subject``
    comes from Oasis. ``card`` is another app's message to show in place of the text.
    """

    text: str
    root: MsgId | None = None
    branch: tuple[MsgId, ...] = ()
    warning: str = ""
    mentions: tuple[JsonValue, ...] = ()
    quote: MsgId | None = None
    subject: str = ""
    card: MsgId | None = None


def is_of_repository(content: Mapping[str, JsonValue]) -> bool:
    """Return whether a content is part of a git repository. In a group, that is no chat.

    A comment on an issue is a post, because git-ssb writes it so.
    """
    kind = content.get("type")
    if kind == TYPE:
        return is_msg_id(content.get("issue")) and is_msg_id(content.get("repo"))
    return isinstance(kind, str) and (kind.startswith("git-") or kind in _ISSUE_TYPES)


def parse_post_content(content: Mapping[str, JsonValue]) -> PostContent | None:
    """Parse a decrypted content; None if it is not a post."""
    if content.get("type") != TYPE:
        return None
    text = content.get("text")
    warning = content.get("contentWarning")
    position = parse_place(content)
    quote = content.get("quote")
    card = content.get("card")
    return PostContent(
        text if isinstance(text, str) else "",
        position.root,
        position.branch,
        warning if isinstance(warning, str) else "",
        quote=quote if is_msg_id(quote) else None,
        subject=_parse_subject(content.get("subject")),
        card=card if is_msg_id(card) else None,
    )


def _parse_subject(value: JsonValue) -> str:
    """Return a subject. Oasis replies to a message that has none with a bare “RE:”."""
    subject = value.strip() if isinstance(value, str) else ""
    return "" if subject == "RE:" else subject


def encode_post_content(post: PostContent) -> dict[str, JsonValue]:
    """Return the content of a post, without ``recps``."""
    content: dict[str, JsonValue] = {"type": TYPE, "text": post.text}
    if post.root is not None:
        content["root"] = post.root
        content["branch"] = post.branch[0] if len(post.branch) == 1 else list(post.branch)
    if post.quote is not None:
        content["quote"] = post.quote
    if post.card is not None:
        content["card"] = post.card
    if post.warning:
        content["contentWarning"] = post.warning
    if post.mentions:
        content["mentions"] = list(post.mentions)
    return content
