"""The ways in which friends reach this peer, as ``lichen.reach`` and ``status`` report them."""

from typing import Literal

import msgspec

from lichen.api.requests import Record
from lichen.feed.message import FeedId
from lichen.node.interface.requests import Json
from lichen.words import Words, parse_phrase

State = Literal["off", "trying", "ready", "failed"]


class LastUse(Record, frozen=True):
    """The friend who last came in through a way. Only this shows that the way works."""

    way: str
    """``mapping``, ``ipv6``, ``onion`` or ``introducer``."""
    peer: FeedId
    at: float
    """A Unix time."""


class WayStatus(Record, frozen=True):
    """The state of one way."""

    is_chosen: bool
    state: State
    """A chosen way is ``off`` while it has to wait; see ``cause``."""
    addresses: tuple[str, ...]
    """The multiserver addresses that friends can dial."""
    cause: str
    """For programs: the protocol that worked, or why none did, such as ``second-nat``."""
    explanation: str
    """For people: what is wrong, and what they can do."""
    phrases: dict[str, Json]
    """The explanation in a form that can be translated."""
    uses: tuple[LastUse, ...]
    """The mapping can have one for IPv4 and one for IPv6."""

    def explain(self, words: Words) -> str:
        """Return the translated explanation."""
        return words.translate(parse_phrase(self.phrases.get("explanation")) or self.explanation)


class FriendsWay(WayStatus, frozen=True):
    """The way through friends who pass on connections to this peer."""

    through: tuple[FeedId, ...]
    """The friends who introduce this peer."""


class IntroducerWay(WayStatus, frozen=True):
    """The way through this peer, for friends who cannot reach each other."""

    limit: int | None
    """The bytes that it passes on in a day; null if it is off."""
    used_bytes: int
    """The bytes that it has passed on today."""


class Ways(Record, frozen=True):
    """The state of all ways."""

    mapping: WayStatus
    onion: WayStatus
    friends: FriendsWay
    introducer: IntroducerWay

    def by_name(self) -> dict[str, WayStatus]:
        """Return all ways."""
        return msgspec.structs.asdict(self)

    def chosen(self) -> dict[str, WayStatus]:
        """Return the chosen ways by name."""
        return {name: way for name, way in self.by_name().items() if way.is_chosen}
