"""``bundle`` and ``sync`` on real data folders without a running peer."""

from functools import partial
from pathlib import Path
from typing import Any

import pytest

from lichen.cli.exits import Exit


def test_a_bundle_there_and_one_back(
    lichen: Any, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    run_first = partial(lichen, "--home", "one")
    other = partial(lichen, "--home", "other")
    run_first("post", "News from the island")
    assert other("bundle", "clock", "clock").code == Exit.DONE
    clock = Path("clock")
    clock.write_text(clock.read_text(), "utf-16", newline="\r\n")
    assert "Messages: 1." in run_first("bundle", "create", "there", "--clock", "clock").out
    unfollowed = other("bundle", "read", "there")
    assert "New messages: 0." in unfollowed.out
    other("follow", unfollowed.err.split()[-1])
    assert other("bundle", "read", "there", "--json").lines[0]["accepted"] == 1
    assert other("bundle", "create", "back", "--clock", "there", "--json").lines[0]["messages"] == 1
    for arguments, code, message in (
        (("create", "there", "--clock", "clock"), Exit.USAGE, "--force"),
        (("create", "new", "--clock", "there"), Exit.USAGE, "your own clock"),
        (("create", "new"), Exit.USAGE, "--for"),
        (("read", "clock"), Exit.INVALID, "not a bundle"),
        (("read", "there"), Exit.REFUSED, "somebody else"),
    ):
        ended = run_first("bundle", *arguments)
        assert (ended.code, message in ended.err) == (code, True)
    assert "--anyway" in ended.err
    assert run_first("bundle", "read", "there", "--anyway").code == Exit.DONE


def test_sync_with_nobody_says_so(lichen: Any, tmp_path: Path) -> None:
    alone = partial(lichen, "--home", str(tmp_path))
    assert alone("lan", "off").code == Exit.DONE
    ended = alone("sync", "--once", "--timeout", "0.1", "--json")
    assert ended.code == Exit.UNREACHABLE
    assert ended.lines[0]["outcome"] == ended.fault["error"] == "unreachable"
