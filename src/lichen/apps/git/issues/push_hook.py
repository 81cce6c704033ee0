"""The effects of a push on issues and pull requests: ``refs/for/…``, closing keywords, merges.

The peer of the maintainer who pushes works out what is merged and closed, and publishes that as
items of ``issues``. Readers only apply those items, so they need no commits to agree.

A request is merged when its last revision reaches its base. If the base is gone, the default branch
takes its place.
"""

import asyncio
from collections.abc import Sequence
from itertools import chain

import msgspec

from lichen.apps.git.content import HEADS, REQUEST_PREFIX, REQUESTS, Content, Repo, is_sha
from lichen.apps.git.issues import content, fixes, pulls, queries
from lichen.apps.git.issues.checks import add_checks, doubts_about
from lichen.apps.git.issues.content import ISSUE, PULL, IssueChange
from lichen.apps.git.issues.rules import Issue, encode_change, encode_edit, latest_of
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
"""The text of a pull request opened by a push. It must fit into a message, even if encrypted."""
CLOSING_COMMITS_MAX = 1_000
"""The number of a push's newest commits with an id in their message that are read."""
_OPTIONS = ("title", "description", "draft", "pr", "head")
_Open = list[tuple[Issue, str]]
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
    offered = await asyncio.to_thread(_open_pulls, peer, push)
    if peer.id in push.mirror.trust.counted:
        await _close(peer, push, offered)
    if len(push.requests) > 1:
        raise ApiError("usage", N_("Push one pull request at a time."))
    for name, sha in push.requests.items():
        head = await _request(peer, push, name.removeprefix(REQUESTS), sha or "", offered)
        push.refs[HEADS + head] = sha
        push.reported[name] = HEADS + head


def _open_pulls(peer: Peer, push: Push) -> _Open:
    found = [
        each for each in queries.issues_of(peer, push.mirror.repo, PULL) if each.state == "open"
    ]
    known = pulls.read_revisions(peer, found)
    add_checks(peer, found)
    return [(each, known[each.id][-1].commit) for each in found if known.get(each.id)]


async def _request(peer: Peer, push: Push, base: str, sha: str, offered: _Open) -> str:
    """Prepare a pull request or a revision; return its head branch."""
    repo = push.mirror.repo
    for name in push.options.keys() - {*_OPTIONS}:
        words = N_("There is no push option {name}.", name=clean_line(name, 40))
        raise ApiError("usage", words, N_("Choose one of: {choices}", choices=", ".join(_OPTIONS)))
    if HEADS + base not in push.mirror.refs:
        raise _no_base(peer, push, base, offered)
    if not is_sha(sha) or await checks.contains(push.path, push.mirror.refs[HEADS + base], sha):
        raise ApiError("usage", N_("There are no new commits for {name}.", name=base))
    prefix = f"{REQUEST_PREFIX}{feed_key_bytes(peer.id).hex()[:6]}-"
    own = [
        (each, last)
        for each, last in offered
        if each.author == peer.id
        and each.pull
        and each.pull.head_repo == repo.id
        and (each.pull.base == base or pulls.lacks_base(push.mirror, each))
        and (each.pull.head.startswith(prefix) or "pr" in push.options)
    ]
    output = await read_git(push.path, "log", "-1", "--format=%s%n%b", sha)
    subject, _, body = output.decode("utf-8", "replace").partition("\n")
    title = push.options.get("title", subject[: content.TITLE_CHARACTERS_MAX])
    if revised := await _revised(peer, push, own, sha, title):
        if pulls.lacks_base(push.mirror, revised):  # rather than open a second request for it
            raise pulls.missing_base(revised)
        await _check_head(peer, push, pulls.pull_of(revised).head, base, sha)
        push.members |= {"root": revised.id, "branch": [*latest_of(revised)]}
        push.notes.append(N_("Updated pull request {id}", id=revised.id))
        push.notes += await asyncio.to_thread(unheard, peer, repo, revised.id)
        is_renamed = push.options.get("title", revised.title) != revised.title
        if is_renamed or push.options.keys() & {"description", "draft"}:
            push.notes.append(N_("Its text and state are unchanged; see lichen git pr --help."))
        return pulls.pull_of(revised).head
    text = content.encode_text(title, push.options.get("description", body))
    if len(encode_compact(text).encode()) > TEXT_BYTES_MAX:
        words = N_("The description is too long.")
        raise ApiError("limit", words, N_("Give a shorter one with -o description=TEXT."))
    pull = content.encode_pull(repo.id, base, repo.id, prefix + sha[:8], sha)
    pull |= {"text": text, "draft": push.options.get("draft") not in {None, "false", "no", "0"}}

    async def publish() -> None:
        stored = await publish_to(peer, repo, pull)
        push.notes.append(N_("Opened pull request {id}", id=stored.key))
        push.notes.append(N_("To update it, push with -o pr={id}", id=stored.key[:9]))
        push.notes += await asyncio.to_thread(unheard, peer, repo, stored.key)

    push.callbacks.append(publish)
    return prefix + sha[:8]


def _no_base(peer: Peer, push: Push, base: str, offered: _Open) -> ApiError:
    """Return the error for a push to ``refs/for/BASE`` if there is no such branch."""
    for pull, _last in offered:
        if pull.author == peer.id and pulls.pull_of(pull).base == base:
            return pulls.missing_base(pull)
    hint = N_("Push to {name} instead.", name=REQUESTS + push.mirror.head.removeprefix(HEADS))
    has_default = push.mirror.head in push.mirror.refs
    return ApiError("not-found", pulls.no_branch(base).message, hint if has_default else "")


async def _check_head(peer: Peer, push: Push, head: str, base: str, sha: str) -> None:
    """Refuse to rewrite a branch that others use. Git does not check pushes to ``refs/for``."""
    claim = push.mirror.resolved.chosen.get(HEADS + head)
    if claim is None or peer.id not in push.mirror.trust.counted:
        return
    is_shared = claim.author != peer.id or head == base or HEADS + head == push.mirror.head
    if is_shared and not await checks.contains(push.path, sha, str(claim.sha)):
        words = N_("{name} has changed in the meantime.", name=head)
        raise ApiError("refused", words, N_("Fetch, and try again."))


async def _revised(peer: Peer, push: Push, own: _Open, sha: str, title: str) -> Issue | None:
    """Return the owner's pull request that a push revises, if any."""
    if "pr" in push.options:
        wanted = await queries.open_issue(peer, push.options["pr"])
        if all(each.id != wanted.id for each, _last in own):
            words = N_(
                "{id} is not your open pull request within this repository for this branch.",
                id=wanted.id,
            )
            raise ApiError("refused", words)
        return wanted
    for each, last in own:
        if sha in {last, pulls.pull_of(each).first} or each.title == title:
            return each
    for each, last in own:
        if "title" not in push.options and await checks.contains(push.path, sha, last):
            return each
    return None


async def publish_item(peer: Peer, repo: Repo, item: Content) -> None:
    """Publish an item of ``issues`` as a message of its own. Raises ApiError."""
    await publish_to(peer, repo, encode_edit(repo, item))


async def _close(peer: Peer, push: Push, offered: _Open) -> None:
    """Record what a maintainer's push merges and closes, if it moves the branch."""
    mirror = push.mirror
    intended = _Move(
        tips={name: sha for name, sha in push.refs.items() if is_sha(sha)},
        deleted={name for name, sha in push.refs.items() if sha is None},
        head=mirror.head,
    )
    merges = await _merges(push, intended, offered)
    for merge in merges:
        push.notes += await asyncio.to_thread(doubts_about, peer, merge.pull)
    # With a threshold or a new default branch, only the published push shows what has moved.
    keeps_head = "head" not in push.options and _tip_after(push, intended, mirror.head) is not None
    is_foreseen = mirror.trust.threshold == 1 and keeps_head
    items = await _ended(peer, push, intended, offered, merges) if is_foreseen else []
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
                await _ended(peer, push, move, offered, await _merges(push, move, offered))
            )
        for item in items:
            if not (is_foreseen and push.published):
                await publish_item(peer, mirror.repo, item)
            push.notes.append(note_of(item))
        ended = {str(item["link"]) for item in items}
        still_open = [pull for pull, _last in offered if pull.id not in ended]
        push.notes += _lost_bases(mirror, after, still_open)

    push.callbacks.append(finish)


def _lost_bases(before: Mirror, after: Mirror, open_pulls: Sequence[Issue]) -> list[Phrase]:
    """Return a note with the remedy if a push has deleted the base of open requests."""
    ids = [
        pull.id[:9]
        for pull in open_pulls
        if pulls.lacks_base(after, pull) and not pulls.lacks_base(before, pull)
    ]
    words = N_(
        "These pull requests now need another base: {ids}. Choose it with: {command}",
        ids=", ".join(ids[:SHOWN_MAX]) + (", …" if ids[SHOWN_MAX:] else ""),
        command="lichen git pr edit ID --base BRANCH",
    )
    return [words] if ids else []


async def after_move(peer: Peer, before: Mirror, after: Mirror) -> list[Phrase]:
    """Record what has been merged and closed without a push, by a lower threshold."""
    await queries.folded(peer)
    move = _Move(
        tips={name: sha for name, sha in after.refs.items() if before.refs.get(name) != sha},
        deleted=before.refs.keys() - after.refs.keys(),
        head=after.head,
    )
    push = Push(before, after.path, {})
    offered = await asyncio.to_thread(_open_pulls, peer, push)
    items = await _ended(peer, push, move, offered, await _merges(push, move, offered))
    for item in items:
        await publish_item(peer, after.repo, item)
    return [*map(note_of, items)]


def note_of(item: Content) -> Phrase:
    """Return the sentence that tells the user of an item that a push or a merge has published."""
    key = str(item["link"])
    if item.get("open"):
        return N_("Reopened {id}, because its commits are not in the branch.", id=key)
    return N_("Merged {id}", id=key) if "merged" in item else N_("Closed {id}", id=key)


def _tip_after(push: Push, move: _Move, name: str) -> str | None:
    """Return the value of a ref after a move; None if there is no such ref then."""
    return None if name in move.deleted else move.tips.get(name) or push.mirror.refs.get(name)


def _arrivals(push: Push, move: _Move, pull: Issue) -> tuple[str, str] | None:
    """Return the branch in which a move could merge a request, and the range of commits that count.

    Only new commits count: anybody can propose old ones, and the owner publishes each item.
    """
    base = HEADS + pulls.pull_of(pull).base
    if base in move.tips:
        return base, _new_in(push, move, base)
    default_tip = _tip_after(push, move, move.head)
    # Deleting the default branch makes any other the default, perhaps the request's own.
    if move.head != push.mirror.head and move.head not in move.tips:
        return None
    if base in move.deleted and base in push.mirror.refs and default_tip:
        # The default branch may have received the request before its base is deleted.
        return move.head, f"{push.mirror.refs[base]}..{default_tip}"
    if pulls.lacks_base(push.mirror, pull) and move.head in move.tips:
        return move.head, _new_in(push, move, move.head)
    return None


async def _merges(push: Push, move: _Move, offered: _Open) -> list[_Merge]:
    """Return the open pull requests that a move merges."""
    commits: dict[str, set[str]] = {}
    merges = []
    for pull, last in offered:
        arrivals = _arrivals(push, move, pull)
        if arrivals is None:
            continue
        name, commit_range = arrivals
        if commit_range not in commits:
            output = await read_git(push.path, "rev-list", commit_range)
            commits[commit_range] = set(output.decode().split())
        if last in commits[commit_range]:
            merges.append(_Merge(pull, last, name.removeprefix(HEADS)))
    return merges


async def _ended(
    peer: Peer, push: Push, move: _Move, offered: _Open, merges: Sequence[_Merge]
) -> list[Content]:
    """Return the items for all that a move merges, closes and reopens; one for each issue."""
    mirror = push.mirror
    default = move.head.removeprefix(HEADS)
    items: dict[str, Content] = {}
    for merge in merges:
        merged, *closed = await asyncio.to_thread(
            fixes.merge_items, peer, merge.pull, merge.commit, merge.branch, default
        )
        items[merge.pull.id] = merged
        for item in closed:
            items.setdefault(str(item["link"]), item)
    has_issues = bool(offered) or await asyncio.to_thread(
        any, queries.issues_of(peer, mirror.repo, ISSUE)
    )
    closing = await _closing(push, move) if has_issues and move.head in move.tips else {}
    for id_prefix, (commit, title) in closing.items():
        issue = await asyncio.to_thread(fixes.issue_with_prefix, peer, mirror.repo, id_prefix)
        if issue and issue.state == "open":
            item = encode_change(issue, IssueChange(open=False, object=commit))
            items.setdefault(issue.id, {**item, "label": title})
    for conflict in mirror.resolved.conflicts:
        tip = move.tips.get(conflict.chosen.name) or conflict.chosen.sha
        for issue in await _closed_in_vain(peer, push, conflict, str(tip)):
            if not issue.id.startswith(tuple(closing)):  # a rebased commit fixes it again
                items[issue.id] = encode_change(issue, IssueChange(open=True))
    return list(items.values())


async def _closed_in_vain(peer: Peer, push: Push, conflict: Conflict, tip: str) -> list[Issue]:
    """Return what only the loser of a conflict has closed. Merging it closes them again."""
    mirror = push.mirror
    name = conflict.other.name
    if not name.startswith(HEADS) or name != conflict.chosen.name:
        return []
    output = await read_git(push.path, "rev-list", f"{tip}..{conflict.other.sha}")
    lost = set(output.decode().split())

    def is_undone(issue: Issue) -> bool:
        end = issue.closed_by
        closings = issue.events[issue.events.index(end) :] if end else []
        commits = {each.change.object for each in closings if each.change.open is False}
        is_merge = issue.pull is not None and issue.state == "merged"
        branch = HEADS + pulls.pull_of(issue).base if is_merge else mirror.head
        return bool(commits) and commits <= lost and branch == name

    every = chain(*(queries.issues_of(peer, mirror.repo, kind) for kind in (ISSUE, PULL)))
    return await asyncio.to_thread(lambda: list(filter(is_undone, every))) if lost else []


def _new_in(push: Push, move: _Move, name: str) -> str:
    """Return the range of the commits that a move adds to a branch."""
    old = push.mirror.refs.get(name)
    if old is None and name == move.head:  # renaming the default branch adds no commits
        old = push.mirror.refs.get(push.mirror.head)
    return f"{old}..{move.tips[name]}" if old else move.tips[name]


async def _closing(push: Push, move: _Move) -> dict[str, tuple[str, str]]:
    """Map the id prefixes that the default branch's new commits close to commit and title."""
    options = (f"-{CLOSING_COMMITS_MAX}", "-z", "--format=%H%B", "-E", "--grep=%[A-Za-z0-9+/]{6}")
    output = await read_git(push.path, "log", *options, _new_in(push, move, move.head))
    return {
        start: (each[:40], clean_line(each[40:].partition("\n")[0], 100))
        for each in output.decode("utf-8", "replace").split("\0")
        for start in content.CLOSING.findall(each[40:])
    }
