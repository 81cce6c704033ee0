"""``git push --mirror`` from a clone that has the refs which Lichen makes up, and git's hooks."""

import shutil
from pathlib import Path
from typing import Any

import pytest
from scenes import befriend
from working import Work, lichen_environment

from lichen.apps.git.remote import hook_folder
from lichen.node.errors import ApiError

pytestmark = pytest.mark.slow


def test_a_mirror_push_leaves_proposals_alone(start_peer: Any, tmp_path: Path) -> None:
    owner = start_peer()
    contributor = start_peer()
    befriend(owner, contributor)
    contributor.connect(owner.address)
    ours = Work(tmp_path / "notes", lichen_environment(owner.home)).init()
    url = ours.run("lichen", "git", "create").stdout.decode().strip()
    first = ours.commit("First")
    ours.git("push", "ssb", "main")
    contributor.wait_for({owner.feed: owner.received(owner.feed)})
    their_work = Work(tmp_path / "theirs", lichen_environment(contributor.home))
    their_work.git("clone", url, ".")

    def propose(branch: str) -> str:
        commit = their_work.commit(branch)
        their_work.git("push", "origin", f"HEAD:refs/heads/{branch}")
        owner.wait_for({contributor.feed: contributor.received(contributor.feed)})
        return commit

    proposed = propose("fix")
    copy = Work(tmp_path / "copy.git", ours.environment)
    copy.git("clone", "--mirror", url, ".")
    assert proposed in copy.git("for-each-ref", "refs/proposals")
    propose("unknown-to-the-copy")
    before = set(ours.git("ls-remote", url).splitlines())

    published = owner.received(owner.feed)
    assert b"[new" not in copy.run("git", "push", "--mirror").stderr
    assert owner.received(owner.feed) == published

    copy.git("tag", "v1", "main")
    pushed = copy.run("git", "push", "--mirror")
    assert (pushed.returncode, b"left out" in pushed.stderr) == (0, True)
    assert set(ours.git("ls-remote", url).splitlines()) == before | {f"{first}\trefs/tags/v1"}

    assert copy.run("lichen", "git", "create", "other").returncode == 0
    copy.git("push", "--mirror", "ssb")
    published = owner.received(owner.feed)
    for remote in "ssb", copy.git("remote", "get-url", "ssb"):
        again = copy.run("git", "push", "--mirror", remote)
        assert (again.returncode, b"[new" in again.stderr) == (0, False)
    assert owner.received(owner.feed) == published
    assert copy.git("ls-remote", "--refs", "ssb").split()[1::2] == [
        "refs/heads/main",
        "refs/tags/v1",
    ]

    contributor.wait_for({owner.feed: published})
    their_work.git("fetch")
    their_work.git("push", "--mirror", "origin")
    assert "remotes" not in their_work.git("ls-remote")

    mistaken = ours.run("git", "push", "ssb", "main:refs/proposals/me/heads/main")
    assert (mistaken.returncode, b"not allowed" in mistaken.stderr) == (1, True)


def test_hooks_that_have_lost_their_permission_are_copied(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert hook_folder.hook_folder(tmp_path) == hook_folder.INSTALLED
    unpacked = shutil.copytree(
        hook_folder.INSTALLED, tmp_path / "code", copy_function=shutil.copyfile
    )
    monkeypatch.setattr(hook_folder, "INSTALLED", unpacked)
    assert hook_folder.hook_folder(tmp_path) == tmp_path / "hooks"

    monkeypatch.setattr("os.access", lambda *_arguments: False)
    with pytest.raises(ApiError, match="may not run the scripts"):
        hook_folder.hook_folder(tmp_path)
