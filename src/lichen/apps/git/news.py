"""The app's items in Activity: issues, pull requests, changes of a team, and pushes that wait.

Activity is the page of news for this peer's *user*. It asks ``items`` for all current ones on every
page, to count them, so they are cached. An item is listed for as long as it is returned.

Maintainers hear of what is opened and merged. Whoever has written in an issue, or is mentioned or
assigned there, hears of the rest. Activity itself lists public comments, and the chat has those of
a repository with fixed readers. So only a private circle's repository, which has a ``group``, gets
items for comments. A public review is such a comment, except for the author of the pull request,
who gets an item with its verdict instead.

An ``Issue`` is also a pull request if it has ``pull``; a *revision* is a push to that. A *proposal*
is a push that does not move its ref, and a *list* is an owner's message that names the maintainers.
An item that ``is_request`` is from somebody whom the user does not know, and goes under Requests
without a notification.
"""

import asyncio
from collections.abc import Iterator, Sequence

import msgspec
import orjson

from lichen.appkit.mentions import mentioned_in
from lichen.apps.git.app import issue_path
from lichen.apps.git.content import (
    HEADS,
    REQUEST_PREFIX,
    Message,
    Repo,
    id_prefix_of,
    parse_maintainers,
)
from lichen.apps.git.issues.pulls import last_revising_pushes
from lichen.apps.git.issues.queries import get_issue, people_in
from lichen.apps.git.issues.rules import Event, Issue
from lichen.apps.git.pages.frame import repo_path
from lichen.apps.git.repos import queries
from lichen.apps.git.repos.mirror import Mirror, builders_of
from lichen.apps.git.repos.view import (
    InvolvedView,
    PrivateInvolvedView,
    PrivateReposView,
    ReposView,
    read_both,
)
from lichen.apps.git.rules import Claim
from lichen.apps.git.team.rules import Trust
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import ActivityItem, LogPage, Peer, cached, feed_mark, network_of
from lichen.words import N_, Phrase

NEWS_MS = 30 * 86_400_000
"""How long an item is listed, except one about a push of the user's that a branch lacks."""
ISSUES_MAX = 200
"""The number of last changed issues that are read, of public and of private repositories."""
EVENTS_MAX = 50
"""The number of an issue's newest events that are listed, and of a repository's proposals."""

_PRIVATE_VIEWS = (PrivateInvolvedView, PrivateReposView)
# The issues in which the user (?1) appears, and all issues of repositories that they maintain (?2).
# Each row has the last ``received_no``, the number of rows about it, its id and its repository's.
_ISSUES_OF_USER = """
SELECT max(involved.received_no), count(*), subject, issue.repo FROM git_involved involved
CROSS JOIN git_issues issue ON issue.key = subject
WHERE subject IN (
    SELECT subject FROM git_involved WHERE feed = ?1 AND is_list = 0
    UNION SELECT own.key FROM json_each(?2) CROSS JOIN git_issues own ON own.repo = value)
GROUP BY subject ORDER BY 1 DESC LIMIT ?3
"""

# ``{name}`` stays a placeholder, which Activity fills with the name of the item's author.
_OPENS_ISSUE = N_("{name} opened an issue", name="{name}")
_OPENS_PULL = N_("{name} opened a pull request", name="{name}")
_MENTIONS = N_("{name} mentioned you", name="{name}")
_ASSIGNS = N_("{name} assigned this to you", name="{name}")
_COMMENTS = N_("{name} commented", name="{name}")
_VERDICTS = {
    "approve": N_("{name} approved a pull request", name="{name}"),
    "changes": N_("{name} requested changes", name="{name}"),
}
_REVISES = N_("{name} pushed a new revision", name="{name}")
_CHANGES_BASE = N_("{name} changed the base of a pull request", name="{name}")
_MERGES = N_("{name} merged a pull request", name="{name}")
_CLOSES = N_("{name} closed this", name="{name}")
_REOPENS = N_("{name} reopened this", name="{name}")
_HANDS_OVER = N_("{name} made you the owner of a repository", name="{name}")
_NEW_OWNER = N_(
    "{name} handed a repository over to another person or to their own new identity", name="{name}"
)
_CANCELS = N_("{name} cancelled pushes of a former maintainer", name="{name}")
_ADDS = N_("{name} made you a maintainer", name="{name}")
_REMOVES = N_("{name} removed you as a maintainer", name="{name}")
_CREATES = N_("{name} created a repository in your circle", name="{name}")
_PROPOSES = N_("{name} has pushed a proposal", name="{name}")
_LOST = N_("The branch that {name} pushed lacks your push. Merge it again", name="{name}")
_LATE = N_("Your push has become a proposal, because {name} changed the team", name="{name}")


class _IssueNews(msgspec.Struct, frozen=True):
    """The items of an issue, with what they depend on."""

    basis: object
    """What the items were read from. The issue is read again when that differs."""
    items: list[ActivityItem] = []
    pull: Issue | None = None
    """The issue, if it is an open pull request in which the user appears."""


class _Memory:
    """The cached news of each issue, by its id."""

    def __init__(self, _peer: Peer) -> None:
        self.issues: dict[object, _IssueNews] = {}
        self.own_pulls: list[MsgId] = []
        """The user's open public pull requests.

        Their reviews are in no view of this app, so ``items`` notices a new one by ``_last_link``.
        """


async def items(peer: Peer, now_ms: float) -> list[ActivityItem]:
    """Return the news of all repositories."""
    await peer.folded(InvolvedView.name, "index")
    await peer.private.folded(*(view.name for view in _PRIVATE_VIEWS))
    # Proposals and conflicts are known only for the bare repositories that are in memory.
    mirrors = [builder.mirror for builder in builders_of(peer).values() if builder.mirror]

    def read() -> list[ActivityItem]:
        changes = [peer.views.changes(view.name) for view in (InvolvedView, ReposView)]
        changes += [peer.private.views.changes(view.name) for view in _PRIVATE_VIEWS]
        changes += [_last_link(peer, key) for key in peer.shared(_Memory).own_pulls]
        stored_items = cached(peer, _read_news, changes, network_of(peer, peer.id).hidden)
        proposed = [item for mirror in mirrors for item in _proposal_items(peer, mirror)]
        recent = [item for item in (*stored_items, *proposed) if now_ms < item.at_ms + NEWS_MS]
        return [*recent, *(item for mirror in mirrors for item in _lost_push_items(peer, mirror))]

    return await asyncio.to_thread(read)


def _last_link(peer: Peer, key: MsgId) -> int:
    """Return the ``received_no`` of the last public message that links to ``key``, or 0."""
    return next((link.received_no for link in peer.views.by_link(key, LogPage(1))), 0)


def _read_news(peer: Peer) -> list[ActivityItem]:
    """Return the items that come from messages alone, of any age, except by hidden people."""
    naming_repos = queries.repos_naming(peer, peer.id)
    repos = {repo.id: repo for repo in (*queries.list_repos(peer, owner=peer.id), *naming_repos)}
    trusts = {key: queries.trust_of(peer, repo) for key, repo in repos.items()}
    maintained_ids = [key for key, trust in trusts.items() if _is_maintainer(peer.id, trust)]
    hidden = network_of(peer, peer.id).hidden
    memory = peer.shared(_Memory)
    news_by_issue: dict[object, _IssueNews] = {}
    bindings = (feed_mark(peer.id), orjson.dumps(maintained_ids).decode(), ISSUES_MAX)
    for newest_no, count, issue_id, repo_id in read_both(peer, _ISSUES_OF_USER, *bindings):
        repo = repos.get(MsgId(str(repo_id))) or queries.get_repo(peer, repo_id)
        if repo is None or queries.is_blocked(peer, repo.owner):
            continue
        repos[repo.id] = repo
        trust = trusts.get(repo.id) or trusts.setdefault(repo.id, queries.trust_of(peer, repo))
        last_link_no = _last_link(peer, MsgId(str(issue_id)))
        basis = (newest_no, count, last_link_no, repo, trust, hidden, peer.known())
        news_by_issue[issue_id] = memory.issues.get(issue_id, _IssueNews(None))
        if news_by_issue[issue_id].basis != basis:
            news_by_issue[issue_id] = _read_issue(
                peer, get_issue(peer, repo, issue_id, trust), trust, basis
            )
    pulls = [news.pull for news in news_by_issue.values() if news.pull]
    memory.issues = news_by_issue
    memory.own_pulls = [
        pull.id for pull in pulls if pull.author == peer.id and not pull.repo.is_private
    ]
    news_items = [item for news in news_by_issue.values() for item in news.items]
    news_items += _revision_items(peer, pulls)
    news_items += [item for repo in naming_repos for item in _team_items(peer, repo)]
    news_items += _circle_repo_items(peer)
    return [item for item in news_items if item.author not in hidden]


def _read_issue(peer: Peer, issue: Issue | None, trust: Trust, basis: object) -> _IssueNews:
    if issue is None:
        return _IssueNews(basis)
    is_watched = issue.pull and issue.state == "open" and peer.id in people_in(issue)
    return _IssueNews(basis, [*_issue_items(peer, issue, trust)], issue if is_watched else None)


def _revision_items(peer: Peer, pulls: Sequence[Issue]) -> Iterator[ActivityItem]:
    """Yield the last revision of each pull request, if it came after the user first appeared."""
    for issue, push_id in last_revising_pushes(peer, pulls):
        own_event_ids = (
            event.id
            for event in issue.events
            if event.author == peer.id or event.change.assignees.get(peer.id)
        )
        first = peer.log.get(issue.id if issue.author == peer.id else next(own_event_ids, issue.id))
        push = queries.get_message(peer, push_id)
        if first and push and first.received_no < push.received_no:
            text = f"{issue.repo.name}: {issue.title}"
            path = issue_path(issue.id)
            yield from _message_item(peer, push, _REVISES, text=text, path=path, is_request=False)


def _is_maintainer(feed: FeedId, trust: Trust) -> bool:
    """Return whether somebody is the owner or on the owner's list, not just on the user's own."""
    return feed == trust.owner or feed in trust.named


def _issue_items(peer: Peer, issue: Issue, trust: Trust) -> Iterator[ActivityItem]:
    """Yield the items for the opening of an issue and for its last events."""
    is_maintainer = _is_maintainer(peer.id, trust)
    events = {event.id: event for event in issue.events[-EVENTS_MAX:]}
    messages = queries.messages_in(peer, issue.repo, [issue.id, *events])
    is_involved = peer.id in people_in(issue)
    # News of the user's own issue, repository or circle is no request, whoever wrote it.
    is_expected = is_maintainer or peer.id == issue.author or issue.repo.group is not None
    for message in messages:
        is_mentioned = peer.id in mentioned_in(message.content)
        is_involved |= is_mentioned
        if event := events.get(message.key):
            sentence = _event_sentence(peer.id, issue, event, is_mentioned=is_mentioned)
            concerns_user = is_involved or (is_maintainer and sentence is _MERGES)
        else:  # the message that opened it
            opens = _OPENS_PULL if issue.pull else _OPENS_ISSUE
            sentence = _MENTIONS if is_mentioned else opens
            concerns_user = is_mentioned or is_maintainer
        if sentence and concerns_user:
            text = f"{issue.repo.name}: {issue.title}"
            is_request = not is_expected and message.author not in peer.known()
            yield from _message_item(
                peer, message, sentence, text=text, path=issue_path(issue.id), is_request=is_request
            )


def _event_sentence(
    own_id: FeedId, issue: Issue, event: Event, *, is_mentioned: bool
) -> Phrase | None:
    """Return the sentence for the most important thing in an event; None if it gets no item."""
    repo = issue.repo
    change = event.change
    is_post = bool(event.text or event.review)
    if change.merged:
        return _MERGES
    if change.assignees.get(own_id):
        return _ASSIGNS
    if change.open is not None:
        return _REOPENS if change.open else _CLOSES
    if change.base:
        return _CHANGES_BASE
    if event.review and (repo.is_private or issue.author == own_id):
        return _VERDICTS[event.review.verdict]
    if is_post and repo.group is None:
        return None  # Activity itself or the chat shows it
    if is_mentioned:
        return _MENTIONS
    return _COMMENTS if is_post else None


def _team_items(peer: Peer, repo: Repo) -> Iterator[ActivityItem]:
    """Yield an item for each list that changes the user's role, hands over or cancels pushes."""
    was_named = False
    team = queries.team_of(peer, repo)
    list_ids = [*team.lists][1:]  # the first is the repository itself
    for message in filter(None, (queries.get_message(peer, key) for key in list_ids)):
        maintainers = parse_maintainers(message.content)
        # A list's author is the owner, unless the list hands the repository over.
        is_named = peer.id in (*maintainers.people, maintainers.owner or message.author)
        sentence = None
        text = repo.name
        if maintainers.owner == peer.id:
            sentence = _HANDS_OVER
        elif is_named != was_named:
            sentence = _ADDS if is_named else _REMOVES
        elif is_named and maintainers.owner:
            sentence = _NEW_OWNER
        elif is_named and maintainers.cancel:
            sentence = _CANCELS
            people = (feed for feed in team.former if id_prefix_of(feed) in maintainers.cancel)
            text = f"{repo.name}: {queries.name_people(peer, *people)}".removesuffix(": ")
        was_named = is_named
        if sentence:
            is_request = message.author not in peer.known()
            path = f"{repo_path(repo)}/people"
            yield from _message_item(
                peer, message, sentence, text=text, path=path, is_request=is_request
            )


def _circle_repo_items(peer: Peer) -> Iterator[ActivityItem]:
    """Yield an item for each repository that somebody else has created in a private circle."""
    for repo in queries.repos_in(peer):
        if message := queries.get_message(peer, repo.id):
            yield from _message_item(
                peer, message, _CREATES, text=repo.name, path=repo_path(repo), is_request=False
            )


def _proposal_items(peer: Peer, mirror: Mirror) -> Iterator[ActivityItem]:
    """Yield, for a maintainer, the proposals of known people that the user has not pushed too.

    A push of several refs gets one item.
    """
    if not _is_maintainer(peer.id, mirror.trust):
        return
    own_shas = {claim.sha for claim in mirror.resolved.pushed.get(peer.id, {}).values()}
    people = {*peer.known(), *mirror.trust.counted} if mirror.resolved.proposals else ()
    waiting = {
        claim.update: claim
        for claim in mirror.resolved.proposals.values()
        if claim.author in people and claim.sha not in own_shas
        if not mirror.trust.is_cancelled(claim)
        if not claim.name.startswith(HEADS + REQUEST_PREFIX)  # the pull request is listed
    }
    for claim in [*waiting.values()][-EVENTS_MAX:]:
        if stored := peer.log.get(claim.update):
            yield _claim_item(
                mirror, claim, author=claim.author, sentence=_PROPOSES, at_ms=stored.received_ms
            )


def _message_item(
    peer: Peer, message: Message, sentence: Phrase, *, text: str, path: str, is_request: bool
) -> Iterator[ActivityItem]:
    """Yield the item for somebody else's message, unless that was old when it arrived.

    Items are dated by receipt, so a feed's whole history would otherwise be news when it is
    fetched.
    """
    stored = peer.log.get(message.key)
    if stored is None or message.author in peer.private.own_ids:
        return
    if stored.received_ms < message.shown_ms + NEWS_MS:
        yield ActivityItem(
            id=f"{message.key} {path}",
            message=message.key,
            author=message.author,
            sentence=sentence,
            text=text,
            path=path,
            at_ms=stored.received_ms,
            is_private=bool(message.recps),
            is_request=is_request,
        )


def _lost_push_items(peer: Peer, mirror: Mirror) -> Iterator[ActivityItem]:
    """Yield an item for each push of the user's that a branch lacks, for as long as that is so.

    It has lost against a concurrent push, or has become a proposal by a change of the team.
    """
    resolved = mirror.resolved
    # Each has the user's claim, the message that dates the item, whom it names, and its sentence.
    lost = [
        (conflict.other, conflict.chosen.update, conflict.chosen.author, _LOST)
        for conflict in (*resolved.conflicts, *resolved.unmerged)
        if conflict.other.author == peer.id
    ]
    lost += [
        (claim, claim.update, mirror.trust.owner, _LATE)
        for claim in resolved.late.values()
        if claim.author == peer.id and claim.update not in mirror.lineage[-1].silenced
    ]
    for claim, cause_id, author, sentence in lost:
        if stored := peer.log.get(cause_id):
            yield _claim_item(
                mirror, claim, author=author, sentence=sentence, at_ms=stored.received_ms
            )


def _claim_item(
    mirror: Mirror, claim: Claim, *, author: FeedId, sentence: Phrase, at_ms: float
) -> ActivityItem:
    """Return an item about what one push did to one ref. It leads to the page of branches."""
    return ActivityItem(
        id=f"{claim.update} {claim.name}",
        message=claim.update,
        author=author,
        sentence=sentence,
        text=f"{mirror.repo.name}: {claim.name.split('/', 2)[-1]}",
        path=f"{repo_path(mirror.repo)}/branches",
        at_ms=at_ms,
        is_private=mirror.repo.is_private,
    )
