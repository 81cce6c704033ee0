"""Serving as an introducer: the daily limit, and the bytes of the tunnels that the core opens.

No connection is ever paused for a tunnel. Its bytes wait apart from the receiver's socket and take
turns with replication. Its ends stay within a window, and one that does not loses the tunnel.
"""

import asyncio
import time
from collections.abc import Callable
from contextlib import suppress
from functools import partial

import msgspec

from lichen.gossip import events
from lichen.gossip.calls.introducer import UNKNOWN, USED_UP
from lichen.node.net.relays import RelayedCall
from lichen.node.net.transports.tunnel import CREDIT_BYTES, WINDOW_BYTES
from lichen.node.net.tunnels import End, Tunnels
from lichen.node.runtime.context import Context
from lichen.node.values import to_json
from lichen.wire.events import BodyType, CallEnded, EndCall, ItemsReceived, MuxrpcEvent, SendItems
from lichen.wire.packets import HEADER_BYTES

SETTING = "introducer"
LIMIT_BYTES_DEFAULT = 1_000_000_000
QUEUE_BYTES_MAX = WINDOW_BYTES + 1024  # of one tunnel for one receiver: a window and credits
SAVE_S = 5.0  # the count is saved this long after it has grown; a kill loses no more
SAVE_BYTES = 4 << 20  # or as soon as it has grown by this much
NEW_DAY_S = 60.0  # between looks at the date while the limit is used up


class _Budget(msgspec.Struct):
    """The saved setting. ``day`` is the local date for which ``used_bytes`` counts."""

    limit: int | None = None
    day: str = ""
    used_bytes: int = 0


class IntroducerStatus(msgspec.Struct, frozen=True):
    """What this peer does as an introducer, and who introduces it."""

    limit: int | None
    """Bytes a day; None if it is off."""
    used_bytes: int
    tunnels: int
    is_used_up: bool
    is_serving: bool
    """It is on, not used up, and there is no proxy."""
    addresses: tuple[str, ...]
    """The tunnel addresses at which friends can reach this peer now."""


class _Outlet:
    """One call of a tunnel with the bytes that wait for its socket (a ``Party``)."""

    is_full = True  # every item is checked against the limit of the queue

    def __init__(self, call: RelayedCall) -> None:
        self.ends: dict[int, End[_Outlet]] = {}
        self.unconfirmed_bytes = 0
        """Sent or waiting, and not yet confirmed by a credit."""
        self._call = call
        self._waiting = {BodyType.BINARY: bytearray(), BodyType.TEXT: bytearray()}
        call.drained = self._flush

    @property
    def queued_bytes(self) -> int:
        return max(self.unconfirmed_bytes, sum(map(len, self._waiting.values())))

    def send(self, command: SendItems) -> None:
        data = b"".join(command.items)
        self._waiting[command.body_type] += data
        self.unconfirmed_bytes += len(data) if command.body_type is BodyType.BINARY else 0
        if not self._call.carrier.is_full:
            self._flush()

    def _flush(self) -> None:
        for body_type, data in self._waiting.items():
            self._call.send_bytes(body_type, data)
            data.clear()
        if not self.ends:
            self._call.drop()

    def end_tunnel(self, call: int, error: str | None) -> None:
        if error is not None:
            self._call.send(EndCall(call, error))
        if error is not None or not any(self._waiting.values()):
            self._call.drop()

    def hold(self, reason: object) -> None:
        """Do nothing: the connection also carries replication."""

    release = hold


class Introducer:
    """Forwards the bytes of friends' tunnels, within a limit for each day."""

    def __init__(self, context: Context) -> None:
        self.on_change: Callable[[], None] = lambda: None
        """Called when ``addresses`` may have changed."""
        self._context = context
        self._tunnels = Tunnels[_Outlet](QUEUE_BYTES_MAX)
        self._budget = _Budget()
        with suppress(msgspec.ValidationError):  # never set
            self._budget = msgspec.convert(context.store.local.setting(SETTING), _Budget)
        self._unsaved_bytes = 0
        self._timer: asyncio.TimerHandle | None = None
        self._applied = events.IntroducingChanged(is_on=False)
        context.shell.relays.join = self._join
        context.shell.relays.on_introducers = lambda: self.on_change()  # noqa: PLW0108 (set later)
        context.route.watchers.append(self._apply)
        self._apply()

    def set_limit(self, bytes_per_day: int | None) -> None:
        """Serve up to this many bytes a day, or nothing for None, now and in later runs."""
        self._budget.limit = bytes_per_day
        self._save()
        self._apply()

    def status(self) -> IntroducerStatus:
        """Return the state of today."""
        context = self._context
        self._apply()
        return IntroducerStatus(
            limit=self._budget.limit,
            used_bytes=self._budget.used_bytes,
            tunnels=self._tunnels.count,
            is_used_up=self._applied.is_used_up,
            is_serving=self._applied.is_on and not self._applied.is_used_up,
            addresses=() if context.route.proxy else context.shell.core.introduced_addresses(),
        )

    def close(self) -> None:
        """End the tunnels and save the count."""
        self._context.route.watchers.remove(self._apply)
        self._context.shell.deliver(events.IntroducingChanged(is_on=False))
        if self._timer is not None:
            self._timer.cancel()
        if self._unsaved_bytes:
            self._save()

    def _save(self) -> None:
        self._unsaved_bytes = 0
        self._context.store.local.set_setting(SETTING, to_json(self._budget))

    def _left_bytes(self) -> int:
        budget = self._budget
        today = time.strftime("%Y-%m-%d")
        if budget.day != today:
            budget.day = today
            budget.used_bytes = 0
        return (budget.limit or 0) - budget.used_bytes

    def _apply(self) -> None:
        """Tell the core of a new limit, count, day or proxy."""
        context = self._context
        is_chosen = self._budget.limit is not None
        is_used_up = self._left_bytes() <= 0 and is_chosen
        now = events.IntroducingChanged(is_chosen and context.route.proxy is None, is_used_up)
        if now != self._applied:
            self._applied = now
            context.shell.deliver(now)
            context.hub.notify("reach")
        if self._timer is None and (is_used_up or self._unsaved_bytes):
            wait_s = SAVE_S if self._unsaved_bytes else NEW_DAY_S
            self._timer = asyncio.get_running_loop().call_later(wait_s, self._tick)

    def _tick(self) -> None:
        self._timer = None
        if self._unsaved_bytes:
            self._save()
            self._context.hub.notify("reach")
        self._apply()

    def _join(self, *calls: RelayedCall) -> None:
        ends = [End(_Outlet(call), call.number) for call in calls]
        for call, end in zip(calls, ends, strict=True):
            call.on_event = partial(self._on_event, end)
        self._tunnels.join(*ends)

    def _on_event(self, end: End[_Outlet], event: MuxrpcEvent | None) -> None:
        outlet = end.party
        if isinstance(event, ItemsReceived):
            if outlet.ends:
                self._pass_on(end, event)
        elif outlet.ends:
            is_orderly = isinstance(event, CallEnded) and event.error is None
            self._tunnels.close(end, None if is_orderly else UNKNOWN)
        else:  # the tunnel was closed, and its last bytes were still waiting
            outlet.end_tunnel(end.call, UNKNOWN)

    def _pass_on(self, end: End[_Outlet], event: ItemsReceived) -> None:
        outlet = end.party
        size = sum(map(len, event.items))
        if event.body_type is BodyType.TEXT:
            outlet.unconfirmed_bytes -= size * CREDIT_BYTES
        if event.body_type is BodyType.JSON or outlet.unconfirmed_bytes < 0:
            self._tunnels.close(end, UNKNOWN)
        elif self._spend(size + HEADER_BYTES * len(event.items)):
            self._tunnels.pass_on(end, event)
        else:
            self._tunnels.close(end, USED_UP)

    def _spend(self, size: int) -> bool:
        """Count bytes, and return whether the limit allows them."""
        left = max(0, self._left_bytes())
        self._budget.used_bytes += min(size, left)
        self._unsaved_bytes += min(size, left)
        if self._unsaved_bytes >= SAVE_BYTES or size >= left:
            self._save()
        self._apply()
        return size <= left
