"""A private post as methods return it. Commands import it without loading the peer."""

from typing import Literal

import msgspec

from lichen.feed.boxes.hidden import Hidden
from lichen.feed.message import FeedId, MsgId
from lichen.node.interface.delivery_state import Delivery

Earlier = Literal["from", "to"]


class DecryptedPost(Hidden, frozen=True, omit_defaults=True):
    """A decrypted post of a conversation or group, or another app's message that is shown there."""

    key: MsgId
    author: FeedId
    timestamp: float
    """The time that its author claims, in milliseconds; in a group, only if it is plausible."""
    received: float
    text: str
    root: MsgId | None
    """The first message of its thread; null if it is that message."""
    type: str = "post"
    """Absent for a post. Of another type, ``text`` is the title."""
    label: str = ""
    """With ``type``: what such a message is called, in English."""
    quote: MsgId | None = None
    """The message that it quotes; absent if none."""
    edited: bool = False
    """The author has edited the post; ``text`` is the last version."""
    deleted: bool = False
    """The author has deleted the post; ``text`` is empty."""
    reactions: dict[str, list[FeedId]] | None = None
    """Who reacted, by expression; an empty one is a plain like. Absent in previews."""
    delivery: Delivery | None = None
    """Only for the owner's messages to others. Absent in previews."""
    is_request: bool = msgspec.field(default=False, name="isRequest")
    """The post's author is unknown, and the owner has not written in the post's conversation."""
    earlier: Earlier | None = None
    """Whether it is ``from`` or ``to`` an identity from which the owner has moved; else absent."""
    subject: str = ""
    """The subject of a message from Oasis, or of a reply to one; absent if it has none."""
    content_warning: str = msgspec.field(default="", name="contentWarning")
    """What readers should see before the text; absent if it has none."""
    hidden_by: FeedId | None = msgspec.field(default=None, name="hiddenBy")
    """The steward who has hidden it; ``text`` is then empty, except from ``social.locate``."""
