"""Injects faults. Each kind of fault is a method, and saved plans refer to it by name."""

from __future__ import annotations

from typing import TYPE_CHECKING

from lichen.gossip import events
from lichen.lab.faults.byzantine import TwoFaced
from lichen.lab.world.rng import Rng

if TYPE_CHECKING:
    from lichen.feed.message import BlobId
    from lichen.lab.checkers.ledger import Ledger
    from lichen.lab.faults.plan import Fault
    from lichen.lab.world.links import End
    from lichen.lab.world.peers import LabPeer
    from lichen.lab.world.world import World

SLOW_BYTES_PER_S = 1_000.0


class Injector:
    """Applies the faults of a plan to a world."""

    def __init__(self, world: World, ledger: Ledger) -> None:
        self._world = world
        self._ledger = ledger
        self._rng = Rng(world.seed, "acts")
        self.restored: dict[int, None] = {}
        """Peers restored from a backup. Only other peers have their later messages."""
        self.blobs: list[BlobId] = []
        self.wanted: dict[tuple[int, BlobId], int] = {}
        """The run in which a user wanted a blob, by (peer, blob)."""

    def perform(self, fault: Fault) -> None:
        """Inject one fault."""
        getattr(self, fault.kind)(fault)

    def _pair(self, fault: Fault) -> tuple[LabPeer, LabPeer]:
        return self._world.peers[fault.first], self._world.peers[fault.second]

    def _links(self, fault: Fault) -> list[End]:
        first, second = self._pair(fault)
        return [end for end in first.ends.values() if end.other.owner is second]

    # Writing

    def _may_write(self, peer: LabPeer) -> bool:
        """Return whether a store would let this peer write.

        A restore loses the messages that no other peer holds, which no guard can detect. Such a
        peer stops writing, because it would fork its feed.
        """
        if peer.is_guarded or (peer.is_up and peer.node.is_guarded) or peer.disk.is_full:
            return False
        is_restored = peer.number in self.restored
        return not is_restored or peer.log.received(peer.id) >= self._ledger.length(peer.id)

    def _write(self, peer: LabPeer, content: dict[str, object] | None = None) -> None:
        if self._may_write(peer):
            peer.publish(content or next_post(peer))

    def publish(self, fault: Fault) -> None:
        """Write a message."""
        self._write(self._world.peers[fault.first])

    def burst(self, fault: Fault) -> None:
        """Write many messages at once."""
        for _ in range(fault.count):
            self._write(self._world.peers[fault.first])

    def _contact(self, fault: Fault, **words: bool) -> None:
        first, second = self._pair(fault)
        self._write(first, {"type": "contact", "contact": second.id, **words})

    def follow(self, fault: Fault) -> None:
        """Follow somebody."""
        self._contact(fault, following=True)

    def unfollow(self, fault: Fault) -> None:
        """Unfollow somebody."""
        self._contact(fault, following=False)

    def block(self, fault: Fault) -> None:
        """Block somebody."""
        self._contact(fault, blocking=True)

    def unblock(self, fault: Fault) -> None:
        """Unblock and follow somebody."""
        self._contact(fault, blocking=False, following=True)

    # Runs

    def start(self, fault: Fault) -> None:
        """Start the given peer if it is down, or else the next one that is."""
        peers = self._world.peers
        for step in range(len(peers)):
            peer = peers[(fault.first + step) % len(peers)]
            if not peer.is_up:
                peer.start()
                return

    def stop(self, fault: Fault) -> None:
        """Stop a peer cleanly."""
        peer = self._world.peers[fault.first]
        if peer.is_up:
            peer.stop()

    def crash(self, fault: Fault) -> None:
        """Kill a peer; what was not flushed is lost."""
        self._world.is_torn = False
        self._crash(self._world.peers[fault.first])

    def tear(self, fault: Fault) -> None:
        """Cut the power: a random prefix of the unflushed data survives."""
        self._world.is_torn = True
        self._crash(self._world.peers[fault.first])

    def _crash(self, peer: LabPeer) -> None:
        if peer.is_up:
            peer.crash()

    def relapse(self, fault: Fault) -> None:
        """Break a link, let it reconnect, and lose what it then delivered in a crash."""
        first, second = self._pair(fault)
        self._world.break_between(first, second, "reset")
        self._world.after(3.0, self._write, second)
        self._world.after(3.6, self._crash, first)

    def restore(self, fault: Fault) -> None:
        """Restore an old backup."""
        peer = self._world.peers[fault.first]
        if isinstance(peer, TwoFaced):
            return  # its branches would get mixed up
        self.restored[peer.number] = None
        peer.restore((fault.count, 4))
        peer.start()

    def detour(self, fault: Fault) -> None:
        """Let a peer get messages that its neighbour cannot store, and then lose them.

        The neighbour then remembers a claim that is too high, and is the only peer that can bring
        the messages back.
        """
        near, far = self._pair(fault)
        others = [end.other.owner for end in near.ends.values() if end.other.owner is not far]
        if not others or isinstance(far, TwoFaced):
            return
        author = self._rng.pick(others)
        near.disk.is_full = True
        for _ in range(fault.count):
            self._write(author)
        self._world.see(far, author)
        self._world.after(6.0, self._end_detour, near, far, author)

    def _end_detour(self, near: LabPeer, far: LabPeer, author: LabPeer) -> None:
        self._world.break_between(far, author, "reset")
        self.restored[far.number] = None
        far.restore((1, 2))
        far.start()
        near.disk.is_full = False

    # Links

    def connect(self, fault: Fault) -> None:
        """Have a peer dial another one."""
        self._world.connect(*self._pair(fault))

    def cut(self, fault: Fault) -> None:
        """Partition two peers."""
        self._world.cut(*self._pair(fault))

    def sever(self, fault: Fault) -> None:
        """Break a link. Data in transit is lost, but redialling works."""
        self._world.break_between(*self._pair(fault), "reset")

    def cut_one_way(self, fault: Fault) -> None:
        """Drop everything that one peer sends to another."""
        self._world.cut_one_way(*self._pair(fault))

    def heal(self, fault: Fault) -> None:
        """Remove all partitions."""
        self._world.heal()

    def freeze(self, fault: Fault) -> None:
        """Silently drop everything on a link."""
        for end in self._links(fault):
            end.pipe.is_stuck = end.other.pipe.is_stuck = True

    def clog(self, fault: Fault) -> None:
        """Hold everything in one direction of a link for a while."""
        for end in self._links(fault):
            end.pipe.clogged_until = self._world.now + fault.count

    def swizzle(self, fault: Fault) -> None:
        """Clog links one after the other, and release them in another order."""
        ends = [end for peer in self._world.peers for end in peer.ends.values()]
        for end in ends:
            if self._rng.happens(0.5):
                until = self._world.now + self._rng.within(0.5, 2.0 * fault.count)
                self._world.after(self._rng.within(0.0, 0.5), _clog, end, until)

    def slow(self, fault: Fault) -> None:
        """Limit a link to a few kilobytes per second."""
        for end in self._links(fault):
            end.pipe.bytes_per_s = SLOW_BYTES_PER_S * fault.count

    def slow_peer(self, fault: Fault) -> None:
        """Give a peer a slow disk and a slow uplink."""
        peer = self._world.peers[fault.first]
        peer.uplink_bytes_per_s = SLOW_BYTES_PER_S * fault.count
        peer.disk.write_s = (0.1, 1.0)

    def lag(self, fault: Fault) -> None:
        """Multiply the delay of all links of a peer."""
        self._world.peers[fault.first].slowness = fault.count

    def jump(self, fault: Fault) -> None:
        """Advance a peer's clock, by a time that no float represents exactly."""
        self._world.peers[fault.first].jump_clock(fault.count + 0.1)

    # Disks

    def fill(self, fault: Fault) -> None:
        """Fill up a disk."""
        self._world.peers[fault.first].disk.is_full = True

    def empty(self, fault: Fault) -> None:
        """Free up all full disks."""
        for peer in self._world.peers:
            peer.disk.is_full = False

    def spoil(self, fault: Fault) -> None:
        """Let the next writes of a disk fail."""
        self._world.peers[fault.first].disk.faults_left = fault.count

    # Actions of users

    def change_hops(self, fault: Fault) -> None:
        """Change the hops limit."""
        peer = self._world.peers[fault.first]
        peer.hops_max = fault.count
        self._world.dispatch(peer, events.HopsChanged(fault.count))

    def see(self, fault: Fault) -> None:
        """Announce one peer to another on the local network, for a few seconds."""
        first, second = self._pair(fault)
        for step in range(3):
            self._world.after(2.0 * step, self._world.see, first, second)

    def dismiss(self, fault: Fault) -> None:
        """Dismiss a peer."""
        first, second = self._pair(fault)
        self._world.dispatch(first, events.PeerDismissed(second.id))

    def forget_address(self, fault: Fault) -> None:
        """Delete an address from the address book."""
        first, second = self._pair(fault)
        self._world.dispatch(first, events.AddressForgotten(second.address))

    def push_blob(self, fault: Fault) -> None:
        """Add and push a blob."""
        peer = self._world.peers[fault.first]
        if peer.is_up:
            self.blobs.append(peer.add_blob(self._rng.octets(8) * (fault.count // 8 + 1)))

    def keep_blob(self, fault: Fault) -> None:
        """Let two peers offer the same blob, without pushing it."""
        data = self._rng.octets(8) * (fault.count // 8 + 1)
        for peer in self._pair(fault):
            if peer.is_up:
                blob = peer.blobs.add(data)
                self._world.dispatch(peer, events.BlobsOffered("lab", (blob,)))
                self._world.dispatch(peer, events.BlobStored(blob, len(data)))
                self.blobs.append(blob)

    def want_blob(self, fault: Fault) -> None:
        """Want one of the newest blobs."""
        peer = self._world.peers[fault.first]
        if self.blobs and peer.is_up:
            blob = self.blobs[-1 - fault.count % min(3, len(self.blobs))]
            self.wanted[peer.number, blob] = peer.run_count
            if fault.count % 4:  # as if an own message named it, so that strangers are asked too
                self._world.dispatch(peer, events.BlobsNamed((blob,), {}))
            self._world.dispatch(peer, events.BlobWanted(blob))

    def remove_blob(self, fault: Fault) -> None:
        """Delete a blob."""
        peer = self._world.peers[fault.first]
        if self.blobs and peer.is_up:
            blob = self.blobs[fault.count % len(self.blobs)]
            if peer.blobs.held.pop(blob, None) is not None:
                self.wanted.pop((peer.number, blob), None)
                self._world.dispatch(peer, events.BlobRemoved(blob))


def next_post(peer: LabPeer) -> dict[str, object]:
    """Return the next post. Every third has a letter that the message id does not fully cover."""
    first = "Ł" if peer.log.received(peer.id) % 3 == 2 else "x"
    return {"type": "post", "text": first + "x" * 39}


def _clog(end: End, until: float) -> None:
    if end.is_alive:
        end.pipe.clogged_until = until
