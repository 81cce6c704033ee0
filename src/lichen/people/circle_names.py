"""Which of somebody's names in private circles may be written for the readers of a text.

A member gives each private circle a name, which may differ from their public one, and which
outsiders must not learn. So Lichen writes such a name only where every reader can read that circle.
The completion of ``@`` in forms and ``mentions.py`` both ask here.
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

    If the only other reader has no public name, the one that they gave in any circle counts too,
    since it reveals nothing to them.
    """
    others = {*readers} - {viewer}
    shared = {feed: [*names] for feed, names in given_names(store, viewer, others).items()}
    if len(others) == 1:
        (reader,) = others
        if reader not in shared:
            name = clean_line(all_asked_names(store, viewer).get(reader, ""), NAME_CHARACTERS_MAX)
            if name and not names_of(store, viewer, [reader], is_public=True):
                shared[reader] = [name]
    return shared


def secret_names(
    store: Records, viewer: FeedId, readers: Collection[FeedId]
) -> dict[FeedId, set[str]]:
    """Return each person's names in circles that a reader must not learn, as ``beginnings``.

    What also begins a person's public or shared name is no secret.
    """
    shared = shared_names(store, viewer, readers)
    secrets = {
        feed: secret
        for feed, names in given_names(store, viewer).items()
        if (secret := beginnings(names) - beginnings(shared.get(feed, ())))
    }
    for feed, name in names_of(store, viewer, [*secrets], is_public=True).items():
        secrets[FeedId(feed)] -= beginnings([name])
    return secrets


def beginnings(names: Iterable[str]) -> set[str]:
    """Return names and their first words, normalised as for lookup.

    "@Anna Berg" gives "anna" and "anna berg".
    """
    split = (plain_name(name.removeprefix("@")).split() for name in names)
    return {" ".join(words[:count]) for words in split for count in range(1, len(words) + 1)}
