"""Suggestions of people: whom to follow, and whom a typed text may mean.

Follow suggestions are follows of follows, the most followed first. Only the latest follows of the
most recently followed people are counted, so the work does not grow with the log.
"""

from collections.abc import Collection, Sequence

import msgspec

from lichen.feed.marks import feed_mark
from lichen.feed.message import FeedId
from lichen.feed.pasted import feed_in
from lichen.feed.refs import is_feed_id
from lichen.people.acquaintances import Acquaintance, candidates
from lichen.people.faces import faces
from lichen.people.names import feeds_named, given_names, hosts_of, known_to, names_of
from lichen.people.network import (
    SocialNetwork,
    as_list,
    as_marks,
    feeds_in,
    introducers_of,
    network_of,
)
from lichen.people.records import Records
from lichen.people.rules import NAME_CHARACTERS_MAX, plain_name
from lichen.text.lines import clean_line
from lichen.text.search_keys import spellings, typed_spellings

INTRODUCERS_MAX = 50
"""Followed people whose follows are counted."""
FOLLOWS_MAX = 1_500
"""Follows that are counted, split evenly among these people: a millisecond or two."""

KNOWN_MAX = 5_000
"""People whose names are searched."""
OFFERED_MAX = 30
"""People who are offered at once; typing a name finds the others."""


class Suggestion(msgspec.Struct, frozen=True):
    """Somebody to follow. ``by``: the people the viewer follows who follow them, latest first."""

    feed: FeedId
    by: tuple[FeedId, ...]


def whom_to_follow(store: Records, network: SocialNetwork, limit: int) -> list[Suggestion]:
    """Return people to follow; nobody whom the viewer follows, hides or has unfollowed.

    A follow is public, so none is suggested between a host and those whom they host.
    """
    own = feed_mark(network.viewer)
    rows = store.views.read(
        "SELECT target FROM contacts INDEXED BY contacts_by_source"
        " WHERE source = ? AND value = 1 ORDER BY received_no DESC LIMIT ?",
        (own, INTRODUCERS_MAX),
    )
    is_few = len(network.follows) <= INTRODUCERS_MAX
    asked = (network.follows if is_few else network.follows & feeds_in(rows)) - network.hidden
    if not asked:
        return []
    pairs = hosts_of(store, network.viewer).items()
    linked = {feed for pair in pairs if network.viewer in pair for feed in pair}
    rows = store.views.read(
        "SELECT c.target FROM json_each(?1) f"
        " CROSS JOIN contacts c INDEXED BY contacts_by_source ON c.source = f.value AND c.value = 1"
        " AND c.received_no >= ifnull((SELECT received_no FROM contacts"
        "  INDEXED BY contacts_by_source WHERE source = f.value AND contacts.value = 1"
        "  ORDER BY received_no DESC LIMIT 1 OFFSET ?2), 0)"
        " WHERE c.target NOT IN (SELECT value FROM json_each(?3)) GROUP BY c.target"
        " HAVING NOT EXISTS (SELECT 1 FROM contacts WHERE source = ?4 AND target = c.target)"
        " ORDER BY count(*) DESC, max(c.received_no) DESC LIMIT ?5",
        (
            as_marks(asked),
            FOLLOWS_MAX // len(asked) - 1,
            as_list({*network.mine, *network.hidden, *network.successors, *linked}),
            own,
            limit,
        ),
    )
    feeds = [FeedId(str(feed)) for (feed,) in rows]
    by = introducers_of(store, network, feeds)
    found = [Suggestion(feed, by[feed]) for feed in feeds if by.get(feed)]
    return sorted(found, key=lambda each: -len(each.by))


def people_named(store: Records, viewer: FeedId, name: str) -> tuple[Acquaintance, ...]:
    """Return all who match a name, closest first, even the viewer, strangers and blocked people."""
    network = network_of(store, viewer)
    found = [*feeds_named(store, viewer, name)] or [
        feed
        for feed, names in given_names(store, viewer).items()
        if plain_name(name) in map(plain_name, names)
    ]
    meant = candidates(store, network, [name], found, (), with_asked=True, with_replaced=True)
    return meant.get(name, ())


def people_called(
    store: Records,
    viewer: FeedId,
    text: str,
    *,
    first: Sequence[FeedId] = (),
    besides: Collection[FeedId] = (),
) -> list[FeedId]:
    """Return the feeds that match an id, an address, a name or the start of a word in a name.

    Contacts of that name come first. Then come ``first``, the viewer's follows, and the members of
    their circles and groups, each sorted by name; an empty text matches them all. Others of that
    name follow, and look-alikes who are not followed. The viewer, blocked people and ``besides``
    are omitted. An accepted successor takes the place of the old id, which comes last.
    """
    network = network_of(store, viewer)
    fellows = known_to(store, viewer) - network.follows - network.hidden
    known = list(dict.fromkeys([*first, *sorted(network.follows), *sorted(fellows)]))[:KNOWN_MAX]
    names = {feed: plain_name(name) for feed, name in names_of(store, viewer, known).items()}
    for feed, given in given_names(store, viewer).items():
        names[feed] = plain_name(" ".join([*given, names.get(feed, "")]))
    ranks = dict.fromkeys(fellows, len(first) + 1) | {feed: rank for rank, feed in enumerate(first)}
    wanted = plain_name(clean_line(text, NAME_CHARACTERS_MAX).removeprefix("@"))
    beginnings = typed_spellings(wanted)
    found = [feed for feed in known if _has_word_beginning(names.get(feed, ""), beginnings)]
    found.sort(
        key=lambda feed: (ranks.get(feed, len(first)), feed not in names, names.get(feed, ""))
    )
    unfollowed = [feed for feed in found if feed not in network.follows] if wanted else []
    seen = faces(store, viewer, unfollowed, network=network)
    doubtful = [feed for feed in unfollowed if seen[feed].looks_like]
    pasted = text if is_feed_id(text) else feed_in(text)
    named = people_named(store, viewer, text.removeprefix("@")) if wanted and not pasted else ()
    everybody = [
        *(each.feed for each in named if each.is_contact),
        *(feed for feed in found if feed not in doubtful),
        *(each.feed for each in named),
        *doubtful,
    ]
    everybody[:0] = [*([FeedId(pasted)] if pasted else []), *map(network.preferred, everybody)]
    nobody = {*network.blocks, *besides, viewer}
    return [feed for feed in dict.fromkeys(everybody) if feed not in nobody][:OFFERED_MAX]


def _has_word_beginning(name: str, beginnings: Sequence[str]) -> bool:
    # The leading space makes the first word match like the others.
    words = "".join(f" {spelling}\n" for spelling in spellings(name))
    return any(f" {beginning}" in words for beginning in beginnings)
