"""Gossip among many peers of the deployed code: reach, delay, redundancy and cost.

A ``World`` runs the core of every peer in virtual time, on links with real frame sizes. Some peers
publish, and all replicate their feeds. Delay is the time from publishing until a message is in a
peer's log. Redundancy (RMR) is the copies received per stored message, less one. Only honest peers
are measured, and an offline peer once it is back.
"""

from collections.abc import Callable, Sequence
from typing import Final

from lichen.feed.content import Contact
from lichen.feed.message import FeedId
from lichen.gossip.effects import Effect
from lichen.gossip.events import Address, Event, Ingested
from lichen.lab.faults.byzantine import TwoFaced, make_behaviour
from lichen.lab.faults.plan import ROLES
from lichen.lab.world.formats import lab_identity
from lichen.lab.world.links import Latency, Lognormal, Square, Steady, Uniform
from lichen.lab.world.peers import LabPeer
from lichen.lab.world.rng import Rng
from lichen.lab.world.tuning import no_collections, rare_collections
from lichen.lab.world.world import Watcher, World
from lichen.research.experiments.experiment import ParameterError, ResultRow, Values
from lichen.research.experiments.flooding import MAKERS
from lichen.research.graphs.graph import Graph
from lichen.research.rng import ArrayRng

LATENCIES: Final[dict[str, Callable[[int], Latency]]] = {
    "lognormal": lambda _seed: Lognormal(),
    "uniform": lambda _seed: Uniform(0.005, 0.05),
    "map": Square,
    "steady": lambda _seed: Steady(0.05),
}
FAULTY_ROLES: Final = tuple(role for role in ROLES if role != "old")
"""The roles of faulty peers. A peer without EBT is honest."""
SETTLE_S: Final = 30.0
"""The wait for links to come up before the first message, and for the last to spread."""
AWAY_S: Final = 60.0
"""The mean time that a peer stays offline."""
SHARES: Final = 20
"""Points of the curve of delays."""


class DelayWatcher(Watcher):
    """Measures the delay and the hops of messages."""

    def __init__(self, world: World, honest: set[int]) -> None:
        self._world = world
        self._honest = honest
        self._written_at: dict[tuple[FeedId, int], float] = {}
        self._hops: dict[tuple[FeedId, int], dict[int, int]] = {}
        self.delays_s: list[float] = []
        self.hops: list[int] = []
        self.held = 0
        """Messages that any peer received and stored."""

    def published(self, peer: LabPeer, sequence: int, data: bytes, branch: int) -> None:
        """Record when a message was published."""
        if not branch:
            self._written_at[peer.id, sequence] = self._world.now
            self._hops[peer.id, sequence] = {peer.number: 0}

    def handled(self, peer: LabPeer, event: Event, answer: Sequence[Effect]) -> None:
        """Record when messages are stored."""
        if type(event) is not Ingested or event.connection is None:
            return
        end = peer.ends.get(event.connection)
        source = None if end is None else end.other.owner.number
        for progress in event.progress:
            for sequence in range(progress.first, progress.last + 1):
                self._note(peer, (progress.feed, sequence), source)

    def _note(self, peer: LabPeer, message: tuple[FeedId, int], source: int | None) -> None:
        written_at = self._written_at.get(message)
        if written_at is None:
            return
        self.held += 1
        if peer.number in self._honest:
            self.delays_s.append(self._world.now - written_at)
            known = self._hops[message]
            if source in known:
                known[peer.number] = known[source] + 1
                self.hops.append(known[peer.number])


class Gossip:
    """One run: a world on a graph, with its faults."""

    def __init__(self, seed: int, values: Values, graph: Graph) -> None:
        self.values = values
        self.graph = graph
        self.world = World(seed, latency=LATENCIES[str(values["latency"])](seed))
        self.rng = Rng(seed, "gossip")
        peers = graph.peers
        feeds = int(values["feeds"])
        others = list(range(feeds, peers))
        faulty = min(round(float(values["byzantine"]) * peers), len(others))
        self.faulty = set(self.rng.sample(others, faulty))
        self.watch = self.world.watcher = DelayWatcher(self.world, set(range(peers)) - self.faulty)
        self.messages = 0
        self._populate(feeds)

    def _populate(self, feeds: int) -> None:
        world = self.world
        seed = self.world.seed
        ids = [lab_identity(number).id for number in range(self.graph.peers)]
        addresses: list[list[Address]] = [[] for _ in ids]
        pairs = zip(self.graph.first.tolist(), self.graph.second.tolist(), strict=True)
        for first, second in pairs:
            # The later peer dials, since the other is already running.
            addresses[second].append(Address(f"lab:p{first}", ids[first]))
        for number, own in enumerate(ids):
            follows = tuple(Contact(own, feed, 1, 1) for feed in ids[:feeds] if feed != own)
            role = self.rng.pick(FAULTY_ROLES) if number in self.faulty else ""
            kind = TwoFaced if role == "equivocate" else LabPeer
            peer = kind(world, number, hops_max=1, contacts=follows)
            peer.addresses = {address.address: address for address in addresses[number]}
            peer.dials_all = True
            peer.behaviour = make_behaviour(role, Rng(seed, "crook", number))
            world.admit(peer)

    def run(self) -> ResultRow:
        """Let links come up and messages spread, then let everybody come back, and measure."""
        world = self.world
        values = self.values
        with no_collections():
            world.run(SETTLE_S)
        ends_at = SETTLE_S + 60.0 * float(values["minutes"])
        copies = -world.message_count
        self._disturb(ends_at)
        pause_s = 3600.0 / (float(values["rate"]) * int(values["feeds"]))
        at = SETTLE_S
        while at < ends_at:
            world.run(at)
            world.peers[self.messages % int(values["feeds"])].publish()
            at += self.rng.exponential(pause_s)
            self.messages += 1
        world.run(ends_at)
        for peer in world.peers:
            if not peer.is_up:
                peer.start()
        world.run(ends_at + SETTLE_S)
        return self._row(copies + world.message_count)

    # Faults

    def _disturb(self, ends_at: float) -> None:
        churn = float(self.values["churn"])
        loss = float(self.values["loss"])
        if churn:
            here_s = AWAY_S * (1 - churn) / churn
            for peer in self.world.peers[int(self.values["feeds"]) :]:
                self._later(here_s, self._leave, peer, here_s, ends_at)
        if loss:
            self._later(60.0 / self.graph.links / loss, self._break, loss, ends_at)

    def _later(self, mean_s: float, action: Callable[..., None], *args: object) -> None:
        self.world.after(self.rng.exponential(mean_s), action, *args)

    def _leave(self, peer: LabPeer, here_s: float, ends_at: float) -> None:
        if self.world.now < ends_at:
            peer.stop()
            self._later(AWAY_S, self._return, peer, here_s, ends_at)

    def _return(self, peer: LabPeer, here_s: float, ends_at: float) -> None:
        if not peer.is_up:
            peer.start()
        self._later(here_s, self._leave, peer, here_s, ends_at)

    def _break(self, loss: float, ends_at: float) -> None:
        if self.world.now >= ends_at:
            return
        peer = self.rng.pick(self.world.peers)
        if peer.ends:
            self.world.break_link(self.rng.pick(list(peer.ends.values())), "connection-reset")
        self._later(60.0 / self.graph.links / loss, self._break, loss, ends_at)

    # Results

    def _row(self, copies: int) -> ResultRow:
        world = self.world
        watch = self.watch
        due = self.messages * (self.graph.peers - len(self.faulty) - 1)
        delays = sorted(watch.delays_s)
        hops = sorted(watch.hops)
        stored_count = max(1, watch.held)
        return {
            "links": self.graph.links,
            "messages": self.messages,
            "delivery": len(delays) / max(1, due),
            "latency_p50_s": quantile(delays, 0.5),
            "latency_p99_s": quantile(delays, 0.99),
            "hops_p50": quantile(hops, 0.5),
            "hops_p99": quantile(hops, 0.99),
            "redundancy": copies / stored_count - 1,
            "notes_each": world.note_count / stored_count,
            "bytes_each": world.byte_count / stored_count,
            "bytes": world.byte_count,
            "events": world.event_count,
            "virtual_s": world.now,
            "trace_hash": world.trace_hash,
            "delay_curve_ms": [
                round(1000 * quantile(delays, share / SHARES)) for share in range(SHARES + 1)
            ],
        }


def quantile(ordered: Sequence[float], share: float) -> float:
    """Return the value below which a share of ordered values lies, 0 if there are none."""
    return ordered[min(len(ordered) - 1, int(share * len(ordered)))] if ordered else 0.0


def make_graph(seed: int, values: Values) -> Graph:
    """Return who is linked with whom. Raises ``ParameterError``."""
    kind = str(values["graph"])
    peers = int(values["peers"])
    return MAKERS[kind](peers, int(values["degree"]), ArrayRng(seed, "gossip", kind))


def run(seed: int, values: Values) -> list[ResultRow]:
    """Let peers of the real core gossip. Raises ``ParameterError``."""
    if int(values["feeds"]) > int(values["peers"]):
        raise ParameterError(f"{values['feeds']} feeds take as many peers, not {values['peers']}")
    graph = make_graph(seed, values)
    with rare_collections():
        return [Gossip(seed, values, graph).run()]
