"""Injects faults. Each kind of fault is a method, and saved plans refer to it by name.

Every such method takes the fault's two peers and its count, and uses those that it needs.
"""

from lichen.feed.message import BlobId
from lichen.gossip import events
from lichen.lab.checkers.ledger import Ledger
from lichen.lab.faults.byzantine import TwoFaced
from lichen.lab.faults.plan import Fault
from lichen.lab.world.links import End
from lichen.lab.world.peers import LabPeer
from lichen.lab.world.rng import Rng
from lichen.lab.world.world import World

SLOW_BYTES_PER_S = 1_000.0
FOR_ALL = frozenset({"heal", "swizzle", "empty"})
"""The kinds that use neither peer."""
FOR_ONE = frozenset(
    {"publish", "burst", "start", "stop", "crash", "tear", "restore", "slow_peer", "lag", "jump"}
    | {"fill", "spoil", "change_hops", "push_blob", "want_blob", "remove_blob"}
)
"""The kinds that use only the first peer."""
UNITS = {
    **dict.fromkeys(("burst", "detour"), "messages"),
    **dict.fromkeys(("clog", "swizzle", "jump"), "s"),
    **dict.fromkeys(("slow", "slow_peer"), "kB/s"),
    **dict.fromkeys(("push_blob", "keep_blob"), "bytes"),
    "restore": "quarters kept",
    "lag": "times",
    "spoil": "writes",
    "change_hops": "hops",
}
"""The unit of the count, for the kinds in which it is an amount."""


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
        peers = self._world.peers
        getattr(self, fault.kind)(peers[fault.first], peers[fault.second], fault.count)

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

    def publish(self, peer: LabPeer, other: LabPeer, count: int) -> None:
        """Write a message."""
        self._write(peer)

    def burst(self, peer: LabPeer, other: LabPeer, count: int) -> None:
        """Write many messages at once."""
        for _ in range(count):
            self._write(peer)

    def _contact(self, peer: LabPeer, other: LabPeer, **flags: bool) -> None:
        self._write(peer, {"type": "contact", "contact": other.id, **flags})

    def follow(self, peer: LabPeer, other: LabPeer, count: int) -> None:
        """Follow somebody."""
        self._contact(peer, other, following=True)

    def unfollow(self, peer: LabPeer, other: LabPeer, count: int) -> None:
        """Unfollow somebody."""
        self._contact(peer, other, following=False)

    def block(self, peer: LabPeer, other: LabPeer, count: int) -> None:
        """Block somebody."""
        self._contact(peer, other, blocking=True)

    def unblock(self, peer: LabPeer, other: LabPeer, count: int) -> None:
        """Unblock and follow somebody."""
        self._contact(peer, other, blocking=False, following=True)

    # Runs

    def start(self, peer: LabPeer, other: LabPeer, count: int) -> None:
        """Start the given peer if it is down, or else the next one that is."""
        peers = self._world.peers
        for candidate in peers[peer.number :] + peers[: peer.number]:
            if not candidate.is_up:
                candidate.start()
                return

    def stop(self, peer: LabPeer, other: LabPeer, count: int) -> None:
        """Stop a peer cleanly."""
        if peer.is_up:
            peer.stop()

    def crash(self, peer: LabPeer, other: LabPeer, count: int) -> None:
        """Kill a peer; what was not flushed is lost."""
        self._world.is_torn = False
        self._crash(peer)

    def tear(self, peer: LabPeer, other: LabPeer, count: int) -> None:
        """Cut the power: a random prefix of the unflushed data survives."""
        self._world.is_torn = True
        self._crash(peer)

    def _crash(self, peer: LabPeer) -> None:
        if peer.is_up:
            peer.crash()

    def relapse(self, peer: LabPeer, other: LabPeer, count: int) -> None:
        """Break a link, let it reconnect, and lose what it then delivered in a crash."""
        self._world.break_between(peer, other, "reset")
        self._world.after(3.0, self._write, other)
        self._world.after(3.6, self._crash, peer)

    def restore(self, peer: LabPeer, other: LabPeer, count: int) -> None:
        """Restore an old backup."""
        if isinstance(peer, TwoFaced):
            return  # its branches would get mixed up
        self.restored[peer.number] = None
        peer.restore((count, 4))
        peer.start()

    def detour(self, peer: LabPeer, other: LabPeer, count: int) -> None:
        """Let a peer get messages that its neighbour cannot store, and then lose them.

        The neighbour then remembers a claim that is too high, and is the only peer that can bring
        the messages back.
        """
        authors = [end.other.owner for end in peer.ends.values() if end.other.owner is not other]
        if not authors or isinstance(other, TwoFaced):
            return
        author = self._rng.pick(authors)
        peer.disk.is_full = True
        for _ in range(count):
            self._write(author)
        self._world.see(other, author)
        self._world.after(6.0, self._end_detour, peer, other, author)

    def _end_detour(self, peer: LabPeer, other: LabPeer, author: LabPeer) -> None:
        self._world.break_between(other, author, "reset")
        self.restored[other.number] = None
        other.restore((1, 2))
        other.start()
        peer.disk.is_full = False

    # Links

    def connect(self, peer: LabPeer, other: LabPeer, count: int) -> None:
        """Have a peer dial another one."""
        self._world.connect(peer, other)

    def cut(self, peer: LabPeer, other: LabPeer, count: int) -> None:
        """Partition two peers."""
        self._world.cut(peer, other)

    def sever(self, peer: LabPeer, other: LabPeer, count: int) -> None:
        """Break a link. Data in transit is lost, but redialling works."""
        self._world.break_between(peer, other, "reset")

    def cut_one_way(self, peer: LabPeer, other: LabPeer, count: int) -> None:
        """Drop everything that one peer sends to another."""
        self._world.cut_one_way(peer, other)

    def heal(self, peer: LabPeer, other: LabPeer, count: int) -> None:
        """Remove all partitions."""
        self._world.heal()

    def freeze(self, peer: LabPeer, other: LabPeer, count: int) -> None:
        """Silently drop everything on a link."""
        for end in _links(peer, other):
            end.pipe.is_stuck = end.other.pipe.is_stuck = True

    def clog(self, peer: LabPeer, other: LabPeer, count: int) -> None:
        """Hold everything in one direction of a link for a while."""
        for end in _links(peer, other):
            end.pipe.clogged_until = self._world.now + count

    def swizzle(self, peer: LabPeer, other: LabPeer, count: int) -> None:
        """Clog links one after the other, and release them in another order."""
        ends = [end for owner in self._world.peers for end in owner.ends.values()]
        for end in ends:
            if self._rng.happens(0.5):
                until = self._world.now + self._rng.within(0.5, 2.0 * count)
                self._world.after(self._rng.within(0.0, 0.5), _clog, end, until)

    def slow(self, peer: LabPeer, other: LabPeer, count: int) -> None:
        """Limit a link to a few kilobytes per second."""
        for end in _links(peer, other):
            end.pipe.bytes_per_s = SLOW_BYTES_PER_S * count

    def slow_peer(self, peer: LabPeer, other: LabPeer, count: int) -> None:
        """Give a peer a slow disk and a slow uplink."""
        peer.uplink_bytes_per_s = SLOW_BYTES_PER_S * count
        peer.disk.write_s = (0.1, 1.0)

    def lag(self, peer: LabPeer, other: LabPeer, count: int) -> None:
        """Multiply the delay of all links of a peer."""
        peer.slowness = count

    def jump(self, peer: LabPeer, other: LabPeer, count: int) -> None:
        """Advance a peer's clock, by a time that no float represents exactly."""
        peer.jump_clock(count + 0.1)

    # Disks

    def fill(self, peer: LabPeer, other: LabPeer, count: int) -> None:
        """Fill up a disk."""
        peer.disk.is_full = True

    def empty(self, peer: LabPeer, other: LabPeer, count: int) -> None:
        """Free up all full disks."""
        for owner in self._world.peers:
            owner.disk.is_full = False

    def spoil(self, peer: LabPeer, other: LabPeer, count: int) -> None:
        """Let the next writes of a disk fail."""
        peer.disk.faults_left = count

    # Actions of users

    def change_hops(self, peer: LabPeer, other: LabPeer, count: int) -> None:
        """Change the hops limit."""
        peer.hops_max = count
        self._world.dispatch(peer, events.HopsChanged(count))

    def see(self, peer: LabPeer, other: LabPeer, count: int) -> None:
        """Announce one peer to another on the local network, for a few seconds."""
        for step in range(3):
            self._world.after(2.0 * step, self._world.see, peer, other)

    def dismiss(self, peer: LabPeer, other: LabPeer, count: int) -> None:
        """Dismiss a peer."""
        self._world.dispatch(peer, events.PeerDismissed(other.id))

    def forget_address(self, peer: LabPeer, other: LabPeer, count: int) -> None:
        """Delete an address from the address book."""
        self._world.dispatch(peer, events.AddressForgotten(other.address))

    def push_blob(self, peer: LabPeer, other: LabPeer, count: int) -> None:
        """Add and push a blob."""
        if peer.is_up:
            self.blobs.append(peer.add_blob(self._rng.octets(8) * (count // 8 + 1)))

    def keep_blob(self, peer: LabPeer, other: LabPeer, count: int) -> None:
        """Let two peers offer the same blob, without pushing it."""
        data = self._rng.octets(8) * (count // 8 + 1)
        for holder in (peer, other):
            if holder.is_up:
                blob = holder.blobs.add(data)
                self._world.dispatch(holder, events.BlobsOffered("lab", (blob,)))
                self._world.dispatch(holder, events.BlobStored(blob, len(data)))
                self.blobs.append(blob)

    def want_blob(self, peer: LabPeer, other: LabPeer, count: int) -> None:
        """Want one of the newest blobs."""
        if self.blobs and peer.is_up:
            blob = self.blobs[-1 - count % min(3, len(self.blobs))]
            self.wanted[peer.number, blob] = peer.run_count
            if count % 4:  # as if an own message named it, so that strangers are asked too
                self._world.dispatch(peer, events.BlobsNamed((blob,), {}))
            self._world.dispatch(peer, events.BlobWanted(blob))

    def remove_blob(self, peer: LabPeer, other: LabPeer, count: int) -> None:
        """Delete a blob."""
        if self.blobs and peer.is_up:
            blob = self.blobs[count % len(self.blobs)]
            if peer.blobs.held.pop(blob, None) is not None:
                self.wanted.pop((peer.number, blob), None)
                self._world.dispatch(peer, events.BlobRemoved(blob))


def next_post(peer: LabPeer) -> dict[str, object]:
    """Return the next post. Every third has a letter that the message id does not fully cover."""
    first = "Ł" if peer.log.received(peer.id) % 3 == 2 else "x"
    return {"type": "post", "text": first + "x" * 39}


def _links(peer: LabPeer, other: LabPeer) -> list[End]:
    return [end for end in peer.ends.values() if end.other.owner is other]


def _clog(end: End, until: float) -> None:
    if end.is_alive:
        end.pipe.clogged_until = until


def describe_peers(fault: Fault) -> str:
    """Return the numbers of the peers that a fault uses."""
    if fault.kind in FOR_ALL:
        return ""
    return str(fault.first) if fault.kind in FOR_ONE else f"{fault.first}, {fault.second}"


def describe_amount(fault: Fault) -> str:
    """Return the count of a fault with its unit, if it is an amount."""
    return f"{fault.count} {UNITS[fault.kind]}" if fault.kind in UNITS else ""


def describe(kind: str) -> str:
    """Return what a kind of fault does: the first line of its method's docstring."""
    method = getattr(Injector, kind, None)  # a plan from a file may name anything
    return (method.__doc__ or "").partition("\n")[0] if method else ""
