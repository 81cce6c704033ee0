"""What every search and filter ignores when it compares typed words with a text.

A text's *key* has no case, accents or vowel marks, and one form of each letter and digit. Some
words also have a *second spelling*: ``mueller`` beside the key ``muller``, or an Arabic word
without its article. Typed words match if any of their spellings is in any spelling of the text.
Replacing every ``ue`` by ``u`` instead would let ``poet`` find ``pot``.

A word with an apostrophe or a hyphen between letters is also spelled *joined*: ``wifi`` for
``Wi-Fi``. Only that word is repeated, since a second copy of every text with "it's" would nearly
double an index.

The key and the second spelling are made from the *marked* text: a key that still has the few marks
on which the second spelling depends.

The search indexes store these spellings, so a change needs a new ``version`` of their views.
``web/static/search_keys.js`` does the same in the browser.
"""

import re
import unicodedata
from collections.abc import Callable, Sequence
from functools import lru_cache

CHARACTERS_CACHED_MAX = 10_000
"""The size of the cache of single characters: enough for all common scripts."""

# Python compiles these patterns when they are first used, which keeps the start of a command fast.
_IGNORED = (
    "[\u0300-\u0307\u0309\u030b-\u036f\u0483-\u0487\u1ab0-\u1aff\u1dc0-\u1dff\u20d0-\u20ff"
    "\ufe20-\ufe2f"  # accents
    "\u0591-\u05bd\u05bf\u05c1\u05c2\u05c4\u05c5\u05c7"  # Hebrew vowels
    "\u0610-\u061a\u0640\u064b-\u0652\u0656-\u065f\u0670\u06d6-\u06dc\u06df-\u06e4\u06e7\u06e8"
    "\u06ea-\u06ed"  # Arabic vowels, and the stroke that stretches a word
    "\u00ad\u061c\u200d-\u200f\u2060\ufe00-\ufe0f\ufeff]"  # invisible
)
_KEPT_MARKS = "\u0308\u030a\u0335\u0653\u0654\u0655"
"""The umlaut, the ring, the stroke of đ, and the madda and hamza of Arabic."""
_VARIANTS = {
    variant: usual
    for usual, variants in {
        "ae": "æ",
        "oe": "œ",
        "o\u0308": "ø",
        "d\u0335": "đ",
        "d": "ð",
        "th": "þ",
        "h": "ħ",
        "i": "\u0131",
        "l": "ł",
        "n": "ŋ",
        "t": "ŧ",
        "\u0627": "\u0671",  # alef
        "\u0647": "\u0629\u06be\u06c1\u06c3\u06d5",  # heh, also for teh marbuta
        "\u064a": "\u0649\u06cc\u06d2",  # yeh, also for alef maksura
        "\u0643": "\u06a9",  # kaf
        "'": "\u02b9\u02bb\u02bc\u02bd\u02be\u02bf\u2018\u2019\u201a\u201b\u2032",
        '"': "\u00ab\u00bb\u201c\u201d\u201e\u201f",
        "-": "\u2010\u2012\u2013\u2014\u2015\u2212",
    }.items()
    for variant in variants
}
"""The letters and signs that Unicode does not take apart, each with its usual form."""
_HAMZA_MARKS = "\u0653-\u0655"
_ARTICLE = (
    rf"(?<![\w{_HAMZA_MARKS}])(?!الله\b)[وف]?(?:[بك]?ال|لل)(?=[\u0621-\u064a][{_HAMZA_MARKS}]?\w)"
)
"""The Arabic article, with the words of one letter that join it, before two letters or more."""
_RESPELLINGS = (
    ("\u0308", "\u0308(?<=[aou].)", "e"),
    ("\u030a", "\u030a(?<=a.)", "a"),
    ("\u0335", "\u0335", "j"),
    ("\u0644", _ARTICLE, ""),
    ("\u0654", "[\u0648\u064a]\u0654", "\u0621"),  # writers differ on which letter carries a hamza
    ("\u0621", "\u064a\u0621", "\u0621"),
)
"""For the second spelling: a character that makes a pattern worth trying, and what replaces it."""
_ELISION = r"^(?:[cdjlmnst]|qu)'(?=[aeiouyh]\w)"
_JOINER = r"['-](?<=[^\W\d_].)(?=[^\W\d_])"


def search_key(text: str) -> str:
    """Return a text without case, accents and variants of letters and digits."""
    return text.lower() if text.isascii() else _unmarked(_marked(text))


def spellings(text: str) -> tuple[str, ...]:
    """Return the key of a text, its second spelling if there is one, and its joined words."""
    whole = _whole_spellings(text)
    if "'" not in whole[0] and "-" not in whole[0]:
        return whole
    words = [word for word in " ".join(whole).split() if "'" in word or "-" in word]
    joined_words = [joined for word in words if (joined := _joined(word)) != word]
    return (*whole, *dict.fromkeys(joined_words))


def _joined(spelling: str) -> str:
    return re.sub(_JOINER, "", spelling)


def _whole_spellings(text: str) -> tuple[str, ...]:
    """Return the key of a text, followed by its second spelling if there is one."""
    if text.isascii():
        return (text.lower(),)
    marked = respelled = _marked(text)
    for character, pattern, replacement in _RESPELLINGS:
        if character in respelled:
            respelled = re.sub(pattern, replacement, respelled)
    return (
        (_unmarked(marked),) if respelled == marked else (_unmarked(marked), _unmarked(respelled))
    )


def typed_spellings(typed: str) -> tuple[str, ...]:
    """Return the spellings to look for, the key first. ``l'école`` also looks for ``ecole``."""
    whole = _whole_spellings(typed)
    elided = [re.sub(_ELISION, "", spelling) for spelling in whole]
    return tuple(dict.fromkeys([*whole, *elided, *map(_joined, whole)]))


def word_filter(typed: str) -> Callable[[str], bool]:
    """Return a test of whether a text has every typed word, also as part of a longer word."""
    wanted = [typed_spellings(word) for word in typed.split()]

    def has_words(text: str) -> bool:
        searched = "\n".join(spellings(text)) if wanted else ""
        return all(any(spelling in searched for spelling in word) for word in wanted)

    return has_words


def spellings_with_positions(text: str) -> list[tuple[str, Sequence[int]]]:
    """Return each spelling of a text, with the index in ``text`` of each of its characters.

    Joined words come within the whole text, so that the position after each is known.
    """
    whole: list[tuple[str, Sequence[int]]] = (
        [(text.lower(), range(len(text)))] if text.isascii() else _positioned_spellings(text)
    )
    key = whole[0][0]
    if "'" not in key and "-" not in key:
        return whole
    joined = [_replaced(_JOINER, "", spelling, [*positions]) for spelling, positions in whole]
    return [*whole, *joined]


def _positioned_spellings(text: str) -> list[tuple[str, Sequence[int]]]:
    pieces = [*map(_marked_character, text)]
    marked = respelled = "".join(pieces)
    positions = [index for index, piece in enumerate(pieces) for _ in piece]
    key = _replaced(f"[{_KEPT_MARKS}]", "", marked, positions)
    for character, pattern, replacement in _RESPELLINGS:
        if character in respelled:
            respelled, positions = _replaced(pattern, replacement, respelled, positions)
    if respelled == marked:
        return [key]
    return [key, _replaced(f"[{_KEPT_MARKS}]", "", respelled, positions)]


def _replaced(
    pattern: str, replacement: str, text: str, positions: list[int]
) -> tuple[str, list[int]]:
    """Replace a pattern, and return the text with the positions of its characters."""
    new_positions: list[int] = []
    done = 0
    for match in re.finditer(pattern, text):
        new_positions += positions[done : match.start()]
        new_positions += [positions[match.start()]] * len(replacement)
        done = match.end()
    return re.sub(pattern, replacement, text), new_positions + positions[done:]


def _marked(text: str) -> str:
    # An acute accent that is typed for an apostrophe would fall apart into a space and a mark.
    text = unicodedata.normalize("NFKD", text.replace("\u00b4", "'"))
    text = re.sub(_IGNORED, "", text).casefold()
    for variant, usual in _VARIANTS.items():
        if variant in text:
            text = text.replace(variant, usual)
    return re.sub(r"[^\x00-\u065f\D]", lambda digit: str(int(digit[0])), text)


_marked_character = lru_cache(maxsize=CHARACTERS_CACHED_MAX)(_marked)


def _unmarked(marked: str) -> str:
    for mark in _KEPT_MARKS:
        marked = marked.replace(mark, "")
    return marked
