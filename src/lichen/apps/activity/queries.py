"""Queries on the inbox: pages of items, and read marks.

Each kind has a read mark on this machine. A mention or reply is also read once its thread is.
Messages written before the identity migrated to this machine count as read.
"""

import heapq
from bisect import bisect_right
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from itertools import islice

from lichen.apps.activity.api import Item
from lichen.apps.activity.inbox import NUMBER, Event, Inbox, announcement_of
from lichen.apps.activity.rules import GATHERING, KINDS, MENTION, REPLY, excerpt_of
from lichen.feed.message import MsgId
from lichen.sdk import ApiError, Cause, Peer, SocialNetwork, decode_row, network_of
from lichen.words import N_


def parse_kinds(kind: str | None) -> Sequence[str]:
    """Return the requested kind, or all kinds if none is given. Raises ApiError."""
    if not kind:
        return KINDS
    if kind not in KINDS:
        raise ApiError("usage", N_("The kind is one of: {kinds}.", kinds=", ".join(KINDS)))
    return (kind,)


def unread(peer: Peer, inbox: Inbox, kind: str, after: int = 0) -> Iterator[Event]:
    """Yield the unread events of a kind that came after a ``received_no``, newest first."""
    read_to, is_post = peer.read_to, kind in {MENTION, REPLY}
    read_no = max(after, read_to(_mark_of(peer, kind)))
    for event in inbox.events[kind]:
        if event.received_no <= read_no:
            return
        if event.shown_ms >= inbox.moved_ms:
            thread = event.concern.thread if is_post else None
            if thread is None or read_to(thread) < event.received_no:
                yield event


def unread_by_kind(peer: Peer, inbox: Inbox) -> dict[str, list[Event]]:
    """Return all unread events."""
    return {kind: list(unread(peer, inbox, kind)) for kind in KINDS}


def mark_read(peer: Peer, kinds: Iterable[str], received_no: int) -> None:
    """Mark the events of these kinds as read, up to a ``received_no``."""
    for kind in kinds:
        peer.mark_read(_mark_of(peer, kind), min(received_no, peer.log.last_no))


def newest(
    events: Mapping[str, Sequence[Event]],
    kinds: Iterable[str],
    limit: int,
    before: int | None = None,
) -> list[Event]:
    """Return the newest events of some kinds, or those before a ``received_no``."""
    runs = [
        islice(events[kind], _index_before(events[kind], before) if before else 0, None)
        for kind in kinds
    ]
    return list(islice(heapq.merge(*runs, key=NUMBER, reverse=True), limit))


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
    return [
        Item(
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
        )
        for event in events
        # The audit may have removed it since.
        if (stored := messages.get(event.received_no)) is not None
    ]


def causes_of(peer: Peer, items: Sequence[Item]) -> dict[MsgId, Cause]:
    """Return which items are normally hidden, and why."""
    network, threads = network_of(peer, peer.id), {each.key: each.thread for each in items}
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


def _index_before(events: Sequence[Event], before: int) -> int:
    """Return the index of the first event before a ``received_no``."""
    return bisect_right(events, -before, key=lambda each: -each.received_no)


def _contains(events: Sequence[Event], event: Event) -> bool:
    index = _index_before(events, event.received_no)
    return index > 0 and events[index - 1] is event


def _mark_of(peer: Peer, kind: str) -> MsgId:
    return peer.private.mark_of(b"activity " + kind.encode())
