"""Catalogues: how they are parsed, and that every text is translated."""

import re
import runpy
from collections import Counter
from pathlib import Path

import pytest
from babel import Locale
from babel.messages.catalog import Message

from lichen.words.catalogue import CatalogueError, parse_catalogue, read_catalogue
from lichen.words.languages import RIGHT_TO_LEFT
from lichen.words.words import isolate_parts

pytestmark = pytest.mark.slow


COLLECT = runpy.run_path(str(Path(__file__).with_name("collect.py")))
CATALOGUES = sorted(COLLECT["SOURCE"].rglob("locale/*.po"))
TRANSLATED = sorted({path.stem for path in CATALOGUES})
NUMBER = Counter(["{n}", "{count}", "%(n)s", "%(num)s"])
OPEN = "run make words, and translate what is new"

HEADER = 'msgid ""\nmsgstr ""\n"Plural-Forms: nplurals=2; plural=(n != 1);\\n"\n\n'


@pytest.mark.parametrize("language", TRANSLATED)
def test_everything_is_translated_and_placeholders_agree(language: str) -> None:
    collected = COLLECT["collect"]()
    assert {path.parent for path in CATALOGUES if path.stem == language} == set(collected), OPEN
    first_translations: dict[tuple[str, str], tuple[str, ...]] = {}
    missing: set[tuple[str, str]] = set()
    for folder, source_texts in collected.items():
        text = (folder / f"{language}.po").read_text("utf-8")
        assert text.startswith(COLLECT["header_of"](language)), OPEN
        catalogue = parse_catalogue(text)
        numbers = [catalogue.form_of(n) for n in range(200)]
        wanted = {
            (entry.context or "", first(entry)): entry.id for entry in source_texts if entry.id
        }
        missing |= wanted.keys() - catalogue.texts.keys()
        assert catalogue.texts.keys() - wanted.keys() == set(), OPEN
        for key, translated in catalogue.texts.items():
            assert fits(wanted[key], translated, numbers), (key, translated)
            assert first_translations.setdefault(key, translated) == translated, (
                "only the first one is shown"
            )
            if language in RIGHT_TO_LEFT:
                assert fits(wanted[key], tuple(map(isolate_parts, translated)), numbers), key
    assert not missing, OPEN


@pytest.mark.parametrize("language", TRANSLATED)
def test_make_words_keeps_a_catalogue_and_we_read_it_as_babel_does(language: str) -> None:
    """Babel is slow, so one app stands for all."""
    path = COLLECT["SOURCE"] / "apps" / "gatherings" / "locale" / f"{language}.po"
    known = COLLECT["_translations"](language, [path.parent])
    babel_texts = {
        (message.context or "", first(message)): tuple(forms(message))
        for message in known
        if message.id
    }
    assert read_catalogue(path).texts == babel_texts
    written = COLLECT["_updated"](language, COLLECT["collect"]()[path.parent], known)
    assert written == path.read_text("utf-8"), OPEN


def test_no_catalogue_names_source_files() -> None:
    located = [path for path in CATALOGUES if b"\n#:" in path.read_bytes()]
    assert not located, "run make words"


def test_arabic_has_the_plural_forms_of_unicode() -> None:
    form_of = parse_catalogue(COLLECT["header_of"]("ar")).form_of
    names = ("zero", "one", "two", "few", "many", "other")
    rule = Locale("ar").plural_form
    assert [names[form_of(n)] for n in range(300)] == [rule(n) for n in range(300)]


def test_only_a_form_for_a_single_number_may_omit_it() -> None:
    english = ("{n} by {who}", "{n} by {who}")
    numbers = [1, 0, 1]
    assert fits(english, ("{who}", "{who} {n}"), numbers)
    assert not fits(english, ("{who}", "{who}"), numbers)
    assert not fits(english, ("{n}", "{who} {n}"), numbers)
    assert not fits(english, ("{who} {n}",), numbers)


def test_source_is_searched_everywhere() -> None:
    collected = COLLECT["collect"]()
    catalogue = collected[COLLECT["LOCALES"]]
    assert "Show this message and exit." in catalogue, "a text of Click"
    assert "%(n)s steps" in catalogue, "a text of a template"
    assert "just now" in catalogue, "a text in Python"
    of_app = collected[COLLECT["SOURCE"] / "apps" / "social" / "locale"]
    assert len(of_app) > 0
    assert not any(
        catalogue.get(first(message), message.context) for message in of_app if message.id
    )
    english_texts = {
        first(message) for source_texts in collected.values() for message in source_texts
    }
    assert (
        "Show what has come back after an import, and what publishing still waits for."
        in english_texts
    ), "help of a command"


def test_templates_are_searched(tmp_path: Path) -> None:
    template = tmp_path / "page.html"
    template.write_text(
        '<p title="{{ _("A title") }}">{% trans n=count %}\n  {{ n }} leaf\n  {% pluralize %}'
        '{{ n }} leaves{% endtrans %}</p>{{ pgettext("a tree", "Bark") }}'
    )
    texts = [
        (text, context)
        for _place, text, _comments, context in COLLECT["_texts"](
            template, "page.html", COLLECT["babel_extract"]
        )
    ]
    assert ("A title", None) in texts
    assert (("%(n)s leaf", "%(n)s leaves"), None) in texts
    assert ("Bark", "a tree") in texts


def test_reading() -> None:
    read = parse_catalogue(
        HEADER + '#: place\n#, python-format\nmsgid "a"\nmsgstr "b \\"c\\" \\n"\n"d"\n\n'
        '#, fuzzy\nmsgid "unsure"\nmsgstr "x"\n\n'
        'msgctxt "tree"\nmsgid "bark"\nmsgstr "Rinde"\n\n'
        'msgid "one"\nmsgid_plural "many"\nmsgstr[0] "eins"\nmsgstr[1] "viele"\n\n'
        'msgid "open"\nmsgstr ""\n\n#~ msgid "gone"\n#~ msgstr "weg"'
    )
    assert read.texts == {
        ("", "a"): ('b "c" \nd',),
        ("tree", "bark"): ("Rinde",),
        ("", "one"): ("eins", "viele"),
    }


@pytest.mark.parametrize("line", ["msgid", "nonsense", 'msgid "a', 'msgid "\\x"', 'msgid "a" "b"'])
def test_what_is_no_catalogue_is_refused_with_the_line(line: str) -> None:
    with pytest.raises(CatalogueError, match="line 5"):
        parse_catalogue(HEADER + line)


def first(message: Message) -> str:
    return message.id[0] if isinstance(message.id, tuple) else message.id


def forms(message: Message) -> list[str]:
    return list(message.string) if isinstance(message.string, tuple) else [message.string]


def fits(english: str | tuple[str, str], translated: tuple[str, ...], numbers: list[int]) -> bool:
    """Return whether all forms are there, with their marks. ``numbers``: the form of 0, 1, 2, …"""
    if isinstance(english, str):
        return [marks(text) for text in translated] == [marks(english)]
    singular, plural = map(marks, english)
    # Where the number has no usual name, it may be any one placeholder.
    shorter = [plural - Counter([mark]) for mark in plural & NUMBER or plural if mark[0] in "{%"]
    return len(translated) == max(numbers) + 1 and all(
        form_marks == plural
        or (form == numbers[1] and form_marks == singular)
        or (numbers.count(form) == 1 and form_marks in shorter)
        for form, form_marks in enumerate(map(marks, translated))
    )


def marks(text: str) -> Counter[str]:
    return Counter(re.findall(r"\{[^{}]*\}|%\([^()]*\)[a-z]|</?[a-z][^<>]*>|\n\Z", text))
