"""The posts of a public circle: its members' replies to its first message.

A circle is a set of people who decide together, and its id is that of the message that founded it.
The circles app asks every app for a section of a circle's page, through ``App.circle_part``.
"""

import asyncio

from lichen.apps.social.queries.threads import newest_replies
from lichen.sdk import Circle
from lichen.sdk.web import Shown, Visit, title_of

POSTS_SHOWN = 5
"""How many posts the section shows."""


async def show_part(visit: Visit, circle: Circle | None) -> Shown | None:
    """Return the section with the newest posts of a public circle, if it has any."""
    # None stands for the list of circles. A circle with a group is private, and talks in its chat.
    if circle is None or circle.group is not None:
        return None
    peer = visit.peer
    await peer.folded()
    posts = await asyncio.to_thread(
        newest_replies, peer, peer.id, circle.id, circle.members, POSTS_SHOWN
    )
    if not posts:
        return None
    data = {
        "posts": [(post, title_of(post)) for post in posts],
        "faces": await peer.faces(post.author for post in posts),
    }
    return Shown("social/circle.html", data)
