"""Sorts events into Activity and Requests. It does no I/O.

The two are limited separately, so that no flood of requests pushes anything out of Activity.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from operator import attrgetter

import msgspec

from lichen.apps.activity.rules import KINDS, MENTION, Concern
from lichen.apps.activity.updates import Update
from lichen.feed.message import FeedId

EVENTS_MAX = 5_000
"""The most events of each kind retained for Activity, and as many requests: about 3 MB each."""

NUMBER = attrgetter("received_no")


class Event(msgspec.Struct, frozen=True, gc=False):
    """A message that concerns the owner, or an update."""

    received_no: int
    feed: FeedId
    shown_ms: float
    concern: Concern
    update: Update | None = None
    is_request: bool = False


class Sorted(msgspec.Struct, frozen=True):
    """Events, newest first. Only those in ``activity`` cause notifications.

    ``activity`` and ``requests`` have the newest events of each kind. ``senders`` has the
    ``received_no`` of every request, by person and kind.
    """

    activity: Mapping[str, Sequence[Event]]
    requests: Mapping[str, Sequence[Event]]
    senders: Mapping[FeedId, Mapping[str, Sequence[int]]]


class EventIndex:
    """The latest event of each author, kind and topic. Events may come in any order, and twice."""

    def __init__(self) -> None:
        self._latest: dict[tuple[bool, str], dict[tuple[FeedId, object], Event]] = {
            (is_request, kind): {} for is_request in (False, True) for kind in KINDS
        }
        self._listed: dict[tuple[bool, str], Sequence[Event]] = dict.fromkeys(self._latest, ())
        self._sent: dict[FeedId, dict[str, dict[object, int]]] = {}
        """The ``received_no`` of each request by its topic; negative if it is a withdrawal."""
        self._changed: set[FeedId] = set()
        self._senders: Mapping[FeedId, Mapping[str, Sequence[int]]] = {}

    def add(self, events: Iterable[Event]) -> None:
        """Add events."""
        changed = set()
        for event in events:
            self._count(event)
            place = (event.is_request, event.concern.kind)
            slot = (event.feed, event.concern.topic)
            latest = self._latest[place]
            other = (not event.is_request, event.concern.kind)
            if self._latest[other].pop(slot, None):  # the owner's feed has arrived after it
                changed.add(other)
            if slot not in latest or latest[slot].received_no < event.received_no:
                latest[slot] = event
                changed.add(place)
        for place in changed:
            self._list(place, self._latest[place].values())

    def remove(self, feeds: Collection[FeedId]) -> list[int]:
        """Remove the events of some people, and return their ``received_no``."""
        numbers = set()
        for feed in self._sent.keys() & feeds:
            numbers |= {abs(no) for each in self._sent.pop(feed).values() for no in each.values()}
            self._changed.add(feed)
        for place, latest in self._latest.items():
            if theirs := {each.received_no for each in latest.values() if each.feed in feeds}:
                numbers |= theirs
                self._list(place, (each for each in latest.values() if each.feed not in feeds))
        return sorted(numbers)

    def snapshot(self) -> Sorted:
        """Return the events as they are now."""
        if self._changed:
            senders = dict(self._senders)
            for feed in self._changed:
                senders[feed] = {
                    kind: numbers
                    for kind, topics in self._sent.get(feed, {}).items()
                    if (numbers := sorted((no for no in topics.values() if no > 0), reverse=True))
                }
                if not senders[feed]:
                    del senders[feed]
            self._senders, self._changed = senders, set()
        return Sorted(
            {kind: self._listed[False, kind] for kind in KINDS},
            {kind: self._listed[True, kind] for kind in KINDS},
            self._senders,
        )

    def _list(self, place: tuple[bool, str], events: Iterable[Event]) -> None:
        kept = sorted(events, key=NUMBER, reverse=True)[:EVENTS_MAX]
        self._latest[place] = {(each.feed, each.concern.topic): each for each in kept}
        self._listed[place] = [each for each in kept if not each.concern.is_withdrawn]

    def _count(self, event: Event) -> None:
        concern = event.concern
        number = event.received_no
        topic = number if concern.kind == MENTION else concern.topic  # smaller than its id
        if event.is_request:
            topics = self._sent.setdefault(event.feed, {}).setdefault(concern.kind, {})
            if abs(topics.get(topic, 0)) < number:
                topics[topic] = -number if concern.is_withdrawn else number
                self._changed.add(event.feed)
        elif self._sent.get(event.feed, {}).get(concern.kind, {}).pop(topic, None):
            self._changed.add(event.feed)
