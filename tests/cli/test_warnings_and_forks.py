"""``lichen post`` with a content warning, and in a side thread, on a real data folder."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from lichen.cli.exits import Exit
from lichen.feed.identity import generate_identity


def test_warnings_and_side_threads(
    lichen: Callable[..., Any], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def post(*arguments: str) -> str:
        return str(lichen("post", *arguments, "Text").out.strip())

    def content(*arguments: str) -> Any:
        return lichen("post", "--json", "--dry-run", *arguments, "Text").lines[0]["content"]

    monkeypatch.setenv("LICHEN_HOME", str(tmp_path / "home"))
    root = post()
    reply = post("--root", root)
    aside = post("--root", reply, "--fork")
    assert "fork" not in content("--root", reply)
    thread_fields = {"root": reply, "fork": root, "branch": aside}
    assert content("--root", aside) == {"type": "post", "text": "Text", **thread_fields}
    assert lichen("post", "--fork", "Text").code == Exit.USAGE

    assert lichen("group", "new", "shed").code == 0
    for readers in ((), ("--to", generate_identity(b"a" * 32).id), ("--group", "shed")):
        assert content(*readers, "--warning", " Big\r\nspiders")["contentWarning"] == "Big spiders"
