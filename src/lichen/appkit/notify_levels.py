"""Which messages of a chat notify the owner: all, only mentions and replies, or none.

Each choice is a private *fact* of the kind ``FACT``: a value that the owner publishes encrypted for
themselves. It is named after its chat. The app ``activity`` has the page and method that set it.
"""

import hashlib
from collections.abc import Iterable

from lichen.feed.message import FeedId
from lichen.node.interface.peer import Peer

FACT = "chat-notify"
ALL = "all"
MENTIONS = "mentions"
OFF = "off"


def chat_name(peer: Peer, group: str | None, people: Iterable[FeedId] = ()) -> str:
    """Return the name of a chat's fact: its group, or a hash of the others in a conversation.

    All of the owner's ids are left out, so the name stays the same after a move to a new identity.
    """
    others = sorted(set(people).difference(peer.private.own_ids))
    return group or hashlib.sha256(" ".join(others).encode()).hexdigest()


def levels_of(peer: Peer) -> dict[str, str]:
    """Return the level of each chat that does not have ``ALL``, by ``chat_name``. Thread-safe."""
    facts = peer.private.facts.all(FACT)
    return {name: str(level) for name, level in facts.items() if level in (MENTIONS, OFF)}


def level_of(peer: Peer, group: str | None, people: Iterable[FeedId] = ()) -> str:
    """Return the level of a group or, if that is None, of the conversation among ``people``."""
    return levels_of(peer).get(chat_name(peer, group, people), ALL)
