"""The lists of polls in their order. ``which`` is one of ``queries.LISTS``. Thread-safe.

The message that opens a poll has its time and kind. So a list with old polls is sorted first, and
each poll is counted when its turn comes. The board is sorted by answers, and counts all tasks.
"""

import heapq
import sys
from collections.abc import Iterable, Iterator, Sequence
from functools import partial
from itertools import groupby, islice

from lichen.apps.circles import board, current, queries, repeats
from lichen.apps.circles.content import POLL, is_for_board
from lichen.apps.circles.polls import moves
from lichen.apps.circles.rules import Tally
from lichen.apps.circles.tallies import versions_of
from lichen.feed.message import MsgId
from lichen.sdk import Circle, Peer, Statement


def concerning_owner(peer: Peer, which: str, now_ms: float) -> Iterable[Tally]:
    """Return a list of the polls that concern the owner."""
    if which in queries.CURRENT_LISTS:
        return queries.select(peer, queries.concerning_owner(peer, now_ms), which, now_ms)
    found = _newest_first(peer, queries.own_places(peer), which)
    return _select(peer, (each for each in found if queries.is_valid(peer, each)), which, now_ms)


def in_circle(peer: Peer, circle: Circle, which: str, now_ms: float) -> Iterable[Tally]:
    """Return a list of the polls of a circle."""
    if which in queries.CURRENT_LISTS:
        return queries.select(peer, queries.in_circle(peer, circle, now_ms), which, now_ms)
    return _select(peer, _history(peer, circle, which), which, now_ms)


def in_street(peer: Peer, circle: Circle, which: str, now_ms: float) -> Iterable[Tally]:
    """Return a list of the polls of a circle and its earlier ones, as ``moves.in_street`` has."""
    if which in queries.CURRENT_LISTS:
        return queries.select(peer, moves.in_street(peer, circle, now_ms), which, now_ms)
    earlier = peer.circles.community(circle).before(circle)
    street = [circle, *earlier] if earlier else []
    repetitions = [each for one in street for each in _repetitions(peer, one)]
    old = (moves.not_repeated(peer, _history(peer, one, which), repetitions) for one in earlier)
    found = heapq.merge(_history(peer, circle, which), *old, key=queries.newest_first)
    return _select(peer, found, which, now_ms)


def page(tallies: Iterable[Tally], start: int, end: int) -> list[Tally]:
    """Return a part of a list, and count no poll that comes after it."""
    return [*islice(tallies, min(start, sys.maxsize), min(end, sys.maxsize))]


def _select(peer: Peer, tallies: Iterable[Tally], which: str, now_ms: float) -> Iterable[Tally]:
    if which == "board":
        return queries.select(peer, tallies, which, now_ms)
    return (each for each in tallies if queries.select(peer, [each], which, now_ms))


def _history(peer: Peer, circle: Circle, which: str) -> Iterator[Tally]:
    return (each for each in _newest_first(peer, [circle.id], which) if queries.is_in(each, circle))


def _repetitions(peer: Peer, circle: Circle) -> list[Tally]:
    """Return the polls of a circle that name an original."""
    headings = current.read_once(peer, circle.id, repeats.read_headings)
    keys = (key for each in headings if each.original for key in versions_of(peer, each.key))
    return queries.of_circle(peer, circle, keys)


def _newest_first(peer: Peer, places: Sequence[str], which: str) -> Iterator[Tally]:
    """Count the polls of some places one by one. Those of one time come as they are filed."""
    order, polls = _filed(peer, places)
    times = {
        key: board.time_of(poll)
        for key, poll in polls.items()
        if which != "board" or is_for_board(poll.content)
    }
    for at_ms, keys in groupby(sorted(times, key=lambda key: -times[key]), times.__getitem__):
        # A replaced poll appears at the time of its replacement, unless that has only just arrived.
        counted = queries.tallies_of(peer, keys)
        due = [each for each in counted if times.setdefault(each.poll.key, at_ms) == at_ms]
        yield from sorted(due, key=partial(position, order))


def _filed(peer: Peer, places: Sequence[str]) -> tuple[dict[MsgId, int], dict[MsgId, Statement]]:
    """Return the position of each id in some places, and the polls that the ids may stand for."""
    order: dict[MsgId, int] = {}
    polls: dict[MsgId, Statement] = {}
    for place in places:
        keys, asked = current.read_once(peer, place, _read_place)
        polls |= {each.key: each for each in asked}
        for key in keys:
            order.setdefault(key, len(order))
    elsewhere = queries.tallies_of(peer, (key for key in order if key not in polls))
    return order, polls | {each.poll.key: each.poll.statement for each in elsewhere}


def _read_place(place: str, statements: Sequence[Statement]) -> tuple[list[MsgId], list[Statement]]:
    """Return the ids of a place's polls, and the polls whose versions must all be in it too."""
    polls = (each for each in statements if each.type == POLL)
    asked = [each for each in polls if place in (each.content.get("circle"), *each.readers.split())]
    return current.poll_keys(place, statements), asked


def position(order: dict[MsgId, int], tally: Tally) -> int:
    """Return the first position of an id that stands for a poll."""
    keys = {tally.poll.key}
    if tally.replaced_by is None:
        keys |= tally.versions.keys() - {each.key for each in tally.closed_versions}
    return min(order.get(key, len(order)) for key in keys)
