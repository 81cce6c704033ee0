"""Peers in memory, on which the real methods and duties of the circles app run.

Storage, encryption and connections are stand-ins. ``peer.circles`` and the choice of feeds to fetch
are the real ones. Nothing waits, so coroutines run without an event loop.
"""

import asyncio
from collections import Counter, defaultdict
from collections.abc import AsyncIterator, Callable, Coroutine, Iterable, Iterator, Sequence
from contextlib import contextmanager, nullcontext
from functools import cache
from hashlib import sha256
from math import inf
from types import SimpleNamespace
from typing import Any
from unittest.mock import patch

import msgspec
from msgspec.structs import replace
from statement_log import START_MS, message_id, person

from lichen.apps.circles import duties
from lichen.apps.circles.service import METHODS
from lichen.apps.circles.view import POLLS
from lichen.feed.circles import Circle
from lichen.feed.message import FeedId, MsgId
from lichen.feed.statements import Statement
from lichen.node.interface.circles import CIRCLES, Circles
from lichen.node.interface.methods import result_type
from lichen.node.interface.statements import StatementIndex
from lichen.node.private.group_keys import KeyStatus
from lichen.node.private.groups import GroupInfo
from lichen.node.runtime.catch_up import CatchUp
from lichen.node.runtime.circle_feeds import CircleFeeds, Needs
from lichen.node.runtime.loops import Loops
from lichen.sdk import StreamRequest
from simulated_circles.count import Message

_result_type = cache(result_type)


class Network:
    """All peers, all messages, and the true time."""

    def __init__(self, names: Iterable[str]) -> None:
        self.now_ms: float = START_MS
        self.messages: dict[MsgId, Message] = {}
        self.feeds: defaultdict[FeedId, list[Statement]] = defaultdict(list)
        self.peers = {person(name): MemoryPeer(self, name) for name in names}
        self.running = next(iter(self.peers.values()))
        self.on_message: Callable[[Message], None] = lambda _: None

    @contextmanager
    def installed(self) -> Iterator[None]:
        """Give the app the clock of the running peer, and no threads."""

        async def in_place(function: Callable[..., Any], *args: Any, **kwargs: Any) -> Any:
            return function(*args, **kwargs)

        with (
            patch("time.time", lambda: self.running.now_ms / 1000),
            patch("asyncio.to_thread", in_place),
            patch("asyncio.timeout", nullcontext),
        ):
            yield

    def settle(self) -> None:
        """Let all peers sync and do their duties, until no message moves."""
        for _ in range(30):
            if not sum(peer.sync() for peer in self.peers.values()):
                return
        raise AssertionError("the peers publish without end")


class MemoryStatements:
    """A stand-in for ``Statements``, in which everything is indexed at once."""

    def __init__(self, index: StatementIndex) -> None:
        self._view = index.public
        self._count = 0
        self._changed: list[str] = []
        self._filed: defaultdict[str, list[Statement]] = defaultdict(list)
        self._parsed: defaultdict[str, dict[object, Any]] = defaultdict(dict)

    def add(self, statement: Statement) -> None:
        if statement.type in self._view.types:
            self._count += 1
            for subject in filter(None, dict.fromkeys(self._view._subjects_of(statement))):
                self._filed[subject].append(statement)
                self._parsed.pop(subject, None)
                self._changed.append(subject)

    def read(self, subject: str, parse: Callable[[str, Sequence[Statement]], Any]) -> Any:
        parsed = self._parsed[subject]
        if parse not in parsed:
            parsed[parse] = parse(subject, [*self._filed[subject]])
        return parsed[parse]

    def release(self, subject: str) -> None:
        self._parsed.pop(subject, None)

    def changed_since(self, mark: int | None) -> tuple[int, list[str] | None]:
        return len(self._changed), None if mark is None else self._changed[mark:]

    def holds(self, mark: int) -> bool:
        return True

    def version(self) -> int:
        return self._count

    def has_feed(self, feed: FeedId) -> bool:
        return True

    def has_private(self) -> bool:
        return True

    def is_complete(self) -> bool:
        return True

    async def folded(self) -> None:
        pass


class FirstKeys:
    """A stand-in for ``GroupKeys``, where no key ever changes."""

    def status(self, group: str) -> KeyStatus:
        return KeyStatus()

    def _removed(self, group: str) -> frozenset[FeedId]:
        return frozenset()

    def ahead(self, group: str) -> list[FeedId]:
        return []

    async def send(self, group: str) -> list[MsgId]:
        return []


class MemoryGroups:
    """A stand-in for ``Groups``. A group has one key, which people give each other by hand."""

    def __init__(self, peer: MemoryPeer) -> None:
        self._peer = peer
        self.keys = FirstKeys()
        self.memberships = SimpleNamespace(is_left=lambda _group, _feed: False)
        """In a history, people leave circles, but never their groups."""
        self._joined: dict[str, GroupInfo] = {}
        self.unread: defaultdict[str, list[Statement]] = defaultdict(list)

    def _is_open(self, group: str) -> bool:
        info = self.get(group)
        return info is not None and not info.is_left

    def all(self) -> list[GroupInfo]:
        return [*self._joined.values()]

    def get(self, group: str) -> GroupInfo | None:
        return self._joined.get(group)

    def add(self, info: GroupInfo) -> None:
        self._joined[info.id] = info
        for statement in self.unread.pop(info.id, ()):
            self._peer.index(statement)

    def why_not_invite_to_new(self, feed: FeedId) -> None:
        return None

    async def create(self, _about: object) -> GroupInfo:
        own = self._peer.id
        root = message_id((own, len(self._joined)))
        info = GroupInfo(root.replace(".sha256", ".cloaked"), root, own, (own,))
        self.add(info)
        return info

    async def folded(self) -> None:
        pass


class MemoryReplication:
    """A stand-in for ``Replication``: what a peer has learned from others since it started."""

    def __init__(self, own: FeedId) -> None:
        self._own = own
        self.compared_ms: dict[FeedId, float] = {own: inf}
        self.met_ms: dict[FeedId, float] = {own: inf}
        self.clocks_s: dict[FeedId, float] = {}

    def unheard(self, feeds: Iterable[FeedId], since_s: float) -> list[FeedId]:
        return [feed for feed in feeds if self.compared_ms.get(feed, 0) < since_s * 1000]

    def unmet(self, computers: dict[FeedId, list[FeedId]], since_s: float) -> list[FeedId]:
        """Return the computers themselves, since nobody is hosted here."""
        return [feed for feed in computers if self.met_ms.get(feed, 0) < since_s * 1000]

    def has_stayed_online(self, since_s: float, for_s: float) -> bool:
        """Go by the latest clock of a neighbour, and overlook absences."""
        return max(self.clocks_s.values(), default=0) >= since_s + for_s

    def stopped_by_fork(self, _feeds: Iterable[FeedId]) -> list[FeedId]:
        return []

    def on_other_branch(self, _people: Iterable[FeedId]) -> list[FeedId]:
        return []

    def clock_readings(self) -> dict[FeedId, float]:
        return dict(self.clocks_s)

    def phone_readings(self) -> list[float]:
        return []

    def phone_estimates(self) -> list[float]:
        return []

    def feeds_here(self, *, only_running: bool = False) -> set[FeedId]:
        return {self._own}

    def cut_off(self, hosts: dict[FeedId, FeedId], from_s: float, to_s: float) -> set[FeedId]:
        return set()

    def paused(self, feeds: Iterable[FeedId]) -> list[FeedId]:
        return []

    def is_blocked_by(self, feed: FeedId) -> bool:
        return False

    def is_stopped_by_block(self, feed: FeedId) -> bool:
        return False

    def blocks_publicly(self, source: FeedId, target: FeedId) -> bool:
        return False


class MemoryPeer:
    """A stand-in for ``Peer``. It replicates at one hop, and blocks nobody."""

    _as_given = True  # it accepts no moves, so its readers need no check

    def __init__(self, network: Network, name: str) -> None:
        self.network, self.name, self.id = network, name, person(name)
        self.side = 0
        self.host = None
        self.earlier: tuple[FeedId, ...] = ()
        self.follows: set[FeedId] = set()
        self.held: Counter[FeedId] = Counter()
        self.received_ms: dict[MsgId, float] = {}
        self.does_duties = True
        self._is_in_duties = False
        self._indexes = {index: MemoryStatements(index) for index in (CIRCLES, POLLS)}
        self._notes: dict[str, object] = {}
        self._needs: tuple[object, Needs] = None, Needs()
        self.groups = MemoryGroups(self)
        self.log = SimpleNamespace(
            last_no=0,  # read only to see whether the index is behind, which it never is here
            received=self.held.__getitem__,
            run=self._stored,
            is_forked=lambda _: False,
            ids_with_prefix=lambda *_: [],
        )
        self.views = SimpleNamespace(changes=lambda _: len(self.groups.all()), read=lambda *_: [])
        self.private = SimpleNamespace(
            own_ids=(self.id,),
            views=self.views,
            changes=lambda: 0,
            mark_of=lambda data: sha256(data).hexdigest(),
        )
        marks: Counter[str] = Counter()
        self.read_to = marks.__getitem__
        self.mark_read = marks.__setitem__
        context = SimpleNamespace(
            keyring=self,
            unsigned_name="",
            loops=Loops(),
            catch_up=CatchUp(on_end=lambda: None),
            settings=SimpleNamespace(hosted=None),
            publish=self.publish,
            lock=defaultdict(asyncio.Lock).__getitem__,
            store=SimpleNamespace(
                log=self.log, local=SimpleNamespace(setting={}.get), extra_views=True
            ),
        )
        minutes = self._indexes[CIRCLES]
        self.circles = Circles(context, self.groups, minutes)
        self._feeds = CircleFeeds(context, self.circles, minutes, self.groups, self.private)
        self.restart()

    def sign_permit(self, _circle: MsgId, _after: MsgId, _newcomer: FeedId) -> str:
        """Return no signature, since nobody meets by beeps here."""
        return ""

    # For the history

    @property
    def now_ms(self) -> float:
        return self.network.now_ms + self.ahead_ms

    def restart(self, ahead_ms: float = 0) -> None:
        """Forget what is only in memory, and set the clock."""
        self.ahead_ms = ahead_ms
        self.replication = MemoryReplication(self.id)
        self._performed_for: object = None
        self._shared: dict[object, Any] = {}

    def call(self, request: Any) -> Any:
        """Call a method as a client does, through JSON. Raises ApiError."""
        call = SimpleNamespace(peer=self, args=[msgspec.to_builtins(request)])
        items = self._run(_listed(METHODS[request.METHOD].run(call)))
        results = [msgspec.convert(answer, _result_type(type(request))) for answer in items]
        return results if isinstance(request, StreamRequest) else results[0]

    def sync(self) -> int:
        """Fetch the wanted feeds from the neighbours, and do what is due; count what is new."""
        before = len(self.received_ms)
        for other in self.neighbours():
            self.replication.clocks_s[other.id] = other.now_ms / 1000
            self.replication.met_ms[other.id] = self.now_ms
            for feed in sorted(self.wanted() & other.wanted()):
                self.fetch(feed, other)
        basis = len(self.received_ms), self.now_ms // 1000, len(self.replication.compared_ms)
        if self.does_duties and basis != self._performed_for:
            self._performed_for = basis
            self._is_in_duties = True
            self._run(duties.perform(self))
            self._is_in_duties = False
        return len(self.received_ms) - before

    def fetch(self, feed: FeedId, source: MemoryPeer) -> None:
        if feed != self.id and (source.held[feed] or feed == source.id):
            self.replication.compared_ms[feed] = self.now_ms
            for statement in self.network.feeds[feed][self.held[feed] : source.held[feed]]:
                self._store(statement)

    def wanted(self) -> set[FeedId]:
        return {self.id, *self.follows, *self._current_needs().feeds}

    def index(self, statement: Statement) -> None:
        if statement.readers and self.groups.get(statement.readers) is None:
            self.groups.unread[statement.readers].append(statement)
            return
        for index in self._indexes.values():
            index.add(statement)

    def _dials(self, other: MemoryPeer) -> bool:
        return other.id in self.follows or other.id in self._current_needs().fellows

    def _current_needs(self) -> Needs:
        if self._needs[0] != (version := self._indexes[CIRCLES].version()):
            self._needs = version, self._feeds._read()
        return self._needs[1]

    def _store(self, statement: Statement) -> None:
        self.held[statement.author] += 1
        self.received_ms[statement.key] = self.now_ms
        self.index(replace(statement, received_ms=self.now_ms, received_no=len(self.received_ms)))

    def _stored(self, feed: FeedId, first: int, last: int, _limit: int) -> list[SimpleNamespace]:
        return [
            SimpleNamespace(
                key=statement.key,
                author=feed,
                sequence=statement.sequence,
                received_no=0,
                received_ms=self.received_ms[statement.key],
                data=msgspec.json.encode(
                    {"timestamp": statement.claimed_ms, "content": statement.content}
                ),
            )
            for statement in self.network.feeds[feed][first - 1 : last]
        ]

    def _run(self, coroutine: Coroutine[Any, Any, Any]) -> Any:
        self.network.running = self
        try:
            coroutine.send(None)
        except StopIteration as stop:
            return stop.value
        raise AssertionError("the app waits for something")

    # For the app

    def hosts(self) -> dict[FeedId, FeedId]:
        return {}

    def replacements(self, circle: Circle | None) -> dict[FeedId, FeedId]:
        return {**self.circles.community(circle).replaced} if circle else {}

    async def folded(self, *_views: str) -> None:
        pass

    async def publish(
        self, contents: Iterable[dict[str, Any]], *, as_given: bool = False
    ) -> list[Statement]:
        network = self.network
        statements = []
        for content in contents:
            network.now_ms += 1
            key = message_id(len(network.messages))
            readers = "".join(content.get("recps", ()))
            statements.append(
                Statement(key, self.id, self.held[self.id] + 1, content, readers, self.now_ms)
            )
            network.messages[key] = message = Message(
                key=key,
                author=self.id,
                sequence=statements[-1].sequence,
                content=content,
                claimed_ms=self.now_ms,
                true_ms=network.now_ms,
                known=frozenset(self.received_ms),
                is_automatic=self._is_in_duties,
            )
            network.feeds[self.id].append(statements[-1])
            self._store(statements[-1])
            network.on_message(message)
        return statements

    def neighbours(self) -> list[MemoryPeer]:
        near = [peer for peer in self.network.peers.values() if peer.side == self.side]
        return [e for e in near if e is not self and (self._dials(e) or e._dials(self))]

    def statements(self, index: StatementIndex) -> MemoryStatements:
        return self._indexes[index]

    def shared(self, create: Callable[[Any], Any]) -> Any:
        if create not in self._shared:
            self._shared[create] = create(self)
        return self._shared[create]

    def note(self, name: str) -> object:
        return self._notes.get(name)

    def set_note(self, name: str, value: object) -> None:
        self._notes[name] = value

    def growth(self) -> SimpleNamespace:
        return SimpleNamespace(wait=_time_out)

    def status(self) -> SimpleNamespace:
        return SimpleNamespace(is_guarded=False)

    def own(self) -> FeedId:
        return self.id

    def known(self) -> frozenset[FeedId]:
        return frozenset({self.id, *self.follows})

    def known_facts(self) -> None:
        return None

    def relation(self, feed: FeedId) -> None:
        return None

    def relations(self) -> dict[FeedId, str]:
        return {}


async def _time_out() -> None:
    raise TimeoutError


async def _listed(results: AsyncIterator[Any]) -> list[Any]:
    return [answer async for answer in results]
