"""The counted polls in memory: the current ones, and a few others that were read last."""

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
"""The polls that stay in memory although they are not current."""

Versions = dict[MsgId, Tally | None]
"""What the id of each version of a poll stands for. The first version comes first."""


class _Counted(NamedTuple):
    """Tallies, and what they were computed from. Only replaced polls have a ``version``."""

    messages: PollMessages | None
    circle: Circle | None
    version: object
    tallies: Versions

    def is_for(self, messages: PollMessages | None, circle: Circle | None, version: object) -> bool:
        if version is not None:
            return version == self.version
        return messages is self.messages and circle is self.circle


class _Cache:
    """``kept`` and ``others`` have the ids of first versions, the latter in the order of use."""

    def __init__(self) -> None:
        self.lock = Lock()
        self.counted: dict[str, _Counted] = {}
        self.kept: set[MsgId] = set()
        self.others: dict[MsgId, Versions] = {}

    def drop(self, statements: Statements, tallies: Versions) -> None:
        self.kept.difference_update(tallies)
        for key, tally in tallies.items():
            self.counted.pop(key, None)
            self.others.pop(key, None)
            statements.release(key)
            if tally is not None and tally.close is not None:
                statements.release(tally.close.statement.key)


def versions_of(peer: Peer, key: MsgId) -> Versions:
    """Count a poll, unless it is in memory and its messages are unchanged. Thread-safe."""
    statements = peer.statements(POLLS)
    read = partial(statements.read, parse=read_poll_messages)
    messages = read(key)
    version = None
    if messages is not None and (messages.poll.replaces or messages.replacements):
        version = version_of(peer)  # the messages of its other versions count too
        messages = read(key)
    circle = peer.circles.get(messages.poll.circle) if messages and messages.poll.circle else None
    cache = _cache_of(peer)
    known = cache.counted.get(key)
    if known is None or not known.is_for(messages, circle, version):
        tallies: Versions = versions.tallies(messages, circle, read) if messages else {key: None}
        known = _Counted(messages, circle, version, tallies)
        cache.counted.update(dict.fromkeys(tallies, known))
    first = next(iter(known.tallies))
    with cache.lock:
        if first not in cache.kept:
            cache.others.pop(first, None)
            cache.others[first] = known.tallies
        if len(cache.others) > OTHERS_CACHED_MAX:
            cache.drop(statements, next(iter(cache.others.values())))
    return known.tallies


def read_beside[Parsed](
    peer: Peer, tally: Tally, subject: str, parse: Callable[[str, Sequence[Statement]], Parsed]
) -> Parsed:
    """Read what is filed under a poll or its close, and keep it only as long as the tally."""
    statements = peer.statements(POLLS)
    found = statements.read(subject, parse)
    if tally.poll.key not in _cache_of(peer).counted:
        statements.release(subject)
    return found


def keep(peer: Peer, tallies: Versions) -> None:
    """Keep a poll in memory until it is dropped."""
    cache = _cache_of(peer)
    first = next(iter(tallies))
    with cache.lock:
        cache.kept.add(first)
        cache.others.pop(first, None)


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
    """Create the caches by reader, since a JSON twin may see less than the owner."""
    return WeakKeyDictionary()
