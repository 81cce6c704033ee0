"""Hijacked routes: some networks are cut off for 18 minutes, and no connection is reset.

The people of ``community`` are spread over networks whose sizes follow Zipf's law, without regard
to friendships. The whole internet believes the false routes, so a hijacked network keeps only its
inner traffic. Those who intercept instead of swallowing fail the handshake, which here is a dial
that fails; ``tests/namespaces/test_hijack.py`` shows it with real peers. So that forgery is put to
the test, the attacker also runs peers that reach every network and offer forged messages.

The baseline is a model: one server that delivers at once if both ends have a route to it, averaged
over all networks in which it could stand. That it has caught up as soon as the hijack ends is an
assumption. Both sides are counted over the same deliveries: those to all carriers of a feed, and
those for which Lichen has a path left, which is a choice in Lichen's favour.
"""

from bisect import bisect
from collections.abc import Iterable, Sequence
from itertools import accumulate
from typing import Final, NamedTuple

from lichen.lab.acceptance.community import AUTHORS, settle
from lichen.lab.acceptance.harness import Figure, percent, time_until
from lichen.lab.failures.scenario import Chart, Result, Scenario
from lichen.lab.world.links import End
from lichen.lab.world.peers import START_MS, LabPeer
from lichen.lab.world.world import Watcher, World
from lichen.wire.events import Command, SendItems

HIJACK_S: Final = 18 * 60.0
DEADLINE_S: Final = 60.0
SHARES: Final = (15, 50)
"""Percent of the networks, one hijack after the other."""
PEERS_PER_NETWORK: Final = 10
REST_S: Final = 300.0
"""The wait before each hijack, so that no link is new."""
WAIT_S: Final = 900.0
"""What has not arrived so long after the end counts as never arriving."""
FORGERS: Final = 10
FORGERY: Final = b'{"type":"post","text":"forged"}'
SERVER: Final = "one server"
LATE: Final = (
    "probably as in smaller worlds: a dead link waits for its turn to be probed, or no neighbour"
    " that is left carries the feed"
)
STEP_S: Final = 30.0
MOMENTS: Final = [STEP_S * step for step in range(1, int((HIJACK_S + 2 * DEADLINE_S) / STEP_S))]
"""The seconds at which the chart has a point."""


class Delivery(NamedTuple):
    """A message that a carrier should get."""

    author: LabPeer
    sequence: int
    carrier: LabPeer

    @property
    def is_done(self) -> bool:
        """Whether it is in the carrier's log."""
        return self.carrier.has(self.author) >= self.sequence


class Hijack(Watcher):
    """One hijack, and the messages that are written during it."""

    def __init__(self, world: World, networks: dict[LabPeer, int], share: int) -> None:
        self._world = world
        self._networks = networks
        self._name = f"{share} %"
        self._all = sorted(set(networks.values()))
        self._taken = set(world.rng.sample(self._all, -(-len(self._all) * share // 100)))
        self._deliveries: list[Delivery] = []
        self._possible: list[Delivery] = []
        """The deliveries with a surviving path."""
        self._in_time: set[Delivery] = set()
        self.forged: list[tuple[LabPeer, bytes]] = []
        self.forged_arrivals = 0
        self.series: dict[str, list[float]] = {}

    def run(self) -> list[Figure]:
        """Take the networks, let people write, and give the networks back."""
        world = self._world
        people = list(self._networks)
        world.run(world.now + REST_S)
        start = world.now
        world.swallow(self._swallows)
        authors = world.rng.sample(people, min(len(people), 2 * AUTHORS))
        for author in authors[:FORGERS]:
            self.forged.append((author, _forge(world, author, people)))
        # Half write at once, when nobody has noticed anything. That is the hardest case.
        for number, author in enumerate(authors):
            latest_s = HIJACK_S - DEADLINE_S if number % 2 else 1.0
            world.after(world.rng.within(0.0, latest_s), self._write, author)
        for moment in MOMENTS:
            world.after(moment, self._sample, moment < HIJACK_S)
        world.watcher = self
        world.run(start + DEADLINE_S)  # until the forgers stop
        world.watcher = None
        world.run(start + HIJACK_S)
        before_end = percent([delivery.is_done for delivery in self._deliveries])
        world.swallow(lambda _one, _other: False)
        whole_s = time_until(
            world, lambda: all(delivery.is_done for delivery in self._deliveries), WAIT_S
        )
        world.run(max(world.now, start + MOMENTS[-1]))
        server = {SERVER: self._by_server(self._deliveries)}
        return [
            Figure(
                f"{self._name} hijacked: of all carriers, have it in 60 s",
                "%",
                percent([delivery in self._in_time for delivery in self._deliveries]),
                rivals=server,
            ),
            Figure(
                f"{self._name} hijacked: of all carriers, have it before the end",
                "%",
                before_end,
                rivals=server,
            ),
            Figure(
                f"{self._name} hijacked: those with a path have it in 60 s",
                "%",
                percent([delivery in self._in_time for delivery in self._possible]),
                at_least=99.9,
                rivals={SERVER: self._by_server(self._possible)},
                reason=LATE,
            ),
            Figure(
                f"{self._name} hijacked: all have it after the end",
                "s",
                whole_s,
                at_most=DEADLINE_S,
                rivals={SERVER: 0.0},
                assumed=(SERVER,),
            ),
            Figure(
                f"{self._name} hijacked: carriers that have a path",
                "%",
                100 * len(self._possible) / len(self._deliveries),
            ),
        ]

    def delivered(self, end: End, command: Command) -> None:
        """Count the forged messages that forgers get to people."""
        if type(command) is SendItems and end.other.owner not in self._networks:
            self.forged_arrivals += sum(data in command.items for _, data in self.forged)

    def _swallows(self, peer: LabPeer, other: LabPeer) -> bool:
        if peer not in self._networks or other not in self._networks:
            return False  # a forger
        ends = {self._networks[peer], self._networks[other]}
        return len(ends) > 1 and not ends.isdisjoint(self._taken)

    def _write(self, author: LabPeer) -> None:
        sequence = author.publish()
        carriers = _carriers(author, self._networks)
        due = {carrier: Delivery(author, sequence, carrier) for carrier in carriers}
        self._deliveries += due.values()
        self._possible += [due[carrier] for carrier in self._with_path(author, carriers)]
        self._world.after(DEADLINE_S, self._check, due.values())

    def _check(self, due: Iterable[Delivery]) -> None:
        self._in_time.update(delivery for delivery in due if delivery.is_done)

    def _with_path(self, author: LabPeer, carriers: Sequence[LabPeer]) -> list[LabPeer]:
        """Return the carriers that the author can reach through others, by known addresses."""
        reached = [author]
        rest = list(carriers)
        for peer in reached:
            for other in list(rest):
                is_known = other.address in peer.offered or peer.address in other.offered
                if is_known and not self._swallows(peer, other):
                    reached.append(other)
                    rest.remove(other)
        return reached[1:]

    def _by_server(self, deliveries: Iterable[Delivery]) -> float:
        return percent([self._chance_by_server(delivery) for delivery in deliveries])

    def _chance_by_server(self, delivery: Delivery) -> float:
        ends = {self._networks[delivery.author], self._networks[delivery.carrier]}
        if ends.isdisjoint(self._taken):
            return 1 - len(self._taken) / len(self._all)
        return (len(ends) == 1) / len(self._all)

    def _sample(self, is_hijacked: bool) -> None:
        ours = percent([delivery.is_done for delivery in self._deliveries])
        server = self._by_server(self._deliveries)
        self.series.setdefault(f"Lichen, {self._name}", []).append(ours)
        self.series.setdefault(f"{SERVER}, {self._name}", []).append(server if is_hijacked else 100)


def _carriers(author: LabPeer, people: Iterable[LabPeer]) -> list[LabPeer]:
    return [person for person in people if person is not author and person.wants(author.id)]


def _forge(world: World, author: LabPeer, people: Iterable[LabPeer]) -> bytes:
    """Start a peer that offers a forgery of an author's next message; return the forgery.

    The forger signs the message with its own key.
    """
    forger = world.add_peer(hops_max=1)
    forger.follow(author)
    message = world.feed_format.create(
        FORGERY, forger.identity, author.log.state(author.id), START_MS
    )
    forged = message.data.replace(forger.id.encode(), author.id.encode())
    forger.log.feeds[author.id] = [*author.log.feeds.get(author.id, ()), forged]
    for carrier in _carriers(author, people):
        world.dial(forger, carrier.address)
    world.after(DEADLINE_S, forger.stop)
    return forged


def _assign_networks(world: World) -> dict[LabPeer, int]:
    count = max(4, len(world.peers) // PEERS_PER_NETWORK)
    ends = list(accumulate(1 / rank for rank in range(1, count + 1)))
    return {peer: bisect(ends, world.rng.within(0.0, ends[-1])) for peer in world.peers}


def measure(seed: int, size: int) -> Result:
    """Run both hijacks in one community."""
    world = settle(seed, size, None)
    networks = _assign_networks(world)
    hijacks = [Hijack(world, networks, share) for share in SHARES]
    figures = [figure for hijack in hijacks for figure in hijack.run()]
    stored = sum(
        forged in peer.log.feeds.get(author.id, ())
        for hijack in hijacks
        for author, forged in hijack.forged
        for peer in networks
    )
    figures += [
        Figure(
            "forged messages that arrived", "", sum(hijack.forged_arrivals for hijack in hijacks)
        ),
        Figure("forged messages that were stored", "", stored, at_most=0),
    ]
    series = {name: values for hijack in hijacks for name, values in hijack.series.items()}
    minutes = [moment / 60 for moment in MOMENTS]
    return Result(
        figures,
        Chart(
            "minutes since the hijack began (the server's recovery at 18 is assumed)",
            "have the messages, % of all carriers",
            minutes,
            {**series},
        ),
    )


SCENARIO: Final = Scenario(
    "Hijacked routes",
    measure,
    1_000,
    24,
    terms={
        "of all carriers, have it in 60 s": "readers who have a post in 60 s",
        "of all carriers, have it before the end": "readers who have it before the hijack ends",
        "those with a path have it in 60 s": "readers with a path left who have it in 60 s",
        "all have it after the end": "time until all have it once the hijack ends",
        "carriers that have a path": "readers with a path left to the author",
        "have the messages, % of all carriers": "readers who have the posts (%)",
    },
)
