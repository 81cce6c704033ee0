"""What the queries for threads and timelines share: items, titles, hiding and read marks.

An ``Entry`` is a decoded message, and a thread's *root* is its first one. ``network`` says which
people and words the *viewer*, for whom a page is made, hides; a ``Cause`` says why something is
hidden. A ``received_no`` is a message's position in this peer's log, and a thread's *read mark* is
the one up to which the owner of this peer has read it.
"""

from collections.abc import Collection, Iterable, Iterator
from itertools import chain, groupby

import msgspec

from lichen.feed.message import FeedId, MsgId
from lichen.feed.moves import ANSWER, MOVE
from lichen.feed.refs import is_feed_id
from lichen.people.arrival import arrived_ms
from lichen.people.records import Records
from lichen.sdk import Cause, LogPage, SocialNetwork, SqlValue, link_of
from lichen.sdk.web import Entry, read_entry

ABOUT_PAGES = (LogPage(limit=100), LogPage(limit=10, newest_first=False))
"""Where to look for a title: in the newest ``about`` messages, then in the oldest.

An ``about`` describes another message, such as a gathering. Each guest of a gathering adds one, so
the newest alone may not include the one with the title.
"""
_PERSON_MEMBERS: dict[str | None, str] = {
    "contact": "contact",
    "about": "about",
    MOVE: "from",
    ANSWER: "to",
}
"""Maps a message type to the member of its content that may name a person.

``MOVE`` is the claim to be the new identity of somebody, and ``ANSWER`` accepts such a claim or
takes that back.
"""


class Gap(msgspec.Struct, frozen=True):
    """A message that others refer to but that is not in the log."""

    key: MsgId


class Hidden(msgspec.Struct, frozen=True):
    """A run of consecutive hidden messages, which a page shows as one line."""

    count: int
    feeds: tuple[FeedId, ...]
    """The authors, each once."""


Item = Entry | Gap | Hidden
"""One item of a thread."""


def read_numbers(store: Records, sql: str, *bindings: SqlValue) -> list[int]:
    """Run a query for one column of integers."""
    return [number for (number,) in store.views.read(sql, bindings) if isinstance(number, int)]


def causes_of(network: SocialNetwork, items: Iterable[Item]) -> dict[MsgId, Cause]:
    """Return the cause for each message that is hidden for its author or a muted word."""
    entries = (item for item in items if isinstance(item, Entry))
    return {
        entry.key: cause
        for entry in entries
        if (cause := network.cause_of(entry.author, entry.content))
    }


def fold_hidden(items: Iterable[Entry | Gap], hidden: Collection[MsgId]) -> Iterator[Item]:
    """Yield the items, collapsing each run of hidden messages into one."""
    for is_hidden, run in groupby(items, lambda item: item.key in hidden):
        if is_hidden:
            feeds = [item.author for item in run if isinstance(item, Entry)]
            yield Hidden(len(feeds), tuple(dict.fromkeys(feeds)))
        else:
            yield from run


def named_by(causes: Iterable[Cause]) -> set[FeedId]:
    """Return the people whom the explanations of some causes name, such as who blocks."""
    return {feed for cause in causes for feed in cause.named}


def person_in(entry: Entry) -> FeedId | None:
    """Return the feed that a follow, block, name or move is about; None for anything else."""
    member = _PERSON_MEMBERS.get(entry.type)
    subject = member and link_of(entry.content.get(member))
    return subject if is_feed_id(subject) else None


def later_title(store: Records, root: Entry) -> str:
    """Return the title that a message's author gave it in an ``about``; empty if none.

    Other apps put no title into the first message of a gathering. Titles by other people do not
    count, and posts, encrypted messages (whose type is None) and deleted ones get none.
    """
    if root.type in {"post", None} or root.change == "deleted":
        return ""
    abouts = (store.views.by_link(root.key, page, rel="about") for page in ABOUT_PAGES)
    by_author = (
        read_entry(stored) for stored in chain.from_iterable(abouts) if stored.author == root.author
    )
    titles = (entry.content.get("title") for entry in by_author if entry.type == "about")
    return next((title for title in titles if isinstance(title, str) and title), "")


def titled(store: Records, root: Entry) -> Entry:
    """Return a root with its current title in its content."""
    title = later_title(store, root)
    return (
        msgspec.structs.replace(root, content={**root.content, "title": title}) if title else root
    )


def read_mark(store: Records, thread: MsgId, numbers: Iterable[int]) -> int:
    """Return the ``received_no`` up to which a thread is read; ``numbers`` are those of its posts.

    Read marks stay on one computer, so everything would be new after an identity is imported or
    restored. Therefore posts that were received or written before it came here count as read, up to
    the first later one.
    """
    read_to_no = store.read_to(thread)
    unread_nos = sorted(number for number in numbers if number > read_to_no)
    # The time is 0 for an identity that was created on this computer.
    since_ms = arrived_ms(store) if unread_nos else 0
    if not since_ms:
        return read_to_no
    for stored in store.log.at_numbers(unread_nos):
        if stored.received_ms >= since_ms and read_entry(stored).shown_ms >= since_ms:
            break
        read_to_no = stored.received_no
    return read_to_no


def is_unread(item: object, viewer: FeedId, read_to_no: int) -> bool:
    """Return whether an item is somebody else's message after a read mark, and is not deleted."""
    if not isinstance(item, Entry) or item.change == "deleted":
        return False
    return item.received_no > read_to_no and item.author != viewer
