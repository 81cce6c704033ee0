"""What is read in chats: the ids under which read marks are stored, and a newcomer's history."""

import hashlib
from collections.abc import Iterable
from typing import NamedTuple

from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import msg_id_from_bytes, msg_key_bytes
from lichen.node.interface.peer import Peer
from lichen.node.private.messages import Opened


class History(NamedTuple):
    """The messages that are never unread: written before a time, and received up to a number."""

    before_ms: int = 0
    last_no: int = 0

    def has(self, written_ms: float, received_no: int) -> bool:
        """Return whether a message is one of them."""
        return written_ms < self.before_ms and received_no <= self.last_no


def mark_of_group(group: str, thread: MsgId | None = None) -> MsgId:
    """Return the id for a group's chat, or for one of its threads.

    It differs from the thread's id, because a group can reply privately to a public thread.
    """
    parts = msg_key_bytes(MsgId(group)) + (msg_key_bytes(thread) if thread else b"")
    return msg_id_from_bytes(hashlib.sha256(parts).digest())


def mark_of_conversation(peer: Peer, people: Iterable[FeedId]) -> MsgId:
    """Return the id for a conversation. It names the owner's first identity, to survive a move."""
    own = peer.private.own_ids
    named = sorted(set(people).difference(own) | {own[-1]})
    return peer.private.mark_of(hashlib.sha256("\n".join(named).encode()).digest())


def is_read_in_chat(peer: Peer, post: Opened) -> bool:
    """Return whether the owner has read a post's chat up to that post."""
    mark = mark_of_group(post.group) if post.group else mark_of_conversation(peer, post.recps)
    return post.stored.received_no <= peer.read_to(mark)
