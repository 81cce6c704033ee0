"""The app's items in Activity: new, changed and cancelled gatherings of circles and polls."""

import asyncio
from collections.abc import Collection, Iterator
from functools import cache, partial

from lichen.apps.gatherings import polls, queries
from lichen.apps.gatherings.api import Gathering
from lichen.apps.gatherings.app import path_of
from lichen.apps.gatherings.content import CANCELLED, START
from lichen.apps.gatherings.fellows import network_in
from lichen.apps.gatherings.view import PRIVATE_VIEW, PUBLIC_VIEW
from lichen.feed.communities import Community
from lichen.sdk import ActivityItem, FeedId, Peer, Stored, network_of
from lichen.words import N_, Phrase

_HOUR_MS = 3_600_000


class _Memory:
    """The last result, since every page counts the items."""

    def __init__(self, _peer: Peer) -> None:
        self.basis: object = None
        self.found: list[tuple[Gathering, ActivityItem]] = []


async def items(peer: Peer, now_ms: float) -> list[ActivityItem]:
    """Return the latest news of each gathering that concerns the owner, until it is over."""
    await queries.folded(peer)
    memory = peer.shared(_Memory)
    hour_ms = now_ms - now_ms % _HOUR_MS
    views = peer.views.changes(PUBLIC_VIEW.name), peer.private.views.changes(PRIVATE_VIEW.name)
    people = peer.known(), network_of(peer, peer.id), peer.private.views.changes("groups")
    basis = hour_ms, views, people, peer.circles.version(), polls.version(peer)
    if basis != memory.basis:
        memory.found = await asyncio.to_thread(_read, peer, hour_ms)
        memory.basis = basis
    return [item for one, item in memory.found if not one.is_over(now_ms)]


def _read(peer: Peer, now_ms: float) -> list[tuple[Gathering, ActivityItem]]:
    community_of = cache(partial(queries.community_of, peer))
    news: list[tuple[Gathering, ActivityItem]] = []
    for one in queries.newsworthy(peer, now_ms):
        community = community_of(one.circle)
        if _concerns_owner(peer, one, community):
            earlier_keys = community.member(peer.id).earlier if community else ()
            news += [(one, item) for item in _items(peer, one, {peer.id, *earlier_keys})]
    return news


def _items(peer: Peer, one: Gathering, own_keys: Collection[FeedId]) -> Iterator[ActivityItem]:
    messages = peer.log.with_keys({one.id, *one.sources.values()})
    causes = {field: messages[key] for field, key in one.sources.items() if key in messages}
    root = messages.get(one.id)
    for name, cause, sentence in _news(peer, one, root, causes, own_keys) if root else ():
        if cause.author not in own_keys:
            yield ActivityItem(
                id=name,
                message=one.id,
                author=cause.author,
                sentence=sentence,
                text=one.title,
                path=path_of(one.id),
                at_ms=cause.received_ms,
                is_private=bool(one.readers),
            )


def _news(
    peer: Peer,
    one: Gathering,
    root: Stored,
    causes: dict[str, Stored],
    own_keys: Collection[FeedId],
) -> Iterator[tuple[str, Stored, Phrase]]:
    """Yield the id, the message and the sentence of each item. ``causes`` are by field."""
    start = causes.get(START, root)
    place = causes.get("location", root)
    step = causes.get(CANCELLED)
    if step and one.cancelled:
        yield step.key, step, N_("{name} cancelled a gathering", name="{name}")
        return
    is_shared = bool(one.poll or one.circle or one.readers)
    name = f"{one.id} {one.start_ms}"  # a move is news again: a yes to the date is lost
    if step and step.received_no > start.received_no:
        sentence = N_("{name} says that a gathering takes place after all", name="{name}")
        yield step.key, step, sentence
    elif is_shared and _is_first(one, root, start):
        yield name, start, N_("{name} announced a gathering", name="{name}")
    elif is_shared and _is_untold(peer, one, start):
        yield name, start, N_("{name} changed the time of a gathering", name="{name}")
    if is_shared and _is_untold(peer, one, place) and not _is_first(one, root, place):
        sentence = N_("{name} changed the place of a gathering", name="{name}")
        yield f"place {place.key}", place, sentence
    edits = [e for e in causes.values() if e.author != one.host and e not in (start, place, step)]
    edits = [each for each in edits if _is_untold(peer, one, each)]
    if is_shared and one.host in own_keys and edits:
        last = max(edits, key=lambda each: each.received_no)
        yield last.key, last, N_("{name} changed your gathering", name="{name}")


def _is_untold(peer: Peer, one: Gathering, change: Stored) -> bool:
    """Return whether Activity does not find a change by itself.

    It finds the public changes of what the owner attends or organises, except by hidden people.
    """
    if one.readers or not (one.is_attending or one.host == peer.id):
        return True
    return one.circle is not None and change.author in network_of(peer, peer.id).hidden


def _is_first(one: Gathering, root: Stored, message: Stored) -> bool:
    """Return whether a message has the first details. In public, they follow the root."""
    offset = 0 if one.group else 1
    return message.author == root.author and message.sequence <= root.sequence + offset


def _concerns_owner(peer: Peer, one: Gathering, community: Community | None) -> bool:
    if queries.cause_of(network_in(peer, one.circle), one):
        return False
    if CANCELLED in one.sources and one.is_expected:
        return True
    if community is not None:
        has_joined = any(circle.has_joined(peer.id) for circle in community.line)
        is_host_here = community.member(one.host).standing == "here"
        return has_joined and community.is_here(peer.id) and is_host_here
    if one.group and (group := peer.groups.get(one.group)):
        return not group.is_left
    return one.is_expected or (bool(one.recipients) and one.host in peer.known())
