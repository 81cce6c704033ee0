"""Files in pages: shown, played or saved according to type, with placeholders if missing."""

import re
from collections.abc import Collection

import pytest

from lichen.feed.message import BlobId, MsgId
from lichen.node.attachments.files import FileInfo
from lichen.node.interface.paths import segment_of
from lichen.web.files import mark_of, read_mark, show_files
from lichen.web.rendering import render_post
from lichen.web.responses import find_part
from lichen.web.text.markdown import folded_at
from lichen.words import words_for

BLOB = BlobId(f"&{'A' * 43}=.sha256")
KEY = "+MDEgxFBU1cqQ/gsr1m0ISOda5K3F3B60Rg9yudbYNc="
PATH = f"/blob/{segment_of(BLOB)}"
PICTURE = f'<img src="{PATH}?preview=1" alt="a b" loading="lazy">'
SIZE = ' <span class="hint">1.2 kB</span>'


class FakeFiles:
    """Has one file, or none."""

    def __init__(self, kind: str = "", *, is_kept: bool = True) -> None:
        self.facts = FileInfo(kind, 1234) if kind else None
        self.is_kept = is_kept
        self.opened: set[str] = set()

    def find(self, blob: BlobId, unbox: str) -> FileInfo | None:
        self.opened.add(unbox)
        return self.facts

    def ask(self, key: MsgId | None, blobs: Collection[BlobId]) -> Collection[BlobId]:
        return blobs if self.is_kept else ()


def shown(text: str, files: FakeFiles) -> str:
    return show_files(render_post(text), None, files, words_for("en")).strip()


@pytest.mark.parametrize(("count", "size"), [(4, "1"), (5, "tile")])
def test_many_pictures_get_smaller_previews(count: int, size: str) -> None:
    markup = shown(f"![a b]({BLOB})\n" * count, FakeFiles("image/png"))
    assert markup.count(f'?preview={size}"') == count


@pytest.mark.parametrize(
    ("text", "kind", "markup"),
    [
        (f"![a b]({BLOB})", "image/png", f'<a class="photo" href="{PATH}">{PICTURE}</a>'),
        (
            f"![audio:song]({BLOB})",
            "audio/mpeg",
            f'<audio src="{PATH}" controls preload="metadata" aria-label="song"></audio>',
        ),
        (
            f"![a]({BLOB})",
            "video/mp4",
            f'<video src="{PATH}" controls preload="metadata" aria-label="a"></video>',
        ),
        (
            f"![a<b&c]({BLOB})",
            "application/pdf",
            f'<a class="file" href="{PATH}" download="a_b&amp;c">a&lt;b&amp;c</a>{SIZE}',
        ),
        (
            f'[a"b]({BLOB})',
            "application/octet-stream",
            f'<a class="file" href="{PATH}" download="a_b">a"b</a>{SIZE}',
        ),
        (f"[a]({BLOB})", "image/png", f'<a href="{PATH}">a</a>'),
    ],
)
def test_a_file_is_shown_by_what_it_is(text: str, kind: str, markup: str) -> None:
    assert shown(text, FakeFiles(kind)) == f"<p>{markup}</p>"


@pytest.mark.parametrize(
    ("text", "grids"),
    [
        ("P", []),
        ("Look\n\nP\n\nP\n\nP", [3]),
        ("P P\nP\n\nP", [4]),
        ("P\n\nP\n\nand\n\nP\n\nthen\n\nP\n\nP", [2, 2]),
        ("P and P", []),
        (f"P\n\n![audio:song]({BLOB})", []),
    ],
)
def test_consecutive_pictures_form_a_grid(text: str, grids: list[int]) -> None:
    markup = shown(text.replace("P", f"![a b]({BLOB})"), FakeFiles("image/png"))
    grid_markups = re.findall(r'<div class="photos">(.*?)</div>', markup)
    assert [grid.count(PICTURE) for grid in grid_markups] == grids
    assert markup.count(PICTURE) == text.count("P")


def test_only_a_large_grid_collapses_a_text() -> None:
    for count, page in ((6, ""), (16, "wide")):
        assert folded_at(shown(f"![a]({BLOB})\n\n" * count, FakeFiles("image/png"))) == page


def test_a_picture_in_a_link_keeps_that_link_and_one_without_words_is_named() -> None:
    text = f"[*see* ![a b]({BLOB})](https://example.org/) ![]({BLOB})"
    linked, after = shown(text, FakeFiles("image/png")).split("</a>", 1)
    assert (PICTURE in linked, "photo" in linked) == (True, False)
    assert f'<a class="photo" href="{PATH}" aria-label="Picture">' in after


def test_the_key_of_a_boxed_file_reaches_the_file_lookup() -> None:
    files = FakeFiles("image/png")
    assert 'preload="none"' in shown(f"![a]({BLOB}?unbox={KEY}.boxs)", FakeFiles("video/mp4"))
    assert "?unbox=%2BMDE" in shown(f"![a]({BLOB}?unbox={KEY}.boxs)", files)
    assert files.opened == {KEY}


def test_a_missing_picture_says_what_it_shows_and_how_it_stands() -> None:
    placeholder = shown(f'![our "<oven>"]({BLOB})', FakeFiles())
    assert '<b>our "&lt;oven&gt;"</b>' in placeholder
    assert 'data-label="our &quot;&lt;oven&gt;&quot;"' in placeholder
    assert "Connected computers are being asked" in placeholder
    assert "<img" not in placeholder
    strange = shown(f"![a]({BLOB})", FakeFiles(is_kept=False))
    assert "being asked" not in strange
    assert f'<a href="{PATH}">Get it</a>' in strange


@pytest.mark.parametrize("text", [f"![plan.pdf]({BLOB})", f"[plan.pdf]({BLOB})"])
def test_a_file_that_is_not_requested_keeps_its_label_for_when_it_arrives(text: str) -> None:
    assert 'data-label="plan.pdf"' in shown(text, FakeFiles(is_kept=False))


@pytest.mark.parametrize("unbox", ["", KEY])
def test_an_open_page_names_files_by_marks_that_fit_into_an_address(unbox: str) -> None:
    mark = mark_of(BLOB, unbox)
    assert not set(mark) & set("+/=&?,%")
    assert read_mark(mark) == (BLOB, unbox)


@pytest.mark.parametrize(
    ("asked", "part"),
    [
        ("bytes=0-", range(10)),
        ("bytes=2-4", range(2, 5)),
        ("bytes=2-99", range(2, 10)),
        ("bytes=-3", range(7, 10)),
        ("bytes=-", None),
        ("bytes=10-", None),
        ("bytes=5-2", None),
        ("bytes=0-1,3-4", None),
        ("", None),
    ],
)
def test_parts_of_a_file(asked: str, part: range | None) -> None:
    assert find_part(asked, 10) == part
