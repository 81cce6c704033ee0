"""The issues and pull requests to which maintainers refer, but which this peer lacks.

A stranger's request is in the stranger's feed, which often only the maintainer who answered it has
fetched. That maintainer's comments and changes name the request's author, so that others can fetch
the feed too. Nothing here fetches anything: only the user decides that.

Only maintainers' references count, since anybody else could fill the list with made-up ids. A
former maintainer's references count up to the point from which the owner has removed them.

The references are found through the view ``git_involved``. It has a row for each message about an
issue (its ``subject``) and each person who wrote it or is named in it. Rows with ``is_list`` are
about a list of maintainers instead. The view lacks public comments, which are found by their links.

The lists of issues call ``missing_in``, and ``queries.open_issue`` calls ``find_missing`` to
explain why an id was not found. The functions block, and are thread-safe.
"""

from collections.abc import Iterable, Iterator

from lichen.apps.git.content import Content, Message, Repo, as_list
from lichen.apps.git.issues.api import MissingIssue
from lichen.apps.git.issues.content import ISSUE, PULL
from lichen.apps.git.repos import queries as repos
from lichen.apps.git.repos.view import read, read_both
from lichen.apps.git.team.fetch_command import fetch_command
from lichen.apps.git.team.rules import Trust
from lichen.feed.message import MsgId
from lichen.feed.refs import is_feed_id, is_msg_id
from lichen.sdk import LogPage, Peer, feed_mark, network_of
from lichen.words import N_, Phrase

MESSAGES_MAX = 500
"""The number of newest messages that are read of each maintainer, and of a repository."""
MISSING_MAX = 50
"""The most entries in one list of missing issues, or of missing pull requests."""
_ABOUT_UNKNOWN_ISSUES = """
SELECT DISTINCT received_no FROM git_involved WHERE feed = ? AND is_list = 0
AND NOT EXISTS (SELECT 1 FROM git_issues WHERE key = subject) ORDER BY received_no DESC LIMIT ?
"""
"""Finds the newest messages that involve a person, and are about an issue that is not here."""
_ABOUT_PREFIX = "SELECT received_no FROM git_involved WHERE subject >= ? AND subject < ? LIMIT ?"
"""Finds the messages about the subjects whose ids lie in a range."""


def missing_in(peer: Peer, repo: Repo, kind: str) -> list[MissingIssue]:
    """Return the missing issues or pull requests of a repository, last referred to first.

    ``kind`` is ``ISSUE`` or ``PULL``. One whose type is unknown is listed with both. Those of
    blocked or hidden people are left out.
    """
    trust = repos.trust_of(peer, repo)
    maintainers = set(trust.ever)  # the present ones, and former ones whose work still counts
    received_nos = [
        int(str(received_no))
        for feed in maintainers
        for (received_no,) in read(
            peer, repo.is_private, _ABOUT_UNKNOWN_ISSUES, feed_mark(feed), MESSAGES_MAX
        )
    ]
    stored = peer.log.at_numbers(received_nos)
    if not repo.is_private:  # ``git_involved`` has no public comments
        stored += peer.views.by_link(repo.id, LogPage(MESSAGES_MAX), rel="repo")
    message_ids = {message.key for message in stored if message.author in maintainers}
    issues = _missing_among(peer, repo, trust, message_ids)
    return [issue for issue in issues if issue.type in {kind, None}][:MISSING_MAX]


def find_missing(peer: Peer, id_prefix: str) -> MissingIssue | None:
    """Return a missing issue of any repository by its id or a prefix; None if none is known."""
    # "~" sorts after every character of an id, so the range holds the ids with the prefix.
    rows = read_both(peer, _ABOUT_PREFIX, id_prefix, f"{id_prefix}~", MESSAGES_MAX)
    stored = peer.log.at_numbers([int(str(received_no)) for (received_no,) in rows])
    # Public comments are found by their link, which takes a complete id.
    if is_msg_id(id_prefix):
        stored += peer.views.by_link(id_prefix, LogPage(MESSAGES_MAX))
    message_ids = {message.key for message in stored}
    messages = filter(None, (repos.get_message(peer, key) for key in message_ids))
    repo_ids = {
        repo_id for message in messages if is_msg_id(repo_id := message.content.get("repo"))
    }
    for repo in filter(None, (repos.get_repo(peer, repo_id) for repo_id in sorted(repo_ids))):
        for issue in _missing_among(peer, repo, repos.trust_of(peer, repo), message_ids):
            if issue.id.startswith(id_prefix):
                return issue
    return None


def how_to_get(peer: Peer, issue: MissingIssue) -> Phrase:
    """Return the sentence that tells the user how to get a missing issue."""
    who = repos.name_people(peer, issue.referrer)
    if issue.author is None:
        return N_("{who} refers to it. Ask them for the id of its author.", who=who)
    return N_(
        "{who} refers to it. This fetches its author's messages, without following them: {command}",
        who=who,
        command=fetch_command([issue.author]),
    )


def _missing_among(
    peer: Peer, repo: Repo, trust: Trust, message_ids: Iterable[MsgId]
) -> list[MissingIssue]:
    """Return the missing issues to which the maintainers' messages among ``message_ids`` refer.

    The one that was referred to last comes first.
    """
    # The ids were selected by person or by issue, so they can be about other repositories.
    # ``messages_in`` checks only the readers and blocks, and not which repository a message names.
    messages = [
        message
        for message in repos.messages_in(peer, repo, message_ids, trust)
        if message.content.get("repo") == repo.id and trust.counts(message)
    ]
    issues: dict[MsgId, MissingIssue] = {}
    for message in sorted(messages, key=lambda message: (message.shown_ms, message.sequence)):
        for issue_id, members in _references_in(message):
            # Removing and adding it again keeps ``issues`` in the order of the last reference.
            issue = issues.pop(issue_id, None) or MissingIssue(issue_id, message.author)
            issue.referrer = message.author
            _update_from_reference(issue, members)
            issues[issue_id] = issue
    absent_ids = set(peer.log.missing([*issues]))
    hidden = network_of(peer, peer.id).hidden
    return [
        issue
        for issue in reversed(issues.values())
        if issue.id in absent_ids and issue.author not in hidden
        if not (issue.author and repos.is_blocked(peer, issue.author))
    ]


def _references_in(message: Message) -> Iterator[tuple[MsgId, Content]]:
    """Yield each issue that a message answers or changes, with the members that describe it."""
    if is_msg_id(issue_id := message.content.get("issue")):
        yield issue_id, message.content
    for item in as_list(message.content.get("issues")):
        if isinstance(item, dict) and is_msg_id(issue_id := item.get("link")):
            yield issue_id, item


def _update_from_reference(issue: MissingIssue, members: Content) -> None:
    """Add what one reference says about a missing issue. A later one overrides an earlier one."""
    if is_feed_id(author := members.get("issueAuthor")):
        issue.author = author
    if (kind := members.get("issueType")) in (ISSUE, PULL):
        issue.type = str(kind)
    # Older programs give no type, but only a pull request is merged or reviewed.
    elif members.get("merged") or members.get("review"):
        issue.type = PULL
    if members.get("merged") is True:
        issue.state = "merged"
    elif members.get("open") is True:
        issue.state = "open"
    elif members.get("open") is False and issue.state != "merged":
        issue.state = "closed"
