"""The app's items in Activity, the owner's list of news: new, changed and cancelled gatherings.

Items are not stored. They are derived from the current state of each gathering that concerns the
owner, and end when it is over. Read marks refer to an item's id, so a new id makes an item unread.

The state is the *trusted* version, which has only the changes of the gathering's *host* (its
organiser) and of people whom the owner knows. Activity itself reports the public changes of what
the owner attends or organises. This module adds the rest: cancellations, and the news of gatherings
that are private, in a circle, or made from a date poll. What the owner wrote is no news.

A *community* is a circle together with the circles that continue it. It also knows the earlier keys
of a member who has got a new one.
"""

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


class _Cache:
    """The last result of ``_read_news``, since every page counts the items."""

    def __init__(self, _peer: Peer) -> None:
        self.basis: object = None
        """Everything that ``news`` was computed from. It is valid while that stays equal."""
        self.news: list[tuple[Gathering, ActivityItem]] = []


async def items(peer: Peer, now_ms: float) -> list[ActivityItem]:
    """Return the latest news of each gathering that concerns the owner, until it is over."""
    await queries.folded(peer)
    cached = peer.shared(_Cache)
    # Rounding lets the cache last an hour. What has ended since is left out in the last line.
    hour_ms = now_ms - now_ms % _HOUR_MS
    views = peer.views.changes(PUBLIC_VIEW.name), peer.private.views.changes(PRIVATE_VIEW.name)
    people = peer.known(), network_of(peer, peer.id), peer.private.views.changes("groups")
    basis = hour_ms, views, people, peer.circles.version(), polls.version(peer)
    if basis != cached.basis:
        cached.news = await asyncio.to_thread(_read_news, peer, hour_ms)
        cached.basis = basis
    return [item for gathering, item in cached.news if not gathering.is_over(now_ms)]


def _read_news(peer: Peer, now_ms: float) -> list[tuple[Gathering, ActivityItem]]:
    community_of = cache(partial(queries.community_of, peer))
    news: list[tuple[Gathering, ActivityItem]] = []
    for gathering in queries.newsworthy(peer, now_ms):
        community = community_of(gathering.circle)
        if _concerns_owner(peer, gathering, community):
            earlier_keys = community.member(peer.id).earlier if community else ()
            own_keys = {peer.id, *earlier_keys}
            news += [(gathering, item) for item in _items_of(peer, gathering, own_keys)]
    return news


def _items_of(
    peer: Peer, gathering: Gathering, own_keys: Collection[FeedId]
) -> Iterator[ActivityItem]:
    """Yield the items about one gathering, except those that one of the owner's keys caused."""
    messages = peer.log.with_keys({gathering.id, *gathering.sources.values()})
    sources = {field: messages[key] for field, key in gathering.sources.items() if key in messages}
    root = messages.get(gathering.id)
    if root is None:
        return
    for item_id, message, sentence in _news_of(
        peer, gathering, root=root, sources=sources, own_keys=own_keys
    ):
        if message.author not in own_keys:
            yield ActivityItem(
                id=item_id,
                message=gathering.id,
                author=message.author,
                sentence=sentence,
                text=gathering.title,
                path=path_of(gathering.id),
                at_ms=message.received_ms,
                is_private=bool(gathering.readers),
            )


def _news_of(
    peer: Peer,
    gathering: Gathering,
    *,
    root: Stored,
    sources: dict[str, Stored],
    own_keys: Collection[FeedId],
) -> Iterator[tuple[str, Stored, Phrase]]:
    """Yield the id of each item, the message that caused it, and its sentence.

    ``root`` is the gathering's first message, and ``sources`` has the message that set each field.
    A sentence keeps ``{name}``, which Activity fills with the name of that message's author.
    """
    start = sources.get(START, root)
    location = sources.get("location", root)
    step = sources.get(CANCELLED)  # the message that cancelled the gathering, or undid that
    if step and gathering.cancelled:
        yield step.key, step, N_("{name} cancelled a gathering", name="{name}")
        return
    # Any other gathering is public and has no circle or poll. Here it gets items only for a
    # cancellation or its undoing.
    is_shared = bool(gathering.poll or gathering.circle or gathering.readers)
    # The id has the start, so a move is news again: a yes in the date poll does not move with it.
    start_item_id = f"{gathering.id} {gathering.start_ms}"
    # An undoing takes the place of the item about the start, unless a new start arrived after it.
    if step and step.received_no > start.received_no:
        sentence = N_("{name} says that a gathering takes place after all", name="{name}")
        yield step.key, step, sentence
    elif is_shared and _has_first_details(gathering, root, start):
        yield start_item_id, start, N_("{name} announced a gathering", name="{name}")
    elif is_shared and _is_missed_by_activity(peer, gathering, start):
        yield start_item_id, start, N_("{name} changed the time of a gathering", name="{name}")
    if (
        is_shared
        and _is_missed_by_activity(peer, gathering, location)
        and not _has_first_details(gathering, root, location)
    ):
        sentence = N_("{name} changed the place of a gathering", name="{name}")
        yield f"place {location.key}", location, sentence
    # What others change besides time and place becomes an item only for the organiser.
    other_edits = [
        edit
        for edit in sources.values()
        if edit.author != gathering.host and edit not in (start, location, step)
        if _is_missed_by_activity(peer, gathering, edit)
    ]
    if is_shared and gathering.host in own_keys and other_edits:
        last_edit = max(other_edits, key=lambda edit: edit.received_no)
        yield last_edit.key, last_edit, N_("{name} changed your gathering", name="{name}")


def _is_missed_by_activity(peer: Peer, gathering: Gathering, change: Stored) -> bool:
    """Return whether Activity does not find a change by itself, so that an item is no duplicate.

    It finds the public changes of what the owner attends or organises, except by hidden people.
    """
    if gathering.readers or not (gathering.is_attending or gathering.host == peer.id):
        return True
    # In a circle, the change of a fellow member counts even if the owner mutes or blocks them.
    return gathering.circle is not None and change.author in network_of(peer, peer.id).hidden


def _has_first_details(gathering: Gathering, root: Stored, message: Stored) -> bool:
    """Return whether a message belongs to the announcement, and so is not a change.

    In a group the root has the first details. Otherwise they are in its author's next message.
    """
    offset = 0 if gathering.group else 1
    return message.author == root.author and message.sequence <= root.sequence + offset


def _concerns_owner(peer: Peer, gathering: Gathering, community: Community | None) -> bool:
    """Return whether the owner gets news of a gathering. ``community`` is that of its circle."""
    is_hidden = queries.cause_of(network_in(peer, gathering.circle), gathering)
    if is_hidden:
        return False
    # Whoever is expected learns of a cancellation or its undoing, even outside the circle.
    if CANCELLED in gathering.sources and gathering.is_expected:
        return True
    if community is not None:
        # Anybody can list the owner as a member, so the owner must also have joined.
        has_joined = any(circle.has_joined(peer.id) for circle in community.line)
        is_host_here = community.member(gathering.host).standing == "here"  # still a member
        return has_joined and community.is_here(peer.id) and is_host_here
    if gathering.group and (group := peer.groups.get(gathering.group)):
        return not group.is_left
    # Another program can encrypt a gathering for some people. A stranger's is no news.
    return gathering.is_expected or (bool(gathering.recipients) and gathering.host in peer.known())
