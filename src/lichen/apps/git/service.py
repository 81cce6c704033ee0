"""The methods ``git.*`` of the local API. Each takes one object; see docs/git.md."""

import asyncio
import time
from collections.abc import AsyncIterator, Iterable
from pathlib import Path
from typing import Annotated

import msgspec

from lichen.apps.git import limits
from lichen.apps.git.content import HEADS, Content, Repo, is_sha, listed, parse_update
from lichen.apps.git.remote.actions import publish_push, pushable_refs, set_default_branch
from lichen.apps.git.repos import actions, bare, queries, replication
from lichen.apps.git.repos.lookup import open_repo
from lichen.apps.git.repos.mirror import Mirror, open_mirror
from lichen.apps.git.repos.status import progress_of, warnings_of
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id
from lichen.node.app import Call, answer, source, to_json
from lichen.node.errors import ApiError
from lichen.node.peer import Peer
from lichen.people.abouts import link_of
from lichen.store.views.queries import EVERYTHING
from lichen.words import N_, Phrase

PROGRESS_S = 1.0
"""Time between two reports of progress."""
ASK_S = 0.5
"""Time between two questions to peers whether they have a copy."""
PROPOSALS_TOLD_MAX = 500
"""Proposals in one answer, which must fit into a packet of the local socket."""
_Count = Annotated[int, msgspec.Meta(ge=0, le=EVERYTHING)]


class _Asked(msgspec.Struct, frozen=True):
    """What the methods take."""

    repo: str | None = None
    name: str = ""
    description: str = ""
    recps: list[FeedId] | None = None
    owner: FeedId | None = None
    kept: bool = False
    starred: bool = True
    limit: _Count = 100
    before: _Count | None = None
    add: list[FeedId] = []
    remove: list[FeedId] = []
    threshold: int | None = None
    authors: list[FeedId] = []
    replicas: _Count = 0
    wait: float | None = None
    quota: _Count | None = None
    push: bool = False
    path: str = ""
    commands: list[tuple[str, str, str]] = []
    options: list[str] = []
    branch: str = ""


def _asked(call: Call) -> _Asked:
    try:
        asked = msgspec.convert(call.options(), _Asked)
    except msgspec.ValidationError as error:
        raise ApiError("usage", str(error)) from error
    if not all(map(is_feed_id, (*asked.add, *asked.remove, *asked.authors))):
        raise ApiError("usage", N_("Give people by their full ids."))
    return asked


async def _open(call: Call) -> tuple[Peer, _Asked, Repo]:
    """Find the repository, and wait until none of its messages can be missing from the view."""
    peer, asked = call.peer, _asked(call)
    repo = await open_repo(peer, asked.repo)
    await replication.wait_until_indexed(peer, repo)
    return peer, asked, repo


def _told(value: object, **more: object) -> JsonValue:
    return to_json({**msgspec.to_builtins(value), **more})


def _phrases(texts: Iterable[str]) -> JsonValue:
    return to_json([text.to_json() if isinstance(text, Phrase) else text for text in texts])


async def create(call: Call) -> JsonValue:
    """Publish a repository: ``{name, description, recps}``."""
    asked = _asked(call)
    return to_json(
        await actions.create_repo(
            call.peer, asked.name, description=asked.description, recps=asked.recps
        )
    )


async def fork(call: Call) -> JsonValue:
    """Publish a fork: ``{repo, name}``."""
    peer, asked, repo = await _open(call)
    return to_json(await actions.fork_repo(peer, repo, asked.name))


async def get(call: Call) -> JsonValue:
    """Return a repository: ``{repo}``."""
    return to_json(await open_repo(call.peer, _asked(call).repo))


async def list_some(call: Call) -> AsyncIterator[JsonValue]:
    """Yield repositories: ``{owner, kept, limit, before}``."""
    peer, asked = call.peer, _asked(call)
    await queries.folded(peer)
    kept, before = await asyncio.to_thread(replication.kept_repos, peer), asked.before or EVERYTHING
    if asked.kept:
        found = [
            each for each in kept if each.received_no < before and asked.owner in {None, each.owner}
        ]
    else:
        found = await asyncio.to_thread(
            queries.list_repos, peer, owner=asked.owner, limit=asked.limit, before=before
        )
    for repo in found[: asked.limit]:
        yield _told(repo, isKept=repo in kept)


async def forks(call: Call) -> AsyncIterator[JsonValue]:
    """Yield a repository and the tree of its forks, each with its ``depth``: ``{repo}``."""
    peer, _, root = await _open(call)
    waiting = [(root, 0)]
    while waiting:
        repo, depth = waiting.pop()
        yield _told(repo, depth=depth)
        if depth < limits.UPSTREAMS_MAX:
            found = await asyncio.to_thread(queries.forks_of, peer, repo)
            waiting += [(each, depth + 1) for each in reversed(found)]


async def log(call: Call) -> AsyncIterator[JsonValue]:
    """Yield the pushes to a repository, or to all: ``{repo, limit, before}``."""
    peer, asked = call.peer, _asked(call)
    await queries.folded(peer)
    repo = None if asked.repo is None else await open_repo(peer, asked.repo)
    before = asked.before or EVERYTHING
    for said in await asyncio.to_thread(queries.pushes_of, peer, repo, asked.limit, before):
        more = said.content.get("commits_more")
        yield {
            "id": said.key,
            "repo": link_of(said.content["repo"]),
            "author": said.author,
            "pushedMs": said.shown_ms,
            "receivedNo": said.received_no,
            "refs": {**parse_update(said.key, said.author, 0, 0, said.content).refs},
            "commits": [
                {"sha1": each["sha1"], "title": str(each.get("title", ""))}
                for each in listed(said.content.get("commits"))
                if isinstance(each, dict) and is_sha(each.get("sha1"))
            ],
            "commitsMore": max(more, 0) if type(more) is int else 0,
        }


async def name(call: Call) -> JsonValue:
    """Name a repository: ``{repo, name}``."""
    peer, asked, repo = await _open(call)
    await actions.name_repo(peer, repo, asked.name)
    return to_json(queries.get_repo(peer, repo.id))


async def default_branch(call: Call) -> JsonValue:
    """Return, or change, the branch on which clones start: ``{repo, branch}``."""
    peer, asked, repo = await _open(call)
    done = await set_default_branch(peer, repo, asked.branch) if asked.branch else None
    mirror = await open_mirror(peer, repo)
    return {
        "branch": mirror.head.removeprefix(HEADS) if mirror.head in mirror.refs else None,
        "updates": [*done.published] if done else [],
    }


async def star(call: Call) -> JsonValue:
    """Give or take back a star: ``{repo, starred}``."""
    peer, asked, repo = await _open(call)
    await actions.star_repo(peer, repo, asked.starred)
    return _told(repo, isStarred=asked.starred)


async def who(call: Call) -> JsonValue:
    """Return, or change, whose pushes count: ``{repo, add, remove, threshold}``."""
    peer, asked, repo = await _open(call)
    if asked.add or asked.remove or asked.threshold is not None:
        await actions.change_trust(peer, repo, asked.add, asked.remove, asked.threshold)
    mirror = await open_mirror(peer, repo)
    proposals = list(mirror.resolved.proposals.items())[-PROPOSALS_TOLD_MAX:]
    return _told(
        mirror.trust,
        pushers=sorted({claim.author for claim in mirror.lineage[-1].claims}),
        proposals=[_told(claim, ref=ref) for ref, claim in proposals],
        conflicts=mirror.resolved.conflicts,
        withheld=mirror.fetch.withheld,
        holders=replication.holders_of(peer, repo),
        warnings=_phrases(warnings_of(peer, mirror)),
    )


async def _waiting(peer: Peer, repo: Repo, wait_s: float) -> AsyncIterator[JsonValue]:
    told_at = -PROGRESS_S
    async for mirror in replication.watch_packs(peer, repo, wait_s):
        is_coming = mirror.fetch.missing and wait_s and peer.neighbours()
        if is_coming and time.monotonic() - told_at >= PROGRESS_S:
            told_at = time.monotonic()
            words = N_("{state} Fetching…", state=progress_of(peer, mirror))
            yield {"progress": _phrases([words])}


def _is_complete(mirror: Mirror) -> bool:
    return not (
        mirror.fetch.missing or mirror.resolved.behind or (mirror.fetch.unknown and not mirror.refs)
    )


async def sync(call: Call) -> AsyncIterator[JsonValue]:
    """Fetch a repository and wait for copies: ``{repo, authors, replicas, wait}``."""
    peer, asked, repo = await _open(call)
    wait_s = limits.WAIT_S if asked.wait is None else asked.wait
    await replication.keep(peer, repo, asked.authors, rechecks=True)
    async for progress in _waiting(peer, repo, wait_s):
        yield progress
    mirror, end = await open_mirror(peer, repo), time.monotonic() + wait_s
    holders = set(await replication.ask_holders(peer, mirror))
    while len(holders) < asked.replicas and time.monotonic() < end:
        await asyncio.sleep(ASK_S)
        holders.update(await replication.ask_holders(peer, mirror))
    state: Content = {"packs": mirror.fetch.packs, "missing": mirror.fetch.missing}
    warnings = _phrases(warnings_of(peer, mirror))
    yield _told(
        state,
        id=repo.id,
        isComplete=_is_complete(mirror),
        holders=sorted(holders),
        warnings=warnings,
    )


async def forget(call: Call) -> JsonValue:
    """Stop keeping a repository: ``{repo}``."""
    repo = await open_repo(call.peer, _asked(call).repo, allows_blocked=True)
    await replication.forget(call.peer, repo)
    return to_json(repo)


async def quota(call: Call) -> JsonValue:
    """Return, or set, how many bytes repositories may take: ``{quota}``."""
    peer, asked = call.peer, _asked(call)
    if asked.quota is not None:
        peer.set_note("quota", asked.quota)
    return {"quota": bare.quota_of(peer), "used": await asyncio.to_thread(bare.used_bytes, peer)}


async def open_for_git(call: Call) -> AsyncIterator[JsonValue]:
    """Yield progress, and last the ``path`` to fetch from or push to: ``{repo, push, wait}``."""
    peer, asked, repo = await _open(call)
    mirror = await replication.keep(peer, repo)
    if mirror.fetch.missing:
        async for progress in _waiting(
            peer, repo, limits.WAIT_S if asked.wait is None else asked.wait
        ):
            yield progress
        mirror = await open_mirror(peer, repo)
    yield {"warnings": _phrases(warnings_of(peer, mirror))}
    path = mirror.path
    if asked.push:
        await asyncio.to_thread(replication.sweep_scratch, peer)
        with bare.disk_errors():
            path = bare.make_scratch(path)
            bare.write_refs(path, pushable_refs(mirror, peer.id), mirror.head)
    elif not mirror.refs and not _is_complete(mirror):
        raise ApiError("unreachable", N_("No branch of this repository is complete yet."))
    yield {"path": str(path)}


async def push(call: Call) -> JsonValue:
    """Publish what git received: ``{repo, path, commands: [[old, new, ref]], options, branch}``."""
    peer, asked, repo = await _open(call)
    done = await publish_push(
        peer,
        repo,
        Path(asked.path),
        {ref: new if new.strip("0") else None for _old, new, ref in asked.commands},
        expected={ref: old if old.strip("0") else None for old, _new, ref in asked.commands},
        options=dict(option.partition("=")[::2] for option in asked.options),
        current=asked.branch,
    )
    if done.published and not peer.neighbours():
        done.notes.append(N_("No peer is connected. The push is sent when one connects."))
    return {
        "updates": [*done.published],
        "reported": {**done.reported},
        "notes": _phrases(done.notes),
    }


METHODS = {
    "git.create": answer(create),
    "git.fork": answer(fork),
    "git.get": answer(get),
    "git.list": source(list_some),
    "git.forks": source(forks),
    "git.log": source(log),
    "git.name": answer(name),
    "git.defaultBranch": answer(default_branch),
    "git.star": answer(star),
    "git.who": answer(who),
    "git.sync": source(sync),
    "git.forget": answer(forget),
    "git.quota": answer(quota),
    "git.open": source(open_for_git),
    "git.push": answer(push),
}
