"""The ids under which the read marks of chats are stored, for the chats and their notifications."""

import hashlib
from collections.abc import Iterable

from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import msg_id_from_bytes, msg_key_bytes
from lichen.node.interface.peer import Peer
from lichen.node.private.messages import Opened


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
