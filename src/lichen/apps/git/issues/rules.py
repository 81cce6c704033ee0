"""Pure rules for the state of an issue or pull request, and for whose changes count.

An issue is a root message and its *answers*, the messages that link to it: comments, reviews, and
changes, which are *items* in a message's list ``issues``. ``queries.py`` collects them, and
``resolve_issue`` orders them and applies each as an ``Event``. The same messages and maintainers
give the same state, in whatever order they arrived. Anybody can publish any change, so each reader
applies only the ``allowed_part``. ``Trust`` says whose messages count as a maintainer's.

A pull request asks to merge its *head* branch into its *base* branch. Each commit that the head
points to while the request is open is a *revision*. A *checker* is a reviewer, usually a bot, whom
the repository's owner has named.

The base of a pull request can change. A review is *void* if the base changed after it, or if it was
written for another base than the request had by then. Reviews and merges therefore name their base.
One that names none is for the first base, which is the only one that older programs know.

The structs are also results of the API, so their fields cannot be renamed.
"""

from collections.abc import Iterable, Mapping, Sequence
from itertools import takewhile
from typing import Literal

import msgspec

from lichen.apps.git.content import HEADS, Content, Message, Repo, Update, as_list, is_sha, text_in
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
    """The part of the message's change that counts."""
    ignored: IssueChange
    """The requested change, if no part of it counts; otherwise empty."""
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
    """The commit with which the pull request was opened; null if it names none, as in git-ssb."""
    sequence: int
    """The sequence of the pull request in its author's feed."""
    first_base: str = ""
    """The base with which the pull request was opened."""

    def encode_base(self, base: str) -> str | None:
        """Return the member ``base`` for a review or merge of a branch; None for the first base."""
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
    """The number of events with a text."""
    closed_by: Event | None = None
    """The event that closed or merged it; null while it is open."""
    reviews: dict[FeedId, Review] = {}
    """Each person's last review that is not void, of whichever revision."""
    reactions: dict[str, list[FeedId]] = {}
    events: list[Event] = []
    checkers: dict[FeedId, CheckResult] = {}
    """For an open pull request, what each checker says of its latest revision."""
    checks: CheckResult | None = None
    """The worst result in ``checkers``; null if there is none."""

    def objectors(self) -> list[FeedId]:
        """Return the checkers whose check has failed, and the others who request changes."""
        failed = [feed for feed, result in self.checkers.items() if result == "failed"]
        requesting_changes = (
            feed for feed, review in self.reviews.items() if review.verdict == "changes"
        )
        return [*failed, *(feed for feed in requesting_changes if feed not in self.checkers)]

    def last_review_by(self, reviewer: FeedId) -> Event | None:
        """Return the event with a person's last review, even if that is void."""
        reviews = (event for event in reversed(self.events) if event.review)
        return next((event for event in reviews if event.author == reviewer), None)

    def last_change_of_base(self) -> Event | None:
        """Return the event that set the present base; None if the base has never changed."""
        return next((event for event in reversed(self.events) if event.change.base), None)


def apply_checks(issue: Issue, commit: str, checkers: Iterable[FeedId]) -> None:
    """Set ``checkers`` and ``checks`` from each checker's last review of the revision ``commit``.

    A checker who wrote the request is left out, since nobody can review their own.
    """
    reviews = (
        (event.author, event.review) for event in issue.events if event.review and not event.is_void
    )
    verdicts = {feed: review.verdict for feed, review in reviews if review.commit == commit}
    results: dict[str | None, CheckResult] = {"approve": "passed", "changes": "failed"}
    issue.checkers = {
        feed: results.get(verdicts.get(feed), "waiting")
        for feed in checkers
        if feed != issue.author
    }
    issue.checks = next(
        (result for result in _WORST_FIRST if result in issue.checkers.values()), None
    )


def resolve_issue(repo: Repo, root: Message, answers: Iterable[Message], trust: Trust) -> Issue:
    """Return the state of an issue after applying all its answers."""
    title, text = content.parse_text(root.content)
    title = title or root.key[:9]
    issue = Issue(
        id=root.key,
        repo=repo,
        author=root.author,
        created_ms=root.shown_ms,
        received_no=root.received_no,
        title=title,
        text=text,
        text_id=root.key,
    )
    if root.content["type"] == PULL:
        first_commit = root.content.get("head_commit")
        base = text_in(root.content, "branch")
        issue.pull = Pull(
            base=base,
            head_repo=text_in(root.content, "head_repo"),
            head=text_in(root.content, "head_branch"),
            first=first_commit if is_sha(first_commit) else None,
            sequence=root.sequence,
            first_base=base,
        )
        issue.is_draft = root.content.get("draft") is True
    for message in _ordered(root.key, answers):
        event = _event_of(issue, message, trust.counts(message))
        # Other messages link to the issue too, such as reactions. They are no events.
        if (
            event.text
            or event.review
            or event.change != IssueChange()
            or event.ignored != IssueChange()
        ):
            _apply(issue, event)
    return issue


def allowed_part(
    issue: Issue, change: IssueChange, author: FeedId, is_maintainer: bool
) -> IssueChange:
    """Return the part of a change that counts, given who made it.

    A maintainer can change everything but somebody else's description. The issue's author can
    change its description, title, base and draft mark, and close or reopen it unless it is merged.
    Nothing counts of anybody else.
    """
    if not issue.pull:
        change = msgspec.structs.replace(change, merged=None, draft=None, base=None)
    # A merged request's base is the branch that received it. Only another merge can change that.
    if issue.state == "merged" and not (change.merged and is_maintainer):
        change = msgspec.structs.replace(change, base=None)
    if author != issue.author:
        return msgspec.structs.replace(change, text=None) if is_maintainer else IssueChange()
    if is_maintainer:
        return change
    is_open = None if issue.state == "merged" else change.open
    return IssueChange(
        open=is_open, draft=change.draft, title=change.title, text=change.text, base=change.base
    )


def branch_links(issue: Issue) -> list[MsgId]:
    """Return the member ``branch`` of a new answer: the messages that it is ordered after.

    These are the last event (or else the issue), the last change, and the last change of the base.
    In Scuttlebutt, ``branch`` names earlier messages of a thread, and is unrelated to git's
    branches.
    """
    change_ids = [event.id for event in issue.events if event.change != IssueChange()]
    links = [*change_ids[-1:], issue.events[-1].id if issue.events else issue.id]
    # A review that some peer ordered before the change of the base would be void there.
    if base_change := issue.last_change_of_base():
        links.insert(0, base_change.id)
    return list(dict.fromkeys(links))


def encode_origin(issue: Issue) -> Content:
    """Return the members that tell a reader who lacks an issue what it is, and whose."""
    return {"issueAuthor": issue.author, "issueType": PULL if issue.pull else ISSUE}


def encode_change(issue: Issue, change: IssueChange) -> Content:
    """Return an item of ``issues``."""
    item = {"link": issue.id, **msgspec.to_builtins(change), "branch": [*branch_links(issue)]}
    return item | encode_origin(issue)


def encode_edit(repo: Repo, item: Content) -> Content:
    """Return the message that publishes one item of ``issues``."""
    return {"type": "issue-edit", "root": item["link"], "repo": repo.id, "issues": [item]}


def _ordered(issue_id: MsgId, answers: Iterable[Message]) -> list[Message]:
    """Sort answers after those that they link and their author's earlier ones, else by time."""
    by_key = {message.key: message for message in answers}
    # ``in_order`` does that for pushes, so each answer is passed as an update without refs.
    updates = []
    for message in by_key.values():
        # A push can change several issues, so each of its items has links of its own.
        item = content.item_about(issue_id, message.content)
        links = item.get("branch") or message.content.get("branch")
        after = tuple(link for link in as_list(links) if is_msg_id(link))
        updates.append(
            Update(message.key, message.author, message.sequence, message.claimed_ms, after=after)
        )
    return [by_key[update.key] for update in in_order(updates)]


def _event_of(issue: Issue, message: Message, is_maintainer: bool) -> Event:
    """Return what an answer says and changes, given the issue's state before it."""
    members = message.content
    requested = content.parse_change(content.item_about(issue.id, members))
    # A non-maintainer's push moves no branch, so it closes nothing, not even their own issue.
    is_proposal = members.get("type") == "git-update" and not is_maintainer
    change = (
        IssueChange()
        if is_proposal
        else allowed_part(issue, requested, message.author, is_maintainer)
    )
    ignored = requested if change == IssueChange() else IssueChange()
    event = Event(
        id=message.key,
        author=message.author,
        created_ms=message.shown_ms,
        text="",
        change=change,
        ignored=ignored,
    )
    if members.get("type") == "post" and issue.id in (members.get("root"), members.get("issue")):
        event.text = text_in(members, "text")
        if issue.pull:
            event.line = parse_as(LinePosition, members.get("line"))
        if issue.pull and message.author != issue.author:
            event.review = parse_as(Review, members.get("review"))
    return event


def _apply(issue: Issue, event: Event) -> None:
    """Append an event to an issue, and update the issue's state."""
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
    # Closing leaves a merged request merged, and a second closing keeps ``closed_by``.
    elif change.open is False and issue.state == "open":
        issue.state = "closed"
        issue.closed_by = event
    if change.draft is not None:
        issue.is_draft = change.draft
    if change.text is not None:
        issue.text = change.text
        issue.text_id = event.id
    issue.title = change.title or issue.title
    issue.labels = _with_changes(issue.labels, change.labels)
    issue.assignees = _with_changes(issue.assignees, change.assignees)


def _apply_base(issue: Issue, pull: Pull, change: IssueChange) -> None:
    """Set the base that a change gives, or the one into which it has merged.

    A new base voids all reviews so far. A merge does not.
    """
    if change.merged:
        issue.pull = msgspec.structs.replace(pull, base=change.base or pull.first_base)
    elif change.base and change.base != pull.base:
        issue.pull = msgspec.structs.replace(pull, base=change.base)
        issue.reviews = {}
        for event in issue.events:
            event.is_void = event.review is not None


def _with_changes[Name: str](names: Iterable[Name], changes: Mapping[Name, bool]) -> list[Name]:
    """Return labels or assignees, sorted, after adding the true and removing the false changes."""
    return sorted(name for name in {*names, *changes} if changes.get(name, True))


def revisions_of(issue: Issue, updates: Sequence[Update], trust: Trust) -> list[Revision]:
    """Return the revisions of a pull request, oldest first.

    ``updates`` are the pushes to the head's repository, in order, and ``trust`` is that
    repository's. Only pushes by the request's author and by maintainers make revisions.
    """
    pull = issue.pull
    assert pull is not None, "an issue has no revisions"
    # The maintainers' pushes to a base are no revisions, even if the author's branch has its name.
    is_to_itself = pull.head_repo == issue.repo.id and pull.head in {pull.base, pull.first_base}
    head_ref = HEADS + pull.head
    updates = [
        update
        for update in updates
        if update.refs.get(head_ref)
        if update.author == issue.author or (trust.counts(update) and not is_to_itself)
    ]
    pushes = [(str(update.refs[head_ref]), update.author, update.claimed_ms) for update in updates]

    # Order by the author's feed: a false date must not take over a revision's number.
    def may_precede_request(update: Update) -> bool:
        return update.author != issue.author or update.sequence < pull.sequence

    # Drop the pushes from before the first revision.
    early_updates = list(takewhile(may_precede_request, updates))
    early_commits = [update.refs[head_ref] for update in early_updates]
    count_before_request = sum(
        update.author == issue.author or update.claimed_ms <= issue.created_ms
        for update in early_updates
    )
    if pull.first in early_commits:
        pushes = pushes[early_commits.index(pull.first) :]
    elif pull.first:  # no such push is here, so the request itself stands for it
        pushes = [(pull.first, issue.author, issue.created_ms), *pushes[count_before_request:]]
    else:  # the request names no commit, so it begins with the last push before it
        pushes = pushes[max(0, count_before_request - 1) :]

    # Drop the pushes after the merged commit, or else after the closing. One always stays.
    if closed_by := issue.closed_by:
        merged_numbers = [
            number for number, push in enumerate(pushes, 1) if push[0] == closed_by.change.object
        ]
        count_while_open = sum(ms <= closed_by.created_ms for _commit, _author, ms in pushes)
        pushes = pushes[: merged_numbers[-1] if merged_numbers else max(1, count_while_open)]

    revisions: list[Revision] = []
    for commit, author, pushed_ms in pushes:
        if not revisions or revisions[-1].commit != commit:
            revisions.append(Revision(len(revisions) + 1, commit, author, pushed_ms))
    return revisions
