"""Recovery words: the seed of a key as 24 English BIP-39 words, as in ssb-keys-mnemonic.

The words are the secret key itself. BIP-39 defines a list of 2,048 words, and a checksum that
notices most wrong or swapped ones. Pages and commands use this module to show the words, to check
that the owner has written them down, and to read them when the owner comes back.

Words are read as people type or paste them: numbered or not, cut short, or with the rest of the
printed sheet. An error can reach a log, so its message and hint name only positions, which count
from 1. Suggestions come close to the secret, and are kept apart in ``Mistyped``.
"""

import re
import secrets
import unicodedata
from collections.abc import Mapping
from functools import cache
from itertools import pairwise
from typing import TYPE_CHECKING

from lichen.feed.identity import Identity, generate_identity
from lichen.feed.texts import TextError, decode_text
from lichen.node.errors import ApiError
from lichen.words import N_, N_many

if TYPE_CHECKING:
    from mnemonic import Mnemonic

COUNT = 24
COUNT_MAX = 48
"""Older versions of Manyverse showed 48 words, of which the first 24 are the seed."""
WALLET_COUNTS = (12, 15, 18, 21)
"""The other lengths that BIP-39 defines. Such words probably belong to a crypto wallet."""
LETTERS_MIN = 4
"""No two words of the list begin with the same four letters."""
ASKED_COUNT = 3
"""How many words the owner types to show that they have written them down."""
SUGGESTED_MAX = 3
"""The most words that get suggestions, so that no output shows a large part of the key."""
TYPED_MAX = 64 * 1024
"""The characters or bytes that are read; a printed sheet has about a thousand."""

# The id and the date of a printed sheet, and the endings of 1st, 2nd, 3rd and 4th.
_IGNORED = re.compile(r"@\S{43}=\.ed25519|\d{4}-\d\d-\d\d|(?<=\d)(?:st|nd|rd|th)\b")
# The "word" in "word 1: body" or "word #1".
_LABEL = re.compile(r"\bword\W{0,2}(?=\d)")
# A run consists of letters and digits. Its pieces are only digits, or only letters.
_find_runs = re.compile(r"[^\W_]+").findall
_find_pieces = re.compile(r"\d+|\D+").findall


class Mistyped(ApiError):  # noqa: N818 (the name states the problem)
    """Some words are not in the list. Show ``suggestions`` to the person, and never log them.

    ``typed`` has the unknown words by position, and ``places`` lists those positions.
    """

    def __init__(self, typed: Mapping[int, str]) -> None:
        super().__init__(
            "wrong-key",
            N_many(
                "Word {places} is not a recovery word.",
                "Words {places} are not recovery words.",
                len(typed),
                places=", ".join(map(str, typed)),
            ),
            N_("Compare with your paper."),
        )
        self.places = list(typed)
        self.suggestions = [
            N_("Word {place}, “{typed}”: perhaps {near}?", place=position, typed=word, near=near)
            for position, word in list(typed.items())[:SUGGESTED_MAX]
            if (near := ", ".join(_similar(word)))
        ]


@cache
def _english() -> "Mnemonic":
    from mnemonic import Mnemonic  # noqa: PLC0415 (not at the peer's start)

    return Mnemonic("english")


@cache
def _spellings() -> dict[str, str]:
    """Return the words of the list, by each way to type them: whole, or cut short."""
    return {
        word[:end]: word
        for word in _english().wordlist
        for end in (*range(LETTERS_MIN, len(word)), len(word))
    }


def words_of(identity: Identity) -> list[str]:
    """Return the 24 words of an identity."""
    return _english().to_mnemonic(identity.seed).split()


def read_words(typed: str | bytes) -> Identity:
    """Return the identity of typed words, or of the bytes of a file with them. Raises ApiError."""
    words = split_words(typed if isinstance(typed, str) else _decode(typed))
    # Only the first 24 words count; see ``COUNT_MAX``.
    _refuse_unknown(words[:COUNT])
    _refuse_count(words)
    try:
        seed = _english().to_entropy([_spellings()[word] for word in words[:COUNT]])
    except ValueError:  # the checksum is wrong
        raise ApiError(
            "wrong-key",
            N_("Each word exists, but they do not fit together."),
            N_("Look for two words that are swapped, or one that looks like another."),
        ) from None
    return generate_identity(bytes(seed))


def split_words(typed: str) -> list[str]:
    """Return the words in a text, in the order of their numbers if each has one.

    A number that is left out gives an empty word. Text around numbered words is ignored.
    """
    tokens = _tokens(typed[:TYPED_MAX])
    unnumbered = [token for token in tokens if not token.isdecimal()]
    numbered: dict[int, str] = {}
    for token, word in pairwise(tokens):
        position = int(token) if token.isdecimal() and len(token) <= 2 else 0
        is_numbered_word = 1 <= position <= COUNT and not word.isdecimal()
        # A number can occur twice, as in the heading "24 words". So what follows it is replaced
        # by a later match, unless it is a recovery word.
        if is_numbered_word and numbered.get(position) not in _spellings():
            numbered[position] = word
    # With numbers for at most half of the words, they are taken for line numbers.
    if len(numbered) <= COUNT // 2:
        return unnumbered
    # With all words but not all numbers, a number is the mistake.
    if len(numbered) < len(unnumbered) == COUNT:
        return unnumbered
    return [numbered.get(position, "") for position in range(1, max(numbered) + 1)]


def _decode(data: bytes) -> str:
    try:
        return decode_text(data)
    except TextError:  # the words are ASCII in every older encoding
        return data.decode("ascii", "replace")


def _tokens(typed: str) -> list[str]:
    """Return the numbers and the words of a text, in small letters and without accents."""
    letters = unicodedata.normalize("NFKD", typed.casefold())
    # "Mn" are the accents that NFKD has split off, and "Cf" invisible formatting characters.
    text = "".join(
        character for character in letters if unicodedata.category(character) not in {"Mn", "Cf"}
    )
    # "word" is itself in the list, so it is dropped only if it labels most of the numbers.
    if len(_LABEL.findall(text)) > COUNT // 2:
        text = _LABEL.sub(" ", text)
    tokens: list[str] = []
    for run in _find_runs(_IGNORED.sub(" ", text)):
        pieces = _find_pieces(run)
        # "1body2hair" is two numbered words, and "ab1e" is one mistyped word.
        has_inner_digit = len(pieces) == 3 and not any(piece in _spellings() for piece in pieces)
        tokens += [run] if has_inner_digit else pieces
    return tokens


def _refuse_unknown(words: list[str]) -> None:
    """Raise ``Mistyped`` for words that are not in the list. Gaps are left to ``_refuse_count``.

    An empty list, or one of which half or more is unknown, is taken for some other text.
    """
    unknown = {
        position: word
        for position, word in enumerate(words, 1)
        if word and word not in _spellings()
    }
    if len(unknown) * 2 >= len(words):
        raise ApiError(
            "wrong-key",
            N_("No recovery words were found."),
            N_("They are 24 English words, from Lichen or Manyverse."),
        )
    if unknown:
        raise Mistyped(unknown)


def _refuse_count(words: list[str]) -> None:
    """Raise ApiError if a numbered word is missing, or if there are too few or too many."""
    hint = N_("Compare with your paper.")
    if "" in words:
        raise ApiError("wrong-key", N_("Word {place} is missing.", place=words.index("") + 1), hint)
    if len(words) in WALLET_COUNTS:
        hint = N_("If that is all of them, they belong to something else, such as a crypto wallet.")
    if not COUNT <= len(words) <= COUNT_MAX:
        message = N_many("This is {n} word, not 24.", "These are {n} words, not 24.", len(words))
        raise ApiError("wrong-key", message, hint)


def _similar(word: str) -> list[str]:
    """Return the words of the list that may be meant, the likeliest first."""
    import difflib  # noqa: PLC0415 (not for an idle peer)

    same_start = _spellings().get(word[:LETTERS_MIN])
    close_words = difflib.get_close_matches(word, _english().wordlist)
    return list(dict.fromkeys([same_start, *close_words] if same_start else close_words))


def draw_positions() -> list[int]:
    """Return the positions of three words to ask for, counted from 1."""
    return sorted(secrets.SystemRandom().sample(range(1, COUNT + 1), ASKED_COUNT))


def answers_in(form: Mapping[str, str]) -> dict[int, str]:
    """Return the words in a form's fields ``word-N``, by position."""
    fields = {position: f"word-{position}" for position in range(1, COUNT + 1)}
    return {position: form[name] for position, name in fields.items() if name in form}


def check_answers(identity: Identity, answers: Mapping[int, str]) -> None:
    """Raise ApiError unless three words were typed, each the identity's word at its position.

    ``answers`` has the typed texts by position. A word may be cut short, as in ``read_words``.
    """
    own_words = dict(enumerate(words_of(identity), 1))
    is_right = len(answers) == ASKED_COUNT and all(
        position in own_words
        and [_spellings().get(word) for word in split_words(typed)] == [own_words[position]]
        for position, typed in answers.items()
    )
    if not is_right:
        raise ApiError(
            "wrong-key",
            N_("At least one of these words is wrong."),
            N_("Show the words again, and compare them with your paper."),
        )
