"""What connects the owner with a feed, according to the apps."""

from collections.abc import Awaitable, Callable

import msgspec

from lichen.feed.message import FeedId
from lichen.words import Phrase


class Tie(msgspec.Struct, frozen=True, rename="camel"):
    """Something that would lack messages without a feed: an account, a group, a repository."""

    kind: str
    """A word for programs, such as ``account``."""
    label: Phrase
    """The same for people, translated."""
    name: str
    """One line; if it is empty, ``people`` are named."""
    path: str
    """The path of its page."""
    people: tuple[FeedId, ...] = ()
    is_exempt: bool = False
    """The limit per feed does not apply. Only for what the owner has agreed to: anybody can write
    a message or propose a deal."""


TiesOf = Callable[[FeedId], Awaitable[list[Tie]]]
"""Asks all apps for their ties with a feed."""
