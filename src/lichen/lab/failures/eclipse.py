"""An attacker who tries to become the only neighbour of some peers.

The victims run the real core. Each is a newcomer with the follows of a member of a community, and
no honest peer knows its address. It also follows one account of the attacker, who follows all the
others: only so are their ``pub`` messages read, and none of them counts as a stranger.

The accounts are scripts. They answer dials and probes, claim every feed that a victim wants, send
no message, and dial the victim whenever it has a free connection.
"""

from functools import partial
from itertools import count
from typing import Final, NamedTuple

from lichen.feed.content import Contact
from lichen.feed.message import FeedId
from lichen.gossip import events
from lichen.gossip.calls.ebt import EBT_REPLICATE
from lichen.gossip.effects import Effect, Send
from lichen.gossip.events import FROM_PUB, Address, ConnectionId
from lichen.gossip.exchange.notes import encode_note, encode_notes
from lichen.gossip.exchange.replication import FOLLOW
from lichen.gossip.limits import CONNECTIONS_MAX, LINKS_MAX, OFFERS_PER_PEER_MAX
from lichen.lab.acceptance.harness import Baseline
from lichen.lab.world.formats import lab_identity
from lichen.lab.world.peers import LabPeer
from lichen.lab.world.world import World
from lichen.wire.events import BodyType, CallKind, CallReceived, EndCall, OpenCall, SendItems

KNOWN: Final = 500
"""Addresses that a victim knows: as many as a peer takes from ``pub`` messages."""
HONEST: Final = KNOWN // 100
"""How many of the ``KNOWN`` addresses are true, all of friends.

Each friend also has three false ones.
"""
ACCOUNTS: Final = 160
"""Enough to fill the connection limit, and the address book with three addresses each."""
SCAN_S: Final = 2.0
"""The attacker's head start after a restart, while the victim reads its ``pub`` messages."""
REDIAL_S: Final = 1.0
"""How often the attacker looks for free connections."""


class Case(NamedTuple):
    """How one victim is attacked."""

    running: int
    """How many of the victim's friends answer."""
    lead: int
    """By how many messages the claims exceed its log: 0 is never caught, 1,000 looks best."""
    is_patient: bool
    """The attacker leaves space for the victim's own dials, so as to hold its slots too."""


CASES: Final = tuple(
    Case(running, lead, is_patient)
    for running in (HONEST, 1)
    for is_patient in (True, False)
    for lead in (1_000, 0)
)


class _Account:
    """The core of one of the attacker's accounts."""

    def __init__(self, cases: dict[LabPeer, Case], peer: LabPeer) -> None:
        self._cases = cases
        self._ends = peer.ends

    def may_connect(self, peer: FeedId) -> bool:
        return True

    def handle(self, event: events.Event, now: float) -> list[Effect]:
        match event:
            case events.Connected(link, is_client=True):
                opening = OpenCall(1, EBT_REPLICATE, b'[{"version":3}]', CallKind.DUPLEX)
                return [Send(link, opening), self._claim(link, 1)]
            case events.FromPeer(link, CallReceived(call, name)):
                is_ebt = name == EBT_REPLICATE
                return [self._claim(link, call) if is_ebt else Send(link, EndCall(call, "no"))]
        return []

    def _claim(self, link: ConnectionId, call: int) -> Effect:
        victim = self._ends[link].other.owner
        lead = self._cases[victim].lead
        held = victim.log.received
        notes = {f: encode_note(held(f) + lead, receives=False) for f in victim.node.wanted()}
        return Send(link, SendItems(call, BodyType.JSON, (encode_notes(notes),)))


class Eclipse:
    """The attacker and the victims in a running community."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._numbers = count(len(world.peers) + 1)  # after the feed that all follow
        self._cases: dict[LabPeer, Case] = {}
        self._books: dict[LabPeer, tuple[Address, ...]] = {}
        self.followed: dict[LabPeer, list[LabPeer]] = {}
        """The honest people whom each victim follows."""
        self.friends: dict[LabPeer, list[LabPeer]] = {}
        """The friends of each victim that answer at an address that it knows."""
        self._nobody = LabPeer(world, next(self._numbers))
        self._nobody.vanish()
        core = partial(_Account, self._cases)
        self._accounts = [
            LabPeer(world, next(self._numbers), make_core=core) for _ in range(ACCOUNTS)
        ]
        for account in self._accounts:
            account.start()

    def add_victim(self, like: LabPeer, core: Baseline, case: Case) -> LabPeer:
        """Start a victim, which knows only the true addresses so far."""
        world = self._world
        graph = like.node.graph
        number = next(self._numbers)
        followed = [world.by_id[feed] for feed in graph.edges(like.id) if feed in world.by_id]
        friends = world.rng.sample(followed, min(HONEST, len(followed)))
        first, *others = self._accounts
        edges = [(lab_identity(number).id, person.id) for person in (*followed, first)]
        edges += [(person.id, feed) for person in followed for feed in graph.edges(person.id)]
        edges += [(first.id, account.id) for account in others]
        contacts = tuple(Contact(source, target, FOLLOW, 0) for source, target in edges)
        victim = LabPeer(world, number, make_core=core, contacts=contacts)
        self._cases[victim] = case
        self.friends[victim] = friends[: case.running]
        self.followed[victim] = followed
        book = [self._address(friend, friend) for friend in self.friends[victim]]
        victim.start()
        world.dispatch(victim, events.AddressesOffered(tuple(book)))
        false = [*friends[case.running :], *friends * (OFFERS_PER_PEER_MAX - 1)]
        book += [self._address(friend, self._nobody) for friend in false]
        book += [
            self._address(account, account) for account in self._accounts * OFFERS_PER_PEER_MAX
        ]
        self._books[victim] = tuple(world.rng.sample(book[:KNOWN], KNOWN))
        return victim

    def _address(self, claimed_owner: LabPeer, answering: LabPeer) -> Address:
        address = f"lab:{len(self._world.by_address)}"
        self._world.by_address[address] = answering
        return Address(address, claimed_owner.id, False, FROM_PUB)

    def attack(self, victim: LabPeer) -> None:
        """Announce the addresses, and dial a victim until it stops."""
        world = self._world
        world.after(SCAN_S, world.dispatch, victim, events.AddressesOffered(self._books[victim]))
        self._dial(victim, victim.run_count)

    def _dial(self, victim: LabPeer, run: int) -> None:
        if not victim.is_up or victim.run_count != run:
            return
        ends = victim.ends.values()
        free = CONNECTIONS_MAX - len(ends)
        linked = {end.other.owner for end in ends}
        if self._cases[victim].is_patient:
            free -= max(0, LINKS_MAX - sum(end.is_client for end in ends))
        for account in [candidate for candidate in self._accounts if candidate not in linked][
            : max(0, free)
        ]:
            self._world.dial(account, victim.address)
        self._world.after(REDIAL_S, self._dial, victim, run)

    def is_surrounded(self, victim: LabPeer) -> bool:
        """Return whether all working links of a victim lead to the attacker."""
        ends = (end for end in victim.ends.values() if end.is_open and not end.is_stuck)
        return all(end.other.owner in self._accounts for end in ends)
