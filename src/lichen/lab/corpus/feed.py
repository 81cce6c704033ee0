"""A generated author, with a key and the messages of its feed."""

import json

from lichen.feed.formats.classic import ClassicFormat
from lichen.feed.identity import Identity
from lichen.feed.message import FeedState, Message, RawMessage

_FORMAT = ClassicFormat()
BEGAN_MS = 1.6e12
"""The default timestamp of the first message."""


class SignedFeed:
    """Signs contents in sequence, including those that Lichen refuses to publish."""

    def __init__(self, identity: Identity) -> None:
        self.identity = identity
        self.id = identity.id
        self.messages: list[Message] = []

    @property
    def state(self) -> FeedState | None:
        """The sequence and key of the last message."""
        last = self.messages[-1] if self.messages else None
        return None if last is None else FeedState(last.sequence, last.key)

    def add(self, content: object, claimed_ms: float | None = None) -> Message:
        """Sign a content as the next message."""
        stamp = BEGAN_MS + len(self.messages) if claimed_ms is None else claimed_ms
        data = json.dumps(content).encode()
        self.messages.append(_FORMAT.sign(data, self.identity, self.state, stamp))
        return self.messages[-1]

    def after(self, sequence: int, count: int | None = None) -> list[RawMessage]:
        """Return the messages after a sequence, as a peer would send them."""
        end = None if count is None else sequence + count
        return [RawMessage(m.author, m.sequence, m.data) for m in self.messages[sequence:end]]

    @property
    def sent(self) -> list[RawMessage]:
        """All messages, as a peer would send them."""
        return self.after(0)
