"""Which repositories this peer keeps: those that its owner made, cloned or starred."""

import asyncio
import shutil
import time
from collections.abc import AsyncIterator, Collection
from contextlib import suppress

import orjson

from lichen.apps.git import limits
from lichen.apps.git.content import is_star
from lichen.apps.git.repos import bare, reading
from lichen.apps.git.repos.mirror import (
    Mirror,
    filler_of,
    fillers_of,
    has_news,
    lock_of,
    open_mirror,
)
from lichen.apps.git.repos.reading import Repo
from lichen.apps.git.repos.view import PrivateReposView, ReposView, read_both
from lichen.feed.message import FeedId, MsgId
from lichen.node.errors import ApiError
from lichen.node.logs import log
from lichen.node.net.blobs import PINNED
from lichen.node.peer import Peer
from lichen.people.abouts import link_of
from lichen.store.views.queries import Page
from lichen.store.views.rows import decode_row
from lichen.words import N_

POLL_S = 0.05
"""How often a waiting command looks for packs."""


async def indexed(peer: Peer, repo: Repo, *more: str) -> None:
    """Wait until its view, and ``more``, lack no message that is here now. Raises ApiError."""
    last_no, end = peer.log.last_no, time.monotonic() + limits.INDEXING_S_MAX
    views = [ReposView.name, *[PrivateReposView.name] * repo.is_private, *more]
    while (behind := peer.views.behind(*views)) and behind.messages > peer.log.last_no - last_no:
        if time.monotonic() > end:
            words = N_("Messages are still being indexed.")
            raise ApiError("unreachable", words, N_("Try again when it is done."))
        await asyncio.sleep(POLL_S)


async def keep(
    peer: Peer, repo: Repo, authors: Collection[FeedId] = (), *, checks_again: bool = False
) -> Mirror:
    """Keep a repository from now on, with all packs of ``authors``. Only at the user's request."""
    async with lock_of(peer, repo.id):
        filler = filler_of(peer, repo.id)
        record = filler.record
        if checks_again or not record.is_cloned or not record.asked.issuperset(authors):
            record.refused = {}
            record.unlistable = set()
            record.is_cloned = True
            record.asked.update(authors)
            filler.save()
    return await open_mirror(peer, repo)


async def arriving(peer: Peer, repo: Repo, wait_s: float = limits.WAIT_S) -> AsyncIterator[Mirror]:
    """Yield a repository now and as packs arrive, until no needed one is missing.

    It also ends when no peer is connected, or nothing came for ``wait_s``.
    """
    while True:
        mirror = await open_mirror(peer, repo)
        yield mirror
        if not (mirror.arrival.missing and mirror.arrival.wanted):
            return
        end = time.monotonic() + wait_s
        while not has_news(peer, mirror):
            if not peer.neighbours() or time.monotonic() >= end:
                return
            await asyncio.sleep(POLL_S)


async def forget(peer: Peer, repo: Repo) -> None:
    """Remove the bare repository, and let the blobs of others go. Raises ApiError."""
    is_starred = peer.id in await asyncio.to_thread(reading.stars_of, peer, repo)
    if repo.owner == peer.id or (is_starred and not reading.is_blocked(peer, repo.owner)):
        raise ApiError("refused", N_("A repository that you made or starred is always kept."))
    await _remove(peer, repo.id)


async def _remove(peer: Peer, repo: MsgId) -> None:
    async with lock_of(peer, repo):
        fillers_of(peer).pop(repo, None)
        path = bare.path_of(peer, repo)
        for link in bare.read_record(path).pinned:
            if peer.blobs.mark(link) == PINNED:
                peer.blobs.set_mark(link, None)
        for name in (bare.RECORD, "HEAD"):  # what an interruption leaves is then made anew
            (path / name).unlink(missing_ok=True)
        await asyncio.to_thread(shutil.rmtree, path, ignore_errors=True)
    for filler in fillers_of(peer).values():  # there is room now, and forks pin the same blobs
        filler.mirror = None


def holders_of(peer: Peer, repo: Repo) -> dict[FeedId, float]:
    """Return the peers that confirmed a full copy when they were last asked, and when (ms)."""
    return bare.read_record(bare.path_of(peer, repo.id)).holders


async def ask_holders(peer: Peer, mirror: Mirror) -> list[FeedId]:
    """Return the connected peers that have the needed packs and the own pushes, and note them.

    A peer that is asked for a blob fetches it, if it stores our feed. Strangers are not asked.
    """
    blobs = [pack.link for each in mirror.deliveries if each.is_needed for pack in each.packs]
    own = [each.key for each in mirror.lineage[-1].updates if each.author == peer.id]
    last = peer.log.get(own[-1] if own else mirror.repo.id)
    sequence = last.sequence if last and last.feed == peer.id else 0
    asked = [feed for feed in dict.fromkeys(peer.neighbours()) if peer.is_kept(feed)]
    answers = await asyncio.gather(*(peer.has_copy(feed, blobs, sequence) for feed in asked))
    holders = [feed for feed, has_copy in zip(asked, answers, strict=True) if has_copy]
    async with lock_of(peer, mirror.repo.id):
        record = filler_of(peer, mirror.repo.id).record
        record.holders = {feed: at for feed, at in record.holders.items() if feed not in asked}
        record.holders |= dict.fromkeys(holders, time.time() * 1000)
        with bare.disk_faults():
            bare.write_record(mirror.path, record)
    return holders


def sweep_scratch(peer: Peer) -> None:
    """Remove what killed pushes have left."""
    for path in peer.folder().glob(f"{bare.SCRATCH}*"):
        with suppress(FileNotFoundError):
            if path.stat().st_mtime < time.time() - limits.SCRATCH_S_MAX:
                shutil.rmtree(path, ignore_errors=True)


class Keeper:
    """Finds the kept repositories, and fills them as messages and blobs arrive."""

    def __init__(self, peer: Peer) -> None:
        self._peer = peer
        self._seen: object = None
        self._liked: set[str | None] = set()
        self._liked_to = 0

    def kept(self) -> list[Repo]:
        """Return the kept repositories, last received first. For a thread."""
        peer = self._peer
        while votes := peer.views.by_author(
            peer.id, Page(500, self._liked_to, newest_first=False), kind="vote"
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
        found = (reading.get_repo(peer, key) for key in {*cloned, *(key for (key,) in rows)})
        return [
            repo
            for repo in sorted(filter(None, found), key=lambda repo: -repo.received_no)
            if not reading.is_blocked(peer, repo.owner)
            and (
                repo.id in cloned
                or repo.owner == peer.id
                or peer.id in reading.stars_of(peer, repo)
            )
        ]

    async def look(self) -> None:
        """Fill those repositories for which something may have arrived."""
        peer = self._peer
        if peer.views.behind("index", ReposView.name, PrivateReposView.name):
            return
        newest = "SELECT max(received_no) FROM git_messages WHERE type = ?"
        seen = (
            peer.log.received(peer.id),
            bare.quota_of(peer),
            [key for key, each in fillers_of(peer).items() if each.mirror is None],
            [read_both(peer, newest, kind) for kind in ("git-update", "git-maintainers")],
            read_both(peer, "SELECT max(received_no) FROM git_repos WHERE received_no > 0"),
        )
        if seen == self._seen:
            mirrors = [each.mirror for each in fillers_of(peer).values() if each.mirror]
            repos = [each.repo for each in mirrors if each.arrival.is_kept and has_news(peer, each)]
        else:
            await reading.folded(peer)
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
    """Return the repositories that this peer keeps, last received first. For a thread."""
    return Keeper(peer).kept()
