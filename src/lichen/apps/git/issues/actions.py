"""Creating, editing, reviewing and merging issues and pull requests. All raise ApiError."""

import asyncio
import os
from collections.abc import Sequence

from lichen.apps.git.content import HEADS, Content, Repo
from lichen.apps.git.issues import api, content, fixes, pulls, queries, rules
from lichen.apps.git.issues.content import ISSUE, PULL, IssueChange, LinePosition, Review
from lichen.apps.git.issues.push_hook import note_of, publish_item
from lichen.apps.git.issues.rules import Issue, Revision
from lichen.apps.git.limits import WAIT_S
from lichen.apps.git.process import read_git, run_git
from lichen.apps.git.remote.actions import publish_push, pushable_refs, why_not_moved
from lichen.apps.git.remote.push import Push
from lichen.apps.git.repos.actions import publish_to
from lichen.apps.git.repos.checks import contains
from lichen.apps.git.repos.mirror import open_mirror
from lichen.apps.git.repos.queries import open_repo, trust_of
from lichen.apps.git.repos.replication import wait_until_indexed
from lichen.apps.git.repos.status import encode_phrases
from lichen.apps.git.repos.view import PrivateIssuesView
from lichen.apps.git.rules import Claim
from lichen.apps.git.team.reach import unheard, unseen_by
from lichen.apps.git.viewer.objects import checked_path, path_bytes
from lichen.feed.message import MsgId
from lichen.feed.refs import is_feed_id
from lichen.sdk import ApiError, LinkedText, Peer, link_text, to_json
from lichen.sdk.web import segment_of
from lichen.text.emoji import qualified
from lichen.text.lines import clean_line
from lichen.words import N_

_VERDICTS = {"approve": "Approved.", "changes": "Changes requested."}
"""The default text of a review, since other apps show only the text."""


async def _open(peer: Peer, request: api.Comment | api.Edit | api.React) -> Issue:
    issue = await queries.open_issue(peer, request.id)
    request.check_recps(issue.repo)
    return issue


async def _link(peer: Peer, request: api.TextRequest) -> LinkedText:
    text = (request.text or "").replace("\r\n", "\n").strip("\n").rstrip()
    return await link_text(peer, text, {"people": {**request.people}})


async def _publish(peer: Peer, repo: Repo, members: Content, linked: LinkedText) -> api.Published:
    if linked.mentions:
        members["mentions"] = linked.mentions
    stored = await publish_to(peer, repo, members)
    linked.share(peer)
    return api.Published(stored.key)


async def create(peer: Peer, request: api.CreateIssue) -> api.Published:
    """Open an issue, or with ``pulls`` a pull request for a branch that was pushed."""
    repo = await open_repo(peer, request.repo)
    request.check_recps(repo)
    linked = await _link(peer, request)
    members: Content = {"type": ISSUE, "project": repo.id}
    async with peer.lock("git.issues"):
        if request.pulls:
            members = await _pull(peer, repo, request)
        members["text"] = content.encode_text(request.title or "", linked.text)
        key = (await _publish(peer, repo, members, linked)).id
    notes = await asyncio.to_thread(unheard, peer, repo, MsgId(str(key)))
    return api.Published(key, notes=encode_phrases(notes))


async def _pull(peer: Peer, repo: Repo, request: api.CreateIssue) -> Content:
    source = await open_repo(peer, request.head_repo or repo.id)
    if not repo.may_include(source):
        raise ApiError("refused", N_("Not all readers of this repository can read that branch."))
    mirror = await open_mirror(peer, repo)
    base = (request.base or mirror.head).removeprefix(HEADS)
    head = request.head.removeprefix(HEADS)
    commit = pushable_refs(await open_mirror(peer, source), peer.id).get(HEADS + head)
    if HEADS + base not in mirror.refs:
        raise pulls.no_branch(base)
    if commit is None:
        raise ApiError("not-found", pulls.no_branch(head).message, N_("Push it first."))
    if await contains(mirror.path, mirror.refs[HEADS + base], commit):
        raise ApiError("usage", N_("There are no new commits for {name}.", name=base))
    await queries.folded(peer)
    for each in await asyncio.to_thread(lambda: list(queries.issues_of(peer, repo, PULL))):
        pull = pulls.pull_of(each)
        is_same = (pull.base, pull.head_repo, pull.head) == (base, source.id, head)
        if is_same and each.state == "open" and each.author == peer.id:
            raise ApiError("refused", N_("This branch has a pull request: {id}", id=each.id))
    return content.encode_pull(repo.id, base, source.id, head, commit) | {"draft": request.draft}


async def comment(peer: Peer, request: api.Comment) -> api.Published:
    """Publish a comment. On a pull request it may refer to a line, or have a verdict."""
    issue, linked = await _open(peer, request), await _link(peer, request)
    text = linked.text or _VERDICTS.get(request.verdict)
    if not text:
        raise ApiError("usage", N_("A comment needs a text."))
    members: Content = {"type": "post", "text": text, "root": issue.id}
    members |= {"branch": [*rules.latest_of(issue)], "issue": issue.id, "repo": issue.repo.id}
    members |= rules.encode_origin(issue)
    if request.verdict or request.path:
        revision = await pulls.open_revision(peer, issue, request.revision)
        if request.verdict:
            if issue.author == peer.id:
                raise ApiError("refused", N_("You cannot review your own pull request."))
            pull = pulls.pull_of(issue)
            if request.base not in {"", pull.base}:
                raise _changed_base(pull.base)
            review = Review(revision.commit, request.verdict, pull.encode_base(pull.base))
            members["review"] = to_json(review)
        if request.path:
            async with pulls.compare(peer, issue, revision, WAIT_S) as one:
                members["line"] = to_json(await _line(one, request))
    return await _publish(peer, issue.repo, members, linked)


def _changed_base(base: str, hint: str = "") -> ApiError:
    """Return the error for a review or merge by somebody who has seen an earlier base."""
    words = N_("The base is now {name}. Look at the changes again.", name=clean_line(base, 100))
    return ApiError("refused", words, hint)


async def _line(one: pulls.Comparison, request: api.Comment) -> LinePosition:
    commit = one.start if request.side == "old" else one.commit
    path = checked_path(request.path.removeprefix("./"))
    ended = await run_git(one.path, "cat-file", "blob", f"{commit}:{os.fsdecode(path_bytes(path))}")
    if not 0 < request.line <= len(ended.output.splitlines()):
        words = N_(
            "This revision has no line {place}.", place=f"{clean_line(path, 200)}:{request.line}"
        )
        raise ApiError("not-found", words)
    return LinePosition(one.commit, path, request.line, request.side)


async def edit(peer: Peer, request: api.Edit) -> api.Published:
    """Publish what differs from the current state."""
    linked = await _link(peer, request)
    async with peer.lock("git.issues"):
        issue = await _open(peer, request)
        change = _difference(issue, request, linked.text)
        if change == IssueChange():
            return api.Published(already=True)
        if issue.state == "merged" and change.open:
            raise ApiError("refused", N_("A merged pull request cannot be reopened."))
        is_maintainer = peer.id in trust_of(peer, issue.repo).counted
        if change.base is not None:
            await _check_base(peer, issue, change.base, is_maintainer=is_maintainer)
        if rules.allowed(issue, change, peer.id, is_maintainer) != change:
            hint = N_(
                "Maintainers set labels and assignees. The author changes the description. "
                "Both can change title and state."
            )
            raise ApiError("refused", N_("This change of yours would not count."), hint)
        linked.mentions.extend(
            {"link": feed} for feed, is_set in change.assignees.items() if is_set
        )
        item = rules.encode_change(issue, change)
        key = (await _publish(peer, issue.repo, rules.encode_edit(issue.repo, item), linked)).id
    assigned = [feed for feed, is_set in change.assignees.items() if is_set]
    notes = await asyncio.to_thread(unseen_by, peer, issue, assigned)
    if change.base and issue.reviews:
        notes.append(N_("Earlier reviews and checks no longer count."))
    return api.Published(key, notes=encode_phrases(notes))


async def _check_base(peer: Peer, issue: Issue, base: str, *, is_maintainer: bool) -> None:
    """Raise ApiError unless the owner can make a branch the base of a pull request."""
    if not (is_maintainer or issue.author == peer.id):
        raise ApiError("refused", N_("Only the author and maintainers can change the base."))
    if issue.state == "merged":
        raise ApiError("refused", N_("This pull request is already merged."))
    mirror = await open_mirror(peer, issue.repo)
    bases = pulls.possible_bases(mirror, issue)
    if base in bases:
        return
    if HEADS + base in mirror.refs:
        raise ApiError("usage", N_("A branch cannot be merged into itself."))
    hint = N_("Choose one of: {choices}", choices=clean_line(", ".join(bases), 300))
    raise ApiError("not-found", pulls.no_branch(base).message, hint if bases else "")


def _difference(issue: Issue, request: api.Edit, text: str) -> IssueChange:
    if not all(map(is_feed_id, request.assignees)):
        raise ApiError("usage", N_("Give people by their full ids."))
    if request.draft is not None:
        pulls.pull_of(issue)
    base = None if request.base is None else request.base.removeprefix(HEADS)
    if base is not None and base == pulls.pull_of(issue).base:
        base = None
    most = content.LABEL_CHARACTERS_MAX
    if not all(content.label_of(name) and len(name) <= most for name in request.labels):
        raise ApiError("usage", N_("A label has between 1 and {most} characters.", most=most))
    title = issue.title if request.title is None else content.checked_title(request.title)
    labels = {content.label_of(name): is_set for name, is_set in request.labels.items()}
    people = request.assignees.items()
    return IssueChange(
        open=None if request.open == (issue.state == "open") else request.open,
        draft=None if request.draft == issue.is_draft else request.draft,
        title=None if title == issue.title else title,
        text=None if request.text is None or text == issue.text else text,
        labels={name: value for name, value in labels.items() if value != (name in issue.labels)},
        assignees={who: value for who, value in people if value != (who in issue.assignees)},
        base=base,
    )


async def react(peer: Peer, request: api.React) -> api.Published:
    """Set the owner's reaction to an issue or one of its comments. An empty emoji removes it."""
    issue = await _open(peer, request)
    start = "%" + request.comment.removeprefix("%").partition("…")[0]
    comments = [each.id for each in issue.events if each.id.startswith(start)]
    keys = comments if request.comment else [issue.id]
    if len(keys) != 1:
        raise ApiError(
            "not-found", N_("No single comment begins with {id}.", id=clean_line(start, 60))
        )
    emoji = qualified(request.emoji)
    if emoji and queries.emoji_of(emoji) != emoji:
        raise ApiError("usage", N_("A reaction is one emoji."))
    given = await asyncio.to_thread(queries.reactions_on, peer, issue.repo, keys[0])
    if emoji == next((sign for sign, who in given.items() if peer.id in who), ""):
        return api.Published(already=True)
    vote: Content = {"link": keys[0], "value": int(bool(emoji)), "expression": emoji or "Unlike"}
    return api.Published((await publish_to(peer, issue.repo, {"type": "vote", "vote": vote})).key)


async def merge(peer: Peer, issue: Issue, seen: str = "") -> Push:
    """Merge the latest revision, which must be ``seen``, or else the one that was reviewed.

    The push that this publishes marks the pull request as merged.
    """
    await wait_until_indexed(
        peer, issue.repo, PrivateIssuesView.name if issue.repo.is_private else "index"
    )
    issue = await queries.open_issue(peer, issue.id)
    branch = pulls.pull_of(issue).base
    if peer.id not in trust_of(peer, issue.repo).counted:
        raise ApiError("refused", N_("Only maintainers can merge."))
    if issue.state == "merged":
        raise ApiError("refused", N_("This pull request is already merged."))
    if issue.state != "open" or issue.is_draft:
        raise ApiError("refused", N_("Only an open pull request that is no draft can be merged."))
    known = await pulls.revisions(peer, issue)
    _check_seen(peer, issue, known, seen)
    async with pulls.compare(peer, issue, known[-1], WAIT_S) as one:
        name = HEADS + branch
        if pulls.is_awaited(one.base, branch):
            words = N_("The last push to {name} is not here yet.", name=branch)
            hint = N_("Run: {command}", command=f"lichen git sync {issue.repo.url}")
            raise ApiError("unreachable", words, hint)
        if (tip := one.base.refs.get(name)) is None:
            raise pulls.missing_base(issue)
        if await contains(one.path, tip, one.commit):
            default = one.base.head.removeprefix(HEADS)
            items = await asyncio.to_thread(
                fixes.merge_items, peer, issue, one.commit, branch, default
            )
            for item in items:
                await publish_item(peer, issue.repo, item)
            notes: list[str] = [*map(note_of, items)]
            return Push(one.base, one.path, {}, {}, {}, {}, notes=notes)
        waiting = await pulls.waiting_merges(one.base, issue, known)
        merged = await _same_merge(one, await _merged(peer, issue, one, tip), waiting)
        push = await publish_push(peer, issue.repo, one.path, {name: merged}, expected={name: tip})
        if not push.published:  # the owner has proposed this merge before
            push.notes += why_not_moved(one.base, peer.id)
        return push


def _check_seen(peer: Peer, issue: Issue, known: Sequence[Revision], seen: str) -> None:
    """Refuse to merge anything but what the owner has chosen as ``seen``, or else has reviewed."""
    event = None if seen else issue.last_review_by(peer.id)
    chosen = pulls.pick(known, seen)
    commit = event.review.commit if event and event.review else chosen.commit
    if commit != known[-1].commit:
        hint = N_("Review it, or choose it when you merge.")
        raise ApiError("refused", N_("There is a newer revision. Look at it first."), hint)
    base_change = issue.last_change_of_base()
    if event and event.is_void and base_change and base_change.author != peer.id:
        hint = N_("Then review again, or merge with --revision {number}.", number=chosen.number)
        raise _changed_base(pulls.pull_of(issue).base, hint)


async def _same_merge(one: pulls.Comparison, merged: str, waiting: Sequence[Claim]) -> str:
    """Return a waiting commit with the tree and parents of ``merged``, or else that one.

    A threshold counts the pushes of one commit, and each maintainer would write their own.
    """
    for sha in sorted(str(claim.sha) for claim in waiting):
        output = await read_git(one.path, "show", "--no-patch", "--format=%T %P", sha, merged)
        if len(set(output.splitlines())) == 1:
            return sha
    return merged


async def _merged(peer: Peer, issue: Issue, one: pulls.Comparison, tip: str) -> str:
    if one.start == tip:
        return one.commit
    hint = N_(
        "Get the commits with lichen git pr checkout {id}, merge them, and push.", id=issue.id[:9]
    )
    # The diff starts at one merge base. With several, a merge can change what it does not show.
    bases = await read_git(one.path, "merge-base", "--all", tip, one.commit)
    if bases.decode().split() != [one.start]:
        raise ApiError("refused", N_("These branches have several merge bases."), hint)
    options = ("--write-tree", "--name-only", "--no-messages", "-z")
    ended = await run_git(one.path, "merge-tree", *options, tip, one.commit)
    tree, *files = ended.output.decode("utf-8", "replace").strip("\0\n").split("\0")
    if ended.code != 0:
        words = (
            N_("These files have conflicts: {names}", names=clean_line(", ".join(files), 300))
            if files
            else N_("Git could not merge this here; it needs version 2.38 or newer for that.")
        )
        raise ApiError("refused", words, hint)
    name = (await peer.faces([peer.id]))[peer.id].public_name or ""
    person = {
        "NAME": name if any(map(str.isalnum, name)) else peer.id[:9],
        "EMAIL": f"{segment_of(peer.id)}@ssb.invalid",
    }
    variables = {
        f"GIT_{who}_{key}": person[key] for who in ("AUTHOR", "COMMITTER") for key in person
    }
    text = f"Merge: {fixes.without_keywords(issue.title)}\n\nPull request {issue.id}\n".encode()
    parents = ("-p", tip, "-p", one.commit)
    output = await read_git(
        one.path, "commit-tree", tree, *parents, data=text, environment=variables
    )
    return output.decode().strip()
