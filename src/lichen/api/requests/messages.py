"""The requests and results for identity, messages and follows."""

from collections.abc import Sequence
from typing import Self

from lichen.api.requests import Number, OwnRequest, Record
from lichen.api.requests.arguments import SwitchRequest
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId, MsgId
from lichen.node.errors import ApiError
from lichen.node.interface.requests import Json
from lichen.words import N_


class Owner(Record, frozen=True):
    """The person whose key the peer has."""

    id: FeedId


class Whoami(OwnRequest[Owner]):
    """Return the owner's feed id."""

    METHOD = "whoami"


class NewMessage(Record, frozen=True):
    """A message that was just published."""

    key: MsgId
    sequence: int


class PublishMany(OwnRequest[list[NewMessage]]):
    """Publish a list of contents, all or none."""

    METHOD = "lichen.publishMany"
    POSITIONAL = ("contents",)

    contents: list[Json]
    """Only as a bare argument."""

    @classmethod
    def parse(cls, args: Sequence[JsonValue]) -> Self:
        """Refuse an object, whose member ``recps`` would encrypt nothing. Raises ApiError."""
        if not args or not isinstance(args[0], list):
            raise ApiError("usage", N_("{method} takes a list of contents.", method="publishMany"))
        return cls(args[0])

    def to_args(self) -> list[JsonValue]:
        """Return the contents without copying them."""
        return [self.contents]


class AllowPrivateLink(SwitchRequest[bool]):
    """Return whether a public message may contain the key of a private file or message.

    True allows that for one publication within ten minutes; false withdraws the permission.
    """

    METHOD = "lichen.allowPrivateLink"


class ResolvePrefix(OwnRequest[list[str]]):
    """Return the ids that start with a prefix."""

    METHOD = "lichen.resolve"
    READS = "always"
    POSITIONAL = ("prefix", "kind")

    prefix: str
    kind: str = "any"
    """``feed``, ``msg`` or ``any``."""


class GetHops(OwnRequest[dict[FeedId, Number]]):
    """Return ``{FEED: hops}``. Blocked and unfollowed feeds have negative hops."""

    METHOD = "lichen.hops"
    READS = "always"
