"""``export --sqlite``. That it holds nothing private is tested in ``node/test_canary.py``."""

import sqlite3
from contextlib import closing
from pathlib import Path
from typing import Any


def test_tables_hold_what_was_said_last(lichen: Any, writer: Any, tmp_path: Path) -> None:
    author = writer(1)
    other = writer(2).id
    author.write(type="about", about=author.id, name="old", description="words")
    author.write(type="about", about=author.id, name="new")
    author.write(type="about", about=other, name="not theirs")
    root = author.write(type="post", text="green moss \ud800", channel="plants")
    for value in (1, 0):
        author.write(type="vote", vote={"link": root, "value": value})
        author.write(type="contact", contact=other, following=bool(value), blocking=not value)
    for kind in ("post", "vote", "contact", "about"):
        author.add({"type": kind, "text": [], "vote": 1, "contact": {}, "about": 1e300}, 1e300)
    author.write(type="post", text="never encrypted", recps=[other])
    home = ("--home", str(tmp_path / "home"))
    file = tmp_path / "public.db"
    lines = b"\n".join(message.data for message in author.messages)
    assert lichen("import", "-", *home, stdin=lines).code == 0
    export = ("export", "--json", *home, "--sqlite")
    assert lichen(*export, str(file)).lines == [{"file": str(file), "written": 12}]
    with closing(sqlite3.connect(file)) as db:
        for sql, row in {
            "SELECT * FROM people": (author.id, "new", "words"),
            "SELECT * FROM contacts": (author.id, other, 0, 1),
            "SELECT message, value FROM votes": (root, 0),
            "SELECT time FROM posts WHERE channel = 'plants'": ("2023-11-14T22:13:23Z",),
            "SELECT text FROM posts_fts('moss')": ("green moss \ufffd",),
        }.items():
            assert db.execute(sql).fetchall() == [row]
    assert [lichen(*export, *more).code for more in ([], [f"{file}.gz"], [str(file)])] == [2, 2, 2]
    assert lichen(*export, str(file), "--force").code == 0
    assert sorted(path.name for path in tmp_path.iterdir()) == ["home", "public.db"]
