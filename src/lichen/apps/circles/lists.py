"""The lists of polls in their order, for pages and methods. Thread-safe.

``which`` is one of ``queries.LISTS``. "waiting", "promises" and "open" need only the *current*
polls, whose tallies (states and counts) are in memory. "all", "closed" and "board" also have the
*old* ones, which were finished more than a month ago. Counting a circle's whole history for each
page would be slow, so these lists are lazy, and callers take a part with ``page``.

The message that opens a poll has its time and kind. So a list with old polls is sorted first, and
each poll is counted when its turn comes. The *board*, a circle's list of tasks, is sorted by
answers, and so counts all tasks.

A *place* is an id under which the index files polls: a circle, a private group or the owner. A poll
can be *replaced* by a new version, such as with other dates. The old version's id then stands for
the current version. But an old version that was closed keeps its own result, and stands for itself.
"""

import heapq
import sys
from collections.abc import Iterable, Iterator, Sequence
from functools import partial
from itertools import groupby, islice

from lichen.apps.circles import current, queries, repeats
from lichen.apps.circles.content import POLL, is_for_board, time_of
from lichen.apps.circles.polls import moves
from lichen.apps.circles.rules import Tally
from lichen.apps.circles.tallies import versions_of
from lichen.feed.message import MsgId
from lichen.sdk import Circle, Peer, Statement


def concerning_owner(peer: Peer, which: str, now_ms: float) -> Iterable[Tally]:
    """Return a list of the polls that concern the owner."""
    if which in queries.CURRENT_LISTS:
        return queries.select(peer, queries.concerning_owner(peer, now_ms), which, now_ms)
    tallies = _newest_first(peer, queries.own_places(peer), which)
    return _select(
        peer, (tally for tally in tallies if queries.is_valid(peer, tally)), which, now_ms
    )


def in_circle(peer: Peer, circle: Circle, which: str, now_ms: float) -> Iterable[Tally]:
    """Return a list of the polls of a circle."""
    if which in queries.CURRENT_LISTS:
        return queries.select(peer, queries.in_circle(peer, circle, now_ms), which, now_ms)
    return _select(peer, _history(peer, circle, which), which, now_ms)


def in_street(peer: Peer, circle: Circle, which: str, now_ms: float) -> Iterable[Tally]:
    """Return a list of the polls of a circle and of the earlier circles that it continues.

    Together these are a *street*. As in ``moves.in_street``, an earlier circle's poll is left out
    if it was asked again in a later one.
    """
    if which in queries.CURRENT_LISTS:
        return queries.select(peer, moves.in_street(peer, circle, now_ms), which, now_ms)
    earlier = peer.circles.community(circle).before(circle)
    # A circle that continues none has nothing to leave out.
    street = [circle, *earlier] if earlier else []
    repetitions = [tally for street_circle in street for tally in _repetitions(peer, street_circle)]
    old_histories = (
        moves.not_repeated(peer, _history(peer, old_circle, which), repetitions)
        for old_circle in earlier
    )
    tallies = heapq.merge(_history(peer, circle, which), *old_histories, key=queries.newest_first)
    return _select(peer, tallies, which, now_ms)


def page(tallies: Iterable[Tally], start: int, end: int) -> list[Tally]:
    """Return a part of a list, and count no poll that comes after it."""
    # ``islice`` refuses larger numbers.
    return [*islice(tallies, min(start, sys.maxsize), min(end, sys.maxsize))]


def _select(peer: Peer, tallies: Iterable[Tally], which: str, now_ms: float) -> Iterable[Tally]:
    """Return the polls that belong in a list, lazily and in their order, except for the board."""
    if which == "board":
        return queries.select(peer, tallies, which, now_ms)
    return (tally for tally in tallies if queries.select(peer, [tally], which, now_ms))


def _history(peer: Peer, circle: Circle, which: str) -> Iterator[Tally]:
    """Yield all polls of a circle, including the old ones, the newest first."""
    return (
        tally for tally in _newest_first(peer, [circle.id], which) if queries.is_in(tally, circle)
    )


def _repetitions(peer: Peer, circle: Circle) -> list[Tally]:
    """Return the polls of a circle that say which earlier circle's poll they ask again."""
    headings = current.read_once(peer, circle.id, repeats.read_headings)
    keys = (
        key for heading in headings if heading.original for key in versions_of(peer, heading.key)
    )
    return queries.of_circle(peer, circle, keys)


def _newest_first(peer: Peer, places: Sequence[str], which: str) -> Iterator[Tally]:
    """Count and yield the polls of some places, the newest first.

    Those with the same time come in the order in which they are filed.
    """
    order, polls = _filed(peer, places)
    times = {
        key: time_of(poll)
        for key, poll in polls.items()
        if which != "board" or is_for_board(poll.content)
    }
    for at_ms, keys in groupby(sorted(times, key=lambda key: -times[key]), times.__getitem__):
        # A replaced poll appears once, at the time of its replacement. If that has arrived since
        # ``times`` was made, it has no turn of its own, and ``setdefault`` gives it this one.
        counted = queries.tallies_of(peer, keys)
        due = [tally for tally in counted if times.setdefault(tally.poll.key, at_ms) == at_ms]
        yield from sorted(due, key=partial(position, order))


def _filed(peer: Peer, places: Sequence[str]) -> tuple[dict[MsgId, int], dict[MsgId, Statement]]:
    """Return the position of each id in some places, and the polls that the ids may stand for.

    The polls are the messages that open them, by id.
    """
    order: dict[MsgId, int] = {}
    polls: dict[MsgId, Statement] = {}
    for place in places:
        keys, own_polls = current.read_once(peer, place, _read_place)
        polls |= {poll.key: poll for poll in own_polls}
        for key in keys:
            order.setdefault(key, len(order))
    # Some ids, such as those of public polls that the owner has asked or answered, may stand for a
    # version that is filed elsewhere. Only counting finds that.
    elsewhere = queries.tallies_of(peer, (key for key in order if key not in polls))
    return order, polls | {tally.poll.key: tally.poll.statement for tally in elsewhere}


def _read_place(place: str, statements: Sequence[Statement]) -> tuple[list[MsgId], list[Statement]]:
    """Return the ids of a place's polls, and the polls whose versions must all be in it too.

    The latter are the polls whose circle, or one of whose readers, is this place. A new version has
    the same circle and readers, so it is filed here as well.
    """
    polls = (statement for statement in statements if statement.type == POLL)
    own_polls = [
        poll for poll in polls if place in (poll.content.get("circle"), *poll.readers.split())
    ]
    return current.poll_keys(place, statements), own_polls


def position(order: dict[MsgId, int], tally: Tally) -> int:
    """Return the first position in ``order`` of an id that stands for a tally; else the end."""
    keys = {tally.poll.key}
    if tally.replaced_by is None:
        keys |= tally.versions.keys() - {version.key for version in tally.closed_versions}
    return min(order.get(key, len(order)) for key in keys)
