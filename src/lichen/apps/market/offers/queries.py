"""Lists, filters and matches offers and needs. The synchronous functions are safe in any thread.

*The owner* is the person whose key this peer holds. Whom they hide or replicate, and the clock,
affect only what is listed. ``read_offers`` ignores all three, so a deal finds its offer anyway. A
``received_no`` is a position in this peer's log, and "newest" goes by it. A *mark* says that a deal
has used an offer up, which makes it *promised*.

An offer is public, or encrypted to the ``group`` of a private circle, which a ``Scope`` stands for.
In a circle, an edit is a new *version* that names the ``first``. All versions share one *card* in
the chat, and deleting that deletes them all. The *steward*, the member who runs the circle, can
hide a card. ``view.py`` describes the tables.

An offer and a need match if they share a kind (category) or a word of their titles, their areas
share a word or one has none, and there is a time at which both are valid. They must have the same
readers and different authors.

The offers of circles are left out where private.db cannot be read: in a locked data folder, during
a rebuild, and for a *public token*, an API key that may read only public data.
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
"""The values of ``Filter.list``. ``own`` has the owner's offers, even closed and expired ones."""
COMPARED_MAX = 1_000
"""How many of the newest current offers are searched for matches while a page waits."""
MATCHES_MAX = 5
_STOP_WORDS_TEXT = (
    "the and for with from some someone have need old new free good small large one two street road"
    " der die das den dem ein eine einen und fur mit von habe suche brauche strasse"
    " les des une pour avec cherche rue los las una con para por del busco calle uma com rua"
)
"""Stop words, which identify neither a thing nor an area."""
_STOP_WORDS = frozenset(_STOP_WORDS_TEXT.split())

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
"""The rows for ``_offer_from_row``. A row without ``offer`` is a state whose offer is missing."""
_CURRENT = """
SELECT key, received_no, author FROM (
    SELECT key, author, received_no,
        row_number() OVER (PARTITION BY author, readers ORDER BY received_no DESC) AS place
    FROM market_offers INDEXED BY market_offers_current
    WHERE state = 'open' AND expires_ms > ? AND received_no IS NOT NULL)
WHERE place <= ? AND received_no < ? ORDER BY received_no DESC
"""
"""The open, unexpired offers before a ``received_no``, up to a number per author and group."""
_BY_AUTHOR = """
SELECT key, received_no FROM market_offers WHERE author = ? AND received_no < ?
"""
_DUE = """
SELECT key, expires_ms FROM market_offers o
WHERE author = ? AND state = 'open' AND expires_ms <= ? AND received_no IS NOT NULL
    AND NOT EXISTS (SELECT 1 FROM market_promises p
        WHERE p.key = o.key AND p.author = o.author AND p.readers = o.readers AND NOT is_released)
ORDER BY expires_ms LIMIT ?
"""
"""An author's open offers that expire by a time, except promised ones, which do not expire."""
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
"""The offers that are deleted, are hidden by a steward, or have a later version."""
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


async def open_offer(peer: Peer, offer_id: object) -> Offer:
    """Return the offer with an id, once the views have caught up. Raises ApiError."""
    await folded(peer)
    offers = await asyncio.to_thread(read_offers, peer, [offer_id] if is_msg_id(offer_id) else [])
    if not offers:
        # ``folded`` ignores an unreadable private.db. Report that, instead of a missing offer.
        if is_encrypted(peer, offer_id):
            await peer.private.folded(CircleOffersView.name)  # raises if it cannot be read
        raise ApiError(
            "not-found",
            N_("There is no such offer or need here."),
            N_("It appears when the messages of its author have arrived and are indexed."),
        )
    return offers.popitem()[1]


async def open_newest(peer: Peer, offer_id: object) -> Offer:
    """Return the newest version of the offer with an id. Raises ApiError."""
    offer = await open_offer(peer, offer_id)
    return await open_offer(peer, offer.latest) if offer.latest else offer


def read_newest(peer: Peer, keys: Collection[MsgId]) -> dict[MsgId, Offer]:
    """Return the newest version of each offer among these messages, under the id asked for."""
    offers = read_offers(peer, keys)
    latest_ids = {offer.latest for offer in offers.values() if offer.latest}
    versions = read_offers(peer, latest_ids) if latest_ids else {}
    return {key: versions.get(offer.newest, offer) for key, offer in offers.items()}


def read_offers(peer: Peer, keys: Collection[MsgId]) -> dict[MsgId, Offer]:
    """Return the offers and needs among these messages."""
    rows = read_both(peer, _OFFERS, as_list(keys))
    return {offer.id: offer for offer in map(_offer_from_row, rows)}


def own_offers(peer: Peer, before: int = sys.maxsize) -> Iterator[Offer]:
    """Yield the owner's undeleted offers before a ``received_no``, the newest first."""
    return offers_by(peer, [peer.id], before)


def offers_by(peer: Peer, authors: Iterable[FeedId], before: int = sys.maxsize) -> Iterator[Offer]:
    """Yield the undeleted offers of some keys before a ``received_no``, the newest first."""
    rows = [row for author in authors for row in read_both(peer, _BY_AUTHOR, author, before)]
    offers = _read_in_order(peer, sorted(rows, key=itemgetter(1), reverse=True))
    return (offer for offer in offers if not offer.is_deleted)


def earlier_offers(peer: Peer, now_ms: float) -> list[Offer]:
    """Return the open or promised offers that the owner's replaced keys made in circles.

    These are unlisted, and the owner can make them again. One with the title of an offer by the
    present key counts as made again and is left out, like one that the steward hides.
    """
    earlier: list[Offer] = []
    scopes = read_scopes(peer)
    for scope in scopes:
        if not (old_keys := scope.community.own_earlier):
            continue
        rows = [
            row
            for key in (peer.id, *old_keys)
            for row in read_both(peer, _BY_AUTHOR, key, sys.maxsize)
        ]
        rows.sort(key=itemgetter(1), reverse=True)
        # A circle can be carried on as a new one, and the owner may be in two such continuations.
        # Both have the old circle's offers, so take each offer only for the first that has it.
        offers = [offer for offer in _read_in_order(peer, rows) if scope_of(scopes, offer) is scope]
        seen_titles = {offer.title for offer in offers if offer.author == peer.id}
        for offer in offers:
            is_current = offer.status(now_ms) in {"open", "promised"}
            if is_current and offer.title not in seen_titles and not scope.hidden_version(offer):
                seen_titles.add(offer.title)
                earlier.append(offer)
    return earlier[:AUTHOR_OFFERS_MAX]


def current_offers(
    peer: Peer, now_ms: float, before: int = sys.maxsize, scope: Scope | None = None
) -> Iterator[Offer]:
    """Yield the open, unexpired, unhidden offers of replicated feeds, newest first.

    Promised ones are included. With a ``scope``, only what that circle lists is yielded.
    """
    network = network_of(peer, peer.id)
    rows = read_both(peer, _CURRENT, now_ms, AUTHOR_OFFERS_MAX, before)
    rows.sort(key=itemgetter(1), reverse=True)
    offers = _read_in_order(peer, (row for row in rows if _may_be_listed(peer, row[2])))
    listed = filter(scope.lists, offers) if scope else _without_unlisted(peer, offers)
    return (offer for offer in listed if cause_of(network, offer) is None)


def circle_offers(peer: Peer, scope: Scope, now_ms: float) -> list[Offer]:
    """Return what can be asked for in a circle, newest first, and then what is lent out.

    Anything else that is promised is left out, since it does not come back.
    """
    network = network_of(peer, peer.id)
    rows = peer.private.views.read(_CURRENT, (now_ms, AUTHOR_OFFERS_MAX, sys.maxsize))
    listed = filter(scope.lists, _read_in_order(peer, rows))
    visible = (offer for offer in listed if cause_of(network, offer) is None)
    current = (offer for offer in visible if offer.comes_back or not offer.promises)
    return sorted(current, key=lambda offer: bool(offer.promises))


def due_offers(peer: Peer, now_ms: float) -> list[Offer]:
    """Return the owner's unpromised offers that expire soon or have expired, the earliest first."""
    rows = read_both(peer, _DUE, peer.id, now_ms + REMINDER_MS, CHUNK_ROWS)
    offers = _read_in_order(peer, sorted(rows, key=itemgetter(1)))
    return list(_without_unlisted(peer, offers))[:CHUNK_ROWS]


def _without_unlisted(peer: Peer, offers: Iterable[Offer]) -> Iterator[Offer]:
    """Yield the public offers, and those that a circle of the owner lists."""
    # The owner's circles are read once, and not at all if every offer is public.
    scopes = None
    for offer in offers:
        if offer.group and scopes is None:
            scopes = read_scopes(peer)
        if not offer.group or any(scope.lists(offer) for scope in scopes or ()):
            yield offer


def promised_ms(peer: Peer, offer: Offer) -> float:
    """Return when the mark of an offer's promise arrived, or 0."""
    rows = read_both(peer, _PROMISED, offer.id, offer.author, offer.group or "")
    return max(float(at_ms or 0) for (at_ms,) in rows)


def closed_ms(peer: Peer, offer: Offer) -> float:
    """Return when the message that closed an offer arrived, or 0."""
    return max((float(at_ms) for (at_ms,) in read_both(peer, _CLOSED, offer.id)), default=0)


def withheld_numbers(peer: Peer) -> list[int]:
    """Return the ``received_no`` of the circles' offers that search must leave out.

    They have a later version, or their card is deleted or hidden by the steward.
    """
    # The query looks for an offer's group and first version, joined into one string.
    hidden = [circle.readers + key for circle in peer.circles.joined() for key in circle.hidden]
    rows: list[Any] = peer.private.views.read(_WITHHELD, (as_list(hidden),))
    return [number for (number,) in rows]


def cause_of(network: SocialNetwork, offer: Offer) -> Cause | None:
    """Return why the owner hides an offer, such as a block or a mute; None if they do not."""
    text = f"{offer.title}\n{offer.text}\n{offer.area}"
    return network.cause_of(offer.author, {"text": text}, offer.id)


def _offer_from_row(row: tuple[bytes, str, int, int, str | None, str, MsgId | None, int]) -> Offer:
    """Return the offer as it was published, updated with what later messages say about it."""
    published, state, expires_ms, left_thousandths, unit, promises, latest_id, is_deleted = row
    offer = msgspec.json.decode(published, type=Offer)
    if is_deleted:
        offer = msgspec.structs.replace(offer, title="", text="", area="", counted="", image=None)
    whole = offer.quantity
    # A published remainder counts only in the quantity's unit, and only below the whole quantity.
    is_part = whole and unit == whole.unit and 0 <= left_thousandths < whole.thousandths
    return msgspec.structs.replace(
        offer,
        state="closed" if latest_id or is_deleted else state,
        latest=latest_id,
        is_deleted=bool(is_deleted),
        expires_ms=expires_ms,
        promises=tuple(sorted(msgspec.json.decode(promises))),
        left=amount_of(left_thousandths, unit) if unit and is_part else None,
    )


def _may_be_listed(peer: Peer, feed: FeedId) -> bool:
    """Return whether this peer replicates a feed, or the owner blocks it."""
    # Leaving blocked feeds out here would reveal private blocks to a public token. ``cause_of``
    # applies the blocks later, and only those that the caller may know of.
    return peer.replicates(feed) or peer.real_relation(feed) == BLOCKS


def _read_in_order(peer: Peer, rows: Iterable[Sequence[object]]) -> Iterator[Offer]:
    """Yield the offers whose ids begin these rows, reading a chunk only when it is needed."""
    keys = (MsgId(str(row[0])) for row in rows)
    while chunk := list(islice(keys, CHUNK_ROWS)):
        offers = read_offers(peer, chunk)
        yield from (offers[key] for key in chunk if key in offers)


class Filter(msgspec.Struct, frozen=True):
    """The criteria of a list. An empty member matches everything."""

    list: str = "all"
    """One of ``LISTS``."""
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
    """The offer or need for which a match was looked for."""
    found: Offer


def list_offers(
    peer: Peer,
    wanted: Filter,
    now_ms: float,
    limit: int,
    after: MsgId | None = None,
    scope: Scope | None = None,
) -> list[Offer]:
    """Return up to ``limit`` offers, the newest first, beginning after the offer ``after``.

    With a ``scope``, only that circle's offers are returned.
    """
    previous = peer.log.get(after) if after else None
    before = previous.received_no if previous else sys.maxsize
    is_own = wanted.list == "own"
    offers = own_offers(peer, before) if is_own else current_offers(peer, now_ms, before, scope)
    # ``own_offers`` ignores the scope. ``has`` accepts any offer that was made to the circle,
    # whereas ``lists`` would drop those that are edited or hidden, or whose author has left.
    if scope:
        offers = filter(scope.has, offers)
    return list(islice(filter(wanted.admits, offers), limit))


def find_matches(peer: Peer, now_ms: float, offer: Offer | None = None) -> list[Match]:
    """Return the best matches for an offer, or for all of the owner's offers and needs."""
    sought = [offer] if offer else list(islice(own_offers(peer), AUTHOR_OFFERS_MAX))
    if not any(candidate.status(now_ms) == "open" for candidate in sought):
        return []
    return match(sought, islice(current_offers(peer, now_ms), COMPARED_MAX), now_ms)[:MATCHES_MAX]


def match(sought: Sequence[Offer], others: Iterable[Offer], now_ms: float) -> list[Match]:
    """Match each of ``others`` with at most one of ``sought``.

    Matches by a word of the title come before matches by kind, and else keep their order.
    """
    by_clue: defaultdict[str, list[tuple[Offer, set[str]]]] = defaultdict(list)
    for offer in sought:
        for clue in _clues(offer):
            by_clue[clue].append((offer, _significant_words(offer.area)))
    ranked = []
    for other in others:
        other_area = _significant_words(other.area)
        fitting = (
            (clue.startswith("#"), Match(offer, other))
            for clue in _clues(other)
            for offer, area in by_clue.get(clue, ())
            if (not other_area or not area or other_area & area) and _can_meet(offer, other, now_ms)
        )
        ranked += list(islice(fitting, 1))
    return [pair for _is_by_kind, pair in sorted(ranked, key=itemgetter(0))]


def _can_meet(offer: Offer, other: Offer, now_ms: float) -> bool:
    return (
        offer.side != other.side
        and offer.author != other.author
        and offer.group == other.group
        and offer.status(now_ms) == other.status(now_ms) == "open"
        and max(offer.from_ms or 0, other.from_ms or 0) < min(offer.expires_ms, other.expires_ms)
    )


def _clues(offer: Offer) -> list[str]:
    """Return what an offer can match by: the words of its title, and last its kind as ``#kind``."""
    words = sorted(word for word in _significant_words(offer.title) if not word.isdigit())
    return [*words, f"#{offer.kind}"] if offer.kind else words


def _significant_words(text: str) -> set[str]:
    """Return the significant words without a plural ``s``, or all words if none is significant."""
    words = set(re.findall(r"\w+", search_key(text)))
    return {word.removesuffix("s") for word in words - _STOP_WORDS if len(word) > 2} or words


@lru_cache(maxsize=8)  # ``Filter.admits`` asks for the same two filters for every offer
def _filter_for(typed: str) -> Callable[[str], bool]:
    """Return a test for the typed words that ignores punctuation, unless nothing else was typed."""
    # An apostrophe after one or two letters may be that of l'eau, which the filter understands.
    text = re.sub(r"(?<=\w{3})['\u2019]", " ", typed)
    # The Unicode categories P and S are punctuation and symbols.
    characters = (
        sign if sign in "'\u2019" or unicodedata.category(sign)[0] not in "PS" else " "
        for sign in text
    )
    return word_filter("".join(characters).strip() or typed)
