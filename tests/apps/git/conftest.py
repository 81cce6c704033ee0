"""Fixtures for repositories: ``project`` in this process, ``start_peer`` in a subprocess."""

import sys
from collections.abc import Awaitable, Callable, Iterator, Mapping
from itertools import count
from pathlib import Path
from typing import Any

import pytest

from lichen.apps.git.content import Repo
from lichen.apps.git.remote.actions import publish_push
from lichen.apps.git.remote.push import Push
from lichen.apps.git.repos.actions import create_repo
from lichen.apps.git.repos.mirror import Mirror, open_mirror
from lichen.apps.git.repos.queries import folded
from lichen.apps.git.team.actions import change_team
from lichen.apps.git.team.rules import Change

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "js"))

from lichen_peer import LichenPeer
from working import Work


class Project:
    """A repository in a test peer, and a working copy."""

    def __init__(self, site: Any, repo: Repo, work: Work) -> None:
        self.site = site
        self.repo = repo
        self.work = work
        self.peer = site.service.peer_for("git")

    async def push(self, refs: Mapping[str, str | None] | None = None, **more: Any) -> Push:
        """Push these refs, or all branches and tags, as the peer's owner."""
        path = self.work.path / ".git"
        return await publish_push(self.peer, self.repo, path, refs or self.work.refs(), **more)

    def pack(self, *revisions: str) -> bytes:
        """Return the objects of the working copy as a pack."""
        stdin = "".join(f"{revision}\n" for revision in revisions).encode()
        return self.work.run(
            "git", "pack-objects", "--revs", "--thin", "--stdout", data=stdin
        ).stdout

    async def push_as(
        self, writer: Any, refs: Mapping[str, str | None], pack: bytes | None = None, **members: Any
    ) -> Any:
        """Receive a public push by somebody else, with its pack; return the id of its message."""
        if "packs" not in members:
            data = pack or self.pack(*filter(None, refs.values()))
            members["packs"] = [{"link": await self.peer.blobs.add(data)}]
        key = writer.write(type="git-update", repo=self.repo.id, refs=dict(refs), **members)
        await self.site.receive(writer)
        return key

    async def change(self, **members: Any) -> list[str]:
        """Change the team as the peer's owner; return what it says about that."""
        return [*(await change_team(self.peer, self.repo, Change(**members))).notes]

    async def mirror(self) -> Mirror:
        """Return the up-to-date mirror of the repository."""
        await folded(self.peer)
        return await open_mirror(self.peer, self.repo)


@pytest.fixture
def project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Callable[..., Awaitable[Project]]:
    """Return a factory of repositories with ``files`` on main; ``recps`` makes one private."""
    monkeypatch.setattr("lichen.node.runtime.limits.FOLD_S_MAX", 120)  # also on a busy machine
    numbers = count()

    async def make(
        site: Any, files: Mapping[str, str | bytes] | None = None, name: str = "notes", **more: Any
    ) -> Project:
        repo = await create_repo(site.service.peer_for("git"), name, **more)
        git_project = Project(site, repo, Work(tmp_path / f"work-{next(numbers)}", {}).init())
        if files:
            git_project.work.commit("Begin", files)
            await git_project.push()
        return git_project

    return make


@pytest.fixture
def start_peer(tmp_path: Path) -> Iterator[Callable[[], LichenPeer]]:
    """Return a function that starts a peer, for ``Work(path, lichen_environment(peer.home))``."""
    started: list[LichenPeer] = []

    def start() -> LichenPeer:
        started.append(LichenPeer(tmp_path / f"peer-{len(started)}"))
        return started[-1].start()

    yield start
    for peer in started:
        peer.kill()
        assert "Traceback" not in peer.printed, peer.printed
