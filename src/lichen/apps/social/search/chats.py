"""Turns the path of a page into the private chat to search, for the pages of search and files.

A *chat* is a private group (``/search/groups/GROUP``), or a conversation, which is identified by
its set of readers (``/search/private/ID.ID``). The private search index tags each message with a
``chat`` *facet*: a word for its group or its readers. A ``Scope`` requires such a facet, and leaves
out the same authors as the chat's own page. The *owner* is the person whose peer this is.
"""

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
"""The most people after whom a chat without a title is named."""


class SearchedChat(msgspec.Struct, frozen=True):
    """A conversation or a group. Without a ``title`` it is named after ``people``."""

    path: str
    """The path of the chat's own page."""
    title: str
    people: tuple[FeedId, ...]
    scope: Scope
    circle: Circle | None = None
    """The private circle that uses this group, if any. Its members have their own names there."""


async def chat_at(visit: Visit) -> SearchedChat:
    """Return the chat whose own path follows ``/search``, once its views are up to date.

    Raises ApiError if an id is malformed, or the owner is not in the group.
    """
    await visit.peer.folded("contacts")
    await visit.peer.private.folded(*PRIVATE_VIEWS)
    return await (_group_at(visit) if "group" in visit.path else _conversation_at(visit))


async def _group_at(visit: Visit) -> SearchedChat:
    peer = visit.peer
    path = f"/groups/{segment_of(message_at(visit, 'group'))}"
    item = next((chat for chat in await chat_items(visit) if chat.path == path), None)
    if item is None or item.group is None:
        raise ApiError("not-found", N_("You are not in this group."))
    circle = await asyncio.to_thread(peer.circles.get, item.circle) if item.circle else None
    # A group hides the messages of muted people too, a conversation only those of blocked ones.
    scope = Scope(
        all_of=((_chat_facet({item.group}),),),
        hidden=await asyncio.to_thread(silent_in_groups, peer),
    )
    return SearchedChat(
        path=path,
        title=item.title,
        people=item.people[:PEOPLE_NAMED_MAX],
        scope=scope,
        circle=circle,
    )


async def _conversation_at(visit: Visit) -> SearchedChat:
    # The owner's present id, and then those that they had before a move to a new identity.
    own_ids = visit.peer.private.own_ids
    segments = visit.path["people"].split(".")
    in_path = {feed_at(replace(visit, path={"feed": segment})) for segment in segments}
    others = in_path.difference(own_ids)
    # A message names one of the owner's ids, or two after a move. Some programs name none. Each
    # set of readers has a facet of its own, and a message needs any one of them.
    own_id_choices = (ids for count in (0, 1, 2) for ids in combinations(own_ids, count))
    facets = tuple(_chat_facet({*others, *ids}) for ids in own_id_choices)
    scope = Scope(all_of=(facets,), hidden=await asyncio.to_thread(blocked, visit.peer))
    people = tuple(sorted(others)) or own_ids[:1]
    title = "" if others else visit.words.gettext("Notes to yourself")
    path = f"/private/{'.'.join(map(segment_of, people))}"
    return SearchedChat(path, title, people[:PEOPLE_NAMED_MAX], scope)


def _chat_facet(readers: set[str]) -> Facet:
    """Return the facet for a chat, given the id of its group or the ids of its readers."""
    return Facet("chat", " ".join(sorted(readers)))
