"""Reactions on pages: those of a page of cards, and the page on which one is chosen."""

import asyncio
import re

from lichen.apps.social.queries.cards import Timeline
from lichen.apps.social.queries.reactions import Reaction, reactions
from lichen.feed.message import MsgId
from lichen.node.errors import ApiError
from lichen.node.page import Shown, Visit
from lichen.node.paths import segment_of

OFFERED = ("❤️", "😂", "😊", "😮", "😢", "🤔", "🙏", "👏", "🎉", "🔥", "🌱", "👀")
"""Emoji that take one click; any other is typed."""
LISTED_MAX = 20
"""Different reactions that are listed with their people: the most frequent."""

_is_own_path = re.compile(r"/(?!/)[\w/.~%+?&=-]{0,2000}", re.ASCII).fullmatch


async def reactions_on(visit: Visit, page: Timeline) -> dict[MsgId, tuple[Reaction, ...]]:
    """Return the reactions to the messages that a page of cards shows."""
    keys = [each.key for card in page.cards for each in (card.root, *card.replies)]
    return await asyncio.to_thread(reactions, visit.peer, visit.peer.id, keys)


def back_of(visit: Visit, key: MsgId) -> str:
    """Return the page of this peer on which a reaction began; by default the thread."""
    back = visit.form.get("back") or visit.query.get("back", "")
    return back if _is_own_path(back) else f"/thread/{segment_of(key)}"


async def show_reactions(visit: Visit, key: MsgId, fault: ApiError | None = None) -> Shown:
    """Show who reacted how to a message, and the forms to do so."""
    await visit.peer.folded()
    found = await asyncio.to_thread(reactions, visit.peer, visit.peer.id, [key])
    likes = found.get(key, ())
    listed = likes[:LISTED_MAX]
    return Shown(
        "social/reactions.html",
        {
            "key": key,
            "likes": likes,
            "listed": listed,
            "offered": OFFERED,
            "back": back_of(visit, key),
            "typed": visit.form.get("expression", ""),
            "fault": fault,
            "faces": await visit.peer.faces({feed for like in listed for feed in like.feeds}),
        },
        400 if fault else 200,
    )
