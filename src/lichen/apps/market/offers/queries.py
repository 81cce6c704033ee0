"""Queries that list, filter and match offers and needs. Safe to call from any thread.

Hiding, hops and the clock affect only what is listed. ``read_offers`` ignores all three.

An offer and a need match if they share a kind or a word of their titles, their areas share a word
or one has none, and there is a time at which both are valid. They must have the same readers.

The offers of circles are left out where private.db cannot be read: for a public token, in a locked
data folder, and during a rebuild.
"""

import asyncio
import re
import sys
import unicodedata
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from contextlib import suppress
from functools import lru_cache
from itertools import islice
from operator import itemgetter
from typing import Any

import msgspec

from lichen.apps.market.amounts import amount_of
from lichen.apps.market.offers.content import DAY_MS, Offer
from lichen.apps.market.offers.scopes import Scope, read_scopes, scope_of
from lichen.apps.market.offers.view import CircleOffersView, OffersView
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_msg_id
from lichen.sdk import (
    BLOCKS,
    ApiError,
    Cause,
    Peer,
    SocialNetwork,
    StoreError,
    as_list,
    content_of,
    network_of,
)
from lichen.text.search_keys import search_key, word_filter
from lichen.words import N_

REMINDER_MS = 3 * DAY_MS
"""How long before expiry the author is reminded: more than a weekend."""
AUTHOR_OFFERS_MAX = 200
"""The most current offers that are listed per author, so that nobody can flood the list."""
CHUNK_ROWS = 100
"""Offers read per query: a page, plus some that may be filtered out."""
LISTS = ("all", "have", "need", "own")
COMPARED_MAX = 1_000
"""How many of the newest current offers are searched for matches while a page waits."""
MATCHES_MAX = 5
_FILLERS = (
    "the and for with from some someone have need old new free good small large one two street road"
    " der die das den dem ein eine einen und fur mit von habe suche brauche strasse"
    " les des une pour avec cherche rue los las una con para por del busco calle uma com rua"
)
"""Stop words, which identify neither a thing nor an area."""
_SKIPPED = frozenset(_FILLERS.split())

_OFFERS = """
SELECT offer, state, expires_ms, rest, unit, (
    SELECT json_group_array(promise) FROM market_promises p
    WHERE p.key = o.key AND p.author = o.author AND p.readers = o.readers AND NOT is_released), (
    SELECT nullif(v.key, o.key) FROM market_offers v
    WHERE v.first = o.first AND v.author = o.author AND v.readers = o.readers
    ORDER BY v.received_no DESC LIMIT 1), deleted_ms IS NOT NULL
FROM market_offers o LEFT JOIN market_deleted USING (first, author, readers)
WHERE key IN (SELECT value FROM json_each(?)) AND offer IS NOT NULL
"""
_CURRENT = """
SELECT key, received_no, author FROM (
    SELECT key, author, received_no,
        row_number() OVER (PARTITION BY author, readers ORDER BY received_no DESC) AS place
    FROM market_offers INDEXED BY market_offers_current
    WHERE state = 'open' AND expires_ms > ? AND received_no IS NOT NULL)
WHERE place <= ? AND received_no < ? ORDER BY received_no DESC
"""
_OWN = """
SELECT key, received_no FROM market_offers WHERE author = ? AND received_no < ?
"""
_DUE = """
SELECT key, expires_ms FROM market_offers o
WHERE author = ? AND state = 'open' AND expires_ms <= ? AND received_no IS NOT NULL
    AND NOT EXISTS (SELECT 1 FROM market_promises p
        WHERE p.key = o.key AND p.author = o.author AND p.readers = o.readers AND NOT is_released)
ORDER BY expires_ms LIMIT ?
"""
_CLOSED = """
SELECT iif(state = 'closed', state_ms, ifnull(deleted_ms, state_ms))
FROM market_offers LEFT JOIN market_deleted USING (first, author, readers)
WHERE key = ? AND offer IS NOT NULL
"""
_WITHHELD = """
SELECT received_no FROM market_offers o LEFT JOIN market_deleted USING (first, author, readers)
WHERE deleted_ms IS NOT NULL OR readers || first IN (SELECT value FROM json_each(?)) OR EXISTS (
    SELECT 1 FROM market_offers v WHERE v.first = o.first AND v.author = o.author
        AND v.readers = o.readers AND v.received_no > o.received_no)
"""
_PROMISED = """
SELECT min(received_ms) FROM market_promises
WHERE key = ? AND author = ? AND readers = ? AND NOT is_released
"""


async def folded(peer: Peer) -> None:
    """Wait until the views have caught up with the log."""
    await peer.folded(OffersView.name)
    with suppress(ApiError):
        await peer.private.folded(CircleOffersView.name)
        await peer.circles.folded()


def read_both(peer: Peer, sql: str, *values: str | float) -> list[Any]:
    """Return the rows of the public view, and those of the private one if it can be read."""
    rows = [*peer.views.read(sql, values)]
    with suppress(ApiError, StoreError):
        rows += peer.private.views.read(sql, values)
    return rows


def is_encrypted(peer: Peer, key: object) -> bool:
    """Return whether a message is stored here and is not public."""
    stored = peer.log.get(key) if is_msg_id(key) else None
    return stored is not None and isinstance(content_of(stored), str)


async def open_offer(peer: Peer, key: object) -> Offer:
    """Return the offer with an id. Raises ApiError."""
    await folded(peer)
    found = await asyncio.to_thread(read_offers, peer, [key] if is_msg_id(key) else [])
    if not found:
        if is_encrypted(peer, key):
            await peer.private.folded(CircleOffersView.name)  # raises if it cannot be read
        raise ApiError(
            "not-found",
            N_("There is no such offer or need here."),
            N_("It appears when the messages of its author have arrived and are indexed."),
        )
    return found.popitem()[1]


async def open_newest(peer: Peer, key: object) -> Offer:
    """Return the newest version of the offer with an id. Raises ApiError."""
    offer = await open_offer(peer, key)
    return await open_offer(peer, offer.latest) if offer.latest else offer


def read_newest(peer: Peer, keys: Collection[MsgId]) -> dict[MsgId, Offer]:
    """Return the newest version of each offer among these messages."""
    found = read_offers(peer, keys)
    later = {each.latest for each in found.values() if each.latest}
    versions = read_offers(peer, later) if later else {}
    return {key: versions.get(each.newest, each) for key, each in found.items()}


def read_offers(peer: Peer, keys: Collection[MsgId]) -> dict[MsgId, Offer]:
    """Return the offers and needs among these messages."""
    rows = read_both(peer, _OFFERS, as_list(keys))
    return {offer.id: offer for offer in map(_offer, rows)}


def own_offers(peer: Peer, before: int = sys.maxsize) -> Iterator[Offer]:
    """Yield all offers of the owner before a ``received_no``, the newest first."""
    return offers_by(peer, [peer.id], before)


def offers_by(peer: Peer, authors: Iterable[FeedId], before: int = sys.maxsize) -> Iterator[Offer]:
    """Yield the undeleted offers of some keys before a ``received_no``, the newest first."""
    rows = [row for author in authors for row in read_both(peer, _OWN, author, before)]
    found = _in_order(peer, sorted(rows, key=itemgetter(1), reverse=True))
    return (each for each in found if not each.is_deleted)


def earlier_offers(peer: Peer, now_ms: float) -> list[Offer]:
    """Return the current offers of the owner's replaced keys, except those made again."""
    found: list[Offer] = []
    scopes = read_scopes(peer)
    for scope in scopes:
        if not (keys := scope.community.own_earlier):
            continue
        rows = [row for key in (peer.id, *keys) for row in read_both(peer, _OWN, key, sys.maxsize)]
        rows.sort(key=itemgetter(1), reverse=True)
        # Two continuations of one circle both have its offers, which are made again in the first.
        offers = [offer for offer in _in_order(peer, rows) if scope_of(scopes, offer) is scope]
        made = {offer.title for offer in offers if offer.author == peer.id}
        for offer in offers:
            is_current = offer.status(now_ms) in {"open", "promised"}
            if is_current and offer.title not in made and not scope.hidden_version(offer):
                made.add(offer.title)
                found.append(offer)
    return found[:AUTHOR_OFFERS_MAX]


def current_offers(
    peer: Peer, now_ms: float, before: int = sys.maxsize, scope: Scope | None = None
) -> Iterator[Offer]:
    """Yield the open, unexpired, unhidden offers of replicated feeds or a circle, newest first."""
    network = network_of(peer, peer.id)
    rows = read_both(peer, _CURRENT, now_ms, AUTHOR_OFFERS_MAX, before)
    rows.sort(key=itemgetter(1), reverse=True)
    near = _in_order(peer, (row for row in rows if _is_near(peer, row[2])))
    listed = filter(scope.lists, near) if scope else _listed(peer, near)
    return (offer for offer in listed if cause_of(network, offer) is None)


def circle_offers(peer: Peer, scope: Scope, now_ms: float) -> list[Offer]:
    """Return what can be asked for in a circle, newest first, and then what is lent out."""
    network = network_of(peer, peer.id)
    rows = peer.private.views.read(_CURRENT, (now_ms, AUTHOR_OFFERS_MAX, sys.maxsize))
    listed = filter(scope.lists, _in_order(peer, rows))
    shown = (each for each in listed if cause_of(network, each) is None)
    current = (each for each in shown if each.comes_back or not each.promises)
    return sorted(current, key=lambda each: bool(each.promises))


def due_offers(peer: Peer, now_ms: float) -> list[Offer]:
    """Return the owner's open offers that expire soon or have expired, the earliest first."""
    rows = read_both(peer, _DUE, peer.id, now_ms + REMINDER_MS, CHUNK_ROWS)
    return list(_listed(peer, _in_order(peer, sorted(rows, key=itemgetter(1)))))[:CHUNK_ROWS]


def _listed(peer: Peer, offers: Iterable[Offer]) -> Iterator[Offer]:
    """Yield the public offers, and those that a circle of the owner lists."""
    scopes = None
    for offer in offers:
        if offer.group and scopes is None:
            scopes = read_scopes(peer)
        if not offer.group or any(each.lists(offer) for each in scopes or ()):
            yield offer


def promised_ms(peer: Peer, offer: Offer) -> float:
    """Return when the mark of an offer's promise arrived, or 0."""
    rows = read_both(peer, _PROMISED, offer.id, offer.author, offer.group or "")
    return max(float(at_ms or 0) for (at_ms,) in rows)


def closed_ms(peer: Peer, offer: Offer) -> float:
    """Return when the message that closed an offer arrived, or 0."""
    return max((float(at_ms) for (at_ms,) in read_both(peer, _CLOSED, offer.id)), default=0)


def withheld_numbers(peer: Peer) -> list[int]:
    """Return the ``received_no`` of the offers that are outdated, or whose card is not shown."""
    hidden = [each.readers + key for each in peer.circles.joined() for key in each.hidden]
    rows: list[Any] = peer.private.views.read(_WITHHELD, (as_list(hidden),))
    return [number for (number,) in rows]


def cause_of(network: SocialNetwork, offer: Offer) -> Cause | None:
    """Return why an offer is hidden; None if it is not."""
    text = f"{offer.title}\n{offer.text}\n{offer.area}"
    return network.cause_of(offer.author, {"text": text}, offer.id)


def _offer(row: tuple[bytes, str, int, int, str | None, str, MsgId | None, int]) -> Offer:
    published, state, expires_ms, rest, unit, promises, latest, is_deleted = row
    offer = msgspec.json.decode(published, type=Offer)
    if is_deleted:
        offer = msgspec.structs.replace(offer, title="", text="", area="", counted="", image=None)
    whole = offer.quantity
    is_part = whole and unit == whole.unit and 0 <= rest < whole.thousandths
    return msgspec.structs.replace(
        offer,
        state="closed" if latest or is_deleted else state,
        latest=latest,
        is_deleted=bool(is_deleted),
        expires_ms=expires_ms,
        promises=tuple(sorted(msgspec.json.decode(promises))),
        left=amount_of(rest, unit) if unit and is_part else None,
    )


def _is_near(peer: Peer, feed: FeedId) -> bool:
    # Blocks are applied later, by code that hides private ones from a public token.
    return peer.replicates(feed) or peer.real_relation(feed) == BLOCKS


def _in_order(peer: Peer, rows: Iterable[Sequence[object]]) -> Iterator[Offer]:
    keys = (MsgId(str(row[0])) for row in rows)
    while chunk := list(islice(keys, CHUNK_ROWS)):
        found = read_offers(peer, chunk)
        yield from (found[key] for key in chunk if key in found)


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
            and _filter_for(self.area)(offer.area)
            and _filter_for(self.words)(f"{offer.title} {offer.text}")
        )


class Match(msgspec.Struct, frozen=True):
    """An offer or need, and somebody else's that matches it."""

    sought: Offer
    found: Offer


def list_offers(
    peer: Peer,
    wanted: Filter,
    now_ms: float,
    limit: int,
    after: MsgId | None = None,
    scope: Scope | None = None,
) -> list[Offer]:
    """Return a page of a list, the newest first; with a scope, only that circle's."""
    last = peer.log.get(after) if after else None
    before = last.received_no if last else sys.maxsize
    is_own = wanted.list == "own"
    offers = own_offers(peer, before) if is_own else current_offers(peer, now_ms, before, scope)
    if scope:
        offers = filter(scope.has, offers)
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
        and one.group == other.group
        and one.status(now_ms) == other.status(now_ms) == "open"
        and max(one.from_ms or 0, other.from_ms or 0) < min(one.expires_ms, other.expires_ms)
    )


def _clues(offer: Offer) -> list[str]:
    words = sorted(word for word in _words(offer.title) if not word.isdigit())
    return [*words, f"#{offer.kind}"] if offer.kind else words


def _words(text: str) -> set[str]:
    """Return the significant words without a plural ``s``, or all words if none is significant."""
    words = set(re.findall(r"\w+", search_key(text)))
    return {word.removesuffix("s") for word in words - _SKIPPED if len(word) > 2} or words


@lru_cache(maxsize=8)
def _filter_for(typed: str) -> Callable[[str], bool]:
    """Return a filter that ignores typed punctuation, unless nothing else was typed."""
    # An apostrophe after one or two letters may be that of l'eau, which the filter understands.
    signs = re.sub(r"(?<=\w{3})['\u2019]", " ", typed)
    words = (s if s in "'\u2019" or unicodedata.category(s)[0] not in "PS" else " " for s in signs)
    return word_filter("".join(words).strip() or typed)
