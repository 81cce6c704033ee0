"""Queries for public and private issues and pull requests. Synchronous ones are thread-safe."""

import asyncio
from collections.abc import Iterator
from contextlib import suppress
from itertools import islice

from msgspec.structs import replace

from lichen.apps.git.content import Message, Repo, is_echo, is_star, text_in
from lichen.apps.git.issues.checks import add_checks
from lichen.apps.git.issues.content import LIKE, label_of
from lichen.apps.git.issues.missing import find_missing, how_to_get
from lichen.apps.git.issues.rules import Issue, resolve_issue
from lichen.apps.git.repos import queries as repos
from lichen.apps.git.repos.queries import SHOWN_MAX, open_repo
from lichen.apps.git.repos.view import IssuesView, PrivateIssuesView, read, read_both
from lichen.apps.git.team.rules import Trust
from lichen.feed.message import FeedId, MsgId
from lichen.feed.pasted import clean_pasted
from lichen.feed.refs import RefError, extract_ref
from lichen.feed.uris import from_uri
from lichen.sdk import EVERYTHING, ApiError, LogPage, Peer, network_of
from lichen.text.emoji import qualified
from lichen.text.lines import clean_line
from lichen.text.search_keys import word_filter
from lichen.words import N_

ROWS_AT_ONCE = 200
REACTION_CHARACTERS_MAX = 16
"""The longest emoji has ten characters."""


async def folded(peer: Peer) -> None:
    """Wait briefly for the views to catch up with the log."""
    await repos.folded(peer)
    await peer.folded(IssuesView.name)
    with suppress(ApiError):
        await peer.private.folded(PrivateIssuesView.name)


def with_prefix(peer: Peer, start: str) -> dict[str, str]:
    """Return a few issues whose ids have this prefix, each with its repository."""
    sql = "SELECT key, repo FROM git_issues WHERE key >= ? AND key < ? LIMIT ?"
    return {
        str(key): str(repo) for key, repo in read_both(peer, sql, start, f"{start}~", SHOWN_MAX)
    }


async def open_issue(peer: Peer, text: str) -> Issue:
    """Return the issue or pull request with this id or id prefix. Raises ApiError."""
    await folded(peer)
    text = clean_pasted(text)
    with suppress(RefError):
        text = from_uri(text)
    text = clean_line(extract_ref(text) or text, 60).removeprefix("%").partition("…")[0]
    found = with_prefix(peer, f"%{text}") if text else {}
    if len(found) > 1:
        hint = N_("Choose one of: {choices}", choices=", ".join(found))
        raise ApiError("usage", N_("Several ids begin with {text}.", text=text), hint)
    for key, repo in found.items():
        if issue := await asyncio.to_thread(get_issue, peer, await open_repo(peer, repo), key):
            await asyncio.to_thread(add_checks, peer, [issue])
            return issue
    if text and (missing := await asyncio.to_thread(find_missing, peer, f"%{text}")):
        words = N_("{id} is not here.", id=missing.id)
        raise ApiError("not-found", words, await asyncio.to_thread(how_to_get, peer, missing))
    raise ApiError(
        "not-found",
        N_("No issue or pull request found for {text}.", text=f"%{text}"),
        N_("Check the id. Its author's messages may be missing or blocked."),
    )


def get_issue(peer: Peer, repo: Repo, key: object, trust: Trust | None = None) -> Issue | None:
    """Return an issue of a repository, without reactions; None if it must not be shown."""
    for root in repos.messages_in(peer, repo, [key]):
        trust = trust or repos.trust_of(peer, repo)
        spared = {root.author, *trust.counted, *trust.checkers}
        hidden = network_of(peer, peer.id).hidden
        answers = []
        for each in _answers(peer, repo, root.key, trust):
            if is_echo(each.content):
                continue
            if each.author not in hidden or each.author in spared:
                answers.append(each)
            elif trust.counts(each):  # a former maintainer's changes stay, without their words
                answers.append(replace(each, content={**each.content, "text": None}))
        return resolve_issue(repo, root, answers, trust)
    return None


def _answers(
    peer: Peer, repo: Repo, target: MsgId, trust: Trust | None = None
) -> Iterator[Message]:
    if repo.is_private:
        sql = "SELECT key FROM private_git_answers WHERE target = ?"
        keys = [key for (key,) in peer.private.views.read(sql, (target,))]
        yield from repos.messages_in(peer, repo, keys, trust)
        return
    after = 0
    while found := peer.views.by_link(target, LogPage(ROWS_AT_ONCE, after, newest_first=False)):
        yield from repos.messages_in(peer, repo, [each.key for each in found], trust)
        after = found[-1].received_no


def issues_of(
    peer: Peer, repo: Repo, kind: str, before: int = EVERYTHING, trust: Trust | None = None
) -> Iterator[Issue]:
    """Yield the issues or the pull requests of a repository, last received first."""
    sql = (
        "SELECT received_no, key FROM git_issues WHERE repo = ? AND type = ? AND received_no < ?"
        " ORDER BY received_no DESC LIMIT ?"
    )
    while rows := read(peer, repo.is_private, sql, repo.id, kind, before, ROWS_AT_ONCE):
        trust = trust or repos.trust_of(peer, repo)
        yield from filter(None, (get_issue(peer, repo, key, trust) for _number, key in rows))
        before = int(str(rows[-1][0]))


def filter_issues(
    peer: Peer,
    issues: Iterator[Issue],
    limit: int,
    *,
    state: str = "open",
    label: str = "",
    assignee: str = "",
    search: str = "",
) -> list[Issue]:
    """Return the first matching issues, without their events. ``closed`` includes ``merged``."""
    hidden = network_of(peer, peer.id).hidden
    has_words = word_filter(search)
    fitting = (
        each
        for each in issues
        if (state in {"all", each.state} or (state, each.state) == ("closed", "merged"))
        and each.author not in hidden
        and (not label or label_of(label) in each.labels)
        and (not assignee or assignee in each.assignees)
        and has_words(f"{each.title} {each.text}")
    )
    found = list(islice(fitting, limit))
    add_checks(peer, found)
    for each in found:
        each.events = []
    return found


def reactions_on(peer: Peer, repo: Repo, target: MsgId) -> dict[str, list[FeedId]]:
    """Return the people who reacted to a message, by emoji. Each person's latest vote counts."""
    latest = {}
    for message in sorted(_answers(peer, repo, target), key=lambda each: each.sequence):
        content = message.content
        vote = message.content.get("vote")
        if content["type"] == "vote" and isinstance(vote, dict) and vote.get("link") == target:
            emoji = emoji_of(text_in(vote, "expression"))
            latest[message.author] = emoji if is_star(content) else ""
    found: dict[str, list[FeedId]] = {}
    hidden = network_of(peer, peer.id).hidden
    for author, emoji in sorted(latest.items()):
        if emoji and author not in hidden:
            found.setdefault(emoji, []).append(author)
    return found


def emoji_of(expression: str) -> str:
    """Return the emoji of a vote. A word such as Like or Dig counts as thumbs up."""
    emoji = clean_line(expression, REACTION_CHARACTERS_MAX)
    return LIKE if emoji.isascii() or emoji.isalpha() else qualified(emoji)


def add_reactions(peer: Peer, issue: Issue) -> None:
    """Fill in the reactions to an issue and to its comments."""
    issue.reactions = reactions_on(peer, issue.repo, issue.id)
    for event in issue.events:
        event.reactions = reactions_on(peer, issue.repo, event.id) if event.text else {}


def people_in(issue: Issue) -> set[FeedId]:
    """Return everybody who appears in an issue."""
    people = {issue.author, *issue.assignees}
    for each in issue.events:
        people |= {each.author, *each.change.assignees, *each.ignored.assignees}
    return people
