"""Replication of the kept repositories: those that the user created, cloned or starred.

The messages of a repository arrive with their authors' feeds. Its *packs*, the files of git
objects, are blobs that must be requested. ``open_mirror`` does that, and adds them to the
repository's *mirror*, a bare repository on disk. For a *kept* repository, ``Updater`` calls it in
the background, and the packs are *pinned*: protected from being deleted for space, so that other
peers can get them. The mirror of any other is built when somebody opens it, and removed after
``UNKEPT_S_MAX`` without a change.

Commands use this module to start keeping a repository, to wait for its packs, and to forget it.
"""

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
    """Wait until the repository's views, and the views ``more``, cover all stored messages.

    Otherwise a command could act on refs that are out of date. Raises ApiError after
    ``INDEXING_S_MAX``.
    """
    last_no = peer.log.last_no
    end = time.monotonic() + limits.INDEXING_S_MAX
    views = [ReposView.name]
    if repo.is_private:
        views.append(PrivateReposView.name)
    views += more
    # Messages that arrive during the wait are not waited for.
    while (behind := peer.views.behind(*views)) and behind.messages > peer.log.last_no - last_no:
        if time.monotonic() > end:
            message = N_("Messages are still being indexed.")
            raise ApiError("unreachable", message, N_("Try again when it is done."))
        await asyncio.sleep(POLL_S)


async def open_indexed(peer: Peer, text: str) -> Repo:
    """Find a repository, and wait until the view has all of its stored messages."""
    repo = await queries.open_repo(peer, text)
    await wait_until_indexed(peer, repo)
    return repo


async def keep(
    peer: Peer, repo: Repo, authors: Collection[FeedId] = (), *, rechecks: bool = False
) -> Mirror:
    """Keep a repository, including all packs of ``authors``. Call only at the user's request.

    That lifts the allowance for strangers from the packs that the repository needs. Packs and
    objects that have failed the checks get another try if the call changes what is kept, or with
    ``rechecks``.
    """
    async with lock_of(peer, repo.id):
        builder = builder_of(peer, repo.id)
        record = builder.record
        if rechecks or not record.is_cloned or not record.asked.issuperset(authors):
            record.refused = {}
            record.unlistable = set()  # objects that had too many files to be listed
            record.is_cloned = True
            record.asked.update(authors)
            builder.save()
    return await open_mirror(peer, repo)


async def watch_packs(
    peer: Peer, repo: Repo, patience_s: float, deadline_s: float | None
) -> AsyncIterator[Mirror]:
    """Yield a repository's mirror now and whenever packs arrive, until none is missing.

    It also ends when no further pack ``may_arrive``. The wait for each pack ends ``patience_s``
    after the last byte has arrived. If ``deadline_s`` is given, it ends that many seconds after it
    began instead.
    """
    while True:
        mirror = await open_mirror(peer, repo)
        yield mirror
        # Packs can be missing without being requested, if the quota is used up.
        if not (mirror.fetch.missing and mirror.fetch.wanted):
            return
        wait = peer.blobs.begin_wait(patience_s, deadline_s)
        while not has_new_packs(peer, mirror):
            if not may_arrive(peer, mirror, wait):
                return
            await asyncio.sleep(POLL_S)


def may_arrive(peer: Peer, mirror: Mirror, wait: TransferWait) -> bool:
    """Return whether to go on waiting for packs.

    Without a connected peer, that is so only if they were arriving: their sender may be back soon.
    """
    wanted = mirror.fetch.wanted
    return bool(wanted and wait.left_s(wanted) and (peer.neighbours() or wait.has_progressed))


async def forget(peer: Peer, repo: Repo) -> None:
    """Remove the bare repository, and unpin other people's blobs. Raises ApiError.

    It is refused if the user created the repository, or has starred it and does not block its
    owner. ``Updater`` would build such a repository again, unless its owner is blocked.
    """
    is_starred = peer.id in await asyncio.to_thread(queries.stars_of, peer, repo)
    if repo.author == peer.id or (is_starred and not queries.is_blocked(peer, repo.owner)):
        raise ApiError("refused", N_("A repository that you made or starred is always kept."))
    await _remove(peer, repo.id)


async def _remove(peer: Peer, repo_id: MsgId) -> None:
    """Delete a bare repository, and unpin the blobs that were pinned for it."""
    async with lock_of(peer, repo_id):
        builders_of(peer).pop(repo_id, None)
        path = bare.path_of(peer, repo_id)
        for link in bare.read_record(path).pinned:
            if peer.blobs.mark(link) == PINNED:
                peer.blobs.set_mark(link, None)
        # These go first: after an interruption, the rest is rebuilt instead of being trusted.
        for name in (bare.RECORD, "HEAD"):
            (path / name).unlink(missing_ok=True)
        await asyncio.to_thread(shutil.rmtree, path, ignore_errors=True)
    # Make the others update: quota is free again, and forks must pin the same blobs again.
    for builder in builders_of(peer).values():
        builder.mirror = None


def sweep_scratch(peer: Peer) -> None:
    """Remove the temporary repositories that killed pushes and fetches left behind.

    Younger ones may still be in use.
    """
    for path in peer.folder().glob(f"{bare.SCRATCH}*"):
        with suppress(FileNotFoundError):
            if path.stat().st_mtime < time.time() - limits.SCRATCH_S_MAX:
                shutil.rmtree(path, ignore_errors=True)


class Updater:
    """Finds the kept repositories, and updates them as messages and blobs arrive.

    The app's background task calls ``refresh`` every second.
    """

    def __init__(self, peer: Peer) -> None:
        self._peer = peer
        self._last_state: object = None
        """What ``refresh`` found when it last updated all kept repositories."""
        self._voted_ids: set[str | None] = set()
        """All that the user has ever voted for in public, whether it is a repository or not."""
        self._votes_read_to_no = 0

    def kept(self) -> list[Repo]:
        """Return the kept repositories, last received first. Blocking."""
        peer = self._peer
        while votes := peer.views.by_author(
            peer.id, LogPage(500, self._votes_read_to_no, newest_first=False), kind="vote"
        ):
            for content in (decode_row(vote).content for vote in votes):
                if isinstance(content, dict) and is_star(content):
                    self._voted_ids.add(link_of(content.get("vote")))
            self._votes_read_to_no = votes[-1].received_no
        # Candidates: created, voted for in public, or voted on in private. A star may have been
        # taken back, so each is checked below.
        rows = read_both(
            peer,
            "SELECT key FROM git_repos WHERE owner = ?1"
            " UNION SELECT git_repos.key FROM json_each(?2) CROSS JOIN git_repos"
            " ON git_repos.key = value"
            " UNION SELECT repo FROM git_messages WHERE author = ?1 AND type = 'vote'",
            peer.id,
            orjson.dumps([*self._voted_ids]).decode(),
        )
        cloned = {
            key for key, path in bare.stored_repos(peer).items() if bare.read_record(path).is_cloned
        }
        candidates = (queries.get_repo(peer, key) for key in {*cloned, *(key for (key,) in rows)})
        return [
            repo
            for repo in sorted(filter(None, candidates), key=lambda repo: -repo.received_no)
            if not queries.is_blocked(peer, repo.owner)
            and (repo.id in cloned or queries.is_made_or_starred(peer, repo))
        ]

    async def refresh(self) -> None:
        """Update the repositories for which something may have arrived.

        After a relevant message or a new quota, those are all kept ones. Otherwise they are those
        for which a requested pack has arrived.
        """
        peer = self._peer
        if peer.views.behind("index", ReposView.name, PrivateReposView.name):
            return
        newest = "SELECT max(received_no) FROM git_messages WHERE type = ?"
        state = (
            peer.log.received(peer.id),  # the user may have starred, followed or blocked
            bare.quota_of(peer),
            # The builders that ``_remove`` has reset, or that have not finished an update.
            [key for key, builder in builders_of(peer).items() if builder.mirror is None],
            [read_both(peer, newest, kind) for kind in ("git-update", "git-maintainers")],
            # Changes when a repository arrives. ``received_no > 0`` is true of every row.
            read_both(peer, "SELECT max(received_no) FROM git_repos WHERE received_no > 0"),
        )
        if state == self._last_state:
            mirrors = [builder.mirror for builder in builders_of(peer).values() if builder.mirror]
            repos = [
                mirror.repo
                for mirror in mirrors
                if mirror.fetch.is_kept and has_new_packs(peer, mirror)
            ]
        else:
            # Wait until the newest messages are indexed, since ``kept`` reads the indexes.
            await queries.folded(peer)
            repos = await asyncio.to_thread(self.kept)
            self._last_state = state
            await self._sweep({repo.id for repo in repos})
        for repo in repos:
            try:
                await open_mirror(peer, repo)
            except ApiError as error:
                log.warning("git-repository-failed", error=error.slug)

    async def _sweep(self, kept: Collection[MsgId]) -> None:
        """Remove old temporary repositories, and old mirrors that are not ``kept``."""
        await asyncio.to_thread(sweep_scratch, self._peer)
        for key, path in bare.stored_repos(self._peer).items():
            if key not in kept and path.stat().st_mtime < time.time() - limits.UNKEPT_S_MAX:
                await _remove(self._peer, key)


def kept_repos(peer: Peer) -> list[Repo]:
    """Return the repositories that this peer keeps, last received first. Blocking."""
    return Updater(peer).kept()
