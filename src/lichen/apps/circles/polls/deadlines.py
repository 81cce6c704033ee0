"""Whether others also see a deadline as past, so that one wrong clock cannot end a poll.

A host and its members have one clock, so they confirm nothing to each other.
"""

from collections.abc import Sequence

from lichen.apps.circles import queries
from lichen.apps.circles.content import Poll
from lichen.apps.circles.rules import Tally
from lichen.feed.message import FeedId
from lichen.sdk import ApiError, Peer, decode_row
from lichen.words import N_

TOLERANCE_MS = 60 * 60_000
"""How far two clocks may differ, or a reading be old, without a warning."""


def is_confirmed(peer: Peer, tally: Tally) -> bool:
    """Return whether a phone, another computer or a voter's message from one is past the deadline.

    Call it in the event loop.
    """
    voters = queries.electors(tally) or [each.author for each in tally.count.answers]
    written = (last_written_ms(peer, feed) for feed in _elsewhere(peer, voters))
    return any(queries.is_overdue(tally.poll, each) for each in (*_clocks_ms(peer), *written))


def is_contradicted(peer: Peer, tally: Tally) -> bool:
    """Return whether other clocks are known, and all are well before the deadline."""
    clocks = _clocks_ms(peer)
    if not clocks or is_confirmed(peer, tally):
        return False
    return not queries.is_overdue(tally.poll, max(clocks) + TOLERANCE_MS)


def check_ahead(peer: Peer, poll: Poll) -> None:
    """Raise ApiError if a new poll's deadline has passed on all phones. Call it in the event loop.

    If the own clock is behind, such a poll would close as soon as that is corrected.
    """
    estimates = peer.replication.phone_estimates()
    if estimates and queries.is_overdue(poll, 1000 * min(estimates) - TOLERANCE_MS):
        words = N_("By the clocks of the phones, this deadline has already passed.")
        raise ApiError("refused", words, N_("Check the date on the phones and on the computer."))


def arrived_early(tally: Tally) -> bool:
    """Return whether a close was received well before the deadline, whatever time it claims."""
    if tally.close is None:
        return False
    return not queries.is_overdue(tally.poll, tally.close.statement.received_ms + TOLERANCE_MS)


def _clocks_ms(peer: Peer) -> list[float]:
    readings = (*peer.replication.clock_readings().values(), *peer.replication.phone_readings())
    return [1000 * each for each in readings]


def _elsewhere(peer: Peer, feeds: Sequence[FeedId]) -> list[FeedId]:
    """Return those of the feeds whose newest message is from another computer.

    The circles still know the host of a member whose folder is deleted.
    """
    here = peer.replication.feeds_here()
    hosts = peer.hosts()
    return [feed for feed in feeds if feed not in here and hosts.get(feed) not in here]


def last_written_ms(peer: Peer, feed: FeedId) -> float:
    """Return the time of a feed's newest message; at most the time of its receipt."""
    last = peer.log.received(feed)
    newest = peer.log.run(feed, last, last, 1) if last else []
    return min(decode_row(newest[0]).timestamp, newest[0].received_ms) if newest else 0
