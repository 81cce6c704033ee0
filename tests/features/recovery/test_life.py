"""The whole life of an identity, with real folders, stores and peers, in an order from a seed.

A steward has three friends, who are members of her circle and never meet each other. Whatever she
does, these hold for each of her folders:

- It signs only if she made the identity there or confirmed there, or if two friends had its newest
  message, and nothing newer, before it met them. So no other folder signs a used sequence.
- It signs nothing by itself before she has published or confirmed there.
- Until it may sign, it gives no friend its newest own message, which would come back as a
  confirmation. A copy may, as its original would.
"""

import asyncio
import random
import shutil
import time
from collections import Counter, defaultdict
from collections.abc import AsyncIterator, Callable, Iterable
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import pytest
from keepers import befriend, carry
from sizes import sized

from lichen.api.client import OfflineClient
from lichen.api.sessions import LOCAL_API
from lichen.apps import all_apps
from lichen.apps.circles import api as circles
from lichen.features.offline import sync
from lichen.features.offline.api import Sync
from lichen.features.recovery import comeback
from lichen.feed.identity import Identity
from lichen.feed.message import Message
from lichen.gossip import events
from lichen.gossip.exchange import own_feed
from lichen.node.runtime.home import Home, Settings
from lichen.node.runtime.service import Service
from lichen.sdk import ApiError, App, Peer
from lichen.store.maintenance.backup import Backup
from lichen.store.maintenance.restore import Restore

pytestmark = pytest.mark.slow


SETTINGS = Settings(port=0, host="127.0.0.1", hops=1, has_lan=False, has_pubs=False)
WEIGHTS = {
    "publish": 5,
    "sync": 8,
    "back_up": 3,
    "restore": 3,
    "import_words": 2,
    "copy": 1,
    "lose": 1,
    "switch": 1,
    "rename": 1,
    "move": 1,
    "set_clock": 1,
    "run_duties": 4,
    "kill": 2,
    "confirm": 1,
}
FILES = ("log.db", "log.db-wal", "local.db", "local.db-wal")
Step = tuple[Any, ...]


@dataclass
class Folder:
    """What has happened in a data folder, recorded without asking its guard."""

    path: Path
    identity: Identity
    is_confirmed: bool = False
    is_copy: bool = False
    signed: set[str] = field(default_factory=set)
    leaked: set[str | None] = field(default_factory=set)
    witnesses: dict[str, set[int]] = field(default_factory=lambda: defaultdict(set))
    """For a message, the friends whose newest it was when they were met."""

    def may_sign_after(self, key: str | None) -> bool:
        is_witnessed = key is not None and len(self.witnesses[key]) >= 2 and not self.is_copy
        return self.is_confirmed or is_witnessed or key in self.signed


def head(service: Service, feed: Any) -> str | None:
    stored = service.store.log.at(feed, service.store.log.received(feed))
    return stored.key if stored else None


class Life:
    """Each public method is a step. It acts on the last of ``folders``."""

    def __init__(self, root: Path, seed: int) -> None:
        self._root, self._rng = root, random.Random(seed)
        self._apps = [*all_apps(), App("careless", __name__, on_sync=self._careless_duty)]
        self._friends: list[Service] = []
        self._backups: list[tuple[Path, Identity]] = []
        self._used: set[tuple[str, int]] = set()
        self._is_duty_due = self._is_owner_acting = False
        self.folders: list[Folder] = []
        self.clock_error_s = 0.0
        self.counts: Counter[str] = Counter()
        self.faults: list[str] = []

    async def live(self, steps: Iterable[Step]) -> None:
        async with AsyncExitStack() as running:
            for _ in range(3):
                self._friends.append(await running.enter_async_context(self._open(self._path())))
                await self._friends[-1].listen()
            await self._begin()
            for name, *arguments in steps:
                print(name, *arguments)  # shown if the test fails
                await getattr(self, name)(*arguments)

    async def _begin(self) -> None:
        async with self._open(self._path()) as me:
            await befriend(me, *self._friends)
            self._circle = (await circles.Create("Street").call(OfflineClient(me))).id
            await carry(me, *self._friends)
            for friend in self._friends:
                await circles.Join(self._circle).call(OfflineClient(friend))
            await carry(me, *self._friends)
            await circles.Admit(self._circle, everybody=True).call(OfflineClient(me))
            await carry(me, *self._friends)
        self.folders.append(Folder(me.home.directory, me.keyring.identity, is_confirmed=True))
        await self.back_up()

    def _path(self) -> Path:
        self.counts["folders"] += 1
        return self._root / str(self.counts["folders"])

    @asynccontextmanager
    async def _open(self, path: Path | None = None) -> AsyncIterator[Any]:
        service: Any = Service(Home(path or self.folders[-1].path), SETTINGS, self._apps, LOCAL_API)
        publish = service.publish_sealed

        async def publish_and_check(texts: Any) -> list[Message]:
            messages: list[Message] = await publish(texts)
            for message in messages:
                self._check(self.folders[-1], message)
            return messages

        if path is None:
            service.publish_sealed = publish_and_check
        await service.open()
        try:
            yield service
        finally:
            await service.close()

    def _check(self, folder: Folder, message: Message) -> None:
        position = message.author, message.sequence
        if not folder.may_sign_after(message.previous):
            self.faults.append("used sequence" if position in self._used else "signed too early")
        if not (self._is_owner_acting or folder.is_confirmed or folder.signed):
            self.faults.append("signed by itself")
        self.counts["by the owner" if self._is_owner_acting else "by itself"] += 1
        folder.signed.add(message.key)
        self._used.add(position)

    async def _careless_duty(self, peer: Peer) -> None:
        """Publish as an app would that knows of no guard."""
        if self._is_duty_due:
            self._is_duty_due = False
            with suppress(ApiError):
                await peer.publish([{"type": "duty"}])

    @asynccontextmanager
    async def _meet(self, numbers: tuple[int, ...]) -> AsyncIterator[Service]:
        folder = self.folders[-1]
        numbers = numbers or tuple(self._rng.sample(range(3), self._rng.choice((1, 2, 2, 3))))
        before = [head(friend, folder.identity.id) for friend in self._friends]
        async with self._open() as me:
            for number in numbers:
                if (key := before[number]) and key not in folder.leaked:
                    folder.witnesses[key].add(number)
                friend = self._friends[number]
                address = events.Address(friend.addresses()[0], friend.keyring.id)
                me.shell.deliver(events.AddressAdded(address))
            yield me
            newest = head(me, folder.identity.id)
        for friend, old in zip(self._friends, before, strict=True):
            while friend.shell.link_count:  # noqa: ASYNC110 (it has no event for this)
                await asyncio.sleep(0.01)
            await friend.context.ingest([])  # waits for what has arrived
            new = head(friend, folder.identity.id)
            if new != old and new == newest and not (folder.may_sign_after(new) or folder.is_copy):
                self.faults.append("sent too early")
                folder.leaked.add(new)

    async def sync(self, *friends: int) -> None:
        async with self._meet(friends) as me:
            async for _ in sync.SyncRun(me, Sync(timeout=30, replicas=0)).run():
                pass

    async def kill(self) -> None:
        """Put back the files as they were in the middle of a sync."""
        files = [self.folders[-1].path / name for name in FILES]
        saved = {}
        async with self._meet(()) as me:
            await asyncio.sleep(self._rng.uniform(0, 0.1))
            await asyncio.wrap_future(
                me.store._submit(lambda: saved.update({file: file.read_bytes() for file in files}))
            )
        for file, data in saved.items():
            file.write_bytes(data)

    async def publish(self) -> None:
        self._is_owner_acting = True
        async with self._open() as me:
            with suppress(ApiError):
                await me.publish([{"type": "post", "text": "Hello"}])
        self._is_owner_acting = False

    async def leave(self, friend: int) -> None:
        with suppress(ApiError):  # it has left before
            await circles.Leave(self._circle).call(OfflineClient(self._friends[friend]))

    async def run_duties(self) -> None:
        await self.leave(self._rng.randrange(3))
        self._is_duty_due = True
        await self.sync()

    async def confirm(self) -> None:
        async with self._open() as me:
            for method in ("lichen.continueBranch", "lichen.liftGuard"):
                await OfflineClient(me).call(method)
        self.folders[-1].is_confirmed = True

    async def back_up(self) -> None:
        folder = self.folders[-1]
        to = self._path()
        async with self._open():
            work = Backup(folder.path, to, has_secret=True, program="", now_ms=time.time() * 1000)
            list(work.run())
        self._backups.append((to, folder.identity))

    async def restore(self, number: int | None = None) -> None:
        backup, identity = (
            self._rng.choice(self._backups) if number is None else self._backups[number]
        )
        self.folders.append(Folder(self._path(), identity))
        list(Restore(backup, self.folders[-1].path).run())

    async def import_words(self) -> None:
        identity = self.folders[-1].identity
        async with self._open(self._path()) as new:
            async for _ in comeback.take_in(new, comeback.Arrival(identity, has_words=True)):
                pass
        self.folders.append(Folder(new.home.directory, identity))

    async def copy(self) -> None:
        async with self._open():  # a folder records its origin when it is first opened
            original = self.folders[-1]
        path = shutil.copytree(original.path, self._path())
        self.folders.append(Folder(path, original.identity, is_copy=True))

    async def lose(self) -> None:
        await self._rng.choice((self.restore, self.import_words))()
        shutil.rmtree(self.folders.pop(-2).path)

    async def switch(self) -> None:
        self._rng.shuffle(self.folders)

    async def rename(self) -> None:
        self.folders[-1].path = self.folders[-1].path.rename(self._path())

    async def move(self) -> None:
        """Move to a new identity, which the friends follow before they have any of it."""
        async with self._open() as me:
            preview: Any = await OfflineClient(me).call("lichen.previewMove")
            chosen = {name: preview[name] for name in ("sequence", "digest")}
            await OfflineClient(me).call("lichen.move", chosen)
        async with self._open() as me:
            new = me.keyring.id
            self._used |= {(new, index + 1) for index in range(me.store.log.received(new))}
        self.folders[-1] = Folder(me.home.directory, me.keyring.identity, is_confirmed=True)
        for friend in self._friends:
            await friend.publish([{"type": "contact", "contact": new, "following": True}])
            friend.set_hops(1)

    async def set_clock(self) -> None:
        self.clock_error_s = self._rng.choice((-400, -1, 0, 31)) * 86_400


@pytest.fixture
def live(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Callable[..., Life]:
    for name, seconds in (("POLL_S", 0.01), ("QUIET_S", 0.05), ("STRAGGLERS_S_MAX", 0.05)):
        monkeypatch.setattr(sync, name, seconds)
    for module in (sync, own_feed):
        monkeypatch.setattr(module, "GUARD_QUIET_S", 0.05)

    def run(steps: Iterable[Step], seed: int = 0) -> Life:
        life = Life(tmp_path, seed)
        clock = time.time
        monkeypatch.setattr(time, "time", lambda: clock() + life.clock_error_s)
        asyncio.run(life.live(steps))
        return life

    return run


@pytest.mark.parametrize("seed", range(sized(2, 60)))
def test_a_random_life(live: Callable[..., Life], seed: int) -> None:
    names = random.Random(seed).choices([*WEIGHTS], [*WEIGHTS.values()], k=30)
    assert live([(name,) for name in names], seed).faults == []


STRANGERS = [("move",), ("import_words",), ("sync", 0, 1), ("publish",)]
STALE_FRIENDS = [
    *[("publish",), ("back_up",), ("publish",), ("sync", 2), ("leave", 0)],
    *[("restore", -1), ("sync", 0, 1), ("sync", 0, 1), ("publish",)],
]


@pytest.mark.parametrize("steps", [STRANGERS, STALE_FRIENDS], ids=["strangers", "stale friends"])
@pytest.mark.parametrize("counts_any_answer", [False, True])
def test_a_guard_that_counts_any_answer_fails(
    live: Callable[..., Life],
    monkeypatch: pytest.MonkeyPatch,
    steps: list[Step],
    counts_any_answer: bool,
) -> None:
    if counts_any_answer:
        monkeypatch.setattr(own_feed.OwnFeed, "holders", property(lambda guard: [*guard.asked]))
        assert "used sequence" in live(steps).faults
    else:
        assert live(steps).faults == []


@pytest.mark.parametrize(("then", "duties"), [("rename", 0), ("publish", 1), ("confirm", 1)])
def test_duties_resume_when_the_owner_acts(
    live: Callable[..., Life], then: str, duties: int
) -> None:
    life = live([("leave", 0), ("restore",), ("sync", 0), ("sync", 1), (then,), ("sync", 0)])
    assert (life.faults, life.counts["by itself"]) == ([], duties)
