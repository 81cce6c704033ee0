"""Updates: the items that other apps add to Activity, and which of them were seen and read.

An update can appear without a message, so a position in the log cannot say whether it is new.
Instead it gets a number when it is first seen. A note holds that number and the read state, under a
keyed hash of the update's id.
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
"""The most updates of one app, the newest."""
REMEMBERED_MAX = 2_000
"""The updates in the note, about 60 kB. Those that are no longer listed are dropped first."""
MARK_CHARACTERS = 16

_Seen = dict[str, tuple[int, bool]]
"""By mark: the number of an update, and whether it was read."""


class Update(msgspec.Struct, frozen=True):
    """An app's item. ``received_no`` is the last message that had arrived when it became true."""

    item: ActivityItem
    mark: str
    number: int
    received_no: int
    shown_ms: float


class _Memory:
    """What is kept between calls in one run."""

    def __init__(self, _peer: Peer) -> None:
        self.places: dict[float, tuple[int, float]] = {}
        self.failing: set[str] = set()


async def updates_of(peer: Peer) -> list[Update]:
    """Return the current updates of all apps, newest first."""
    memory = peer.shared(_Memory)
    hidden = network_of(peer, peer.id).hidden
    items = {
        _mark_of(peer, app, each): each
        for app, its in (await _ask_apps(peer)).items()
        for each in _listed(its, hidden)
    }
    times = {each.at_ms for each in items.values()}
    places = memory.places
    if missing := times - places.keys():
        places = places | await asyncio.to_thread(_places_of, peer, missing)
    memory.places = {at_ms: places[at_ms] for at_ms in times}
    marks = sorted(items, key=lambda mark: items[mark].at_ms)
    seen = _note_seen(peer, marks)
    found = [Update(items[mark], mark, seen[mark][0], *places[items[mark].at_ms]) for mark in marks]
    return sorted(found, key=attrgetter("received_no"))[::-1]


def newest_number(peer: Peer) -> int:
    """Return the number of the update that was seen last; 0 if there is none."""
    return max((number for number, _is_read in _seen(peer).values()), default=0)


def is_read(peer: Peer, update: Update) -> bool:
    """Return whether an update was marked as read, or seen in its chat."""
    if isinstance(update.item, ChatMention) and update.item.is_read:
        return True
    return _seen(peer).get(update.mark, (0, False))[1]


def mark_read(peer: Peer, updates: Iterable[Update]) -> None:
    """Mark updates as read."""
    if read := {each.mark: (each.number, True) for each in updates if not is_read(peer, each)}:
        _store(peer, _seen(peer) | read)


async def requests_of_apps(peer: Peer) -> list[ActivityItem]:
    """Return all items that apps have marked as requests, except those of hidden people."""
    hidden = network_of(peer, peer.id).hidden
    found = (await _ask_apps(peer)).values()
    return [each for its in found for each in its if each.is_request and each.author not in hidden]


async def _ask_apps(peer: Peer) -> dict[str, list[ActivityItem]]:
    """Return each app's items. An app that fails is left out, and logged once until it works."""
    items = {}
    failing = peer.shared(_Memory).failing
    for app, its_peer in peer.apps():
        if app.activity is None:
            continue
        try:
            found = await app.activity(its_peer, time.time() * 1000)
            items[app.name] = sorted(found, key=attrgetter("at_ms"))
            failing.discard(app.name)
        except StoreError:
            raise
        except Exception:
            if app.name not in failing:
                log.exception("app-activity-failed", app=app.name)
            failing.add(app.name)
    return items


def _listed(items: Sequence[ActivityItem], hidden: Container[FeedId]) -> list[ActivityItem]:
    """Return an app's newest updates and requests, without requests that are private messages."""
    requests = [e for e in items if e.is_request and e.kind != PRIVATE and e.author not in hidden]
    return [each for each in items if not each.is_request][-LISTED_MAX:] + requests[-LISTED_MAX:]


def _mark_of(peer: Peer, app: str, item: ActivityItem) -> str:
    name = f"update {app} {item.id}".encode(errors="surrogatepass")
    return peer.shared(_marker)(name)[1 : 1 + MARK_CHARACTERS]


def _marker(peer: Peer) -> Callable[[bytes], str]:
    """Return ``mark_of`` with a cache, since every page counts all items."""
    return lru_cache(maxsize=4 * LISTED_MAX)(peer.private.mark_of)


def _places_of(peer: Peer, times: Iterable[float]) -> dict[float, tuple[int, float]]:
    """Return for each time its position in the log, and the time to show.

    An update that came with a message shows when that was written: a sync brings old ones.
    """
    places = {}
    for at_ms in times:
        received_no = max(1, peer.log.last_no_at(at_ms))
        shown_ms = at_ms
        for stored in peer.log.at_numbers([received_no]):
            if stored.received_ms == at_ms:
                shown_ms = believable_ms(decode_row(stored).timestamp, at_ms)
        places[at_ms] = (received_no, shown_ms)
    return places


def _note_seen(peer: Peer, marks: Sequence[str]) -> _Seen:
    """Give numbers to the marks that are new; return all that are remembered."""
    seen = _seen(peer)
    if new := [mark for mark in marks if mark not in seen]:
        numbered = enumerate(new, newest_number(peer) + 1)
        seen = seen | {mark: (number, False) for number, mark in numbered}
        listed = set(marks)
        kept = sorted(seen, key=lambda mark: (mark in listed, seen[mark][0]))
        seen = {mark: seen[mark] for mark in kept[-max(REMEMBERED_MAX, len(listed)) :]}
        _store(peer, seen)
    return seen


def _seen(peer: Peer) -> _Seen:
    return cast("_Seen", peer.note(NOTE) or {})


def _store(peer: Peer, seen: _Seen) -> None:
    peer.set_note(NOTE, cast("JsonValue", seen))
