"""The simulated shell, which performs effects in virtual time instead of on sockets and files."""

from __future__ import annotations

from collections.abc import Callable
from math import inf, nextafter
from typing import TYPE_CHECKING, Any

from lichen.gossip import effects, events
from lichen.gossip.events import Address
from lichen.gossip.exchange.blob_requests import split_blob
from lichen.wire.events import BodyType, Command, SendItems

if TYPE_CHECKING:
    from lichen.lab.world.links import End
    from lichen.lab.world.peers import LabPeer
    from lichen.lab.world.world import World


def _on_link(perform: "Callable[[End, Any], None]") -> "Callable[[LabPeer, Any], None]":
    """Return a handler for effects on a link, which ignores them if the link is closed."""

    def handle(peer: "LabPeer", effect: Any) -> None:
        if (end := peer.open_end(effect.connection)) is not None:
            perform(end, effect)

    return handle


class SimulatedShell:
    """Performs effects and reports the events that ``gossip.effects`` specifies."""

    __slots__ = ("_world", "handlers")

    def __init__(self, world: "World") -> None:
        self._world = world
        self.handlers: dict[type, Callable[..., None]] = {
            effects.Send: self._send,
            effects.SendMessages: _on_link(self._send_messages),
            effects.ReadBlob: _on_link(self._send_blob),
            effects.AwaitDrain: _on_link(lambda end, _: end.pipe.await_drain()),
            effects.Reached: lambda _peer, _effect: None,
            effects.Close: _on_link(lambda end, _: world.close(end)),
            effects.PauseReading: _on_link(lambda end, _: end.other.pipe.set_read(is_read=False)),
            effects.ResumeReading: _on_link(lambda end, _: end.other.pipe.set_read(is_read=True)),
            effects.Ingest: self._ingest,
            effects.Dial: lambda peer, effect: world.dial(peer, effect.address),
            effects.WakeAt: self._wake_at,
            effects.SaveClock: self._save_clock,
            effects.SaveReceipt: lambda _peer, _effect: None,
            effects.SaveOtherBranch: lambda _peer, _effect: None,
            effects.SaveGuard: self._save_guard,
            effects.SaveClaims: self._save_claims,
            effects.SaveAddress: self._save_address,
            effects.ForgetAddress: lambda peer, effect: peer.addresses.pop(effect.address, None),
            effects.Notify: lambda peer, effect: peer.notices.append(effect),
            effects.WriteBlob: lambda peer, effect: peer.blobs.write(effect),
            effects.FinishBlob: self._finish_blob,
            effects.DropBlob: lambda peer, effect: peer.blobs.drop(effect.connection, effect.call),
            effects.SavePush: lambda peer, effect: peer.save_push(effect),
        }
        """The handler of each type of effect."""

    # Links

    def _send(self, peer: "LabPeer", effect: effects.Send) -> None:
        end = peer.ends.get(effect.connection)
        if end is not None and end.is_open:
            self._put(end, effect.command)

    def _put(self, end: "End", command: Command) -> None:
        if end.calls.perform(command):
            behaviour = end.owner.behaviour
            sent = command if behaviour is None else behaviour.say(end, command)
            if sent is not None:
                end.pipe.put(sent)

    def _send_messages(self, end: "End", run: effects.SendMessages) -> None:
        items = end.owner.read(run.feed, run.first, run.last, end)
        if items:
            self._put(end, SendItems(run.call, BodyType.JSON, items))
        last = run.first - 1 + len(items)
        self._world.after(0.0, self._report_sent, end, run, last)

    def _report_sent(self, end: "End", run: effects.SendMessages, last: int) -> None:
        if end.is_alive:
            queued = end.pipe.queued_bytes
            sent = events.MessagesSent(end.connection, run.call, run.feed, run.first, last, queued)
            self._world.dispatch(end.owner, sent)

    def _send_blob(self, end: "End", run: effects.ReadBlob) -> None:
        data = end.owner.blobs.held.get(run.blob, b"")[run.start : run.end]
        if data:
            self._put(end, SendItems(run.call, BodyType.BINARY, split_blob(data)))
        self._world.after(0.0, self._report_read, end, run, run.start + len(data))

    def _report_read(self, end: "End", run: effects.ReadBlob, reached: int) -> None:
        if end.is_alive:
            queued = end.pipe.queued_bytes
            read = events.BlobRead(end.connection, run.call, run.blob, reached, queued)
            self._world.dispatch(end.owner, read)

    # Disk and clock

    def _ingest(self, peer: "LabPeer", effect: effects.Ingest) -> None:
        """Queue messages for the next transaction."""
        peer.waiting.append(effect)
        if len(peer.waiting) == 1:
            delay_s = peer.rng.within(*peer.disk.write_s)
            self._world.after(delay_s, self._world.write, peer, peer.run_count)

    def _finish_blob(self, peer: "LabPeer", effect: effects.FinishBlob) -> None:
        delay_s = peer.rng.within(*peer.disk.write_s)
        self._world.after(delay_s, self._blob_finished, peer, peer.run_count, effect)

    def _blob_finished(self, peer: "LabPeer", run: int, effect: effects.FinishBlob) -> None:
        if peer.run_count == run and peer.is_up:
            is_disk_full = peer.disk.fault() is not None
            self._world.dispatch(peer, peer.blobs.finish(effect, is_disk_full=is_disk_full))

    def _wake_at(self, peer: "LabPeer", effect: effects.WakeAt) -> None:
        """Set the wake-up time. Only one earlier than all scheduled ones costs a step."""
        at = effect.at + peer.clock_offset_s
        # A sum that was rounded down wakes the core too early, and it asks for that time again.
        while at - peer.clock_offset_s < effect.at:
            at = nextafter(at, inf)
        at = peer.wake_at = max(at, self._world.now)
        if peer.woken_at is None or at < peer.woken_at:
            peer.woken_at = at
            self._world.at(at, self._wake, peer, peer.run_count, at)

    def _wake(self, peer: "LabPeer", run: int, at: float) -> None:
        if peer.run_count != run or peer.woken_at != at:
            return
        peer.woken_at = None
        if peer.wake_at <= self._world.now:
            self._world.dispatch(peer, events.Woke())
        else:
            peer.woken_at = peer.wake_at
            self._world.at(peer.wake_at, self._wake, peer, run, peer.wake_at)

    # Saved state

    def _save_clock(self, peer: "LabPeer", effect: effects.SaveClock) -> None:
        peer.saved_clocks[effect.peer] = effect.clock

    def _save_guard(self, peer: "LabPeer", effect: effects.SaveGuard) -> None:
        peer.is_guarded = effect.is_guarded
        peer.asked_peers = effect.asked_peers

    def _save_claims(self, peer: "LabPeer", effect: effects.SaveClaims) -> None:
        peer.own_claims = effect.claims

    def _save_address(self, peer: "LabPeer", effect: effects.SaveAddress) -> None:
        peer.addresses[effect.address] = Address(effect.address, effect.peer, source=effect.source)
