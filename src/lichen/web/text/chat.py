"""Adapts the cached HTML of a chat message to its reader."""

import re

from lichen.feed.message import FeedId
from lichen.web.text.markdown import MENTION_CLASS, PATHS

_CHANNEL = re.compile(r'<a href="/channel/[^>]*>(.*?)</a>', re.DOTALL)


def for_reader(markup: str, reader: FeedId, *, has_channels: bool) -> str:
    """Mark the mentions of the reader. Without channels, a ``#word`` is no link."""
    mention = f'<a href="{PATHS.feed(reader)}" class="{MENTION_CLASS}'
    marked = markup.replace(mention, f"{mention} me")
    return marked if has_channels else _CHANNEL.sub(r"\1", marked)
