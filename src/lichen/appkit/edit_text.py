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
    """Return a published text with ``@Name`` in place of its links to people, for editing.

    The text is returned unchanged unless saving it would give exactly the same links again.
    ``writers`` are the people of its thread or chat, whom a name can mean besides the owner's
    contacts.
    """
    typed = unlink_names(text)
    if typed == text:
        return text
    relinked = await asyncio.to_thread(
        resolve, peer, peer.id, typed, None, writers, is_private=is_private
    )
    return typed if relinked.text == text else text
