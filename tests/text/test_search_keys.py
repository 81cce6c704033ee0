"""Searches, filters and highlights ignore the same differences, also in the browser."""

import datetime as dt
import json
import shutil
import subprocess
import unicodedata
from importlib.resources import files

import apsw
import pytest
from hypothesis import given
from hypothesis import strategies as st

from lichen.apps.social.search.excerpts import excerpt_of
from lichen.apps.social.search.query import Query, match_expression, parse_query
from lichen.apps.social.search.view import SearchView
from lichen.apps.social.search.words import indexed_text
from lichen.text.search_keys import (
    spellings,
    spellings_with_positions,
    typed_spellings,
    word_filter,
)

ALIKE = (
    "سلم السلم والسلم بالسلم للسلم فالسلم كالسلم وبالسلم وللسلم السُّلَّم السـلـم ﺍﻟﺴﻠﻢ",
    *("مكتبه مكتبة المكتبة مکتبة", "25 ٢٥ ۲۵ \uff12\uff15", "أحمد احمد إحمد ٱحمد", "آمال امال"),
    *("مصطفى مصطفي مصطفی", "مسؤول مسئول المسؤول", "شيء شئ", "والدة الوالدة", "حي الحي"),
    *("ألوان الألوان الوان", "Straße STRASSE STRAẞE", "cœur coeur", "Ærø aero", "Łódź lodz"),
    *("Müller Muller", "Müller Mueller", "Søren Soren", "Søren Soeren Sören", "Århus Aarhus"),
    *("Đoković Dokovic", "Đoković Djokovic", "Guðrún gudrun", "Þór thor", "Ħamrun hamrun"),
    *("I\u015f\u0131k isik İŞİK", "Οδός ΟΔΟΣ οδοσ", "Пётр петр", "ﬁn fin", "Ĳssel ijssel"),
    *("O\u2019Brien o'brien O\u02bcBrien O\u00b4Brien", "l'école L\u2019École ecole", "año ano"),
    *("Garten\u00adfest gartenfest", "São sao", "서울 서울"),
    *("O\u2019Brien obrien", "Wi-Fi wifi Wi\u2011Fi", "Anne-Marie annemarie"),
    *("Müller-Lüdenscheidt muellerluedenscheidt", "Müller-Lüdenscheidt mullerludenscheidt"),
)
JOINED = {"obrien", "wifi", "annemarie", "muellerluedenscheidt", "mullerludenscheidt"}
"""These find a word with an apostrophe or hyphen, but not as part of a phrase."""
PAIRS = [(text, typed) for row in ALIKE for text in row.split() for typed in row.split()]


def query_of(typed: str) -> Query:
    query = parse_query(typed, dt.datetime(2027, 1, 4), widens=True)  # noqa: DTZ001 (local time)
    assert isinstance(query, Query)
    return query


def is_found(text: str, typed: str) -> bool:
    db = apsw.Connection(":memory:")
    db.execute(SearchView.schema)
    db.execute("INSERT INTO search(rowid, said) VALUES(1, ?)", (indexed_text({"text": text}),))
    match = match_expression(query_of(typed), {})
    return bool(db.execute("SELECT 1 FROM search WHERE search MATCH ?", (match,)).fetchall())


@pytest.mark.parametrize("form", ["NFC", "NFD"])
def test_variants_find_and_mark_each_other(form: str) -> None:
    for written, typed in PAIRS:
        word = unicodedata.normalize(form, written)  # type: ignore[arg-type]
        text = f"x {word} z"
        assert is_found(text, typed), (word, typed)
        if typed not in JOINED:
            assert is_found(text, f'"{typed} z"'), (word, typed)
        assert not is_found(text, f"x -{typed}"), (word, typed)
        assert word_filter(typed)(text), (word, typed)
        pieces = excerpt_of(text, query_of(typed).terms).pieces
        marked = [piece for piece, is_marked in pieces if is_marked]
        assert marked, (word, typed)
        assert marked[0] in word.replace("\u00ad", ""), (word, typed)


@pytest.mark.parametrize(
    ("text", "typed"),
    [
        *(("pot", "poet"), ("shop", "shoe"), ("Mueller", "Muller"), ("ما", "ماء")),
        *(("له", "الله"), ("وان", "ألوان"), ("حيوان", "الحي"), ("Müller kommt", '"kommt Mueller"')),
        *(("10-12", "1012"), ("Wi-Fi bei Anne-Marie", '"wifi annemarie"'), ("wifi", '"wi-fi z"')),
    ],
)
def test_other_words_are_not_found(text: str, typed: str) -> None:
    assert not is_found(text, typed)


def test_only_the_joined_words_of_a_text_are_repeated() -> None:
    assert spellings("The Wi-Fi - on 10-12") == ("the wi-fi - on 10-12", "wifi")
    excerpt = excerpt_of("The Wi-Fi is off", query_of("wifi").terms)
    assert [piece for piece, is_marked in excerpt.pieces if is_marked] == ["Wi-Fi"]


@given(st.text("".join(ALIKE)))
def test_highlights_use_the_same_spellings(text: str) -> None:
    positioned = [*spellings_with_positions(text)]
    highlighted = {word for spelling, _ in positioned for word in spelling.split()}
    assert highlighted == {word for spelling in spellings(text) for word in spelling.split()}
    assert all(len(spelling) == len(positions) for spelling, positions in positioned)


@pytest.mark.skipif(not shutil.which("node"), reason="needs Node.js")
def test_the_browser_uses_the_same_spellings() -> None:
    blocks = (range(0x20, 0x250), range(0x2B0, 0x500), range(0x590, 0x700), range(0x2000, 0x2070))
    letters = [f"a{chr(code)}" for block in blocks for code in block]
    texts = [*ALIKE, *" ".join(ALIKE).split(), *letters, "الله", "१२"]
    script = (files("lichen.web") / "static/search_keys.js").read_text(encoding="utf-8")
    script += "const both = (text) => [typedSpellings(text), spellings(text)];"
    script += f"console.log(JSON.stringify({json.dumps(texts)}.map(both)));"
    command = ["node", "--input-type=module"]
    output = subprocess.run(command, input=script.encode(), capture_output=True, check=True).stdout
    in_browser = dict(zip(texts, json.loads(output), strict=True))
    in_peer = {text: [[*typed_spellings(text)], [*spellings(text)]] for text in texts}
    assert [text for text in texts if in_browser[text] != in_peer[text]] == []
