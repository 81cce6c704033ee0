"""Which of somebody's names in private circles may be written for the readers of a text.

Lichen writes such a name only where every reader can read that circle. Completion and mentions
both ask here.
"""

from collections.abc import Collection, Iterable

from lichen.feed.message import FeedId
from lichen.people.names import all_asked_names, given_names, names_of
from lichen.people.records import Records
from lichen.people.rules import NAME_CHARACTERS_MAX, plain_name
from lichen.text.lines import clean_line


def shared_names(
    store: Records, viewer: FeedId, readers: Collection[FeedId]
) -> dict[FeedId, list[str]]:
    """Return each person's names in the circles that all readers of a private text can read.

    If the only other reader has no public name, the one that they gave anywhere counts too.
    """
    others = {*readers} - {viewer}
    found = {feed: [*names] for feed, names in given_names(store, viewer, others).items()}
    for feed in others - found.keys() if len(others) == 1 else ():
        asked = clean_line(all_asked_names(store, viewer).get(feed, ""), NAME_CHARACTERS_MAX)
        if asked and not names_of(store, viewer, [feed], is_public=True):
            found[feed] = [asked]
    return found


def secret_names(
    store: Records, viewer: FeedId, readers: Collection[FeedId]
) -> dict[FeedId, set[str]]:
    """Return the names in circles that a reader must not learn, and their first words.

    They are normalized. What also begins a person's public or shared name is no secret.
    """
    shared = shared_names(store, viewer, readers)
    found = {
        feed: secret
        for feed, names in given_names(store, viewer).items()
        if (secret := beginnings(names) - beginnings(shared.get(feed, ())))
    }
    for feed, name in names_of(store, viewer, [*found], is_public=True).items():
        found[FeedId(feed)] -= beginnings([name])
    return found


def beginnings(names: Iterable[str]) -> set[str]:
    """Return names and their first words, normalized as for lookup."""
    split = (plain_name(name.removeprefix("@")).split() for name in names)
    return {" ".join(words[:count]) for words in split for count in range(1, len(words) + 1)}
