"""The app's items in Activity: issues, pull requests, changes of a team, and pushes that wait.

Maintainers hear of what is opened and merged. Whoever has written in an issue, or is mentioned or
assigned there, hears of the rest. Activity itself lists public comments, and the chat has those of
a repository with fixed readers. A public review is such a comment, except for the author of the
pull request, who gets an item with its verdict instead.
"""

import asyncio
from collections.abc import Iterator, Sequence

import msgspec
import orjson

from lichen.appkit.mentions import mentioned_in
from lichen.apps.git.app import issue_path
from lichen.apps.git.content import HEADS, REQUEST_PREFIX, Message, Repo, mark_of, parse_maintainers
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
"""How long an item about an issue is listed."""
ISSUES_MAX = 200
"""The number of last changed issues that are read, of public and of private repositories."""
EVENTS_MAX = 50
"""The number of an issue's newest events that are listed, and of a repository's proposals."""

_PRIVATE_VIEWS = (PrivateInvolvedView, PrivateReposView)
_CONCERNING = """
SELECT max(involved.received_no), count(*), subject, issue.repo FROM git_involved involved
CROSS JOIN git_issues issue ON issue.key = subject
WHERE subject IN (
    SELECT subject FROM git_involved WHERE feed = ?1 AND is_list = 0
    UNION SELECT own.key FROM json_each(?2) CROSS JOIN git_issues own ON own.repo = value)
GROUP BY subject ORDER BY 1 DESC LIMIT ?3
"""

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
    items: list[ActivityItem] = []
    pull: Issue | None = None
    """The issue, if it is an open pull request in which the owner appears."""


class _Memory:
    """The news of each issue. Every page counts them."""

    def __init__(self, _peer: Peer) -> None:
        self.issues: dict[object, _IssueNews] = {}
        self.own_pulls: list[MsgId] = []
        """The owner's open public pull requests. Their reviews are in no view of this app."""


async def items(peer: Peer, now_ms: float) -> list[ActivityItem]:
    """Return the news of all repositories."""
    await peer.folded(InvolvedView.name, "index")
    await peer.private.folded(*(view.name for view in _PRIVATE_VIEWS))
    mirrors = [each.mirror for each in builders_of(peer).values() if each.mirror]

    def read() -> list[ActivityItem]:
        changes = [peer.views.changes(view.name) for view in (InvolvedView, ReposView)]
        changes += [peer.private.views.changes(view.name) for view in _PRIVATE_VIEWS]
        changes += [_last_link(peer, key) for key in peer.shared(_Memory).own_pulls]
        found = cached(peer, _read_news, changes, network_of(peer, peer.id).hidden)
        proposed = [item for each in mirrors for item in _of_proposals(peer, each)]
        recent = [each for each in (*found, *proposed) if now_ms < each.at_ms + NEWS_MS]
        return [*recent, *(item for each in mirrors for item in _of_pushes(peer, each))]

    return await asyncio.to_thread(read)


def _last_link(peer: Peer, key: MsgId) -> int:
    """Return the ``received_no`` of the last public message that links to one; 0 if none does."""
    return next((each.received_no for each in peer.views.by_link(key, LogPage(1))), 0)


def _read_news(peer: Peer) -> list[ActivityItem]:
    listed = queries.naming(peer, peer.id)
    repos = {each.id: each for each in (*queries.list_repos(peer, owner=peer.id), *listed)}
    trusts = {key: queries.trust_of(peer, repo) for key, repo in repos.items()}
    own = [key for key, trust in trusts.items() if _is_maintainer(peer.id, trust)]
    hidden = network_of(peer, peer.id).hidden
    memory = peer.shared(_Memory)
    known: dict[object, _IssueNews] = {}
    bindings = (feed_mark(peer.id), orjson.dumps(own).decode(), ISSUES_MAX)
    for newest, count, key, repo_id in read_both(peer, _CONCERNING, *bindings):
        repo = repos.get(MsgId(str(repo_id))) or queries.get_repo(peer, repo_id)
        if repo is None or queries.is_blocked(peer, repo.owner):
            continue
        repos[repo.id] = repo
        trust = trusts.get(repo.id) or trusts.setdefault(repo.id, queries.trust_of(peer, repo))
        linked = _last_link(peer, MsgId(str(key)))
        basis = (newest, count, linked, repo, trust, hidden, peer.known())
        known[key] = memory.issues.get(key, _IssueNews(None))
        if known[key].basis != basis:
            known[key] = _read_issue(peer, get_issue(peer, repo, key, trust), trust, basis)
    pulls = [each.pull for each in known.values() if each.pull]
    memory.issues = known
    memory.own_pulls = [e.id for e in pulls if e.author == peer.id and not e.repo.is_private]
    found = [item for each in known.values() for item in each.items]
    found += _of_revisions(peer, pulls)
    found += [item for repo in listed for item in _of_team(peer, repo)]
    found += _of_circles(peer)
    return [each for each in found if each.author not in hidden]


def _read_issue(peer: Peer, issue: Issue | None, trust: Trust, basis: object) -> _IssueNews:
    if issue is None:
        return _IssueNews(basis)
    is_watched = issue.pull and issue.state == "open" and peer.id in people_in(issue)
    return _IssueNews(basis, [*_of_issue(peer, issue, trust)], issue if is_watched else None)


def _of_revisions(peer: Peer, pulls: Sequence[Issue]) -> Iterator[ActivityItem]:
    """Yield the last revision of each pull request, if it came after the owner first appeared."""
    for issue, key in last_revising_pushes(peer, pulls):
        own = (e.id for e in issue.events if e.author == peer.id or e.change.assignees.get(peer.id))
        first = peer.log.get(issue.id if issue.author == peer.id else next(own, issue.id))
        push = queries.get_message(peer, key)
        if first and push and first.received_no < push.received_no:
            text = f"{issue.repo.name}: {issue.title}"
            yield from _item(peer, push, _REVISES, text, issue_path(issue.id), is_request=False)


def _is_maintainer(feed: FeedId, trust: Trust) -> bool:
    return feed == trust.owner or feed in trust.named


def _of_issue(peer: Peer, issue: Issue, trust: Trust) -> Iterator[ActivityItem]:
    is_maintainer = _is_maintainer(peer.id, trust)
    events = {each.id: each for each in issue.events[-EVENTS_MAX:]}
    messages = queries.messages_in(peer, issue.repo, [issue.id, *events])
    is_involved = peer.id in people_in(issue)
    is_own = is_maintainer or peer.id == issue.author or issue.repo.group is not None
    for message in messages:
        is_mentioned = peer.id in mentioned_in(message.content)
        is_involved |= is_mentioned
        if event := events.get(message.key):
            sentence = _of_event(peer.id, issue, event, is_mentioned=is_mentioned)
            is_told = is_involved or (is_maintainer and sentence is _MERGES)
        else:
            sentence = _MENTIONS if is_mentioned else _OPENS_PULL if issue.pull else _OPENS_ISSUE
            is_told = is_mentioned or is_maintainer
        if sentence and is_told:
            text = f"{issue.repo.name}: {issue.title}"
            is_request = not is_own and message.author not in peer.known()
            yield from _item(peer, message, sentence, text, issue_path(issue.id), is_request)


def _of_event(own: FeedId, issue: Issue, event: Event, *, is_mentioned: bool) -> Phrase | None:
    repo = issue.repo
    change = event.change
    is_post = bool(event.text or event.review)
    if change.merged:
        return _MERGES
    if change.assignees.get(own):
        return _ASSIGNS
    if change.open is not None:
        return _REOPENS if change.open else _CLOSES
    if change.base:
        return _CHANGES_BASE
    if event.review and (repo.is_private or issue.author == own):
        return _VERDICTS[event.review.verdict]
    if is_post and repo.group is None:
        return None
    return _MENTIONS if is_mentioned else _COMMENTS if is_post else None


def _of_team(peer: Peer, repo: Repo) -> Iterator[ActivityItem]:
    """Yield an item for each list that changes the owner's part, hands over or cancels pushes."""
    was_named = False
    team = queries.team_of(peer, repo)
    lists = [*team.lists][1:]
    for message in filter(None, (queries.get_message(peer, key) for key in lists)):
        given = parse_maintainers(message.content)
        is_named = peer.id in (*given.people, given.owner or message.author)
        sentence = None
        text = repo.name
        if given.owner == peer.id:
            sentence = _HANDS_OVER
        elif is_named != was_named:
            sentence = _ADDS if is_named else _REMOVES
        elif is_named and given.owner:
            sentence = _NEW_OWNER
        elif is_named and given.cancel:
            sentence = _CANCELS
            people = (feed for feed in team.former if mark_of(feed) in given.cancel)
            text = f"{repo.name}: {queries.name_people(peer, *people)}".removesuffix(": ")
        was_named = is_named
        if sentence:
            is_request = message.author not in peer.known()
            path = f"{repo_path(repo)}/people"
            yield from _item(peer, message, sentence, text, path, is_request)


def _of_circles(peer: Peer) -> Iterator[ActivityItem]:
    for repo in queries.repos_in(peer):
        if message := queries.get_message(peer, repo.id):
            yield from _item(peer, message, _CREATES, repo.name, repo_path(repo), is_request=False)


def _of_proposals(peer: Peer, mirror: Mirror) -> Iterator[ActivityItem]:
    """Yield the proposals of known people that a maintainer has not pushed too."""
    if not _is_maintainer(peer.id, mirror.trust):
        return
    own = {claim.sha for claim in mirror.resolved.pushed.get(peer.id, {}).values()}
    people = {*peer.known(), *mirror.trust.counted} if mirror.resolved.proposals else ()
    waiting = {
        claim.update: claim
        for claim in mirror.resolved.proposals.values()
        if claim.author in people and claim.sha not in own
        if not mirror.trust.is_cancelled(claim)
        if not claim.name.startswith(HEADS + REQUEST_PREFIX)  # the pull request is listed
    }
    for claim in [*waiting.values()][-EVENTS_MAX:]:
        if stored := peer.log.get(claim.update):
            yield _about(mirror, claim, claim.author, _PROPOSES, stored.received_ms)


def _item(
    peer: Peer, message: Message, sentence: Phrase, text: str, path: str, is_request: bool
) -> Iterator[ActivityItem]:
    """Yield the item for somebody else's message, unless that was old when it arrived."""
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


def _of_pushes(peer: Peer, mirror: Mirror) -> Iterator[ActivityItem]:
    """Yield an item for each own push that a branch lacks, for as long as that is so."""
    resolved = mirror.resolved
    lost = [
        (each.other, each.chosen.update, each.chosen.author, _LOST)
        for each in (*resolved.conflicts, *resolved.unmerged)
        if each.other.author == peer.id
    ]
    lost += [
        (claim, claim.update, mirror.trust.owner, _LATE)
        for claim in resolved.late.values()
        if claim.author == peer.id
    ]
    for claim, cause, author, sentence in lost:
        if stored := peer.log.get(cause):
            yield _about(mirror, claim, author, sentence, stored.received_ms)


def _about(
    mirror: Mirror, claim: Claim, author: FeedId, sentence: Phrase, at_ms: float
) -> ActivityItem:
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
