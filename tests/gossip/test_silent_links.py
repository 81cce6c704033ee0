"""Links that fall silent without a reset are found, replaced, and made again afterwards."""

from typing import Any

import pytest

from lichen.gossip import effects, events, limits
from lichen.gossip.events import Address
from lichen.lab.acceptance.harness import Meter, offer_shuffled, populate, time_until
from lichen.lab.world.peers import LabPeer
from lichen.lab.world.world import World
from lichen.wire.events import OpenCall


def probed(probe: Any, emitted: list[Any]) -> list[int]:
    sent = probe.of(effects.Send, emitted)
    calls = [send for send in sent if isinstance(send.command, OpenCall)]
    return [send.connection for send in calls if send.command.name == ("whoami",)]


def test_quiet_links_are_probed_one_at_a_time_and_in_turn(make_probe: Any) -> None:
    probe = make_probe(probes_links=True)
    dialled = [probe.connect(number) for number in (1, 2)]
    probe.connect(3, is_client=False)
    order = []
    for _ in range(4):
        (connection,) = probed(probe, probe.wait(limits.PROBE_S))
        probe.answer_probe(connection)
        order.append(connection)
    assert order == dialled * 2


def test_one_unanswered_probe_has_all_links_probed(make_probe: Any) -> None:
    probe = make_probe(probes_links=True)
    dead = probe.connect(1)
    alive = probe.connect(2)
    caller = probe.connect(3, is_client=False)
    assert probed(probe, probe.wait(limits.PROBE_S + limits.PATIENCE_S)) == [dead]
    assert probed(probe, probe.wait(limits.SILENT_S + 1)) == [alive, caller]
    probe.answer_probe(alive)
    closed = probe.of(effects.Close, probe.wait(limits.PATIENCE_S + limits.TEST_S_MAX + 1))
    assert [close.connection for close in closed] == [dead, caller]


@pytest.mark.parametrize("is_answered", [False, True])
def test_a_link_is_probed_after_sending_unless_it_replies(
    make_probe: Any, is_answered: bool
) -> None:
    probe = make_probe(probes_links=True)
    connection = probe.connect(1, is_client=False)
    probe.call(connection, "ebt", "replicate", args=b'[{"version":3,"format":"classic"}]')
    probe.say(connection, {probe.own: 0}, call=-1)
    assert not probed(probe, probe.wait(100.0))
    assert probe.of(effects.SendMessages, probe.publish())
    if is_answered:
        probe.say(connection, {probe.own: 2}, call=-1)
    assert probed(probe, probe.wait(limits.REPLY_S)) == ([] if is_answered else [connection])


def test_a_stranger_cannot_cause_probes(make_probe: Any) -> None:
    probe = make_probe(probes_links=True)
    probe.connect(1, is_client=False)
    connection = probe.connect(50, is_client=False)
    probe.call(connection, "ebt", "replicate", args=b'[{"version":3,"format":"classic"}]')
    probe.say(connection, {probe.own: 0}, call=-1)
    probe.wait(100.0)
    assert probe.of(effects.SendMessages, probe.publish())
    assert not probed(probe, probe.wait(100.0))


def test_waking_shortens_a_routine_probe(make_probe: Any) -> None:
    probe = make_probe(probes_links=True)
    probe.connect(1)
    assert probed(probe, probe.wait(limits.PROBE_S))
    assert not probed(probe, probe.dispatch(events.Resumed()))
    assert probe.of(effects.Close, probe.wait(limits.TEST_S_MAX))


@pytest.mark.parametrize("event", [events.PeerDismissed, events.AddressForgotten])
def test_a_lost_peer_that_the_user_gave_up_is_not_redialled(make_probe: Any, event: Any) -> None:
    probe = make_probe(probes_links=True)
    probe.dispatch(events.AddressAdded(Address("lab:1", probe.ids[1])))
    probe.connect(1)
    assert probe.of(effects.Dial, probe.wait(60.0))
    probe.dispatch(event(probe.ids[1] if event is events.PeerDismissed else "lab:1"))
    assert not probe.of(effects.Dial, probe.wait(600.0))


def friends(seed: int, size: int) -> tuple[World, list[LabPeer]]:
    """Return friends of the first peer, which alone knows addresses."""
    others = range(1, size)
    world = populate(seed, {0: others, **{number: [0] for number in others}}, [None] * size)
    offer_shuffled(world.peers[0], world.peers[1:])
    for peer in world.peers:
        peer.start()
    world.run(60.0)
    return world, world.peers


def test_a_slow_line_with_a_full_buffer_is_not_taken_for_dead() -> None:
    world, (author, reader) = friends(1, 2)
    (end,) = author.ends.values()
    end.pipe.bytes_per_s = limits.SLOW_LINE_BYTES_PER_S
    for _ in range(300):
        author.publish({"type": "post", "text": "x" * 500})
    world.run(600.0)
    assert reader.has(author) == 300
    assert author.node.snapshot().close_reasons == {}


@pytest.mark.parametrize(("outage_s", "wait_s_max"), [(1_080.0, 30.0), (8_040.0, 170.0)])
def test_lost_peers_are_back_soon_after_their_route(outage_s: float, wait_s_max: float) -> None:
    world, (laptop, *others) = friends(2, 5)
    for other in others:
        other.vanish()
    world.run(world.now + outage_s)
    for other in others:
        other.crash()
        other.start()
        other.publish()
    assert time_until(world, lambda: all(map(laptop.has, others)), 600.0) < wait_s_max


def test_a_friend_who_is_gone_for_good_costs_few_dials() -> None:
    world, (laptop, other) = friends(3, 2)
    other.vanish()
    meter = Meter(laptop)
    world.run(86_400.0)
    first_day = meter.dials.total()
    world.run(2 * 86_400.0)
    assert first_day < 400
    assert meter.dials.total() - first_day < 170
