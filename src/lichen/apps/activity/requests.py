"""Requests: what unknown people have sent unasked, as one *row* for each person.

Somebody is unknown if the owner neither follows them nor shares a circle or group with them. Their
public messages come from the inbox. Their private messages, invitations and the like come from
other apps, as ``ActivityItem``. This module joins the two for the pages and methods.

A ``received_no`` is a message's position in this peer's log. A row is dismissed on this machine up
to a ``received_no``, and returns with a later message. That is stored as a read mark for the
person, or as one mark for everybody.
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
from lichen.apps.activity.events import Event, received_no_of
from lichen.apps.activity.inbox import Inbox, event_of, inbox_of
from lichen.apps.activity.rules import KINDS, REQUEST_KINDS, UPDATE, Concern
from lichen.apps.activity.updates import Update, requests_of_apps
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import ActivityItem, Peer, believable_ms, decode_row, introducers_of, network_of

INTRODUCERS_MAX = 3
"""How many of a sender's followers a row names, of those whom the owner follows."""

_NumberedItems = dict[FeedId, list[tuple[int, ActivityItem]]]
"""By person, the items of other apps, each after the ``received_no`` of its message."""
_ByPerson = tuple[Mapping[FeedId, int], _NumberedItems]
"""The ``received_no`` of each person's newest request, and the items of other apps."""


class _Cache:
    """What is kept between calls while the peer runs, since pages ask for the count often."""

    def __init__(self, peer: Peer) -> None:
        self.mark_of = cache(lambda feed: peer.private.mark_of(f"requests {feed}".encode()))
        """Returns the id of the read mark that dismisses a person. "" stands for everybody."""
        self._numbers: dict[MsgId, int] = {}
        """The ``received_no`` of the messages that apps' items are about."""
        self._last_grouping: tuple[object, _ByPerson] = None, ({}, {})
        """The inputs and the result of the last ``by_person``."""

    def by_person(self, peer: Peer, inbox: Inbox, items: Sequence[ActivityItem]) -> _ByPerson:
        """Group the requests by person, or return the last result if nothing has changed."""
        (last_basis, grouping) = self._last_grouping
        basis = (peer.log.last_no, inbox.senders, items)
        if last_basis != basis:
            grouping = self._group(peer, inbox, items)
            self._last_grouping = basis, grouping
        return grouping

    def _group(self, peer: Peer, inbox: Inbox, items: Sequence[ActivityItem]) -> _ByPerson:
        numbers = self._numbers
        new_messages = peer.log.with_keys(
            {item.message for item in items if item.message not in numbers}
        )
        numbers |= {key: stored.received_no for key, stored in new_messages.items()}
        # The numbers of each kind are newest first.
        newest = {
            feed: max(kind_numbers[0] for kind_numbers in kinds.values())
            for feed, kinds in inbox.senders.items()
        }
        numbered: _NumberedItems = {}
        for item in items:
            # An item whose message is not in the log has no position, and is left out.
            if number := numbers.get(item.message):
                numbered.setdefault(item.author, []).append((number, item))
                newest[item.author] = max(number, newest.get(item.author, 0))
        return newest, numbered


class Requests:
    """The requests at one moment. Its methods read the store, so call them in a thread."""

    def __init__(self, peer: Peer, inbox: Inbox, items: Sequence[ActivityItem]) -> None:
        self._peer = peer
        self._inbox = inbox
        self._cache = peer.shared(_Cache)
        # ``people`` has the ``received_no`` of each sender's newest request, even if dismissed.
        self.people, self._items = self._cache.by_person(peer, inbox, items)

    def listed(self, *, is_dismissed: bool = False) -> dict[FeedId, int]:
        """Return those of ``people`` who are waiting, or else the dismissed ones."""
        read_to = self._peer.read_to
        mark_of = self._cache.mark_of
        all_dismissed_no = read_to(mark_of(""))
        return {
            feed: number
            for feed, number in self.people.items()
            if is_dismissed == (number <= all_dismissed_no or number <= read_to(mark_of(feed)))
        }

    def rows(
        self, people: Mapping[FeedId, int], limit: int, before: int | None
    ) -> list[RequestRow]:
        """Return the rows of those ``people`` who wrote last, or last before a ``received_no``."""
        peer = self._peer
        older = ((feed, no) for feed, no in people.items() if not before or no < before)
        page = dict(heapq.nlargest(limit, older, key=itemgetter(1)))
        introducers = introducers_of(peer, network_of(peer, peer.id), page)
        times = {
            row.received_no: believable_ms(row.timestamp, row.received_ms)
            for row in map(decode_row, peer.log.at_numbers([*page.values()]))
        }
        return [
            RequestRow(
                author=feed,
                counts=self._counts(feed),
                followed_by=introducers.get(feed, ())[:INTRODUCERS_MAX],
                received_no=no,
                shown_ms=times[no],
            )
            for feed, no in page.items()
            if no in times  # the message may have been removed since, for a wrong signature
        ]

    def items(self, feed: FeedId, limit: int, before: int | None) -> list[Item]:
        """Return what one person sent last, or last before a ``received_no``."""
        peer = self._peer
        inbox = self._inbox
        sent = (no for kind_numbers in inbox.senders.get(feed, {}).values() for no in kind_numbers)
        numbers = heapq.nlargest(limit, (no for no in sent if not before or no < before))
        network = network_of(peer, peer.id)
        # The messages are read again: the inbox has the numbers of all requests, but only the
        # newest events.
        public_events = (
            event_of(stored, inbox.interests, network) for stored in peer.log.at_numbers(numbers)
        )
        app_events = [
            Event(
                received_no=no,
                feed=feed,
                shown_ms=item.at_ms,
                concern=Concern(UPDATE),
                # It needs no mark or number, which only say whether an update is new or read.
                update=Update(item, mark="", number=0, received_no=no, shown_ms=item.at_ms),
            )
            for no, item in self._items.get(feed, ())
            if not before or no < before
        ]
        events = heapq.nlargest(
            limit, [*app_events, *filter(None, public_events)], key=received_no_of
        )
        request_events = [replace(event, is_request=True) for event in events]
        return queries.items_of(peer, request_events, unread_events=dict.fromkeys(KINDS, ()))

    def _counts(self, feed: FeedId) -> dict[str, int]:
        """Return how many requests of each kind a person has sent, without the kinds with none."""
        counts = Counter(
            {kind: len(numbers) for kind, numbers in self._inbox.senders.get(feed, {}).items()}
        )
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
    """Dismiss the row of one person, or with None all rows, up to a ``received_no``."""
    # A mark never moves back, so one beyond the end of the log would dismiss future messages.
    peer.mark_read(peer.shared(_Cache).mark_of(feed or ""), min(received_no, peer.log.last_no))
