"""Requests: one row for each unknown person, from the inbox and from the items of other apps.

A row is dismissed on this machine up to a ``received_no``, and returns with a later message.
"""

import asyncio
import heapq
from collections import Counter
from collections.abc import Mapping, Sequence
from functools import cache
from operator import itemgetter

from msgspec.structs import replace

from lichen.apps.activity import queries
from lichen.apps.activity.api import Item, RequestRow
from lichen.apps.activity.events import NUMBER, Event
from lichen.apps.activity.inbox import Inbox, event_of, inbox_of
from lichen.apps.activity.rules import KINDS, REQUEST_KINDS, UPDATE, Concern
from lichen.apps.activity.updates import Update, requests_of_apps
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import ActivityItem, Peer, believable_ms, decode_row, introducers_of, network_of

INTRODUCERS_MAX = 3
"""The followers that a row names."""

_Numbered = dict[FeedId, list[tuple[int, ActivityItem]]]
_ByPerson = tuple[Mapping[FeedId, int], _Numbered]
"""By person: the ``received_no`` of the newest request, and the apps' items with theirs."""


class _Memory:
    """What is kept between calls in one run."""

    def __init__(self, peer: Peer) -> None:
        self.mark_of = cache(lambda feed: peer.private.mark_of(f"requests {feed}".encode()))
        self._numbers: dict[MsgId, int] = {}
        self._last: tuple[object, _ByPerson] = None, ({}, {})

    def by_person(self, peer: Peer, inbox: Inbox, items: Sequence[ActivityItem]) -> _ByPerson:
        """Group the requests by person, or return the last result if nothing has changed."""
        (before, found) = self._last
        basis = (peer.log.last_no, inbox.senders, items)
        if before != basis:
            found = self._group(peer, inbox, items)
            self._last = basis, found
        return found

    def _group(self, peer: Peer, inbox: Inbox, items: Sequence[ActivityItem]) -> _ByPerson:
        numbers = self._numbers
        missing = peer.log.with_keys(
            {each.message for each in items if each.message not in numbers}
        )
        numbers |= {key: stored.received_no for key, stored in missing.items()}
        newest = {
            feed: max(each[0] for each in kinds.values()) for feed, kinds in inbox.senders.items()
        }
        numbered: _Numbered = {}
        for item in items:
            if number := numbers.get(item.message):
                numbered.setdefault(item.author, []).append((number, item))
                newest[item.author] = max(number, newest.get(item.author, 0))
        return newest, numbered


class Requests:
    """The requests at one moment. ``people`` has the ``received_no`` of each one's newest."""

    def __init__(self, peer: Peer, inbox: Inbox, items: Sequence[ActivityItem]) -> None:
        self._peer, self._inbox, self._memory = peer, inbox, peer.shared(_Memory)
        self.people, self._items = self._memory.by_person(peer, inbox, items)

    def listed(self, *, is_dismissed: bool = False) -> dict[FeedId, int]:
        """Return those of ``people`` who are waiting, or else the dismissed ones."""
        read_to = self._peer.read_to
        mark_of = self._memory.mark_of
        all_no = read_to(mark_of(""))
        return {
            feed: number
            for feed, number in self.people.items()
            if is_dismissed == (number <= all_no or number <= read_to(mark_of(feed)))
        }

    def rows(
        self, people: Mapping[FeedId, int], limit: int, before: int | None
    ) -> list[RequestRow]:
        """Return the rows of the people who wrote last, or last before a ``received_no``."""
        peer = self._peer
        older = (each for each in people.items() if not before or each[1] < before)
        shown = dict(heapq.nlargest(limit, older, key=itemgetter(1)))
        by = introducers_of(peer, network_of(peer, peer.id), shown)
        times = {
            row.received_no: believable_ms(row.timestamp, row.received_ms)
            for row in map(decode_row, peer.log.at_numbers([*shown.values()]))
        }
        return [
            RequestRow(feed, self._counts(feed), by.get(feed, ())[:INTRODUCERS_MAX], no, times[no])
            for feed, no in shown.items()
            if no in times  # the audit may have removed it since
        ]

    def items(self, feed: FeedId, limit: int, before: int | None) -> list[Item]:
        """Return what one person sent last, or last before a ``received_no``."""
        peer = self._peer
        inbox = self._inbox
        sent = (no for each in inbox.senders.get(feed, {}).values() for no in each)
        numbers = heapq.nlargest(limit, (no for no in sent if not before or no < before))
        network = network_of(peer, peer.id)
        found = (event_of(each, inbox.interests, network) for each in peer.log.at_numbers(numbers))
        events = [
            Event(no, feed, each.at_ms, Concern(UPDATE), Update(each, "", 0, no, each.at_ms))
            for no, each in self._items.get(feed, ())
            if not before or no < before
        ]
        events = heapq.nlargest(limit, [*events, *filter(None, found)], key=NUMBER)
        marked = [replace(each, is_request=True) for each in events]
        return queries.items_of(peer, marked, dict.fromkeys(KINDS, ()))

    def _counts(self, feed: FeedId) -> dict[str, int]:
        counts = Counter({kind: len(no) for kind, no in self._inbox.senders.get(feed, {}).items()})
        for _, item in self._items.get(feed, ()):
            counts[item.kind if item.kind in REQUEST_KINDS else UPDATE] += item.count
        return {kind: counts[kind] for kind in REQUEST_KINDS if counts[kind]}


async def requests_of(peer: Peer) -> Requests:
    """Return the current requests."""
    inbox = await inbox_of(peer)
    return await asyncio.to_thread(Requests, peer, inbox, await requests_of_apps(peer))


async def count_waiting(peer: Peer) -> int:
    """Return the number of rows that are not dismissed."""
    return len(await asyncio.to_thread((await requests_of(peer)).listed))


def dismiss(peer: Peer, feed: FeedId | None, received_no: int) -> None:
    """Dismiss the row of one person, or all rows, up to a ``received_no``."""
    peer.mark_read(peer.shared(_Memory).mark_of(feed or ""), min(received_no, peer.log.last_no))
