"""Reads stored messages with the key in an invitation, before it is accepted. Thread-safe.

An invitation does not say that it is for a circle, but the messages of its group do. Nothing is
fetched, signed or saved for this, so the result may be incomplete.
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
"""The messages of a feed that are read and cached together."""
RUN_BYTES_MAX = 4 << 20
RUNS_PER_FEED = 10
"""The newest runs of a feed that are read; of the creator, as many more from the group's root."""
RUNS_MAX = 60
"""The runs that are read for one invitation."""
RUNS_CACHED_MAX = 1_000
_TYPES = (ABOUT, ADD, CIRCLE, MEMBER, CLOSE)


class _Encrypted(msgspec.Struct):
    previous: MsgId | None
    content: str


def statements_of(peer: Peer, group: Group, inviter: FeedId) -> list[Statement]:
    """Return what the creator, the inviter and those they added say about members and circles."""
    root = peer.log.get(group.root)
    read = peer.shared(_cached_reader)
    if root is None:
        return []
    found: list[Statement] = []
    feeds = [*dict.fromkeys((root.author, inviter))]
    seen = {peer.id, *feeds}
    runs = ((feed, *run) for feed in feeds for run in _runs(peer, feed, root))
    for run in islice(runs, RUNS_MAX):  # the added feeds are appended
        for each in read(group, *run):
            found.append(each)
            added = {*parse_added({**each.content}, group.id)} - seen
            feeds += sorted(added)
            seen |= added
    return found


def _runs(peer: Peer, feed: FeedId, root: Stored) -> Iterator[tuple[int, int]]:
    last = peer.log.received(feed)
    is_creator = feed == root.author
    starts = range(root.sequence if is_creator else 1, last + 1, RUN)
    oldest = starts[:RUNS_PER_FEED] if is_creator else ()
    for first in sorted({*oldest, *starts[-RUNS_PER_FEED:]}):
        yield first, min(first + RUN - 1, last)


def _cached_reader(peer: Peer) -> Callable[[Group, FeedId, int, int], list[Statement]]:
    return lru_cache(RUNS_CACHED_MAX)(partial(_read, peer))


def _read(peer: Peer, group: Group, feed: FeedId, first: int, last: int) -> list[Statement]:
    run = peer.log.run(feed, first, last, RUN_BYTES_MAX)
    return [found for stored in run if (found := _decrypt(group, stored))]


def _decrypt(group: Group, stored: Stored) -> Statement | None:
    try:
        value = msgspec.json.decode(stored.data, type=_Encrypted)
    except msgspec.DecodeError:  # it is public
        return None
    boxed = parse_boxed(f'"{value.content}"'.encode())
    if boxed is None or boxed.kind is not BoxKind.BOX2:
        return None
    opened = unbox2(boxed.data, stored.author, value.previous, [group.recipient])
    content = read_content(opened.plain) if opened else None
    if content is None or content.value.get("type") not in _TYPES:
        return None
    return Statement(stored.key, stored.author, stored.sequence, content.value, group.id)
