"""Extraction of references and plain text from Markdown."""

import json
from pathlib import Path
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from lichen.apps.social.content import mentions_in
from lichen.text.markdown import blocks_of, links_in, parsed_blocks
from lichen.text.references import TEXT_CHARACTERS_MAX, channels_meant
from lichen.web.text.markdown import PATHS, render

VECTORS: dict[str, Any] = json.loads(Path(__file__).with_name("mentions.json").read_text("utf-8"))
KEY = "A" * 42 + "E="
FEED = f"@{KEY}.ed25519"


def mentioned(text: str) -> list[list[str]]:
    return [[mention.link, mention.name] for mention in mentions_in(text)]


def test_mentions_are_those_of_ssb_mentions() -> None:
    assert len(VECTORS["agree"]) > 100
    for text, mentions in VECTORS["agree"]:
        assert mentioned(text) == mentions, text


def test_where_the_readers_differ_is_known() -> None:
    for case in VECTORS["differ"]:
        assert mentioned(case["text"]) == case["mentions"] != case["ssb-mentions"], case["why"]


@pytest.mark.parametrize("ending", ":;…—–。、،؛؟！？，：।։።”»」）")  # noqa: RUF001
def test_punctuation_ends_a_tag_in_any_script(ending: str) -> None:
    assert mentioned(f"#bread{ending}") == mentioned(f"#bread{ending}then") == [["#bread", ""]]
    assert channels_meant(f"Bread{ending}", [f"#Rye{ending}then"])[-2:] == ["bread", "rye"]


@pytest.mark.parametrize(
    "tag", ["#new-people", "#a_b", "#a/b", "#R&D", "#c++", "#col·lecció", "#ア・イ", "#བོད་ཡིག"]
)
def test_signs_within_words_stay_in_a_tag(tag: str) -> None:
    assert mentioned(f"{tag}: so") == [[tag, ""]]
    assert channels_meant(None, [tag]) == [tag[1:].lower()]


@pytest.mark.parametrize("tag", ["#l\u2019été", "#пам\u2019ять", "#rock\u2019n\u2019roll"])
def test_an_apostrophe_between_letters_stays_in_a_tag(tag: str) -> None:
    assert mentioned(f"\u2018{tag}\u2019 {tag}\u2013 so") == [[tag, ""]]
    assert channels_meant(None, [f"{tag}\u2019"]) == [tag[1:].lower()]


def test_a_tag_needs_no_space_after_punctuation_that_has_none() -> None:
    assert mentioned("「#パン」、#ご飯。«#pain»") == [["#パン", ""], ["#ご飯", ""], ["#pain", ""]]


def test_a_page_links_exactly_what_is_mentioned() -> None:
    texts = [text for text, _ in VECTORS["agree"]] + [case["text"] for case in VECTORS["differ"]]
    for text in texts:
        paths = {link.target.path(PATHS) for link in links_in(text)}
        markup = render(text, PATHS).replace("&amp;", "&")
        assert markup.count("<a ") + markup.count("<img ") == len(list(links_in(text))), text
        assert all(f'="{path}"' in markup for path in paths), text


@pytest.mark.parametrize(
    ("text", "blocks"),
    [
        ("STUD_(2026) is _here_", ["STUD_(2026) is here"]),
        ("# The oven\n\nIt is dry,\nand rings.", ["The oven", "It is dry,\nand rings."]),
        (f"[@anna]({FEED}) and {FEED}", ["@anna and @AAAAAA…"]),
        ("a|b\n-|-\n`c`|~~d~~", ["a b", "c d"]),
        ("```js\nlet a = b*c*d\n\n# x\n```\nafter", ["let a = b*c*d\n\n# x\n", "after"]),
        ("- one\n- two\n\n  more", ["one", "two", "more"]),
        ("[settings](/settings) \\#no #c++ &amp; \\*", ["settings #no #c++ & *"]),
    ],
)
def test_words_are_without_signs(text: str, blocks: list[str]) -> None:
    assert list(blocks_of(text)) == blocks


def test_the_key_of_a_uri_is_no_emphasis() -> None:
    uri = "ssb:feed/classic/_" + "B" * 20 + "_-" + "B" * 19 + "E="
    ((link, _),) = mentioned(f"see {uri}")
    assert link == "@/" + "B" * 20 + "/+" + "B" * 19 + "E=.ed25519"


def test_longer_than_a_message_mentions_nobody() -> None:
    assert mentioned(FEED.ljust(TEXT_CHARACTERS_MAX)) == [[FEED, ""]]
    assert mentioned(FEED.ljust(TEXT_CHARACTERS_MAX + 1)) == []


SIGNS = st.sampled_from(
    [
        *(
            "a",
            "b c",
            "\n",
            "\n\n",
            "  \n",
            " ",
            "\t",
            "    ",
            "\r",
            "\0",
            "*",
            "**",
            "_",
            "`",
            "~~",
        ),
        *("```\n", "\n```\n", "```a|b", "[", "](", "x)", "![", "]:", "[a]: b\n", "\\", "\\#", "é"),
        *("# ", "\n# ", "#tag", "\n> ", "\n- ", "1. ", "\n2) ", "---", "===", "|", "\n|-|-|\n"),
        *("&amp;", "<b>", "ssb:", FEED, "https://a.example/c_d_e", "+ ", "=", ":"),
    ]
)


@given(st.lists(SIGNS | st.text(max_size=3), max_size=16).map("".join))
def test_the_fast_path_and_the_parser_give_the_same_words(text: str) -> None:
    assert _said(blocks_of(text)) == _said(parsed_blocks(text))


def _said(blocks: Any) -> list[str]:
    return [text for block in blocks if (text := " ".join(block.split()))]
