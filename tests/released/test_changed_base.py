"""A release keeps the old base of a pull request. Its reviews and merges are for that base."""

from pathlib import Path
from typing import Any

import pytest
from releases import Release, since
from replay import Machine, until

from street import Neighbour, Street, sync


@pytest.mark.parametrize("release", since("f7ebb7a9")[:1], ids=str)
def test_a_release_keeps_the_old_base(release: Release, tmp_path: Path) -> None:
    with Machine(tmp_path) as machine:
        machine.environment["LICHEN_GIT_WAIT"] = "120"
        street = Street(machine)
        ana = street.add("ana")
        mal = street.add("mal", release)
        for follower, followed in ((ana, mal), (mal, ana)):
            follower.client.call(
                "publish", {"type": "contact", "contact": followed.id, "following": True}
            )

        def git(*arguments: str) -> None:
            machine.git("ana", "work", *arguments)

        def lichen(*words: str) -> Any:
            answer = machine.command("ana", ("git", *words), "work")
            assert answer["exit"] == 0, answer
            return answer["output"][-1]

        def read(who: Neighbour, key: str) -> Any:
            sync(ana, mal)
            return next(iter(who.client.source("git.issues.read", {"id": key})))

        def offer(title: str) -> str:
            """Open a request for master that fixes the bug, and change its base to main."""
            git("commit", "--allow-empty", "-qm", title)
            git("push", "-q", "ssb", f"HEAD:refs/heads/{title}")
            options = ("--head", title, "--base", "master", "-t", title, "-m", f"Fixes {bug[:9]}")
            key = lichen("pr", "create", *options)["id"]
            lichen("pr", "edit", key, "--base", "main")
            return key

        machine.git("ana", ".", "init", "-q", "-b", "main", "work")
        lichen("create", "notes")
        lichen("who", "--add", mal.id)
        git("commit", "--allow-empty", "-qm", "First")
        git("push", "-q", "ssb", "main", "main:master")
        bug = lichen("issue", "create", "-t", "Bug", "-m", "It fails.")["id"]

        first = offer("one")
        assert read(mal, first)["pull"]["base"] == "master"
        mal.client.call("git.issues.comment", {"id": first, "verdict": "approve"})
        assert (read(ana, first)["pull"]["base"], read(ana, first)["reviews"]) == ("main", {})
        mal.client.call("git.pulls.merge", {"id": first})
        until(lambda: read(ana, first)["state"] == "merged")
        assert (read(ana, first)["pull"]["base"], read(ana, bug)["state"]) == ("master", "open")

        second = offer("two")
        lichen("pr", "merge", second)
        assert (read(mal, second)["state"], read(mal, bug)["state"]) == ("merged", "closed")
        assert read(mal, second)["pull"]["base"] == "master"
