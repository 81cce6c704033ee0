"""The ``git.*`` methods of the local API. ``api.py`` documents them.

``method_table`` finds each function's method by the type of its request. The commands call them,
and so does ``git-remote-ssb``, the program that git starts for an ``ssb://`` URL. That calls
``git.open`` for the path of a repository, and runs git's own programs there. After a push it hands
what git received to ``git.push``, which publishes it.

A ``Mirror`` is this peer's bare repository, built from pushes and their *packs* (files of git
objects). A *scratch* repository is a temporary one that borrows its objects, and has refs of its
own. To *keep* a repository is to fetch the packs that it needs from now on. A *proposal* is a push
that does not move its ref, such as one by somebody who is no maintainer. The *user* is this peer's
owner.
"""

import asyncio
import time
from collections.abc import AsyncIterator
from pathlib import Path
from typing import NoReturn, Protocol

from msgspec.structs import asdict, replace

from lichen.appkit.member_names import member_names
from lichen.appkit.readers import old_key_warning, old_readers
from lichen.apps.git import api, limits, rules
from lichen.apps.git.content import ALL_BRANCHES, HEADS, Repo, as_list, is_sha, parse_update
from lichen.apps.git.issues import service as issues
from lichen.apps.git.process import no_git_hosting
from lichen.apps.git.remote.actions import publish_push, pushable_refs, set_default_branch
from lichen.apps.git.repos import actions, bare, checks, copies, queries, replication
from lichen.apps.git.repos.mirror import Mirror, open_mirror
from lichen.apps.git.repos.queries import open_repo
from lichen.apps.git.repos.status import (
    PRIVATE_PACKS,
    encode_phrases,
    is_complete,
    progress_of,
    unmerged_warnings,
    warnings_of,
)
from lichen.apps.git.team import service as team
from lichen.apps.git.team.readers import readers_of, roles_of
from lichen.apps.git.viewer import releases
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.node.interface.processes import HAS_SHELL
from lichen.sdk import EVERYTHING, ApiError, Peer, link_of, method_table
from lichen.words import N_

PROGRESS_S = 1.0
"""The least time between two reports of progress."""
ASK_S = 0.5
"""The time between two rounds of asking peers whether they have a copy."""
CANCELLED_MAX = 20
"""The number of cancelled commits that each fetch looks for in the working copy."""


class _InRepo(Protocol):
    repo: str


async def _open_indexed(peer: Peer, request: _InRepo) -> Repo:
    """Return a request's repository, once the views have its stored messages. Raises ApiError.

    A request that publishes is refused if it expects encryption, and the repository is public.
    """
    repo = await replication.open_indexed(peer, request.repo)
    if isinstance(request, api.RepoChange):
        request.check_recps(repo)
    return repo


async def _create(peer: Peer, request: api.CreateRepo) -> api.CreatedRepo:
    repo = await actions.create_repo(
        peer,
        request.name,
        description=request.description,
        recps=request.recps,
        circle=request.circle,
    )
    return api.CreatedRepo(**asdict(repo), readers=await asyncio.to_thread(readers_of, peer, repo))


async def _fork(peer: Peer, request: api.Fork) -> Repo:
    return await actions.fork_repo(peer, await _open_indexed(peer, request), request.name)


async def _get(peer: Peer, request: api.Get) -> Repo:
    return await open_repo(peer, request.repo)


async def _list(peer: Peer, request: api.ListRepos) -> AsyncIterator[api.ListedRepo]:
    await queries.folded(peer)
    kept = await asyncio.to_thread(replication.kept_repos, peer)
    owner = request.owner
    before = request.before or EVERYTHING
    if request.kept:
        repos = [repo for repo in kept if repo.received_no < before and owner in {None, repo.owner}]
    else:
        repos = await asyncio.to_thread(
            queries.list_repos, peer, owner=owner, limit=request.limit, before=before
        )
    for repo in repos[: request.limit]:
        yield api.ListedRepo(**asdict(repo), is_kept=repo in kept)


async def _forks(peer: Peer, request: api.Forks) -> AsyncIterator[api.ForkedRepo]:
    stack = [(await _open_indexed(peer, request), 0)]
    while stack:
        repo, depth = stack.pop()
        yield api.ForkedRepo(**asdict(repo), depth=depth)
        if depth < limits.UPSTREAMS_MAX:
            forks = await asyncio.to_thread(queries.forks_of, peer, repo)
            stack += [(fork, depth + 1) for fork in reversed(forks)]


async def _log(peer: Peer, request: api.Log) -> AsyncIterator[api.LoggedPush]:
    await queries.folded(peer)
    repo = None if request.repo is None else await open_repo(peer, request.repo)
    before = request.before or EVERYTHING
    silenced = (await open_mirror(peer, repo)).lineage[-1].silenced if repo and repo.group else ()
    pushes = await asyncio.to_thread(
        queries.pushes_of, peer, repo, request.limit, before, silenced=silenced
    )
    for message in pushes:
        commits_more = message.content.get("commits_more")
        yield api.LoggedPush(
            id=message.key,
            repo=link_of(message.content["repo"]),
            author=message.author,
            pushed_ms=message.shown_ms,
            received_no=message.received_no,
            # Only the refs are used, so the sequence and the time do not matter.
            refs=parse_update(message.key, message.author, 0, 0, message.content).refs,
            commits=[
                api.CommitTitle(sha, str(commit.get("title", "")))
                for commit in as_list(message.content.get("commits"))
                if isinstance(commit, dict) and is_sha(sha := commit.get("sha1"))
            ],
            commits_more=max(commits_more, 0) if type(commits_more) is int else 0,
        )


async def _status(peer: Peer, request: api.GetStatus) -> api.Status:
    mirror = await open_mirror(peer, await _open_indexed(peer, request))
    return api.Status(is_complete(peer, mirror), encode_phrases(warnings_of(peer, mirror)))


async def _name(peer: Peer, request: api.Name) -> Repo:
    repo = await _open_indexed(peer, request)
    await actions.name_repo(peer, repo, request.name)
    return queries.get_repo(peer, repo.id) or repo


async def _default_branch(peer: Peer, request: api.DefaultBranch) -> api.Branch:
    repo = await _open_indexed(peer, request)
    push = await set_default_branch(peer, repo, request.branch) if request.branch else None
    mirror = await open_mirror(peer, repo)
    branch = mirror.head.removeprefix(HEADS) if mirror.head in mirror.refs else None
    return api.Branch(branch, push.published if push else [])


async def _star(peer: Peer, request: api.Star) -> api.StarredRepo:
    repo = await _open_indexed(peer, request)
    await actions.star_repo(peer, repo, request.starred)
    return api.StarredRepo(**asdict(repo), is_starred=request.starred)


async def _create_release(peer: Peer, request: api.CreateRelease) -> api.ListedRelease:
    mirror = await open_mirror(peer, await _open_indexed(peer, request))
    files = await asyncio.to_thread(releases.read_files, peer, mirror.repo, request.files)
    release = await releases.publish_release(
        peer, mirror, request.tag, request.title, request.text, files
    )
    return _listed_release(release)


async def _list_releases(peer: Peer, request: api.ListReleases) -> AsyncIterator[api.ListedRelease]:
    mirror = await open_mirror(peer, await _open_indexed(peer, request))
    await releases.releases_folded(peer, mirror.repo)
    for release in await asyncio.to_thread(releases.releases_of, peer, mirror, 0, request.limit):
        yield _listed_release(release)


def _listed_release(release: releases.Release) -> api.ListedRelease:
    files = [api.ReleaseFile(file.name, file.link) for file in release.files]
    return api.ListedRelease(
        id=release.key,
        author=release.author,
        created_ms=release.shown_ms,
        tag=release.tag,
        commit=release.commit,
        title=release.title,
        text=release.text,
        files=files,
    )


async def _fetch_packs(
    peer: Peer, repo: Repo, patience_s: float, deadline_s: float | None
) -> AsyncIterator[list[JsonValue]]:
    """Wait for the missing packs of a repository, and yield progress reports.

    The wait for a pack ends ``patience_s`` after its last byte. If ``deadline_s`` is given, it ends
    that many seconds after it began instead. A deadline of 0 takes only what has arrived.
    """
    reported_at = -PROGRESS_S
    async for mirror in replication.watch_packs(peer, repo, patience_s, deadline_s):
        is_fetching = mirror.fetch.missing and deadline_s != 0 and peer.neighbours()
        if is_fetching and time.monotonic() - reported_at >= PROGRESS_S:
            reported_at = time.monotonic()
            yield encode_phrases([N_("{state} Fetching…", state=progress_of(peer, mirror))])


async def _sync(peer: Peer, request: api.Sync) -> AsyncIterator[api.Progress | api.Synced]:
    """Fetch a repository's packs, and then wait for ``replicas`` *holders*: peers with a copy."""
    queries.check_ids(*request.authors)
    repo = await _open_indexed(peer, request)
    patience_s = limits.WAIT_S if request.patience is None else request.patience
    await replication.keep(peer, repo, request.authors, rechecks=True)
    async for progress in _fetch_packs(peer, repo, patience_s, request.wait):
        yield api.Progress(progress)
    mirror = await open_mirror(peer, repo)
    # The wait for copies goes on while these blobs are being sent.
    wait = peer.blobs.begin_wait(patience_s, request.wait)
    blobs = copies.needed_blobs(peer, mirror)
    earlier_holders = copies.holders_of(peer, repo)
    answers = await copies.ask_holders(peer, mirror)
    holders = set(answers.holders)
    while len(holders) < request.replicas and wait.left_s(blobs):
        await asyncio.sleep(ASK_S)
        answers = await copies.ask_holders(peer, mirror)
        holders.update(answers.holders)
    fetch = mirror.fetch
    notes = [*warnings_of(peer, mirror), *copies.dependence_warnings(peer, mirror)]
    has_too_few = len(holders) < request.replicas
    # Peers with a part of the repository are worth a warning if copies are lacking, or if they had
    # a whole copy before.
    partial = {
        neighbour: authors
        for neighbour, authors in answers.partial.items()
        if has_too_few or neighbour in earlier_holders
    }
    notes += copies.partial_warnings(peer, mirror, partial)
    # Explain what another peer needs to take a private repository's files, unless the cause is
    # known: it lacks only the work of people who have left.
    if repo.is_private and has_too_few and not answers.dependent and PRIVATE_PACKS not in notes:
        notes.append(PRIVATE_PACKS)
    warnings = encode_phrases(notes)
    yield api.Synced(
        packs=fetch.packs,
        missing=fetch.missing,
        id=repo.id,
        is_complete=is_complete(peer, mirror),
        holders=sorted(holders),
        warnings=warnings,
    )


async def _forget(peer: Peer, request: api.Forget) -> Repo:
    repo = await open_repo(peer, request.repo, allows_blocked=True)
    await replication.forget(peer, repo)
    return repo


async def _quota(peer: Peer, request: api.Quota) -> api.Usage:
    if request.quota is not None:
        peer.set_note("quota", request.quota)
    return api.Usage(bare.quota_of(peer), await asyncio.to_thread(bare.used_bytes, peer))


async def _open(peer: Peer, request: api.Open) -> AsyncIterator[api.Opening]:
    """Prepare a repository for git, and yield progress, then warnings, and last a path.

    A fetch reads the mirror itself, unless it must offer further branches. A push gets a scratch
    repository, so that nothing enters the mirror before it is checked and published.
    """
    repo = await _open_indexed(peer, request)
    mirror = await replication.keep(peer, repo)
    if mirror.fetch.missing:
        async for progress in _fetch_packs(peer, repo, limits.WAIT_S, request.wait):
            yield api.Opening(progress=progress)
        mirror = await open_mirror(peer, repo)
    reader_warnings = await asyncio.to_thread(_reader_warnings, peer, repo) if request.push else []
    unmerged = unmerged_warnings(peer, mirror) if request.push else []
    yield api.Opening(
        warnings=encode_phrases([*warnings_of(peer, mirror), *reader_warnings]),
        unmerged=encode_phrases(unmerged) or None,
    )
    path = mirror.path
    if request.push:
        await asyncio.to_thread(replication.sweep_scratch, peer)
        with bare.disk_errors():
            path = bare.make_scratch(path)
            bare.write_refs(path, pushable_refs(mirror, peer.id), mirror.head)
    elif not mirror.refs and not is_complete(peer, mirror):
        # Git would otherwise clone an empty repository.
        raise ApiError("unreachable", N_("No branch of this repository is complete yet."))
    elif proposed := _tracked_proposals(mirror, peer.id, request.tracked):
        await asyncio.to_thread(replication.sweep_scratch, peer)
        with bare.disk_errors():
            path = bare.make_scratch(path)
            bare.write_refs(path, mirror.served | proposed, mirror.head)
    # The flag is for a fetch. After a push, the caller removes the path in any case.
    is_scratch = not request.push and path != mirror.path
    cancelled = [] if request.push else await _dropped_commits(mirror)
    yield api.Opening(path=str(path), scratch=is_scratch, cancelled=cancelled or None)


async def _dropped_commits(mirror: Mirror) -> list[str]:
    """Return the last cancelled commits that are not on the default branch.

    The repository's owner cancels pushes, such as a thief's. A pull does not remove their commits
    from a working copy, so ``git-remote-ssb`` warns if it has one.
    """
    cancelled = mirror.lineage[-1].cancelled[-CANCELLED_MAX:]
    if not (cancelled and mirror.head in mirror.refs):
        return []
    stored = await checks.types_of(mirror.path, cancelled)
    dropped = await checks.find_unmerged(mirror.path, stored, mirror.refs[mirror.head])
    return [sha for sha in cancelled if sha in dropped]


def _tracked_proposals(mirror: Mirror, own_id: FeedId, tracked: list[str]) -> dict[str, str]:
    """Return the user's open proposals of new refs that ``tracked`` names, by their plain names.

    Without them, ``git pull`` fails on a pushed branch, and ``git fetch --prune`` removes it. Names
    that git cannot have beside another, such as ``a`` and ``a/b``, are left out.
    """
    proposed = {
        claim.name: str(claim.sha)
        for claim in mirror.resolved.proposals.values()
        if claim.author == own_id and claim.name not in mirror.refs
        if claim.name in tracked or (ALL_BRANCHES in tracked and claim.name.startswith(HEADS))
    }
    clashing = rules.clashing({*mirror.refs, *proposed})
    return {name: proposed[name] for name in proposed.keys() - {*clashing, *clashing.values()}}


def _reader_warnings(peer: Peer, repo: Repo) -> list[str]:
    """Name the old keys and former members that would read a push, also in a dry run.

    An old key is one from which a reader has moved to a new identity.
    """
    old_keys = old_readers(peer, repo.recps)
    names = member_names(peer, old_keys)
    warnings: list[str] = [old_key_warning(names[old]) for old in old_keys]
    roles = roles_of(peer, repo)
    former = [
        feed
        for feed, role in roles.items()
        if role == "former" and feed not in (peer.id, *old_keys)
    ]
    if former:
        warnings.append(
            N_(
                "Not in the circle, but still able to read what you push, until the steward "
                "removes them for good: {who}.",
                who=queries.name_people(peer, *former),
            )
        )
    return warnings


async def _push(peer: Peer, request: api.PublishPush) -> api.Pushed:
    # Git writes "no object" as an id of zeros: the ref is deleted, or did not exist.
    push = await publish_push(
        peer,
        await _open_indexed(peer, request),
        Path(request.path),
        {ref: new if new.strip("0") else None for _old, new, ref in request.commands},
        expected={ref: old if old.strip("0") else None for old, _new, ref in request.commands},
        options=dict(option.partition("=")[::2] for option in request.options),
        current=request.branch,
    )
    if push.published and not peer.neighbours():
        push.notes.append(N_("No peer is connected. The push is sent when one connects."))
    elif push.published:
        # A connection can be dead without having timed out, and the packs are fetched only later.
        command = "lichen git sync --replicas 1"
        note = N_("No copy is confirmed yet. To wait for one: {command}", command=command)
        push.notes.append(note)
    unmerged = encode_phrases(unmerged_warnings(peer, await open_mirror(peer, push.mirror.repo)))
    return api.Pushed(push.published, push.reported, encode_phrases(push.notes), unmerged)


METHODS = (
    issues.METHODS
    | team.METHODS
    | method_table(
        _create,
        _fork,
        _get,
        _list,
        _forks,
        _log,
        _status,
        _name,
        _default_branch,
        _star,
        _create_release,
        _list_releases,
        _sync,
        _forget,
        _quota,
        _open,
        _push,
    )
)


def _refuse(_call: object) -> NoReturn:
    raise no_git_hosting()


# On Windows the methods exist, but say that git hosting does not work there.
if not HAS_SHELL:
    METHODS = {name: replace(method, run=_refuse) for name, method in METHODS.items()}
