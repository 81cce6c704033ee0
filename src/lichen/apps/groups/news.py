"""The groups app's items in Activity and under Requests: open invitations, mentions and replies.

Activity is the owner's list of notifications, and calls ``items`` often. An invitation from
somebody whom the owner does not know is a *request*, and is listed apart.
"""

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
    """Return the open invitations, then the mentions of the owner and replies in groups."""
    await peer.groups.folded()
    # The invitations are cached until one of these changes. Any new message counts, because an
    # invitation is valid only with the first message of its group. An invitation that a used link
    # or poster will accept (``pending``) is not listed.
    basis = peer.private.views.changes("groups"), peer.log.last_no, peer.circles.pending()
    mentions = [mention for mention in await chat_mentions(peer) if mention.group]
    return await asyncio.to_thread(
        lambda: cached(peer, _invitation_items, basis) + _with_read_state(peer, mentions)
    )


def _with_read_state(peer: Peer, mentions: Sequence[ChatMention]) -> list[ActivityItem]:
    """Return the mentions, each marked as read if its group's chat was read that far."""
    groups = filter(None, map(peer.groups.get, {mention.group or "" for mention in mentions}))
    read_to_by_group: dict[str | None, int] = {
        info.id: read_to(peer, Group(info, "")) for info in groups
    }
    return [
        replace(mention, is_read=mention.received_no <= read_to_by_group.get(mention.group, 0))
        for mention in mentions
    ]


def _invitation_items(peer: Peer) -> list[ActivityItem]:
    return [
        ActivityItem(
            id=f"invitation {invitation.message}",
            message=invitation.message,
            author=invitation.invited_by,
            # The placeholder is kept, for Activity to fill in the author's name.
            sentence=N_("{name} invites you", name="{name}"),
            text=chat_words(invitation.text),
            path=f"{path_of(invitation.root)}/invitation",
            at_ms=stored.received_ms,
            is_private=True,
            is_request=invitation.is_request,
            kind="invitation",
        )
        for invitation in peer.groups.invitations()
        if (stored := peer.log.get(invitation.message))
    ]
