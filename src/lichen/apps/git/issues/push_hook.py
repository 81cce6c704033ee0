"""The effects of a push on issues and pull requests: ``refs/for/…``, closing keywords, merges."""

import asyncio
from collections.abc import Mapping
from itertools import chain

from lichen.apps.git.content import HEADS, REQUEST_PREFIX, REQUESTS, Content, Repo, is_sha
from lichen.apps.git.issues import content, pulls, queries
from lichen.apps.git.issues.checks import add_checks, doubts_about
from lichen.apps.git.issues.content import ISSUE, PULL, IssueChange
from lichen.apps.git.issues.rules import Issue, encode_change, latest_of
from lichen.apps.git.process import read_git
from lichen.apps.git.remote.push import Push
from lichen.apps.git.repos import checks
from lichen.apps.git.repos.actions import publish_to
from lichen.apps.git.repos.mirror import Mirror, open_mirror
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
        raise pulls.no_branch(base)
    if not is_sha(sha) or await checks.contains(push.path, push.mirror.refs[HEADS + base], sha):
        raise ApiError("usage", N_("There are no new commits for {name}.", name=base))
    prefix = f"{REQUEST_PREFIX}{feed_key_bytes(peer.id).hex()[:6]}-"
    own = [
        (each, last)
        for each, last in offered
        if each.author == peer.id
        and each.pull
        and (each.pull.head_repo, each.pull.base) == (repo.id, base)
        and (each.pull.head.startswith(prefix) or "pr" in push.options)
    ]
    output = await read_git(push.path, "log", "-1", "--format=%s%n%b", sha)
    subject, _, body = output.decode("utf-8", "replace").partition("\n")
    title = push.options.get("title", subject[: content.TITLE_CHARACTERS_MAX])
    if revised := await _revised(peer, push, own, sha, title):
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


def merged_item(pull: Issue, commit: str) -> Content:
    """Return the item of ``issues`` that marks a revision as merged."""
    return encode_change(pull, IssueChange(open=False, merged=True, object=commit))


async def publish_item(peer: Peer, repo: Repo, item: Content) -> None:
    """Publish an item of ``issues`` as a message of its own. Raises ApiError."""
    await publish_to(peer, repo, {"type": "issue-edit", "root": item["link"], "issues": [item]})


async def _close(peer: Peer, push: Push, offered: _Open) -> None:
    """Record what a maintainer's push merges and closes, if it moves the branch."""
    repo = push.mirror.repo
    refs = {name: sha for name, sha in push.refs.items() if is_sha(sha)}
    is_decisive = push.mirror.trust.threshold == 1
    added = await _added(push, refs, offered)
    for each, last in offered:
        if last in added.get(HEADS + pulls.pull_of(each).base, ()):
            push.notes += await asyncio.to_thread(doubts_about, peer, each)
    items = await _ended(peer, push, refs, offered, added) if is_decisive else []
    if items:
        push.members["issues"] = [*items]

    async def finish() -> None:
        if not is_decisive:
            after = (await open_mirror(peer, repo)).refs
            agreed = {name: after[name] for name in refs if name in after}
            moved = await _added(push, agreed, offered)
            items.extend(await _ended(peer, push, agreed, offered, moved))
        for item in items:
            if not (is_decisive and push.published):
                await publish_item(peer, repo, item)
            push.notes.append(_note_of(item))

    push.callbacks.append(finish)


async def after_move(peer: Peer, before: Mirror, after: Mirror) -> list[Phrase]:
    """Record what has been merged and closed without a push, by a lower threshold."""
    await queries.folded(peer)
    refs = {name: sha for name, sha in after.refs.items() if before.refs.get(name) != sha}
    push = Push(before, after.path, {})
    offered = await asyncio.to_thread(_open_pulls, peer, push)
    items = await _ended(peer, push, refs, offered, await _added(push, refs, offered))
    for item in items:
        await publish_item(peer, after.repo, item)
    return [*map(_note_of, items)]


def _note_of(item: Content) -> Phrase:
    key = str(item["link"])
    if item.get("open"):
        return N_("Reopened {id}, because its commits are not in the branch.", id=key)
    return N_("Merged {id}", id=key) if "merged" in item else N_("Closed {id}", id=key)


async def _added(push: Push, refs: Mapping[str, str], offered: _Open) -> dict[str, set[str]]:
    """Return the new commits of the branches that pull requests are for.

    Only those count: anybody can propose old ones, and the owner publishes each item.
    """
    added = {}
    for name in refs.keys() & {HEADS + pulls.pull_of(each).base for each, _last in offered}:
        output = await read_git(push.path, "rev-list", _new_in(push, name, refs[name]))
        added[name] = set(output.decode().split())
    return added


async def _ended(
    peer: Peer, push: Push, refs: Mapping[str, str], offered: _Open, added: Mapping[str, set[str]]
) -> list[Content]:
    mirror = push.mirror
    items = {}
    for each, last in offered:
        if last in added.get(HEADS + pulls.pull_of(each).base, ()):
            items[each.id] = merged_item(each, last)
    has_issues = bool(offered) or await asyncio.to_thread(
        any, queries.issues_of(peer, mirror.repo, ISSUE)
    )
    closing = await _closing(push, refs[mirror.head]) if has_issues and mirror.head in refs else {}
    for start, (commit, title) in closing.items():
        found = queries.with_prefix(peer, start)
        if list(found.values()) == [mirror.repo.id]:
            issue = await asyncio.to_thread(queries.get_issue, peer, mirror.repo, min(found))
            if issue and issue.state == "open":
                item = encode_change(issue, IssueChange(open=False, object=commit))
                items.setdefault(issue.id, {**item, "label": title})
    for conflict in mirror.resolved.conflicts:
        tip = refs.get(conflict.chosen.name) or conflict.chosen.sha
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


def _new_in(push: Push, name: str, tip: str) -> str:
    old = push.mirror.refs.get(name)
    return f"{old}..{tip}" if old else tip


async def _closing(push: Push, tip: str) -> dict[str, tuple[str, str]]:
    """Map the id prefixes that the default branch's new commits close to commit and title."""
    options = (f"-{CLOSING_COMMITS_MAX}", "-z", "--format=%H%B", "-E", "--grep=%[A-Za-z0-9+/]{6}")
    output = await read_git(push.path, "log", *options, _new_in(push, push.mirror.head, tip))
    return {
        start: (each[:40], clean_line(each[40:].partition("\n")[0], 100))
        for each in output.decode("utf-8", "replace").split("\0")
        for start in content.CLOSING.findall(each[40:])
    }
