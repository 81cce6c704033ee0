"""Marks: short substitutes for ids in views, where full ids would fill most of every row.

The mark of a message, or of a feed with messages here, is a prefix of its id's bytes; the log
resolves it. It is infeasible to find two messages with the same first 16 bytes, or a feed with the
first 8 of another. A made-up id with the prefix of a real one is easy to write, but means no more
than writing the real one.

A link target may be such a made-up id, and must not hide the links to the real one. So the mark of
a link is a hash of the whole id, and queries confirm that the linking message contains the id.
"""

from binascii import a2b_base64
from functools import lru_cache
from hashlib import blake2b

from lichen.feed.message import FeedId

MESSAGE_MARK_BYTES = 16
NUMBER_BYTES = 8
"""The size of an SQLite integer."""


def message_mark(key: str) -> bytes:
    """Return the mark of a message, or of another id that a vote may refer to."""
    return a2b_base64(key[1:45])[:MESSAGE_MARK_BYTES]


@lru_cache(maxsize=20_000)
def feed_mark(feed: FeedId) -> int:
    """Return a feed's mark: the start of its key as an integer, which is smaller than the id."""
    return int.from_bytes(a2b_base64(feed[1:45])[:NUMBER_BYTES], signed=True)


def link_mark(target: str) -> int:
    """Return the mark of what a link leads to: a message, a feed or a blob."""
    return int.from_bytes(blake2b(target.encode(), digest_size=NUMBER_BYTES).digest(), signed=True)
