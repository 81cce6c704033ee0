"""The owner's choice of ways to be reached, and the tasks that run them.

A *way* lets friends connect to a peer behind a router, without a server. The status has four:

    mapping      the router forwards a port; also the global IPv6 address
    onion        an onion service of a local Tor
    friends      a friend passes connections on to this peer; there is nothing to switch
    introducer   this peer passes connections on for its friends

The first two run as tasks, which report their state until they are cancelled. ``Reach`` collects
the addresses and gives them to ``Addresses``, which offers them to friends. The methods and pages
call ``Reach``.

A way runs only in a listening peer, and is imported only once it is chosen. With a proxy, only the
onion runs: the others would show friends, or the router, where the owner is. A *brief* peer runs
for one command only, such as ``lichen sync``.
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
        """Set when the current run is to end. Each run has its own."""

    def restart(self, port: int) -> None:
        """End the current run, and begin another unless the port is 0."""
        self.port = port
        self._ended.set()
        self.state = WayState("trying" if port else "off")
        if port and (self.task is None or self.task.done()):
            self.task = start_job("reach", self._follow_port())

    async def _follow_port(self) -> None:
        """Start a run whenever the last one has ended, for as long as the way is wanted."""
        while self.port:
            self._ended = asyncio.Event()
            way = partial(self._run, self._ended)
            run = self._context.loops.start(self._name, N_("Network"), way)
            try:
                await self._ended.wait()
            finally:
                # The first cancellation lets the way undo what it has set up. The second interrupts
                # that if it takes too long.
                run.cancel()
                await asyncio.wait([run], timeout=END_S_MAX)
                run.cancel()

    async def _run(self, ended: asyncio.Event) -> None:
        """Run the way once. If it raises, ``loops`` calls this again after a pause."""

        def report(state: WayState) -> None:
            if not ended.is_set():
                self.state = state
                self._on_change()

        if ended.is_set():
            return
        try:
            way: Way = resolve_name(WAYS[self._name])
            await way(self._context, self.port, report)
        finally:
            # After a deliberate end, ``report`` ignores this. Any other end is a bug in the way.
            report(WayState("failed", (), "error", _BROKEN))


class Reach(Part):
    """The ways in which friends reach this peer."""

    def __init__(self, service: Service) -> None:
        super().__init__(service)
        self.addresses = Addresses(self._context)
        self.introducer = Introducer(self._context)
        self._port = 0
        """The port on which the peer listens; 0 before ``start`` and after ``close``."""
        self._runners = {name: _Runner(name, self._context, self._offer_addresses) for name in WAYS}
        self._changed = asyncio.Event()
        """Set when the state of a way may have changed."""
        self._offered: list[str] | None = None
        """The addresses last given to ``Addresses``; None until then, so that an empty first list
        is given too.
        """
        self._context.route.watchers.append(self._update_runners)
        self.introducer.on_change = self._offer_addresses

    async def start(self) -> None:
        """Start the chosen ways for the port on which the peer listens.

        A brief peer runs only the onion, to dial through Tor. It offers no addresses, which would
        replace those that friends know of the lasting peer.
        """
        self._port = self._context.port
        self._update_runners()
        await self._wait_while_trying(TOR_S_MAX, "onion", lambda state: bool(state.addresses))

    async def close(self) -> None:
        """End the ways. Friends keep the addresses, which the next run will probably have too."""
        self._port = 0
        self._update_runners()
        self.introducer.close()
        await asyncio.gather(*(runner.task for runner in self._runners.values() if runner.task))

    def on_network_change(self) -> None:
        """Ask the router again, after sleep or on another network. Tor reconnects by itself."""
        self._update_runners(restarted="mapping")

    async def choose(self, name: str, is_on: bool, *, has_changed: bool = False) -> None:
        """Switch "mapping" or "onion", now and for later runs. Raises ApiError.

        A way that has failed tries again at once. So does one with ``has_changed``, which says that
        its own settings are new.
        """
        self._refuse_with_proxy(is_revealing=is_on and name != "onion")
        # Durable: a peer that forgot "off" in a power cut would open the port again.
        saved = self._context.store.local.set_setting(f"reach-{name}", is_on, is_durable=True)
        is_stale = has_changed or self._runners[name].state.state == "failed"
        self._update_runners(restarted=name if is_stale else "")
        with store_errors():
            await asyncio.wrap_future(saved)

    def introduce(self, limit: int | None) -> None:
        """Serve friends with this many bytes a day, or not at all for None. Raises ApiError."""
        self._refuse_with_proxy(is_revealing=limit is not None)
        self.introducer.set_limit(limit)

    async def settle(self, name: str, timeout_s: float) -> None:
        """Wait until a way is no longer trying, but for at most ``timeout_s``."""
        await self._wait_while_trying(timeout_s, name, lambda _state: False)

    def status(self) -> Ways:
        """Return the state of all ways."""
        serving = self.introducer.status()
        introducer_state = (
            WayState("off", (), "limit", _USED_UP) if serving.is_used_up else WayState("ready")
        )
        introducer = self._status_of("introducer", introducer_state)
        friends = self._status_of("friends", WayState("ready", serving.addresses), "introducer")
        # ``room_of`` returns the peer through which a tunnel address leads.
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
        """Return the status of a way, with the last use of these ``kinds`` of address.

        ``state`` applies only if the way is chosen and can run.
        """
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
        """Return whether a router may still forward a port that never expires, as after a crash."""
        task = self._runners["mapping"].task
        is_removing = task is not None and not task.done()
        return not is_removing and bool(self._context.store.local.setting(PERMANENT_SETTING))

    def _is_chosen(self, name: str) -> bool:
        """Return whether a way is switched on; "friends" is while a friend serves this peer."""
        if name in WAYS:
            return self._context.store.local.setting(f"reach-{name}") is True
        serving = self.introducer.status()
        return bool(serving.addresses) if name == "friends" else serving.limit is not None

    def _is_barred(self, name: str) -> bool:
        return name != "onion" and self._context.route.proxy is not None

    def _refuse_with_proxy(self, *, is_revealing: bool) -> None:
        if is_revealing and self._context.route.proxy is not None:
            raise ApiError("refused", _PROXY)

    def _update_runners(self, restarted: str = "") -> None:
        """Start and stop the ways as the choices, the port and the proxy demand.

        The way named in ``restarted`` begins anew even if none of these has changed.
        """
        for name, runner in self._runners.items():
            may_run = not self._is_barred(name) and (name == "onion" or not self._context.is_brief)
            port = self._port if may_run and self._is_chosen(name) else 0
            if port != runner.port or name == restarted:
                runner.restart(port)
        self._offer_addresses()

    def _offer_addresses(self) -> None:
        """Pass the addresses of all ways on, if they have changed, and wake those who wait."""
        self._changed.set()
        addresses = [
            address for runner in self._runners.values() for address in runner.state.addresses
        ]
        addresses += self.introducer.status().addresses
        if self._port and not self._context.is_brief and addresses != self._offered:
            self._offered = addresses
            self.addresses.offer(addresses)

    async def _wait_while_trying(
        self, timeout_s: float, name: str, is_enough: Callable[[WayState], bool]
    ) -> None:
        """Wait until a way is no longer trying, its state ``is_enough``, or the time is up."""
        runner = self._runners[name]
        with suppress(TimeoutError):
            async with asyncio.timeout(timeout_s):
                while runner.state.state == "trying" and not is_enough(runner.state):
                    self._changed.clear()
                    await self._changed.wait()


def status_members(service: Service) -> dict[str, Ways]:
    """Return this feature's part of ``status``."""
    return {"reach": Reach.of(service).status()}
