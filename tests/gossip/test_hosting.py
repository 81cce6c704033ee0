"""The publishing guard among the peers of one host."""

from lichen.gossip.exchange.own_feed import OwnFeed
from lichen.lab.world.peers import lab_feed_id

HOST, SIBLING, FIRST, SECOND = map(lab_feed_id, range(4))


def test_peers_of_one_host_can_hold_the_guard_but_not_lift_it() -> None:
    guard = OwnFeed()
    guard.start(True, (), 0)
    guard.recall([(SIBLING, 5)], 5, 0)
    guard.set_same_host(frozenset({HOST, SIBLING}))
    for peer in HOST, FIRST, SECOND:
        guard.answered(peer, 5, 5, 1)
    assert guard.holders == [FIRST, SECOND]
    guard.answered(HOST, 6, 5, 2)
    assert guard.opens_at is None
    guard.grew(6, 3)
    assert not guard.holders
    assert not guard.unmet
