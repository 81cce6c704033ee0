"""The manual is complete and current, and links in all Markdown files lead somewhere."""

import re
import sys
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from urllib.parse import unquote, urlsplit

import forking
import pytest
from markdown_it import MarkdownIt
from markdown_it.token import Token

pytestmark = pytest.mark.slow


ROOT = Path(__file__).resolve().parents[2]
DOCS = ROOT / "docs"
PAGES = sorted(DOCS.glob("*/**/*.md"))
FILES = sorted(
    [
        *ROOT.glob("*.md"),
        DOCS / "index.md",
        *PAGES,
        *(path for top in ("bench", "src", "tests") for path in (ROOT / top).rglob("README.md")),
    ]
)


@cache
def tokens_of(path: Path) -> list[Token]:
    return MarkdownIt().enable("table").parse(path.read_text("utf-8"))


@cache
def anchors_of(path: Path) -> set[str]:
    """Return the anchors that git hosts give to the headings."""
    tokens = tokens_of(path)
    titles = (
        tokens[no + 1].content for no, token in enumerate(tokens) if token.type == "heading_open"
    )
    return {re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-") for title in titles}


def links_of(path: Path) -> Iterator[tuple[Path, str]]:
    """Yield the file and anchor of each relative link and picture."""
    for token in tokens_of(path):
        for child in token.children or ():
            if link := child.attrs.get("href") or child.attrs.get("src"):
                url = urlsplit(str(link))
                if not url.scheme:
                    file = path.parent / unquote(url.path) if url.path else path
                    yield file.resolve(), unquote(url.fragment)


def dead_links(path: Path) -> list[str]:
    return [
        f"{file}#{anchor}" if anchor else str(file)
        for file, anchor in links_of(path)
        if not file.exists() or (anchor and anchor not in anchors_of(file))
    ]


def test_no_link_is_dead() -> None:
    dead = {str(path.relative_to(ROOT)): dead_links(path) for path in FILES}
    assert {name: links for name, links in dead.items() if links} == {}


def test_dead_links_are_found(tmp_path: Path) -> None:
    page = tmp_path.resolve() / "page.md"
    page.write_text("# A `b`: c\n[1](#a-b-c) [2](#d) ![3](e.png) `[4](f.md)` [5](ssb:g)\n")
    assert dead_links(page) == [f"{page}#d", str(page.with_name("e.png"))]


def test_the_manual_links_to_no_file_outside_the_site() -> None:
    files = {file for page in (DOCS / "index.md", *PAGES) for file, _anchor in links_of(page)}
    assert [file for file in files if not file.is_relative_to(DOCS)] == []


def test_index_and_navigation_list_every_page() -> None:
    indexes = (DOCS / "index.md", DOCS / "reference" / "commands.md")
    assert {file for index in indexes for file, _anchor in links_of(index)} >= set(PAGES)
    names = re.findall(r"- (\w+/\S+\.md)", (ROOT / "mkdocs.yml").read_text("utf-8"))
    assert sorted(DOCS / name for name in names) == PAGES


def test_generated_pages_are_up_to_date() -> None:
    command = [sys.executable, DOCS / "generate.py", "--check"]
    result = forking.run(command, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stdout + result.stderr


@pytest.mark.parametrize(
    "page", ["docs/explanation/ideas.md", "ARCHITECTURE.md", "CONTRIBUTING.md"]
)
def test_the_source_files_that_a_page_names_exist(page: str) -> None:
    paths = re.findall(r"`(\w+/[\w/]+\.py)`", (ROOT / page).read_text("utf-8"))
    bases = (ROOT, ROOT / "src" / "lichen")
    assert paths
    assert [path for path in paths if not any((base / path).exists() for base in bases)] == []
