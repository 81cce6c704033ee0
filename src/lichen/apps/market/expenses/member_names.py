"""Which members of a circle a name fits. Nothing here reads.

The commands for bills use ``people_called`` for a typed name, and the import from Splitwise uses
``match_columns`` for the titles of a file's columns. A wrong match would charge the wrong person,
so a doubt is left to the user. ``names`` is always each member's name in the circle.
"""

from collections import Counter
from collections.abc import Mapping, Sequence

from lichen.feed.message import FeedId
from lichen.people.rules import named_as, plain_name
from lichen.text.search_keys import search_key


def bare_name(name: str) -> str:
    """Return a name without case, accents and letter variants."""
    return search_key(plain_name(name))


def people_called(name: str, names: Mapping[FeedId, str]) -> list[FeedId]:
    """Return who has a whole name or, if nobody has, whom it fits as a first name.

    The result has several people if the name is ambiguous, and is empty if it fits nobody.
    """
    return _with_whole_name(name, names) or _with_first_name(name, names)


def match_columns(
    columns: Sequence[str], names: Mapping[FeedId, str], chosen: Mapping[str, FeedId]
) -> dict[str, FeedId]:
    """Return the member for each column, as far as that is beyond doubt.

    The result includes ``chosen``, the user's own choices. Another column is left out if it fits
    nobody or several members, if its member is taken, or if that member fits a second open column
    too.
    """
    matched = dict(chosen)
    # Whole names get a round of their own. The column "Sam Lee" then takes the member of that name,
    # although the column "Sam" would fit them as a first name.
    for find in (_with_whole_name, people_called):
        taken = set(matched.values())
        fits = {column: find(column, names) for column in columns if column not in matched}
        claims = Counter(person for people in fits.values() for person in people)
        for column, people in fits.items():
            if len(people) == 1 and claims[people[0]] == 1 and people[0] not in taken:
                matched[column] = people[0]
    return matched


def _with_whole_name(name: str, names: Mapping[FeedId, str]) -> list[FeedId]:
    """Return who has a name, ignoring case. If nobody has, accents and variants are ignored too."""
    as_written = named_as(name, [(member_name, person) for person, member_name in names.items()])
    wanted = bare_name(name)
    return as_written or [
        person
        for person, member_name in names.items()
        if wanted and bare_name(member_name) == wanted
    ]


def _with_first_name(name: str, names: Mapping[FeedId, str]) -> list[FeedId]:
    """Return who has the same first name. "Sam Lee" fits "Sam" and "Sam L.", but not "Sam Kay"."""
    first, _, rest = bare_name(name).removesuffix(".").partition(" ")
    people = []
    for person, member_name in names.items():
        member_first, _, member_rest = bare_name(member_name).removesuffix(".").partition(" ")
        # After the first name, one of the two may be shortened, as to an initial, or be missing.
        is_compatible = rest.startswith(member_rest) or member_rest.startswith(rest)
        if first and member_first == first and is_compatible:
            people.append(person)
    return people
