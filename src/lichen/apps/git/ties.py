"""The repositories that a person owns or has pushed to."""

from lichen.apps.git.pages.frame import repo_path
from lichen.apps.git.repos.queries import get_repo
from lichen.apps.git.repos.view import read_both
from lichen.feed.message import FeedId
from lichen.sdk import Peer, Tie
from lichen.words import N_

REPOS_MAX = 1_000
"""The number of repositories listed for one person, who can create any number."""

_OWNED = "SELECT key FROM git_repos WHERE owner = ? LIMIT ?"
_PUSHED = "SELECT DISTINCT repo FROM git_messages WHERE author = ? AND type = 'git-update' LIMIT ?"


def ties_with(peer: Peer, feed: FeedId) -> list[Tie]:
    """Return the repositories that would lack commits without a feed."""
    rows = [row for sql in (_PUSHED, _OWNED) for row in read_both(peer, sql, feed, REPOS_MAX)]
    repos = filter(None, (get_repo(peer, key) for (key,) in dict.fromkeys(rows)))
    return [Tie("repository", N_("Repository"), repo.name, repo_path(repo)) for repo in repos]
