"""Notes that a private circle or poll was seen, so that its chat does not count it as unread."""

from lichen.apps.circles.rules import Tally
from lichen.sdk import Peer, Statement


def mark_read(peer: Peer, statement: Statement) -> None:
    """Mark the first message of a private circle or poll as read. A public one needs no mark."""
    # The id is a keyed hash, so that the stored read marks do not reveal the message.
    mark_id = peer.private.mark_of(statement.key.encode())
    if statement.readers and peer.read_to(mark_id) < statement.received_no:
        peer.mark_read(mark_id, statement.received_no)


def mark_poll_read(peer: Peer, tally: Tally) -> None:
    """Mark all versions of a poll as read. Each change of its options is a message of its own."""
    for version in tally.versions.values():
        mark_read(peer, version.statement)
