"""The owner's choice of ways to be reached, and the tasks that run them.

A way runs only in a listening peer, and is imported only once it is chosen. With a proxy, only the
onion runs: the others would show friends, or the router, where the owner is.
"""

import asyncio
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from pkgutil import resolve_name

from msgspec.structs import asdict

from lichen.api.requests.ways import FriendsWay, IntroducerWay, LastUse, Ways, WayStatus
from lichen.features.reach.addresses import Addresses
from lichen.features.reach.introducer import Introducer
from lichen.features.reach.way import PERMANENT_SETTING, Way, WayState
from lichen.feed.rooms import room_of
from lichen.node.errors import ApiError, store_errors
from lichen.node.runtime.context import Context
from lichen.node.runtime.feature import Part
from lichen.node.runtime.loops import start_job
from lichen.node.runtime.service import Service
from lichen.node.values import phrase_json
from lichen.words import N_

END_S_MAX = 13.0  # for a way to undo what it has set up; only a permanent mapping can take so long
TOR_S_MAX = 2.0  # the start waits for Tor, without which a command cannot dial an onion

WAYS = {
    "mapping": "lichen.features.reach.mapping:keep_mapped",
    "onion": "lichen.features.reach.onion:keep_onion",
}
"""The ways that run as tasks. The setting ``reach-NAME`` is true for those that are chosen."""

_PROXY = N_("With a proxy, only Tor is used. This way could show where you are.")
_BROKEN = N_("Something went wrong inside Lichen. It tries again in a minute.")
_USED_UP = N_("Today's limit is used up.")
_LEFT_OPEN = N_(
    "A router may still forward a port, under the name Lichen. Delete it there, or switch this on "
    "and off in that network."
)
_NOT_RUNNING = N_("This starts when your Lichen runs.")


class _Runner:
    """Runs one way until it is no longer wanted, and never two runs of it at a time."""

    def __init__(self, name: str, context: Context, on_change: Callable[[], None]) -> None:
        self.state = WayState("off")
        self.task: asyncio.Task[None] | None = None
        self.port = 0
        """The port to make reachable, or 0 while the way is not wanted."""
        self._name = name
        self._context = context
        self._on_change = on_change
        self._ended = asyncio.Event()

    def restart(self, port: int) -> None:
        """End the current run, and begin another unless the port is 0."""
        self.port = port
        self._ended.set()
        self.state = WayState("trying" if port else "off")
        if port and (self.task is None or self.task.done()):
            self.task = start_job("reach", self._follow_port())

    async def _follow_port(self) -> None:
        while self.port:
            self._ended = asyncio.Event()
            way = partial(self._run, self._ended)
            run = self._context.loops.start(self._name, N_("Network"), way)
            try:
                await self._ended.wait()
            finally:
                run.cancel()
                await asyncio.wait([run], timeout=END_S_MAX)
                run.cancel()

    async def _run(self, ended: asyncio.Event) -> None:
        def report(state: WayState) -> None:
            if not ended.is_set():
                self.state = state
                self._on_change()

        if ended.is_set():
            return
        try:
            way: Way = resolve_name(WAYS[self._name])
            await way(self._context, self.port, report)
        finally:  # a way runs until it is no longer wanted, and then reports nothing
            report(WayState("failed", (), "error", _BROKEN))


class Reach(Part):
    """The ways in which friends reach this peer."""

    def __init__(self, service: Service) -> None:
        super().__init__(service)
        self.addresses = Addresses(self._context)
        self.introducer = Introducer(self._context)
        self._port = 0
        self._runners = {name: _Runner(name, self._context, self._offer) for name in WAYS}
        self._changed = asyncio.Event()
        self._offered: list[str] | None = None
        self._context.route.watchers.append(self._apply)
        self.introducer.on_change = self._offer

    async def start(self) -> None:
        """Start the chosen ways for the port on which the peer listens.

        A brief peer runs only the onion, to dial through Tor. It offers no addresses, which would
        replace those that friends know of the lasting peer.
        """
        self._port = self._context.port
        self._apply()
        await self._wait(TOR_S_MAX, "onion", lambda state: bool(state.addresses))

    async def close(self) -> None:
        """End the ways. Friends keep the addresses, which the next run will probably have too."""
        self._port = 0
        self._apply()
        self.introducer.close()
        await asyncio.gather(*(each.task for each in self._runners.values() if each.task))

    def on_network_change(self) -> None:
        """Ask the router again, after sleep or on another network. Tor reconnects by itself."""
        self._apply(restarted="mapping")

    async def choose(self, name: str, is_on: bool, *, has_changed: bool = False) -> None:
        """Switch a way, now and for later runs; one that has failed tries again at once.

        ``has_changed`` says that its own settings are new. Raises ApiError.
        """
        self._refuse_with_proxy(is_on and name != "onion")
        # Durable: a peer that forgot "off" in a power cut would open the port again.
        saved = self._context.store.local.set_setting(f"reach-{name}", is_on, is_durable=True)
        is_stale = has_changed or self._runners[name].state.state == "failed"
        self._apply(restarted=name if is_stale else "")
        with store_errors():
            await asyncio.wrap_future(saved)

    def introduce(self, limit: int | None) -> None:
        """Serve friends with this many bytes a day, or not at all. Raises ApiError."""
        self._refuse_with_proxy(limit is not None)
        self.introducer.set_limit(limit)

    async def settle(self, name: str, timeout_s: float) -> None:
        """Wait briefly while a way is trying."""
        await self._wait(timeout_s, name, lambda _state: False)

    def status(self) -> Ways:
        """Return the state of all ways."""
        serving = self.introducer.status()
        own = WayState("off", (), "limit", _USED_UP) if serving.is_used_up else WayState("ready")
        introducer = self._status_of("introducer", own)
        friends = self._status_of("friends", WayState("ready", serving.addresses), "introducer")
        through = tuple(peer for address in friends.addresses if (peer := room_of(address)))
        return Ways(
            mapping=self._status_of("mapping", self._runners["mapping"].state, "mapping", "ipv6"),
            onion=self._status_of("onion", self._runners["onion"].state, "onion"),
            friends=FriendsWay(**asdict(friends), through=through),
            introducer=IntroducerWay(
                **asdict(introducer), limit=serving.limit, used_bytes=serving.used_bytes
            ),
        )

    def _status_of(self, name: str, state: WayState, *kinds: str) -> WayStatus:
        """Return the status of a way, with the last use of these kinds of address."""
        is_chosen = self._is_chosen(name)
        if self._is_barred(name):
            state = WayState("off", (), "proxy", _PROXY)
        elif not is_chosen:
            is_left = name == "mapping" and self._may_have_left_mapping()
            state = WayState("off", (), "left-open", _LEFT_OPEN) if is_left else WayState("off")
        elif not self._port:
            state = WayState("off", (), "not-running", _NOT_RUNNING)
        explanation = state.explanation or ""
        used = self.addresses.used()
        return WayStatus(
            is_chosen=is_chosen,
            state=state.state,
            addresses=state.addresses,
            cause=state.cause,
            explanation=str(explanation),
            phrases={"explanation": phrase_json(explanation)},
            uses=tuple(
                LastUse(kind, use.peer, use.at_s) for kind in kinds if (use := used.get(kind))
            ),
        )

    def _may_have_left_mapping(self) -> bool:
        task = self._runners["mapping"].task
        is_removing = task is not None and not task.done()
        return not is_removing and bool(self._context.store.local.setting(PERMANENT_SETTING))

    def _is_chosen(self, name: str) -> bool:
        if name in WAYS:
            return self._context.store.local.setting(f"reach-{name}") is True
        serving = self.introducer.status()
        return bool(serving.addresses) if name == "friends" else serving.limit is not None

    def _is_barred(self, name: str) -> bool:
        return name != "onion" and self._context.route.proxy is not None

    def _refuse_with_proxy(self, is_revealing: bool) -> None:
        if is_revealing and self._context.route.proxy is not None:
            raise ApiError("refused", _PROXY)

    def _apply(self, restarted: str = "") -> None:
        for name, runner in self._runners.items():
            may_run = not self._is_barred(name) and (name == "onion" or not self._context.is_brief)
            port = self._port if may_run and self._is_chosen(name) else 0
            if port != runner.port or name == restarted:
                runner.restart(port)
        self._offer()

    def _offer(self) -> None:
        self._changed.set()
        found = [address for each in self._runners.values() for address in each.state.addresses]
        found += self.introducer.status().addresses
        if self._port and not self._context.is_brief and found != self._offered:
            self._offered = found
            self.addresses.offer(found)

    async def _wait(
        self, timeout_s: float, name: str, is_enough: Callable[[WayState], bool]
    ) -> None:
        runner = self._runners[name]
        with suppress(TimeoutError):
            async with asyncio.timeout(timeout_s):
                while runner.state.state == "trying" and not is_enough(runner.state):
                    self._changed.clear()
                    await self._changed.wait()


def status_members(service: Service) -> dict[str, Ways]:
    """Return this feature's part of ``status``."""
    return {"reach": Reach.of(service).status()}
