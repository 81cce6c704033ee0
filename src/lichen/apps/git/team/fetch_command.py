"""How somebody gets the feeds that make up a repository. Only the user decides to fetch them."""

from collections.abc import Iterable
from itertools import islice

from lichen.feed.message import FeedId

FETCHED_MAX = 100
"""The number of ids in one command. The owner's lists can name any number of former maintainers."""


def fetch_command(feeds: Iterable[FeedId]) -> str:
    """Return the command that fetches feeds and waits for them.

    It does not follow them: that is public, and a former maintainer's key may have been stolen.
    """
    ids = " ".join(islice(feeds, FETCHED_MAX))
    return f"lichen mirror add {ids} && lichen sync --replicas 0"
