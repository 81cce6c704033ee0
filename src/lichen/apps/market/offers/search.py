"""Filtering and matching offers. Safe to call from any thread.

An offer and a need match if they share a kind or a word of their titles, their areas share a word
or one has none, and there is a time at which both are valid.
"""

import re
import sys
import unicodedata
from collections import defaultdict
from collections.abc import Iterable, Sequence
from itertools import islice

import msgspec

from lichen.apps.market.offers.content import Offer
from lichen.apps.market.offers.queries import AUTHOR_OFFERS_MAX, current_offers, own_offers
from lichen.feed.message import MsgId
from lichen.sdk import Peer

LISTS = ("all", "have", "need", "own")
COMPARED_MAX = 1_000
"""How many of the newest current offers are searched for matches while a page waits."""
MATCHES_MAX = 5
"""How many of the best matches are shown."""
_FILLERS = (
    "the and for with from some someone have need old new free good small large one two street road"
    " der die das den dem ein eine einen und fur mit von habe suche brauche strasse"
    " les des une pour avec cherche rue los las una con para por del busco calle uma com rua"
)
"""Stop words, which identify neither a thing nor an area."""
_SKIPPED = frozenset(_FILLERS.split())


class Filter(msgspec.Struct, frozen=True):
    """The criteria of a list. An empty member matches everything."""

    list: str = "all"
    kind: str = ""
    area: str = ""
    words: str = ""

    def admits(self, offer: Offer) -> bool:
        """Return whether an offer meets the criteria."""
        return (
            self.list in {"all", "own", offer.side}
            and self.kind in {"", offer.kind}
            and _has_all(offer.area, self.area)
            and _has_all(f"{offer.title} {offer.text}", self.words)
        )


class Match(msgspec.Struct, frozen=True):
    """An offer or need, and somebody else's that matches it."""

    sought: Offer
    found: Offer


def list_offers(
    peer: Peer, wanted: Filter, now_ms: float, limit: int, after: MsgId | None = None
) -> list[Offer]:
    """Return a page of a list, the newest first."""
    last = peer.log.get(after) if after else None
    before = last.received_no if last else sys.maxsize
    is_own = wanted.list == "own"
    offers = own_offers(peer, before) if is_own else current_offers(peer, now_ms, before)
    return list(islice(filter(wanted.admits, offers), limit))


def find_matches(peer: Peer, now_ms: float, offer: Offer | None = None) -> list[Match]:
    """Return the best matches for an offer, or for all of the owner's offers and needs."""
    sought = [offer] if offer else list(islice(own_offers(peer), AUTHOR_OFFERS_MAX))
    if not any(each.status(now_ms) == "open" for each in sought):
        return []
    return match(sought, islice(current_offers(peer, now_ms), COMPARED_MAX), now_ms)[:MATCHES_MAX]


def match(sought: Sequence[Offer], others: Iterable[Offer], now_ms: float) -> list[Match]:
    """Match ``others`` against ``sought``; matches by word come before matches by kind."""
    by_clue: defaultdict[str, list[tuple[Offer, set[str]]]] = defaultdict(list)
    for one in sought:
        for clue in _clues(one):
            by_clue[clue].append((one, _words(one.area)))
    found = []
    for other in others:
        area = _words(other.area)
        fitting = (
            (clue.startswith("#"), Match(one, other))
            for clue in _clues(other)
            for one, its_area in by_clue.get(clue, ())
            if (not area or not its_area or area & its_area) and _can_meet(one, other, now_ms)
        )
        found += list(islice(fitting, 1))
    return [each for _is_by_kind, each in sorted(found, key=lambda pair: pair[0])]


def _can_meet(one: Offer, other: Offer, now_ms: float) -> bool:
    return (
        one.side != other.side
        and one.author != other.author
        and one.status(now_ms) == other.status(now_ms) == "open"
        and max(one.from_ms or 0, other.from_ms or 0) < min(one.expires_ms, other.expires_ms)
    )


def _clues(offer: Offer) -> list[str]:
    words = sorted(word for word in _words(offer.title) if not word.isdigit())
    return [*words, f"#{offer.kind}"] if offer.kind else words


def _words(text: str) -> set[str]:
    """Return the significant words without a plural ``s``, or all words if none is significant."""
    words = set(re.findall(r"\w+", _plain(text)))
    return {word.removesuffix("s") for word in words - _SKIPPED if len(word) > 2} or words


def _has_all(text: str, typed: str) -> bool:
    words = re.findall(r"\w+", _plain(typed)) or typed.split()
    plain = _plain(text) if words else ""
    return all(word in plain for word in words)


def _plain(text: str) -> str:
    """Return a text without case and accents."""
    if text.isascii():
        return text.lower()
    letters = unicodedata.normalize("NFKD", text).casefold()
    return "".join(letter for letter in letters if not unicodedata.combining(letter))
