"""Adapts the cached HTML of a chat message to its reader and its page.

``markdown.py`` renders a message's text once, without knowing where it is shown, and
``web/rendering.py`` applies these functions to the result for each page. They rely on the exact
form in which the sanitiser writes links. A message cannot fake that form, since its text is
escaped.

A *mention* is a link to a person, with the class ``MENTION_CLASS``. A *channel* is a public topic,
such as ``#bread``.
"""

import html
import re
from collections.abc import Callable

from lichen.feed.message import FeedId, MsgId
from lichen.node.interface.paths import feed_of, segment_of
from lichen.web.text.markdown import MENTION_CLASS, PATHS

_CHANNEL = re.compile(r'<a href="/channel/[^>]*>(.*?)</a>', re.DOTALL)
"""A link to a channel, with its label."""
_MENTION = re.compile(rf'<a href="(?=/people/[^"]*" class="{MENTION_CLASS})')
"""The start of a mention, up to its path. The path is not consumed, so it can get a prefix."""
_MENTION_WITH_LABEL = re.compile(
    rf'<a href="/people/([A-Za-z0-9_-]{{43}})" class="{MENTION_CLASS}"[^>]*>.*?(?=</a>)', re.DOTALL
)
"""A mention up to its end tag, with the path segment of its person."""


def with_namesakes_told_apart(markup: str, addition_for: Callable[[FeedId], str]) -> str:
    """Append to each mention what tells its person from a namesake, such as " (No. 14)".

    Call it before ``for_reader``, which changes the class.
    """
    return _MENTION_WITH_LABEL.sub(
        lambda mention: mention[0] + html.escape(addition_for(feed_of(mention[1]))), markup
    )


def for_reader(markup: str, reader: FeedId, *, has_channels: bool) -> str:
    """Add the class ``me`` to the mentions of the reader, for the style sheet to highlight.

    ``has_channels`` is false while the setting "Public network" is off. A ``#word`` then loses its
    link.
    """
    mention = f'<a href="{PATHS.feed(reader)}" class="{MENTION_CLASS}'
    marked = markup.replace(mention, f"{mention} me")
    return marked if has_channels else _CHANNEL.sub(r"\1", marked)


def within_circle(markup: str, circle: MsgId) -> str:
    """Point mentions at ``/circles/CIRCLE/people/FEED``, a person's profile in that circle.

    It is for a circle's chat while the public network is off. Call it after ``for_reader``, which
    knows only the usual path.
    """
    return _MENTION.sub(f'<a href="/circles/{segment_of(circle)}', markup)
