"""The ``git.issues.*`` and ``git.pulls.*`` methods. ``api.py`` documents them."""

import asyncio
from collections.abc import AsyncIterator

from msgspec.structs import asdict

from lichen.apps.git.issues import actions, api, pulls, queries
from lichen.apps.git.issues.content import ISSUE, PULL
from lichen.apps.git.issues.rules import Event, Issue
from lichen.apps.git.limits import WAIT_S
from lichen.apps.git.repos.queries import open_repo, trust_of
from lichen.apps.git.repos.status import encode_phrases
from lichen.sdk import EVERYTHING, Peer, method_table

PIECE_CHARACTERS = 8_000
"""A diff is sent in pieces, each of which fits into a packet of the local socket."""


async def _list(peer: Peer, request: api.ListIssues) -> AsyncIterator[Issue]:
    await queries.folded(peer)
    repo = await open_repo(peer, request.repo)
    before = EVERYTHING if request.before is None else request.before
    issues = queries.issues_of(peer, repo, PULL if request.pulls else ISSUE, before)
    filters = {name: getattr(request, name) for name in ("state", "label", "assignee", "search")}
    found = await asyncio.to_thread(queries.filter_issues, peer, issues, request.limit, **filters)
    for issue in found:
        yield issue


async def _read(peer: Peer, request: api.Read) -> AsyncIterator[api.IssueWithRevisions | Event]:
    issue = await queries.open_issue(peer, request.id)
    await asyncio.to_thread(queries.add_reactions, peer, issue)
    events, issue.events = issue.events, []
    trust = await asyncio.to_thread(trust_of, peer, issue.repo)
    known = await pulls.revisions(peer, issue)
    yield api.IssueWithRevisions(
        **asdict(issue),
        revisions=known,
        maintainers=[trust.owner, *trust.named],
        mergers=await pulls.mergers_of(peer, issue, known),
    )
    for event in events:
        yield event


async def _diff(peer: Peer, request: api.GetDiff) -> AsyncIterator[api.DiffPiece]:
    issue = await queries.open_issue(peer, request.id)
    pulls.pull_of(issue)
    known = await pulls.revisions(peer, issue)
    async with pulls.compare(peer, issue, pulls.pick(known, request.revision), WAIT_S) as one:
        if request.since:
            text = await pulls.range_diff(peer, issue, pulls.pick(known, request.since), one)
        else:
            text = await pulls.patch_of(one)
    for start in range(0, len(text), PIECE_CHARACTERS):
        yield api.DiffPiece(text[start : start + PIECE_CHARACTERS])


async def _locate(peer: Peer, request: api.Locate) -> api.Located:
    issue = await queries.open_issue(peer, request.id)
    revision = await pulls.open_revision(peer, issue, request.revision)
    mirror = await pulls.fetched(peer, issue, revision, WAIT_S)
    return api.Located(**asdict(revision), id=issue.id, path=str(mirror.path))


async def _merge(peer: Peer, request: api.Merge) -> api.Merged:
    issue = await queries.open_issue(peer, request.id)
    request.check_recps(issue.repo)
    push = await actions.merge(peer, issue, request.revision)
    state = (await queries.open_issue(peer, issue.id)).state
    return api.Merged(issue.id, state, push.refs, encode_phrases(push.notes))


METHODS = method_table(
    _list,
    _read,
    _diff,
    _locate,
    _merge,
    actions.create,
    actions.comment,
    actions.edit,
    actions.react,
)
