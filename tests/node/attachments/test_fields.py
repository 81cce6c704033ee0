"""Splitting a text into the fields of a composer, and joining them again."""

import pytest

from lichen.feed.refs import blob_id_from_bytes
from lichen.node.attachments.fields import SPLIT_MAX, join_fields, split_text

A, B = (blob_id_from_bytes(byte * 32) for byte in (b"a", b"b"))


@pytest.mark.parametrize(
    ("text", "words", "labels"),
    [
        ("Only words \n", "Only words \n", []),
        (f"![a]({A})", "", ["a"]),
        (
            rf"Look||![\[a\] &amp;lt;]({A})||[b.pdf]({B}?unbox=k.boxs)",
            "Look",
            ["[a] &lt;", "b.pdf"],
        ),
        (f"![a]({A})||Between||![audio:b.ogg]({B})", f"![a]({A})||Between", ["b.ogg"]),
        (f"See ![a]({A})", None, []),
        (f"Code:||    ![a]({A})", None, []),
        (f"[x] done [a]({A})", None, []),
        (f"![a]({A}) twice||![a]({A})", None, []),
    ],
)
def test_only_links_at_the_end_are_split_off_and_the_text_comes_back_whole(
    text: str, words: str | None, labels: list[str]
) -> None:
    text = text.replace("|", "\n")
    typed, files = split_text(text)
    assert typed == (text if words is None else words.replace("|", "\n"))
    assert [file.label for file in files] == labels
    form = {"text": typed, "attached": " ".join(file.markdown for file in files)}
    form |= {f"describe {file.link}": file.label for file in files if file.is_picture}
    assert join_fields(form) == {"text": text}


def test_attachments_are_described_removed_or_placed_without_scripts() -> None:
    form = {"text": "Look\n", "attached": f"![*old*]({A}) ![]({B})"}
    described = {**form, f"describe {A}": "*old*", f"describe {B}": "a\n[b]"}
    assert join_fields(described) == {"text": f"Look\n\n![*old*]({A})\n\n![a \\[b\\]]({B})"}
    assert join_fields({**form, f"remove {A}": "on"}) == {"text": f"Look\n\n![]({B})"}
    placed = f"![]({B})\n\nLook"
    assert join_fields({**form, "text": placed}) == {"text": f"{placed}\n\n![*old*]({A})"}


def test_more_links_than_a_form_has_fields_for_stay_in_the_text() -> None:
    links = [f"![]({blob_id_from_bytes(bytes([number]) * 32)})" for number in range(SPLIT_MAX + 1)]
    typed, files = split_text("\n\n".join(links))
    assert (typed, len(files)) == (links[0], SPLIT_MAX)
