"""How somebody gets the feeds that make up a repository. Only the user decides to fetch them.

A repository's pushes and issues are spread over their authors' feeds. Where some are missing,
warnings and commands show this shell command, and nothing runs it.
"""

from collections.abc import Iterable
from itertools import islice

from lichen.feed.message import FeedId

FETCHED_MAX = 100
"""The most ids in one command. The owner's lists can name any number of former maintainers."""


def fetch_command(feeds: Iterable[FeedId]) -> str:
    """Return the command that fetches the first ``FETCHED_MAX`` feeds and waits for them.

    ``mirror add`` replicates a feed without following it. A follow is public, and a former
    maintainer's key may have been stolen. With ``--replicas 0``, ``sync`` waits for the feeds, but
    not for any peer to confirm a copy of the user's own.
    """
    ids = " ".join(islice(feeds, FETCHED_MAX))
    return f"lichen mirror add {ids} && lichen sync --replicas 0"
