"""Phrases: created without knowing the reader, and translated later."""

import ast
from collections.abc import Iterator
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

import lichen
from lichen.words import N_, N_many, Phrase, parse_phrase, phrase_of, words_for

pytestmark = pytest.mark.slow


SOURCE = Path(lichen.__file__).parent
GERMAN = words_for("de")
KIND = N_("The message {id} is not available here.", id="%x")


def test_a_phrase_is_its_english_text() -> None:
    assert KIND == "The message %x is not available here."
    assert N_("The data on disk cannot be read: {reason}.", reason=7).endswith("read: 7.")
    assert N_("{{x}}") == "{x}"


def test_a_phrase_is_translated_to_the_readers_language() -> None:
    assert GERMAN.translate(KIND) == "Die Nachricht %x ist hier nicht vorhanden."
    assert words_for("en").translate(KIND) == KIND
    assert words_for("pseudo").translate(KIND).count("%x") == 1
    assert GERMAN.translate("The peer has stopped.") == "The peer has stopped.", "told already"
    assert GERMAN.translate("") == ""


def test_phrases_in_a_phrase_are_translated_too() -> None:
    whole = N_("Nothing was written: {reason}.", reason=N_("disk full"))
    assert whole == "Nothing was written: disk full."
    assert GERMAN.translate(whole) == "Nichts wurde geschrieben: die Festplatte ist voll."


@pytest.mark.parametrize(
    ("n", "english", "german"),
    [(1, "computer is", "1 Computer"), (3, "computers are", "3 Computer")],
)
def test_the_form_fits_the_number(n: int, english: str, german: str) -> None:
    phrase = N_many(
        "{n} computer is connected. Reachable at {addresses}",
        "{n} computers are connected. Reachable at {addresses}",
        n,
        addresses="here",
    )
    assert f"{n} {english} connected" in phrase
    assert GERMAN.translate(phrase).startswith(german)


def test_amounts_have_the_marks_of_the_language() -> None:
    original = N_("Messages {messages}, people {feeds}.", messages=20_008, feeds=3)
    assert original == "Messages 20008, people 3.", "for programs"
    for phrase in (original, parse_phrase(original.to_json())):
        assert phrase is not None
        assert GERMAN.translate(phrase) == "Nachrichten 20.008, Leute 3."
        assert words_for("en").translate(phrase) == "Messages 20,008, people 3."
    assert "8008" in GERMAN.translate(N_("Port {port} is in use by another program.", port="8008"))
    assert GERMAN.translate(N_many("a {n}", "some {n}", 20_008)) == "some 20.008"
    assert parse_phrase({"template": "{x:d}", "values": {"x": 7}}) is None
    assert parse_phrase({"template": "{x}", "values": {"x": True}}) is None


def test_texts_of_other_packages_may_hold_braces() -> None:
    assert phrase_of("{x} {") == "{x} {"
    assert GERMAN.translate(phrase_of("{x} {")) == "{x} {"
    assert GERMAN.translate(phrase_of("the text is not JSON")) == "der Text ist kein JSON"


@pytest.mark.parametrize(
    "phrase",
    [KIND, N_("Nothing was written: {reason}.", reason=N_("disk full")), N_many("a", "b {n}", 2)],
)
def test_a_phrase_crosses_as_json(phrase: Phrase) -> None:
    read = parse_phrase(phrase.to_json())
    assert read == phrase
    assert isinstance(read, Phrase)
    assert GERMAN.translate(read) == GERMAN.translate(phrase)


@pytest.mark.parametrize("template", ["{absent}", "{", "{x.y}", "{x[0]}", "{0}", "{x:d}", "}"])
def test_what_its_values_do_not_fill_is_no_phrase(template: str) -> None:
    assert parse_phrase({"template": template, "values": {"x": ""}}) is None


ANYTHING = st.recursive(
    st.none() | st.booleans() | st.integers() | st.text(),
    lambda inner: st.lists(inner) | st.dictionaries(st.text(), inner),
    max_leaves=10,
)


@given(
    ANYTHING
    | st.fixed_dictionaries(
        {"template": st.text() | ANYTHING},
        optional={"values": ANYTHING, "many": ANYTHING, "n": ANYTHING},
    )
)
def test_any_json_is_a_phrase_or_none(plain: object) -> None:
    read = parse_phrase(plain)
    assert read is None or isinstance(GERMAN.translate(read), str)


def test_a_huge_number_keeps_its_digits() -> None:
    assert GERMAN.number(10**25) == str(10**25)


def test_no_error_is_english_only() -> None:
    """Error messages for people are marked where they are raised, or come from gettext."""
    bare = [
        f"{path.relative_to(SOURCE)}:{text.lineno}"
        for path in sorted(SOURCE.rglob("*.py"))
        if "ApiError(" in (source := path.read_text("utf-8"))
        for text in bare_texts(ast.parse(source))
    ]
    assert not bare


def bare_texts(module: ast.Module) -> Iterator[ast.expr]:
    for call in ast.walk(module):
        if isinstance(call, ast.Call) and getattr(call.func, "id", "") == "ApiError":
            for text in call.args[1:]:
                is_text = isinstance(text, ast.JoinedStr) or (
                    isinstance(text, ast.Constant) and bool(text.value)
                )
                if is_text:
                    yield text
