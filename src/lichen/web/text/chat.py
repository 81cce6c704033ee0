"""Adapts the cached HTML of a chat message to its reader."""

import re

from lichen.feed.message import FeedId, MsgId
from lichen.node.interface.paths import segment_of
from lichen.web.text.markdown import MENTION_CLASS, PATHS

_CHANNEL = re.compile(r'<a href="/channel/[^>]*>(.*?)</a>', re.DOTALL)
_MENTION = re.compile(rf'<a href="(?=/people/[^"]*" class="{MENTION_CLASS})')


def for_reader(markup: str, reader: FeedId, *, has_channels: bool) -> str:
    """Mark the mentions of the reader. Without channels, a ``#word`` is no link."""
    mention = f'<a href="{PATHS.feed(reader)}" class="{MENTION_CLASS}'
    marked = markup.replace(mention, f"{mention} me")
    return marked if has_channels else _CHANNEL.sub(r"\1", marked)


def within_circle(markup: str, circle: MsgId) -> str:
    """Lead mentions to the profiles in a circle."""
    return _MENTION.sub(f'<a href="/circles/{segment_of(circle)}', markup)
