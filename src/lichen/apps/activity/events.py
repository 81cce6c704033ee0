"""The index in which ``inbox`` keeps the events of Activity and Requests. It does no I/O.

An *event* is a message that concerns the owner, such as a reply or a follow. It is a *request* if
it comes unasked from somebody unknown. The two lists are limited separately, so that no flood of
requests pushes anything out of Activity.

Of the events with one author, kind and *topic* (usually the message that they are about), only the
last one received counts. That one can be a *withdrawal*, such as an unfollow, which is not listed.
A ``received_no`` is a message's position in this peer's log.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from operator import attrgetter

import msgspec

from lichen.apps.activity.rules import KINDS, MENTION, Concern
from lichen.apps.activity.updates import Update
from lichen.feed.message import FeedId

EVENTS_MAX = 5_000
"""The most events of each kind retained for Activity, and as many requests: about 3 MB each."""

received_no_of = attrgetter("received_no")


class Event(msgspec.Struct, frozen=True, gc=False):
    """A message that concerns the owner, or an update: an item from another app."""

    received_no: int
    feed: FeedId
    """The author."""
    shown_ms: float
    """The time that the message claims, but never later than its receipt."""
    concern: Concern
    update: Update | None = None
    """None for a message. ``inbox`` adds the updates to a snapshot, and not to the index."""
    is_request: bool = False


class Snapshot(msgspec.Struct, frozen=True):
    """The events at one moment, newest first. Later changes of the index do not affect it."""

    activity: Mapping[str, Sequence[Event]]
    """By kind, the newest events that are no requests. Only these cause notifications."""
    requests: Mapping[str, Sequence[Event]]
    """By kind, the newest requests."""
    senders: Mapping[FeedId, Mapping[str, Sequence[int]]]
    """By person and kind, the ``received_no`` of every request.

    ``EVENTS_MAX`` does not apply, so one person's flood does not push out another person's row.
    """


class EventIndex:
    """The latest event of each author, kind and topic. Events may come in any order, and twice."""

    def __init__(self) -> None:
        self._latest: dict[tuple[bool, str], dict[tuple[FeedId, object], Event]] = {
            (is_request, kind): {} for is_request in (False, True) for kind in KINDS
        }
        """By ``(is_request, kind)``, the latest event of each author and topic.

        Withdrawals stay, so that an older event that is added later does not return.
        """
        self._listed: dict[tuple[bool, str], Sequence[Event]] = dict.fromkeys(self._latest, ())
        """The events of ``_latest`` without withdrawals, newest first."""
        self._request_numbers: dict[FeedId, dict[str, dict[object, int]]] = {}
        """By author, kind and topic, the last request's ``received_no``; negative if withdrawn."""
        self._changed_senders: set[FeedId] = set()
        """The people whose entry in ``_senders`` the next snapshot has to renew."""
        self._senders: Mapping[FeedId, Mapping[str, Sequence[int]]] = {}

    def add(self, events: Iterable[Event]) -> None:
        """Add events. Each replaces an earlier one with the same author, kind and topic."""
        changed_lists = set()
        for event in events:
            self._count_request(event)
            list_key = (event.is_request, event.concern.kind)
            slot = (event.feed, event.concern.topic)
            latest = self._latest[list_key]
            other_list_key = (not event.is_request, event.concern.kind)
            # A message can be judged again, and change lists: the owner's post that it answers
            # may have arrived after it, or may have been deleted.
            if self._latest[other_list_key].pop(slot, None):
                changed_lists.add(other_list_key)
            if slot not in latest or latest[slot].received_no < event.received_no:
                latest[slot] = event
                changed_lists.add(list_key)
        for list_key in changed_lists:
            self._replace_list(list_key, self._latest[list_key].values())

    def remove(self, feeds: Collection[FeedId]) -> list[int]:
        """Remove the events of some people, and return their ``received_no``.

        The caller reads those messages again, because their authors have become known or unknown.
        """
        numbers = set()
        for feed in self._request_numbers.keys() & feeds:
            numbers |= {
                abs(no)
                for topics in self._request_numbers.pop(feed).values()
                for no in topics.values()
            }
            self._changed_senders.add(feed)
        for list_key, latest in self._latest.items():
            if their_numbers := {
                event.received_no for event in latest.values() if event.feed in feeds
            }:
                numbers |= their_numbers
                self._replace_list(
                    list_key, (event for event in latest.values() if event.feed not in feeds)
                )
        return sorted(numbers)

    def snapshot(self) -> Snapshot:
        """Return the events as they are now. It is cheap if no request has changed."""
        if self._changed_senders:
            # A copy, because earlier snapshots still refer to the old mapping.
            senders = dict(self._senders)
            for feed in self._changed_senders:
                senders[feed] = {
                    kind: numbers
                    for kind, topics in self._request_numbers.get(feed, {}).items()
                    if (numbers := sorted((no for no in topics.values() if no > 0), reverse=True))
                }
                if not senders[feed]:
                    del senders[feed]
            self._senders = senders
            self._changed_senders = set()
        return Snapshot(
            {kind: self._listed[False, kind] for kind in KINDS},
            {kind: self._listed[True, kind] for kind in KINDS},
            self._senders,
        )

    def _replace_list(self, list_key: tuple[bool, str], events: Iterable[Event]) -> None:
        """Make the newest ``EVENTS_MAX`` of ``events`` the content of one list."""
        newest = sorted(events, key=received_no_of, reverse=True)[:EVENTS_MAX]
        self._latest[list_key] = {(event.feed, event.concern.topic): event for event in newest}
        self._listed[list_key] = [event for event in newest if not event.concern.is_withdrawn]

    def _count_request(self, event: Event) -> None:
        """Record a request in ``_request_numbers``, or remove one that is no longer a request."""
        concern = event.concern
        number = event.received_no
        # A mention's topic is its own id. Its number is as unique, and takes less memory.
        topic = number if concern.kind == MENTION else concern.topic
        if event.is_request:
            topics = self._request_numbers.setdefault(event.feed, {}).setdefault(concern.kind, {})
            if abs(topics.get(topic, 0)) < number:
                topics[topic] = -number if concern.is_withdrawn else number
                self._changed_senders.add(event.feed)
        elif self._request_numbers.get(event.feed, {}).get(concern.kind, {}).pop(topic, None):
            self._changed_senders.add(event.feed)
