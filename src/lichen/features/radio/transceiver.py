"""The shell around one ``Station``: it delivers events in order, and performs the effects."""

import asyncio
import random
import time
from collections.abc import Awaitable, Callable, Iterable

import msgspec

from lichen.features.radio.api import ModemStatus, Setup, StationHeard, Waiting
from lichen.features.radio.feeds import Replicated, StationFeeds
from lichen.features.radio.ledger import Spent
from lichen.features.radio.meshcore import MeshCoreModem
from lichen.features.radio.modem import Modem
from lichen.features.radio.setup import channel_of, check_share
from lichen.feed.message import FeedId
from lichen.gossip.radio import interface
from lichen.gossip.radio.frames import Part, parse_frame, tag_of
from lichen.gossip.radio.station import Station
from lichen.node.logs import log
from lichen.node.runtime.context import Context
from lichen.node.runtime.loops import Loops
from lichen.node.runtime.on_air import note_sent
from lichen.node.tasks import wait_at_most
from lichen.store.errors import reason_of
from lichen.words import N_, Phrase, phrase_of

HEARD_MAX = 256
"""Frames that wait while the store is busy; further ones are lost, as if to noise."""
SAVE_RETRY_S = 5.0
"""How often saving the airtime is tried again after it has failed."""


class Transceiver:
    """A modem with its station. ``save`` makes the airtime durable, or raises ``OSError``."""

    def __init__(
        self,
        context: Context,
        setup: Setup,
        replicated: Replicated,
        spent: Spent,
        save: Callable[[Spent], Awaitable[None]],
    ) -> None:
        self.setup = setup
        self._context = context
        self._save = save
        self._loop = asyncio.get_running_loop()
        self._feeds = StationFeeds(context, replicated, is_plain=bool(setup.call))
        rng = random.SystemRandom()
        self._station = Station(context.keyring.id, self._feeds, channel_of(setup), rng, spent)
        self._has_events = asyncio.Event()
        self._modem = self._make_modem()
        self._had_fault = False
        """Whether the modem took frames, but failed to send them."""
        self._is_sending = False
        """Whether the station waits for ``FrameEnded``."""
        self._heard: list[interface.Heard] = []
        self._changed = {feed: None for feed in replicated.known if replicated.sendable(feed)}
        self._wake_at: float | None = None
        self._was_ready = self._is_closing = False
        self._fault: Phrase | None = None
        self._modem.start(context.loops)
        self._loops = Loops(context.loops)
        self._loops.start("radio", N_("Radio"), self._run)

    @property
    def fault(self) -> Phrase | None:
        """Why nothing is sent. A share that an earlier version took can be too small."""
        return self._fault or self._modem.fault or check_share(self.setup)

    @property
    def state(self) -> str:
        """The state, as in ``ModemStatus``."""
        if self.fault:
            return "failed"
        return ("ready" if self.setup.duty else "listening") if self._was_ready else "connecting"

    def report(self, feeds: Iterable[FeedId]) -> None:
        """Tell the station that these feeds have changed."""
        self._changed |= dict.fromkeys(feeds)
        self._has_events.set()

    async def close(self) -> None:
        """Release the modem, and finish what is being saved or stored."""
        self._is_closing = True
        self._has_events.set()
        await self._modem.close()
        await self._loops.finish()

    def status(self, stopped: ModemStatus) -> ModemStatus:
        """Return ``stopped`` with the state and the counts of the running station."""
        status = self._station.status(self._loop.time())
        fault = self.fault
        began = time.time() - self._loop.time()

        def waiting(backlogs: Iterable[interface.Backlog]) -> tuple[Waiting, ...]:
            return tuple(Waiting(b.feed, b.count, began + b.since, b.reason) for b in backlogs)

        return msgspec.structs.replace(
            stopped,
            state=self.state,
            fault=str(fault or ""),
            phrase=fault.to_json() if fault else None,
            resumes_at=None if status.resumes_at is None else began + status.resumes_at,
            stations=tuple(
                StationHeard(each.number, each.call, began + each.heard_at, each.frames)
                for each in status.neighbours
            ),
            outgoing=waiting(status.outgoing),
            incoming=waiting(status.incoming),
            frames_sent=status.frames_sent,
            frames_heard=status.frames_heard,
            frames_foreign=status.frames_foreign,
        )

    def _make_modem(self) -> Modem:
        setup = self.setup
        route = self._context.route
        if setup.meshcore:
            return MeshCoreModem(setup, route, self._hear, self._has_events.set)
        return Modem(
            setup.device,
            baud=setup.baud,
            call=setup.call,
            route=route,
            on_frame=self._hear,
            on_change=self._has_events.set,
        )

    def _hear(self, frame: bytes, call: str) -> None:
        if len(self._heard) < HEARD_MAX:
            self._heard.append(interface.Heard(frame, call))
            self._has_events.set()

    async def _run(self) -> None:
        retry_at = 0.0
        while not self._is_closing:
            if retry_at <= self._loop.time() and (self._fault or not retry_at):
                retry_at = self._loop.time() + SAVE_RETRY_S
                await self._account()
            self._has_events.clear()
            if event := self._next_event():
                try:
                    await self._handle(event)
                except Exception:  # one frame must not end the station
                    log.exception("radio-failed")
                await asyncio.sleep(0)
                continue
            times = [at for at in (self._wake_at, retry_at if self._fault else None) if at]
            wait_s = min(times) - self._loop.time() if times else None
            if not self._is_closing:
                await wait_at_most(wait_s, self._has_events.wait())

    def _next_event(self) -> interface.Event | None:
        if self._changed:
            changed, self._changed = self._changed, {}
            return interface.FeedsChanged([*changed])
        if self._was_ready != (self._modem.is_ready and self._fault is None):
            self._was_ready = not self._was_ready
            return interface.ModemChanged(self._was_ready)
        had_fault, self._had_fault = self._had_fault, self._was_ready and bool(self._modem.fault)
        if had_fault and not self._had_fault and self._was_ready:
            return interface.ModemChanged(is_ready=True)  # the heads reveal what was not sent
        if self._is_sending and self._modem.outcome:
            self._is_sending = False
            return interface.FrameEnded(was_refused=self._modem.outcome == "refused")
        if self._wake_at is not None and self._wake_at <= self._loop.time():
            self._wake_at = None
            return interface.StationWoke()
        return self._heard.pop(0) if self._heard else None

    async def _handle(self, event: interface.Event) -> None:
        effects = self._station.handle(event, self._loop.time())
        if isinstance(event, interface.FrameEnded):
            await self._account()  # the frame counts from now on
        for effect in effects:
            match effect:
                case interface.Transmit():
                    self._is_sending = self.setup.meshcore
                    if await self._account():
                        self._modem.send(effect.frame, self._note_sent)
                case interface.Unpack():
                    await self._feeds.store(effect.feed, effect.sequence, effect.packed)
                case interface.WakeStationAt():
                    self._wake_at = effect.at

    def _note_sent(self, frame: bytes) -> None:
        """Record an own message as sent, if this frame is its last part."""
        parsed = parse_frame(frame)
        own_tag = tag_of(self._context.keyring.id)
        part = parsed.body if parsed else None
        if isinstance(part, Part) and part.tag == own_tag and part.index + 1 == part.count:
            note_sent(self._context, part.sequence)

    async def _account(self) -> bool:
        """Save the airtime; return whether that worked."""
        try:
            await self._save(list(self._station.budget.spent))
        except OSError as error:
            words = phrase_of(reason_of(error))
            self._fault = N_("Nothing is sent: the airtime cannot be saved ({words}).", words=words)
        else:
            self._fault = None
        return self._fault is None
