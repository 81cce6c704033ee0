"""Base stations: a town has no infrastructure for 14 hours, and messages travel on foot.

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
from typing import Final

from lichen.feed.content import Contact
from lichen.gossip.events import AddressForgotten, PeerSeen
from lichen.gossip.exchange.replication import FOLLOW
from lichen.gossip.radio.budget import HOUR_S
from lichen.gossip.radio.interface import Channel
from lichen.lab.acceptance.community import SETTLE_S, draw_follows
from lichen.lab.acceptance.harness import HANDSHAKE_BYTES, Figure, offer_shuffled
from lichen.lab.failures.scenario import Chart, Result, Scenario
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
EARLY_HOURS: Final = 2
"""An age at which posts are still on their way."""
OVERHEAD: Final = "peers exchange handshakes and notes when they meet; ideal flooding needs neither"


class Town(World):
    """A community whose outage begins at ``SETTLE_S``, with a count of what crosses its links."""

    def __init__(self, seed: int, size: int, area_km2: int) -> None:
        super().__init__(seed, latency=Lognormal())
        side_m = 1000 * sqrt(area_km2 * size / PEOPLE)
        self.walks = [draw_walk(Rng(seed, "walk", each), side_m, OUTAGE_S) for each in range(size)]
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
                each for source in (number, *friends[number]) for each in contacts[source]
            )
            self.peers.append(LabPeer(self, number, contacts=known))
        self.followers = {
            each: [p for p in self.peers if each in follows[p.number]] for each in follows
        }
        for peer in self.peers:
            peer.publish()
            offer_shuffled(peer, [self.peers[each] for each in friends[peer.number]])
            self.at(self.rng.within(0.0, 10.0), peer.start)
        self.run(SETTLE_S)

    def add_stations(self) -> None:
        """Give radio modems to some people."""
        stations = Stations(self, CHANNEL, 1 + POSTS)
        count = max(2, len(self.peers) // PEOPLE_PER_STATION)
        owners = Rng(self.seed, "stations").sample(self.peers, count)
        homes = {peer: self.walks[peer.number][0].origin for peer in owners}
        for place, peer in enumerate(owners):
            heard = [each for each in owners[:place] if abs(homes[each] - homes[peer]) < RADIO_M]
            stations.add(peer, heard)

    def run_outage(self) -> "Town":
        """Silence all links, and let people walk and write."""
        self.is_out = True
        self.byte_count = 0
        self.post_bytes = 0
        self.swallow(lambda one, other: other.number not in self.near[one.number])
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
            wait_s = (phases[other.number] - self.now) % ANNOUNCE_S
            self.after(wait_s, self._announce, peer, other, self.now, end)
            self.at(end, self._part, peer, other)
        self._flood(meeting.first, self.flooded[meeting.second])
        self._flood(meeting.second, self.flooded[meeting.first])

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
            size * (sum(posts >> place & 1 for posts in self.flooded) - 1)
            for place, size in enumerate(self.post_sizes)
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


def _reach(name: str, ours: float, flooding: float, at_least: float | None = None) -> Figure:
    rivals = {"nothing": 0.0, "flooding": flooding}
    return Figure(name, "%", ours, at_least=at_least, rivals=rivals, assumed=("nothing",))


def measure(seed: int, size: int) -> Result:
    """Run the outage in a dense town, and in a sparse one without and with radio."""
    dense = Town(seed, size, 1).run_outage()
    sparse = Town(seed, size, 4).run_outage()
    radio = Town(seed, size, 4)
    radio.add_stations()
    series: dict[str, Sequence[float]] = {
        "1 km²": dense.reach(),
        "1 km², flooding": dense.reach("flooding"),
        "4 km²": sparse.reach(),
        "4 km² with radio": radio.run_outage().reach(),
        "4 km², flooding": sparse.reach("flooding"),
        "nothing": [0.0] * len(HOURS),
    }
    ours, flooding, wide, on_air, wide_flooding, _ = (each[-1] for each in series.values())
    flooded = dense.flooded_bytes()
    spread, flooding_spread = dense.spread()
    early = HOURS.index(EARLY_HOURS)
    figures = [
        _reach("followers that have a post in 8 hours", ours, flooding, at_least=90.0),
        _reach("the same in 2 hours", dense.reach()[early], dense.reach("flooding")[early]),
        Figure("share of flooding's reach", "", ours / flooding, at_least=0.9),
        _reach("of all people, have a post at the end", spread, flooding_spread),
        Figure(
            "share of flooding's bytes, with notes and handshakes",
            "",
            dense.byte_count / flooded,
            at_most=0.35,
            reason=OVERHEAD,
        ),
        Figure("share of flooding's message bytes", "", dense.post_bytes / flooded),
        Figure(
            "bytes for each person, with notes and handshakes",
            "kB",
            dense.byte_count / size / 1000,
            rivals={"flooding": flooded / size / 1000},
        ),
        _reach("on 4 km²: followers in 8 hours", wide, wide_flooding),
        _reach("on 4 km² with radio stations", on_air, wide_flooding),
    ]
    chart = Chart(
        "hours after writing",
        "followers that have the post (%)",
        HOURS,
        series,
        assumed=("nothing",),
    )
    return Result(figures, chart)


SCENARIO: Final = Scenario(
    "Base stations",
    measure,
    PEOPLE,
    5,
    # Lichen saves bytes by skipping people who do not keep a feed, and five people keep all feeds.
    full_size_only=("share of flooding's bytes, with notes and handshakes",),
    terms={
        "nothing": "no network",
        "share of flooding's reach": "followers reached, relative to flooding",
        "of all people, have a post at the end": "all people who have a post at the end",
        "share of flooding's bytes": "bytes relative to flooding",
        "with notes and handshakes": "with protocol overhead",
        "share of flooding's message bytes": "bytes relative to flooding, messages only",
        "followers in 8 hours": "followers reached in 8 hours",
    },
)
