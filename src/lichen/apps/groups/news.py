"""The app's items under Requests: the open invitations of unknown people."""

import asyncio

from lichen.apps.groups.pages.paths import path_of
from lichen.sdk import ActivityItem, Peer, cached
from lichen.text.chat import chat_words
from lichen.words import N_


async def items(peer: Peer, _now_ms: float) -> list[ActivityItem]:
    """Return the invitations from unknown people, as activity items.

    The cache depends on the whole log: an invitation needs the first message of its group.
    """
    await peer.groups.folded()
    basis = peer.private.views.changes("groups"), peer.log.last_no
    return await asyncio.to_thread(cached, peer, _items, basis)


def _items(peer: Peer) -> list[ActivityItem]:
    return [
        ActivityItem(
            f"invitation {each.message}",
            each.message,
            each.invited_by,
            N_("{name} invites you", name="{name}"),
            chat_words(each.text),
            f"{path_of(each.root)}/invitation",
            stored.received_ms,
            is_private=True,
            is_request=True,
            kind="invitation",
        )
        for each in peer.groups.invitations()
        if each.is_request and (stored := peer.log.get(each.message))
    ]
