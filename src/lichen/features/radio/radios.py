"""The radio modems of a peer: their settings, their stations, and the owner's consent.

``Radios`` is what the methods and the page use. It saves each modem's ``Setup``, and while the peer
listens, runs a ``Transceiver`` for each: the modem with its *station*, which decides what to send.
It also tells the stations when feeds change.

*Airtime* is how long a modem transmits. A modem's ``duty`` is the percentage of any hour that it
may use, or 0 for listening only. The ``Ledger`` keeps the use across restarts; where it is unknown,
the whole budget counts as used. *Consent* is an author's public message that their feed may go on
air. A modem with a call sign (``call``) is on amateur bands, and sends nothing encrypted.
"""

import asyncio
import time
from contextlib import suppress
from functools import cached_property, partial

import msgspec

from lichen.features.radio import SETTING
from lichen.features.radio.api import ModemStatus, RadioStatus, Setup
from lichen.features.radio.consent import TYPE, Consents
from lichen.features.radio.feeds import Replicated, is_encrypted
from lichen.features.radio.ledger import Ledger, Spent
from lichen.features.radio.modem import parse_device
from lichen.features.radio.setup import channel_of
from lichen.features.radio.transceiver import Transceiver
from lichen.gossip.radio.budget import HOUR_S, Budget, airtime_max
from lichen.node.errors import ApiError, store_errors
from lichen.node.logs import log
from lichen.node.runtime.feature import Part
from lichen.node.runtime.feature_hooks import Broadcast
from lichen.node.runtime.limits import RUN_BYTES_MAX
from lichen.node.runtime.service import Service
from lichen.node.values import to_json
from lichen.store.errors import StoreError
from lichen.store.origin import ORIGIN_FILE
from lichen.store.views.queries import EVERYTHING
from lichen.words import N_

REST_S_MIN = 0.02
REST_S_MAX = 2.0
REST_FACTOR = 20
"""The pause after a search for changed feeds, as a multiple of the search's duration, so that it
leaves time for a large sync. ``REST_S_MIN`` and ``REST_S_MAX`` bound the pause.
"""


class Radios(Part):
    """The modems. Only a peer that listens for connections opens them."""

    def __init__(self, service: Service) -> None:
        super().__init__(service)
        self._consents = Consents(self._context.store)
        self._replicated = Replicated(self._context, self._consents)
        self._running: dict[str, Transceiver] = {}
        """By device."""
        self._lock = asyncio.Lock()
        self._encrypted_count = 0, 0
        """The last own sequence that was examined, and the count of encrypted messages up to it."""

    @cached_property
    def _ledger(self) -> Ledger:
        return Ledger(self._context.home.directory)

    def setups(self) -> dict[str, Setup]:
        """Return the settings of each modem, by device."""
        saved = msgspec.convert(self._context.store.local.setting(SETTING) or [], list[Setup])
        return {setup.device: setup for setup in saved}

    def is_open(self) -> bool:
        """Return whether any modem works."""
        return any(
            transceiver.state in {"ready", "listening"} for transceiver in self._running.values()
        )

    def senders(self) -> list[Setup]:
        """Return the modems that send the owner's messages."""
        is_allowed = self._consents.is_allowed(self._context.keyring.id)
        return [setup for setup in self.setups().values() if setup.duty and is_allowed]

    async def add(self, setup: Setup) -> None:
        """Add a modem, or change its settings. Raises ApiError."""
        earlier = self.setups().get(setup.device)
        # A modem with the MeshCore firmware is given its frequency at each connection. Without that
        # setting, it would fall back to the firmware's own at its next start.
        if earlier and earlier.meshcore and not setup.meshcore:
            raise ApiError(
                "usage",
                N_("This modem was added as {settings}.", settings=earlier.signal),
                N_("Choose MeshCore and the frequency again, or remove the modem first."),
            )
        # The very first modem has used no airtime. But a restored backup can be older than a modem
        # that was sending a moment ago.
        if self._context.store.local.setting(SETTING) is None and not self._was_just_restored():
            self._ledger.begin()
            with suppress(OSError):  # the status reports it
                await self._save_airtime(setup.device, self._spent(setup))
        await self._save_setups({**self.setups(), setup.device: setup})

    async def remove(self, device: str) -> Setup:
        """Remove a modem, or the only one if ``device`` is empty. Raises ApiError."""
        setups = self.setups()
        if not device and len(setups) > 1:
            raise ApiError("usage", N_("Choose one of: {choices}", choices=", ".join(setups)))
        # Look for the normal form of the name, or else for the text as it is.
        with suppress(ApiError):
            device = parse_device(device)
        removed = setups.pop(device or next(iter(setups), ""), None)
        if removed is None:
            raise ApiError("not-found", N_("There is no such modem."))
        await self._save_setups(setups)
        return removed

    async def is_allowed(self) -> bool:
        """Return whether the owner's latest choice is consent. Raises ApiError."""
        if not self._consents.is_current:
            with store_errors():
                await asyncio.to_thread(self._consents.read)
        return self._consents.is_allowed(self._context.keyring.id)

    async def allow(self, is_allowed: bool) -> None:
        """Publish consent or its withdrawal, unless nothing would change. Raises ApiError."""
        async with self._context.lock(SETTING):
            # While the guard is up, as after a restore, the own feed may still lack the latest
            # choice. So try to publish, which fails with that explanation.
            if self._context.shell.is_guarded or await self.is_allowed() != is_allowed:
                await self._context.publish([{"type": TYPE, "allowed": is_allowed}])

    async def count_encrypted(self) -> int:
        """Return how many own messages cannot be sent with a call sign."""
        own_id = self._context.keyring.id
        last, count = self._encrypted_count
        run = partial(self._context.store.log.run, own_id, last=EVERYTHING, bytes_max=RUN_BYTES_MAX)
        while messages := await asyncio.to_thread(run, last + 1):
            last = messages[-1].sequence
            count += sum(map(is_encrypted, messages))
        self._encrypted_count = last, count
        return count

    def modems(self) -> tuple[ModemStatus, ...]:
        """Return the status of each modem."""
        return tuple(map(self._status_of, self.setups().values()))

    async def status(self) -> RadioStatus:
        """Return consent and modems. Raises ApiError."""
        return RadioStatus(await self.is_allowed(), self.modems())

    async def start(self) -> None:
        """Open the modems, unless the peer runs for one command only."""
        if not self._context.is_brief:
            await self.apply()

    async def apply(self) -> None:
        """Open and close modems as the settings say."""
        async with self._lock:
            setups = self.setups() if self._context.is_listening else {}
            await self._stop_modems(keep=setups)
            if setups:
                self.keep_running("radio-feeds", N_("Radio"), self._report_changes)
            for device in setups.keys() - self._running.keys():
                setup = setups[device]
                save = partial(self._save_airtime, device)
                self._running[device] = Transceiver(
                    context=self._context,
                    setup=setup,
                    replicated=self._replicated,
                    spent=self._spent(setup),
                    save=save,
                )

    async def close(self) -> None:
        """Close all modems."""
        async with self._lock:
            await self._stop_modems(keep={})

    async def _stop_modems(self, keep: dict[str, Setup]) -> None:
        """Close the modems that are not in ``keep`` with the same settings.

        If ``keep`` is empty, the search for changed feeds ends too.
        """
        for device, transceiver in list(self._running.items()):
            if transceiver.setup != keep.get(device):
                await self._running.pop(device).close()
        if self._loops.is_running and not keep:
            await self._loops.close()
            self._context.shell.on_handled = lambda: None

    async def _save_setups(self, setups: dict[str, Setup]) -> None:
        saved = to_json([*setups.values()])
        self._context.store.local.set_setting(SETTING, saved, is_durable=True)
        await self.apply()

    async def _report_changes(self) -> None:
        """Tell the stations which feeds have changed, whenever replication has been active."""
        handled = asyncio.Event()
        self._context.shell.on_handled = handled.set
        while True:
            handled.clear()
            began = time.monotonic()
            try:
                changed = await self._replicated.changes()
            except StoreError as error:
                log.warning("radio-feeds", reason=str(error))
            else:
                for transceiver in self._running.values():
                    transceiver.report(changed)
            rest_s = REST_FACTOR * (time.monotonic() - began)
            await asyncio.sleep(min(max(rest_s, REST_S_MIN), REST_S_MAX))
            await handled.wait()

    def _spent(self, setup: Setup) -> Spent:
        """Return the airtime that a modem has used lately, as pairs of a time and seconds."""
        return self._ledger.spent(setup.device, self.setups(), HOUR_S * setup.duty / 100)

    async def _save_airtime(self, device: str, spent: Spent) -> None:
        await asyncio.to_thread(self._ledger.save, device, [*self.setups()], spent)

    def _status_of(self, setup: Setup) -> ModemStatus:
        """Return a modem's status. Its airtime comes from the ledger, even if it is not running."""
        now = asyncio.get_running_loop().time()
        unknown_at = self._ledger.unknown_at
        budget = Budget(setup.duty, self._spent(setup))
        # A budget with just the unknown use, to see whether that still counts. Only whether its
        # seconds are above 0 matters, so ``duty`` stands in for them. That is 0 for a modem that
        # only listens, whose use is thus never unknown.
        unknown = Budget(setup.duty, [] if unknown_at is None else [(unknown_at, setup.duty)])
        stopped = ModemStatus(
            **msgspec.structs.asdict(setup),
            state="stopped",
            airtime_s=budget.used(now),
            airtime_s_max=budget.airtime_s_max,
            is_airtime_unknown=unknown.used(now) > 0,
            has_airtime=budget.used(now) + airtime_max(channel_of(setup)) <= budget.airtime_s_max,
        )
        running = self._running.get(setup.device)
        return running.status(stopped) if running else stopped

    def _was_just_restored(self) -> bool:
        """Return whether the data folder was made in the last hour, but has older messages.

        The file ``ORIGIN_FILE`` is never written, so its time is that of its creation.
        """
        with suppress(OSError):
            created_s = (self._context.home.directory / ORIGIN_FILE).stat().st_mtime
            is_recent = time.time() - created_s < HOUR_S
            # ``last_no_at`` is 0 if no message had been received by that time.
            return is_recent and self._context.store.log.last_no_at(created_s * 1000) > 0
        return False


def broadcast_of(service: Service) -> Broadcast:
    """Return whether a modem works, and which own messages the modems send, for pages to show."""
    radios = Radios.of(service)
    senders = radios.senders()
    return Broadcast(
        is_open=radios.is_open(),
        sends_public=bool(senders),
        sends_private=any(not setup.call for setup in senders),
        has_call_sign=any(setup.call for setup in senders),
    )
