"""Tells apart the members of a circle whose names look the same.

A circle is often the neighbours of a street, so a house number does that. It is the *place* in a
member's profile, and may be any text. Whoever has none, or one that looks like a namesake's, needs
a short id. Somebody who has moved away has no house number, and is told by the day on which they
left. Pages call their reader "You", so somebody with that name is every reader's namesake.

Texts look the same if they share a *shape*: a key that ignores case, accents and look-alike
letters. ``node/interface/member_faces.py`` puts the results into each member's ``Face``, and pages
and commands make labels from that with the other functions here.
"""

import re
import unicodedata
from collections import Counter
from collections.abc import Mapping
from typing import TYPE_CHECKING

from lichen.feed.message import FeedId
from lichen.people.confusables import name_shape, shapes_of
from lichen.words import N_, Phrase, Words, moment_at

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
"""Digits, perhaps with one letter and a separate rest: "14", "14a", "14 b, rear"."""


def tell_apart(names: Mapping[FeedId, str], places: Mapping[FeedId, str]) -> "dict[FeedId, ToldBy]":
    """Return what tells each person who has a namesake from the others; the rest are omitted.

    "id" wins if the house number fails to tell somebody from any one of their namesakes.
    """
    bearers: dict[str, list[FeedId]] = {}
    for feed, name in names.items():
        # Names with nothing to compare, such as bare punctuation, are namesakes of each other.
        for shape in _name_shapes(name) or {""}:
            bearers.setdefault(shape, []).append(feed)
    told_by: dict[FeedId, ToldBy] = {
        feed: "place" if _place_shapes(places.get(feed, "")) else "id"
        for feed in _named_like_reader(names, bearers)
    }
    for namesakes in bearers.values():
        if len(namesakes) == 1:
            continue
        words_by_feed = {feed: _place_shapes(places.get(feed, "")) for feed in namesakes}
        for feed, own in words_by_feed.items():
            others = (words for other, words in words_by_feed.items() if words and other != feed)
            # Two places can be mistaken if one has all words of the other, as "14" and "No. 14".
            if not own or any(own <= words or words <= own for words in others):
                told_by[feed] = "id"
            else:
                told_by.setdefault(feed, "place")
    return told_by


def imitations(names: Mapping[FeedId, str]) -> dict[FeedId, FeedId]:
    """Map each person whose name copies another's in letters of another alphabet to that other."""
    alphabets = {feed: _alphabets(name) for feed, name in names.items()}
    return {
        feed: other
        for feed, name in names.items()
        for other, original in names.items()
        if alphabets[feed] - alphabets[other] and _name_shapes(name) & _name_shapes(original)
    }


def _name_shapes(name: str) -> frozenset[str]:
    """Return the shapes of a name, also without an addition: "Anna (14)" looks like "Anna"."""
    return shapes_of(name) | shapes_of(_ADDITION.split(name)[0].strip())


def _alphabets(name: str) -> set[str]:
    """Return the scripts of a name's letters, such as LATIN, by their Unicode names."""
    return {
        unicodedata.name(character, "").partition(" ")[0]
        for character in name
        if character.isalpha()
    }


def _named_like_reader(
    names: Mapping[FeedId, str], bearers: Mapping[str, list[FeedId]]
) -> set[FeedId]:
    """Return the people whose name is one of ``READER_NAMES``. ``bearers`` has them by shape."""
    # Only the ASCII words are compared by shape. The shapes of the others would make every peer
    # load the table of look-alikes.
    shapes = (shape for word in READER_NAMES if word.isascii() for shape in shapes_of(word))
    similar = {feed for shape in shapes for feed in bearers.get(shape, ())}
    return similar | {feed for feed, name in names.items() if name.casefold() in READER_NAMES}


def _place_shapes(place: str) -> set[str]:
    """Return the shapes of the visible words of a house number."""
    # Without format characters and combining marks, which would split a word.
    visible = "".join(
        character
        for character in place
        if unicodedata.category(character) not in ("Cf", "Mn", "Me")
    )
    return {*map(name_shape, _WORD.findall(visible))} - {""}


def place_order(place: str) -> tuple[bool, bool, int, str]:
    """Return a key that sorts 2 before 14 and 14a, then other texts, and no place last."""
    number = _NUMBER.search(place)
    rest = place[number.end() if number else 0 :]
    # Further numbers are padded, so that as text "14/2" sorts before "14/10".
    padded = _NUMBER.sub(lambda digits: f"{int(digits[0]):020}", rest)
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


def leaves_on_unique_days(left_ms: Mapping[FeedId, float]) -> dict[FeedId, float]:
    """Return the times of leaving of those who left on a day on which no other of them did.

    Only such a day tells somebody from the others.
    """
    days = {feed: moment_at(at_ms / 1000).date() for feed, at_ms in left_ms.items()}
    day_counts = Counter(days.values())
    return {feed: at_ms for feed, at_ms in left_ms.items() if day_counts[days[feed]] == 1}


def distinct_name(feed: FeedId, face: "Face | None", words: Words | None = None) -> str:
    """Return a name with what tells it from a namesake's, or else a short id. Never publish it.

    ``words`` is the reader's translator. Without it, the house number has no label, and the day of
    leaving is not used.
    """
    if face is None or face.name is None:
        return short_id(feed)
    if face.told_by is None:
        return face.name
    if words and face.left_ms is not None:
        return f"{face.name} ({words.isolate(leave_label(face.left_ms, words))})"
    # A key that the steward has replaced is shown with the id of the new key.
    key = (face.replaced_by or feed) if face.told_by == "id" else ""
    return marked_name(face.name, face.place, key, words)


def distinct_name_phrase(feed: FeedId, face: "Face | None") -> str:
    """Return ``distinct_name`` as a value for ``N_``, which translates a house number's label."""
    if face and face.name and face.told_by == "place" and _HOUSE_NUMBER.fullmatch(face.place):
        label = N_("No. {number}", number=face.place)
        return Phrase("{name} ({label})", {"name": face.name, "label": label})
    return distinct_name(feed, face)


def marked_name(name: str, place: str, feed: str, words: Words | None = None) -> str:
    """Return a name, followed by the house number and the short id, each unless it is empty."""
    additions = [place_label(place, words) if words else place, feed and short_id(feed)]
    # Isolated, so that text in another direction cannot reorder the line.
    parts = [words.isolate(addition) if words else addition for addition in additions if addition]
    return f"{name} ({', '.join(parts)})" if parts else name


def short_id(ref: str) -> str:
    """Return enough of an id to distinguish it from others."""
    return f"{ref[: SHORT_ID_CHARACTERS + 1]}…"
