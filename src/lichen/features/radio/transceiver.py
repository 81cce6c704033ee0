"""Runs one radio modem: delivers events to its ``Station`` in order, and performs the effects.

The *station* decides what to send and when, and does no I/O. It takes *events*, such as a frame
that was heard, and returns *effects*: transmit a frame, store a message, wake me at a time.
Callbacks here only note what has happened; the single task ``_run`` turns that into events.
``Radios`` makes a ``Transceiver`` for each modem.

*Airtime*, for which the modem transmits, is limited by law on many frequencies. It is saved before
each frame, so that a kill cannot lose any. While it cannot be saved, the station is told that it
has no modem.

A plain modem says nothing about the frames that it is given. A *MeshCore* board reports the end of
each, and the station waits for that.
"""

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
    """A modem with its station, which run from construction until ``close``.

    ``spent`` is the airtime used before. ``save`` makes the airtime durable, or raises ``OSError``.
    """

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
        self._was_failing = False
        """Whether the modem was ready but failed to send its frames, when last checked."""
        self._is_sending = False
        """Whether the station waits for ``FrameEnded``."""
        self._heard: list[interface.Heard] = []
        self._changed_feeds = {feed: None for feed in replicated.known if replicated.sendable(feed)}
        """The feeds to name in the next ``FeedsChanged``, as an ordered set; at first all sendable.
        """
        self._wake_at: float | None = None
        self._was_ready = False
        """What the station was last told: whether it can use the modem."""
        self._is_closing = False
        self._save_fault: Phrase | None = None
        """Why the airtime cannot be saved; None if the last attempt worked."""
        self._modem.start(context.loops)
        self._loops = Loops(context.loops)
        self._loops.start("radio", N_("Radio"), self._run)

    @property
    def fault(self) -> Phrase | None:
        """Why nothing is sent, or None.

        The share of airtime is checked again because an earlier version may have saved one that is
        too small for a frame.
        """
        return self._save_fault or self._modem.fault or check_share(self.setup)

    @property
    def state(self) -> str:
        """The state, as in ``ModemStatus``."""
        if self.fault:
            return "failed"
        if not self._was_ready:
            return "connecting"
        return "ready" if self.setup.duty else "listening"

    def report(self, feeds: Iterable[FeedId]) -> None:
        """Tell the station that these feeds have changed."""
        self._changed_feeds |= dict.fromkeys(feeds)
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
        # The station's times are on the event loop's clock.
        unix_offset = time.time() - self._loop.time()

        def waiting(backlogs: Iterable[interface.Backlog]) -> tuple[Waiting, ...]:
            return tuple(
                Waiting(backlog.feed, backlog.count, unix_offset + backlog.since, backlog.reason)
                for backlog in backlogs
            )

        return msgspec.structs.replace(
            stopped,
            state=self.state,
            fault=str(fault or ""),
            phrase=fault.to_json() if fault else None,
            resumes_at=None if status.resumes_at is None else unix_offset + status.resumes_at,
            stations=tuple(
                StationHeard(
                    station.number, station.call, unix_offset + station.heard_at, station.frames
                )
                for station in status.neighbours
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
            # Save once at the start, which shows whether that works, and again while it fails.
            is_first_turn = not retry_at
            if retry_at <= self._loop.time() and (self._save_fault or is_first_turn):
                retry_at = self._loop.time() + SAVE_RETRY_S
                await self._save_airtime()
            self._has_events.clear()
            if event := self._next_event():
                try:
                    await self._handle(event)
                except Exception:  # one frame must not end the station
                    log.exception("radio-failed")
                await asyncio.sleep(0)  # let other tasks run between events
                continue
            times = [at for at in (self._wake_at, retry_at if self._save_fault else None) if at]
            wait_s = min(times) - self._loop.time() if times else None
            if not self._is_closing:
                await wait_at_most(wait_s, self._has_events.wait())

    def _next_event(self) -> interface.Event | None:
        """Return the next event for the station, or None. Changes go before heard frames."""
        if self._changed_feeds:
            changed, self._changed_feeds = self._changed_feeds, {}
            return interface.FeedsChanged([*changed])
        if self._was_ready != (self._modem.is_ready and self._save_fault is None):
            self._was_ready = not self._was_ready
            return interface.ModemChanged(self._was_ready)
        was_failing = self._was_failing
        self._was_failing = self._was_ready and bool(self._modem.fault)
        # A board that sends again counts as newly connected. The station then announces how much
        # it has of each feed, which shows the others what they have missed.
        if was_failing and not self._was_failing and self._was_ready:
            return interface.ModemChanged(is_ready=True)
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
            # The board may have held the frame back, so the station counts its airtime from now.
            await self._save_airtime()
        for effect in effects:
            match effect:
                case interface.Transmit():
                    self._is_sending = self.setup.meshcore
                    if await self._save_airtime():
                        self._modem.send(effect.frame, self._note_sent)
                case interface.Unpack():
                    await self._feeds.store(effect.feed, effect.sequence, effect.packed)
                case interface.WakeStationAt():
                    self._wake_at = effect.at

    def _note_sent(self, frame: bytes) -> None:
        """Record an own message as sent, if this frame is its last part.

        Radio has no receipts, so pages can show only that a message has left.
        """
        parsed = parse_frame(frame)
        own_tag = tag_of(self._context.keyring.id)
        part = parsed.body if parsed else None
        if isinstance(part, Part) and part.tag == own_tag and part.index + 1 == part.count:
            note_sent(self._context, part.sequence)

    async def _save_airtime(self) -> bool:
        """Save the airtime; return whether that worked."""
        try:
            await self._save(list(self._station.budget.spent))
        except OSError as error:
            reason = phrase_of(reason_of(error))
            self._save_fault = N_(
                "Nothing is sent: the airtime cannot be saved ({words}).", words=reason
            )
        else:
            self._save_fault = None
        return self._save_fault is None
