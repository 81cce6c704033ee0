"""What one supported git lets pass, every other must. To try another git, put it first on PATH.

The comments name the versions that disagree by themselves.
"""

from collections.abc import Iterator
from typing import Any

import pytest
from git_objects import Objects

from lichen.apps.git.repos import checks, complaints

pytestmark = pytest.mark.slow


WHO = b"T <t@example.org> 1 +0000"


def commit_at(objects: Objects, date: bytes) -> str:
    tree = objects.add(b"tree", b"").hex().encode()
    text = b"tree %b\nauthor T <t@example.org> %b +0000\ncommitter %b\n\nx\n" % (tree, date, WHO)
    return objects.add(b"commit", text).hex()


def commit_with(objects: Objects, name: bytes, data: bytes) -> str:
    return objects.commit(b"100644 %b\0%b" % (name, objects.add(b"blob", data)))


def submodules(*urls: bytes) -> bytes:
    sections = (b'[submodule "%d"]\nurl = %b\n' % numbered for numbered in enumerate(urls))
    return b"".join(sections)


def odd_commits(objects: Objects) -> Iterator[str]:
    yield commit_at(objects, b"-100")  # badDateOverflow in 2.39, badDate in 2.42
    yield commit_at(objects, b"+100")  # nothing in 2.39, badDate in 2.42
    yield commit_at(objects, b"9" * 30)
    yield commit_with(objects, b"a" * 5000, b"")  # nothing in 2.42, largePathname in 2.45
    yield commit_with(objects, b".gitattributes", b"a" * 3000)  # nothing in 2.35, refused in 2.39
    folder = objects.add(b"tree", b"100644 a\0" + objects.add(b"blob", b"a"))
    yield objects.commit(b"40000 .gitattributes\0" + folder)  # the same
    mistyped = submodules(b"https://example.org:ana/notes", b"https://example.org/%zz")
    yield commit_with(objects, b".gitmodules", mistyped)  # nothing in 2.42, gitmodulesUrl in 2.45


def test_odd_commits_are_accepted(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        repository, other = await project(site, {"a": "1"}), writer(1)
        await repository.change(add=[other.id])
        objects = Objects()
        for number, commit in enumerate(odd_commits(objects)):
            await repository.push_as(other, {f"refs/heads/{number}": commit}, objects.take())
            mirror = await repository.mirror()
            assert mirror.refs.get(f"refs/heads/{number}") == commit, mirror.fetch.refused

    visit(scene)


@pytest.mark.parametrize(
    "harmful",
    [
        b"-u./x",
        b"https:///x",
        b"https://ana@/x",
        b"https://a/%0A",
        b'"https://a\\nhost=b"',
        b"../:x",
        pytest.param(b'"https://a/\\nwarning: \\nhost=b"', id="imitates a warning"),
        pytest.param(b"https://a/" + b"a" * 5000 + b"%0A", id="beyond the end of the warning"),
    ],
)
def test_a_harmful_address_is_refused_beside_harmless_faults(
    visit: Any, project: Any, writer: Any, harmful: bytes
) -> None:
    async def scene(site: Any) -> None:
        repository, other = await project(site, {"a": "1"}), writer(1)
        await repository.change(add=[other.id])
        objects = Objects()
        commit_at(objects, b"-100")
        commit = commit_with(objects, b".gitmodules", submodules(b"https://a:b/c", harmful))
        await repository.push_as(other, {"refs/heads/harmful": commit}, objects.take())
        mirror = await repository.mirror()
        assert "gitmodulesUrl" in mirror.fetch.refused[-1][1]
        assert not await checks.types_of(mirror.path, [commit])

    visit(scene)


def test_mistyped_addresses_pass_unless_they_could_hide_another() -> None:
    warning = b"warning: object 1: gitmodulesUrl: disallowed submodule url: https://a:b/c\n"
    assert complaints.refused_url(warning * 2) is None
    assert complaints.refused_url(warning * 1000)
