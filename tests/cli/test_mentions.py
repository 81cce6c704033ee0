"""Ambiguous mentions in ``lichen post``: a prompt on a terminal, elsewhere a list of options."""

from collections.abc import Callable
from typing import Any

import pytest

from lichen.appkit.commands import texts
from lichen.cli.exits import Exit
from lichen.sdk import Published, to_json
from lichen.system.shell import quote

Lichen = Callable[..., Any]
ANNA, OTHER = (f"@{letter * 42}E=.ed25519" for letter in "AB")
CONTENT = {"type": "post", "text": "hi"}


def person(feed: str, known: str, *by: str) -> dict[str, Any]:
    return {"id": feed, "name": "Anna", "image": None, "known": known, "by": list(by)}


def answer(options: dict[str, Any]) -> Any:
    """Answer as the peer does when two people are called Anna."""
    if not options.get("dryRun"):
        return to_json(Published({"key": "%x", "value": {"sequence": 1}}))
    is_open = "people" not in options
    fits = [person(ANNA, "followed"), person(OTHER, "nearby", ANNA)]
    mention: Any = {"name": "Anna", "id": None, "isOpen": is_open, "candidates": fits}
    return to_json(Published(content={**CONTENT}, people=[mention], unknown=["Zoe"]))


@pytest.fixture(autouse=True)
def _two_annas(client: Any) -> None:
    client.answers["social.post"] = answer
    client.answers["social.names"] = {ANNA: "Anna", OTHER: "Anna"}


def published(client: Any) -> list[Any]:
    return [options for (options,) in client.asked("social.post") if not options.get("dryRun")]


@pytest.mark.parametrize("line", [["hi @Anna"], ["-"], ["--dry-run", "hi @Anna"]])
def test_without_a_terminal_who_fits_is_listed(lichen: Lichen, client: Any, line: Any) -> None:
    ended = lichen("post", *line, stdin=b"hi @Anna")
    assert (ended.code, ended.out) == (Exit.USAGE, "")
    assert f"--mention {quote(f'Anna={ANNA}')}  you follow them\n" in ended.err
    assert f"--mention {quote(f'Anna={OTHER}')}  followed by Anna (@AAAAAA…)\n" in ended.err
    ended = lichen("post", *line, "--json", stdin=b"hi @Anna")
    assert ended.code == ended.fault["code"] == Exit.USAGE
    assert ended.lines[0]["people"][0]["isOpen"]
    assert published(client) == []


def test_the_option_chooses(lichen: Lichen, client: Any) -> None:
    ended = lichen("post", "--mention", f"Anna={OTHER}", "--mention", "Bo=", "hi @Anna @Bo @Zoe")
    assert ended.code == Exit.DONE
    assert "Not recognised as a mention: @Zoe" in ended.err
    (options,) = published(client)
    assert options["people"] == {"Anna": OTHER, "Bo": None}
    assert lichen("post", "--mention", "Anna", "hi @Anna").code == Exit.USAGE


def test_as_written_asks_nobody(lichen: Lichen, client: Any) -> None:
    assert lichen("post", "--as-written", "hi @Anna").code == Exit.DONE
    assert client.asked("social.post") == [({"text": "hi @Anna", "asWritten": True},)]


@pytest.mark.parametrize(("typed", "chosen"), [(b"9\n2\n", OTHER), (b"0\n", None)])
def test_a_terminal_asks(
    typed: bytes,
    chosen: str | None,
    lichen: Lichen,
    client: Any,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(texts, "_has_terminal", lambda _out: True)
    ended = lichen("post", "hi @Anna", stdin=typed)
    assert ended.code == Exit.DONE
    assert "  2  Anna (@BBBBBB…)  followed by Anna (@AAAAAA…)\n" in ended.err
    assert [options["people"] for options in published(client)] == [{"Anna": chosen}]
