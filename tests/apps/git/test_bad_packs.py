"""Packs and objects that git would never write."""

from typing import Any

import pytest
from git_objects import Objects

from lichen.apps.git import limits
from lichen.apps.git.process import read_git
from lichen.apps.git.remote.actions import publish_push
from lichen.apps.git.repos import checks
from lichen.node.errors import ApiError

pytestmark = pytest.mark.slow


MAIN = "refs/heads/main"


def bad_pushes() -> Any:
    """Yield a commit, its pack, and a word of the expected error."""
    objects = Objects()
    options = b'[submodule "a"]\npath = a\nurl = --upload-pack=x\n'
    for entry, data, reason in (
        (b"100644 .git", b"", "hasDotgit"),
        (b"100644 .GIT", b"", "hasDotgit"),
        (b"100644 ..", b"", "hasDotdot"),
        (b"120000 .gitmodules", b"../x", "gitmodulesSymlink"),
        (b"100644 .gitmodules", options, "gitmodulesUrl"),
        (b"100644 bomb", bytes(9 << 20), checks.TOO_LARGE),
    ):
        yield objects.commit(entry + b"\0" + objects.add(b"blob", data)), objects.take(), reason
    link = objects.add(b"blob", b"..")
    inner = objects.add(b"tree", b"100644 x\0" + link)
    yield (
        objects.commit(b"120000 a\0%b40000 a\0%b" % (link, inner)),
        objects.take(),
        "duplicateEntries",
    )
    inner = objects.add(b"tree", b"100644 .git\0" + objects.add(b"blob", b""))
    yield objects.commit(b"040000 a\0" + inner), objects.take(), "hasDotgit"
    yield objects.commit(b""), objects.take()[:-1] + b"?", "checksum"
    yield (
        objects.commit(b"100644 .gitmodules\0" + Objects().add(b"blob", options)),
        objects.take(),
        "gitmodules",
    )
    yield objects.commit(b"100644 absent\0" + b"1" * 20), objects.take(), ""
    yield objects.add(b"blob", b"no commit").hex(), objects.take(), ""
    yield objects.bomb(), objects.take(), ""


def test_bad_packs_move_no_ref(visit: Any, project: Any, writer: Any, monkeypatch: Any) -> None:
    monkeypatch.setattr(limits, "OBJECT_BYTES_MAX", 8 << 20)
    monkeypatch.setattr(limits, "LISTING_BYTES_MAX", 1 << 20)

    async def scene(site: Any) -> None:
        git_project, other = await project(site, {"a": "1"}), writer(1)
        await git_project.change(add=[other.id])
        for sha, pack, reason in bad_pushes():
            await git_project.push_as(other, {MAIN: sha}, pack)
            mirror = await git_project.mirror()
            assert mirror.refs == git_project.work.refs()
            assert [claim.sha for claim in mirror.resolved.behind] == [sha]
            assert reason in mirror.fetch.refused[-1][1]
            assert bool(await checks.types_of(mirror.path, [sha])) == (not reason)
        old = Objects()
        sha = old.commit(b"040000 a\0" + old.add(b"tree", b"100644 b\0" + old.add(b"blob", b"b")))
        await git_project.push_as(
            other, {"refs/heads/old": sha, "refs/heads/../x": sha}, old.take()
        )
        assert (await git_project.mirror()).refs == git_project.work.refs() | {
            "refs/heads/old": sha
        }

    visit(scene)


@pytest.mark.parametrize("counts", [False, True])
def test_bombs_become_no_tag_and_no_proposal(
    visit: Any, project: Any, writer: Any, monkeypatch: Any, counts: bool
) -> None:
    monkeypatch.setattr(limits, "LISTING_BYTES_MAX", 4 << 20)

    async def scene(site: Any) -> None:
        git_project, other, pack = await project(site), writer(1), Objects()
        await git_project.change(add=[other.id] * counts)
        good = [pack.commit(b""), pack.tag("blob", pack.add(b"blob", b"key").hex())]
        bomb = pack.tag("commit", pack.bomb())
        await git_project.push_as(
            other, {f"refs/tags/{sha}": sha for sha in (*good, bomb)}, pack.take()
        )
        path = (await git_project.mirror()).path
        listed = await read_git(path, "for-each-ref", "--format=%(objectname)")
        assert listed.decode().split() == sorted(good)
        with pytest.raises(ApiError, match="too many files"):
            await publish_push(git_project.peer, git_project.repo, path, {"refs/tags/own": bomb})

    visit(scene)


def test_a_stranger_cannot_block_a_ref(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        git_project, other, stranger, pack = await project(site), writer(1), writer(2), Objects()
        await git_project.change(add=[other.id])
        first = git_project.work.commit("First")
        await git_project.push_as(other, {MAIN: git_project.work.commit("Second")})
        broken = [pack.commit(b"100644 %d\0%b" % (number, b"1" * 20)) for number in range(15)]
        refs = {f"refs/heads/{sha[:9]}": sha for sha in (first, *broken)}
        await git_project.push_as(stranger, refs, pack.take())
        assert not (await git_project.mirror()).resolved.proposals
        await git_project.push_as(other, {MAIN: first}, packs=[])
        assert (await git_project.mirror()).refs == {MAIN: first}

    visit(scene)
