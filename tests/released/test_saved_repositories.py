"""Repositories to which Mal pushed with 0.4.0 or 0.5.0; see ``harness/saved_feeds.py``."""

from pathlib import Path
from typing import Any

import pytest
from saved_feeds import Reader, reading

pytestmark = pytest.mark.slow


def history(reader: Reader, branch: str = "main") -> list[str]:
    """Return the titles of a branch's commits, oldest first."""
    reader.git(".", "init", "-q", "--bare", "copy")
    reader.git("copy", "fetch", "-q", f"ssb://{reader.ids['repo']}", branch)
    return reader.git("copy", "log", "--reverse", "--format=%s", "FETCH_HEAD").splitlines()


def issue(reader: Reader, name: str) -> Any:
    return reader.call("git.issues.read", id=name)[0]


@pytest.mark.parametrize("scene", ["team-0.4.0", "team-0.5.0"])
def test_no_work_is_lost_while_a_team_changes(scene: str, tmp_path: Path) -> None:
    """Ben has left the team and the circle, and Ana has handed over to Cleo, who paid a dinner."""
    with reading(scene, "cleo", tmp_path) as cleo:
        cleo.receive()
        assert history(cleo) == ["first", "mal", "ben", "later", "older", "broken", "mended"]
        team = cleo.call("git.who", repo="repo")
        assert (team["owner"], {*team["counted"]}) == ("cleo", {"cleo", "ana", "mal"})
        assert (team["former"], team["checkers"], team["conflicts"]) == (["ben"], ["ana"], [])
        bug = issue(cleo, "bug")
        assert (bug["state"], bug["comments"]) == ("closed", 1)
        assert issue(cleo, "pull")["state"] == "merged"
        account = cleo.call("market.accounts.statement", id="account")["account"]
        assert account["balances"] == {"cleo": "57.32", "ana": "-28.66", "mal": "-28.66"}


def test_a_push_of_0_4_0_does_not_undo_work_on_a_hidden_push(tmp_path: Path) -> None:
    """Cleo has built on a push that Ben's removal hides. Mal lacked both when he pushed."""
    with reading("hidden-push-0.4.0", "ana", tmp_path) as ana:
        ana.receive(before="merge")
        (conflict,) = ana.call("git.who", repo="repo")["conflicts"]
        sides = {conflict["chosen"]["sha"][:7], conflict["other"]["sha"][:7]}
        assert sides == {"774d009", "bf80973"}
        ana.receive()
        assert ana.call("git.who", repo="repo")["conflicts"] == []
        assert {"first", "ben", "cleo", "mal", "merged"} <= {*history(ana)}


def test_a_review_and_a_merge_of_0_5_0_are_for_the_old_base(tmp_path: Path) -> None:
    """Both requests fix the bug, and Ana has changed their base from master to main."""
    with reading("changed-base-0.5.0", "ana", tmp_path) as ana:
        ana.receive(before="mals_merge")
        first = issue(ana, "first")
        assert (first["state"], first["pull"]["base"], first["reviews"]) == ("open", "main", {})
        ana.receive(before="next_push")
        first = issue(ana, "first")
        assert (first["state"], first["pull"]["base"]) == ("merged", "master")
        assert issue(ana, "bug")["state"] == "open"
        ana.receive()
        second = issue(ana, "second")
        assert (second["state"], second["pull"]["base"]) == ("merged", "main")
        assert issue(ana, "bug")["state"] == "closed"
        assert history(ana, "master") == ["First", "one"]
        assert history(ana) == ["First", "one", "two"]


def test_a_stranger_does_without_a_former_maintainer(tmp_path: Path) -> None:
    """Ana has republished Ben's objects, while Mal pushed without knowing it."""
    with reading("republished-0.5.0", "new", tmp_path) as stranger:
        stranger.receive(without="ben")
        assert history(stranger) == ["by-ana", "by-ben", "by-mal"]
        assert stranger.call("git.sync", repo="repo")[-1]["isComplete"]
