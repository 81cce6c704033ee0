"""Queries on the inbox: pages of items, and read marks.

Each kind has a read mark on this machine, and each update has its own. A mention or reply is also
read once its thread is. Messages written before the identity migrated to this machine count as
read.
"""

import heapq
from bisect import bisect_right
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from itertools import islice, takewhile
from typing import cast

from lichen.apps.activity import updates
from lichen.apps.activity.api import Item
from lichen.apps.activity.events import NUMBER, Event
from lichen.apps.activity.inbox import Cursor, Inbox, announcement_of
from lichen.apps.activity.rules import GATHERING, KINDS, MENTION, REPLY, UPDATE, excerpt_of
from lichen.feed.canonical import JsonValue
from lichen.feed.message import MsgId
from lichen.people.network import as_numbers
from lichen.sdk import ApiError, Cause, Peer, SocialNetwork, decode_row, network_of
from lichen.sdk.web import Entry, read_entry
from lichen.text.lines import clean_line
from lichen.words import N_

START = Cursor()
TEXT_CHARACTERS_MAX = 200
"""The length of an update's text."""


def parse_kinds(kind: str | None) -> Sequence[str]:
    """Return the requested kind, or all kinds if none is given. Raises ApiError."""
    if not kind:
        return KINDS
    if kind not in KINDS:
        raise ApiError("usage", N_("The kind is one of: {kinds}.", kinds=", ".join(KINDS)))
    return (kind,)


def unread(peer: Peer, inbox: Inbox, kind: str, after: Cursor = START) -> Iterator[Event]:
    """Yield the unread events of a kind that came after a cursor, newest first."""
    read_to = peer.read_to
    is_post = kind in {MENTION, REPLY}
    read_no = max(after.received_no, read_to(_mark_of(peer, kind)))
    deleted = _deleted_after(peer, inbox.events[kind], read_no) if is_post else set()
    for event in inbox.events[kind]:
        if event.update is not None:
            is_new = event.update.number > after.update_no and event.shown_ms >= inbox.moved_ms
            if is_new and not updates.is_read(peer, event.update):
                yield event
        elif event.received_no <= read_no:
            return
        elif event.shown_ms >= inbox.moved_ms and event.received_no not in deleted:
            thread = event.concern.thread if is_post else None
            if thread is None or read_to(thread) < event.received_no:
                yield event


def _deleted_after(peer: Peer, events: Sequence[Event], read_no: int) -> set[object]:
    """Return the ``received_no`` of the deleted posts after a mark; ``events`` are newest first."""
    if not events or events[0].received_no <= read_no:
        return set()
    rows = peer.views.read(
        "SELECT original FROM json_each(?) n CROSS JOIN revisions"
        " ON original = n.value AND is_deletion = 1",
        (as_numbers([each.received_no for each in events if each.received_no > read_no]),),
    )
    return {number for (number,) in rows}


def unread_by_kind(peer: Peer, inbox: Inbox) -> dict[str, list[Event]]:
    """Return all unread events."""
    return {kind: list(unread(peer, inbox, kind)) for kind in KINDS}


async def mark_read(
    peer: Peer, kinds: Collection[str], received_no: int, update_no: int | None
) -> None:
    """Mark the events of these kinds as read, up to a ``received_no``.

    For updates, ``update_no`` is the limit instead, if it is given.
    """
    for kind in set(kinds) - {UPDATE}:
        peer.mark_read(_mark_of(peer, kind), min(received_no, peer.log.last_no))
    if UPDATE in kinds:
        found = await updates.updates_of(peer)
        if update_no is None:
            updates.mark_read(peer, (each for each in found if each.received_no <= received_no))
        else:
            updates.mark_read(peer, (each for each in found if each.number <= update_no))


def newest(
    events: Mapping[str, Sequence[Event]],
    kinds: Iterable[str],
    limit: int,
    before: int | None = None,
) -> list[Event]:
    """Return the newest events of some kinds, or those before a ``received_no``.

    Events with the same ``received_no`` stay together even beyond the limit, or paging would skip
    some.
    """
    runs = [
        islice(events[kind], _index_before(events[kind], before) if before else 0, None)
        for kind in kinds
    ]
    merged = heapq.merge(*runs, key=order_of, reverse=True)
    found = list(islice(merged, limit))
    return [*found, *takewhile(lambda each: each.received_no == found[-1].received_no, merged)]


def items_of(
    peer: Peer,
    events: Sequence[Event],
    fresh: Mapping[str, Sequence[Event]],
    *,
    shows_hidden: bool = False,
) -> list[Item]:
    """Return the items for events; ``fresh`` holds the unread events."""
    messages = {each.received_no: each for each in peer.log.at_numbers([*map(NUMBER, events)])}
    subjects = {each.concern.subject for each in events if each.concern.subject}
    texts = excerpts(peer, subjects, shows_hidden=shows_hidden)
    unread_marks = {each.update.mark for each in fresh[UPDATE] if each.update}
    items = []
    for event in events:
        if event.update is not None:
            is_unread = event.update.mark in unread_marks
            items.append(_item_of_update(peer, event.update, is_unread=is_unread))
        elif stored := messages.get(event.received_no):  # the audit may have removed it since
            item = Item(
                kind=event.concern.kind,
                key=stored.key,
                author=event.feed,
                received_no=event.received_no,
                shown_ms=event.shown_ms,
                subject=event.concern.subject,
                thread=event.concern.thread,
                detail=event.concern.detail,
                text=texts.get(event.concern.subject or stored.key, ""),
                is_unread=_contains(fresh[event.concern.kind], event),
                is_checked=peer.log.is_checked(stored),
                is_request=event.is_request,
            )
            items.append(item)
    return items


def _item_of_update(peer: Peer, update: updates.Update, *, is_unread: bool) -> Item:
    item = update.item
    stored = peer.log.get(item.message)
    return Item(
        kind=UPDATE,
        key=item.message,
        author=item.author,
        received_no=update.received_no,
        shown_ms=update.shown_ms,
        subject=item.message,
        thread=None,
        detail=str(item.sentence),
        text=clean_line(item.text, TEXT_CHARACTERS_MAX),
        is_unread=is_unread,
        is_checked=stored is None or peer.log.is_checked(stored),
        link=item.path,
        phrase=cast("JsonValue", item.sentence.to_json()),
        is_private=item.is_private,
        is_request=item.is_request,
        has_dates=item.has_dates,
    )


def cards_of(peer: Peer, events: Sequence[Event]) -> dict[str, Entry]:
    """Return the message of each update that has a card, by the update's path."""
    items = (each.update.item for each in events if each.update and each.update.item.has_card)
    opened = {each.path: peer.private.get(each.message) for each in items}
    return {path: read_entry(each.stored, each.content) for path, each in opened.items() if each}


def causes_of(peer: Peer, items: Sequence[Item]) -> dict[MsgId, Cause]:
    """Return which items are normally hidden, and why."""
    network = network_of(peer, peer.id)
    threads = {each.key: each.thread for each in items if each.kind != UPDATE}
    return {
        row.key: why
        for row in map(decode_row, peer.log.with_keys(threads).values())
        if isinstance(row.content, dict)
        and (why := network.cause_of(row.author, row.content, threads[row.key]))
    }


def excerpts(
    peer: Peer, keys: Collection[MsgId], *, shows_hidden: bool = False
) -> dict[MsgId, str]:
    """Return the first words of each message that is stored and not hidden."""
    network = SocialNetwork(peer.id) if shows_hidden else network_of(peer, peer.id)
    return {
        row.key: excerpt_of(row.content)
        or (_title_of(peer, row.key) if row.type == GATHERING else "")
        for row in map(decode_row, peer.log.with_keys(keys).values())
        if not network.cause_of(row.author, row.content if isinstance(row.content, dict) else None)
    }


def _title_of(peer: Peer, key: MsgId) -> str:
    """Return a gathering's original title; other clients put it in the second message."""
    contents = (row.content for row in announcement_of(peer, key)[1:])
    titles = (each.get("title") for each in contents if isinstance(each, dict))
    return excerpt_of({"title": next(titles, None)})


def order_of(event: Event) -> tuple[int, bool]:
    """Return the sort key of an event: an update follows the message at its position."""
    return event.received_no, event.update is not None


def _index_before(events: Sequence[Event], before: int) -> int:
    """Return the index of the first event before a ``received_no``."""
    return bisect_right(events, -before, key=lambda each: -each.received_no)


def _contains(events: Sequence[Event], event: Event) -> bool:
    index = _index_before(events, event.received_no)
    return index > 0 and events[index - 1] is event


def _mark_of(peer: Peer, kind: str) -> MsgId:
    return peer.private.mark_of(b"activity " + kind.encode())
