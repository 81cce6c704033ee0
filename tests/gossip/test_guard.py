"""The publishing guard: two peers must hold the newest own message and nothing newer."""

from typing import Any

import orjson
import pytest

from lichen.feed.sites import site_address
from lichen.gossip import effects, events
from lichen.gossip.limits import GUARD_CLAIMS_MAX
from lichen.lab.world.formats import encode_message
from lichen.lab.world.peers import LabPeer
from lichen.lab.world.world import World
from lichen.wire.events import CallKind

pytestmark = pytest.mark.slow


def guards(probe: Any) -> list[Any]:
    return list(probe.of(effects.SaveGuard, probe.everything))


def answer(probe: Any, connection: int, first: int, *messages: bytes) -> None:
    """Wait for the request for own messages from ``first`` on, and answer it."""
    probe.wait(1.0)
    sent = [effect for effect in probe.everything if getattr(effect, "connection", 0) == connection]
    request = [call for call in probe.opened(sent) if b'"live":false' in call.args][-1]
    assert orjson.loads(request.args)[0]["seq"] == first
    probe.give(connection, *messages, call=request.call)
    probe.ingest()
    probe.end(connection, request.call)


def connect_without_ebt(probe: Any, number: int) -> Any:
    connection = probe.connect(number)
    probe.end(connection, 1, "no ebt")
    return connection


def restart(probe: Any, claims: dict[int, int], asked: tuple[int, ...] = ()) -> None:
    saved = tuple((probe.ids[number], claim) for number, claim in claims.items())
    peers = tuple(probe.ids[number] for number in asked)
    probe.dispatch(events.Started((), (), 1, True, peers, own_claims=saved))


@pytest.mark.parametrize(("here", "there"), [(0, (0, 0, 0)), (3, (2, 2, 0)), (3, (3, 2, 1))])
def test_peers_that_lack_the_newest_message_do_not_count(
    make_probe: Any, here: int, there: tuple[int, ...]
) -> None:
    probe = make_probe(is_guarded=True)
    probe.hold(0, here)
    for number, claim in enumerate(there, 1):
        probe.connect_ebt(number, {0: 2 * claim})
    probe.wait(100.0)
    assert probe.node.is_guarded
    assert probe.runs(probe.everything) == []


def test_holders_stop_counting_when_the_feed_grows(make_probe: Any) -> None:
    probe = make_probe(is_guarded=True)
    probe.hold(0, 1)
    first = probe.connect_ebt(1, {0: 2})
    probe.connect_ebt(2, {0: 2})
    probe.give(probe.connect_ebt(3, {0: 4}), probe.message(0, 2))
    probe.ingest()
    probe.wait(30.0)
    assert probe.node.own_feed.holders == [probe.ids[3]]
    answer(probe, first, 2, probe.message(0, 2))  # it got that from elsewhere, and sent no note
    probe.wait(11.0)
    assert not probe.node.is_guarded


def test_own_messages_are_neither_offered_nor_sent_until_it_is_lifted(make_probe: Any) -> None:
    probe = make_probe(is_guarded=True)
    probe.hold(0, 3)
    probe.connect_ebt(1, {0: 2})
    assert probe.notes()[0] // 2 == 1
    args = orjson.dumps([{"id": probe.own, "live": True}])
    old = connect_without_ebt(probe, 2)
    probe.call(old, "createHistoryStream", args=args, kind=CallKind.SOURCE)
    assert probe.runs(probe.everything) == []
    assert probe.runs(probe.dispatch(events.GuardLifted())) == [(0, 2, 3), (0, 1, 3)]


def test_a_fellow_member_learns_that_own_messages_are_withheld(make_probe: Any) -> None:
    probe = make_probe(is_guarded=True)
    probe.hold(0, 3)
    probe.dispatch(events.FellowsChanged({probe.ids[1]: False}))
    probe.connect_ebt(1, {0: 2})
    assert probe.notes()[0] // 2 == 3
    assert probe.runs(probe.everything) == []
    assert probe.runs(probe.dispatch(events.GuardLifted())) == [(0, 2, 3)]


def test_a_peer_with_another_message_at_that_sequence_does_not_count(make_probe: Any) -> None:
    probe = make_probe(is_guarded=True)
    probe.hold(0, 1)
    probe.connect_ebt(1, {0: 2})
    answer(probe, probe.connect_ebt(2, {0: 2}), 1, encode_message(probe.own, 1, {"type": "vote"}))
    probe.wait(30.0)
    assert probe.node.own_feed.holders == [probe.ids[1]]


def test_strangers_cannot_make_the_claims_grow(make_probe: Any) -> None:
    probe = make_probe(is_guarded=True)
    probe.hold(0, 1)
    probe.connect_ebt(1, {0: 2})
    for number in range(10, GUARD_CLAIMS_MAX + 20):
        probe.dispatch(events.Disconnected(probe.connect_ebt(number, {0: 0}), "gone"))
    saved = probe.of(effects.SaveClaims, probe.everything)[-1].claims
    assert (len(saved), saved[probe.ids[1]]) == (GUARD_CLAIMS_MAX, 1)


def test_two_peers_and_quiet_lift_the_guard(make_probe: Any) -> None:
    probe = make_probe(is_guarded=True)
    probe.hold(0, 2)
    probe.connect_ebt(1, {0: 4})
    probe.wait(60.0)
    assert probe.node.is_guarded
    probe.connect_ebt(2, {0: 4})
    probe.wait(9.0)
    assert probe.node.is_guarded
    probe.wait(2.0)
    assert not probe.node.is_guarded
    assert guards(probe)[-1] == effects.SaveGuard(False, (probe.ids[1], probe.ids[2]))
    assert any(
        notice.topic == "guard-lifted" for notice in probe.of(effects.Notify, probe.everything)
    )


def test_a_peer_that_does_not_replicate_the_feed_does_not_count(make_probe: Any) -> None:
    probe = make_probe(is_guarded=True)
    probe.connect_ebt(1, {0: 0})
    probe.connect_ebt(2, {0: -1})
    probe.connect_ebt(3, {1: 4})
    probe.wait(100.0)
    assert probe.node.snapshot().asked_peers == (probe.ids[1],)
    assert probe.node.is_guarded


def test_what_is_claimed_must_have_come(make_probe: Any) -> None:
    probe = make_probe(is_guarded=True)
    first = probe.connect_ebt(1, {0: 4})
    probe.connect_ebt(2, {0: 4})
    probe.wait(5.0)
    assert probe.node.snapshot().asked_peers == ()
    probe.give(first, probe.message(0, 1), probe.message(0, 2))
    probe.ingest()
    assert set(probe.node.snapshot().asked_peers) == {probe.ids[1], probe.ids[2]}
    probe.wait(9.0)
    assert probe.node.is_guarded
    probe.wait(2.0)
    assert not probe.node.is_guarded


def test_a_missing_claim_holds_the_guard_after_its_peer_is_gone(make_probe: Any) -> None:
    probe = make_probe(is_guarded=True)
    probe.hold(0, 1)
    first = probe.connect_ebt(1, {0: 4})
    probe.dispatch(events.Disconnected(first, "gone"))
    probe.connect_ebt(2, {0: 2})
    probe.connect_ebt(3, {0: 2})
    probe.wait(100.0)
    assert probe.node.is_guarded


def test_a_peer_that_left_holds_the_guard_for_a_day_and_no_longer(make_probe: Any) -> None:
    probe = make_probe(is_guarded=True)
    probe.hold(0, 1)
    first = probe.connect_ebt(1, {0: 4})
    probe.dispatch(events.Disconnected(first, "gone"))
    probe.connect_ebt(2, {0: 2})
    probe.connect_ebt(3, {0: 2})
    probe.wait(24 * 3600.0 - 60.0)
    assert probe.node.is_guarded
    probe.wait(120.0)
    assert not probe.node.is_guarded
    (lifted,) = (
        notice
        for notice in probe.of(effects.Notify, probe.everything)
        if notice.topic == "guard-lifted"
    )
    assert "1 that said to have more of it did not come back" in lifted.detail


def test_a_peer_that_came_back_holds_the_guard_again(make_probe: Any) -> None:
    probe = make_probe(is_guarded=True)
    probe.hold(0, 1)
    first = probe.connect_ebt(1, {0: 4})
    probe.dispatch(events.Disconnected(first, "gone"))
    probe.connect_ebt(2, {0: 2})
    probe.connect_ebt(3, {0: 2})
    probe.wait(24 * 3600.0 - 5.0)
    probe.connect_ebt(1, {0: 4})
    probe.wait(20.0)
    assert probe.node.is_guarded


def test_a_liar_does_not_hold_the_guard_for_ever(make_probe: Any) -> None:
    probe = make_probe(is_guarded=True)
    probe.hold(0, 1)
    probe.connect_ebt(1, {0: 2_000})
    probe.connect_ebt(2, {0: 2})
    probe.connect_ebt(3, {0: 2})
    probe.wait(15.0)
    assert probe.node.is_guarded
    probe.wait(60.0)
    assert not probe.node.is_guarded


@pytest.mark.parametrize(
    ("claims", "is_lifted"),
    [({5: 2, 6: 2}, True), ({5: 1, 6: 1}, False), ({5: 2, 6: 2, 7: 3}, False), ({}, False)],
    ids=["holders", "the feed has grown", "one had more", "saved by a release"],
)
def test_claims_of_earlier_runs_count(
    make_probe: Any, claims: dict[int, int], is_lifted: bool
) -> None:
    probe = make_probe()
    probe.hold(0, 2)
    restart(probe, claims, asked=(5, 6))
    probe.wait(11.0)
    assert probe.node.is_guarded is not is_lifted


def test_a_peer_of_an_earlier_run_may_claim_more_now(make_probe: Any) -> None:
    probe = make_probe()
    probe.hold(0, 1)
    restart(probe, {4: 1, 5: 1, 6: 1}, asked=(4, 5, 6))
    probe.connect_ebt(5, {0: 6})
    probe.wait(5.0)
    assert probe.node.snapshot().asked_peers == (probe.ids[4], probe.ids[6])
    probe.wait(8.0)
    assert probe.node.is_guarded


def test_the_user_can_lift_it_at_once(make_probe: Any) -> None:
    probe = make_probe(is_guarded=True)
    probe.dispatch(events.GuardLifted())
    assert not probe.node.is_guarded
    assert guards(probe) == [effects.SaveGuard(False, ())]


def test_own_messages_that_were_lost_raise_the_guard(make_probe: Any) -> None:
    probe = make_probe()
    probe.hold(0, 1)
    first = probe.connect_ebt(1, {0: 4})
    probe.give(first, probe.message(0, 2))
    probe.ingest()
    assert probe.node.is_guarded
    assert guards(probe) == [effects.SaveGuard(True, (probe.ids[1],))]


def test_a_raised_guard_counts_the_peers_that_are_already_connected(make_probe: Any) -> None:
    probe = make_probe()
    probe.hold(0, 1)
    old = probe.connect(2)
    probe.end(old, 1, "no ebt")
    first = probe.connect_ebt(1, {0: 4})
    probe.give(first, probe.message(0, 2))
    probe.ingest()
    probe.wait(30.0)
    assert probe.node.is_guarded, "one answer is not enough"
    answer(probe, old, 2, probe.message(0, 2))
    probe.wait(11.0)
    assert not probe.node.is_guarded


def test_own_messages_that_are_published_do_not(make_probe: Any) -> None:
    probe = make_probe()
    probe.publish()
    assert not probe.node.is_guarded


@pytest.mark.parametrize("speaks_ebt", [False, True])
@pytest.mark.parametrize("sent", [(), (1,), (2,), (2, 3)])
def test_a_peer_without_notes_counts_if_it_sends_just_the_newest_message(
    make_probe: Any, speaks_ebt: bool, sent: tuple[int, ...]
) -> None:
    probe = make_probe(is_guarded=True)
    probe.hold(0, 2)
    probe.connect_ebt(1, {0: 4})
    silent = probe.connect_ebt(2) if speaks_ebt else connect_without_ebt(probe, 2)
    answer(probe, silent, 2, *(probe.message(0, sequence) for sequence in sent))
    assert (probe.ids[2] in probe.node.own_feed.holders) is (2 in sent)
    probe.wait(11.0)
    assert probe.node.is_guarded is (sent != (2,))


def restore(world: World, peer: LabPeer, sequence: int) -> None:
    """Put an old copy of a peer's log back; the guard is up as after an import."""
    peer.stop()
    del peer.log.feeds[peer.id][sequence:]
    peer.log.sync()
    peer.saved_clocks.clear()
    peer.is_guarded = True
    peer.asked_peers = ()
    peer.start()


def test_a_restored_peer_gets_its_feed_back_before_it_publishes() -> None:
    for seed in range(60):
        world = World(seed)
        peers = [world.add_peer() for _ in range(4)]
        for peer in peers:
            peer.follow(*(other for other in peers if other is not peer))
        for first, second in ((0, 1), (0, 2), (1, 2), (2, 3), (0, 3)):
            world.connect(peers[first], peers[second])
        count = world.rng.between(10, 500)
        for _ in range(count):
            peers[0].publish()
        world.run(world.rng.within(0.1, 20.0))
        published = peers[0].has(peers[0])
        known = max(peer.has(peers[0]) for peer in peers[1:])
        restore(world, peers[0], world.rng.between(3, published))
        started = world.now
        while peers[0].node.is_guarded and world.now < started + 100:
            world.run(world.now + 0.5)
        assert not peers[0].node.is_guarded, f"seed {seed}"
        assert world.now - started <= 60.0, f"seed {seed}"
        assert peers[0].has(peers[0]) >= known, f"seed {seed}: a fork"


def sites_probe(make_probe: Any, *hosts: int) -> Any:
    """Return a restored peer whose newest message two peers hold, both found through a site."""
    probe = make_probe(is_guarded=True)
    probe.hold(0, 1)
    site = site_address("https://dan.example", probe.ids[1])
    probe.dispatch(
        events.SitesChanged(
            {probe.ids[1]: (site,)}, frozenset(probe.ids[number] for number in hosts)
        )
    )
    for number, address in enumerate((site, events.AT_OWN_SITE), 1):
        connection = events.ConnectionId(100 + number)
        probe.dispatch(events.Connected(connection, probe.ids[number], True, address, {}))
        probe.give(connection, orjson.dumps({probe.own: 2}))
    probe.wait(30.0)
    assert len(probe.node.own_feed.holders) == 2
    assert probe.node.is_guarded
    return probe


@pytest.mark.parametrize(
    ("hosts", "note", "stays"),
    [((3,), 2, False), ((3,), 0, True), ((3, 4), 2, True), ((), 2, True)],
)
def test_peers_at_sites_count_once_every_host_has_some_of_the_feed(
    make_probe: Any, hosts: tuple[int, ...], note: int, stays: bool
) -> None:
    probe = sites_probe(make_probe, *hosts)
    probe.connect_ebt(3, {0: note})
    probe.wait(11.0)
    assert probe.node.is_guarded is stays


def test_a_peer_at_a_site_counts_once_the_owner_gives_another_address(make_probe: Any) -> None:
    probe = sites_probe(make_probe, 3)
    peer = probe.ids[1]
    probe.dispatch(
        events.AddressAdded(events.Address(site_address("https://dan.example", peer), peer))
    )
    assert probe.node.own_feed.counted_holders == []
    probe.dispatch(
        events.AddressAdded(events.Address(f"net:dan.example:8008~shs:{peer[1:45]}", peer))
    )
    assert probe.node.own_feed.counted_holders == [peer]


def meet_on_wifi(probe: Any, number: int) -> None:
    """Connect a computer that holds the newest own message, after its answer to a beep."""
    peer = probe.ids[number]
    address = f"net:192.168.1.{number}:8008~shs:{peer[1:45]}"
    probe.dispatch(events.FellowHeard(address, peer, 15.0))
    connection = events.ConnectionId(100 + number)
    probe.dispatch(events.Connected(connection, peer, True, address, {}))
    probe.give(connection, orjson.dumps({probe.own: 2}))


def name_computers(probe: Any, *numbers: int, hosts: tuple[int, ...] = ()) -> None:
    computers = frozenset(probe.ids[number] for number in numbers)
    probe.dispatch(events.SitesChanged({}, frozenset(probe.ids[host] for host in hosts), computers))


@pytest.mark.parametrize("hosts", [(), (1,)])
@pytest.mark.parametrize("is_circle_known_first", [True, False])
def test_peers_found_by_beeps_count_once_every_computer_of_the_circle_has_answered(
    make_probe: Any, hosts: tuple[int, ...], is_circle_known_first: bool
) -> None:
    probe = make_probe(is_guarded=True)
    probe.hold(0, 1)
    if is_circle_known_first:
        name_computers(probe, 1, 2, 3, hosts=hosts)
    meet_on_wifi(probe, 1)
    meet_on_wifi(probe, 2)
    name_computers(probe, 1, 2, 3, hosts=hosts)
    probe.wait(100.0)
    assert len(probe.node.own_feed.holders) == 2
    assert probe.node.is_guarded, "the newest message may lie on the third computer"
    meet_on_wifi(probe, 3)
    probe.wait(11.0)
    assert not probe.node.is_guarded


@pytest.mark.parametrize(
    ("caller", "computers", "counts"),
    [
        ("192.168.1.9:40000", (1, 3), False),
        ("192.168.1.9:40000", (3,), True),
        ("8.8.8.8:4", (1, 3), True),
    ],
)
def test_a_circles_computer_that_calls_on_the_local_network_is_not_chosen_either(
    make_probe: Any, caller: str, computers: tuple[int, ...], counts: bool
) -> None:
    probe = make_probe(is_guarded=True)
    probe.hold(0, 1)
    name_computers(probe, *computers)
    connection = events.ConnectionId(101)
    probe.dispatch(events.Connected(connection, probe.ids[1], False, caller, {}))
    session = probe.node._state.sessions[connection]
    probe.node._state.record_own_claim(session, 1, probe.now)
    assert probe.node.own_feed.holders == [probe.ids[1]]
    assert bool(probe.node.own_feed.counted_holders) is counts


def test_beeps_end_the_trust_in_the_hosts_copy_for_peers_at_sites_too(make_probe: Any) -> None:
    probe = sites_probe(make_probe, 3)
    name_computers(probe, 1, 2, 3, 4, hosts=(3,))
    meet_on_wifi(probe, 3)
    probe.wait(100.0)
    assert probe.node.is_guarded


def test_a_host_is_never_released_by_peers_found_by_beeps(make_probe: Any) -> None:
    probe = make_probe(is_guarded=True)
    probe.hold(0, 1)
    name_computers(probe, 1, 2, hosts=(0,))
    meet_on_wifi(probe, 1)
    meet_on_wifi(probe, 2)
    probe.wait(100.0)
    assert probe.node.is_guarded
    probe.dispatch(events.GuardLifted())
    assert not probe.node.is_guarded


def with_fellow_behind(make_probe: Any, *, has: int = 1) -> Any:
    """Return a restored peer with two messages, connected to a fellow who ``has`` fewer."""
    probe = make_probe(is_guarded=True)
    probe.hold(0, 2)
    probe.dispatch(events.FellowsChanged({probe.ids[1]: False}))
    probe.connect_ebt(1, {0: 2 * has})
    return probe


def return_up_to_four(probe: Any) -> None:
    probe.give(probe.connect_ebt(2, {0: 8}), probe.message(0, 3), probe.message(0, 4))
    probe.ingest()


def test_fellows_get_what_came_back_except_the_newest_message(make_probe: Any) -> None:
    probe = with_fellow_behind(make_probe)
    probe.connect_ebt(3, {0: 2})  # no fellow
    return_up_to_four(probe)
    assert probe.runs(probe.everything) == [(0, 2, 3)]
    probe.dispatch(events.FellowsChanged({probe.ids[1]: False, probe.ids[4]: False}))
    probe.connect_ebt(4, {0: 4})
    probe.wait(100.0)
    assert probe.runs(probe.everything) == [(0, 2, 3), (0, 3, 3)]
    assert (probe.node.is_guarded, probe.node.own_feed.holders) == (True, [probe.ids[2]])


def test_restored_messages_go_out_only_once_another_computer_has_shown_them(
    make_probe: Any,
) -> None:
    probe = make_probe(is_guarded=True)
    probe.hold(0, 3)
    probe.dispatch(events.FellowsChanged({probe.ids[1]: False}))
    probe.connect_ebt(1, {0: 2})
    holder = probe.connect_ebt(2, {0: 6})
    assert probe.runs(probe.everything) == []  # the number may be that of another branch
    answer(probe, holder, 3, probe.message(0, 3))
    assert probe.runs(probe.everything) == [(0, 2, 2)]


def test_a_fellow_without_any_own_message_gets_none(make_probe: Any) -> None:
    probe = with_fellow_behind(make_probe, has=0)
    return_up_to_four(probe)
    assert probe.runs(probe.everything) == []
