"""A contributor's branch is served to its author until it is merged or deleted."""

from pathlib import Path
from typing import Any

import pytest
from scenes import befriend
from working import Work, lichen_environment

pytestmark = pytest.mark.slow


def test_a_finished_branch_is_pruned(start_peer: Any, tmp_path: Path) -> None:
    owner = start_peer()
    contributor = start_peer()
    befriend(owner, contributor)
    contributor.connect(owner.address)
    ours = Work(tmp_path / "ours", lichen_environment(owner.home)).init()
    hers = Work(tmp_path / "hers", lichen_environment(contributor.home))

    def settle() -> None:
        for reader, author in ((owner, contributor), (contributor, owner)):
            reader.wait_for({author.feed: author.received(author.feed)})

    def push_branch(name: str) -> str:
        """Push a branch of hers with one commit, which the owner fetches."""
        hers.git("switch", "-c", name, "origin/main")
        commit = hers.commit(name, {name: "1"})
        hers.git("push", "origin", name)
        settle()
        ours.git("fetch", url, commit)
        return commit

    def branches() -> set[str]:
        """Return the branches that she has after pruning. Her peer must list no others."""
        settle()
        hers.git("fetch", "--prune")
        names = {ref.rpartition("/")[2] for ref in hers.git("ls-remote").split()[1::2]}
        tracking = hers.git("for-each-ref", "--format=%(refname:lstrip=3)", "refs/remotes").split()
        assert names == set(tracking)
        return names - {"HEAD", "main"}

    url = owner.call("git.create", {"name": "notes"})["url"]
    ours.commit("First", {"a": "1"})
    ours.git("push", url, "main")
    settle()
    hers.git("clone", url, ".")
    hers.git("switch", "-c", "begun")
    hers.git("push", "-u", "origin", "begun")
    merged = push_branch("merged")
    squashed = push_branch("squashed")
    ours.git("push", url, f"{squashed}:refs/heads/squashed")
    assert branches() == {"begun", "merged", "squashed"}

    ours.git("merge", merged)
    ours.git("merge", "--squash", squashed)
    ours.commit("Squashed")
    ours.git("push", url, "main", ":squashed")
    assert branches() == {"begun"}

    hers.git("switch", "merged")
    hers.commit("More")
    hers.git("push", "origin", "merged")
    assert branches() == {"begun", "merged"}
    hers.git("push", "origin", ":merged", ":begun")
    assert branches() == set()

    hers.git("push", "origin", "HEAD:refs/for/main")
    (requested,) = branches()
    hers.git("pull", "origin", requested)
    assert requested not in ours.git("ls-remote", "--heads", url)

    # As a maintainer, her branch is an ordinary one, which a colleague can delete.
    owner.call("git.who", {"repo": url, "add": [contributor.feed]})
    settle()
    shared = push_branch("shared")
    ours.git("merge", shared)
    ours.git("push", url, "main", ":shared")
    assert "shared" not in branches()
