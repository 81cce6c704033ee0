"""The town of the ``outage``, in which everybody is visible on the local network.

It has no infrastructure for 14 hours, so messages travel on foot. All phones announce themselves,
which no peer does by default; ``beeping_town`` has the defaults.

The peers and the radio stations run the deployed cores. The rest is a model: the ``walks``, and
phones that form a local network with whoever is within 30 m, at once and without loss. Out of
reach, a link is silent for good, and no dial is answered. So is every internet address.

Follows are those of ``community``, and say nothing about where people live. Everybody is in sync
when the outage begins, and goes on dialling the friends that have an internet address. Posts are
written in the first six hours, so that each has eight hours to travel. A smaller town has the same
density. One baseline is an assumption: with nothing in place of the base stations, no post arrives.
The other is computed from the same meetings, without radio: ideal flooding, in which everybody
gets every message once, without delay or overhead.

Lichen's bytes are all that arrives over its links, with notes, frames and handshakes. Not counted
are announcements, failed dials, what is sent to somebody out of reach, and TCP and IP headers.
"""

from collections import Counter
from collections.abc import Sequence
from itertools import permutations
from math import sqrt
from typing import Final, Self

from lichen.feed.content import Contact
from lichen.gossip.events import AddressForgotten, PeerSeen
from lichen.gossip.exchange.replication import FOLLOW
from lichen.gossip.radio.budget import HOUR_S
from lichen.gossip.radio.interface import Channel
from lichen.lab.acceptance.community import SETTLE_S, draw_follows
from lichen.lab.acceptance.harness import HANDSHAKE_BYTES, offer_shuffled
from lichen.lab.failures.walks import Meeting, draw_walk, meetings
from lichen.lab.radio.peers import Stations
from lichen.lab.world.formats import lab_identity
from lichen.lab.world.links import End, Lognormal
from lichen.lab.world.peers import LabPeer
from lichen.lab.world.rng import Rng
from lichen.lab.world.world import World
from lichen.wire.events import Command, SendItems

PEOPLE: Final = 200
OUTAGE_S: Final = 14 * HOUR_S
HOURS: Final = tuple(half / 2 for half in range(17))
"""The ages of a post at which its reach is measured."""
POSTS: Final = 10
TEXT: Final = "x" * 140
"""The length for which ``lab.radio`` has the packed size."""
REACH_M: Final = 30.0
ANNOUNCE_S: Final = 2.0
"""The interval of ``node.net.lan``."""
FIRST_S: Final = 10.0
"""Later in a meeting only every fourth announcement is simulated, which keeps a peer listed."""
PEOPLE_PER_ADDRESS: Final = 5
"""One in five has an internet address. The others were reached through rooms."""
PEOPLE_PER_STATION: Final = 20
CHANNEL: Final = Channel(bitrate=1200, duty_percent=10)
"""LoRa on the band at 869.4 MHz, where European law allows a tenth of the time."""
RADIO_M: Final = 1000.0
"""An assumed range among houses, measured between the owners' homes."""


class Town(World):
    """A community whose outage begins at ``SETTLE_S``, with a count of what crosses its links."""

    def __init__(self, seed: int, size: int, area_km2: float) -> None:
        super().__init__(seed, latency=Lognormal())
        side_m = 1000 * sqrt(area_km2 * size / PEOPLE)
        self.walks = [
            draw_walk(Rng(seed, "walk", number), side_m, OUTAGE_S) for number in range(size)
        ]
        self.is_out = False
        self.near: list[set[int]] = [set() for _ in range(size)]
        self.flooded = [0] * size
        """The posts that each person would have by flooding, one bit for each."""
        self.post_sizes: list[int] = []
        self.reached: Counter[tuple[str, float]] = Counter()
        self.awaited = self.post_bytes = 0
        self._settle(draw_follows(seed, size))

    def _settle(self, follows: dict[int, set[int]]) -> None:
        size = len(follows)
        ids = [lab_identity(number).id for number in range(size + 1)]
        contacts = [
            [Contact(ids[a], ids[b], FOLLOW, 0) for b in sorted(follows[a])] for a in follows
        ]
        friends = [sorted(follows[number] - {size}) for number in follows]
        for number in follows:
            known = tuple(
                contact for source in (number, *friends[number]) for contact in contacts[source]
            )
            self.peers.append(LabPeer(self, number, contacts=known))
        self.followers = {
            author: [p for p in self.peers if author in follows[p.number]] for author in follows
        }
        for peer in self.peers:
            peer.publish()
            offer_shuffled(peer, [self.peers[friend] for friend in friends[peer.number]])
            self.at(self.rng.within(0.0, 10.0), self._start, peer)
        self.run(SETTLE_S)

    def _start(self, peer: LabPeer) -> None:
        peer.start()

    def add_stations(self) -> None:
        """Give radio modems to some people."""
        stations = Stations(self, CHANNEL, 1 + POSTS)
        count = max(2, len(self.peers) // PEOPLE_PER_STATION)
        owners = Rng(self.seed, "stations").sample(self.peers, count)
        homes = {peer: self.walks[peer.number][0].origin for peer in owners}
        for index, peer in enumerate(owners):
            heard = [owner for owner in owners[:index] if abs(homes[owner] - homes[peer]) < RADIO_M]
            stations.add(peer, heard)

    def run_outage(self) -> Self:
        """Silence all links, and let people walk and write."""
        self.is_out = True
        self.byte_count = 0
        self.post_bytes = 0
        self.swallow(lambda peer, other: other.number not in self.near[peer.number])
        rng = Rng(self.seed, "outage")
        phases = [rng.within(0.0, ANNOUNCE_S) for _ in self.peers]
        for peer in self.peers:
            for address in peer.offered:
                if self.by_address[address].number % PEOPLE_PER_ADDRESS:
                    self.dispatch(peer, AddressForgotten(address))
            for _ in range(POSTS):
                self.after(rng.within(0.0, OUTAGE_S - HOURS[-1] * HOUR_S), self._post, peer)
        for meeting in meetings(self.walks, REACH_M, OUTAGE_S):
            self.after(meeting.start, self._meet, meeting, phases)
        self.run(SETTLE_S + OUTAGE_S)
        return self

    def _meet(self, meeting: Meeting, phases: Sequence[float]) -> None:
        pair = self.peers[meeting.first], self.peers[meeting.second]
        end = SETTLE_S + meeting.end
        for peer, other in (pair, pair[::-1]):
            self.near[peer.number].add(other.number)
            self._come_near(peer, other, phases[other.number], end)
            self.at(end, self._part, peer, other)
        for number, other_number in permutations((meeting.first, meeting.second)):
            if self._floods_between(number, other_number):
                self._flood(number, self.flooded[other_number])

    def _come_near(self, peer: LabPeer, other: LabPeer, phase_s: float, end: float) -> None:
        """Let ``peer`` hear what ``other`` broadcasts, from now until ``end``."""
        wait_s = (phase_s - self.now) % ANNOUNCE_S
        self.after(wait_s, self._announce, peer, other, self.now, end)

    def _floods_between(self, first: int, second: int) -> bool:
        """Return whether ideal flooding passes posts between two people who are within reach."""
        return True

    def _announce(self, peer: LabPeer, other: LabPeer, start: float, end: float) -> None:
        if self.now < end:
            self.dispatch(peer, PeerSeen(other.lan_address, other.id, True, is_mutual=True))
            wait_s = ANNOUNCE_S if self.now < start + FIRST_S else 4 * ANNOUNCE_S
            self.after(wait_s, self._announce, peer, other, start, end)

    def _part(self, peer: LabPeer, other: LabPeer) -> None:
        self.near[peer.number].discard(other.number)
        for end in peer.ends.values():
            end.pipe.is_stuck |= end.other.owner is other

    def _flood(self, number: int, posts: int) -> None:
        if posts & ~self.flooded[number]:
            self.flooded[number] |= posts
            for other in self.near[number]:
                if self._floods_between(number, other):
                    self._flood(other, posts)

    def _post(self, author: LabPeer) -> None:
        sequence = author.publish({"type": "post", "text": TEXT})
        bit = 1 << len(self.post_sizes)
        self.post_sizes.append(len(author.log.feeds[author.id][-1]))
        self._flood(author.number, bit)
        self.awaited += len(self.followers[author.number])
        for hours in HOURS:
            self.after(hours * HOUR_S, self._sample, author, sequence, bit, hours)

    def _sample(self, author: LabPeer, sequence: int, bit: int, hours: float) -> None:
        for peer in self.followers[author.number]:
            self.reached["Lichen", hours] += peer.has(author) >= sequence
            self.reached["flooding", hours] += bool(self.flooded[peer.number] & bit)

    def reach(self, way: str = "Lichen") -> list[float]:
        """Return the percentage of followers that have a post, at each of ``HOURS``."""
        return [100 * self.reached[way, hours] / self.awaited for hours in HOURS]

    def spread(self) -> tuple[float, float]:
        """Return the percentage of all other people that have a post: Lichen's, and flooding's."""
        # The first message of each feed is older than the outage.
        ours = sum(max(0, peer.has(author) - 1) for peer, author in permutations(self.peers, 2))
        flooding = sum(posts.bit_count() - POSTS for posts in self.flooded)
        possible = len(self.post_sizes) * (len(self.peers) - 1)
        return 100 * ours / possible, 100 * flooding / possible

    def flooded_bytes(self) -> int:
        """Return the bytes of flooding: each post once to everybody whom it reached."""
        return sum(
            size * (sum(posts >> index & 1 for posts in self.flooded) - 1)
            for index, size in enumerate(self.post_sizes)
        )

    def dial(self, client: LabPeer, address: str) -> None:
        """Let a dial to an internet address time out, even if its owner is within reach."""
        server = self.by_address[address]
        server.is_silent = self.is_out and address == server.address
        super().dial(client, address)

    def _fit(self, near: End, far: End) -> None:
        self.byte_count += HANDSHAKE_BYTES

    def _count(self, end: End, command: Command, size: int) -> None:
        super()._count(end, command, size)
        if type(command) is SendItems:
            posts = (item for item in command.items if item.startswith(b'{"previous"'))
            self.post_bytes += sum(map(len, posts))
