"""Replication of the kept repositories: those that the owner created, cloned or starred."""

import asyncio
import shutil
import time
from collections.abc import AsyncIterator, Collection
from contextlib import suppress

import orjson

from lichen.apps.git import limits
from lichen.apps.git.content import Repo, is_star
from lichen.apps.git.repos import bare, queries
from lichen.apps.git.repos.mirror import (
    Mirror,
    builder_of,
    builders_of,
    has_new_packs,
    lock_of,
    open_mirror,
)
from lichen.apps.git.repos.view import PrivateReposView, ReposView, read_both
from lichen.feed.message import FeedId, MsgId
from lichen.node.net.blobs import PINNED, TransferWait
from lichen.sdk import ApiError, LogPage, Peer, decode_row, link_of, log
from lichen.words import N_

POLL_S = 0.05
"""How often a waiting command checks for packs."""


async def wait_until_indexed(peer: Peer, repo: Repo, *more: str) -> None:
    """Wait until the repository's views and ``more`` cover all stored messages.

    Raises ApiError.
    """
    last_no = peer.log.last_no
    end = time.monotonic() + limits.INDEXING_S_MAX
    views = [ReposView.name]
    if repo.is_private:
        views.append(PrivateReposView.name)
    views += more
    while (behind := peer.views.behind(*views)) and behind.messages > peer.log.last_no - last_no:
        if time.monotonic() > end:
            words = N_("Messages are still being indexed.")
            raise ApiError("unreachable", words, N_("Try again when it is done."))
        await asyncio.sleep(POLL_S)


async def open_indexed(peer: Peer, text: str) -> Repo:
    """Find a repository, and wait until the view has all of its stored messages."""
    repo = await queries.open_repo(peer, text)
    await wait_until_indexed(peer, repo)
    return repo


async def keep(
    peer: Peer, repo: Repo, authors: Collection[FeedId] = (), *, rechecks: bool = False
) -> Mirror:
    """Keep a repository, including all packs of ``authors``. Call only at the user's request."""
    async with lock_of(peer, repo.id):
        builder = builder_of(peer, repo.id)
        record = builder.record
        if rechecks or not record.is_cloned or not record.asked.issuperset(authors):
            record.refused = {}
            record.unlistable = set()
            record.is_cloned = True
            record.asked.update(authors)
            builder.save()
    return await open_mirror(peer, repo)


async def watch_packs(
    peer: Peer, repo: Repo, patience_s: float, deadline_s: float | None
) -> AsyncIterator[Mirror]:
    """Yield a repository's mirror now and whenever packs arrive, until none is missing.

    It also ends when no further pack ``may_arrive``. Each pack has its own ``TransferWait``.
    """
    while True:
        mirror = await open_mirror(peer, repo)
        yield mirror
        if not (mirror.fetch.missing and mirror.fetch.wanted):
            return
        wait = peer.blobs.begin_wait(patience_s, deadline_s)
        while not has_new_packs(peer, mirror):
            if not may_arrive(peer, mirror, wait):
                return
            await asyncio.sleep(POLL_S)


def may_arrive(peer: Peer, mirror: Mirror, wait: TransferWait) -> bool:
    """Return whether to go on waiting for packs. Without a peer, only if they were arriving."""
    wanted = mirror.fetch.wanted
    return bool(wanted and wait.left_s(wanted) and (peer.neighbours() or wait.has_progressed))


async def forget(peer: Peer, repo: Repo) -> None:
    """Remove the bare repository, and unpin other people's blobs. Raises ApiError."""
    is_starred = peer.id in await asyncio.to_thread(queries.stars_of, peer, repo)
    if repo.author == peer.id or (is_starred and not queries.is_blocked(peer, repo.owner)):
        raise ApiError("refused", N_("A repository that you made or starred is always kept."))
    await _remove(peer, repo.id)


async def _remove(peer: Peer, repo: MsgId) -> None:
    async with lock_of(peer, repo):
        builders_of(peer).pop(repo, None)
        path = bare.path_of(peer, repo)
        for link in bare.read_record(path).pinned:
            if peer.blobs.mark(link) == PINNED:
                peer.blobs.set_mark(link, None)
        for name in (bare.RECORD, "HEAD"):  # after an interruption, the rest is rebuilt
            (path / name).unlink(missing_ok=True)
        await asyncio.to_thread(shutil.rmtree, path, ignore_errors=True)
    for builder in builders_of(peer).values():  # quota is free again, and forks pin the same blobs
        builder.mirror = None


def sweep_scratch(peer: Peer) -> None:
    """Remove the scratch repositories that killed pushes left behind."""
    for path in peer.folder().glob(f"{bare.SCRATCH}*"):
        with suppress(FileNotFoundError):
            if path.stat().st_mtime < time.time() - limits.SCRATCH_S_MAX:
                shutil.rmtree(path, ignore_errors=True)


class Updater:
    """Finds the kept repositories, and updates them as messages and blobs arrive."""

    def __init__(self, peer: Peer) -> None:
        self._peer = peer
        self._seen: object = None
        self._liked: set[str | None] = set()
        self._liked_to = 0

    def kept(self) -> list[Repo]:
        """Return the kept repositories, last received first. Blocking."""
        peer = self._peer
        while votes := peer.views.by_author(
            peer.id, LogPage(500, self._liked_to, newest_first=False), kind="vote"
        ):
            for content in (decode_row(each).content for each in votes):
                if isinstance(content, dict) and is_star(content):
                    self._liked.add(link_of(content.get("vote")))
            self._liked_to = votes[-1].received_no
        rows = read_both(
            peer,
            "SELECT key FROM git_repos WHERE owner = ?1"
            " UNION SELECT git_repos.key FROM json_each(?2) CROSS JOIN git_repos"
            " ON git_repos.key = value"
            " UNION SELECT repo FROM git_messages WHERE author = ?1 AND type = 'vote'",
            peer.id,
            orjson.dumps([*self._liked]).decode(),
        )
        cloned = {
            key for key, path in bare.stored_repos(peer).items() if bare.read_record(path).is_cloned
        }
        found = (queries.get_repo(peer, key) for key in {*cloned, *(key for (key,) in rows)})
        return [
            repo
            for repo in sorted(filter(None, found), key=lambda repo: -repo.received_no)
            if not queries.is_blocked(peer, repo.owner)
            and (repo.id in cloned or queries.is_made_or_starred(peer, repo))
        ]

    async def refresh(self) -> None:
        """Update the repositories for which something may have arrived."""
        peer = self._peer
        if peer.views.behind("index", ReposView.name, PrivateReposView.name):
            return
        newest = "SELECT max(received_no) FROM git_messages WHERE type = ?"
        seen = (
            peer.log.received(peer.id),
            bare.quota_of(peer),
            [key for key, each in builders_of(peer).items() if each.mirror is None],
            [read_both(peer, newest, kind) for kind in ("git-update", "git-maintainers")],
            read_both(peer, "SELECT max(received_no) FROM git_repos WHERE received_no > 0"),
        )
        if seen == self._seen:
            mirrors = [each.mirror for each in builders_of(peer).values() if each.mirror]
            repos = [
                each.repo for each in mirrors if each.fetch.is_kept and has_new_packs(peer, each)
            ]
        else:
            await queries.folded(peer)
            self._seen, repos = seen, await asyncio.to_thread(self.kept)
            await self._sweep({repo.id for repo in repos})
        for repo in repos:
            try:
                await open_mirror(peer, repo)
            except ApiError as error:
                log.warning("git-repository-failed", error=error.slug)

    async def _sweep(self, kept: Collection[MsgId]) -> None:
        await asyncio.to_thread(sweep_scratch, self._peer)
        for key, path in bare.stored_repos(self._peer).items():
            if key not in kept and path.stat().st_mtime < time.time() - limits.UNKEPT_S_MAX:
                await _remove(self._peer, key)


def kept_repos(peer: Peer) -> list[Repo]:
    """Return the repositories that this peer keeps, last received first. Blocking."""
    return Updater(peer).kept()
