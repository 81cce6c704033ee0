"""Anna's repository "almanac", whose branch moves once two of its three maintainers have pushed.

Ben and Cleo have pushed the commit "april". Only Ben has pushed "may".
"""

from functools import partial

import pytest
from releases import Release, since
from replay import Machine

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("release", since("a7f43747"), ids=str)
def test_a_saved_push_and_a_new_one_move_the_branch(release: Release, machine: Machine) -> None:
    ids = release.ids
    git = partial(machine.git, "anna", "almanac")
    with machine.peer("anna") as anna:
        who = anna.call("git.who", {"repo": ids["almanac"]})
        assert {*who["counted"]} == {ids["anna"], ids["ben"], ids["cleo"]}
        machine.git("anna", ".", "clone", "-q", f"ssb://{ids['almanac']}", "almanac")
        assert git("rev-list", "HEAD").split() == [ids["april_sha"], ids["march_sha"]]

        (proposal,) = who["proposals"]
        git("pull", "-q", "--ff-only", "origin", proposal["ref"])
        git("fsck", "--full")
        git("push", "-q", "origin", "main")
        assert git("ls-remote", "origin", "HEAD").split() == [ids["may_sha"], "HEAD"]
