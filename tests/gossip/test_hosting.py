"""The peers of one host: their publishing guard, and what the host fetches for its members."""

import cProfile
import random
from typing import Any

from lichen.gossip import events
from lichen.gossip.exchange.hosting import Hosting, Interests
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


def test_a_feed_is_carried_until_the_last_member_drops_it() -> None:
    rng = random.Random(1)
    feeds = [*map(lab_feed_id, range(8))]
    hosting = Hosting()
    for _ in range(300):
        members = {feed: hosted for feed, hosted in hosting.members.items() if rng.random() < 0.7}
        for member in rng.sample(feeds, rng.randrange(3)):
            wanted = rng.sample(feeds, rng.randrange(4))
            contacts = dict.fromkeys(wanted[1:], False)
            members[member] = Interests(dict.fromkeys(wanted, True), contacts)
        hosting.set_members(members)
        assert {*hosting.carried} == {*members}.union(*(e.feeds for e in members.values()))
        assert {*hosting.contacts} == {feed for e in members.values() for feed in e.contacts}


def calls_for_one_report(probe: Any, count: int) -> int:
    """Count the host's function calls when the second of its members reports a newcomer."""
    *feeds, newcomer = probe.ids[1 : count + 2]
    known = dict.fromkeys(feeds, True)
    members = {feed: Interests(known, known) for feed in feeds}
    more = known | {newcomer: True}
    members[feeds[0]] = Interests(more, more)
    probe.dispatch(events.HostingChanged(probe.own, frozenset(feeds), frozenset(feeds)))
    probe.dispatch(events.InterestsChanged(members))
    for number, feed in enumerate(feeds, 1):
        probe.dispatch(events.Connected(number, feed, False, events.IN_PROCESS, {}))  # type: ignore[arg-type]
        probe.call(number, "ebt", "replicate", args=b'[{"version":3,"format":"classic"}]')
        probe.say(number, dict.fromkeys(feeds, 0), call=-1)
    assert [len(session.claims) for session in probe.node.ebt_sessions()] == [count] * count
    with cProfile.Profile() as profile:
        probe.dispatch(events.InterestsChanged(members | {feeds[1]: Interests(more, more)}))
    return sum(entry.callcount for entry in profile.getstats())


def test_one_members_report_costs_at_most_in_proportion_to_the_members(make_probe: Any) -> None:
    assert calls_for_one_report(make_probe(), 40) < 5 * calls_for_one_report(make_probe(), 10)
