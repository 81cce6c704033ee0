"""The neighbours' git repository, with an issue and an open pull request."""

import asyncio
import sys
import time
from pathlib import Path

import msgspec

from lichen.apps.git import api
from lichen.apps.git.issues.api import CreateIssue
from lichen.apps.git.process import find_git, read_git
from lichen.apps.git.remote.actions import publish_push
from lichen.apps.git.repos import bare
from lichen.apps.git.repos.mirror import open_mirror
from lichen.apps.git.repos.queries import open_repo
from lichen.apps.git.repos.replication import keep
from lichen.demo import script
from lichen.demo.arrivals import Item
from lichen.demo.jobs import Job
from lichen.demo.neighbourhood import Neighbourhood
from lichen.demo.script import KEEPER, MAINTAINER, VISITOR
from lichen.node.errors import ApiError
from lichen.words import N_

MAIN = "refs/heads/main"


class Pack(msgspec.Struct, frozen=True):
    """A pushed commit: the message that announces it, and the blob with its objects."""

    message: Item
    blob: Item


class Repository:
    """Works on the repository as its authors would. Each step can raise ApiError."""

    def __init__(self, peers: Neighbourhood, after: Job) -> None:
        self._peers = peers
        self._after = after
        self.id = ""
        self.setup = peers.jobs.start(self._publish_past())

    async def require(self) -> None:
        """Wait until the repository exists.

        A setup that failed before creating it is started again: git may have been installed since.
        """
        if self.setup.error and not self.id:
            self.setup = self._peers.jobs.start(self._publish_past())
        await self.setup.result()

    async def _publish_past(self) -> None:
        find_git()
        await self._after.result()  # that is needed sooner
        peers = self._peers
        create = api.CreateRepo(script.REPOSITORY, script.REPOSITORY_ABOUT)
        self.id = (await peers.act(MAINTAINER, create)).id
        pack = await self.push(MAINTAINER, script.FIRST_COMMIT)
        reporter, title, text = script.ISSUE
        await peers.act(reporter, CreateIssue(self.id, title, text=text), MAINTAINER)
        await self.fetch(KEEPER, pack)
        fix = script.FIX
        pack = await self.push(KEEPER, fix)
        pull = CreateIssue(self.id, fix.title, pulls=True, head=fix.branch, text=script.FIX_ABOUT)
        await peers.act(KEEPER, pull)
        await peers.catch_up(VISITOR, MAINTAINER, KEEPER, reporter)
        await self.fetch(VISITOR, pack)

    async def push(self, name: str, commit: script.Commit) -> Pack:
        """Let somebody make and push a commit, and return its pack."""
        async with self._peers.use(name) as service:
            peer = service.peer_for("git")
            repo = await open_repo(peer, self.id)
            mirror = await keep(peer, repo)
            with bare.scratch(mirror.path) as path:
                commands = _encode_commit(name, commit, mirror.refs.get(MAIN))
                sha = await read_git(path, "fast-import", "--quiet", data=commands)
                refs = {f"refs/heads/{commit.branch}": sha.decode().strip()}
                pushed = await publish_push(peer, repo, path, refs)
            updates = (await open_mirror(peer, repo)).lineage[-1].updates
        (update,) = (update for update in updates if update.key in pushed.published)
        return Pack(Item(name, update.sequence), Item(name, update.packs[0].link))

    async def fetch(self, name: str, pack: Pack) -> None:
        """Let somebody keep the repository, and wait until they have a pack."""
        await self._peers.receive(name, pack.message)
        async with self._peers.use(name) as service:
            peer = service.peer_for("git")
            await keep(peer, await open_repo(peer, self.id), [self._peers[pack.blob.author].feed])
        await self._peers.receive(name, pack.blob)

    async def clone(self, folder: Path) -> None:
        """Run ``lichen git clone`` as the visitor, which runs git and its remote helper."""
        home = self._peers[VISITOR].home.directory
        arguments = ("git", "clone", "--home", home, self.id, folder)
        process = await asyncio.create_subprocess_exec(
            *(sys.executable, "-P", "-m", "lichen", *arguments),
            stdin=asyncio.subprocess.DEVNULL,
            stdout=asyncio.subprocess.DEVNULL,
            stderr=asyncio.subprocess.PIPE,
        )
        try:
            _output, errors = await process.communicate()
        except asyncio.CancelledError:  # it must not write to a folder that is being removed
            process.kill()
            await process.communicate()
            raise
        if process.returncode:
            error_text = errors.decode("utf-8", "replace")
            raise ApiError("failed", N_("Git could not clone the repository."), error_text)


def _encode_commit(author: str, commit: script.Commit, parent: str | None) -> bytes:
    """Return the input with which git-fast-import(1) writes a commit and prints its id."""
    lines = [
        "commit refs/heads/imported",
        "mark :1",
        f"committer {author} <{author.lower()}@demo.invalid> {int(time.time())} +0000",
        _encode_data(commit.title),
        *([f"from {parent}"] if parent else []),
        *(f"M 644 inline {name}\n{_encode_data(text)}" for name, text in commit.files.items()),
        "",
        "get-mark :1\n",
    ]
    return "\n".join(lines).encode()


def _encode_data(text: str) -> str:
    return f"data {len(text.encode())}\n{text}"
