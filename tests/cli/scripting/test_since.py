"""``--since``: how a time is written, and what the lists then show."""

import json
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import click
import pytest
from msgspec import to_builtins

from lichen.apps.git.api import LoggedPush
from lichen.cli.since import parse_since

Lichen = Callable[..., Any]
NOW_S = 1_772_388_000  # 2026-03-01 18:00 UTC


@pytest.mark.parametrize(
    ("text", "ago_s"),
    [
        ("2d", 172_800),
        ("1h30m", 5400),
        (" 1.5 Hours ago", 5400),
        ("2026-03-01T17:00Z", 3600),
        ("2026-03-01 18:00+02:00", 7200),
        ("1772387999", 1),
        ("1772387999000.0", 1),
        ("999y", NOW_S),
    ],
)
def test_times_are_read(text: str, ago_s: int) -> None:
    assert parse_since(text, NOW_S) == 1000 * (NOW_S - ago_s)


def test_days_begin_at_local_midnight() -> None:
    assert time.localtime(parse_since("2026-03", NOW_S) / 1000)[:5] == (2026, 3, 1, 0, 0)
    assert parse_since("yesterday", NOW_S) == parse_since("today", NOW_S - 86_400)


@pytest.mark.parametrize(
    "text", ["", "2", "2x", "6M", "2026-02-30", "nan", "9999-12-31T23:00-05:00"]
)
def test_what_is_no_time_is_refused(text: str) -> None:
    with pytest.raises(click.BadParameter, match="2d"):
        parse_since(text, NOW_S)


def test_posts_are_listed_from_a_time_on(
    lichen: Lichen, home: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    real = time.time
    posts = [{"type": "post", "text": f"moss new{n}"} for n in range(3)]
    with monkeypatch.context() as earlier:
        earlier.setattr(time, "time", lambda: real() - 3 * 86_400)
        assert lichen("post", "moss old").code == 0
    lichen("publish", stdin=json.dumps(posts).encode())
    for command in (["log"], ["home"], ["search", "moss"]):
        text = lichen(*command, "--since", "2d").out
        assert (text.count("moss"), text.count("moss new")) == (3, 3), command
    for name in ("log", "home"):
        first = lichen(name, "--since", "4d", "--limit", "3")
        before = first.err.split("--before ")[1].split()[0]
        rest = lichen(name, "--since", "4d", "--before", before).out
        assert (rest.count("moss"), rest.count("moss old")) == (1, 1), name


@pytest.mark.unix("hosts git")
def test_old_entries_that_came_last_hide_no_new_ones(lichen: Lichen, client: Any) -> None:
    pushes = [
        to_builtins(LoggedPush(f"%{no}", None, "@", 1000 * NOW_S - (no > 3), no, {}, [], 0))
        for no in range(500, 0, -1)
    ]
    client.answers["git.log"] = lambda options: [
        push for push in pushes if push["receivedNo"] < (options["before"] or 501)
    ][: options["limit"]]
    ended = lichen("git", "log", "--all", "--since", str(NOW_S), "--limit", "2", "--json")
    assert [push["receivedNo"] for push in ended.lines] == [3, 2]
