"""Packs and objects that git would never write."""

from typing import Any

import pytest
from git_objects import Objects

from lichen.apps.git import limits
from lichen.apps.git.process import read_git
from lichen.apps.git.remote.actions import publish_push
from lichen.apps.git.repos import checks
from lichen.node.errors import ApiError

MAIN = "refs/heads/main"


def bad_pushes() -> Any:
    """Yield a commit, its pack, and a word of the expected error."""
    made = Objects()
    options = b'[submodule "a"]\npath = a\nurl = --upload-pack=x\n'
    for entry, data, word in (
        (b"100644 .git", b"", "hasDotgit"),
        (b"100644 .GIT", b"", "hasDotgit"),
        (b"100644 ..", b"", "hasDotdot"),
        (b"120000 .gitmodules", b"../x", "gitmodulesSymlink"),
        (b"100644 .gitmodules", options, "gitmodulesUrl"),
        (b"100644 bomb", bytes(9 << 20), checks.TOO_LARGE),
    ):
        yield made.commit(entry + b"\0" + made.add(b"blob", data)), made.take(), word
    link = made.add(b"blob", b"..")
    inner = made.add(b"tree", b"100644 x\0" + link)
    yield made.commit(b"120000 a\0%b40000 a\0%b" % (link, inner)), made.take(), "duplicateEntries"
    inner = made.add(b"tree", b"100644 .git\0" + made.add(b"blob", b""))
    yield made.commit(b"040000 a\0" + inner), made.take(), "hasDotgit"
    yield made.commit(b""), made.take()[:-1] + b"?", "checksum"
    yield (
        made.commit(b"100644 .gitmodules\0" + Objects().add(b"blob", options)),
        made.take(),
        "gitmodules",
    )
    yield made.commit(b"100644 absent\0" + b"1" * 20), made.take(), ""
    yield made.add(b"blob", b"no commit").hex(), made.take(), ""
    yield made.bomb(), made.take(), ""


def test_bad_packs_move_no_ref(visit: Any, project: Any, writer: Any, monkeypatch: Any) -> None:
    monkeypatch.setattr(limits, "OBJECT_BYTES_MAX", 8 << 20)
    monkeypatch.setattr(limits, "LISTING_BYTES_MAX", 1 << 20)

    async def scene(site: Any) -> None:
        made, other = await project(site, {"a": "1"}), writer(1)
        await made.change(add=[other.id])
        for sha, pack, word in bad_pushes():
            await made.push_as(other, {MAIN: sha}, pack)
            mirror = await made.mirror()
            assert mirror.refs == made.work.refs()
            assert [claim.sha for claim in mirror.resolved.behind] == [sha]
            assert word in mirror.fetch.refused[-1][1]
            assert bool(await checks.types_of(mirror.path, [sha])) == (not word)
        old = Objects()
        sha = old.commit(b"040000 a\0" + old.add(b"tree", b"100644 b\0" + old.add(b"blob", b"b")))
        await made.push_as(other, {"refs/heads/old": sha, "refs/heads/../x": sha}, old.take())
        assert (await made.mirror()).refs == made.work.refs() | {"refs/heads/old": sha}

    visit(scene)


@pytest.mark.parametrize("counts", [False, True])
def test_bombs_become_no_tag_and_no_proposal(
    visit: Any, project: Any, writer: Any, monkeypatch: Any, counts: bool
) -> None:
    monkeypatch.setattr(limits, "LISTING_BYTES_MAX", 4 << 20)

    async def scene(site: Any) -> None:
        made, other, pack = await project(site), writer(1), Objects()
        await made.change(add=[other.id] * counts)
        good = [pack.commit(b""), pack.tag("blob", pack.add(b"blob", b"key").hex())]
        bomb = pack.tag("commit", pack.bomb())
        await made.push_as(other, {f"refs/tags/{sha}": sha for sha in (*good, bomb)}, pack.take())
        path = (await made.mirror()).path
        listed = await read_git(path, "for-each-ref", "--format=%(objectname)")
        assert listed.decode().split() == sorted(good)
        with pytest.raises(ApiError, match="too many files"):
            await publish_push(made.peer, made.repo, path, {"refs/tags/own": bomb})

    visit(scene)


def test_a_stranger_cannot_block_a_ref(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        made, other, stranger, pack = await project(site), writer(1), writer(2), Objects()
        await made.change(add=[other.id])
        first = made.work.commit("First")
        await made.push_as(other, {MAIN: made.work.commit("Second")})
        broken = [pack.commit(b"100644 %d\0%b" % (number, b"1" * 20)) for number in range(15)]
        refs = {f"refs/heads/{sha[:9]}": sha for sha in (first, *broken)}
        await made.push_as(stranger, refs, pack.take())
        assert not (await made.mirror()).resolved.proposals
        await made.push_as(other, {MAIN: first}, packs=[])
        assert (await made.mirror()).refs == {MAIN: first}

    visit(scene)
