"""Whether the maintainers will get what somebody else contributes.

An issue, pull request or push is a message in its author's feed, and nobody fetches a stranger's
feed unasked. So it can be published and never be seen. These functions look for a sign that the
other person gets that feed. If there is none, they return two phrases: a warning, and a text for
the user to send in another way. Its command, ``lichen mirror add``, fetches a feed without
following it. Otherwise they return an empty list.

Pushes, the actions on issues, and an issue's page show the result. "The user" is the person whose
key this peer holds.
"""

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
"""How many of the user's last issues are searched for an answer by a maintainer."""
_OWN_ISSUES = """
SELECT subject FROM git_involved involved CROSS JOIN git_issues issue ON issue.key = subject
WHERE feed = ? AND is_list = 0 AND issue.repo = ? AND issue.received_no = involved.received_no
ORDER BY involved.received_no DESC LIMIT ?
"""
"""Finds a repository's newest issues whose opening message is by a person, or names them."""


def unheard(peer: Peer, repo: Repo, key: MsgId) -> list[Phrase]:
    """Return a warning and a text to send, unless a maintainer is known to fetch the user's feed.

    ``key`` is the id of the contribution. One maintainer is enough. Thread-safe.
    """
    trust = trust_of(peer, repo)
    # Those on the owner's list. Whom the user has added is a maintainer only on this peer.
    maintainers = (trust.owner, *trust.named)
    if peer.id in maintainers:
        return []
    reaches_a_maintainer = len(peer.unreachable(maintainers)) < len(maintainers)
    if reaches_a_maintainer:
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
    """Return whether a maintainer has written in an issue of the user, and so has that feed."""
    rows = read(peer, repo.is_private, _OWN_ISSUES, feed_mark(peer.id), repo.id, ISSUES_MAX)
    issues = filter(None, (get_issue(peer, repo, key) for (key,) in rows))
    events = (event for issue in issues if issue.author == peer.id for event in issue.events)
    return any(event.author in maintainers for event in events)


def warn_unseen_by(peer: Peer, issue: Issue, assignees: Iterable[FeedId]) -> list[Phrase]:
    """Return a warning and a text to send, if an assignee is not known to get an issue.

    The issue is in its author's feed. Whom a peer fetches with ``lichen mirror add`` need not be
    published, so only follows and answers count as signs. Thread-safe.
    """
    author = issue.author
    # The members of a private group normally fetch each other's feeds. Anybody with a clone needs
    # the maintainers' feeds anyway.
    if issue.repo.group or author in trust_of(peer, issue.repo).counted:
        return []
    participants = {peer.id, author, *(event.author for event in issue.events)}
    out_of_reach = [
        feed for feed in assignees if feed not in participants and not _is_near(peer, feed, author)
    ]
    if not out_of_reach:
        return []
    return [
        N_(
            "{who} may not see this, because its author is not among the people they follow. Send "
            "them the following text in another way.",
            who=name_people(peer, *out_of_reach),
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
