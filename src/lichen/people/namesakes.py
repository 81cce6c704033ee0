"""Tells apart the members of a circle whose names look the same.

A house number does that. Whoever has none, or one that looks like a namesake's, needs a short id.
Somebody who has moved away has no house number, and is told by the day on which they left.
Pages call their reader "You", so somebody with that name is every reader's namesake.
"""

import re
import unicodedata
from collections import Counter
from collections.abc import Mapping
from typing import TYPE_CHECKING

from lichen.feed.message import FeedId
from lichen.people.confusables import name_shape, shapes_of
from lichen.words import Words, moment_at

if TYPE_CHECKING:  # commands need only the labels
    from lichen.people.faces import Face, ToldBy

SHORT_ID_CHARACTERS = 7
READER_NAMES = frozenset({"you", "du", "tú", "vous", "você", "أنت"})
"""What pages call their reader, in each language."""

_ADDITION = re.compile(r"[(\[,·•\u2219\u22c5\uff08@]")
"""What follows one of these in a name could imitate a house number or an id."""
_WORD = re.compile(r"\w+")
_NUMBER = re.compile(r"\d+")
_HOUSE_NUMBER = re.compile(r"\d+ ?[^\W\d]?(?:\W.*)?")


def tell_apart(names: Mapping[FeedId, str], places: Mapping[FeedId, str]) -> "dict[FeedId, ToldBy]":
    """Return what tells each person who has a namesake from the others."""
    bearers: dict[str, list[FeedId]] = {}
    for feed, name in names.items():
        for shape in _shapes(name) or {""}:
            bearers.setdefault(shape, []).append(feed)
    found: dict[FeedId, ToldBy] = {
        feed: "place" if _parts_of(places.get(feed, "")) else "id"
        for feed in _named_like_reader(names, bearers)
    }
    for feeds in (each for each in bearers.values() if len(each) > 1):
        parts = {feed: _parts_of(places.get(feed, "")) for feed in feeds}
        for feed, own in parts.items():
            others = (each for other, each in parts.items() if each and other != feed)
            if not own or any(own <= each or each <= own for each in others):
                found[feed] = "id"
            else:
                found.setdefault(feed, "place")
    return found


def imitations(names: Mapping[FeedId, str]) -> dict[FeedId, FeedId]:
    """Map each person whose name copies another's in letters of another alphabet to that other."""
    alphabets = {feed: _alphabets(name) for feed, name in names.items()}
    return {
        feed: other
        for feed, name in names.items()
        for other, original in names.items()
        if alphabets[feed] - alphabets[other] and _shapes(name) & _shapes(original)
    }


def _shapes(name: str) -> frozenset[str]:
    return shapes_of(name) | shapes_of(_ADDITION.split(name)[0].strip())


def _alphabets(name: str) -> set[str]:
    return {unicodedata.name(sign, "").partition(" ")[0] for sign in name if sign.isalpha()}


def _named_like_reader(
    names: Mapping[FeedId, str], bearers: Mapping[str, list[FeedId]]
) -> set[FeedId]:
    # The shapes of the other words would make every peer load the table of look-alikes.
    shapes = (shape for each in READER_NAMES if each.isascii() for shape in shapes_of(each))
    similar = {feed for shape in shapes for feed in bearers.get(shape, ())}
    return similar | {feed for feed, name in names.items() if name.casefold() in READER_NAMES}


def _parts_of(place: str) -> set[str]:
    """Return the shapes of the visible words of a house number."""
    visible = "".join(
        sign for sign in place if unicodedata.category(sign) not in ("Cf", "Mn", "Me")
    )
    return {*map(name_shape, _WORD.findall(visible))} - {""}


def place_order(place: str) -> tuple[bool, bool, int, str]:
    """Return a key that sorts 2 before 14 and 14a, then other texts, and no place last."""
    number = _NUMBER.search(place)
    padded = _NUMBER.sub(lambda each: f"{int(each[0]):020}", place[number.end() if number else 0 :])
    return not place, number is None, int(number[0]) if number else 0, padded.strip().casefold()


def place_label(place: str, words: Words) -> str:
    """Return "No. 14" for a house number, and any other text as it is."""
    if _HOUSE_NUMBER.fullmatch(place):
        return words.gettext("No. {number}").format(number=place)
    return place


def leave_label(left_ms: float, words: Words) -> str:
    """Return "member until 4 Jan 2031"."""
    day = words.date_part(moment_at(left_ms / 1000).date(), "yMMMd")
    return words.gettext("member until {day}").format(day=day)


def telling_leaves(left_ms: Mapping[FeedId, float]) -> dict[FeedId, float]:
    """Return those of some times of leaving that have their day to themselves."""
    days = {feed: moment_at(at_ms / 1000).date() for feed, at_ms in left_ms.items()}
    uses = Counter(days.values())
    return {feed: at_ms for feed, at_ms in left_ms.items() if uses[days[feed]] == 1}


def distinct_name(feed: FeedId, face: "Face | None", words: Words | None = None) -> str:
    """Return a name with what tells it from a namesake's, or else a short id. Never publish it."""
    if face is None or face.name is None:
        return short_id(feed)
    if face.told_by is None:
        return face.name
    if words and face.left_ms is not None:
        return f"{face.name} ({words.isolate(leave_label(face.left_ms, words))})"
    key = (face.replaced_by or feed) if face.told_by == "id" else ""
    return marked_name(face.name, face.place, key, words)


def marked_name(name: str, place: str, feed: str, words: Words | None = None) -> str:
    """Return a name, followed by the house number and the short id that are given."""
    marks = [place_label(place, words) if words else place, feed and short_id(feed)]
    given = [words.isolate(each) if words else each for each in marks if each]
    return f"{name} ({', '.join(given)})" if given else name


def short_id(ref: str) -> str:
    """Return enough of an id to distinguish it from others."""
    return f"{ref[: SHORT_ID_CHARACTERS + 1]}…"
