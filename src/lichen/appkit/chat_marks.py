"""What counts as read in chats: the ids of their read marks, and a newcomer's history.

A *read mark* is the ``received_no``, or position in this peer's log, up to which the owner has
read. The store keeps read marks by message id. A chat has no such id, so one is derived here.
"""

import hashlib
from collections.abc import Iterable
from typing import NamedTuple

from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import msg_id_from_bytes, msg_key_bytes
from lichen.node.interface.peer import Peer
from lichen.node.private.messages import Opened


class History(NamedTuple):
    """The messages of a group from long before the owner was invited. None of them is unread.

    Otherwise a newcomer would be told of years of new messages. The default contains no message.
    """

    before_ms: int = 0
    """The messages were written before this time."""
    last_no: int = 0
    """The messages arrived up to this ``received_no``.

    The date of a later one may come from a wrong clock.
    """

    def has(self, written_ms: float, received_no: int) -> bool:
        """Return whether a message belongs to the history."""
        return written_ms < self.before_ms and received_no <= self.last_no


def mark_of_group(group: str, thread: MsgId | None = None) -> MsgId:
    """Return the id of the read mark of a group's chat, or of one of its threads.

    It differs from the thread's id, because a group can reply privately to a public thread.
    """
    parts = msg_key_bytes(MsgId(group)) + (msg_key_bytes(thread) if thread else b"")
    return msg_id_from_bytes(hashlib.sha256(parts).digest())


def mark_of_conversation(peer: Peer, people: Iterable[FeedId]) -> MsgId:
    """Return the id of a conversation's read mark. ``people`` may include the owner or not."""
    own_ids = peer.private.own_ids
    # The last own id is the owner's first identity, so the mark survives a move to a new one.
    participants = sorted(set(people).difference(own_ids) | {own_ids[-1]})
    # ``mark_of`` uses a secret key, so that the stored id does not reveal who talks to whom.
    return peer.private.mark_of(hashlib.sha256("\n".join(participants).encode()).digest())


def is_read_in_chat(peer: Peer, post: Opened) -> bool:
    """Return whether the owner has read a post's chat up to that post."""
    mark_id = mark_of_group(post.group) if post.group else mark_of_conversation(peer, post.recps)
    return post.stored.received_no <= peer.read_to(mark_id)
