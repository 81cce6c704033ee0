"""The app's items in Activity and under Requests: open invitations, mentions and replies."""

import asyncio
from collections.abc import Sequence

from msgspec.structs import replace

from lichen.appkit.mention_news import ChatMention, chat_mentions
from lichen.apps.groups.pages.paths import path_of
from lichen.apps.groups.queries import Group, read_to
from lichen.sdk import ActivityItem, Peer, cached
from lichen.text.chat import chat_words
from lichen.words import N_


async def items(peer: Peer, _now_ms: float) -> list[ActivityItem]:
    """Return the items. The invitations of unknown people are requests.

    The cache depends on the whole log: an invitation needs the first message of its group.
    """
    await peer.groups.folded()
    basis = peer.private.views.changes("groups"), peer.log.last_no, peer.circles.pending()
    mentions = [each for each in await chat_mentions(peer) if each.group]
    return await asyncio.to_thread(lambda: cached(peer, _items, basis) + _marked(peer, mentions))


def _marked(peer: Peer, mentions: Sequence[ChatMention]) -> list[ActivityItem]:
    groups = filter(None, map(peer.groups.get, {each.group or "" for each in mentions}))
    marks: dict[str | None, int] = {info.id: read_to(peer, Group(info, "")) for info in groups}
    return [
        replace(each, is_read=each.received_no <= marks.get(each.group, 0)) for each in mentions
    ]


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
            is_request=each.is_request,
            kind="invitation",
        )
        for each in peer.groups.invitations()
        if (stored := peer.log.get(each.message))
    ]
