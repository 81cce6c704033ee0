"""Whether others also see a deadline as past, so that one wrong clock cannot end a poll.

The closer's peer closes a poll by itself after the deadline, and a close is final. So ``closes.py``
wants a second clock: that of a phone which is signed in on this computer, that of another peer, or
the date of a voter's message. A *reading* is the time that a phone or a peer last told. It does not
advance in between.

A *host* runs the peers of other members on one computer. They all have one clock, so they confirm
nothing to each other.

``is_overdue(poll, time)`` says whether the poll's deadline is before that time, and is False if it
has none. The *closer* is who may end a poll with a *close*. A poll's ``electors`` are the members
of its circle or conversation.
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

    A voter's message helps only if it is dated after the deadline by its author's clock. One such
    sign is enough, and it may come from a stranger: this guards against a wrong clock, not against
    a lie.
    """
    # Outside circles and conversations there is no list of voters, so those who answered stand in.
    voters = queries.electors(tally) or [answer.author for answer in tally.count.answers]
    written_ms = (last_written_ms(peer, feed) for feed in _on_other_computers(peer, voters))
    return any(
        queries.is_overdue(tally.poll, time_ms) for time_ms in (*_clocks_ms(peer), *written_ms)
    )


def is_contradicted(peer: Peer, tally: Tally) -> bool:
    """Return whether other clocks are known, and all are well before the deadline.

    This stops even a close by hand, unless that says ``anyway``. Without any other clock the result
    is False, so a computer on its own can still close by hand. Call it in the event loop.
    """
    clocks_ms = _clocks_ms(peer)
    # A voter's message can confirm the deadline although all readings are before it.
    if not clocks_ms or is_confirmed(peer, tally):
        return False
    return not queries.is_overdue(tally.poll, max(clocks_ms) + TOLERANCE_MS)


def check_ahead(peer: Peer, poll: Poll) -> None:
    """Raise ApiError if a new poll's deadline has passed on all phones. Call it in the event loop.

    If the own clock is behind, such a poll would close as soon as that is corrected.
    """
    # Unlike a reading, an estimate advances: it is the time that a recently seen phone should show
    # now. The earliest is taken, so that one phone whose clock is ahead cannot refuse a poll.
    estimates_s = peer.replication.phone_estimates()
    if estimates_s and queries.is_overdue(poll, 1000 * min(estimates_s) - TOLERANCE_MS):
        problem = N_("By the clocks of the phones, this deadline has already passed.")
        raise ApiError("refused", problem, N_("Check the date on the phones and on the computer."))


def arrived_early(tally: Tally) -> bool:
    """Return whether a close was received well before the deadline, whatever time it claims.

    A closer could end a poll early, and hide that with a false date. The time of receipt is by this
    peer's own clock, so it reveals that. Readers are shown a note, and the close still counts.
    """
    if tally.close is None:
        return False
    return not queries.is_overdue(tally.poll, tally.close.statement.received_ms + TOLERANCE_MS)


def _clocks_ms(peer: Peer) -> list[float]:
    """Return the readings of other peers and of phones, as Unix times."""
    readings_s = (*peer.replication.clock_readings().values(), *peer.replication.phone_readings())
    return [1000 * reading_s for reading_s in readings_s]


def _on_other_computers(peer: Peer, feeds: Sequence[FeedId]) -> list[FeedId]:
    """Return the feeds that are not signed on this computer, and so have another clock.

    A member whose folder was deleted here is not in ``feeds_here``, although their messages were
    dated by this clock. The circles still know their host.
    """
    feeds_here = peer.replication.feeds_here()
    # This has the host of each hosted person. ``feeds_here`` are those that this computer signs.
    hosts = peer.hosts()
    return [feed for feed in feeds if feed not in feeds_here and hosts.get(feed) not in feeds_here]


def last_written_ms(peer: Peer, feed: FeedId) -> float:
    """Return the date of a feed's newest stored message; 0 if there is none.

    It is at most the time of its receipt, so a date in the future proves nothing.
    """
    last_sequence = peer.log.received(feed)
    # ``received`` is the sequence of the feed's newest stored message, or 0. ``run`` reads a range
    # of sequences, here only that one.
    rows = peer.log.run(feed, last_sequence, last_sequence, 1) if last_sequence else []
    return min(decode_row(rows[0]).timestamp, rows[0].received_ms) if rows else 0
