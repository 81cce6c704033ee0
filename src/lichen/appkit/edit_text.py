"""The text of a message, as a form for editing shows it."""

import asyncio
from collections.abc import Collection

from lichen.feed.message import FeedId
from lichen.node.interface.peer import Peer
from lichen.people.mentions import resolve
from lichen.text.names import unlink_names


async def as_typed(
    peer: Peer, text: str, writers: Collection[FeedId] = (), *, is_private: bool = False
) -> str:
    """Return a text with ``@Name`` for its mentions, if saving that links the same people."""
    typed = unlink_names(text)
    if typed == text:
        return text
    again = await asyncio.to_thread(
        resolve, peer, peer.id, typed, None, writers, is_private=is_private
    )
    return typed if again.text == text else text
