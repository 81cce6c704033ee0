"""Probes and redials after sleep or a change of network."""

import random
from typing import Any

import pytest

from lichen.gossip import effects, events
from lichen.gossip.connections.schedule import Schedule
from lichen.gossip.events import Address
from lichen.gossip.limits import TEST_S_MAX
from lichen.lab.world.peers import lab_feed_id


def address(number: int, *, place: str = "") -> Address:
    return Address(f"lab:{number}{place}", lab_feed_id(number))


OCCASIONS = (events.Resumed(), events.NetworkChanged(is_online=True))


@pytest.mark.parametrize("occasion", OCCASIONS)
def test_a_peer_that_fails_its_probe_is_closed_and_redialled(
    make_probe: Any, occasion: Any
) -> None:
    probe = make_probe()
    probe.dispatch(events.AddressAdded(address(5)))
    probe.dispatch(events.AddressAdded(address(6)))
    dead = probe.connect(5)
    alive = probe.connect(6)
    probe.wait(100.0)
    probe.dispatch(occasion)
    probe.answer_probe(alive)
    assert not probe.of(effects.Close, probe.wait(TEST_S_MAX - 1.0))
    emitted = probe.wait(1.0)
    assert [(close.connection, close.reason) for close in probe.of(effects.Close, emitted)] == [
        (dead, "no-answer")
    ]
    assert [dial.address for dial in probe.of(effects.Dial, emitted)] == ["lab:5"]
    assert not probe.of(effects.Close, probe.wait(100.0)), "the other one is in no doubt"


def test_a_refusal_answers_the_probe_and_is_no_error(make_probe: Any) -> None:
    probe = make_probe()
    connection = probe.connect(5)
    probe.dispatch(events.Resumed())
    probe.answer_probe(connection)
    (peer,) = probe.node.snapshot().peers
    assert peer.last_error is None


def test_a_busy_peer_may_answer_its_probe_later(make_probe: Any) -> None:
    probe = make_probe()
    connection = probe.connect(5)
    probe.dispatch(events.Resumed())
    for step in range(20):
        probe.wait(TEST_S_MAX - 1.0)
        if step % 2:
            probe.say(connection, {})
        else:
            probe.dispatch(events.Drained(connection, 0))
    assert not probe.of(effects.Close, probe.everything)
    assert probe.of(effects.Close, probe.wait(TEST_S_MAX))


@pytest.mark.parametrize("is_probed", [True, False])
def test_a_deadline_is_over_when_its_time_has_come(make_probe: Any, is_probed: bool) -> None:
    """Rounding must not make a core wake itself forever at one instant."""
    for step in range(200):
        probe = make_probe()
        probe.now += step / 7 + 0.001
        probe.connect(5)
        if is_probed:
            probe.dispatch(events.Resumed())
        while not probe.of(effects.Close):
            before = probe.now
            (*_, wake) = probe.of(effects.WakeAt, probe.everything)
            probe.now = wake.at
            probe.dispatch(events.Woke())
            assert probe.now > before


def test_asking_for_a_connected_peer_waits_for_a_probe(make_probe: Any) -> None:
    probe = make_probe()
    connection = probe.connect(5)
    assert probe.node.is_reached(probe.ids[5])
    probe.dispatch(events.AddressAdded(address(5)))
    assert not probe.node.is_reached(probe.ids[5])
    assert probe.of(effects.Reached, probe.answer_probe(connection)) == [
        effects.Reached(probe.ids[5])
    ]
    assert probe.node.is_reached(probe.ids[5])
    probe.dispatch(events.AddressAdded(address(5)))
    assert probe.of(effects.Dial, probe.wait(TEST_S_MAX)) != [], "dead: dialled at once"
    assert not probe.node.is_reached(probe.ids[5])


@pytest.mark.parametrize("has_answered", [True, False])
def test_a_request_for_a_connected_peer_ends_with_its_answer(
    make_probe: Any, has_answered: bool
) -> None:
    """A newcomer asks for the steward again, who hangs up much later, after a removal."""
    probe = make_probe(follows=0)
    unsaved = events.AddressAdded(Address("lab:5", lab_feed_id(5), autoconnect=False))
    probe.dispatch(unsaved)
    connection = probe.connect(5)
    probe.dispatch(unsaved)
    if has_answered:
        probe.answer_probe(connection)

    emitted = [*probe.dispatch(events.Disconnected(connection, "closed-by-peer")), *probe.wait(10)]
    dialled = [dial.address for dial in probe.of(effects.Dial, emitted)]
    assert dialled == ([] if has_answered else ["lab:5"])


def test_being_offline_is_no_failure_of_a_peer(make_probe: Any) -> None:
    probe = make_probe()
    probe.dispatch(events.AddressAdded(address(5)))
    probe.dispatch(events.DialFailed("lab:5", "connection-refused"))
    probe.dispatch(events.NetworkChanged(is_online=False))
    notices = []
    for _ in range(10):
        while not probe.of(effects.Dial):
            probe.dispatch(events.Woke(), after_s=1.0)
        notices += probe.of(
            effects.Notify, probe.dispatch(events.DialFailed("lab:5", "unknown-host"))
        )
    (known,) = probe.node.snapshot().addresses
    assert known.failures == 1
    assert len(notices) == 1, "people hear of it once"
    assert known.next_at is not None
    assert known.next_at > probe.now + 10.0, "nor is the battery emptied"
    probe.dispatch(events.NetworkChanged(is_online=True))
    assert [dial.address for dial in probe.of(effects.Dial)] == ["lab:5"]


def test_a_dial_without_a_network_does_not_grow_the_backoff() -> None:
    schedule = Schedule(random.Random(1))
    schedule.add(address(1), 0.0)
    now = 0.0
    for _ in range(20):
        (entry,) = schedule.take_due(now, lambda _: True)
        schedule.failed(entry.address, "no-way-there", now)
        assert entry.next_at - now < 100.0
        now = entry.next_at
    assert entry.failures == 0


def test_a_dial_restarts_after_a_change_of_network(make_probe: Any) -> None:
    probe = make_probe()
    probe.dispatch(events.AddressAdded(address(5)))
    probe.wait(3.0)
    probe.dispatch(events.NetworkChanged(is_online=True))
    assert [dial.address for dial in probe.of(effects.Dial)] == ["lab:5"]


def test_a_dial_that_the_user_asks_for_starts_at_once(make_probe: Any) -> None:
    probe = make_probe()
    book = tuple(address(number) for number in range(1, 101))
    emitted = probe.dispatch(events.Started((), book, 1, is_guarded=False))
    assert len(probe.of(effects.Dial, emitted)) == 8
    for entry in (address(200), address(99), address(1), address(1, place="b")):
        probe.dispatch(events.AddressAdded(entry))
        assert entry.address in [dial.address for dial in probe.of(effects.Dial)]
    probe.dispatch(events.DialFailed("lab:200", "no"))
    assert not probe.of(effects.Dial), "the others have no more room than before"


def test_peers_that_answered_last_time_are_dialled_first(make_probe: Any) -> None:
    probe = make_probe(follows=0)
    dead = [Address(f"lab:{n}", lab_feed_id(n), failures=7) for n in range(1, 101)]
    emitted = probe.dispatch(events.Started((), (*dead, address(200)), 1, is_guarded=False))
    assert probe.of(effects.Dial, emitted)[0].address == "lab:200"


def test_a_silent_address_does_not_hold_up_the_next_one_of_its_peer(make_probe: Any) -> None:
    probe = make_probe()
    book = (address(5, place="a"), address(5, place="b"), address(5, place="c"))
    emitted = probe.dispatch(events.Started((), book, 1, is_guarded=False))
    assert [dial.address for dial in probe.of(effects.Dial, emitted)] == ["lab:5a"]
    assert [dial.address for dial in probe.of(effects.Dial, probe.wait(1.0))] == ["lab:5b"]
    probe.dispatch(events.Connected(events.ConnectionId(1), probe.ids[5], True, "lab:5b", {}))
    assert not any(entry.is_dialling for entry in probe.node.snapshot().addresses)


def test_pings_carry_the_time_of_a_clock_that_was_set(make_probe: Any) -> None:
    probe = make_probe()
    connection = probe.connect(5, is_client=False)
    probe.dispatch(events.ClockSet(1_000_000_000.0))
    probe.call(connection, "gossip", "ping")
    probe.give(connection, b"1", call=-1)
    (answer,) = probe.of(effects.Send)
    assert answer.command.items == (b"%d" % (1_000_000_000 + int(probe.now * 1000)),)
