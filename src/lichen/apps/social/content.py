"""Parsing and encoding of posts, without any I/O.

A *content* is the JSON object that an author puts into a message. The formats are those of
ssb-typescript and of the JavaScript clients. Anybody can write any content, so parsing is tolerant:
a member of the wrong type counts as absent, and unknown members are ignored. A parser returns None
for a content of another type. A link is an id, or an object whose ``link`` is one.
"""

from collections.abc import Mapping

import msgspec

from lichen.feed.canonical import JsonValue, encode_compact
from lichen.feed.formats.classic import draft_units
from lichen.feed.formats.classic_rules import TEXT_UNITS_MAX
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import (
    is_feed_id,
    is_msg_id,
    normalize_channel,
)
from lichen.feed.threads import Mention, parse_mentions, parse_place
from lichen.text.markdown import links_in
from lichen.text.references import Target, channels_meant


class Post(msgspec.Struct, frozen=True):
    """The members of a post's content."""

    text: str
    root: MsgId | None = None
    """The first message of the thread; None if the post starts one."""
    branch: tuple[MsgId, ...] = ()
    """The messages of the thread that the post comes after."""
    fork: MsgId | None = None
    """In a side thread, whose ``root`` is itself a reply: the root of the main thread."""
    channel: str | None = None
    mentions: tuple[Mention, ...] = ()
    reply: tuple[tuple[MsgId, FeedId], ...] = ()
    """The messages that the post answers, each with its author."""


def parse_post(content: JsonValue) -> Post | None:
    """Return the post in a content; None if the content is not of the type ``post``."""
    if not isinstance(content, dict) or content.get("type") != "post":
        return None
    text = content.get("text")
    position = parse_place(content)
    channel = content.get("channel")
    return Post(
        text=text if isinstance(text, str) else "",
        root=position.root,
        branch=position.branch,
        fork=position.fork,
        channel=normalize_channel(channel) if isinstance(channel, str) else None,
        mentions=parse_mentions(content.get("mentions")),
        reply=_parse_reply(content.get("reply")),
    )


def encode_post(post: Post) -> dict[str, JsonValue]:
    """Return the content of a post, without empty members."""
    content: dict[str, JsonValue] = {"type": "post", "text": post.text}
    if post.channel:
        content["channel"] = post.channel
    if post.root:
        content["root"] = post.root
    if len(post.branch) == 1:
        content["branch"] = post.branch[0]
    elif post.branch:
        content["branch"] = list(post.branch)
    if post.fork:
        content["fork"] = post.fork
    if post.reply:
        content["reply"] = dict(post.reply)
    if post.mentions:
        content["mentions"] = [
            {"link": mention.link, "name": mention.name} if mention.name else {"link": mention.link}
            for mention in post.mentions
        ]
    return content


def mentions_in(text: str) -> tuple[Mention, ...]:
    """Return the targets that a Markdown text links to, each once, in order; code is skipped.

    A channel keeps its author's spelling, because other peers normalize names differently.
    """
    mentions: dict[Target, Mention] = {}
    for link in links_in(text):
        if link.target.kind == "channel":
            mentions.setdefault(link.target, Mention(link.href))
        # A "foreign" link leads out of Scuttlebutt, as to a web page, and mentions nothing.
        elif link.target.kind != "foreign":
            mention = Mention(link.target.to, link.label.removeprefix("@"))
            mentions.setdefault(link.target, mention)
    return tuple(mentions.values())


def channels_of(post: Post) -> tuple[str, ...]:
    """Return the channels a post is in, each once: its own, and those it mentions."""
    tags = (mention.link for mention in post.mentions if mention.link.startswith("#"))
    return tuple(channels_meant(post.channel, tags))


def post_size(content: Mapping[str, JsonValue], sequence: int = 9_999_999) -> tuple[int, int]:
    """Return the size of the message with this content, and the size limit.

    Both are in UTF-16 units of the signed text, as the classic format counts. The size is exact if
    ``sequence`` is the message's own; the default overestimates it slightly.
    """
    text = encode_compact(dict(content)).encode("utf-8", "surrogatepass")
    return draft_units(text, sequence), TEXT_UNITS_MAX


def _parse_reply(value: JsonValue) -> tuple[tuple[MsgId, FeedId], ...]:
    if not isinstance(value, dict):
        return ()
    return tuple((key, feed) for key, feed in value.items() if is_msg_id(key) and is_feed_id(feed))
