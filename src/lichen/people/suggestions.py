"""Suggestions of people: whom to follow, and whom a typed text may mean.

Follow suggestions are follows of follows, the most followed first. An *introducer* is here one of
the viewer's follows who follows a suggested person. Only the latest follows of the most recently
followed people are counted, so the work does not grow with the log.

``people_named`` looks up a whole name. ``people_called`` also takes the start of one, and fills the
lists in which forms let the viewer choose people. A *contact* is somebody whom the viewer follows
or has given that name, and *fellows* are the members of the viewer's circles and groups.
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
"""The most people whose names ``people_called`` searches for the start of a word."""
OFFERED_MAX = 30
"""People who are offered at once; typing a name finds the others."""


class Suggestion(msgspec.Struct, frozen=True):
    """Somebody to follow. ``by``: the people the viewer follows who follow them, latest first."""

    feed: FeedId
    by: tuple[FeedId, ...]


def whom_to_follow(store: Records, network: SocialNetwork, limit: int) -> list[Suggestion]:
    """Return people to follow; nobody whom the viewer follows, hides or has unfollowed.

    Nor is an old id suggested whose successor the viewer has accepted. A follow is public, and who
    hosts whom (runs their peer) is not, so none is suggested between a host and those whom they
    host.
    """
    viewer_mark = feed_mark(network.viewer)
    rows = store.views.read(
        "SELECT target FROM contacts INDEXED BY contacts_by_source"
        " WHERE source = ? AND value = 1 ORDER BY received_no DESC LIMIT ?",
        (viewer_mark, INTRODUCERS_MAX),
    )
    # The view lacks private follows, so it is used only if there are too many to count all.
    is_few = len(network.follows) <= INTRODUCERS_MAX
    introducers = (network.follows if is_few else network.follows & feeds_in(rows)) - network.hidden
    if not introducers:
        return []
    hosted_and_host = hosts_of(store, network.viewer).items()
    hosting_partners = {feed for pair in hosted_and_host if network.viewer in pair for feed in pair}
    # Any row of the viewer's for a target, even an unfollow, rules that target out.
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
            as_marks(introducers),
            FOLLOWS_MAX // len(introducers) - 1,
            as_list({*network.mine, *network.hidden, *network.successors, *hosting_partners}),
            viewer_mark,
            limit,
        ),
    )
    feeds = [FeedId(str(feed)) for (feed,) in rows]
    by = introducers_of(store, network, feeds)
    suggestions = [Suggestion(feed, by[feed]) for feed in feeds if by.get(feed)]
    # The query counted a sample, whereas ``by`` has all introducers.
    return sorted(suggestions, key=lambda suggestion: -len(suggestion.by))


def people_named(store: Records, viewer: FeedId, name: str) -> tuple[Acquaintance, ...]:
    """Return all who match a name, closest first, even the viewer, strangers and blocked people."""
    network = network_of(store, viewer)
    # Further names in private circles count only if nobody is found by a displayed name.
    feeds = [*feeds_named(store, viewer, name)] or [
        feed
        for feed, names in given_names(store, viewer).items()
        if plain_name(name) in map(plain_name, names)
    ]
    meant = candidates(store, network, [name], feeds, (), with_asked=True, with_replaced=True)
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

    A pasted id comes first, and then contacts of that name. Then come those of ``first`` that
    match, in their order, and the viewer's follows and fellows, each sorted by name; an empty text
    matches them all. Others of that name follow, and last those who are not followed and whose name
    looks like a contact's. The viewer, blocked people and ``besides`` are omitted. An accepted
    successor takes the place of the old id, which comes last.
    """
    network = network_of(store, viewer)
    fellows = known_to(store, viewer) - network.follows - network.hidden
    known = list(dict.fromkeys([*first, *sorted(network.follows), *sorted(fellows)]))[:KNOWN_MAX]
    names = {feed: plain_name(name) for feed, name in names_of(store, viewer, known).items()}
    # All names of a person are searched as one text.
    for feed, circle_names in given_names(store, viewer).items():
        names[feed] = plain_name(" ".join([*circle_names, names.get(feed, "")]))
    # Follows have no entry, and get ``len(first)``: after ``first``, and before the fellows.
    ranks = dict.fromkeys(fellows, len(first) + 1) | {feed: rank for rank, feed in enumerate(first)}
    wanted = plain_name(clean_line(text, NAME_CHARACTERS_MAX).removeprefix("@"))
    beginnings = typed_spellings(wanted)
    matches = [feed for feed in known if _has_word_beginning(names.get(feed, ""), beginnings)]
    matches.sort(
        key=lambda feed: (ranks.get(feed, len(first)), feed not in names, names.get(feed, ""))
    )
    unfollowed = [feed for feed in matches if feed not in network.follows] if wanted else []
    face_of = faces(store, viewer, unfollowed, network=network)
    lookalikes = [feed for feed in unfollowed if face_of[feed].looks_like]
    pasted = text if is_feed_id(text) else feed_in(text)
    named = people_named(store, viewer, text.removeprefix("@")) if wanted and not pasted else ()
    everybody = [
        *(candidate.feed for candidate in named if candidate.is_contact),
        *(feed for feed in matches if feed not in lookalikes),
        *(candidate.feed for candidate in named),
        *lookalikes,
    ]
    # Of duplicates the first stays, so only replaced old ids remain of the second ``everybody``.
    ordered = [
        *([FeedId(pasted)] if pasted else []),
        *map(network.preferred, everybody),
        *everybody,
    ]
    excluded = {*network.blocks, *besides, viewer}
    return [feed for feed in dict.fromkeys(ordered) if feed not in excluded][:OFFERED_MAX]


def _has_word_beginning(name: str, beginnings: Sequence[str]) -> bool:
    # The leading space makes the first word match like the others.
    words = "".join(f" {spelling}\n" for spelling in spellings(name))
    return any(f" {beginning}" in words for beginning in beginnings)
