"""The revisions of a pull request, and their comparison with the base branch.

A pull request asks to merge its *head* branch, which may be in a fork, into its *base* branch. Each
commit that the head points to while the request is open is a *revision*. Revisions are read from
the messages of pushes (*updates*), so one can be known before its commits have arrived in a *pack*.

Commits are in a *mirror*, this peer's bare git repository for one repository. Base and head can
have different mirrors, so ``compare`` joins them in a temporary scratch repository.

A ``Claim`` is the value that one push gives one ref. It is a *proposal* if it does not move the
ref: its author is no maintainer, or fewer maintainers than the *threshold* have pushed it.

The pages, methods, actions and the push hook of this package all build on these functions.
"""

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
"""The most commits that are listed for one revision."""


class Comparison(msgspec.Struct, frozen=True):
    """A revision in a scratch repository at ``path``, which also has the base branch."""

    path: Path
    base: Mirror
    """The mirror of the repository that the request is for."""
    head: Mirror
    """The mirror of the repository with the head branch."""
    commit: str
    """The revision's commit."""
    start: str
    """Where the diff starts: the merge base with the base branch, before any merge into that."""


def pull_of(issue: Issue) -> Pull:
    """Return the branches of a pull request. Raises ApiError for an issue."""
    if issue.pull is None:
        raise ApiError("usage", N_("{id} is an issue, not a pull request.", id=issue.id))
    return issue.pull


def no_branch(name: str) -> ApiError:
    """Return the error for a missing branch."""
    return ApiError("not-found", N_("There is no branch {name}.", name=clean_line(name, 100)))


def missing_base(issue: Issue) -> ApiError:
    """Return the error for a pull request whose base branch does not exist, with the remedy."""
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
    # A branch cannot be merged into itself. But the head is one of these branches only if its
    # author's push alone moves a ref. Otherwise it is a proposal, which may have the base's name.
    is_head_a_branch = issue.author in mirror.trust.counted and mirror.trust.threshold == 1
    head = pull.head if is_head_a_branch and pull.head_repo == issue.repo.id else None
    return [branch for branch in branches_of(mirror) if branch != head]


def head_of(peer: Peer, issue: Issue) -> Repo | None:
    """Return the repository that has a pull request's head branch.

    None if it is not stored, if the user blocks its owner, or if some readers of the request may
    not read it: a merge would then show them its commits.
    """
    head = queries.get_repo(peer, pull_of(issue).head_repo)
    is_usable = head and issue.repo.may_include(head) and not queries.is_blocked(peer, head.owner)
    return head if is_usable else None


def read_revisions(peer: Peer, issues: Iterable[Issue]) -> dict[MsgId, list[Revision]]:
    """Return the revisions of pull requests by their ids, using only messages. Blocking.

    Issues, and requests for which ``head_of`` gives None, have no entry.
    """
    return {issue.id: revisions for issue, revisions, _updates in _with_revisions(peer, issues)}


def last_revising_pushes(peer: Peer, issues: Iterable[Issue]) -> Iterator[tuple[Issue, MsgId]]:
    """Yield the pull requests that were revised, each with the push that did so last. Blocking."""
    for issue, revisions, updates in _with_revisions(peer, issues):
        head_ref = HEADS + pull_of(issue).head
        if len(revisions) < 2:
            continue
        latest = revisions[-1]
        # A revision does not name its push, so that is found by commit, author and time.
        for update in reversed(updates):
            pushed = (update.refs.get(head_ref), update.author, update.claimed_ms)
            if pushed == (latest.commit, latest.author, latest.created_ms):
                yield issue, update.key
                break


def _with_revisions(
    peer: Peer, issues: Iterable[Issue]
) -> Iterator[tuple[Issue, list[Revision], list[Update]]]:
    """Yield each pull request with its revisions, and the updates of its head repository.

    The updates of each repository are read only once.
    """
    updates: dict[MsgId, list[Update]] = {}
    trusts: dict[MsgId, Trust] = {}
    for issue in issues:
        if issue.pull and (head := head_of(peer, issue)):
            if head.id not in updates:
                update_ids = queries.keys_of(peer, head, "git-update")
                trusts[head.id] = queries.trust_of(peer, head)
                updates[head.id] = in_order(
                    parse_update(
                        message.key,
                        message.author,
                        message.sequence,
                        message.shown_ms,
                        message.content,
                    )
                    for message in queries.messages_in(peer, head, update_ids, trusts[head.id])
                )
            yield issue, revisions_of(issue, updates[head.id], trusts[head.id]), updates[head.id]


async def revisions(peer: Peer, issue: Issue) -> list[Revision]:
    """Return the revisions of a pull request, oldest first.

    The list is empty for an issue, if ``head_of`` gives None, or if no commit of the head is known.
    """
    return (await asyncio.to_thread(read_revisions, peer, [issue])).get(issue.id, [])


async def waiting_merges(
    mirror: Mirror, issue: Issue, revisions: Sequence[Revision]
) -> list[Claim]:
    """Return the maintainers' proposals that would merge the latest revision of an open request."""
    if not (revisions and issue.state == "open" and mirror.trust.threshold > 1):
        return []
    return [
        claim
        for claim in mirror.resolved.proposals.values()
        if claim.name == HEADS + pull_of(issue).base and claim.author in mirror.trust.counted
        if await checks.contains(mirror.path, str(claim.sha), revisions[-1].commit)
    ]


async def mergers_of(peer: Peer, issue: Issue, revisions: Sequence[Revision]) -> list[FeedId]:
    """Return the maintainers who have proposed a merge that has yet to reach the threshold."""
    if not revisions or queries.trust_of(peer, issue.repo).threshold == 1:
        return []
    mirror = await open_mirror(peer, issue.repo)
    return [claim.author for claim in await waiting_merges(mirror, issue, revisions)]


def pick(revisions: Sequence[Revision], wanted: str = "") -> Revision:
    """Return a revision by its number or commit; by default the latest. Raises ApiError."""
    if not revisions:
        raise ApiError(
            "not-found",
            N_("The branch of this pull request is not here."),
            N_("Messages of its repository's owner may be missing, or the repository is private."),
        )
    # Up to six characters are taken for a revision's number, and not for the start of a commit.
    commits = {
        revision.commit
        for revision in revisions
        if len(wanted) > 6 and revision.commit.startswith(wanted)
    }
    if len(commits) > 1:
        raise ApiError("usage", N_("Several ids begin with {text}.", text=wanted))
    # A commit can be several revisions, if the branch has returned to it. The last one is meant.
    for revision in reversed(revisions):
        if wanted in {"", str(revision.number)} or revision.commit in commits:
            return revision
    raise ApiError("not-found", N_("There is no revision {name}.", name=clean_line(wanted, 40)))


async def open_revision(peer: Peer, issue: Issue, wanted: str) -> Revision:
    """Return a revision as ``pick`` does. Raises ApiError, also for an issue."""
    pull_of(issue)
    return pick(await revisions(peer, issue), wanted)


async def wait_for_commits(
    peer: Peer, issue: Issue, revision: Revision, wait_s: float = 0
) -> Mirror:
    """Return the mirror of the head repository once it has a revision's commits.

    ``wait_s`` counts from the last byte of a missing pack; with 0 there is no wait. Raises ApiError
    if the commits do not arrive.
    """
    repo = head_of(peer, issue) or issue.repo
    wait = peer.blobs.begin_wait(wait_s)
    while True:
        mirror = await open_mirror(peer, repo)
        # ``whole`` has the type of each object that is here with its complete history.
        if builder_of(peer, repo.id).record.whole.get(revision.commit) == "commit":
            return mirror
        if not may_arrive(peer, mirror, wait):
            command = f"lichen git sync {repo.url} --from {revision.author}"
            message = N_("The commits of this revision are not here yet.")
            raise ApiError("unreachable", message, N_("Run: {command}", command=command))
        await asyncio.sleep(POLL_S)


@asynccontextmanager
async def compare(
    peer: Peer, issue: Issue, revision: Revision, wait_s: float = 0
) -> AsyncIterator[Comparison]:
    """Yield a revision in a scratch repository that also has its base. Raises ApiError.

    The scratch repository is deleted when the block ends. ``wait_s`` is as for
    ``wait_for_commits``.
    """
    base = await open_mirror(peer, issue.repo)
    head = await wait_for_commits(peer, issue, revision, wait_s)
    if wait_s:  # the base may have moved during the wait
        base = await open_mirror(peer, issue.repo)
    pull = pull_of(issue)
    tips = _tips(peer, base, pull.base)
    if not tips:
        raise missing_base(issue) if lacks_base(base, issue) else no_branch(pull.base)
    if issue.state == "merged" and pull.base != pull.first_base:
        # The new base may have had the revision from its first push on, which would give an empty
        # diff. The last tip of the original base then serves as the state before the merge.
        tips = [*_tips(peer, base, pull.first_base)[-1:], *tips]
    with bare.scratch(base.path, head.path) as path:
        start = await _diff_start(path, tips, revision.commit)
        yield Comparison(path, base, head, revision.commit, start)


def _tips(peer: Peer, base: Mirror, branch: str) -> list[str]:
    """Return the commits that maintainers have pushed to a branch, and last its current tip.

    Those that have not fully arrived are left out. A deleted branch still has its earlier tips.
    """
    whole = builder_of(peer, base.repo.id).record.whole
    claimed = [
        claim.sha
        for history in base.lineage
        for claim in history.claims
        if claim.name == HEADS + branch and history.counts(claim)
    ]
    return [sha for sha in (*claimed, base.refs.get(HEADS + branch)) if sha and sha in whole]


async def _diff_start(path: Path, tips: Sequence[str], commit: str) -> str:
    """Return the merge base of a commit with the latest tip that does not contain it.

    After a merge the current tip contains the commit, and a diff from there would be empty. If all
    tips contain it, the first is used.
    """
    # Bisect, assuming that later tips keep the commit. The current tip is tried first, which
    # settles it for a request that is not merged.
    low = 0
    high = len(tips) - 1
    middle = high
    while low < high:
        if await checks.contains(path, tips[middle], commit):
            high = middle - 1
        else:
            low = middle
        middle = (low + high + 1) // 2
    git_result = await run_git(path, "merge-base", tips[low], commit)
    if git_result.code != 0:
        raise ApiError("invalid", N_("The two branches have no commit in common."))
    return git_result.output.decode().strip()


async def commits_of(comparison: Comparison) -> list[tuple[str, str]]:
    """Return ids and titles of the commits of a revision, newest first."""
    output = await _git_text(
        comparison, "log", f"-{COMMITS_MAX}", "-z", "--format=%H%s", _range(comparison)
    )
    return [(entry[:40], clean_line(entry[40:], 200)) for entry in output.split("\0") if entry]


async def patch_of(comparison: Comparison) -> str:
    """Return the diff of a revision."""
    return await _git_text(comparison, "diff", "-M", comparison.start, comparison.commit)


async def range_diff(peer: Peer, issue: Issue, earlier: Revision, comparison: Comparison) -> str:
    """Return how the commits of a revision differ from those of an earlier one."""
    async with compare(peer, issue, earlier) as earlier_comparison:
        return await _git_text(
            comparison, "range-diff", "--no-color", _range(earlier_comparison), _range(comparison)
        )


def _range(comparison: Comparison) -> str:
    return f"{comparison.start}..{comparison.commit}"


async def _git_text(comparison: Comparison, *arguments: str) -> str:
    """Run git in the scratch repository, and return its output with non-ASCII paths unescaped."""
    output = await read_git(comparison.path, "-c", "core.quotePath=false", *arguments)
    return output.decode("utf-8", "replace")
