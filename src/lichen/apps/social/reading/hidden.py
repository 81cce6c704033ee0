"""Hidden messages in threads and on cards: folded into one line, or shown with their cause."""

from collections.abc import Collection, Iterable, Iterator
from itertools import groupby

from lichen.apps.social.reading.entries import Entry, Gap, Hidden, Item
from lichen.feed.message import FeedId, MsgId
from lichen.people.circle import Circle
from lichen.people.mutes import Cause


def causes_of(circle: Circle, items: Iterable[Item]) -> dict[MsgId, Cause]:
    """Return which of some messages are hidden by author or word, and why."""
    entries = (each for each in items if isinstance(each, Entry))
    return {one.key: why for one in entries if (why := circle.cause_of(one.feed, one.content))}


def fold_hidden(items: Iterable[Entry | Gap], hidden: Collection[MsgId]) -> Iterator[Item]:
    """Yield the items, with hidden messages in a row as one."""
    for is_hidden, run in groupby(items, lambda item: item.key in hidden):
        if is_hidden:
            feeds = [each.feed for each in run if isinstance(each, Entry)]
            yield Hidden(len(feeds), tuple(dict.fromkeys(feeds)))
        else:
            yield from run


def named_by(causes: Iterable[Cause]) -> set[FeedId]:
    """Return the people that the sentences of causes name."""
    return {feed for cause in causes for feed in cause.named}
