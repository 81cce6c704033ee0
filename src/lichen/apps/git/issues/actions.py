"""Creating, editing, reviewing and merging issues and pull requests. All raise ApiError.

``service.py`` offers these functions as API methods, and ``pages.py`` calls them for its forms.
Each publishes in the feed of the user, the person whose key this peer holds. Anybody can publish
any change, and each reader decides by ``rules.py`` whether it counts. So the checks here tell the
user early of what would be ignored, or is probably a mistake.

A pull request asks to merge its *head* branch into its *base* branch. Each commit that the head
points to while the request is open is a *revision*. A *mirror* is this peer's bare git repository,
built from the published pushes. With a *threshold* above 1, a branch moves only once that many
maintainers have pushed the commit. Until then a push is a *proposal*.
"""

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
from lichen.apps.git.team.reach import unheard, warn_unseen_by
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


async def _issue_to_change(peer: Peer, request: api.Comment | api.Edit | api.React) -> Issue:
    """Return the issue that a request names. Refuse ``recps`` if its repository is public."""
    issue = await queries.open_issue(peer, request.id)
    request.check_recps(issue.repo)
    return issue


async def _linked_text(peer: Peer, request: api.TextRequest) -> LinkedText:
    """Return a request's text, trimmed, with its @names turned into links."""
    text = (request.text or "").replace("\r\n", "\n").strip("\n").rstrip()
    return await link_text(peer, text, {"people": {**request.people}})


async def _publish(peer: Peer, repo: Repo, members: Content, linked: LinkedText) -> api.Published:
    """Publish a message with the mentions of its text, and offer the text's files to peers."""
    if linked.mentions:
        members["mentions"] = linked.mentions
    stored = await publish_to(peer, repo, members)
    linked.share(peer)
    return api.Published(stored.key)


async def create(peer: Peer, request: api.CreateIssue) -> api.Published:
    """Open an issue, or with ``pulls`` a pull request for a branch that was pushed."""
    repo = await open_repo(peer, request.repo)
    request.check_recps(repo)
    linked = await _linked_text(peer, request)
    members: Content = {"type": ISSUE, "project": repo.id}
    # The lock keeps two simultaneous calls from both finding that a branch has no request yet.
    async with peer.lock("git.issues"):
        if request.pulls:
            members = await _pull_content(peer, repo, request)
        members["text"] = content.encode_text(request.title or "", linked.text)
        issue_id = (await _publish(peer, repo, members, linked)).id
    # Warn the user if no maintainer is known to fetch their feed.
    notes = await asyncio.to_thread(unheard, peer, repo, MsgId(str(issue_id)))
    return api.Published(issue_id, notes=encode_phrases(notes))


async def _pull_content(peer: Peer, repo: Repo, request: api.CreateIssue) -> Content:
    """Check a new pull request, and return its content without the text."""
    head_repo = await open_repo(peer, request.head_repo or repo.id)
    if not repo.may_include(head_repo):
        raise ApiError("refused", N_("Not all readers of this repository can read that branch."))
    mirror = await open_mirror(peer, repo)
    base = (request.base or mirror.head).removeprefix(HEADS)
    head = request.head.removeprefix(HEADS)
    # ``pushable_refs`` includes the user's own proposals, so a non-maintainer can offer one.
    commit = pushable_refs(await open_mirror(peer, head_repo), peer.id).get(HEADS + head)
    if HEADS + base not in mirror.refs:
        raise pulls.no_branch(base)
    if commit is None:
        raise ApiError("not-found", pulls.no_branch(head).message, N_("Push it first."))
    if await contains(mirror.path, mirror.refs[HEADS + base], commit):
        raise ApiError("usage", N_("There are no new commits for {name}.", name=base))
    await queries.folded(peer)
    for existing in await asyncio.to_thread(lambda: list(queries.issues_of(peer, repo, PULL))):
        pull = pulls.pull_of(existing)
        has_same_branches = (pull.base, pull.head_repo, pull.head) == (base, head_repo.id, head)
        if has_same_branches and existing.state == "open" and existing.author == peer.id:
            raise ApiError("refused", N_("This branch has a pull request: {id}", id=existing.id))
    return content.encode_pull(repo.id, base, head_repo.id, head, commit) | {"draft": request.draft}


async def comment(peer: Peer, request: api.Comment) -> api.Published:
    """Publish a comment. On a pull request it may refer to a line, or have a verdict."""
    issue = await _issue_to_change(peer, request)
    linked = await _linked_text(peer, request)
    text = linked.text or _VERDICTS.get(request.verdict)
    if not text:
        raise ApiError("usage", N_("A comment needs a text."))
    members: Content = {"type": "post", "text": text, "root": issue.id}
    members |= {"branch": [*rules.branch_links(issue)], "issue": issue.id, "repo": issue.repo.id}
    members |= rules.encode_origin(issue)
    if request.verdict or request.path:
        revision = await pulls.open_revision(peer, issue, request.revision)
        if request.verdict:
            if issue.author == peer.id:
                raise ApiError("refused", N_("You cannot review your own pull request."))
            pull = pulls.pull_of(issue)
            # ``request.base`` is the base that the reviewer saw; empty if the caller does not say.
            if request.base not in {"", pull.base}:
                raise _changed_base_error(pull.base)
            review = Review(revision.commit, request.verdict, pull.encode_base(pull.base))
            members["review"] = to_json(review)
        if request.path:
            async with pulls.compare(peer, issue, revision, WAIT_S) as comparison:
                members["line"] = to_json(await _line_position(comparison, request))
    return await _publish(peer, issue.repo, members, linked)


def _changed_base_error(base: str, hint: str = "") -> ApiError:
    """Return the error for a review or merge by somebody who has seen an earlier base."""
    message = N_("The base is now {name}. Look at the changes again.", name=clean_line(base, 100))
    return ApiError("refused", message, hint)


async def _line_position(comparison: pulls.Comparison, request: api.Comment) -> LinePosition:
    """Return the line that a comment is about, after checking that the file has it."""
    # The old side of the diff is the merge base. The position names the revision for both sides.
    commit = comparison.start if request.side == "old" else comparison.commit
    path = checked_path(request.path.removeprefix("./"))
    git_result = await run_git(
        comparison.path, "cat-file", "blob", f"{commit}:{os.fsdecode(path_bytes(path))}"
    )
    if not 0 < request.line <= len(git_result.output.splitlines()):
        message = N_(
            "This revision has no line {place}.", place=f"{clean_line(path, 200)}:{request.line}"
        )
        raise ApiError("not-found", message)
    return LinePosition(comparison.commit, path, request.line, request.side)


async def edit(peer: Peer, request: api.Edit) -> api.Published:
    """Publish what a request changes in an issue. Refuse it all if a part would not count."""
    linked = await _linked_text(peer, request)
    async with peer.lock("git.issues"):
        issue = await _issue_to_change(peer, request)
        change = _difference(issue, request, linked.text)
        if change == IssueChange():
            return api.Published(already=True)
        if issue.state == "merged" and change.open:
            raise ApiError("refused", N_("A merged pull request cannot be reopened."))
        is_maintainer = peer.id in trust_of(peer, issue.repo).counted
        if change.base is not None:
            await _check_base(peer, issue, change.base, is_maintainer=is_maintainer)
        if rules.allowed_part(issue, change, peer.id, is_maintainer) != change:
            hint = N_(
                "Maintainers set labels and assignees. The author changes the description. "
                "Both can change title and state."
            )
            raise ApiError("refused", N_("This change of yours would not count."), hint)
        # Mention new assignees: that is how their Activity finds the issue.
        linked.mentions.extend(
            {"link": feed} for feed, is_set in change.assignees.items() if is_set
        )
        item = rules.encode_change(issue, change)
        edit_id = (await _publish(peer, issue.repo, rules.encode_edit(issue.repo, item), linked)).id
    assigned = [feed for feed, is_set in change.assignees.items() if is_set]
    notes = await asyncio.to_thread(warn_unseen_by, peer, issue, assigned)
    if change.base and issue.reviews:
        notes.append(N_("Earlier reviews and checks no longer count."))
    return api.Published(edit_id, notes=encode_phrases(notes))


async def _check_base(peer: Peer, issue: Issue, base: str, *, is_maintainer: bool) -> None:
    """Raise ApiError unless the user can make a branch the base of a pull request."""
    if not (is_maintainer or issue.author == peer.id):
        raise ApiError("refused", N_("Only the author and maintainers can change the base."))
    if issue.state == "merged":
        raise ApiError("refused", N_("This pull request is already merged."))
    mirror = await open_mirror(peer, issue.repo)
    bases = pulls.possible_bases(mirror, issue)
    if base in bases:
        return
    # The only existing branch that ``possible_bases`` leaves out is the request's own head.
    if HEADS + base in mirror.refs:
        raise ApiError("usage", N_("A branch cannot be merged into itself."))
    hint = N_("Choose one of: {choices}", choices=clean_line(", ".join(bases), 300))
    raise ApiError("not-found", pulls.no_branch(base).message, hint if bases else "")


def _difference(issue: Issue, request: api.Edit, text: str) -> IssueChange:
    """Check an edit, and return it without whatever the issue already has.

    ``text`` is the requested description with its names linked.
    """
    if not all(map(is_feed_id, request.assignees)):
        raise ApiError("usage", N_("Give people by their full ids."))
    if request.draft is not None:
        pulls.pull_of(issue)  # raises for an issue, which cannot be a draft
    base = None if request.base is None else request.base.removeprefix(HEADS)
    if base is not None and base == pulls.pull_of(issue).base:
        base = None
    length_max = content.LABEL_CHARACTERS_MAX
    if not all(content.label_of(name) and len(name) <= length_max for name in request.labels):
        raise ApiError("usage", N_("A label has between 1 and {most} characters.", most=length_max))
    title = issue.title if request.title is None else content.checked_title(request.title)
    labels = {content.label_of(name): is_set for name, is_set in request.labels.items()}
    assignees = request.assignees.items()
    return IssueChange(
        open=None if request.open == (issue.state == "open") else request.open,
        draft=None if request.draft == issue.is_draft else request.draft,
        title=None if title == issue.title else title,
        text=None if request.text is None or text == issue.text else text,
        labels={
            name: is_set for name, is_set in labels.items() if is_set != (name in issue.labels)
        },
        assignees={
            feed: is_set for feed, is_set in assignees if is_set != (feed in issue.assignees)
        },
        base=base,
    )


async def react(peer: Peer, request: api.React) -> api.Published:
    """Set the user's reaction to an issue or one of its comments. An empty emoji removes it."""
    issue = await _issue_to_change(peer, request)
    # The id may have been copied in a shortened form that ends in "…".
    id_prefix = "%" + request.comment.removeprefix("%").partition("…")[0]
    comment_ids = [event.id for event in issue.events if event.id.startswith(id_prefix)]
    target_ids = comment_ids if request.comment else [issue.id]
    if len(target_ids) != 1:
        raise ApiError(
            "not-found", N_("No single comment begins with {id}.", id=clean_line(id_prefix, 60))
        )
    target_id = target_ids[0]
    emoji = qualified(request.emoji)
    if emoji and queries.emoji_of(emoji) != emoji:
        raise ApiError("usage", N_("A reaction is one emoji."))
    reactions = await asyncio.to_thread(queries.reactions_on, peer, issue.repo, target_id)
    own_emoji = next((sign for sign, people in reactions.items() if peer.id in people), "")
    if emoji == own_emoji:
        return api.Published(already=True)
    vote: Content = {"link": target_id, "value": int(bool(emoji)), "expression": emoji or "Unlike"}
    return api.Published((await publish_to(peer, issue.repo, {"type": "vote", "vote": vote})).key)


async def merge(peer: Peer, issue: Issue, seen: str = "") -> Push:
    """Merge the latest revision of a pull request into its base, and return the push.

    ``seen`` is the number or commit of the revision that the user means. If it is empty, they mean
    the one that they last reviewed, or without a review the latest. Any but the latest is refused.

    ``push_hook.py`` sees the push, and marks the request as merged if the base moves.
    """
    # Read the issue again once all stored messages are indexed, so as to miss none of its changes.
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
    revisions = await pulls.revisions(peer, issue)
    _check_seen(peer, issue, revisions, seen)
    async with pulls.compare(peer, issue, revisions[-1], WAIT_S) as comparison:
        base_ref = HEADS + branch
        if pulls.is_awaited(comparison.base, branch):
            message = N_("The last push to {name} is not here yet.", name=branch)
            hint = N_("Run: {command}", command=f"lichen git sync {issue.repo.url}")
            raise ApiError("unreachable", message, hint)
        if (tip := comparison.base.refs.get(base_ref)) is None:
            raise pulls.missing_base(issue)
        # The base has the revision already. Nothing is pushed, so the merge is recorded here.
        if await contains(comparison.path, tip, comparison.commit):
            default_branch = comparison.base.head.removeprefix(HEADS)
            items = await asyncio.to_thread(
                fixes.merge_items, peer, issue, comparison.commit, branch, default_branch
            )
            for item in items:
                await publish_item(peer, issue.repo, item)
            notes: list[str] = [*map(note_of, items)]
            return Push(comparison.base, comparison.path, refs={}, notes=notes)
        waiting = await pulls.waiting_merges(comparison.base, issue, revisions)
        merge_commit = await _prefer_waiting_merge(
            comparison, await _merge_commit(peer, issue, comparison, tip), waiting
        )
        push = await publish_push(
            peer, issue.repo, comparison.path, {base_ref: merge_commit}, expected={base_ref: tip}
        )
        if not push.published:  # the user has proposed this merge before
            push.notes += why_not_moved(comparison.base, peer.id)
        return push


def _check_seen(peer: Peer, issue: Issue, revisions: Sequence[Revision], seen: str) -> None:
    """Refuse to merge anything but what the user has chosen as ``seen``, or else has reviewed."""
    own_review = None if seen else issue.last_review_by(peer.id)
    chosen = pulls.pick(revisions, seen)
    commit = own_review.review.commit if own_review and own_review.review else chosen.commit
    if commit != revisions[-1].commit:
        hint = N_("Review it, or choose it when you merge.")
        raise ApiError("refused", N_("There is a newer revision. Look at it first."), hint)
    base_change = issue.last_change_of_base()
    # A void review was for another base. A user who changed the base themselves knows of that.
    if own_review and own_review.is_void and base_change and base_change.author != peer.id:
        hint = N_("Then review again, or merge with --revision {number}.", number=chosen.number)
        raise _changed_base_error(pulls.pull_of(issue).base, hint)


async def _prefer_waiting_merge(
    comparison: pulls.Comparison, merge_commit: str, waiting: Sequence[Claim]
) -> str:
    """Return a proposed merge with the tree and parents of ``merge_commit``; else that commit.

    A threshold counts the pushes of one commit. Without this, each maintainer would push a merge
    commit of their own, and none would get enough pushes.
    """
    for sha in sorted(str(claim.sha) for claim in waiting):
        output = await read_git(
            comparison.path, "show", "--no-patch", "--format=%T %P", sha, merge_commit
        )
        if len(set(output.splitlines())) == 1:
            return sha
    return merge_commit


async def _merge_commit(peer: Peer, issue: Issue, comparison: pulls.Comparison, tip: str) -> str:
    """Return the commit that the base should move to from its ``tip``.

    That is the revision itself for a fast-forward. Otherwise a merge commit is written into the
    comparison's scratch repository.
    """
    if comparison.start == tip:
        return comparison.commit
    hint = N_(
        "Get the commits with lichen git pr checkout {id}, merge them, and push.", id=issue.id[:9]
    )
    # The diff starts at one merge base. With several, a merge can change what it does not show.
    merge_bases = await read_git(comparison.path, "merge-base", "--all", tip, comparison.commit)
    if merge_bases.decode().split() != [comparison.start]:
        raise ApiError("refused", N_("These branches have several merge bases."), hint)
    options = ("--write-tree", "--name-only", "--no-messages", "-z")
    git_result = await run_git(comparison.path, "merge-tree", *options, tip, comparison.commit)
    tree, *conflicting_files = (
        git_result.output.decode("utf-8", "replace").strip("\0\n").split("\0")
    )
    if git_result.code != 0:
        message = (
            N_(
                "These files have conflicts: {names}",
                names=clean_line(", ".join(conflicting_files), 300),
            )
            if conflicting_files
            else N_("Git could not merge this here; it needs version 2.38 or newer for that.")
        )
        raise ApiError("refused", message, hint)
    # The commit is published, so it must not carry a name that the user has only given privately.
    name = (await peer.faces([peer.id]))[peer.id].public_name or ""
    # Git refuses an empty name, and some that are only punctuation.
    person = {
        "NAME": name if any(map(str.isalnum, name)) else peer.id[:9],
        "EMAIL": f"{segment_of(peer.id)}@ssb.invalid",
    }
    variables = {
        f"GIT_{who}_{key}": person[key] for who in ("AUTHOR", "COMMITTER") for key in person
    }
    # A closing keyword in the title would close its issue by way of the commit, unchecked.
    commit_message = (
        f"Merge: {fixes.without_keywords(issue.title)}\n\nPull request {issue.id}\n".encode()
    )
    parents = ("-p", tip, "-p", comparison.commit)
    output = await read_git(
        comparison.path, "commit-tree", tree, *parents, data=commit_message, environment=variables
    )
    return output.decode().strip()
