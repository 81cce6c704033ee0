"""``lichen reach``, and the ways in ``lichen status``."""

import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from lichen.cli.exits import Exit
from lichen.feed.identity import generate_identity

pytestmark = pytest.mark.main_path("reach")


ANA = generate_identity(bytes(32)).id
ADDRESS = f"net:11.77.0.1:8008~shs:{ANA[1:45]}"


def ways(**chosen: dict[str, Any]) -> dict[str, Any]:
    off = {
        "state": "off",
        "addresses": [],
        "cause": "",
        "explanation": "",
        "phrases": {},
        "uses": [],
    }
    extra = {"friends": {"through": []}, "introducer": {"limit": None, "usedBytes": 0}}
    return {
        name: {"isChosen": name in chosen, **off, **extra.get(name, {}), **chosen.get(name, {})}
        for name in ("mapping", "onion", "friends", "introducer")
    }


def test_choices_are_saved_while_no_peer_runs(
    lichen: Callable[..., Any], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("LICHEN_HOME", str(tmp_path / "home"))
    monkeypatch.chdir(tmp_path)
    assert "Through" not in lichen("status").out
    assert not any(way["isChosen"] for way in lichen("reach", "--json").lines[0].values())
    assert "lichen reach on\n" in lichen("reach", "--help").out

    ended = lichen("reach", "on")
    assert ended.code == Exit.DONE
    assert "waiting" in ended.out
    assert "This starts when your Lichen runs." in ended.out
    assert lichen("reach", "onion", "--password-file", "word").code == Exit.NOT_FOUND
    (tmp_path / "word").write_text("sesame")
    assert lichen("reach", "onion", "--password-file", "word").code == Exit.DONE
    assert "lots is not a size" in lichen("reach", "introduce", "--limit", "lots").err
    assert "0 B of 1.5 GB" in lichen("reach", "introduce", "--limit", "1,5 gb").out
    assert "0 B of 1.5 GB" in lichen("reach", "introduce").out
    assert "Through Tor" in lichen("status").out

    for off in (("off",), ("onion", "--off"), ("introduce", "--off")):
        assert lichen("reach", *off).code == Exit.DONE
    assert not any(way["isChosen"] for way in lichen("status", "--json").lines[0]["reach"].values())


@pytest.mark.parametrize(
    ("way", "code", "words"),
    [
        ({"state": "ready", "addresses": [ADDRESS]}, Exit.DONE, "No friend has used it yet."),
        ({"state": "trying", "addresses": [ADDRESS]}, Exit.DONE, ADDRESS),
        ({"state": "trying"}, Exit.UNREACHABLE, "trying"),
        ({"state": "failed", "explanation": "No router."}, Exit.UNREACHABLE, "No router."),
    ],
)
def test_the_exit_code_says_whether_there_is_an_address(
    lichen: Callable[..., Any], client: Any, way: dict[str, Any], code: Exit, words: str
) -> None:
    client.answers["lichen.setReach"] = ways(mapping=way)
    ended = lichen("reach", "on")
    assert ended.code == lichen("reach", "on", "--json").code == code
    assert words in ended.out


def test_a_way_works_once_a_friend_has_used_it(lichen: Callable[..., Any], client: Any) -> None:
    use = {"way": "ipv6", "peer": ANA, "at": time.time() - 2.5 * 3600}
    client.answers["social.names"] = {ANA: "Ana"}
    client.answers["lichen.reach"] = ways(
        mapping={"state": "ready", "addresses": [ADDRESS], "uses": [use]},
        friends={"state": "ready", "addresses": ["tunnel:"], "through": [ANA]},
    )
    lines = [" ".join(line.split()) for line in lichen("reach").out.splitlines()]
    assert lines[:2] == ["Through your router works", ADDRESS]
    assert lines[2].startswith("Ana ")
    assert lines[2].endswith("last came in this way: 2 h (IPv6)")
    assert lines[4] == "Through a friend ready"
    assert lines[5].startswith("Ana ")
