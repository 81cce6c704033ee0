"""A chat shows what was typed, and its HTML and plain text agree."""

import html
import re

import pytest
from hypothesis import given
from hypothesis import strategies as st

from lichen.text.chat import chat_links, chat_text, chat_words
from lichen.text.direction import direction_of
from lichen.text.expressions import plain_expression
from lichen.web.text.markdown import PATHS, render

FEED = f"@{'A' * 43}=.ed25519"
BLOB = f"&{'A' * 43}=.sha256"
TYPED = [
    *("20*30*40", "2*3", "2 * 3 * 4", "2 *3* 4", "2**3**4", "a_b_c", "__init__", "*.txt or *.*"),
    *("- 5 degrees", "+ 1", "-", "*", "#", "# 1", "1.", "1. Mai", "3) no", "> 5", ">", ">_<"),
    *("***", "Sum\n===", "Sum\n---", "~~~", "```", "~5 or ~6", "*_*", "-_-", "*^o^*", "f**k s**t"),
    *(r"¯\_(ツ)_/¯", r"C:\dir\*", r"\\server\share", "a\\\nb", "&amp;", "&#35;", "<3", "<b>x</b>"),
    *("[x]: y", "[1]: https://example.org", "[x]()", "[](https://example.org)", "f[0](x)"),
    *("    indented", "a\n  b\n\tc", "it`s Bo`s", "Lehrer*innen und Schüler*innen", "* sorry"),
    *("- 5 today\n- 3 tomorrow", "1. Mai\n3. Oktober", "+ near\n- loud\n- small", "a|b\n-|-"),
    *("a|b\n-|-\n1|2|3", "https://example.org/a%20b/_c_/*d*", "<https://example.org>"),
    *("```Hello there\nyou\n```", "_" * 9, "> " * 30 + "deep"),
]
LONGER = (
    "# Plan\n\n- bread\n  - rye\n- milk\n\n> Be early\n\n3. go\n4. eat\n\n---\n\n"
    "```sh\nls *\n```\n\n| a | b |\n|---|---|\n| 1 | 2 |"
)


def bubble(text: str) -> str:
    return render(text, PATHS, is_chat=True)


def seen(text: str) -> str:
    markup = bubble(text).replace("</p>", "\n")
    return html.unescape(re.sub("<[^>]*>", "", markup)).strip("\n")


@pytest.mark.parametrize("typed", TYPED)
def test_typing_stays_alone_and_among_paragraphs(typed: str) -> None:
    for text in (typed, f"Hello\n\n{typed}"):
        assert seen(text) == chat_text(text) == text
        assert chat_words(text) == " ".join(text.split())


@pytest.mark.parametrize("typed", ["---", "# of people", "> you", "- Hola\n- Adiós", "```"])
def test_an_attachment_changes_no_text(typed: str) -> None:
    text = f"{typed}\n\n![]({BLOB})"
    assert seen(text) == chat_text(text) == typed
    assert [link.href for link in chat_links(text)] == [BLOB]


@pytest.mark.parametrize(
    ("text", "markup", "plain"),
    [
        ("a *big* _one_!", "a <em>big</em> <em>one</em>!", "a big one!"),
        ("**2*3 is _six_**", "<strong>2*3 is <em>six</em></strong>", "2*3 is six"),
        ("*so **very** big*", "<em>so <strong>very</strong> big</em>", "so very big"),
        ("***yes***", "<em><strong>yes</strong></em>", "yes"),
        ("~~8~~ 9", "<s>8</s> 9", "~~8~~ 9"),
        ("(`*a*`)", "(<code>*a*</code>)", "(*a*)"),
        ("(www.example.berlin).", 'href="https://www.example.berlin"', "(www.example.berlin)."),
        (f"Hi![@Bo]({FEED})", 'Hi!<a href="/people/', "Hi!@Bo"),
        (rf"[a\] &amp; b]({BLOB})", ">a] &amp; b</a>", "a] & b"),
        (f"![Oak]({BLOB})", 'alt="Oak"', "Oak"),
        ("#bread", 'href="/channel/bread"', "#bread"),
        ("\U0001fa77\u202e", "<p>\U0001fa77</p>", "\U0001fa77"),
    ],
)
def test_clear_formatting_shows(text: str, markup: str, plain: str) -> None:
    assert markup in bubble(text)
    assert chat_words(text) == plain


def test_longer_markdown_shows_as_in_a_post() -> None:
    assert bubble(LONGER) == render(LONGER, PATHS)
    assert chat_text(LONGER) == (
        "Plan\n\n- bread\n  - rye\n- milk\n\n> Be early\n\n3. go\n4. eat\n\n---\n\n"
        "ls *\n\na | b\n1 | 2"
    )


def test_a_terminal_gets_the_targets() -> None:
    text = f"[@Bo]({FEED}) [map](https://example.org) www.example.org ![Oak]({BLOB}) {FEED}"
    wanted = f"@Bo map (https://example.org) www.example.org Oak ({BLOB}) {FEED}"
    assert chat_text(text, with_targets=True) == wanted


def without(signs: str, text: str) -> str:
    return re.sub(rf"[\s{re.escape(signs)}]", "", text)


PIECES = [*" *_~`#>-+=\\[]()<!|:.5", "Ab", " ", "**", "- ", "1. ", "&amp;", "www.example.org"]


@given(st.lists(st.sampled_from(PIECES)).map("".join).filter(lambda text: "](#" not in text))
def test_a_line_loses_only_pairs_of_marks(text: str) -> None:
    visible = seen(text)
    assert without("*_~`", visible) == without("*_~`", text)
    assert all((text.count(mark) - visible.count(mark)) % 2 == 0 for mark in "*_~`")
    assert without("~", visible) == without("~", chat_text(text))


@given(st.lists(st.sampled_from([*PIECES, *LONGER.upper().split("\n"), *["\n", "\n\n"] * 9])))
def test_no_text_loses_a_word(pieces: list[str]) -> None:
    text = "".join(pieces).replace("](#", "")
    typed, visible, plain = (re.findall("[A-Z]", t) for t in (text, seen(text), chat_text(text)))
    assert typed == visible == plain


def test_links_and_mentions_do_not_decide_the_direction() -> None:
    for start in ("", "https://example.org/a", "www.example.org", f"[@Bo]({FEED})", "12"):
        assert direction_of(f"{start} שלום Bo") == "rtl"
        assert direction_of(f"{start} Bo שלום") == "auto"


@pytest.mark.parametrize("sign", ["❤\ufe0f", "👍", "❤\ufe0f\u200d🔥", "1\ufe0f\u20e3"])
def test_a_reaction_has_one_spelling(sign: str) -> None:
    bare = sign.replace("\ufe0f", "")
    assert {*map(plain_expression, (sign, bare, f"{bare}\ufe0f"))} == {sign}
