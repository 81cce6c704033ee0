"""Checks that a peer has a link to a friend whenever one answers, despite any strangers.

A dial takes time, so the checker measures how long the rule was violated. It inspects the simulated
links, not the state of the core.
"""

from collections.abc import Iterable
from typing import Final

from lichen.gossip.exchange.replication import FOLLOW
from lichen.lab.world.peers import LabPeer
from lichen.lab.world.world import World

LOOK_S: Final = 0.5
"""The interval between checks: about the time of a dial."""


class FriendWatch:
    """Measures how long the given peers are without a friend."""

    def __init__(self, world: World, peers: Iterable[LabPeer]) -> None:
        self._world = world
        self._lacking_s = dict.fromkeys(peers, 0.0)
        self.longest_s = 0.0
        """The longest time for which a peer could have had a link to a friend and had none."""
        self._look()

    def _look(self) -> None:
        for peer, before_s in self._lacking_s.items():
            self._lacking_s[peer] = before_s + LOOK_S if lacks_friend(peer) else 0.0
            self.longest_s = max(self.longest_s, self._lacking_s[peer])
        self._world.after(LOOK_S, self._look)


def lacks_friend(peer: LabPeer) -> bool:
    """Return whether no working link is to a friend, although one at a known address answers."""
    if not peer.is_up:
        return False
    world, edges = peer.world, peer.node.graph.edges(peer.id)
    for end in peer.ends.values():
        if edges.get(end.other.peer) == FOLLOW and end.is_open and not end.is_stuck:
            return False
    friends = (world.by_id.get(feed) for feed, value in edges.items() if value == FOLLOW)
    return any(
        friend is not None
        and (friend.address in peer.offered or friend.address in peer.addresses)
        and friend.answers(peer)
        for friend in friends
    )
