"""Pure rules for the state of an issue or pull request, and for whose changes count.

The same messages and maintainers give the same state, in whatever order they arrived.
"""

from collections.abc import Iterable, Mapping, Sequence
from itertools import takewhile
from typing import Literal, TypeVar

import msgspec

from lichen.apps.git.content import HEADS, Content, Message, Repo, Update, is_sha, listed, text_in
from lichen.apps.git.issues import content
from lichen.apps.git.issues.content import PULL, IssueChange, LinePosition, Review, parse_as
from lichen.apps.git.rules import in_order
from lichen.apps.git.team.rules import Trust
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_msg_id

_Name = TypeVar("_Name", bound=str)
CheckResult = Literal["failed", "waiting", "passed"]
_WORST_FIRST: tuple[CheckResult, ...] = ("failed", "waiting", "passed")


class Event(msgspec.Struct, rename="camel"):
    """A comment, a review or a change. A change that does not count is in ``ignored``."""

    id: MsgId
    author: FeedId
    created_ms: float
    text: str
    change: IssueChange
    ignored: IssueChange
    line: LinePosition | None = None
    review: Review | None = None
    reactions: dict[str, list[FeedId]] = {}


class Pull(msgspec.Struct, frozen=True, rename="camel"):
    """The head and base of a pull request."""

    base: str
    head_repo: str
    head: str
    first: str | None
    sequence: int
    """The sequence of the pull request in its author's feed."""


class Revision(msgspec.Struct, frozen=True, rename="camel"):
    """A tip that the head branch of a pull request has had. Numbers start at 1."""

    number: int
    commit: str
    author: FeedId
    created_ms: float


class Issue(msgspec.Struct, rename="camel"):
    """An issue, or with ``pull`` a pull request. ``state`` is open, closed or merged."""

    id: MsgId
    repo: Repo
    author: FeedId
    created_ms: float
    received_no: int
    title: str
    text: str
    text_id: MsgId
    """The message that holds the description."""
    pull: Pull | None = None
    state: str = "open"
    is_draft: bool = False
    labels: list[str] = []
    assignees: list[FeedId] = []
    comments: int = 0
    closed_by: Event | None = None
    reviews: dict[FeedId, Review] = {}
    reactions: dict[str, list[FeedId]] = {}
    events: list[Event] = []
    checkers: dict[FeedId, CheckResult] = {}
    """For an open pull request, what each checker says of its latest revision."""
    checks: CheckResult | None = None
    """The worst of those results; null if there are no checkers."""

    def objectors(self) -> list[FeedId]:
        """Return the checkers whose check has failed, and the others who request changes."""
        failed = [feed for feed, result in self.checkers.items() if result == "failed"]
        asking = (feed for feed, review in self.reviews.items() if review.verdict == "changes")
        return [*failed, *(feed for feed in asking if feed not in self.checkers)]


def apply_checks(issue: Issue, commit: str, checkers: Iterable[FeedId]) -> None:
    """Set the results for a revision. The author has none, since they cannot review it."""
    reviews = ((each.author, each.review) for each in issue.events if each.review)
    verdicts = {feed: review.verdict for feed, review in reviews if review.commit == commit}
    results: dict[str | None, CheckResult] = {"approve": "passed", "changes": "failed"}
    issue.checkers = {
        feed: results.get(verdicts.get(feed), "waiting")
        for feed in checkers
        if feed != issue.author
    }
    issue.checks = next((each for each in _WORST_FIRST if each in issue.checkers.values()), None)


def resolve_issue(repo: Repo, root: Message, answers: Iterable[Message], trust: Trust) -> Issue:
    """Return the state of an issue after applying all its answers."""
    title, text = content.parse_text(root.content)
    title = title or root.key[:9]
    issue = Issue(
        root.key, repo, root.author, root.shown_ms, root.received_no, title, text, root.key
    )
    if root.content["type"] == PULL:
        first = root.content.get("head_commit")
        base, source, head = (
            text_in(root.content, name) for name in ("branch", "head_repo", "head_branch")
        )
        issue.pull = Pull(base, source, head, first if is_sha(first) else None, root.sequence)
        issue.is_draft = root.content.get("draft") is True
    for message in _ordered(root.key, answers):
        event = _event_of(issue, message, trust.counts(message))
        if (
            event.text
            or event.review
            or event.change != IssueChange()
            or event.ignored != IssueChange()
        ):
            _apply(issue, event)
    return issue


def allowed(issue: Issue, change: IssueChange, author: FeedId, is_maintainer: bool) -> IssueChange:
    """Return the part of a change that counts."""
    if not issue.pull:
        change = msgspec.structs.replace(change, merged=None, draft=None)
    if author != issue.author:
        return msgspec.structs.replace(change, text=None) if is_maintainer else IssueChange()
    if is_maintainer:
        return change
    is_open = None if issue.state == "merged" else change.open
    return IssueChange(is_open, None, change.draft, change.title, change.text)


def latest_of(issue: Issue) -> list[MsgId]:
    """Return the messages that a new one must link to be ordered after all known ones."""
    changes = [each.id for each in issue.events if each.change != IssueChange()]
    return list(dict.fromkeys([*changes[-1:], issue.events[-1].id if issue.events else issue.id]))


def encode_change(issue: Issue, change: IssueChange) -> Content:
    """Return an item of ``issues``."""
    return {"link": issue.id, **msgspec.to_builtins(change), "branch": [*latest_of(issue)]}


def _ordered(issue: MsgId, answers: Iterable[Message]) -> list[Message]:
    by_key = {message.key: message for message in answers}
    steps = []
    for message in by_key.values():
        item = content.item_about(issue, message.content)
        links = item.get("branch") or message.content.get("branch") or message.content.get("branch")
        after = tuple(link for link in listed(links) if is_msg_id(link))
        steps.append(
            Update(message.key, message.author, message.sequence, message.claimed_ms, after=after)
        )
    return [by_key[each.key] for each in in_order(steps)]


def _event_of(issue: Issue, message: Message, is_maintainer: bool) -> Event:
    members = message.content
    requested = content.parse_change(content.item_about(issue.id, members))
    is_proposal = members.get("type") == "git-update" and not is_maintainer
    change = (
        IssueChange() if is_proposal else allowed(issue, requested, message.author, is_maintainer)
    )
    ignored = requested if change == IssueChange() else IssueChange()
    event = Event(message.key, message.author, message.shown_ms, "", change, ignored)
    if members.get("type") == "post" and issue.id in (members.get("root"), members.get("issue")):
        event.text = text_in(members, "text")
        if issue.pull:
            event.line = parse_as(LinePosition, members.get("line"))
        if issue.pull and message.author != issue.author:
            event.review = parse_as(Review, members.get("review"))
    return event


def _apply(issue: Issue, event: Event) -> None:
    change = event.change
    issue.events.append(event)
    issue.comments += bool(event.text)
    if event.review:
        issue.reviews[event.author] = event.review
    if change.merged:
        issue.state = "merged"
        issue.closed_by = event
    elif change.open:
        issue.state = "open"
        issue.closed_by = None
    elif change.open is False and issue.state == "open":
        issue.state = "closed"
        issue.closed_by = event
    if change.draft is not None:
        issue.is_draft = change.draft
    if change.text is not None:
        issue.text = change.text
        issue.text_id = event.id
    issue.title = change.title or issue.title
    issue.labels = _changed(issue.labels, change.labels)
    issue.assignees = _changed(issue.assignees, change.assignees)


def _changed(names: Iterable[_Name], changes: Mapping[_Name, bool]) -> list[_Name]:
    return sorted(name for name in {*names, *changes} if changes.get(name, True))


def revisions_of(issue: Issue, updates: Sequence[Update], trust: Trust) -> list[Revision]:
    """Return the revisions of a pull request, from the updates of its head repository in order."""
    pull = issue.pull
    assert pull is not None, "an issue has no revisions"
    is_to_itself = (pull.head_repo, pull.head) == (issue.repo.id, pull.base)
    name = HEADS + pull.head
    updates = [
        each
        for each in updates
        if each.refs.get(name)
        if each.author == issue.author or (trust.counts(each) and not is_to_itself)
    ]
    pushes = [(str(each.refs[name]), each.author, each.claimed_ms) for each in updates]

    # Order by the author's feed: a false date must not take over a revision's number.
    def is_earlier(update: Update) -> bool:
        return update.author != issue.author or update.sequence < pull.sequence

    before = list(takewhile(is_earlier, updates))
    commits = [each.refs[name] for each in before]
    earlier = sum(
        each.author == issue.author or each.claimed_ms <= issue.created_ms for each in before
    )
    if pull.first in commits:
        pushes = pushes[commits.index(pull.first) :]
    elif pull.first:
        pushes = [(pull.first, issue.author, issue.created_ms), *pushes[earlier:]]
    else:
        pushes = pushes[max(0, earlier - 1) :]
    if end := issue.closed_by:
        merged = [place for place, each in enumerate(pushes, 1) if each[0] == end.change.object]
        in_time = sum(at <= end.created_ms for _commit, _author, at in pushes)
        pushes = pushes[: merged[-1] if merged else max(1, in_time)]
    found: list[Revision] = []
    for commit, author, at in pushes:
        if not found or found[-1].commit != commit:
            found.append(Revision(len(found) + 1, commit, author, at))
    return found
