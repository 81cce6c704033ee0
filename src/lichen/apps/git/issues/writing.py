"""Publishing issues, pull requests and answers. Everything here raises ApiError."""

import asyncio
import os
from typing import Annotated, Literal

import msgspec

from lichen.apps.git.browsing.text import path_bytes
from lichen.apps.git.browsing.trees import checked_path
from lichen.apps.git.content import HEADS, Content
from lichen.apps.git.issues import content, pulls, reading, rules
from lichen.apps.git.issues.content import Change, Line, Review
from lichen.apps.git.issues.rules import Issue
from lichen.apps.git.issues.view import ISSUE, PULL
from lichen.apps.git.limits import WAIT_S
from lichen.apps.git.remote.pushing import pushable_refs
from lichen.apps.git.repos.checking import contains
from lichen.apps.git.repos.finding import open_repo
from lichen.apps.git.repos.mirror import open_mirror
from lichen.apps.git.repos.reading import Repo, trust_of
from lichen.apps.git.repos.writing import publish_to
from lichen.apps.git.running import run_git
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_feed_id
from lichen.node.errors import ApiError
from lichen.node.peer import Peer
from lichen.node.values import to_json
from lichen.sdk.mentions import LinkedText, Options, link_text
from lichen.store.views.queries import EVERYTHING
from lichen.text.lines import clean_line
from lichen.words import N_

_Count = Annotated[int, msgspec.Meta(ge=0, le=EVERYTHING)]
_VERDICTS = {"approve": "Approved.", "changes": "Changes requested."}
"""The text of a review without one: other apps show only the text."""


class Asked(msgspec.Struct, frozen=True, rename="camel"):
    """What methods and forms take; see docs/git-issues.md."""

    repo: str = ""
    id: str = ""
    pulls: bool = False
    state: Literal["open", "closed", "merged", "all"] = "open"
    label: str = ""
    assignee: str = ""
    search: str = ""
    limit: _Count = 100
    before: _Count = EVERYTHING
    title: str | None = None
    text: str | None = None
    people: dict[str, str | None] = {}
    open: bool | None = None
    draft: bool | None = None
    labels: dict[str, bool] = {}
    assignees: dict[FeedId, bool] = {}
    base: str = ""
    head: str = ""
    head_repo: str = ""
    revision: str = ""
    since: str = ""
    path: str = ""
    line: _Count = 0
    side: Literal["old", "new"] = "new"
    verdict: Literal["", "approve", "changes"] = ""
    comment: str = ""
    emoji: str = reading.LIKE


def parse_asked(options: Options) -> Asked:
    """Read the options of a method or the fields of a form; null is the default."""
    given = {name: value for name, value in options.items() if value is not None}
    try:
        return msgspec.convert(given, Asked, strict=False)
    except msgspec.ValidationError as error:
        raise ApiError("usage", str(error)) from error


async def _link(peer: Peer, asked: Asked) -> LinkedText:
    text = (asked.text or "").replace("\r\n", "\n").strip("\n").rstrip()
    return await link_text(peer, text, {"people": {**asked.people}})


async def _publish(peer: Peer, repo: Repo, members: Content, linked: LinkedText) -> MsgId:
    if linked.mentions:
        members["mentions"] = linked.mentions
    stored = await publish_to(peer, repo, members)
    linked.share(peer)
    return stored.key


async def create(peer: Peer, repo: Repo, asked: Asked) -> MsgId:
    """Open an issue, or with ``pulls`` a pull request for a branch that was pushed."""
    linked = await _link(peer, asked)
    members: Content = {"type": ISSUE, "project": repo.id}
    async with peer.lock("git.issues"):
        if asked.pulls:
            members = await _pull(peer, repo, asked)
        members["text"] = content.encode_text(asked.title or "", linked.said.text)
        return await _publish(peer, repo, members, linked)


async def _pull(peer: Peer, repo: Repo, asked: Asked) -> Content:
    source = await open_repo(peer, asked.head_repo or repo.id)
    if not pulls.may_offer(source, repo):
        raise ApiError("refused", N_("Not all readers of this repository can read that branch."))
    mirror = await open_mirror(peer, repo)
    base, head = (asked.base or mirror.head).removeprefix(HEADS), asked.head.removeprefix(HEADS)
    commit = pushable_refs(await open_mirror(peer, source), peer.id).get(HEADS + head)
    if HEADS + base not in mirror.refs:
        raise pulls.no_branch(base)
    if commit is None:
        raise ApiError("not-found", pulls.no_branch(head).message, N_("Push it first."))
    if await contains(mirror.path, mirror.refs[HEADS + base], commit):
        raise ApiError("usage", N_("There are no new commits for {name}.", name=base))
    await reading.folded(peer)
    for each in await asyncio.to_thread(lambda: list(reading.issues_of(peer, repo, PULL))):
        pull = pulls.pull_of(each)
        is_same = (pull.base, pull.head_repo, pull.head) == (base, source.id, head)
        if is_same and each.state == "open" and each.author == peer.id:
            raise ApiError("refused", N_("This branch has a pull request: {id}", id=each.id))
    return content.encode_pull(repo.id, base, source.id, head, commit) | {
        "draft": bool(asked.draft)
    }


async def comment(peer: Peer, issue: Issue, asked: Asked) -> MsgId:
    """Publish a comment; on a pull request also at a line, or with a verdict."""
    linked = await _link(peer, asked)
    text = linked.said.text or _VERDICTS.get(asked.verdict)
    if not text:
        raise ApiError("usage", N_("A comment needs a text."))
    members: Content = {"type": "post", "text": text, "root": issue.id}
    members |= {"branch": [*rules.latest_of(issue)], "issue": issue.id, "repo": issue.repo.id}
    if asked.verdict or asked.path:
        pulls.pull_of(issue)
        revision = pulls.pick(await pulls.revisions(peer, issue), asked.revision)
        if asked.verdict:
            if issue.author == peer.id:
                raise ApiError("refused", N_("You cannot review your own pull request."))
            members["review"] = to_json(Review(revision.commit, asked.verdict))
        if asked.path:
            async with pulls.comparing(peer, issue, revision, WAIT_S) as one:
                members["line"] = to_json(await _line(one, asked))
    return await _publish(peer, issue.repo, members, linked)


async def _line(one: pulls.Compared, asked: Asked) -> Line:
    commit = one.start if asked.side == "old" else one.commit
    path = checked_path(asked.path.removeprefix("./"))
    ended = await run_git(one.path, "cat-file", "blob", f"{commit}:{os.fsdecode(path_bytes(path))}")
    if not 0 < asked.line <= len(ended.output.splitlines()):
        words = N_(
            "This revision has no line {place}.", place=f"{clean_line(path, 200)}:{asked.line}"
        )
        raise ApiError("not-found", words)
    return Line(one.commit, path, asked.line, asked.side)


async def edit(peer: Peer, key: str, asked: Asked) -> MsgId | None:
    """Publish what differs from the present state; None if nothing does."""
    linked = await _link(peer, asked)
    async with peer.lock("git.issues"):
        issue = await reading.open_issue(peer, key)
        change = _difference(issue, asked, linked.said.text)
        if change == Change():
            return None
        if issue.state == "merged" and change.open:
            raise ApiError("refused", N_("A merged pull request cannot be reopened."))
        is_maintainer = peer.id in trust_of(peer, issue.repo).counted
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
        members: Content = {"type": "issue-edit", "root": issue.id, "issues": [item]}
        return await _publish(peer, issue.repo, members, linked)


def _difference(issue: Issue, asked: Asked, text: str) -> Change:
    if not all(map(is_feed_id, asked.assignees)):
        raise ApiError("usage", N_("Give people by their full ids."))
    if asked.draft is not None:
        pulls.pull_of(issue)
    most = content.LABEL_CHARACTERS_MAX
    if not all(content.label_of(name) and len(name) <= most for name in asked.labels):
        raise ApiError("usage", N_("A label has between 1 and {most} characters.", most=most))
    title = issue.title if asked.title is None else content.checked_title(asked.title)
    labels = {content.label_of(name): is_set for name, is_set in asked.labels.items()}
    return Change(
        open=None if asked.open == (issue.state == "open") else asked.open,
        draft=None if asked.draft == issue.is_draft else asked.draft,
        title=None if title == issue.title else title,
        text=None if asked.text is None or text == issue.text else text,
        labels={name: wish for name, wish in labels.items() if wish != (name in issue.labels)},
        assignees={
            who: wish for who, wish in asked.assignees.items() if wish != (who in issue.assignees)
        },
    )


async def react(peer: Peer, issue: Issue, asked: Asked) -> MsgId | None:
    """Set the own reaction to an issue or to one of its comments; no emoji takes it back."""
    start = "%" + asked.comment.removeprefix("%").partition("…")[0]
    keys = (
        [each.id for each in issue.events if each.id.startswith(start)]
        if asked.comment
        else [issue.id]
    )
    if len(keys) != 1:
        raise ApiError(
            "not-found", N_("No single comment begins with {id}.", id=clean_line(start, 60))
        )
    if asked.emoji and reading.sign_of(asked.emoji) != asked.emoji:
        raise ApiError("usage", N_("A reaction is one emoji."))
    given = await asyncio.to_thread(reading.reactions_on, peer, issue.repo, keys[0])
    if asked.emoji == next((sign for sign, who in given.items() if peer.id in who), ""):
        return None
    vote: Content = {
        "link": keys[0],
        "value": int(bool(asked.emoji)),
        "expression": asked.emoji or "Unlike",
    }
    return (await publish_to(peer, issue.repo, {"type": "vote", "vote": vote})).key
