"""Which peers count as a copy, and what a newcomer gets from them."""

import json
import re
import shlex
from pathlib import Path
from typing import Any

import pytest
from peers import wait_until
from scenes import befriend
from working import Work, lichen_environment

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


GUIDES = Path(__file__).resolve().parents[3] / "docs" / "guides"
WAIT_S = 60


def meet(peer: Any, other: Any) -> None:
    """Connect two peers, and wait until each has the other's feed."""
    peer.connect(other.address)
    peer.wait_for({other.feed: other.received(other.feed)})
    other.wait_for({peer.feed: peer.received(peer.feed)})


class Team:
    """Kim has pushed to a repository, and its owner on top. ``newcomer`` knows nobody."""

    def __init__(self, start_peer: Any, folder: Path, *, is_private: bool = False) -> None:
        owner, kim, self.mirror, self.newcomer = (start_peer() for _ in range(4))
        self.owner = owner
        self.kim = kim
        self.owners, kims, self.newcomers = (
            Work(folder / f"work-{number}", lichen_environment(peer.home))
            for number, peer in enumerate((owner, kim, self.newcomer))
        )
        befriend(owner, kim)
        readers = {"recps": [kim.feed, self.newcomer.feed]} if is_private else {}
        self.url = owner.call("git.create", {"name": "notes", **readers})["url"]
        owner.call("git.who", {"repo": self.url, "add": [kim.feed]})
        meet(owner, kim)
        kims.init().commit("First", {"a": "1"})
        kims.git("push", self.url, "main")
        meet(owner, kim)
        self.owners.git("clone", self.url, ".")
        self.main = self.owners.commit("Second", {"b": "2"})
        self.owners.git("push", "origin", "main")
        meet(owner, kim)
        kim.stop()  # or she would count as a copy herself

    def sync(self, *options: str) -> tuple[list[str], str]:
        """Return the copies that the owner counts, and the warnings."""
        state = json.loads(self.owners.run("lichen", "git", "sync", "--json", *options).stdout)
        return state["holders"], " ".join(state["warnings"])

    def wait_for_copy(self) -> None:
        assert self.sync("--replicas", "1") == ([self.mirror.feed], "")

    def wait_for_warning(self, text: str) -> None:
        wait_until(lambda: text in self.sync("--replicas", "1", "--timeout", "0")[1], WAIT_S)
        assert self.sync()[0] == []


@pytest.mark.parametrize("is_private", [False, True], ids=["public", "private"])
@pytest.mark.parametrize("blocker", ["leaver", "mirror"])
def test_a_mirror_that_follows_the_team_counts_only_if_a_newcomer_can_clone(
    start_peer: Any, tmp_path: Path, blocker: str, is_private: bool
) -> None:
    team = Team(start_peer, tmp_path, is_private=is_private)
    owner = team.owner
    kim = team.kim
    mirror = team.mirror
    newcomer = team.newcomer
    befriend(owner, mirror)
    for reader in (kim, newcomer) if is_private else (kim,):
        mirror.follow(reader.feed)
    mirror.call("mirror.add", {"ids": [owner.feed, kim.feed]})
    meet(owner, mirror)
    team.wait_for_copy()

    owner.call("git.who", {"repo": team.url, "remove": [kim.feed], "fromNow": True})
    if blocker == "leaver":
        kim.start()
        kim.block(mirror.feed)
        meet(owner, kim)
        kim.stop()
    else:
        mirror.block(kim.feed)
    meet(owner, mirror)
    # Readers still get what a mirror had of somebody who blocks it.
    if not (is_private and blocker == "leaver"):
        team.wait_for_warning("lichen git republish")
        printed = team.owners.run("lichen", "git", "sync", "--replicas", "1", "--timeout", "0")
        for wrong_advice in b"more friends", b"Without --timeout", b"must follow":
            assert wrong_advice not in printed.stderr
        owner.call("git.republish", {"repo": team.url})
        assert owner.call("git.who", {"repo": team.url})["feeds"] == [owner.feed]
    team.wait_for_copy()

    length = owner.received(owner.feed)
    owner.stop()
    newcomer.call("mirror.add", {"ids": [owner.feed, kim.feed]})
    newcomer.connect(mirror.address)
    newcomer.wait_for({owner.feed: length})
    wait_until(lambda: not team.newcomers.run("lichen", "git", "sync", team.url).returncode, WAIT_S)
    assert team.main in team.newcomers.git("ls-remote", team.url, "main")


def test_a_mirror_must_give_strangers_the_files_of_every_maintainer(
    start_peer: Any, tmp_path: Path
) -> None:
    team = Team(start_peer, tmp_path)
    owner = team.owner
    kim = team.kim
    mirror = team.mirror
    befriend(owner, mirror)
    meet(owner, mirror)
    team.wait_for_copy()  # a friend, who serves no strangers
    mirror.call("mirror.add", {"ids": [owner.feed]})
    team.wait_for_warning(f"lichen mirror add {kim.feed}")
    mirror.call("mirror.add", {"ids": [kim.feed]})
    team.wait_for_copy()

    # A copy that stops counting is named, even if the user has asked for none.
    mirror.block(kim.feed)
    wait_until(lambda: mirror.call("mirror.quota", {})["feeds"] == 1, WAIT_S)
    holders, warnings = team.sync()
    assert (holders, mirror.feed[:9] in warnings) == ([], True)


def commands_in(guide: str, heading: str) -> list[str]:
    """Return the lines of the first shell block under a heading."""
    section = (GUIDES / guide).read_text().partition(f"# {heading}\n")[2]
    return re.findall(r"```sh\n(.*?)```", section, re.DOTALL)[0].splitlines()


def test_a_stranger_clones_by_the_guides(start_peer: Any, tmp_path: Path) -> None:
    team = Team(start_peer, tmp_path)
    owner = team.owner
    mirror = team.mirror
    values = {
        "YOUR_ID": owner.feed,
        "LIST_ID": owner.feed,
        "MIRROR_ID": mirror.feed,
        "MIRROR_ADDRESS": mirror.address,
        "ssb://…": team.url,
    }

    def run(work: Work, line: str) -> None:
        args = [values.get(arg, arg) for arg in shlex.split(line, comments=True)]
        done = work.run("lichen", *args[1:])
        assert done.returncode == 0, (line, done.stderr)

    run(team.owners, f"lichen mirror add {team.kim.feed}")
    run(team.owners, "lichen mirror publish")
    mirrors = Work(tmp_path / "there", lichen_environment(mirror.home))
    for line in commands_in("servers.md", "On a separate machine"):
        if line.startswith("there "):
            run(mirrors, line)
    owner.follow(mirror.feed)
    meet(owner, mirror)
    team.wait_for_copy()
    owner.stop()

    for line in commands_in("git.md", "Clone from a mirror"):
        run(team.newcomers, line)
    assert team.newcomers.git("-C", "notes", "rev-parse", "HEAD") == team.main


def test_a_stranger_without_a_leavers_pack_is_told_of_republishing(
    start_peer: Any, tmp_path: Path
) -> None:
    team = Team(start_peer, tmp_path)
    owner = team.owner
    newcomer = team.newcomer
    owner.call("git.who", {"repo": team.url, "remove": [team.kim.feed], "fromNow": True})
    newcomer.call("mirror.add", {"ids": [owner.feed, team.kim.feed]})
    newcomer.connect(owner.address)  # who gives strangers only the packs of their own pushes
    newcomer.wait_for({feed: owner.received(feed) for feed in (owner.feed, team.kim.feed)})
    synced = team.newcomers.run("lichen", "git", "sync", team.url, "--timeout", "0")
    assert synced.returncode == 3
    assert b"lichen git republish" in synced.stderr
