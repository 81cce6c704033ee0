"""Why an item does not reach a peer, judged by what the peers report."""

from collections.abc import Iterable, Iterator
from functools import cache

from lichen.demo import script
from lichen.demo.jobs import Need, Obstacle
from lichen.demo.links import Pair, pair_of
from lichen.demo.neighbourhood import Neighbourhood
from lichen.feed.message import FeedId
from lichen.node.runtime.service import Service
from lichen.people.network import BLOCKS, FOLLOWS


def find_obstacle(
    peers: Neighbourhood, waits: Iterable[Need | Obstacle], spared: Pair | None = None
) -> Obstacle | None:
    """Return the first thing to undo; None while any of the waits will end by itself.

    ``spared`` is a link that was cut on purpose, and is not proposed for mending.
    """
    routes = _Routes(peers, spared)
    obstacle_lists = ([wait] if isinstance(wait, Obstacle) else routes.best(wait) for wait in waits)
    fewest = min(obstacle_lists, key=len, default=None)
    return fewest[0] if fewest else None


class _Routes:
    """The routes between the peers at one moment, each as the list of its obstacles."""

    def __init__(self, peers: Neighbourhood, spared: Pair | None) -> None:
        self._peers = peers
        self._connected = peers.links.connections()
        self._pairs = sorted({*script.LINKS} - {spared} | {*self._connected})
        self._at_peer = cache(self._find_at_peer)
        self._at_link = cache(self._find_at_link)

    def best(self, need: Need) -> list[Obstacle]:
        """Return the fewest obstacles between a reader and anybody who has the item."""
        return min(self._extend(need, [need.reader]), key=len, default=[])

    def _extend(self, need: Need, route: list[str]) -> Iterator[list[Obstacle]]:
        """Try every continuation of a route. Among eight peers there are only a few."""
        name = route[-1]
        here = self._at_peer(name, need.item.author, need.reader in script.MEMBERS)
        if name in self._peers.arrivals.of(need.item):
            yield here
            return
        others = (end for pair in self._pairs if name in pair for end in pair)
        for other in others:
            if other not in route:
                for further in self._extend(need, [*route, other]):
                    yield [*further, *self._at_link(pair_of(name, other)), *here]

    def _find_at_peer(self, name: str, author: str, is_for_member: bool) -> list[Obstacle]:
        service = self._peers[name].service
        if service is None:
            return [Obstacle("off", name)]
        if blocks := blocks_between(self._peers, (name, author)):
            return blocks
        feed = self._peers[author].feed
        is_near = feed in _within_hops(service)
        # A feed that is stored only for a private circle is not passed on to outsiders.
        is_carried = is_near or (is_for_member and service.peer_for("").replicates(feed))
        return [] if is_carried else [Obstacle("unfollowed", name, author)]

    def _find_at_link(self, pair: Pair) -> list[Obstacle]:
        links = self._peers.links
        if pair in self._connected or links.is_dialling(pair):
            return []
        are_on = all(self._peers[name].service for name in pair)
        cuts = [Obstacle("cut", *pair)] if are_on or links.is_cut(pair) else []
        return blocks_between(self._peers, pair) or cuts


def _within_hops(service: Service) -> set[FeedId]:
    """Return the feeds that a peer wants for its follows. Its table of hops can lag behind them."""
    edges = service.shell.core.graph.edges
    near = {service.keyring.id}
    for _hop in range(service.hops_max):
        near |= {
            feed for follower in near for feed, edge in edges(follower).items() if edge == FOLLOWS
        }
    return near


def blocks_between(peers: Neighbourhood, pair: Pair) -> list[Obstacle]:
    """Return the blocks of two peers against each other."""
    return [
        Obstacle("block", name, other)
        for name, other in (pair, pair[::-1])
        if (service := peers[name].service)
        and service.peer_for("").relation(peers[other].feed) == BLOCKS
    ]
