"""The ``git.issues.*`` and ``git.pulls.*`` methods. ``api.py`` documents them.

The app's ``service.py`` includes ``METHODS`` in its table. ``method_table`` finds each method's
name through the type of its request. The methods that only publish are the functions of
``actions.py`` themselves.

Issues are read from messages alone. Branches and commits need the *mirror*, this peer's bare git
repository, and opening that can run git and write to the disk. A *revision* is a commit that a pull
request's branch has pointed to, and the *base* is the branch that it is to be merged into.

``queries.folded`` waits for the indexes to catch up with the log. ``WAIT_S`` is how long to wait
for commits that are still being fetched, counted from their last byte.
"""

import asyncio
from collections.abc import AsyncIterator
from contextlib import suppress

from msgspec.structs import asdict

from lichen.apps.git.content import HEADS
from lichen.apps.git.issues import actions, api, fixes, missing, pulls, queries
from lichen.apps.git.issues.content import ISSUE, PULL
from lichen.apps.git.issues.rules import Event
from lichen.apps.git.limits import WAIT_S
from lichen.apps.git.repos.mirror import open_mirror
from lichen.apps.git.repos.queries import open_repo, trust_of
from lichen.apps.git.repos.status import encode_phrases
from lichen.sdk import EVERYTHING, ApiError, Peer, method_table

PIECE_CHARACTERS = 8_000
"""A diff is sent in pieces, each of which fits into a packet of the local socket."""


async def _list(peer: Peer, request: api.ListIssues) -> AsyncIterator[api.ListedIssue]:
    await queries.folded(peer)
    repo = await open_repo(peer, request.repo)
    before = EVERYTHING if request.before is None else request.before
    issues = queries.issues_of(peer, repo, PULL if request.pulls else ISSUE, before)
    filters = {name: getattr(request, name) for name in ("state", "label", "assignee", "search")}
    matches = await asyncio.to_thread(queries.filter_issues, peer, issues, request.limit, **filters)
    mirror = None
    # The mirror is needed only to say whether an open request's base still exists.
    if any(issue.pull and issue.state == "open" for issue in matches):
        with suppress(ApiError):  # a list can be read without git, and on a full disk
            mirror = await open_mirror(peer, repo)
    for issue in matches:
        lacks_base = mirror is not None and pulls.lacks_base(mirror, issue)
        yield api.ListedIssue(**asdict(issue), lacks_base=lacks_base)


async def _list_missing(peer: Peer, request: api.ListMissing) -> AsyncIterator[api.MissingIssue]:
    await queries.folded(peer)
    repo = await open_repo(peer, request.repo)
    kind = PULL if request.pulls else ISSUE
    for issue in await asyncio.to_thread(missing.missing_in, peer, repo, kind):
        yield issue


async def _read(peer: Peer, request: api.Read) -> AsyncIterator[api.IssueWithRevisions | Event]:
    issue = await queries.open_issue(peer, request.id)
    await asyncio.to_thread(queries.add_reactions, peer, issue)
    lacks_base = False
    closes = []
    if issue.pull and issue.state == "open":
        with suppress(ApiError):  # a discussion can be read without git, and on a full disk
            mirror = await open_mirror(peer, issue.repo)
            lacks_base = pulls.lacks_base(mirror, issue)
            default_branch = mirror.head.removeprefix(HEADS)
            closes = await asyncio.to_thread(fixes.closes_of, peer, issue, default_branch)
    # The events follow as items of their own, so the first item is sent without them.
    events = issue.events
    issue.events = []
    trust = await asyncio.to_thread(trust_of, peer, issue.repo)
    revisions = await pulls.revisions(peer, issue)
    yield api.IssueWithRevisions(
        **asdict(issue),
        revisions=revisions,
        maintainers=[trust.owner, *trust.named],
        mergers=await pulls.mergers_of(peer, issue, revisions),
        lacks_base=lacks_base,
        closes=closes,
        fixes=await asyncio.to_thread(fixes.fixes_for, peer, issue),
    )
    for event in events:
        yield event


async def _diff(peer: Peer, request: api.GetDiff) -> AsyncIterator[api.DiffPiece]:
    issue = await queries.open_issue(peer, request.id)
    pulls.pull_of(issue)  # raises for an issue
    revisions = await pulls.revisions(peer, issue)
    async with pulls.compare(
        peer, issue, pulls.pick(revisions, request.revision), WAIT_S
    ) as comparison:
        if request.since:
            text = await pulls.range_diff(
                peer, issue, pulls.pick(revisions, request.since), comparison
            )
        else:
            text = await pulls.patch_of(comparison)
    for start in range(0, len(text), PIECE_CHARACTERS):
        yield api.DiffPiece(text[start : start + PIECE_CHARACTERS])


async def _locate(peer: Peer, request: api.Locate) -> api.Located:
    issue = await queries.open_issue(peer, request.id)
    revision = await pulls.open_revision(peer, issue, request.revision)
    mirror = await pulls.wait_for_commits(peer, issue, revision, WAIT_S)
    return api.Located(**asdict(revision), id=issue.id, path=str(mirror.path))


async def _merge(peer: Peer, request: api.Merge) -> api.Merged:
    issue = await queries.open_issue(peer, request.id)
    request.check_recps(issue.repo)
    push = await actions.merge(peer, issue, request.revision)
    state = (await queries.open_issue(peer, issue.id)).state
    return api.Merged(issue.id, state, push.refs, encode_phrases(push.notes))


METHODS = method_table(
    _list,
    _list_missing,
    _read,
    _diff,
    _locate,
    _merge,
    actions.create,
    actions.comment,
    actions.edit,
    actions.react,
)
