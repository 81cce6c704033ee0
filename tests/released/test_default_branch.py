"""Releases read an update whose ``refs`` is an empty list."""

from pathlib import Path

import pytest
from releases import Release, since
from replay import Machine

from street import Street


@pytest.mark.parametrize("release", since("d883760c"), ids=str)
def test_a_release_follows_a_new_default_branch(release: Release, tmp_path: Path) -> None:
    with Machine(tmp_path) as machine:
        street = Street(machine)
        ana = street.add("ana")
        mal = street.add("mal", release)
        url = ana.client.call("git.create", {"name": "garden"})["url"]
        machine.git("ana", ".", "init", "-q", "-b", "main", "work")
        machine.git("ana", "work", "commit", "--allow-empty", "-m", "First")
        machine.git("ana", "work", "push", "-q", url, "main", "main:trunk")
        (key,) = ana.client.call("git.defaultBranch", {"repo": url, "branch": "trunk"})["updates"]
        street.sync()
        assert mal.content(key)["refs"] == []
        machine.git("mal", ".", "clone", "-q", url, "copy")
        assert machine.git("mal", "copy", "branch", "--show-current") == "trunk"
        assert machine.git("mal", "copy", "log", "--format=%s") == "First"
