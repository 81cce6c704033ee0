"""Reads stored messages with the key in an invitation, before it is accepted. Thread-safe.

An invitation to a group does not say which circle it is for, but the group's messages do.
``invitations.py`` needs them to tell the owner what they would join. The peer's own index decrypts
a group only once it is joined, so this module tries the key on the messages of likely members.
Nothing is fetched, signed or saved for this, and the search is limited, so the result may be
incomplete.

A feed is read in *runs* of consecutive messages, which are cached in memory. A feed that grows
changes only the bounds of its last run, so the others need not be decrypted again.
"""

from collections.abc import Callable, Iterator
from functools import lru_cache, partial
from itertools import islice

import msgspec

from lichen.apps.groups.content import ABOUT, ADD, parse_added
from lichen.feed.boxes.envelope import unbox2
from lichen.feed.boxes.groups import Group
from lichen.feed.boxes.texts import BoxKind, parse_boxed, read_content
from lichen.feed.circles import CIRCLE, CLOSE, MEMBER
from lichen.sdk import FeedId, MsgId, Peer, Statement, Stored

RUN = 200
"""How many consecutive messages of a feed are read and cached together."""
RUN_BYTES_MAX = 4 << 20
"""The most bytes that are read of one run."""
RUNS_PER_FEED = 10
"""How many of a feed's newest runs are read.

Of the creator's feed, as many again are read from the group's root on, where the group is named and
its first circle is usually founded.
"""
RUNS_MAX = 60
"""The most runs that are read for one invitation, over all feeds."""
RUNS_CACHED_MAX = 1_000
_TYPES = (ABOUT, ADD, CIRCLE, MEMBER, CLOSE)
"""The types of content that are kept: names and members of the group, and the circles' records."""


class _Encrypted(msgspec.Struct):
    """The fields of a message that decryption needs. A public message has no string as content."""

    previous: MsgId | None
    content: str


def statements_of(peer: Peer, group: Group, inviter: FeedId) -> list[Statement]:
    """Return the group's messages about names, members and circles, as far as they are found.

    The search starts with the feeds of the creator and the inviter, and goes on to the people whom
    they added, and so on. The result is empty if the group's first message is not stored.
    """
    root = peer.log.get(group.root)
    read = peer.shared(_cached_reader)
    if root is None:
        return []
    statements: list[Statement] = []
    feeds = [*dict.fromkeys((root.author, inviter))]
    seen = {peer.id, *feeds}
    runs = ((feed, *run) for feed in feeds for run in _runs(peer, feed, root))
    # ``runs`` is lazy, so it also reaches the feeds that this loop appends.
    for run in islice(runs, RUNS_MAX):
        for statement in read(group, *run):
            statements.append(statement)
            added = {*parse_added({**statement.content}, group.id)} - seen
            feeds += sorted(added)
            seen |= added
    return statements


def _runs(peer: Peer, feed: FeedId, root: Stored) -> Iterator[tuple[int, int]]:
    """Yield the first and last sequence of each run of a feed to read, oldest first."""
    last = peer.log.received(feed)
    is_creator = feed == root.author
    # The creator can have written nothing to the group before its root.
    starts = range(root.sequence if is_creator else 1, last + 1, RUN)
    oldest = starts[:RUNS_PER_FEED] if is_creator else ()
    for first in sorted({*oldest, *starts[-RUNS_PER_FEED:]}):
        yield first, min(first + RUN - 1, last)


def _cached_reader(peer: Peer) -> Callable[[Group, FeedId, int, int], list[Statement]]:
    """Return ``_read`` with a cache. ``peer.shared`` calls this once for each peer."""
    return lru_cache(RUNS_CACHED_MAX)(partial(_read, peer))


def _read(peer: Peer, group: Group, feed: FeedId, first: int, last: int) -> list[Statement]:
    run = peer.log.run(feed, first, last, RUN_BYTES_MAX)
    return [statement for stored in run if (statement := _decrypt(group, stored))]


def _decrypt(group: Group, stored: Stored) -> Statement | None:
    """Return a message as a statement if the group's key opens it and its type is of interest."""
    try:
        value = msgspec.json.decode(stored.data, type=_Encrypted)
    except msgspec.DecodeError:  # it is public
        return None
    # ``parse_boxed`` takes the content as JSON text, with its quotes. Groups use only ``.box2``.
    boxed = parse_boxed(f'"{value.content}"'.encode())
    if boxed is None or boxed.kind is not BoxKind.BOX2:
        return None
    opened = unbox2(boxed.data, stored.author, value.previous, [group.recipient])
    content = read_content(opened.plain) if opened else None
    if content is None or content.value.get("type") not in _TYPES:
        return None
    return Statement(stored.key, stored.author, stored.sequence, content.value, group.id)
