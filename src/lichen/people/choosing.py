"""Whom a text means where people are chosen: a name or its beginning, an id, an address."""

from collections.abc import Collection, Sequence

from lichen.feed.message import FeedId
from lichen.feed.pasted import feed_in
from lichen.feed.refs import is_feed_id
from lichen.people.circle import circle_of
from lichen.people.names import feeds_named, names_of
from lichen.people.rules import NAME_CHARACTERS_MAX
from lichen.store.records import Records
from lichen.text.lines import clean_line

KNOWN_MAX = 5_000
"""People whose names are searched."""
OFFERED_MAX = 30
"""People who are offered at once; typing a name finds the others."""


def people_called(
    store: Records,
    viewer: FeedId,
    text: str,
    *,
    first: Sequence[FeedId] = (),
    besides: Collection[FeedId] = (),
) -> list[FeedId]:
    """Return exact matches of an id, address or name, then known people by word prefix.

    Known people are ``first`` and the viewer's follows, sorted by name; an empty text matches them
    all. The viewer, blocked people and ``besides`` are omitted.
    """
    circle = circle_of(store, viewer)
    known = list(dict.fromkeys([*first, *sorted(circle.follows)]))[:KNOWN_MAX]
    names = {feed: name.casefold() for feed, name in names_of(store, viewer, known).items()}
    ranks = {feed: rank for rank, feed in enumerate(first)}
    wanted = clean_line(text, NAME_CHARACTERS_MAX).removeprefix("@").casefold()
    # The leading space makes the first word match like the others.
    found = [feed for feed in known if f" {wanted}" in f" {names.get(feed, '')}"]
    found.sort(
        key=lambda feed: (ranks.get(feed, len(ranks)), feed not in names, names.get(feed, ""))
    )
    nobody = {*circle.blocks, *besides, viewer}
    everybody = dict.fromkeys([*(_meant(store, viewer, text) if wanted else []), *found])
    return [feed for feed in everybody if feed not in nobody][:OFFERED_MAX]


def _meant(store: Records, viewer: FeedId, text: str) -> Sequence[FeedId]:
    """Return whom an id, an address or a whole name means, followed or not."""
    feed = text if is_feed_id(text) else feed_in(text)
    if feed is not None:
        return [FeedId(feed)]
    return list(feeds_named(store, viewer, text.removeprefix("@"), limit=OFFERED_MAX))
