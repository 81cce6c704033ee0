"""The chat in a page's path, as a scope for search. It has what that chat shows."""

import asyncio
from itertools import combinations

import msgspec
from msgspec.structs import replace

from lichen.appkit.chat_list import chat_items
from lichen.appkit.private_posts import blocked, silent_in_groups
from lichen.apps.social.search.query import Facet
from lichen.apps.social.search.service import PRIVATE_VIEWS, Scope
from lichen.sdk import ApiError, Circle, FeedId
from lichen.sdk.web import Visit, feed_at, message_at, segment_of
from lichen.words import N_

PEOPLE_NAMED_MAX = 7
"""The people after whom a chat without a title is named."""


class SearchedChat(msgspec.Struct, frozen=True):
    """A conversation or a group. Without a ``title`` it is named after ``people``."""

    path: str
    title: str
    people: tuple[FeedId, ...]
    scope: Scope
    circle: Circle | None = None


async def chat_at(visit: Visit) -> SearchedChat:
    """Return the chat whose own path follows ``/search``. Raises ApiError."""
    await visit.peer.folded("contacts")
    await visit.peer.private.folded(*PRIVATE_VIEWS)
    return await (_group_at(visit) if "group" in visit.path else _conversation_at(visit))


async def _group_at(visit: Visit) -> SearchedChat:
    peer = visit.peer
    path = f"/groups/{segment_of(message_at(visit, 'group'))}"
    item = next((each for each in await chat_items(visit) if each.path == path), None)
    if item is None or item.group is None:
        raise ApiError("not-found", N_("You are not in this group."))
    circle = await asyncio.to_thread(peer.circles.get, item.circle) if item.circle else None
    scope = Scope(((_facet({item.group}),),), await asyncio.to_thread(silent_in_groups, peer))
    return SearchedChat(path, item.title, item.people[:PEOPLE_NAMED_MAX], scope, circle)


async def _conversation_at(visit: Visit) -> SearchedChat:
    own = visit.peer.private.own_ids
    segments = visit.path["people"].split(".")
    others = {feed_at(replace(visit, path={"feed": each})) for each in segments}.difference(own)
    # A message names one of the owner's ids, or two after a move. Some programs name none.
    named = (ids for count in (0, 1, 2) for ids in combinations(own, count))
    facets = tuple(_facet({*others, *ids}) for ids in named)
    scope = Scope((facets,), await asyncio.to_thread(blocked, visit.peer))
    people = tuple(sorted(others)) or own[:1]
    title = "" if others else visit.words.gettext("Notes to yourself")
    path = f"/private/{'.'.join(map(segment_of, people))}"
    return SearchedChat(path, title, people[:PEOPLE_NAMED_MAX], scope)


def _facet(readers: set[str]) -> Facet:
    return Facet("chat", " ".join(sorted(readers)))
