"""What the owner shares with the author of a feed, as the apps know it."""

import asyncio
from typing import TYPE_CHECKING

import msgspec

from lichen.feed.message import FeedId
from lichen.node.logs import log
from lichen.store.errors import StoreError
from lichen.words import Phrase

if TYPE_CHECKING:
    from lichen.node.service import Service


class Tie(msgspec.Struct, frozen=True, rename="camel"):
    """Something that would lack messages without a feed: an account, a group, a repository."""

    kind: str
    """For programs, for example ``account``."""
    label: Phrase
    """The same for people."""
    name: str
    """One line; if it is empty, ``people`` are named."""
    path: str
    """Its page."""
    people: tuple[FeedId, ...] = ()
    is_exempt: bool = False
    """The limit per feed does not apply. Only for what the owner has agreed to: anybody can write
    a message or propose a deal."""


async def ties_of(service: "Service", feed: FeedId) -> list[Tie]:
    """Ask all apps, as far as their views are folded. One that fails is left out."""
    found: list[Tie] = []
    for app in service.apps:
        if app.ties is None:
            continue
        try:
            found += await asyncio.to_thread(app.ties, service.peer_for(app.name), feed)
        except StoreError:
            raise
        except Exception:  # an installed app must not end the limit
            log.exception("app-ties-failed", app=app.name)
    return found
