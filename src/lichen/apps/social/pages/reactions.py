"""The page for choosing a reaction, and the reactions on a page of cards.

A reaction is a like, published as a ``vote``, with an optional emoji or word: its *expression*. A
*card* is a thread in a list, with its root and some replies. ``threads.show_message`` shows the
page for ``?reactions``, and the like buttons post to ``react``.
"""

import asyncio
import re

from lichen.apps.social.api import React
from lichen.apps.social.queries.cards import Timeline
from lichen.apps.social.queries.reactions import Reaction, reactions
from lichen.apps.social.service import vote
from lichen.feed.message import MsgId
from lichen.sdk import ApiError
from lichen.sdk.web import Answer, Moved, Shown, Visit, message_at, segment_of

OFFERED = ("❤️", "😂", "😊", "😮", "😢", "🤔", "🙏", "👏", "🎉", "🔥", "🌱", "👀")
"""The emoji offered as buttons; any other can be typed."""
LISTED_MAX = 20
"""The number of most frequent reactions that are listed with their authors."""

# A path on this site. ``//`` would begin the address of another site, to which nobody may be sent.
_is_own_path = re.compile(r"/(?!/)[\w/.~%+?&=-]{0,2000}", re.ASCII).fullmatch


async def reactions_on(visit: Visit, page: Timeline) -> dict[MsgId, tuple[Reaction, ...]]:
    """Return the reactions to the messages that a page of cards shows."""
    keys = [entry.key for card in page.cards for entry in (card.root, *card.replies)]
    return await asyncio.to_thread(reactions, visit.peer, visit.peer.id, keys)


def back_of(visit: Visit, key: MsgId) -> str:
    """Return the local page that a reaction came from; by default the thread."""
    back = visit.form.get("back") or visit.query.get("back", "")
    return back if _is_own_path(back) else f"/thread/{segment_of(key)}"


async def show_reactions(visit: Visit, key: MsgId, error: ApiError | None = None) -> Answer:
    """Show the reactions to a message, and the forms to add one. A private one has its own page."""
    if private_path := await visit.peer.private.path_of(key):
        # A redirect would lose the error.
        if error:
            raise error
        return Moved(private_path)
    await visit.peer.folded()
    likes_by_key = await asyncio.to_thread(reactions, visit.peer, visit.peer.id, [key])
    likes = likes_by_key.get(key, ())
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
            "fault": error,
            "faces": await visit.peer.faces({feed for like in listed for feed in like.feeds}),
        },
        400 if error else 200,
    )


async def react(visit: Visit) -> Answer:
    """Like a message, with an expression if one is given, or withdraw the like."""
    key = message_at(visit)
    is_like = visit.form.get("value") == "1"
    expression = visit.form.get("expression", "").strip() if is_like else ""
    # With ``allow_private``, a reaction to a private message is encrypted to its readers.
    request = React(key, int(is_like), expression, allow_private=True)
    try:
        # A call through the API would take this lock, so a direct call has to as well.
        async with visit.peer.lock(request.LOCK):
            await vote(visit.peer, request)
    except ApiError as error:
        return await show_reactions(visit, key, error)
    return Moved(f"{back_of(visit, key)}#m-{segment_of(key)}")
