"""Whom a post may call by name: also those who wrote in the threads that are answered."""

from collections.abc import Collection

from lichen.feed.message import FeedId, MsgId
from lichen.people.circle import as_hex, feeds_marked
from lichen.people.mentions import Choices, Resolved, resolve
from lichen.store.log import message_mark
from lichen.store.records import Records

WRITERS_MAX = 500
"""People of one thread who are known by it."""


def resolve_post(
    store: Records,
    viewer: FeedId,
    text: str,
    choices: Choices | None = None,
    threads: Collection[MsgId] = (),
) -> Resolved:
    """Return a text with links to the people whom it names, as far as it is clear who is meant.

    ``choices`` go before what the viewer knows. ``threads``: those that are answered.
    """
    return resolve(store, viewer, text, choices, _writers(store, threads) if "@" in text else ())


def _writers(store: Records, threads: Collection[MsgId]) -> frozenset[FeedId]:
    """Return who wrote in threads."""
    if not threads:
        return frozenset()
    rows = store.views.read(
        "SELECT DISTINCT feed FROM social_threads"
        " WHERE thread IN (SELECT unhex(value) FROM json_each(?)) LIMIT ?",
        (as_hex([message_mark(thread) for thread in threads]), WRITERS_MAX),
    )
    return frozenset(feeds_marked(store, (mark for (mark,) in rows)))
