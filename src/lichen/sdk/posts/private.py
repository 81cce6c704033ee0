"""A private post that was opened, as conversations and groups show it."""

from typing import Self

import msgspec

from lichen.feed.message import FeedId, MsgId
from lichen.feed.posts import PostContent
from lichen.people.rules import believable_ms
from lichen.store.log import Stored
from lichen.store.views.rows import decode_value
from lichen.text.excerpts import first_words


class PrivatePost(msgspec.Struct, frozen=True):
    """An opened message. ``claimed_ms`` is its author's clock."""

    stored: Stored
    said: PostContent
    claimed_ms: float

    @classmethod
    def of(cls, stored: Stored, said: PostContent) -> Self:
        """Return a message with the time that it claims."""
        claimed_ms = decode_value(stored.data).get("timestamp")
        return cls(stored, said, claimed_ms if isinstance(claimed_ms, int | float) else 0)

    @property
    def key(self) -> MsgId:
        """Return its id."""
        return self.stored.key

    @property
    def feed(self) -> FeedId:
        """Return who wrote it."""
        return self.stored.feed

    @property
    def shown_ms(self) -> float:
        """Return when it was written, as far as that can be."""
        return believable_ms(self.claimed_ms, self.stored.received_ms)

    @property
    def words(self) -> str:
        """Return what stands for it on one line: the warning, if its author asks for care."""
        return first_words(self.said.warning or self.said.text)
