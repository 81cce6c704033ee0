"""The counted polls in memory: the current ones, and a few others that were read last.

A *tally* is the state and count of a poll, which ``versions.tallies`` computes from its messages
and its circle. A question that was replaced, such as to add a date, has several *versions*. They
are counted, kept and dropped together.

Counting is repeated only when something has changed. The index ``POLLS`` returns the same parsed
object until a poll gets a new message, so comparing objects by identity is enough. The index caches
these messages, and dropping a tally releases them there too.

Memory must not grow with a circle's history. ``current.py`` calls ``keep`` for the *current* polls,
which are unfinished or recent, and ``drop`` for the old ones. Of any others that are read, as when
somebody browses old polls, the least recently used is dropped.
"""

from collections.abc import Callable, Sequence
from functools import partial
from threading import Lock
from typing import NamedTuple
from weakref import WeakKeyDictionary

from lichen.apps.circles import versions
from lichen.apps.circles.content import PollMessages, read_poll_messages
from lichen.apps.circles.rules import Tally
from lichen.apps.circles.view import POLLS, version_of
from lichen.feed.message import MsgId
from lichen.sdk import Circle, Peer, Statement, Statements

OTHERS_CACHED_MAX = 20
"""How many polls stay in memory without being kept as current."""

Versions = dict[MsgId, Tally | None]
"""The tally that the id of each version of a poll stands for. The first version comes first.

None if the id is no poll that can be read and shown here.
"""


class _Counted(NamedTuple):
    """Tallies, and what they were computed from."""

    messages: PollMessages | None
    circle: Circle | None
    version: object
    """For a poll with several versions, the state of all polls and circles; otherwise None."""
    tallies: Versions

    def is_for(self, messages: PollMessages | None, circle: Circle | None, version: object) -> bool:
        """Return whether the tallies were computed from these inputs, and so still hold."""
        if version is not None:
            return version == self.version
        return messages is self.messages and circle is self.circle


class _Cache:
    """The tallies of one reader of the index."""

    def __init__(self) -> None:
        self.lock = Lock()
        self.counted: dict[str, _Counted] = {}
        """The tallies in memory, under the id of each version."""
        self.kept: set[MsgId] = set()
        """The ids of the first versions of the current polls."""
        self.others: dict[MsgId, Versions] = {}
        """The other polls by the id of their first version, the least recently used first."""

    def drop(self, statements: Statements, tallies: Versions) -> None:
        """Forget a poll's versions, and release their messages. The caller holds the lock."""
        self.kept.difference_update(tallies)
        for key, tally in tallies.items():
            self.counted.pop(key, None)
            self.others.pop(key, None)
            statements.release(key)
            # ``read_beside`` may have read what is filed under the close.
            if tally is not None and tally.close is not None:
                statements.release(tally.close.statement.key)


def versions_of(peer: Peer, key: MsgId) -> Versions:
    """Count a poll, unless it is in memory and its messages are unchanged. Thread-safe."""
    statements = peer.statements(POLLS)
    read = partial(statements.read, parse=read_poll_messages)
    messages = read(key)
    version = None
    if messages is not None and (messages.poll.replaces or messages.replacements):
        # The messages of its other versions count too, so any change to a poll outdates the tally.
        # Read again, so that the messages are not older than the state under which they are cached.
        version = version_of(peer)
        messages = read(key)
    circle = peer.circles.get(messages.poll.circle) if messages and messages.poll.circle else None
    cache = _cache_of(peer)
    counted = cache.counted.get(key)
    if counted is None or not counted.is_for(messages, circle, version):
        tallies: Versions = versions.tallies(messages, circle, read) if messages else {key: None}
        counted = _Counted(messages, circle, version, tallies)
        cache.counted.update(dict.fromkeys(tallies, counted))
    first_id = next(iter(counted.tallies))
    with cache.lock:
        if first_id not in cache.kept:
            cache.others.pop(first_id, None)
            cache.others[first_id] = counted.tallies
        if len(cache.others) > OTHERS_CACHED_MAX:
            cache.drop(statements, next(iter(cache.others.values())))
    return counted.tallies


def read_beside[Parsed](
    peer: Peer, tally: Tally, subject: str, parse: Callable[[str, Sequence[Statement]], Parsed]
) -> Parsed:
    """Return ``parse`` of the messages that are filed under the id of a poll or of its close.

    The result stays cached only as long as the tally. If that is dropped already, nothing would
    release it later, so it is released at once.
    """
    statements = peer.statements(POLLS)
    parsed = statements.read(subject, parse)
    if tally.poll.key not in _cache_of(peer).counted:
        statements.release(subject)
    return parsed


def keep(peer: Peer, tallies: Versions) -> None:
    """Keep a poll in memory until it is dropped."""
    cache = _cache_of(peer)
    first_id = next(iter(tallies))
    with cache.lock:
        cache.kept.add(first_id)
        cache.others.pop(first_id, None)


def drop(peer: Peer, tallies: Versions) -> None:
    """Free the memory of a poll and its messages."""
    cache = _cache_of(peer)
    with cache.lock:
        cache.drop(peer.statements(POLLS), tallies)


def _cache_of(peer: Peer) -> _Cache:
    caches = peer.shared(_caches)
    statements = peer.statements(POLLS)
    return caches.get(statements) or caches.setdefault(statements, _Cache())


def _caches(_peer: Peer) -> WeakKeyDictionary[Statements, _Cache]:
    """Create the caches for each reader of the index.

    A script that fetches a page as JSON may see less than the owner, so it has its own reader.
    """
    return WeakKeyDictionary()
