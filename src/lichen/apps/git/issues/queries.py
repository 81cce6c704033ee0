"""Queries for public and private issues and pull requests. Synchronous ones are thread-safe.

The view ``git_issues`` only lists the messages that open an issue or pull request. No state is
stored: each read collects the *answers*, the messages that link to the issue, and
``rules.resolve_issue`` applies them. So a change of the maintainers or a block takes effect at
once. ``Trust`` says whose messages count as a maintainer's.

A *hidden* person is one whom the user blocks or mutes, or who is hidden by the blocks of others.
Lists leave out their issues, and discussions their comments and reactions, except as ``get_issue``
says.

Pages and methods call ``open_issue`` for an id that somebody has typed. The synchronous functions
block, so callers run the longer ones in a thread.
"""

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
"""How many rows one database query reads. Further queries read the rest."""
REACTION_CHARACTERS_MAX = 16
"""The length to which a reaction is cut. The longest emoji has ten characters."""


async def folded(peer: Peer) -> None:
    """Wait briefly for the views to catch up with the log."""
    await repos.folded(peer)
    await peer.folded(IssuesView.name)
    # A caller who may not read private messages still gets the public issues.
    with suppress(ApiError):
        await peer.private.folded(PrivateIssuesView.name)


def with_prefix(peer: Peer, id_prefix: str) -> dict[str, str]:
    """Map the ids of a few issues that begin with a prefix to the ids of their repositories."""
    # "~" sorts after every character of an id, so the range holds the ids with the prefix.
    sql = "SELECT key, repo FROM git_issues WHERE key >= ? AND key < ? LIMIT ?"
    return {
        str(issue_id): str(repo_id)
        for issue_id, repo_id in read_both(peer, sql, id_prefix, f"{id_prefix}~", SHOWN_MAX)
    }


async def open_issue(peer: Peer, text: str) -> Issue:
    """Return the issue or pull request that a text names, with its checks. Raises ApiError.

    The text is an id, a unique prefix with or without ``%`` or a closing "…", or a link with the
    id.
    """
    await folded(peer)
    text = clean_pasted(text)
    with suppress(RefError):
        text = from_uri(text)
    text = clean_line(extract_ref(text) or text, 60).removeprefix("%").partition("…")[0]
    repo_by_issue_id = with_prefix(peer, f"%{text}") if text else {}
    if len(repo_by_issue_id) > 1:
        hint = N_("Choose one of: {choices}", choices=", ".join(repo_by_issue_id))
        raise ApiError("usage", N_("Several ids begin with {text}.", text=text), hint)
    for issue_id, repo_id in repo_by_issue_id.items():
        if issue := await asyncio.to_thread(
            get_issue, peer, await open_repo(peer, repo_id), issue_id
        ):
            await asyncio.to_thread(add_checks, peer, [issue])
            return issue
    if text and (missing := await asyncio.to_thread(find_missing, peer, f"%{text}")):
        message = N_("{id} is not here.", id=missing.id)
        raise ApiError("not-found", message, await asyncio.to_thread(how_to_get, peer, missing))
    raise ApiError(
        "not-found",
        N_("No issue or pull request found for {text}.", text=f"%{text}"),
        N_("Check the id. Its author's messages may be missing or blocked."),
    )


def get_issue(peer: Peer, repo: Repo, key: object, trust: Trust | None = None) -> Issue | None:
    """Return the issue with the id ``key``, without reactions and checks.

    None if its message is not stored, is not for the repository's readers, or is by a blocked
    person. ``trust`` defaults to the repository's present one.
    """
    roots = repos.messages_in(peer, repo, [key])
    if not roots:
        return None
    root = roots[0]
    trust = trust or repos.trust_of(peer, repo)
    # These people decide the issue's state and checks, so muting them leaves their answers in.
    deciders = {root.author, *trust.counted, *trust.checkers}
    hidden = network_of(peer, peer.id).hidden
    answers = []
    for answer in _messages_linking_to(peer, repo, root.key, trust):
        # An echo only repeats a former maintainer's changes, for older programs.
        if is_echo(answer.content):
            continue
        if answer.author not in hidden or answer.author in deciders:
            answers.append(answer)
        elif trust.counts(answer):  # a former maintainer's changes stay, without their words
            answers.append(replace(answer, content={**answer.content, "text": None}))
    return resolve_issue(repo, root, answers, trust)


def _messages_linking_to(
    peer: Peer, repo: Repo, target: MsgId, trust: Trust | None = None
) -> Iterator[Message]:
    """Yield the messages for a repository's readers that link to an issue or a comment.

    Those of blocked people are left out, unless they count by ``trust``.
    """
    if repo.is_private:
        sql = "SELECT key FROM private_git_answers WHERE target = ?"
        keys = [key for (key,) in peer.private.views.read(sql, (target,))]
        yield from repos.messages_in(peer, repo, keys, trust)
        return
    after_no = 0
    while page := peer.views.by_link(target, LogPage(ROWS_AT_ONCE, after_no, newest_first=False)):
        yield from repos.messages_in(peer, repo, [stored.key for stored in page], trust)
        after_no = page[-1].received_no


def issues_of(
    peer: Peer, repo: Repo, kind: str, before: int = EVERYTHING, trust: Trust | None = None
) -> Iterator[Issue]:
    """Yield the issues or the pull requests of a repository, last received first.

    ``kind`` is the message type. ``before`` is a ``received_no``, a position in this peer's log.
    Issues of hidden people are included, unless they are blocked.
    """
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
    """Return the first ``limit`` matching issues, with their checks but without their events.

    ``state`` is open, closed, merged or all, and closed includes merged. An empty filter matches
    all.
    """
    hidden = network_of(peer, peer.id).hidden
    has_words = word_filter(search)
    matching = (
        issue
        for issue in issues
        if (state in {"all", issue.state} or (state, issue.state) == ("closed", "merged"))
        and issue.author not in hidden
        and (not label or label_of(label) in issue.labels)
        and (not assignee or assignee in issue.assignees)
        and has_words(f"{issue.title} {issue.text}")
    )
    listed = list(islice(matching, limit))
    # The checks are read from the events, so this comes before those are dropped.
    add_checks(peer, listed)
    for issue in listed:
        issue.events = []
    return listed


def reactions_on(peer: Peer, repo: Repo, target: MsgId) -> dict[str, list[FeedId]]:
    """Return the people who reacted to a message, by emoji. Each person's latest vote counts."""
    emoji_by_author = {}
    for message in sorted(
        _messages_linking_to(peer, repo, target), key=lambda message: message.sequence
    ):
        content = message.content
        vote = message.content.get("vote")
        if content["type"] == "vote" and isinstance(vote, dict) and vote.get("link") == target:
            emoji = emoji_of(text_in(vote, "expression"))
            # A vote that is not positive (``is_star``) takes the reaction back.
            emoji_by_author[message.author] = emoji if is_star(content) else ""
    people_by_emoji: dict[str, list[FeedId]] = {}
    hidden = network_of(peer, peer.id).hidden
    for author, emoji in sorted(emoji_by_author.items()):
        if emoji and author not in hidden:
            people_by_emoji.setdefault(emoji, []).append(author)
    return people_by_emoji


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
    """Return the authors and assignees in an issue, also of changes that do not count."""
    people = {issue.author, *issue.assignees}
    for event in issue.events:
        people |= {event.author, *event.change.assignees, *event.ignored.assignees}
    return people
