"""What becomes of the polls of a circle that is continued. Thread-safe.

Those who follow a deputy stay in the old circle, so all that needs no steward goes on there.
"""

from collections.abc import Iterator

from lichen.apps.circles import board, queries
from lichen.apps.circles.api import Note
from lichen.apps.circles.content import SIGN_UP, TASK
from lichen.apps.circles.membership.stewardship import continuation, followed
from lichen.apps.circles.rules import OPEN, Tally
from lichen.feed.message import MsgId
from lichen.sdk import ApiError, Circle, Peer
from lichen.words import N_


def left_behind(peer: Peer, old: Circle, new: Circle, now_ms: float) -> list[Tally]:
    """Return the open polls of a circle that its continuation should ask again, and has not."""
    asked = queries.in_circle(peer, new)
    still_open = queries.select(peer, queries.in_circle(peer, old), "open", now_ms)
    if old.is_continued_by_deputy(new):
        still_open = [each for each in still_open if not _stays(each, old)]
    return [each for each in still_open if not queries.repetition(each, asked)]


def staying(peer: Peer, old: Circle, new: Circle, now_ms: float) -> list[Tally]:
    """Return the open polls and tasks that go on in a circle that its deputy has continued."""
    tallies = queries.in_circle(peer, old) if old.is_continued_by_deputy(new) else []
    polls = [each for each in queries.select(peer, tallies, "open", now_ms) if _stays(each, old)]
    tasks = queries.select(peer, tallies, "board", now_ms)
    wanted = (board.NEEDED, board.TAKEN)
    return polls + [each for each in tasks if board.task_of(each, now_ms).status in wanted]


def place_again(peer: Peer, tally: Tally) -> MsgId | None:
    """Return the circle in which a poll is asked again, unless one is chosen. Raises ApiError."""
    new = followed(peer, tally.circle) if tally.circle else None
    if new is None:
        return tally.poll.circle
    if _is_stuck(peer, tally):
        words = N_("This question comes from a wider circle, which adds up the totals and decides.")
        raise ApiError("refused", words, N_("Ask for your circle's seat in the wider circle"))
    return new.id


def keeps_shifts(tally: Tally, place: Circle | None) -> bool:
    """Return whether the shifts of a rota need people again if it is asked again in a circle."""
    if tally.withdrawal is not None:
        return True
    if place is None or place.id == tally.poll.circle:
        return False
    return not (tally.circle and tally.circle.is_continued_by_deputy(place))


def notes(peer: Peer, tally: Tally) -> Iterator[Note]:
    """Yield that a poll was asked again, or that its copy waits for the old steward."""
    if queries.asked_again(peer, tally):
        yield Note("asked-again")
    if tally.circle is None or tally.poll.origin is None:
        return
    places = (tally.circle.id, tally.circle.continues)
    for copy in queries.copies_of(peer, tally.poll):
        if copy.poll.circle in places and copy.closer and _is_stuck(peer, copy):
            yield Note("old-copy", [copy.closer])


def _stays(tally: Tally, old: Circle) -> bool:
    poll = tally.poll
    return poll.kind in (SIGN_UP, TASK) or poll.origin is not None or tally.closer != old.steward


def _is_stuck(peer: Peer, tally: Tally) -> bool:
    """Return whether a poll is an open copy in a circle that its deputy has continued."""
    if tally.poll.origin is None or tally.state != OPEN or tally.withdrawal:
        return False
    return tally.circle is not None and continuation(peer, tally.circle) is not None
