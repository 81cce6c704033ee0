"""Notes that a private circle or poll was seen, so that its chat does not count it as unread."""

from lichen.apps.circles.rules import Tally
from lichen.sdk import Peer, Statement


def mark_read(peer: Peer, statement: Statement) -> None:
    """Mark one message as read."""
    mark = peer.private.mark_of(statement.key.encode())
    if statement.readers and peer.read_to(mark) < statement.received_no:
        peer.mark_read(mark, statement.received_no)


def mark_poll_read(peer: Peer, tally: Tally) -> None:
    """Mark all versions of a poll as read."""
    for each in tally.versions.values():
        mark_read(peer, each.statement)
