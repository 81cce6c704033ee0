"""The revisions of a pull request, and their comparison with the base branch."""

import asyncio
from collections.abc import AsyncIterator, Iterable, Iterator, Sequence
from contextlib import asynccontextmanager
from pathlib import Path

import msgspec

from lichen.apps.git.content import HEADS, Repo, Update, parse_update
from lichen.apps.git.issues.rules import Issue, Pull, Revision, revisions_of
from lichen.apps.git.process import read_git, run_git
from lichen.apps.git.repos import bare, checks, queries
from lichen.apps.git.repos.mirror import Mirror, builder_of, open_mirror
from lichen.apps.git.repos.replication import POLL_S, may_arrive
from lichen.apps.git.rules import Claim, in_order
from lichen.apps.git.team.rules import Trust
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import ApiError, Peer
from lichen.text.lines import clean_line
from lichen.words import N_

COMMITS_MAX = 250


class Comparison(msgspec.Struct, frozen=True):
    """A revision in a scratch repository at ``path``, which also has the base branch."""

    path: Path
    base: Mirror
    head: Mirror
    commit: str
    start: str
    """The merge base of the revision and the base branch."""


def pull_of(issue: Issue) -> Pull:
    """Return the branches of a pull request. Raises ApiError for an issue."""
    if issue.pull is None:
        raise ApiError("usage", N_("{id} is an issue, not a pull request.", id=issue.id))
    return issue.pull


def no_branch(name: str) -> ApiError:
    """Return the error for a missing branch."""
    return ApiError("not-found", N_("There is no branch {name}.", name=clean_line(name, 100)))


def missing_base(issue: Issue) -> ApiError:
    """Return the error for a pull request whose base is no branch, with the remedy."""
    hint = N_(
        "The author or a maintainer can choose another base, on the pull request's page or with: "
        "{command}",
        command=f"lichen git pr edit {issue.id[:9]} --base BRANCH",
    )
    return ApiError("not-found", no_branch(pull_of(issue).base).message, hint)


def is_awaited(mirror: Mirror, branch: str) -> bool:
    """Return whether a branch has a newer value whose commits have not arrived."""
    return any(claim.name == HEADS + branch for claim in mirror.resolved.behind)


def lacks_base(mirror: Mirror, issue: Issue) -> bool:
    """Return whether an open pull request is for a branch that is gone, and not just on its way."""
    if issue.pull is None or issue.state != "open":
        return False
    return HEADS + issue.pull.base not in mirror.refs and not is_awaited(mirror, issue.pull.base)


def branches_of(mirror: Mirror) -> list[str]:
    """Return the short names of a repository's branches, the default one first."""
    names = sorted(mirror.refs, key=lambda name: name != mirror.head)
    return [name.removeprefix(HEADS) for name in names if name.startswith(HEADS)]


def possible_bases(mirror: Mirror, issue: Issue) -> list[str]:
    """Return the branches that can become the base of a pull request, the default one first."""
    pull = pull_of(issue)
    # Anybody else's head is a proposal, which may have the name of the branch that it is for.
    is_head_a_branch = issue.author in mirror.trust.counted and mirror.trust.threshold == 1
    head = pull.head if is_head_a_branch and pull.head_repo == issue.repo.id else None
    return [branch for branch in branches_of(mirror) if branch != head]


def head_of(peer: Peer, issue: Issue) -> Repo | None:
    """Return the head repository of a pull request, if it is stored and may be used."""
    head = queries.get_repo(peer, pull_of(issue).head_repo)
    is_usable = head and issue.repo.may_include(head) and not queries.is_blocked(peer, head.owner)
    return head if is_usable else None


def read_revisions(peer: Peer, issues: Iterable[Issue]) -> dict[MsgId, list[Revision]]:
    """Return the revisions of pull requests, using only messages. Blocking."""
    return {issue.id: known for issue, known, _updates in _with_revisions(peer, issues)}


def last_revising_pushes(peer: Peer, issues: Iterable[Issue]) -> Iterator[tuple[Issue, MsgId]]:
    """Yield the pull requests that were revised, each with the push that did so last. Blocking."""
    for issue, known, updates in _with_revisions(peer, issues):
        name = HEADS + pull_of(issue).head
        for each in reversed(updates) if known[1:] else ():
            pushed = (each.refs.get(name), each.author, each.claimed_ms)
            if pushed == (known[-1].commit, known[-1].author, known[-1].created_ms):
                yield issue, each.key
                break


def _with_revisions(
    peer: Peer, issues: Iterable[Issue]
) -> Iterator[tuple[Issue, list[Revision], list[Update]]]:
    """Yield each pull request with its revisions, and the updates of its head repository."""
    updates: dict[MsgId, list[Update]] = {}
    trusts: dict[MsgId, Trust] = {}
    for issue in issues:
        if issue.pull and (head := head_of(peer, issue)):
            if head.id not in updates:
                keys = queries.keys_of(peer, head, "git-update")
                trusts[head.id] = queries.trust_of(peer, head)
                updates[head.id] = in_order(
                    parse_update(each.key, each.author, each.sequence, each.shown_ms, each.content)
                    for each in queries.messages_in(peer, head, keys, trusts[head.id])
                )
            yield issue, revisions_of(issue, updates[head.id], trusts[head.id]), updates[head.id]


async def revisions(peer: Peer, issue: Issue) -> list[Revision]:
    """Return the revisions of one pull request."""
    return (await asyncio.to_thread(read_revisions, peer, [issue])).get(issue.id, [])


async def waiting_merges(mirror: Mirror, issue: Issue, known: Sequence[Revision]) -> list[Claim]:
    """Return the maintainers' proposals that would merge the latest revision of an open request."""
    if not (known and issue.state == "open" and mirror.trust.threshold > 1):
        return []
    return [
        claim
        for claim in mirror.resolved.proposals.values()
        if claim.name == HEADS + pull_of(issue).base and claim.author in mirror.trust.counted
        if await checks.contains(mirror.path, str(claim.sha), known[-1].commit)
    ]


async def mergers_of(peer: Peer, issue: Issue, known: Sequence[Revision]) -> list[FeedId]:
    """Return the maintainers whose merge waits for others."""
    if not known or queries.trust_of(peer, issue.repo).threshold == 1:
        return []
    mirror = await open_mirror(peer, issue.repo)
    return [claim.author for claim in await waiting_merges(mirror, issue, known)]


def pick(known: Sequence[Revision], wanted: str = "") -> Revision:
    """Return a revision by its number or commit; by default the latest. Raises ApiError."""
    if not known:
        raise ApiError(
            "not-found",
            N_("The branch of this pull request is not here."),
            N_("Messages of its repository's owner may be missing, or the repository is private."),
        )
    commits = {each.commit for each in known if len(wanted) > 6 and each.commit.startswith(wanted)}
    if len(commits) > 1:
        raise ApiError("usage", N_("Several ids begin with {text}.", text=wanted))
    for each in reversed(known):
        if wanted in {"", str(each.number)} or each.commit in commits:
            return each
    raise ApiError("not-found", N_("There is no revision {name}.", name=clean_line(wanted, 40)))


async def open_revision(peer: Peer, issue: Issue, wanted: str) -> Revision:
    """Return a revision as ``pick`` does. Raises ApiError, also for an issue."""
    pull_of(issue)
    return pick(await revisions(peer, issue), wanted)


async def fetched(peer: Peer, issue: Issue, revision: Revision, wait_s: float = 0) -> Mirror:
    """Return the head repository once it has a revision. Raises ApiError.

    ``wait_s`` counts from the last byte of a missing pack.
    """
    repo = head_of(peer, issue) or issue.repo
    wait = peer.blobs.begin_wait(wait_s)
    while True:
        mirror = await open_mirror(peer, repo)
        if builder_of(peer, repo.id).record.whole.get(revision.commit) == "commit":
            return mirror
        if not may_arrive(peer, mirror, wait):
            command = f"lichen git sync {repo.url} --from {revision.author}"
            words = N_("The commits of this revision are not here yet.")
            raise ApiError("unreachable", words, N_("Run: {command}", command=command))
        await asyncio.sleep(POLL_S)


@asynccontextmanager
async def compare(
    peer: Peer, issue: Issue, revision: Revision, wait_s: float = 0
) -> AsyncIterator[Comparison]:
    """Yield a revision in a scratch repository that also has its base. Raises ApiError."""
    base = await open_mirror(peer, issue.repo)
    head = await fetched(peer, issue, revision, wait_s)
    if wait_s:
        base = await open_mirror(peer, issue.repo)
    pull = pull_of(issue)
    tips = _tips(peer, base, pull.base)
    if not tips:
        raise missing_base(issue) if lacks_base(base, issue) else no_branch(pull.base)
    if issue.state == "merged" and pull.base != pull.first_base:
        # The new base may have had the revision from its first push on.
        tips = [*_tips(peer, base, pull.first_base)[-1:], *tips]
    with bare.scratch(base.path, head.path) as path:
        start = await _start(path, tips, revision.commit)
        yield Comparison(path, base, head, revision.commit, start)


def _tips(peer: Peer, base: Mirror, branch: str) -> list[str]:
    """Return the successive tips of a branch, the current one last."""
    whole = builder_of(peer, base.repo.id).record.whole
    claimed = [
        claim.sha
        for history in base.lineage
        for claim in history.claims
        if claim.name == HEADS + branch and history.counts(claim)
    ]
    return [sha for sha in (*claimed, base.refs.get(HEADS + branch)) if sha and sha in whole]


async def _start(path: Path, tips: Sequence[str], commit: str) -> str:
    """Return the merge base of a commit with the latest tip that does not contain it."""
    low = 0
    high = len(tips) - 1
    middle = high
    while low < high:
        if await checks.contains(path, tips[middle], commit):
            high = middle - 1
        else:
            low = middle
        middle = (low + high + 1) // 2
    ended = await run_git(path, "merge-base", tips[low], commit)
    if ended.code != 0:
        raise ApiError("invalid", N_("The two branches have no commit in common."))
    return ended.output.decode().strip()


async def commits_of(one: Comparison) -> list[tuple[str, str]]:
    """Return ids and titles of the commits of a revision, newest first."""
    output = await _text(one, "log", f"-{COMMITS_MAX}", "-z", "--format=%H%s", _range(one))
    return [(each[:40], clean_line(each[40:], 200)) for each in output.split("\0") if each]


async def patch_of(one: Comparison) -> str:
    """Return the diff of a revision."""
    return await _text(one, "diff", "-M", one.start, one.commit)


async def range_diff(peer: Peer, issue: Issue, earlier: Revision, one: Comparison) -> str:
    """Return how the commits of a revision differ from those of an earlier one."""
    async with compare(peer, issue, earlier) as other:
        return await _text(one, "range-diff", "--no-color", _range(other), _range(one))


def _range(one: Comparison) -> str:
    return f"{one.start}..{one.commit}"


async def _text(one: Comparison, *arguments: str) -> str:
    output = await read_git(one.path, "-c", "core.quotePath=false", *arguments)
    return output.decode("utf-8", "replace")
