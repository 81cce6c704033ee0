"""Pure rules for choosing and comparing names, pictures and displayed times.

Scuttlebutt has no registry of names. Anybody can give a name or a picture to a *subject*: a person,
a message or a blob. So what is shown depends on the *viewer*, and on whom they follow. The *owner*
of a subject is here the person themselves, or the author of the message. The *users* of a name are
those who have given it. ``names.py`` and ``faces.py`` read the data for these rules.

There are two ways to compare names. ``plain_name`` says whether a typed text is the name.
``name_skeleton`` is coarser, and says whether two names could be mistaken.
"""

import unicodedata
from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from typing import Literal

import msgspec

from lichen.feed.message import FeedId
from lichen.words import SSB_BEGAN_S

NAME_TYPED_MAX = 500
"""The longest input for finding a person: a name, an id or an address."""
NAME_CHARACTERS_MAX = 120
"""Characters of a name: the longest real ones are full names with a title."""
AGREEING_MIN = 2
"""Followed people who must agree on a name for it to outrank its owner's choice."""

Source = Literal["private", "mine", "circle", "owner", "others"]
"""Where a name comes from, in order of precedence.

``private`` and ``mine`` are the viewer's private and public name. ``circle`` means that followed
people agree on it, and has nothing to do with circles.
"""
_PUBLIC: tuple[Source, ...] = ("mine", "circle", "owner", "others")

# Characters that most typefaces draw nearly alike, mapped to one representative.
_LOOKS_LIKE = str.maketrans(
    {
        "0": "o", "1": "l", "i": "l", "|": "l", "5": "s", "\u0131": "l",
        "\u0430": "a", "\u0435": "e", "\u043e": "o", "\u0440": "p", "\u0441": "c",
        "\u0443": "y", "\u0445": "x", "\u0456": "l", "\u0458": "j", "\u0455": "s",
        "\u03bf": "o", "\u03b1": "a", "\u03b9": "l", "\u03bd": "v", "\u03c1": "p",
    }
)  # fmt: skip
# What keyboards and their automatic corrections write differently.
_TYPOGRAPHY = str.maketrans(
    dict.fromkeys("`\u00b4\u02b9\u02bb\u02bc\u02be\u02bf\u2018\u2019\u201a\u201b\u2032", "'")
    | dict.fromkeys("\u00ab\u00bb\u201c\u201d\u201e\u201f\u2033", '"')
    | dict.fromkeys("\u2010\u2011\u2012\u2013\u2014\u2015\u2212", "-")
    | dict.fromkeys("\u00ad\u061c\u200b\u200e\u200f\ufe0e\ufe0f", "")
    | {"\u2026": "...", "\uff07": "'"}
    # Arabic: the elongation, vowel marks, and the forms of alef, yeh and kaf.
    | dict.fromkeys("\u0640\u064b\u064c\u064d\u064e\u064f\u0650\u0651\u0652", "")
    | dict.fromkeys("\u0622\u0623\u0625", "\u0627")
    | {"\u06cc": "\u064a", "\u06a9": "\u0643"}
)


class Claim(msgspec.Struct, frozen=True):
    """The latest value that one author gave a field of a subject; None if retracted."""

    author: FeedId
    value: str | None


class Name(msgspec.Struct, frozen=True):
    """A name, its source, and who uses it: first the viewer, then those whom the viewer follows."""

    text: str
    source: Source
    by: tuple[FeedId, ...]


def rank_names(
    claims: Sequence[Claim],
    viewer: FeedId,
    follows: Collection[FeedId],
    owner: FeedId | None,
    private: str | None = None,
) -> list[Name]:
    """Return the names of a person or thing; the first is the one that the viewer sees.

    The order: the viewer's private name, the viewer's public one, those on which followed people
    other than the owner agree, the owner's, all others. Within a step, more followed users win,
    then the owner's name, then more users, then the order of code points.
    """
    users: dict[str, set[FeedId]] = {}
    for claim in claims:
        if claim.value:
            users.setdefault(claim.value, set()).add(claim.author)
    return rank_users(users, viewer, follows, owner, private)


def rank_users(
    users: Mapping[str, Collection[FeedId]],
    viewer: FeedId,
    follows: Collection[FeedId],
    owner: FeedId | None,
    private: str | None = None,
) -> list[Name]:
    """Rank like ``rank_names``, given the users of each name."""
    ranked = []
    for text, by in users.items():
        votes = len([user for user in by if user in follows and user != owner])
        source: Source
        if viewer in by:
            source = "mine"
        elif votes >= AGREEING_MIN:
            source = "circle"
        elif owner in by:
            source = "owner"
        else:
            source = "others"
        nearest = by
        if len(by) > 1:
            nearest = sorted(by, key=lambda user: (user != viewer, user not in follows, user))
        name = Name(text, source, tuple(nearest))
        ranked.append(((_PUBLIC.index(source), -votes, owner not in by, -len(by), text), name))
    public = [name for _, name in sorted(ranked)]
    return [Name(private, "private", (viewer,)), *public] if private else public


def plain_name(name: str) -> str:
    """Normalise a name for comparison with typed text, ignoring case and typography."""
    folded = unicodedata.normalize("NFC", name).translate(_TYPOGRAPHY).casefold()
    return " ".join(unicodedata.normalize("NFC", folded).split())


def named_as[Named](
    typed: str, named: Sequence[tuple[str, Named]], *, takes_prefix: bool = False
) -> list[Named]:
    """Return the things whose name is ``typed``, from pairs of a name and a thing.

    A first try ignores case, and a second one typography too. With ``takes_prefix``, a try that
    finds no whole name takes the names that begin so. An empty text matches nothing.
    """
    for key in (str.casefold, plain_name):
        wanted = key(typed)
        matches = [thing for name, thing in named if key(name) == wanted]
        if takes_prefix and not matches:
            matches = [thing for name, thing in named if key(name).startswith(wanted)]
        if wanted and matches:
            return matches
    return []


def choose_value(claims: Sequence[Claim], viewer: FeedId, owner: FeedId | None) -> str | None:
    """Choose a picture or description: the viewer's, the owner's, else the most frequent.

    Ties are broken by code point order, so that the choice is stable.
    """
    by_author = {claim.author: claim.value for claim in claims if claim.value}
    for author in (viewer, owner):
        if author is not None and by_author.get(author):
            return by_author[author]
    counts = Counter(value for value in by_author.values() if value)
    return min(counts, key=lambda value: (-counts[value], value), default=None)


def name_skeleton(name: str) -> str:
    """Return a key that look-alike names share; empty if nothing is left to compare.

    It ignores compatibility forms, case, accents, spaces, punctuation and the commonest homoglyphs
    of Latin letters, such as "rn" for "m". Symbols, such as emoji, stay. Names are looked up by it;
    ``confusables`` covers all other homoglyphs. The view ``abouts`` stores it, so a change here
    needs a new version of that view.
    """
    # Cut first, to bound the work, but generously, since many characters may be dropped.
    plain = name[: 8 * NAME_CHARACTERS_MAX].translate(_TYPOGRAPHY)
    folded = unicodedata.normalize("NFKC", plain).casefold()
    bare = unicodedata.normalize("NFKD", folded).translate(_LOOKS_LIKE)
    return "".join(
        character
        for character in bare
        if character.isalnum() or unicodedata.category(character)[0] in "SL"
    ).replace("rn", "m")[:NAME_CHARACTERS_MAX]


def believable_ms(claimed_ms: float, received_ms: float) -> float:
    """Return the time to show for a message: the claimed one, but never later than its receipt.

    A claim from before SSB existed is replaced with the time of receipt.
    """
    if 1000 * SSB_BEGAN_S <= claimed_ms < received_ms:
        return claimed_ms
    return received_ms
