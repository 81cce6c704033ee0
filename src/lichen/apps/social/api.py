"""Why a thread is on Home, in words: the same on the page and in the terminal."""

import msgspec

from lichen.feed.message import FeedId
from lichen.words import Words

ALL, FOLLOWING, NEARBY, CHANNELS = "all", "following", "nearby", "channels"
FILTERS = (ALL, FOLLOWING, NEARBY, CHANNELS)
"""What Home can show. ``all`` is the other three together; ``nearby``: friends of friends."""


class Reason(msgspec.Struct, frozen=True):
    """Why a card is there: ``wrote``, ``replied`` (``feeds``, newest first) or ``channel``.

    ``by``: the followed people who follow a friend of friends.
    """

    kind: str
    feeds: tuple[FeedId, ...]
    channel: str = ""
    by: tuple[FeedId, ...] = ()

    def sentence(self, words: Words, viewer: str) -> str:
        """Return it in words, with ``{people}``, ``{by}`` and ``{channel}`` to be filled in."""
        if self.channel:
            return words.gettext("You subscribe to {channel}")
        if self.kind == "replied" and self.by:
            return words.gettext("{people} replied, who is followed by {by}")
        if self.kind == "replied":
            return words.gettext("{people} replied")
        if self.by:
            return words.gettext("The author is followed by {by}")
        if self.feeds == (viewer,):
            return words.gettext("You began this thread")
        return words.gettext("You follow the author")
