"""``lichen post --attach``, and the disk space that files take."""

import json
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from PIL import Image
from recordings import PLACE, mp4

from lichen.cli.exits import Exit

pytestmark = pytest.mark.slow


Lichen = Callable[..., Any]


@pytest.fixture
def home(tmp_path: Path) -> tuple[str, str]:
    return ("--home", str(tmp_path / "home"))


@pytest.fixture
def oven(tmp_path: Path) -> Path:
    file = tmp_path / "oven.png"
    Image.new("RGB", (30, 20), "red").save(file)
    return file


def content_of(answer: Any) -> dict[str, Any]:
    content: dict[str, Any] = answer.lines[0]["message"]["value"]["content"]
    return content


def test_several_files_are_attached_with_their_descriptions(
    lichen: Lichen, home: tuple[str, str], oven: Path, tmp_path: Path
) -> None:
    plan = tmp_path / "plan.pdf"
    plan.write_bytes(b"%PDF-1.4")
    files = ("--attach", str(oven), "--attach", str(plan), "--describe", "A clay [oven]")
    post = content_of(lichen(*home, "post", "--json", *files, "It is dry"))
    text, picture, link = post["text"].split("\n\n")
    assert text == "It is dry"
    assert picture.startswith("![A clay \\[oven\\]](&")
    assert link.startswith("[plan.pdf](&")
    assert [mention["name"] for mention in post["mentions"]] == ["A clay [oven]", "plan.pdf"]
    assert [mention["type"] for mention in post["mentions"]] == ["image/png", "application/pdf"]


def test_a_picture_needs_no_text_and_a_private_one_is_encrypted(
    lichen: Lichen, home: tuple[str, str], oven: Path
) -> None:
    assert content_of(lichen(*home, "post", "--json", "--attach", str(oven)))["text"][:4] == "![]("
    own = lichen(*home, "whoami", "--json").lines[0]["id"]
    output = lichen(*home, "post", "--to", own, "--attach", str(oven), "--dry-run", "x").out
    assert json.loads(output)["text"].endswith(".boxs)")


def test_errors_are_reported_before_anything_is_published(
    lichen: Lichen, home: tuple[str, str], tmp_path: Path
) -> None:
    file = tmp_path / "photo.jpg"
    file.write_bytes(b"\0\0\0\x18ftypheic" + bytes(99))
    for arguments, code in (
        (("--attach", str(tmp_path / "none.png"), "x"), Exit.NOT_FOUND),
        (("--attach", str(file), "x"), Exit.USAGE),
        (("--describe", "x", "x"), Exit.USAGE),
        ((), Exit.USAGE),
    ):
        assert lichen(*home, "post", *arguments).code == code, arguments
    assert lichen(*home, "status", "--json").lines[0]["ownSequence"] == 0


def test_a_scan_of_several_pages_is_attached_whole(
    lichen: Lichen, home: tuple[str, str], tmp_path: Path
) -> None:
    page = Image.new("1", (20, 30))
    scan = tmp_path / "lease.tiff"
    page.save(scan, save_all=True, append_images=[page])
    ended = lichen(*home, "post", "--json", "--attach", str(scan))
    (mention,) = content_of(ended)["mentions"]
    assert (mention["name"], mention["type"]) == ("lease.pdf", "application/pdf")
    assert "several pages" in ended.fault["warning"]


def test_the_location_of_a_film_is_reported_and_a_terminal_is_asked(
    lichen: Lichen, home: tuple[str, str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    film = tmp_path / "garden.mp4"
    terminal = tmp_path / "terminal"
    post = (*home, "post", "--attach", str(film))
    film.write_bytes(mp4(b"vide"))
    assert "says where" not in lichen(*post, "--dry-run").err
    film.write_bytes(mp4(b"vide", beside=PLACE))
    script = lichen(*post)
    assert (script.code, script.err.startswith("garden.mp4 says where")) == (Exit.DONE, True)

    monkeypatch.setattr(sys.stderr, "isatty", lambda: True)
    monkeypatch.setattr("lichen.cli.publishing.terminal_path", lambda: terminal)
    for answer, code in (("\n", Exit.REFUSED), ("", Exit.REFUSED), ("Y\n", Exit.DONE)):
        terminal.write_text(answer)
        assert lichen(*post).code == code
    assert lichen(*home, "status", "--json").lines[0]["ownSequence"] == 2


def test_quota_is_shown_and_changed_and_blobs_are_pinned(
    lichen: Lichen, home: tuple[str, str], oven: Path
) -> None:
    blob = lichen(*home, "blob", "add", str(oven)).out.strip()
    usage = lichen(*home, "blob", "room", "--quota", "2", "--json").lines[0]
    assert usage["quota"] == 2 * 10**9
    assert usage["kinds"]["own"]["count"] == 1
    assert "of 2 GB" in lichen(*home, "blob", "room").out
    assert lichen(*home, "blob", "room", "--quota", "0").code == Exit.USAGE
    assert lichen(*home, "blob", "pin", blob, "--json").lines == [{"id": blob, "isPinned": True}]
    assert lichen(*home, "blob", "pin", "--end", blob).code == Exit.DONE
    assert lichen(*home, "blob", "pin", f"&{'A' * 43}=.sha256").code == Exit.NOT_FOUND
