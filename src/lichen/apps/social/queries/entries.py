"""What the queries share: the items of a thread, their titles and why they are hidden."""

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
"""Where to look for a title: the newest ``about`` messages, then the oldest.

Each guest of a gathering adds one, so the newest alone may not include it.
"""
_PERSON_MEMBERS: dict[str | None, str] = {
    "contact": "contact",
    "about": "about",
    MOVE: "from",
    ANSWER: "to",
}


class Gap(msgspec.Struct, frozen=True):
    """A message that others refer to but that is not in the log."""

    key: MsgId


class Hidden(msgspec.Struct, frozen=True):
    """A run of consecutive hidden messages."""

    count: int
    feeds: tuple[FeedId, ...]


Item = Entry | Gap | Hidden
"""One item of a thread."""


def read_numbers(store: Records, sql: str, *bindings: SqlValue) -> list[int]:
    """Run a query for one column of integers."""
    return [number for (number,) in store.views.read(sql, bindings) if isinstance(number, int)]


def causes_of(network: SocialNetwork, items: Iterable[Item]) -> dict[MsgId, Cause]:
    """Return the cause for each message that is hidden by its author or by a word."""
    entries = (each for each in items if isinstance(each, Entry))
    return {one.key: why for one in entries if (why := network.cause_of(one.author, one.content))}


def fold_hidden(items: Iterable[Entry | Gap], hidden: Collection[MsgId]) -> Iterator[Item]:
    """Yield the items, collapsing each run of hidden messages into one."""
    for is_hidden, run in groupby(items, lambda item: item.key in hidden):
        if is_hidden:
            feeds = [each.author for each in run if isinstance(each, Entry)]
            yield Hidden(len(feeds), tuple(dict.fromkeys(feeds)))
        else:
            yield from run


def named_by(causes: Iterable[Cause]) -> set[FeedId]:
    """Return the people named in the sentences of some causes."""
    return {feed for cause in causes for feed in cause.named}


def person_in(entry: Entry) -> FeedId | None:
    """Return the feed that a follow, block, name or move refers to."""
    member = _PERSON_MEMBERS.get(entry.type)
    subject = member and link_of(entry.content.get(member))
    return subject if is_feed_id(subject) else None


def later_title(store: Records, root: Entry) -> str:
    """Return the title that the author gave a message in an ``about``, as for a gathering."""
    if root.type in {"post", None} or root.change == "deleted":
        return ""
    abouts = (store.views.by_link(root.key, page, rel="about") for page in ABOUT_PAGES)
    own = (read_entry(each) for each in chain.from_iterable(abouts) if each.author == root.author)
    titles = (each.content.get("title") for each in own if each.type == "about")
    return next((title for title in titles if isinstance(title, str) and title), "")


def titled(store: Records, root: Entry) -> Entry:
    """Return a root with its current title in its content."""
    title = later_title(store, root)
    return (
        msgspec.structs.replace(root, content={**root.content, "title": title}) if title else root
    )


def read_mark(store: Records, thread: MsgId, numbers: Iterable[int]) -> int:
    """Return the ``received_no`` up to which a thread is read; ``numbers`` are those of its posts.

    Posts from before the identity came to this computer count as read, up to the first later one.
    """
    read_to_no = store.read_to(thread)
    later = sorted(number for number in numbers if number > read_to_no)
    since_ms = arrived_ms(store) if later else 0
    for stored in store.log.at_numbers(later) if since_ms else ():
        if stored.received_ms >= since_ms and read_entry(stored).shown_ms >= since_ms:
            break
        read_to_no = stored.received_no
    return read_to_no


def is_unread(item: object, viewer: FeedId, read_to_no: int) -> bool:
    """Return whether an item is somebody else's message after a read mark, and is not deleted."""
    if not isinstance(item, Entry) or item.change == "deleted":
        return False
    return item.received_no > read_to_no and item.author != viewer
