"""Anna's repository "seeds". She has pushed "kale", and has republished Cleo's "leek".

Ben's request with "dill" was for the branch "draft" at first. Anna has merged it into "main".
"""

import shutil
from functools import partial

import pytest
from releases import Release, since
from replay import Machine

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("release", since("f2fa3fa7"), ids=str)
def test_the_repository_is_whole_without_the_former_maintainer(
    release: Release, machine: Machine
) -> None:
    ids = release.ids
    git = partial(machine.git, "anna", "seeds")
    shutil.rmtree(machine.folder / "anna/apps/git")  # so that the messages themselves are read
    with machine.peer("anna") as anna:
        anna.call("moderation.remove", {"id": ids["cleo"]})
        assert not anna.call("getVectorClock").get(ids["cleo"])
        machine.git("anna", ".", "clone", "-q", f"ssb://{ids['seeds']}", "seeds")
        git("fsck", "--full")
        assert git("rev-parse", "origin/cleo") == ids["leek_sha"]
        assert git("rev-parse", "origin/draft") == ids["kale_sha"]
        assert git("ls-tree", "--name-only", "origin/main").split() == ["dill", "kale", "leek"]

        pull = anna.call("git.issues.read", {"id": ids["seeds_pull"]})[0]
        issue = anna.call("git.issues.read", {"id": ids["seeds_issue"]})[0]
        assert (pull["state"], pull["pull"]["base"], issue["state"]) == ("merged", "main", "closed")
