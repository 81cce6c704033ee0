"""The link of a public circle's poster, which the minutes cannot hold, since everybody reads them.

Its maker keeps it in a setting, and in a private fact, which returns with their words.
"""

import asyncio

from lichen.feed.circles import Poster
from lichen.feed.invites import parse_invite
from lichen.feed.message import FeedId
from lichen.feed.short_links import ShortLink
from lichen.node.errors import store_errors
from lichen.node.runtime.service import Service

LINK = "poster-link "
"""With a poster's id, the name of the setting."""
FACT = "poster-link"
"""The kind of the fact, whose name is the poster's id."""


async def keep_link(service: Service, poster: FeedId, link: str) -> None:
    """Save the link of a public poster. Raises ApiError."""
    with store_errors():
        saved = service.store.local.set_setting(LINK + poster, link, is_durable=True)
        await asyncio.wrap_future(saved)
    await service.publish([service.peer_for("").private.facts.encode(FACT, poster, link)])


def short_link(service: Service, poster: Poster) -> ShortLink | None:
    """Return the link of any poster, if it has one and the owner knows it."""
    text = poster.link or service.store.local.setting(LINK + poster.id)
    facts = service.peer_for("").private.facts
    if not text and facts.changes() is not None:
        text = facts.get(FACT, poster.id)
    found = parse_invite(str(text))
    return found if isinstance(found, ShortLink) else None
