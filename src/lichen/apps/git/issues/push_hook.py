"""The effects of a push on issues and pull requests: ``refs/for/…``, closing keywords, merges.

``remote/actions.py`` calls ``before_push`` for each push of the user, the person whose key this
peer holds. It does two things.

A push to ``refs/for/BASE`` opens a pull request for the branch BASE, or adds a *revision*, a new
last commit, to one of the user's. The commit is published on a *head* branch with a generated name.

For a maintainer's push, their peer works out what is merged and closed, and publishes that as
*items*, the entries of a message's list ``issues``. Readers only apply those items, so they need no
commits to agree. A request is merged when its last revision reaches its base. If the base is gone,
the default branch takes its place. A *closing keyword* such as ``Fixes %Kwa6Ey`` closes an issue
when its commit reaches the default branch.

``push.mirror`` is the repository before the push, and its ``head`` is the default branch. With a
*threshold* above 1, a branch moves only once that many maintainers have pushed the commit. A
*conflict* is a pair of concurrent pushes to one ref: ``chosen`` has set it, and ``other`` has lost.
"""

import asyncio
from collections.abc import Sequence
from itertools import chain

import msgspec

from lichen.apps.git.content import HEADS, REQUEST_PREFIX, REQUESTS, Content, Repo, is_sha
from lichen.apps.git.issues import content, fixes, pulls, queries
from lichen.apps.git.issues.checks import add_checks, doubts_about
from lichen.apps.git.issues.content import ISSUE, PULL, IssueChange
from lichen.apps.git.issues.rules import Issue, branch_links, encode_change, encode_edit
from lichen.apps.git.process import read_git
from lichen.apps.git.remote.push import Push
from lichen.apps.git.repos import checks
from lichen.apps.git.repos.actions import publish_to
from lichen.apps.git.repos.mirror import Mirror, open_mirror
from lichen.apps.git.repos.queries import SHOWN_MAX
from lichen.apps.git.rules import Conflict
from lichen.apps.git.team.reach import unheard
from lichen.feed.canonical import encode_compact
from lichen.feed.refs import feed_key_bytes
from lichen.sdk import ApiError, Peer
from lichen.text.lines import clean_line
from lichen.words import N_, Phrase

TEXT_BYTES_MAX = 3_500
"""The longest text of a request opened by a push. It must fit into an encrypted message."""
CLOSING_COMMITS_MAX = 1_000
"""The number of a push's newest commits with an id in their message that are read."""
_OPTIONS = ("title", "description", "draft", "pr", "head")
"""The push options (``git push -o``) for a push to ``refs/for``. Any other is refused."""
_OpenPulls = list[tuple[Issue, str]]
"""Open pull requests, each with the commit of its latest revision."""


class _Move(msgspec.Struct, frozen=True):
    """How a push, or a change of the team, moves the refs of a repository."""

    tips: dict[str, str]
    """The new values of the refs that it sets."""
    deleted: set[str]
    head: str
    """The full name of the default branch afterwards."""


class _Merge(msgspec.Struct, frozen=True):
    """A pull request whose last revision, ``commit``, has reached a branch."""

    pull: Issue
    commit: str
    branch: str


async def before_push(peer: Peer, push: Push) -> None:
    """Amend a push before any of it is published. Raises ApiError to refuse it."""
    await queries.folded(peer)
    open_pulls = await asyncio.to_thread(_open_pulls, peer, push)
    if peer.id in push.mirror.trust.counted:
        await _record_state_changes(peer, push, open_pulls)
    if len(push.requests) > 1:
        raise ApiError("usage", N_("Push one pull request at a time."))
    for name, sha in push.requests.items():
        head = await _open_or_revise(peer, push, name.removeprefix(REQUESTS), sha or "", open_pulls)
        # Publish the commit on the head branch, and have git report that ref to the user.
        push.refs[HEADS + head] = sha
        push.reported[name] = HEADS + head


def _open_pulls(peer: Peer, push: Push) -> _OpenPulls:
    """Return the repository's open requests that have a revision, with their checks. Blocking."""
    open_pulls = [
        pull for pull in queries.issues_of(peer, push.mirror.repo, PULL) if pull.state == "open"
    ]
    revisions = pulls.read_revisions(peer, open_pulls)
    add_checks(peer, open_pulls)
    return [(pull, revisions[pull.id][-1].commit) for pull in open_pulls if revisions.get(pull.id)]


async def _open_or_revise(
    peer: Peer, push: Push, base: str, sha: str, open_pulls: _OpenPulls
) -> str:
    """Prepare a new pull request or a revision for ``sha``, and return its head branch.

    A new request is published only after the push itself. Raises ApiError.
    """
    repo = push.mirror.repo
    for name in push.options.keys() - {*_OPTIONS}:
        message = N_("There is no push option {name}.", name=clean_line(name, 40))
        raise ApiError(
            "usage", message, N_("Choose one of: {choices}", choices=", ".join(_OPTIONS))
        )
    if HEADS + base not in push.mirror.refs:
        raise _no_base_error(peer, push, base, open_pulls)
    # ``sha`` is empty if the push deletes the ref.
    if not is_sha(sha) or await checks.contains(push.path, push.mirror.refs[HEADS + base], sha):
        raise ApiError("usage", N_("There are no new commits for {name}.", name=base))
    head_prefix = f"{REQUEST_PREFIX}{feed_key_bytes(peer.id).hex()[:6]}-"
    # A push can revise the user's requests for this base, or for one that is gone. Unless ``-o pr``
    # names it, the request must have been opened by a push, as its head's name shows.
    revisable = [
        (issue, last_commit)
        for issue, last_commit in open_pulls
        if issue.author == peer.id
        and issue.pull
        and issue.pull.head_repo == repo.id
        and (issue.pull.base == base or pulls.lacks_base(push.mirror, issue))
        and (issue.pull.head.startswith(head_prefix) or "pr" in push.options)
    ]
    output = await read_git(push.path, "log", "-1", "--format=%s%n%b", sha)
    subject, _, body = output.decode("utf-8", "replace").partition("\n")
    title = push.options.get("title", subject[: content.TITLE_CHARACTERS_MAX])
    if revised := await _pull_to_revise(peer, push, revisable, sha, title):
        if pulls.lacks_base(push.mirror, revised):  # rather than open a second request for it
            raise pulls.missing_base(revised)
        await _check_head(peer, push, pulls.pull_of(revised).head, base, sha)
        push.members |= {"root": revised.id, "branch": [*branch_links(revised)]}
        push.notes.append(N_("Updated pull request {id}", id=revised.id))
        push.notes += await asyncio.to_thread(unheard, peer, repo, revised.id)
        is_renamed = push.options.get("title", revised.title) != revised.title
        if is_renamed or push.options.keys() & {"description", "draft"}:
            push.notes.append(N_("Its text and state are unchanged; see lichen git pr --help."))
        return pulls.pull_of(revised).head
    text = content.encode_text(title, push.options.get("description", body))
    if len(encode_compact(text).encode()) > TEXT_BYTES_MAX:
        message = N_("The description is too long.")
        raise ApiError("limit", message, N_("Give a shorter one with -o description=TEXT."))
    pull_content = content.encode_pull(repo.id, base, repo.id, head_prefix + sha[:8], sha)
    pull_content |= {
        "text": text,
        "draft": push.options.get("draft") not in {None, "false", "no", "0"},
    }

    async def publish() -> None:
        stored = await publish_to(peer, repo, pull_content)
        push.notes.append(N_("Opened pull request {id}", id=stored.key))
        push.notes.append(N_("To update it, push with -o pr={id}", id=stored.key[:9]))
        # Warn the user if no maintainer is known to fetch their feed.
        push.notes += await asyncio.to_thread(unheard, peer, repo, stored.key)

    push.callbacks.append(publish)
    return head_prefix + sha[:8]


def _no_base_error(peer: Peer, push: Push, base: str, open_pulls: _OpenPulls) -> ApiError:
    """Return the error for a push to ``refs/for/BASE`` if there is no such branch."""
    for pull, _last in open_pulls:
        if pull.author == peer.id and pulls.pull_of(pull).base == base:
            return pulls.missing_base(pull)
    hint = N_("Push to {name} instead.", name=REQUESTS + push.mirror.head.removeprefix(HEADS))
    has_default = push.mirror.head in push.mirror.refs
    return ApiError("not-found", pulls.no_branch(base).message, hint if has_default else "")


async def _check_head(peer: Peer, push: Push, head: str, base: str, sha: str) -> None:
    """Refuse to rewrite a branch that others use. Git does not check pushes to ``refs/for``."""
    claim = push.mirror.resolved.chosen.get(HEADS + head)
    # Nothing is overwritten if there is no such branch, or if the user is no maintainer.
    if claim is None or peer.id not in push.mirror.trust.counted:
        return
    is_shared = claim.author != peer.id or head == base or HEADS + head == push.mirror.head
    if is_shared and not await checks.contains(push.path, sha, str(claim.sha)):
        message = N_("{name} has changed in the meantime.", name=head)
        raise ApiError("refused", message, N_("Fetch, and try again."))


async def _pull_to_revise(
    peer: Peer, push: Push, revisable: _OpenPulls, sha: str, title: str
) -> Issue | None:
    """Return the user's pull request that a push revises; None if it opens a new one.

    That is the one named by ``-o pr``. Otherwise it is one with the same title, which survives a
    rebase, or with the pushed commit as its first or last revision. Failing that, and if no title
    is given, it is one whose last revision the push builds on.
    """
    if "pr" in push.options:
        wanted = await queries.open_issue(peer, push.options["pr"])
        if all(pull.id != wanted.id for pull, _last in revisable):
            message = N_(
                "{id} is not your open pull request within this repository for this branch.",
                id=wanted.id,
            )
            raise ApiError("refused", message)
        return wanted
    for pull, last_commit in revisable:
        if sha in {last_commit, pulls.pull_of(pull).first} or pull.title == title:
            return pull
    for pull, last_commit in revisable:
        if "title" not in push.options and await checks.contains(push.path, sha, last_commit):
            return pull
    return None


async def publish_item(peer: Peer, repo: Repo, item: Content) -> None:
    """Publish an item of ``issues`` as a message of its own. Raises ApiError."""
    await publish_to(peer, repo, encode_edit(repo, item))


async def _record_state_changes(peer: Peer, push: Push, open_pulls: _OpenPulls) -> None:
    """Record what a maintainer's push merges, closes and reopens, if it moves the branch.

    If the outcome is known beforehand, the items go into the push's own messages. Otherwise they
    are worked out after it, and published as messages of their own.
    """
    mirror = push.mirror
    intended = _Move(
        tips={name: sha for name, sha in push.refs.items() if is_sha(sha)},
        deleted={name for name, sha in push.refs.items() if sha is None},
        head=mirror.head,
    )
    merges = await _merges(push, intended, open_pulls)
    for merge in merges:
        push.notes += await asyncio.to_thread(doubts_about, peer, merge.pull)
    # With a threshold or a new default branch, only the published push shows what has moved.
    keeps_head = "head" not in push.options and _tip_after(push, intended, mirror.head) is not None
    is_foreseen = mirror.trust.threshold == 1 and keeps_head
    items = await _state_changes(peer, push, intended, open_pulls, merges) if is_foreseen else []
    if items:
        push.members["issues"] = [*items]

    async def finish() -> None:
        after = await open_mirror(peer, mirror.repo)
        if not is_foreseen:
            move = _Move(
                tips={name: after.refs[name] for name in intended.tips if name in after.refs},
                deleted=intended.deleted - after.refs.keys(),
                head=after.head,
            )
            items.extend(
                await _state_changes(
                    peer, push, move, open_pulls, await _merges(push, move, open_pulls)
                )
            )
        for item in items:
            # A push that changes no ref publishes no message that could have carried the items.
            if not (is_foreseen and push.published):
                await publish_item(peer, mirror.repo, item)
            push.notes.append(note_of(item))
        changed_ids = {str(item["link"]) for item in items}
        still_open = [pull for pull, _last in open_pulls if pull.id not in changed_ids]
        push.notes += _lost_base_notes(mirror, after, still_open)

    push.callbacks.append(finish)


def _lost_base_notes(before: Mirror, after: Mirror, open_pulls: Sequence[Issue]) -> list[Phrase]:
    """Return a note with the remedy if a push has deleted the base of open requests."""
    ids = [
        pull.id[:9]
        for pull in open_pulls
        if pulls.lacks_base(after, pull) and not pulls.lacks_base(before, pull)
    ]
    note = N_(
        "These pull requests now need another base: {ids}. Choose it with: {command}",
        ids=", ".join(ids[:SHOWN_MAX]) + (", …" if ids[SHOWN_MAX:] else ""),
        command="lichen git pr edit ID --base BRANCH",
    )
    return [note] if ids else []


async def after_move(peer: Peer, before: Mirror, after: Mirror) -> list[Phrase]:
    """Record what a lower threshold has merged and closed, and return notes for the user.

    ``team/actions.py`` calls it, since lowering the threshold lets waiting proposals move branches
    without any push.
    """
    await queries.folded(peer)
    move = _Move(
        tips={name: sha for name, sha in after.refs.items() if before.refs.get(name) != sha},
        deleted=before.refs.keys() - after.refs.keys(),
        head=after.head,
    )
    # This push is never published. It only gives the functions below the old refs and the objects.
    push = Push(before, after.path, {})
    open_pulls = await asyncio.to_thread(_open_pulls, peer, push)
    items = await _state_changes(
        peer, push, move, open_pulls, await _merges(push, move, open_pulls)
    )
    for item in items:
        await publish_item(peer, after.repo, item)
    return [*map(note_of, items)]


def note_of(item: Content) -> Phrase:
    """Return the sentence that tells the user of an item that a push or a merge has published."""
    issue_id = str(item["link"])
    if item.get("open"):
        return N_("Reopened {id}, because its commits are not in the branch.", id=issue_id)
    return N_("Merged {id}", id=issue_id) if "merged" in item else N_("Closed {id}", id=issue_id)


def _tip_after(push: Push, move: _Move, name: str) -> str | None:
    """Return the value of a ref after a move; None if there is no such ref then."""
    return None if name in move.deleted else move.tips.get(name) or push.mirror.refs.get(name)


def _arrivals(push: Push, move: _Move, pull: Issue) -> tuple[str, str] | None:
    """Return the branch in which a move could merge a request, and the range of commits that count.

    None if the move cannot merge it. Only new commits count: anybody can open requests for old
    ones, and the user's peer would publish an item for each.
    """
    base = HEADS + pulls.pull_of(pull).base
    if base in move.tips:
        return base, _added_range(push, move, base)
    default_tip = _tip_after(push, move, move.head)
    # Deleting the default branch makes any other the default, perhaps the request's own.
    if move.head != push.mirror.head and move.head not in move.tips:
        return None
    if base in move.deleted and base in push.mirror.refs and default_tip:
        # The default branch may have received the request before its base is deleted.
        return move.head, f"{push.mirror.refs[base]}..{default_tip}"
    if pulls.lacks_base(push.mirror, pull) and move.head in move.tips:
        return move.head, _added_range(push, move, move.head)
    return None


async def _merges(push: Push, move: _Move, open_pulls: _OpenPulls) -> list[_Merge]:
    """Return the open pull requests that a move merges."""
    commits_by_range: dict[str, set[str]] = {}
    merges = []
    for pull, last_commit in open_pulls:
        arrivals = _arrivals(push, move, pull)
        if arrivals is None:
            continue
        name, commit_range = arrivals
        if commit_range not in commits_by_range:
            output = await read_git(push.path, "rev-list", commit_range)
            commits_by_range[commit_range] = set(output.decode().split())
        if last_commit in commits_by_range[commit_range]:
            merges.append(_Merge(pull, last_commit, name.removeprefix(HEADS)))
    return merges


async def _state_changes(
    peer: Peer, push: Push, move: _Move, open_pulls: _OpenPulls, merges: Sequence[_Merge]
) -> list[Content]:
    """Return the items for all that a move merges, closes and reopens; one for each issue."""
    mirror = push.mirror
    default = move.head.removeprefix(HEADS)
    items: dict[str, Content] = {}
    for merge in merges:
        merged, *closed = await asyncio.to_thread(
            fixes.merge_items, peer, merge.pull, merge.commit, merge.branch, default
        )
        # A request's own merge wins over its being closed by a keyword.
        items[merge.pull.id] = merged
        for item in closed:
            items.setdefault(str(item["link"]), item)
    # Without anything to close, the commits' messages need not be read.
    has_issues = bool(open_pulls) or await asyncio.to_thread(
        any, queries.issues_of(peer, mirror.repo, ISSUE)
    )
    closing_commits = (
        await _closing_commits(push, move) if has_issues and move.head in move.tips else {}
    )
    for id_prefix, (commit, commit_title) in closing_commits.items():
        issue = await asyncio.to_thread(fixes.issue_with_prefix, peer, mirror.repo, id_prefix)
        if issue and issue.state == "open":
            item = encode_change(issue, IssueChange(open=False, object=commit))
            # ``label`` is git-ssb's member for the commit's title. It is not one of ``labels``.
            items.setdefault(issue.id, {**item, "label": commit_title})
    # The loser of a conflict may have closed issues. Reopen them if the branch still lacks the
    # closing commits after this move.
    for conflict in mirror.resolved.conflicts:
        tip = move.tips.get(conflict.chosen.name) or conflict.chosen.sha
        for issue in await _closed_only_by_loser(peer, push, conflict, str(tip)):
            if not issue.id.startswith(tuple(closing_commits)):  # a rebased commit fixes it again
                items[issue.id] = encode_change(issue, IssueChange(open=True))
    return list(items.values())


async def _closed_only_by_loser(
    peer: Peer, push: Push, conflict: Conflict, tip: str
) -> list[Issue]:
    """Return the issues that are closed only by commits on the losing side of a conflict.

    ``tip`` is the branch's value after the push. A later merge of those commits closes them again.
    """
    mirror = push.mirror
    name = conflict.other.name
    # The two names differ if the conflict is between refs that git cannot both have: a and a/b.
    if not name.startswith(HEADS) or name != conflict.chosen.name:
        return []
    output = await read_git(push.path, "rev-list", f"{tip}..{conflict.other.sha}")
    lost_commits = set(output.decode().split())
    if not lost_commits:
        return []

    def is_undone(issue: Issue) -> bool:
        closed_by = issue.closed_by
        later_events = issue.events[issue.events.index(closed_by) :] if closed_by else []
        # Closing by hand names no commit. That adds None, which is never lost, so it stays closed.
        commits = {event.change.object for event in later_events if event.change.open is False}
        is_merge = issue.pull is not None and issue.state == "merged"
        branch = HEADS + pulls.pull_of(issue).base if is_merge else mirror.head
        return bool(commits) and commits <= lost_commits and branch == name

    all_issues = chain(*(queries.issues_of(peer, mirror.repo, kind) for kind in (ISSUE, PULL)))
    return await asyncio.to_thread(lambda: list(filter(is_undone, all_issues)))


def _added_range(push: Push, move: _Move, name: str) -> str:
    """Return the range of the commits that a move adds to a branch."""
    old = push.mirror.refs.get(name)
    if old is None and name == move.head:  # renaming the default branch adds no commits
        old = push.mirror.refs.get(push.mirror.head)
    return f"{old}..{move.tips[name]}" if old else move.tips[name]


async def _closing_commits(push: Push, move: _Move) -> dict[str, tuple[str, str]]:
    """Return the commit and its title for each id prefix that a new commit closes.

    The commits are those that the move adds to the default branch.
    """
    options = (f"-{CLOSING_COMMITS_MAX}", "-z", "--format=%H%B", "-E", "--grep=%[A-Za-z0-9+/]{6}")
    output = await read_git(push.path, "log", *options, _added_range(push, move, move.head))
    # Each entry is the commit's id, of 40 characters, followed by its message.
    return {
        id_prefix: (entry[:40], clean_line(entry[40:].partition("\n")[0], 100))
        for entry in output.decode("utf-8", "replace").split("\0")
        for id_prefix in content.CLOSING.findall(entry[40:])
    }
