"""Pure rules for the state of an issue or pull request, and for whose changes count.

The same messages and maintainers give the same state, in whatever order they arrived.

The base of a pull request can change. A review is *void* if the base changed after it, or if it was
written for another base than the request had by then. Reviews and merges therefore name their base.
One that names none is for the first base, which is the only one that older programs know.
"""

from collections.abc import Iterable, Mapping, Sequence
from itertools import takewhile
from typing import Literal

import msgspec

from lichen.apps.git.content import HEADS, Content, Message, Repo, Update, is_sha, listed, text_in
from lichen.apps.git.issues import content
from lichen.apps.git.issues.content import ISSUE, PULL, IssueChange, LinePosition, Review, parse_as
from lichen.apps.git.rules import in_order
from lichen.apps.git.team.rules import Trust
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_msg_id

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
    is_void: bool = False
    """The review does not count, because the base has changed."""


class Pull(msgspec.Struct, frozen=True, rename="camel"):
    """The head and base of a pull request."""

    base: str
    head_repo: str
    head: str
    first: str | None
    sequence: int
    """The sequence of the pull request in its author's feed."""
    first_base: str = ""
    """The base with which the pull request was opened."""

    def encode_base(self, base: str) -> str | None:
        """Return the member ``base`` of a review or merge that is for a branch."""
        return None if base == self.first_base else base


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

    def last_review_by(self, reviewer: FeedId) -> Event | None:
        """Return the event with a person's last review, even if that is void."""
        reviews = (event for event in reversed(self.events) if event.review)
        return next((event for event in reviews if event.author == reviewer), None)

    def last_change_of_base(self) -> Event | None:
        """Return the event that set the present base; None if the base has never changed."""
        return next((event for event in reversed(self.events) if event.change.base), None)


def apply_checks(issue: Issue, commit: str, checkers: Iterable[FeedId]) -> None:
    """Set the results for a revision. The author has none, since they cannot review it."""
    reviews = (
        (each.author, each.review) for each in issue.events if each.review and not each.is_void
    )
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
        issue.pull = Pull(
            base=base,
            head_repo=source,
            head=head,
            first=first if is_sha(first) else None,
            sequence=root.sequence,
            first_base=base,
        )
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
        change = msgspec.structs.replace(change, merged=None, draft=None, base=None)
    if issue.state == "merged" and not (change.merged and is_maintainer):
        change = msgspec.structs.replace(change, base=None)
    if author != issue.author:
        return msgspec.structs.replace(change, text=None) if is_maintainer else IssueChange()
    if is_maintainer:
        return change
    is_open = None if issue.state == "merged" else change.open
    return IssueChange(is_open, None, change.draft, change.title, change.text, base=change.base)


def latest_of(issue: Issue) -> list[MsgId]:
    """Return the messages that a new one must link to be ordered after all known ones."""
    changes = [each.id for each in issue.events if each.change != IssueChange()]
    links = [*changes[-1:], issue.events[-1].id if issue.events else issue.id]
    # A review that some peer ordered before the change of the base would be void there.
    if base_change := issue.last_change_of_base():
        links.insert(0, base_change.id)
    return list(dict.fromkeys(links))


def encode_origin(issue: Issue) -> Content:
    """Return the members that tell a reader who lacks an issue what it is, and whose."""
    return {"issueAuthor": issue.author, "issueType": PULL if issue.pull else ISSUE}


def encode_change(issue: Issue, change: IssueChange) -> Content:
    """Return an item of ``issues``."""
    item = {"link": issue.id, **msgspec.to_builtins(change), "branch": [*latest_of(issue)]}
    return item | encode_origin(issue)


def encode_edit(repo: Repo, item: Content) -> Content:
    """Return the message that publishes one item of ``issues``."""
    return {"type": "issue-edit", "root": item["link"], "repo": repo.id, "issues": [item]}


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
    if issue.pull:
        _apply_base(issue, issue.pull, change)
    if issue.pull and event.review:
        event.is_void = (event.review.base or issue.pull.first_base) != issue.pull.base
        if not event.is_void:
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


def _apply_base(issue: Issue, pull: Pull, change: IssueChange) -> None:
    """Set the base that a change gives, or the one into which it has merged."""
    if change.merged:
        issue.pull = msgspec.structs.replace(pull, base=change.base or pull.first_base)
    elif change.base and change.base != pull.base:
        issue.pull = msgspec.structs.replace(pull, base=change.base)
        issue.reviews = {}
        for event in issue.events:
            event.is_void = event.review is not None


def _changed[Name: str](names: Iterable[Name], changes: Mapping[Name, bool]) -> list[Name]:
    return sorted(name for name in {*names, *changes} if changes.get(name, True))


def revisions_of(issue: Issue, updates: Sequence[Update], trust: Trust) -> list[Revision]:
    """Return the revisions of a pull request, from the updates of its head repository in order."""
    pull = issue.pull
    assert pull is not None, "an issue has no revisions"
    # The maintainers' pushes to a base are no revisions, even if the author's branch has its name.
    is_to_itself = pull.head_repo == issue.repo.id and pull.head in {pull.base, pull.first_base}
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
