"""Updates: the items that other apps add to Activity, and which of them were seen and read.

Each app's ``activity`` function returns all its current items, such as a new question in a circle
or a reminder. ``inbox`` asks for them on every call, so an update is listed for as long as its app
returns it. An item from somebody unknown can be marked as a *request*, which is listed apart.

An update can appear without a message, so a position in the log (a ``received_no``) cannot say
whether it is new. Instead it gets a number when this module first sees it. A *note*, a small value
stored on this machine, holds that number and the read state. Its key there is the update's *mark*:
a keyed hash of its id, so that the note reveals nothing private.
"""

import asyncio
import time
from collections.abc import Callable, Container, Iterable, Sequence
from functools import lru_cache
from operator import attrgetter
from typing import cast

import msgspec

from lichen.appkit.mention_news import ChatMention
from lichen.apps.activity.rules import PRIVATE
from lichen.feed.canonical import JsonValue
from lichen.sdk import (
    ActivityItem,
    FeedId,
    Peer,
    StoreError,
    believable_ms,
    decode_row,
    log,
    network_of,
)

NOTE = "updates"
LISTED_MAX = 500
"""How many of one app's newest updates are listed, and as many of its requests."""
REMEMBERED_MAX = 2_000
"""How many updates the note holds, in about 60 kB. Those no longer listed are dropped first."""
MARK_CHARACTERS = 16

_Seen = dict[str, tuple[int, bool]]
"""By mark: the number of an update, and whether it was read."""


class Update(msgspec.Struct, frozen=True):
    """An app's item, with what Activity needs to order it and to mark it as read."""

    item: ActivityItem
    mark: str
    number: int
    """Counts up from 1, in the order in which updates were first seen."""
    received_no: int
    """The last message that had arrived when the item became true.

    It orders updates among messages.
    """
    shown_ms: float


class _Cache:
    """What is kept between calls while the peer runs."""

    def __init__(self, _peer: Peer) -> None:
        self.positions: dict[float, tuple[int, float]] = {}
        """The results of ``_positions_of`` for the current items."""
        self.failing: set[str] = set()
        """The apps whose failure has been logged."""


async def updates_of(peer: Peer) -> list[Update]:
    """Return the current updates of all apps, newest first."""
    cache = peer.shared(_Cache)
    hidden = network_of(peer, peer.id).hidden
    items = {
        _mark_of(peer, app, item): item
        for app, app_items in (await _ask_apps(peer)).items()
        for item in _newest_items(app_items, hidden)
    }
    times = {item.at_ms for item in items.values()}
    # Not changed in place: another call may replace the cached positions during the wait.
    positions = cache.positions
    if missing := times - positions.keys():
        positions = positions | await asyncio.to_thread(_positions_of, peer, missing)
    cache.positions = {at_ms: positions[at_ms] for at_ms in times}
    marks = sorted(items, key=lambda mark: items[mark].at_ms)
    seen = _number_new_marks(peer, marks)
    updates = []
    for mark in marks:
        item = items[mark]
        number, _is_read = seen[mark]
        received_no, shown_ms = positions[item.at_ms]
        updates.append(Update(item, mark, number, received_no=received_no, shown_ms=shown_ms))
    # Reversed after sorting, so that of the updates at one position the latest comes first.
    return sorted(updates, key=attrgetter("received_no"))[::-1]


def newest_number(peer: Peer) -> int:
    """Return the number of the update that was seen last; 0 if there is none."""
    return max((number for number, _is_read in _load_seen(peer).values()), default=0)


def is_read(peer: Peer, update: Update) -> bool:
    """Return whether an update was marked as read, or seen in its chat."""
    if isinstance(update.item, ChatMention) and update.item.is_read:
        return True
    return _load_seen(peer).get(update.mark, (0, False))[1]


def mark_read(peer: Peer, updates: Iterable[Update]) -> None:
    """Mark updates as read."""
    if read := {
        update.mark: (update.number, True) for update in updates if not is_read(peer, update)
    }:
        _store_seen(peer, _load_seen(peer) | read)


async def requests_of_apps(peer: Peer) -> list[ActivityItem]:
    """Return all items that apps have marked as requests, except those of hidden people.

    People are hidden by a block or mute. ``LISTED_MAX`` does not apply here.
    """
    hidden = network_of(peer, peer.id).hidden
    items_by_app = await _ask_apps(peer)
    return [
        item
        for app_items in items_by_app.values()
        for item in app_items
        if item.is_request and item.author not in hidden
    ]


async def _ask_apps(peer: Peer) -> dict[str, list[ActivityItem]]:
    """Return the items of each app by its name, oldest first.

    An app that fails is left out, and logged once until it works again.
    """
    items = {}
    failing = peer.shared(_Cache).failing
    for app, app_peer in peer.apps():
        if app.activity is None:
            continue
        try:
            app_items = await app.activity(app_peer, time.time() * 1000)
            items[app.name] = sorted(app_items, key=attrgetter("at_ms"))
            failing.discard(app.name)
        # A failure of the store is not the app's fault.
        except StoreError:
            raise
        except Exception:
            if app.name not in failing:
                log.exception("app-activity-failed", app=app.name)
            failing.add(app.name)
    return items


def _newest_items(items: Sequence[ActivityItem], hidden: Container[FeedId]) -> list[ActivityItem]:
    """Return an app's newest updates and requests, without requests that are private messages."""
    # The private messages of unknown people reach Requests through ``requests_of_apps``.
    requests = [
        item
        for item in items
        if item.is_request and item.kind != PRIVATE and item.author not in hidden
    ]
    others = [item for item in items if not item.is_request]
    return others[-LISTED_MAX:] + requests[-LISTED_MAX:]


def _mark_of(peer: Peer, app: str, item: ActivityItem) -> str:
    name = f"update {app} {item.id}".encode(errors="surrogatepass")
    # The hash has the form of a message id, so its "%" is skipped.
    return peer.shared(_cached_mark_of)(name)[1 : 1 + MARK_CHARACTERS]


def _cached_mark_of(peer: Peer) -> Callable[[bytes], str]:
    """Return ``mark_of`` with a cache, since every page counts all items."""
    return lru_cache(maxsize=4 * LISTED_MAX)(peer.private.mark_of)


def _positions_of(peer: Peer, times: Iterable[float]) -> dict[float, tuple[int, float]]:
    """Return for each ``at_ms`` the ``received_no`` that the log had reached, and the time to show.

    An update that came with a message shows when that was written, since a sync brings old
    messages.
    """
    positions = {}
    for at_ms in times:
        # An item that is older than every message gets the first position.
        received_no = max(1, peer.log.last_no_at(at_ms))
        shown_ms = at_ms
        for stored in peer.log.at_numbers([received_no]):
            if stored.received_ms == at_ms:
                shown_ms = believable_ms(decode_row(stored).timestamp, at_ms)
        positions[at_ms] = (received_no, shown_ms)
    return positions


def _number_new_marks(peer: Peer, marks: Sequence[str]) -> _Seen:
    """Give numbers to the marks that are new, and return all that are remembered.

    ``marks`` are those of all listed updates. None of them is forgotten, or it would be new again.
    """
    seen = _load_seen(peer)
    if new := [mark for mark in marks if mark not in seen]:
        numbered = enumerate(new, newest_number(peer) + 1)
        seen = seen | {mark: (number, False) for number, mark in numbered}
        listed = set(marks)
        least_needed_first = sorted(seen, key=lambda mark: (mark in listed, seen[mark][0]))
        seen = {
            mark: seen[mark] for mark in least_needed_first[-max(REMEMBERED_MAX, len(listed)) :]
        }
        _store_seen(peer, seen)
    return seen


def _load_seen(peer: Peer) -> _Seen:
    return cast("_Seen", peer.note(NOTE) or {})


def _store_seen(peer: Peer, seen: _Seen) -> None:
    peer.set_note(NOTE, cast("JsonValue", seen))
