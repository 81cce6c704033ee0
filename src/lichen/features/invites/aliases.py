"""Reads the aliases that people have published in ``room/alias`` messages.

An *alias* is a web address of somebody in a *room*, a server that relays connections. Those that
friends have published show which rooms the owner could join.
"""

import asyncio
from contextlib import suppress

import msgspec

from lichen.features.invites.api import FriendsAlias
from lichen.feed.message import FeedId
from lichen.node.interface.peer import Peer
from lichen.node.invites.websites import link_in
from lichen.node.runtime.service import Service
from lichen.people.network import FOLLOWS
from lichen.store.views.queries import LogPage

ALIAS_MESSAGES_MAX = 1_000
"""How many of the latest ``room/alias`` messages are searched for the rooms of friends."""


class _AliasContent(msgspec.Struct, frozen=True):
    """The content of a ``room/alias`` message. ``action`` is ``registered`` or ``revoked``."""

    room: str
    alias: str
    action: str
    link: str = msgspec.field(default="", name="aliasURL")


class _AliasMessage(msgspec.Struct, frozen=True):
    content: _AliasContent


async def published_aliases(peer: Peer) -> dict[tuple[FeedId, str, str], str]:
    """Return the links of aliases that were published and not revoked.

    The key is the alias's owner, the id of the room, and the alias.
    """
    await peer.folded()
    page = LogPage(limit=ALIAS_MESSAGES_MAX)
    messages = await asyncio.to_thread(peer.views.by_type, "room/alias", page)
    links = {}
    # In the order of writing, so that an author's latest message about an alias decides.
    for stored in sorted(messages, key=lambda stored: stored.sequence):
        with suppress(ValueError, RecursionError):
            claim = msgspec.json.decode(stored.data, type=_AliasMessage).content
            link = claim.link if claim.action == "registered" else ""
            links[stored.author, claim.room, claim.alias] = link
    return {alias: link for alias, link in links.items() if link}


async def friends_aliases(service: Service) -> list[FriendsAlias]:
    """Return aliases of followed people in rooms that this peer has not joined.

    An alias whose link is not a plain HTTPS link is left out.
    """
    peer = service.peer_for("")
    return [
        FriendsAlias(feed, link)
        for (feed, room, _), link in (await published_aliases(peer)).items()
        if peer.relation(feed) == FOLLOWS and room not in service.rooms.joined and link_in(link)
    ]
