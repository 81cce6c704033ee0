"""Which members a name fits, be it typed or the title of an imported column. Nothing here reads."""

from collections import Counter
from collections.abc import Mapping, Sequence

from lichen.feed.message import FeedId
from lichen.people.rules import named_as, plain_name
from lichen.text.search_keys import search_key


def bare_name(name: str) -> str:
    """Return a name without case, accents and letter variants."""
    return search_key(plain_name(name))


def people_called(name: str, names: Mapping[FeedId, str]) -> list[FeedId]:
    """Return who has a whole name or, if nobody has, whom it fits as a first name."""
    return _with_whole_name(name, names) or _with_first_name(name, names)


def match_columns(
    columns: Sequence[str], names: Mapping[FeedId, str], chosen: Mapping[str, FeedId]
) -> dict[str, FeedId]:
    """Return the ``chosen`` people, and for other columns the only member whom each fits.

    Whole names go first. A column stays open if its member is taken, or fits another as well.
    """
    matched = dict(chosen)
    for find in (_with_whole_name, people_called):
        taken = set(matched.values())
        fits = {column: find(column, names) for column in columns if column not in matched}
        claims = Counter(person for people in fits.values() for person in people)
        for column, people in fits.items():
            if len(people) == 1 and claims[people[0]] == 1 and people[0] not in taken:
                matched[column] = people[0]
    return matched


def _with_whole_name(name: str, names: Mapping[FeedId, str]) -> list[FeedId]:
    as_written = named_as(name, [(own_name, person) for person, own_name in names.items()])
    wanted = bare_name(name)
    return as_written or [
        person for person, own_name in names.items() if wanted and bare_name(own_name) == wanted
    ]


def _with_first_name(name: str, names: Mapping[FeedId, str]) -> list[FeedId]:
    """Return who has the same first name. "Sam Lee" fits "Sam" and "Sam L.", but not "Sam Kay"."""
    first, _, rest = bare_name(name).removesuffix(".").partition(" ")
    people = []
    for person, own_name in names.items():
        own_first, _, own_rest = bare_name(own_name).removesuffix(".").partition(" ")
        is_compatible = rest.startswith(own_rest) or own_rest.startswith(rest)
        if first and own_first == first and is_compatible:
            people.append(person)
    return people
