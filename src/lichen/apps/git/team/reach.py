"""Whether the maintainers will get what somebody else contributes."""

from collections.abc import Collection, Iterable

from lichen.apps.git.content import Repo
from lichen.apps.git.issues.queries import get_issue
from lichen.apps.git.issues.rules import Issue
from lichen.apps.git.repos.queries import name_people, trust_of
from lichen.apps.git.repos.view import read
from lichen.feed.message import FeedId, MsgId
from lichen.people.network import introducers_of
from lichen.sdk import Peer, feed_mark, network_of
from lichen.words import N_, Phrase

ISSUES_MAX = 20
"""The number of the owner's last issues in which an answer of a maintainer is looked for."""
_OWN_ISSUES = """
SELECT subject FROM git_involved involved CROSS JOIN git_issues issue ON issue.key = subject
WHERE feed = ? AND is_list = 0 AND issue.repo = ? AND issue.received_no = involved.received_no
ORDER BY involved.received_no DESC LIMIT ?
"""


def unheard(peer: Peer, repo: Repo, key: MsgId) -> list[Phrase]:
    """Return a warning and a text to send, unless a maintainer is known to fetch the own feed.

    Nobody fetches a stranger's feed unasked, so the request has to go another way. Thread-safe.
    """
    trust = trust_of(peer, repo)
    maintainers = (trust.owner, *trust.named)
    if peer.id in maintainers or len(peer.unreachable(maintainers)) < len(maintainers):
        return []
    if _is_answered(peer, repo, maintainers):
        return []
    return [
        N_(
            "No maintainer is known to fetch your messages, so they may never see this. Send the "
            "following text to {who} in another way. One of you must then connect to the other, or "
            "both to a mirror that keeps your messages.",
            who=name_people(peer, *maintainers),
        ),
        N_(
            "I have contributed {id} to {url}. To get it, run: {command}",
            id=key,
            url=repo.url,
            command=f"lichen mirror add {peer.id}",
        ),
    ]


def _is_answered(peer: Peer, repo: Repo, maintainers: Collection[FeedId]) -> bool:
    """Return whether a maintainer has written in an issue of the owner, and so has that feed."""
    rows = read(peer, repo.is_private, _OWN_ISSUES, feed_mark(peer.id), repo.id, ISSUES_MAX)
    issues = filter(None, (get_issue(peer, repo, key) for (key,) in rows))
    events = (event for each in issues if each.author == peer.id for event in each.events)
    return any(each.author in maintainers for each in events)


def unseen_by(peer: Peer, issue: Issue, assignees: Iterable[FeedId]) -> list[Phrase]:
    """Return a warning and a text to send, if an assignee is not known to get an issue.

    A mirror's list can be unpublished, so only follows and answers count. Thread-safe.
    """
    author = issue.author
    if issue.repo.group or author in trust_of(peer, issue.repo).counted:
        return []
    present = {peer.id, author, *(each.author for each in issue.events)}
    far = [feed for feed in assignees if feed not in present and not _is_near(peer, feed, author)]
    if not far:
        return []
    return [
        N_(
            "{who} may not see this, because its author is not among the people they follow. Send "
            "them the following text in another way.",
            who=name_people(peer, *far),
        ),
        N_(
            "You are assigned to {id}. To get it, run: {command}",
            id=issue.id,
            command=f"lichen mirror add {author}",
        ),
    ]


def _is_near(peer: Peer, viewer: FeedId, feed: FeedId) -> bool:
    """Return whether somebody follows a feed, or follows a person who does."""
    network = network_of(peer, viewer)
    return feed in network.follows or bool(introducers_of(peer, network, [feed]))
