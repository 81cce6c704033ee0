"""The addresses that ``pub`` messages name, and which of them are worth offering to the core."""

from collections import Counter
from collections.abc import Callable, Iterable

from lichen.feed.addresses import NetAddress, encode_address
from lichen.feed.content import pub_address_of
from lichen.feed.message import FeedId
from lichen.node.hub import content_of
from lichen.store.log import Stored

PER_AUTHOR_MAX = 8  # the latest of each author, so that nobody fills the list alone
PER_PUB_MAX = 4  # addresses of one pub, as many as the core retains
OFFERED_MAX = 500  # addresses in all: most pubs in an old log are gone, and each costs dials


class Pubs:
    """The latest address that each author gave for each pub."""

    def __init__(self) -> None:
        self._said: dict[FeedId, dict[FeedId, NetAddress]] = {}

    def add(self, messages: Iterable[Stored]) -> None:
        """Add ``pub`` messages in order of receipt. Invite codes are ignored."""
        for stored in messages:
            content = content_of(stored)
            place = pub_address_of(content) if isinstance(content, dict) else None
            if place is None or place.seed is not None:
                continue
            said = self._said.setdefault(stored.feed, {})
            said.pop(place.key, None)
            said[place.key] = place
            if len(said) > PER_AUTHOR_MAX:
                del said[next(iter(said))]

    def best(
        self, authors: Iterable[FeedId], is_usable: Callable[[NetAddress], bool]
    ) -> dict[str, FeedId]:
        """Return the pubs of these authors by address. Earlier authors have precedence."""
        places = dict.fromkeys(
            place
            for author in authors
            if author in self._said
            for place in reversed(self._said[author].values())
        )
        found: dict[str, FeedId] = {}
        counts: Counter[FeedId] = Counter()
        for place in places:
            if len(found) == OFFERED_MAX:
                break
            if counts[place.key] < PER_PUB_MAX and is_usable(place):
                counts[place.key] += 1
                found[encode_address(place)] = place.key
        return found
