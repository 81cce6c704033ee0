"""Where a text mentions somebody by name, and where an @ is something else."""

import pytest

from lichen.text.names import PLACES_MAX, link_names, places_in, unlink_names

FEED = f"@{'A' * 42}E=.ed25519"


def names_in(text: str) -> list[list[str]]:
    return [[text[place.start + 1 : end] for end in place.ends] for place in places_in(text)]


@pytest.mark.parametrize(
    ("text", "name"),
    [
        ("@Anna", "Anna"),
        ("hello @Anna, come", "Anna"),
        ("@Anna's oven", "Anna"),
        ("(@Anna)", "Anna"),
        ("**@Anna** and", "Anna"),
        ("> - @Anna\n", "Anna"),
        ("@Anna Lee is here", "Anna Lee"),
        ("@Anna [they] x", "Anna [they]"),
        ("@हिन्दी में", "हिन्दी"),
        ("こんにちは@太郎さん", "太郎"),
        ("@🌿 x", "🌿"),
        ("@Jean-Luc.", "Jean-Luc"),
        ("a|b\n-|-\n@Anna|x", "Anna"),
    ],
)
def test_a_name_can_end_where_its_word_does(text: str, name: str) -> None:
    ((*names,),) = names_in(text)
    assert name in names
    assert names == sorted(names, key=len, reverse=True)


@pytest.mark.parametrize(
    "text",
    [
        "anna@example.org",
        "mailto:anna@example.org",
        "`@Anna`",
        "```\n@cache\ndef f(): ...\n```",
        "    @cache\n",
        "[@Anna](https://example.org)",
        f"[@Anna]({FEED})",
        f"{FEED} x",
        "[@Anna]\n\n[@Anna]: https://example.org",
        "https://example.org/@anna",
        "<https://example.org/?a=@anna>",
        "example.org/@anna",
        "\\@Anna",
        "@ Anna",
        "@, x",
        f"![@Anna](&{'A' * 42}E=.sha256)",
        "@Anna".ljust(9000),
    ],
)
def test_an_at_that_is_no_mention(text: str) -> None:
    assert names_in(text) == []


@pytest.mark.parametrize("text", ["@Annabel", "@Anna-Lena", "@anna.eth", "@anna/core", "@Anna_x"])
def test_a_part_of_a_word_is_no_name(text: str) -> None:
    assert not {"Anna", "anna"} & set(names_in(text)[0])


def test_code_between_names_shifts_nothing() -> None:
    shortest = [names[-1] for names in names_in("@A `@B` @C\n\n[@D](https://x.org) @E")]
    assert shortest == ["A", "C", "E"]


def test_linked_names_can_be_read_as_they_were_typed() -> None:
    text = "@Anna and @Bo [x]"
    linked = link_names(text, [(0, 5, FEED), (10, 17, FEED)])
    assert linked == f"[@Anna]({FEED}) and [@Bo [x]]({FEED})"
    assert unlink_names(linked) == text


def test_there_is_a_limit() -> None:
    assert len(places_in("@a " * 2000)) == PLACES_MAX
