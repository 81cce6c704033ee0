"""Edits, deletions, articles, tags and bookmarks on a real data folder."""

from pathlib import Path
from typing import Any

import pytest

from lichen.cli.exits import Exit

pytestmark = pytest.mark.slow


def test_from_post_to_export(lichen: Any, tmp_path: Path) -> None:
    def run(*arguments: str, stdin: bytes = b"", code: int = Exit.DONE) -> str:
        done = lichen("--home", str(tmp_path / "home"), *arguments, stdin=stdin)
        assert done.code == code, done
        assert "\x1b" not in done.out
        return str(done.out).strip()

    key = run("post", "oldword " * 900)
    run("edit", key[:9], "-", stdin="newword\x1b[2J".encode("utf-16"))
    reply = run("post", "--root", key, "goneword")
    run("edit", reply, "goneword " * 800)
    run("delete", reply)
    thread = run("thread", key)
    assert all(word in thread for word in ("edited", "newword", "deleted by its author"))
    assert thread.count("word") == 1
    assert "oldword" in run("history", key)
    run("export", "--sqlite", str(tmp_path / "public.db"))
    data = (tmp_path / "public.db").read_bytes()
    assert [word for word in (b"oldword", b"newword", b"goneword") if word in data] == [b"newword"]

    article = run("article", "publish", "Oven", stdin="\ufeffKäse\r\n\x1b[2J".encode())
    assert run("article", "show", article) == "Käse"
    run("edit", article, "x", code=Exit.USAGE)
    run("bookmark", "add", article)
    run("tag", "add", article, "clay")
    for listing in (("article", "list"), ("bookmark", "list"), ("tag", "show", "Clay")):
        assert "Oven" in run(*listing)
    assert run("tag", "list", article).endswith("clay (1)")
    log = run("log")
    assert all(fragment in log for fragment in ("edits %", "asks to delete %", "tags %", "oldword"))
