"""Queries on the inbox, for pages, methods and notifications: lists of items, and read marks.

The inbox holds *events*, the messages that concern the owner, by kind and newest first. An ``Item``
is an event with its text, ready to show. An *update* is an event that another app has added. A
*request* (``is_request``) comes from somebody unknown and answers nothing of the owner's, and is
listed apart. A ``received_no`` is a position in this peer's log.

Each kind has a *read mark* on this machine: the ``received_no`` up to which it is read. Updates can
appear without a message, so each is numbered and marked on its own. A mention or reply is also read
once its thread is, or once its author deletes it. Messages written before the identity migrated to
this machine count as read.
"""

import heapq
from bisect import bisect_right
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from itertools import islice, takewhile
from typing import cast

from lichen.apps.activity import updates
from lichen.apps.activity.api import Item
from lichen.apps.activity.events import Event, received_no_of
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
"""The cursor before everything."""
TEXT_CHARACTERS_MAX = 200
"""The length to which an update's text is cut."""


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
    read_no = max(after.received_no, read_to(_read_mark_id(peer, kind)))
    deleted = _deleted_after(peer, inbox.events[kind], read_no) if is_post else set()
    for event in inbox.events[kind]:
        if event.update is not None:
            is_new = event.update.number > after.update_no and event.shown_ms >= inbox.moved_ms
            if is_new and not updates.is_read(peer, event.update):
                yield event
        # The remaining events are older still.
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
        (as_numbers([event.received_no for event in events if event.received_no > read_no]),),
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
        # A mark never moves back, so one beyond the end of the log would cover future messages.
        peer.mark_read(_read_mark_id(peer, kind), min(received_no, peer.log.last_no))
    if UPDATE in kinds:
        all_updates = await updates.updates_of(peer)
        if update_no is None:
            updates.mark_read(
                peer, (update for update in all_updates if update.received_no <= received_no)
            )
        else:
            updates.mark_read(
                peer, (update for update in all_updates if update.number <= update_no)
            )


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
    page = list(islice(merged, limit))
    return [*page, *takewhile(lambda event: event.received_no == page[-1].received_no, merged)]


def items_of(
    peer: Peer,
    events: Sequence[Event],
    unread_events: Mapping[str, Sequence[Event]],
    *,
    shows_hidden: bool = False,
) -> list[Item]:
    """Return the items for events. An event whose message has left the log is skipped.

    ``unread_events`` has the unread events of each kind, newest first. They must be the same
    objects as in ``events``.
    """
    messages = {
        stored.received_no: stored for stored in peer.log.at_numbers([*map(received_no_of, events)])
    }
    subjects = {event.concern.subject for event in events if event.concern.subject}
    texts = excerpts(peer, subjects, shows_hidden=shows_hidden)
    unread_marks = {event.update.mark for event in unread_events[UPDATE] if event.update}
    items = []
    for event in events:
        if event.update is not None:
            is_unread = event.update.mark in unread_marks
            items.append(_item_of_update(peer, event.update, is_unread=is_unread))
        # The audit, which verifies signatures in the background, may have removed the message.
        elif stored := messages.get(event.received_no):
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
                is_unread=_contains(unread_events[event.concern.kind], event),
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
    """Return the private message of each update that has a card, by the update's path.

    The page draws the message, with its buttons, in place of the update's text.
    """
    items = (event.update.item for event in events if event.update and event.update.item.has_card)
    opened = {item.path: peer.private.get(item.message) for item in items}
    return {
        path: read_entry(message.stored, message.content)
        for path, message in opened.items()
        if message
    }


def causes_of(peer: Peer, items: Sequence[Item]) -> dict[MsgId, Cause]:
    """Return why each item would normally be hidden, by its key. Other items are left out."""
    network = network_of(peer, peer.id)
    threads = {item.key: item.thread for item in items if item.kind != UPDATE}
    return {
        row.key: cause
        for row in map(decode_row, peer.log.with_keys(threads).values())
        if isinstance(row.content, dict)
        and (cause := network.cause_of(row.author, row.content, threads[row.key]))
    }


def excerpts(
    peer: Peer, keys: Collection[MsgId], *, shows_hidden: bool = False
) -> dict[MsgId, str]:
    """Return the first words of each message that is stored and not hidden."""
    # An empty network hides nothing.
    network = SocialNetwork(peer.id) if shows_hidden else network_of(peer, peer.id)
    return {
        row.key: excerpt_of(row.content)
        or (_gathering_title(peer, row.key) if row.type == GATHERING else "")
        for row in map(decode_row, peer.log.with_keys(keys).values())
        if not network.cause_of(row.author, row.content if isinstance(row.content, dict) else None)
    }


def _gathering_title(peer: Peer, key: MsgId) -> str:
    """Return a gathering's original title; other clients put it in the second message."""
    contents = (row.content for row in announcement_of(peer, key)[1:])
    titles = (content.get("title") for content in contents if isinstance(content, dict))
    return excerpt_of({"title": next(titles, None)})


def order_of(event: Event) -> tuple[int, bool]:
    """Return the sort key of an event: an update is newer than the message at its position."""
    return event.received_no, event.update is not None


def _index_before(events: Sequence[Event], before: int) -> int:
    """Return the index of the first event before a ``received_no``.

    ``events`` are newest first, so the numbers are negated for the search.
    """
    return bisect_right(events, -before, key=lambda event: -event.received_no)


def _contains(events: Sequence[Event], event: Event) -> bool:
    """Return whether this very event is among ``events``, which are newest first."""
    index = _index_before(events, event.received_no)
    return index > 0 and events[index - 1] is event


def _read_mark_id(peer: Peer, kind: str) -> MsgId:
    """Return the id under which a kind's read mark is stored among those of threads."""
    return peer.private.mark_of(b"activity " + kind.encode())
