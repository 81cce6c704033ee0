"""The town of the ``outage`` under the default settings: nobody is visible, and circles beep.

Walks, follows and posts are those of ``town``. In addition, everybody is in one private circle. Its
members have consecutive numbers, so they include many of each other's friends, but they live
anywhere in the town. Each post is counted twice: as a message for the other members of its author's
circle, and as a public post for its author's followers. A feed travels in the same way for both.

Every phone runs the deployed ``Beeper`` with real keys and packets, and gives each answer to its
core, as ``node.net.beeps`` does. The minutes are not simulated: the core is told who the members
are. A beep is simulated only while another member is within reach, since it has no slot for anybody
else. A phone stays on one network, so it never sends the quicker beeps of a newcomer.

Ideal flooding passes posts only between members of one circle here. It is the most that peers can
achieve who connect to nobody else.
"""

from collections import Counter
from math import inf
from typing import Final

from lichen.feed.addresses import NetAddress, encode_address, parse_net_address
from lichen.feed.boxes.opener import Opener
from lichen.feed.message import FeedId
from lichen.gossip.events import FeedsSought, FellowHeard, FellowsChanged, MembersChanged
from lichen.lab.failures.town import HOURS, POSTS, Town
from lichen.lab.world.peers import LabPeer
from lichen.lab.world.rng import Rng
from lichen.wire.beeps import FIRST_PAUSES_S, Beeper, PairKeys, pair_keys

CIRCLE_SIZE: Final = 20
"""The last circle is smaller if the people do not fill it."""
NETWORK_KEY: Final = bytes(32)


class Phone:
    """What a peer needs in order to beep for the other members of its circle."""

    def __init__(self, peer: LabPeer, fellows: list[LabPeer]) -> None:
        self.address = parse_net_address(peer.lan_address)
        self.rng = Rng(peer.world.seed, "beeps", peer.number)
        self.beeper = Beeper(self.address.host, self.rng.octets)
        self.is_beeping = False
        """Whether the next beep is scheduled."""
        self.keys: dict[FeedId, PairKeys] = {}
        opener = Opener(peer.identity)
        for fellow in fellows:
            secret = opener.shared_secret(fellow.id)
            assert secret is not None, "the lab's keys are real"
            self.keys[fellow.id] = pair_keys(secret, NETWORK_KEY, peer.id, fellow.id)
        # The beeps of a newcomer were sent before the outage.
        for _pause_s in FIRST_PAUSES_S:
            self.beeper.next_beep(self.keys, self.address.port, peer.world.now)


class BeepingTown(Town):
    """A town of private circles. With ``beeps`` False, it is the control: everybody is hidden."""

    def __init__(self, seed: int, size: int, area_km2: float, *, beeps: bool = True) -> None:
        self._beeps = beeps
        self._phones: dict[LabPeer, Phone] = {}
        self._members_reached: Counter[tuple[str, float]] = Counter()
        super().__init__(seed, size, area_km2)

    def fellows_of(self, peer: LabPeer) -> list[LabPeer]:
        """Return the other members of a peer's circle."""
        first = peer.number - peer.number % CIRCLE_SIZE
        return [other for other in self.peers[first : first + CIRCLE_SIZE] if other is not peer]

    def reach_of_members(self, way: str = "Lichen") -> list[float]:
        """Return the percentage of an author's fellows that have a post, at each of ``HOURS``."""
        awaited = POSTS * sum(len(self.fellows_of(author)) for author in self.peers)
        return [100 * self._members_reached[way, hours] / awaited for hours in HOURS]

    def followers_in_circle(self) -> float:
        """Return the percentage of followers whom a post can reach without leaving its circle."""
        inside = [
            _share_circle(author, follower.number)
            for author, followers in self.followers.items()
            for follower in followers
        ]
        return 100 * sum(inside) / len(inside)

    def _start(self, peer: LabPeer) -> None:
        """Start a peer, and tell its core what a real peer reads from a private circle."""
        super()._start(peer)
        fellows = self.fellows_of(peer)
        feeds = tuple(fellow.id for fellow in fellows)
        quotas = dict.fromkeys(feeds, inf)
        self.dispatch(peer, MembersChanged(feeds))
        self.dispatch(peer, FeedsSought("private circles", quotas, inf, is_private=True))
        self.dispatch(peer, FellowsChanged(dict.fromkeys(feeds, False), frozenset(feeds)))
        self._phones[peer] = Phone(peer, fellows)

    def _come_near(self, peer: LabPeer, other: LabPeer, phase_s: float, end: float) -> None:
        phone = self._phones[other]
        if self._beeps and _share_circle(peer.number, other.number) and not phone.is_beeping:
            phone.is_beeping = True
            # The phone has gone on beeping unheard, so it is anywhere within a pause.
            wait_s = phone.rng.within(0.0, phone.beeper.pause_s)
            self.at(max(self.now + wait_s, phone.beeper.due_at), self._beep, other)

    def _beep(self, sender: LabPeer) -> None:
        """Broadcast a beep to everybody within reach, and go on while a fellow is among them."""
        phone = self._phones[sender]
        listeners = sorted(self.near[sender.number])
        phone.is_beeping = any(_share_circle(sender.number, number) for number in listeners)
        if not phone.is_beeping:
            return
        packet = phone.beeper.next_beep(phone.keys, phone.address.port, self.now)
        for number in listeners:
            self._hear(self.peers[number], packet, phone.address.host)
        self.at(phone.beeper.due_at, self._beep, sender)

    def _hear(self, listener: LabPeer, packet: bytes, host: str) -> None:
        phone = self._phones[listener]
        answer = phone.beeper.hear(packet, host, phone.keys, self.now)
        if answer is not None:
            address = encode_address(NetAddress(host, answer.port, answer.peer))
            self.dispatch(listener, FellowHeard(address, answer.peer, answer.lasts_s))

    def _floods_between(self, first: int, second: int) -> bool:
        return _share_circle(first, second)

    def _sample(self, author: LabPeer, sequence: int, bit: int, hours: float) -> None:
        super()._sample(author, sequence, bit, hours)
        for fellow in self.fellows_of(author):
            self._members_reached["Lichen", hours] += fellow.has(author) >= sequence
            self._members_reached["flooding", hours] += bool(self.flooded[fellow.number] & bit)


def _share_circle(first: int, second: int) -> bool:
    """Return whether two people, given by their numbers, are in one circle."""
    return first // CIRCLE_SIZE == second // CIRCLE_SIZE
