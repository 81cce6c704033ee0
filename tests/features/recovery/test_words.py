"""Recovery words: the published vectors, the ways people type them, and what errors disclose."""

import json
import re
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from lichen.features.recovery.words import Mistyped, check_answers, read_words, words_of
from lichen.feed.identity import encode_secret_file, generate_identity
from lichen.node.errors import ApiError

VECTORS = json.loads((Path(__file__).parents[2] / "vectors/bip39/english.json").read_text("utf-8"))
# The example of ssb-keys-mnemonic.
OWN = "@1nf1T1tUSa43dWglCHzyKIxV61jG/EeeL1Xq1Nk8I3U=.ed25519"
TEXT = (
    "body hair useful camp warm into cause riot two bamboo kick educate dinosaur advice seed type "
    "crisp where guilt avocado output rely lunch goddess"
)
WORDS = TEXT.split()
IN_COLUMNS = [position for row in range(1, 9) for position in (row, row + 8, row + 16)]


def numbered(form: str, places: list[int] | range = range(1, 25), words: list[str] = WORDS) -> str:
    return "".join(form.format(position, words[position - 1]) for position in places)


def changed(**replacements: str) -> str:
    return " ".join(replacements.get(word, word) for word in WORDS)


def refusal(typed: str | bytes) -> ApiError:
    with pytest.raises(ApiError) as raised:
        read_words(typed)
    assert raised.value.slug == "wrong-key"
    return raised.value


@pytest.mark.parametrize("case", VECTORS["cases"], ids=lambda case: case["entropy"])
def test_the_vectors_of_bip39(case: dict[str, str]) -> None:
    seed = bytes.fromhex(case["entropy"])
    words = case["mnemonic"].split()
    if len(seed) == 32:
        assert words_of(generate_identity(seed)) == words
        assert read_words(case["mnemonic"]).seed == seed
    else:
        for typed in (case["mnemonic"], numbered("{}. {}\n", range(1, len(words) + 1), words)):
            error = refusal(typed)
            assert error.message == f"These are {len(words)} words, not 24."
            assert "wallet" in error.hint


TYPED: dict[str, str | bytes] = {
    "capitals": TEXT.upper(),
    "commas": ",".join(WORDS) + ".",
    "hyphens": "-".join(WORDS),
    "lines": "\r\n".join(WORDS).title(),
    "json": json.dumps(WORDS),
    "four letters": " ".join(word[:4] for word in WORDS),
    "five letters": " ".join(word[:5] for word in WORDS),
    "invisible": "\ufeff" + "\u00a0\u200b".join(WORDS).replace("dino", "dino\u00ad"),
    "turkish": TEXT.upper().replace("I", "\u0130"),
    "full width": "".join(
        chr(ord(character) + 0xFEE0) if character > " " else "\u3000" for character in TEXT
    ),
    "points": numbered("{}. {}\n"),
    "brackets": numbered("({:02}) {} "),
    "no spaces": numbered("{}{}"),
    "ordinals": numbered("{}th: {}, "),
    "labels": numbered("Word #{}: {}\n"),
    "numbers behind": numbered("{1} {0}\n"),
    "from zero": " ".join(f"{at} {word}" for at, word in enumerate(WORDS)),
    "twice twelve": " ".join(f"{at % 12 + 1} {word}" for at, word in enumerate(WORDS)),
    "numbered lines": "\n".join(
        f"{at + 1}. {' '.join(WORDS[at : at + 6])}" for at in (0, 6, 12, 18)
    ),
    "a wrong number": numbered("{}. {}\n").replace("8. riot", "7. riot"),
    "columns": numbered("{}. {}\t", IN_COLUMNS),
    "arabic digits": numbered("{} {} ", IN_COLUMNS).translate(
        {48 + n: 0x660 + n for n in range(10)}
    ),
    "sheet": f"My 24 words\n{OWN} 2031-03-04 March\n{numbered('{}. {} ', IN_COLUMNS)}\npage 1 of 1",
    "25 words": f"{TEXT} anything",
    "48 words": f"{TEXT} {' '.join(reversed(WORDS))}",
    "48 numbered": numbered("{}. {} ", range(1, 49), WORDS + WORDS[::-1]),
    "utf-8 with a mark": TEXT.encode("utf-8-sig"),
    "utf-16": TEXT.encode("utf-16"),
    "utf-16 without a mark": TEXT.encode("utf-16-be"),
    "utf-8": numbered("{} \u2013 {}\u00a0").encode(),
    "windows": numbered("{} \u2013 {}\u00a0").encode("windows-1252"),
}


@pytest.mark.parametrize("way", TYPED)
def test_words_are_read_as_people_type_them(way: str) -> None:
    assert read_words(TYPED[way]).id == OWN


@given(st.binary(min_size=32, max_size=32), st.permutations(range(1, 25)))
def test_any_key_returns_from_shortened_words_in_any_order(seed: bytes, order: list[int]) -> None:
    cut = [word[:4] for word in words_of(generate_identity(seed))]
    assert read_words(numbered("{}. {} ", order, cut)).seed == seed


@pytest.mark.parametrize(
    ("typed", "message"),
    [
        ("", "No recovery words"),
        (b"\x89PNG\0\0\1\xff", "No recovery words"),
        (encode_secret_file(generate_identity(bytes(32))), "No recovery words"),
        ("9" * 5000, "No recovery words"),
        (changed(riot=""), "These are 23 words, not 24."),
        (f"{TEXT} {TEXT} body", "These are 49 words, not 24."),
        (numbered("{}. {}\n").replace("riot", ""), "Word 8 is missing."),
        (numbered("{}. {}\n", IN_COLUMNS).replace("8. riot", ""), "Word 8 is missing."),
        (changed(body="hair", hair="body"), "do not fit together"),
        (changed(riot="rival"), "do not fit together"),
        (changed(riot="rio"), "Word 8 is not a recovery word."),
        (changed(riot="", two="riottwo"), "Word 8 is not a recovery word."),
        (changed(hair="hiar", lunch="lunhc"), "Words 2, 23 are not recovery words."),
    ],
    ids=lambda value: ascii(value)[:24],
)
def test_an_error_says_what_is_wrong_and_quotes_no_word(typed: str | bytes, message: str) -> None:
    error = refusal(typed)
    assert message in error.message
    error_text = f"{error!r} {error.words} {error.details!r} {error.__cause__}"
    assert {*re.findall("[a-z]+", error_text)} & {*WORDS, "hiar", "rio", "rival"} <= {"two"}


@pytest.mark.parametrize("typo", ["dinosuar", "dniosaur", "d1nosaur", "dinosaurs", "dinsaur"])
def test_a_mistyped_word_gets_suggestions(typo: str) -> None:
    error = refusal(changed(dinosaur=typo))
    assert isinstance(error, Mistyped)
    assert error.places == [13]
    assert error.suggestions[0].startswith(f"Word 13, “{typo}”: perhaps dinosaur")


def test_at_most_three_words_get_suggestions() -> None:
    error = refusal(changed(**{word: f"{word}x" for word in WORDS[:9]}))
    assert isinstance(error, Mistyped)
    assert (len(error.places), len(error.suggestions)) == (9, 3)


def test_a_check_needs_three_right_words() -> None:
    identity = read_words(TEXT)
    right = {1: "body", 13: " DINO", 24: "24. Goddess"}
    check_answers(identity, right)
    for wrong in ({}, {1: "body"}, right | {1: ""}, right | {1: "hair"}, right | {1: TEXT}):
        with pytest.raises(ApiError):
            check_answers(identity, wrong)
