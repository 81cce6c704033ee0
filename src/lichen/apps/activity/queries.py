"""Events as they are shown, and which of them are unread.

Each kind has a read mark on this machine. A mention or reply is also read once its thread is. What
was written before the identity came to this machine counts as read.
"""

import heapq
from bisect import bisect_right
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from itertools import islice

import msgspec

from lichen.apps.activity.inbox import NUMBER, Event, Inbox, announcement_of
from lichen.apps.activity.rules import GATHERING, KINDS, MENTION, REPLY, excerpt_of
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId, MsgId
from lichen.node.errors import ApiError
from lichen.node.paths import segment_of
from lichen.node.peer import Peer
from lichen.people.circle import Circle, circle_of
from lichen.people.hiding.rules import Cause
from lichen.store.views.rows import decode_row
from lichen.words import N_

PAGE_ITEMS = 30
"""Items of one page."""


class Item(msgspec.Struct, frozen=True, rename="camel"):
    """An event as it is shown. ``text``: the first words of ``subject``; see ``Concern``."""

    kind: str
    key: MsgId
    author: FeedId
    received_no: int
    shown_ms: float = msgspec.field(name="timestamp")
    subject: MsgId | None
    thread: MsgId | None
    detail: str
    text: str
    is_unread: bool
    is_checked: bool

    @property
    def path(self) -> str:
        """Return the page that shows the message, or else its author."""
        if self.subject is None:
            return f"/people/{segment_of(self.author)}"
        if self.kind == GATHERING:
            return f"/gatherings/{segment_of(self.subject)}"
        return f"/thread/{segment_of(self.subject)}#m-{segment_of(self.subject)}"


def parse_kinds(kind: JsonValue) -> Sequence[str]:
    """Return the kind that is asked for; all if none is. Raises ApiError."""
    if kind in (None, ""):
        return KINDS
    if kind not in KINDS:
        raise ApiError("usage", N_("The kind is one of: {kinds}.", kinds=", ".join(KINDS)))
    return (str(kind),)


def unread(peer: Peer, inbox: Inbox, kind: str, after: int = 0) -> Iterator[Event]:
    """Yield the unread events of a kind that came after a ``received_no``, newest first."""
    read_to, is_post = peer.desk.read_to, kind in {MENTION, REPLY}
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
    """Count the events of these kinds as read, up to a message."""
    for kind in kinds:
        peer.desk.mark_read(_mark_of(peer, kind), min(received_no, peer.log.last_no))


def newest(
    events: Mapping[str, Sequence[Event]],
    kinds: Iterable[str],
    limit: int,
    before: int | None = None,
) -> list[Event]:
    """Return the newest events of some kinds, or those before a ``received_no``."""
    runs = [
        islice(events[kind], _place(events[kind], before) if before else 0, None) for kind in kinds
    ]
    return list(islice(heapq.merge(*runs, key=NUMBER, reverse=True), limit))


def items_of(
    peer: Peer,
    events: Sequence[Event],
    fresh: Mapping[str, Sequence[Event]],
    *,
    shows_hidden: bool = False,
) -> list[Item]:
    """Read the messages of events; ``fresh`` holds the unread ones."""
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
            is_unread=_holds(fresh[event.concern.kind], event),
            is_checked=peer.log.is_checked(stored),
        )
        for event in events
        # The audit may have removed it since.
        if (stored := messages.get(event.received_no)) is not None
    ]


def causes_of(peer: Peer, items: Sequence[Item]) -> dict[MsgId, Cause]:
    """Return which items are normally hidden, and why."""
    circle, threads = circle_of(peer, peer.id), {each.key: each.thread for each in items}
    return {
        row.key: why
        for row in map(decode_row, peer.log.with_keys(threads).values())
        if isinstance(row.content, dict)
        and (why := circle.cause_of(row.feed, row.content, threads[row.key]))
    }


def excerpts(
    peer: Peer, keys: Collection[MsgId], *, shows_hidden: bool = False
) -> dict[MsgId, str]:
    """Return the first words of those messages that are here, unless they are hidden."""
    circle = Circle(peer.id) if shows_hidden else circle_of(peer, peer.id)
    return {
        row.key: excerpt_of(row.content)
        or (_title_of(peer, row.key) if row.type == GATHERING else "")
        for row in map(decode_row, peer.log.with_keys(keys).values())
        if not circle.cause_of(row.feed, row.content if isinstance(row.content, dict) else None)
    }


def _title_of(peer: Peer, key: MsgId) -> str:
    """Return the first title of a gathering; other apps give it in its second message."""
    contents = (row.content for row in announcement_of(peer, key)[1:])
    titles = (each.get("title") for each in contents if isinstance(each, dict))
    return excerpt_of({"title": next(titles, None)})


def _place(events: Sequence[Event], before: int) -> int:
    """Return where the events begin that came before a ``received_no``."""
    return bisect_right(events, -before, key=lambda each: -each.received_no)


def _holds(events: Sequence[Event], event: Event) -> bool:
    place = _place(events, event.received_no)
    return place > 0 and events[place - 1] is event


def _mark_of(peer: Peer, kind: str) -> MsgId:
    return peer.private.mark_of(b"activity " + kind.encode())
