"""Serving as an introducer: the daily limit, and the bytes of the tunnels that the core opens.

An *introducer* connects friends who can reach it, but not each other. A *tunnel* is a pair of
calls, one on each friend's connection, between which it forwards bytes that it cannot read. The
*core* (``gossip/calls/introducer.py``) decides who gets a tunnel. This module forwards and counts
the bytes, and tells the core whether to serve. ``Reach`` owns it. A peer that is set to connect
through a SOCKS proxy, such as Tor, does not serve.

The friends' connections also carry replication, so none is ever paused for a tunnel. A tunnel's
bytes wait apart from the receiver's socket, and take turns with replication. The friends control
the flow themselves: binary items carry the data, and each byte of a text item is a *credit*, which
confirms ``CREDIT_BYTES`` as read. A sender that exceeds the *window*, ``WINDOW_BYTES`` without
confirmation, loses the tunnel.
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
    """Bytes a day; None while the owner has not switched introducing on."""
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
    """Introducing is on, the limit is not used up, and there is no proxy."""
    addresses: tuple[str, ...]
    """The tunnel addresses at which friends can reach this peer now."""


class _Outlet:
    """One call of a tunnel, with the bytes that wait for its socket.

    It is the ``Party`` that ``Tunnels`` sends to. ``ends`` has its one end while the tunnel is
    open, and is empty afterwards.
    """

    is_full = True
    """Always true, since ``Tunnels`` enforces ``QUEUE_BYTES_MAX`` only for a full receiver."""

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
        """Queue items, and pass them on at once unless the friend's connection is full."""
        data = b"".join(command.items)
        self._waiting[command.body_type] += data
        self.unconfirmed_bytes += len(data) if command.body_type is BodyType.BINARY else 0
        if not self._call.carrier.is_full:
            self._flush()

    def _flush(self) -> None:
        for body_type, data in self._waiting.items():
            self._call.send_bytes(body_type, data)
            data.clear()
        # The tunnel has ended, and the call was kept open only for these bytes.
        if not self.ends:
            self._call.drop()

    def end_tunnel(self, call: int, error: str | None) -> None:
        """End the call: at once after an error, otherwise when its waiting bytes are sent."""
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
        self._core_state = events.IntroducingChanged(is_on=False)
        """What the core was last told."""
        context.shell.relays.join = self._join
        context.shell.relays.on_introducers = lambda: self.on_change()  # noqa: PLW0108 (set later)
        context.route.watchers.append(self._update_core)
        self._update_core()

    def set_limit(self, bytes_per_day: int | None) -> None:
        """Serve up to this many bytes a day, or nothing for None, now and in later runs."""
        self._budget.limit = bytes_per_day
        self._save()
        self._update_core()

    def status(self) -> IntroducerStatus:
        """Return the state of today. This also starts a new day's count if the date has changed."""
        context = self._context
        self._update_core()
        return IntroducerStatus(
            limit=self._budget.limit,
            used_bytes=self._budget.used_bytes,
            tunnels=self._tunnels.count,
            is_used_up=self._core_state.is_used_up,
            is_serving=self._core_state.is_on and not self._core_state.is_used_up,
            addresses=() if context.route.proxy else context.shell.core.introduced_addresses(),
        )

    def close(self) -> None:
        """End the tunnels and save the count."""
        self._context.route.watchers.remove(self._update_core)
        self._context.shell.deliver(events.IntroducingChanged(is_on=False))
        if self._timer is not None:
            self._timer.cancel()
        if self._unsaved_bytes:
            self._save()

    def _save(self) -> None:
        self._unsaved_bytes = 0
        self._context.store.local.set_setting(SETTING, to_json(self._budget))

    def _left_bytes(self) -> int:
        """Return what remains of today's limit, after resetting the count on a new day."""
        budget = self._budget
        today = time.strftime("%Y-%m-%d")
        if budget.day != today:
            budget.day = today
            budget.used_bytes = 0
        return (budget.limit or 0) - budget.used_bytes

    def _update_core(self) -> None:
        """Tell the core of a new limit, count, day or proxy.

        Also set the timer, if there is a count to save or a new day to wait for.
        """
        context = self._context
        is_chosen = self._budget.limit is not None
        # ``_left_bytes`` comes first, so that the count is reset on a new day even while off.
        is_used_up = self._left_bytes() <= 0 and is_chosen
        is_on = is_chosen and context.route.proxy is None
        state = events.IntroducingChanged(is_on, is_used_up)
        if state != self._core_state:
            self._core_state = state
            context.shell.deliver(state)
            context.hub.notify("reach")
        if self._timer is None and (is_used_up or self._unsaved_bytes):
            wait_s = SAVE_S if self._unsaved_bytes else NEW_DAY_S
            self._timer = asyncio.get_running_loop().call_later(wait_s, self._tick)

    def _tick(self) -> None:
        self._timer = None
        if self._unsaved_bytes:
            self._save()
            self._context.hub.notify("reach")
        self._update_core()

    def _join(self, *calls: RelayedCall) -> None:
        """Make a tunnel of two calls that the core has paired: the caller's and the target's."""
        ends = [End(_Outlet(call), call.number) for call in calls]
        for call, end in zip(calls, ends, strict=True):
            call.on_event = partial(self._on_event, end)
        self._tunnels.join(*ends)

    def _on_event(self, end: End[_Outlet], event: MuxrpcEvent | None) -> None:
        """Handle items or the end of one call. None means that its connection was lost.

        A failed call or a lost connection ends the tunnel with ``UNKNOWN``, the error
        "not-introduced".
        """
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
        """Forward a friend's items, or end the tunnel if they break the rules or the limit."""
        outlet = end.party
        size = sum(map(len, event.items))
        if event.body_type is BodyType.TEXT:
            outlet.unconfirmed_bytes -= size * CREDIT_BYTES
        # A tunnel has no JSON items, and a friend cannot confirm more than it was sent.
        if event.body_type is BodyType.JSON or outlet.unconfirmed_bytes < 0:
            self._tunnels.close(end, UNKNOWN)
        elif self._spend(size + HEADER_BYTES * len(event.items)):
            self._tunnels.pass_on(end, event)
        else:
            self._tunnels.close(end, USED_UP)

    def _spend(self, size: int) -> bool:
        """Count bytes, and return whether the limit allows them. If not, the rest is used up."""
        left = max(0, self._left_bytes())
        self._budget.used_bytes += min(size, left)
        self._unsaved_bytes += min(size, left)
        if self._unsaved_bytes >= SAVE_BYTES or size >= left:
            self._save()
        self._update_core()
        return size <= left
