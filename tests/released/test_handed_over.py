"""The Workshop's repository "plans", which Ben founded and handed over to Anna.

Ben has pushed "bench", and Cleo "shelf" before she left the team. As the owner, Anna has released
these two as v1 with a picture, and has pushed "stool".
"""

from functools import partial

import pytest
from releases import Release, segment_of, since
from replay import Machine

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("release", since("f7ebb7a9"), ids=str)
def test_the_new_owner_has_all_work_and_goes_on_in_private(
    release: Release, machine: Machine
) -> None:
    ids = release.ids
    repo = {"repo": ids["plans"]}
    git = partial(machine.git, "anna", "plans")
    (machine.folder / "anna/private.db").unlink()  # so that the messages themselves are read
    with machine.peer("anna") as anna:
        details = anna.call("git.get", repo)
        assert (details["founder"], details["owner"]) == (ids["ben"], ids["anna"])
        team = anna.call("git.who", repo)
        assert {*team["counted"]} == {ids["anna"], ids["ben"]}
        assert team["former"] == team["checkers"] == [ids["cleo"]]

        machine.git("anna", ".", "clone", "-q", f"ssb://{ids['plans']}", "plans")
        git("fsck", "--full")
        commits = [ids[f"{name}_sha"] for name in ("stool", "shelf", "bench")]
        assert git("rev-list", "HEAD").split() == commits
        (released,) = anna.call("git.releases.list", repo)
        assert (released["tag"], released["commit"]) == ("v1", ids["shelf_sha"])
        (attached,) = released["files"]
        blob_id, key = attached["link"].split("?unbox=")
        anna.sign_in()
        download = anna.http.get(f"/blob/{segment_of(blob_id)}", params={"unbox": key})
        assert download.content == (machine.folder / "picture.png").read_bytes()

        git("commit", "-q", "--allow-empty", "-m", "After the update")
        git("push", "-q", "origin", "main")
        assert anna.call("git.handOver", repo | {"to": ids["ben"]})["owner"] == ids["ben"]
        assert git("ls-remote", "origin", "HEAD").split() == [git("rev-parse", "HEAD"), "HEAD"]
        published = anna.published_after(ids["clock"][anna.id])
        assert {tuple(content["recps"]) for content in published} == {(ids["workshop_group"],)}
