"""Who is told the own addresses, and which addresses of others the core accepts."""

import json
import random
from typing import Any

import pytest

from lichen.feed.content import Contact
from lichen.feed.rooms import tunnel_address
from lichen.gossip import effects, events
from lichen.gossip.calls.addresses import ADDRESSES, ADDRESSES_MAX, BURST_MAX, CHANGE_S
from lichen.gossip.node import Node
from lichen.lab.world.formats import parse_message
from lichen.lab.world.memory import MemoryLog
from lichen.lab.world.peers import lab_feed_id
from lichen.wire.events import Answer, CallKind, OpenCall

OWN, FRIEND, FOLLOWED, FOLLOWER, STRANGER = range(5)
IDS = [lab_feed_id(number) for number in range(5)]
ONION = "a" * 56 + ".onion"


def at(endpoint: str, owner: int = FRIEND) -> str:
    return f"{endpoint}~shs:{IDS[owner][1:45]}"


HOME = at("net:11.0.0.1:8008")
MOVED = at("net:11.0.0.2:8008")
OURS = (at("net:11.0.0.9:8008", OWN),)


@pytest.fixture
def probe(make_probe: Any) -> Any:
    follows = tuple(Contact(IDS[number], IDS[OWN], 1, 1) for number in (FRIEND, FOLLOWER))
    return make_probe(follows=2, contacts=follows)


def tell(probe: Any, connection: int, *addresses: object) -> None:
    probe.call(connection, *ADDRESSES, args=json.dumps([addresses]).encode(), kind=CallKind.ASYNC)
    assert [answer.body for answer in probe.commands(Answer)] == [b"true"]


def told(probe: Any) -> list[tuple[int, list[str]]]:
    return [
        (send.connection, json.loads(send.command.args)[0])
        for send in probe.of(effects.Send, probe.everything)
        if isinstance(send.command, OpenCall) and send.command.name == ADDRESSES
    ]


def book(probe: Any) -> set[str]:
    """Return the addresses that are dialled, which must also be the saved ones."""
    saved = set()
    for effect in probe.everything:
        if isinstance(effect, effects.SaveAddress):
            saved.add(effect.address)
        elif isinstance(effect, effects.ForgetAddress):
            saved.remove(effect.address)
    assert saved == {entry.address for entry in probe.node.snapshot().addresses}
    return saved


def relate(probe: Any, source: int, target: int, value: int) -> None:
    contact = Contact(IDS[source], IDS[target], value, 99)
    probe.dispatch(events.Ingested(None, 0, (), contacts=(contact,)))


def test_only_mutual_follows_are_told_and_only_once_there_is_something(probe: Any) -> None:
    friend, followed, follower, _ = map(probe.connect, (FRIEND, FOLLOWED, FOLLOWER, STRANGER))
    assert told(probe) == []
    for _ in range(2):
        probe.dispatch(events.OwnAddressesChanged(OURS))
    relate(probe, FOLLOWED, OWN, 1)
    relate(probe, OWN, FOLLOWER, 1)
    assert told(probe) == [(connection, [*OURS]) for connection in (friend, followed, follower)]
    relate(probe, FOLLOWED, STRANGER, 1)
    relate(probe, OWN, FOLLOWED, -2)
    probe.dispatch(events.OwnAddressesChanged(()))
    again = probe.connect(FRIEND)
    assert told(probe)[3:] == [(friend, []), (follower, []), (again, [])]


def test_a_private_follow_is_not_revealed(probe: Any) -> None:
    probe.dispatch(events.OwnAddressesChanged(OURS))
    contact = Contact(IDS[OWN], IDS[FOLLOWER], 1, 99, is_private=True)
    probe.dispatch(events.Ingested(None, 0, (), contacts=(contact,)))
    probe.connect(FOLLOWER)
    assert told(probe) == []


def test_a_peer_that_lacks_the_call_is_shown_without_an_error(probe: Any) -> None:
    connection = probe.connect(FRIEND)
    probe.dispatch(events.OwnAddressesChanged(OURS))
    probe.end(connection, probe.opened()[0].call, "no async:lichen,addresses")
    assert [peer.last_error for peer in probe.node.snapshot().peers] == [None]


def test_a_list_replaces_the_last_one_and_is_dialled(probe: Any) -> None:
    typed = at("net:11.0.0.3:8008")
    linked = at("net:11.0.0.4:8008")
    connection = probe.connect(FRIEND)
    probe.dispatch(events.AddressAdded(events.Address(typed, IDS[FRIEND])))
    probe.dispatch(events.AddressAdded(events.Address(linked, IDS[FRIEND], source="invite")))
    others = [at(f"onion:{ONION}:8008"), at("net:2a00::1:8008"), tunnel_address(*IDS[2:0:-1])]
    tell(probe, connection, HOME, typed, linked, *others)
    assert book(probe) == {HOME, typed, linked, *others}
    tell(probe, connection, MOVED)
    assert book(probe) == {MOVED, typed}
    probe.dispatch(events.Disconnected(connection, "closed-by-peer"))
    assert MOVED in {dial.address for dial in probe.of(effects.Dial, probe.out + probe.wait(20))}
    tell(probe, probe.connect(FRIEND))
    assert book(probe) == {typed}


@pytest.mark.parametrize(
    "address",
    [
        *(
            at(f"net:{host}:8008")
            for host in (
                *("127.0.0.1", "::1", "0.0.0.0", "::", "10.0.0.1", "192.168.0.1", "100.64.0.1"),
                *("169.254.0.1", "fe80::1", "fd00::1", "224.0.0.1", "2a00::1%eth0", "0x7f.1"),
                *("::ffff:10.0.0.1", "64:ff9b::a00:1", "2002:a00:1::", "localhost", "example.org"),
            )
        ),
        at("onion:example.org:8008"),
        at("onion:x.onion:8008"),
        at("net:11.0.0.1:0"),
        at("net:11.0.0.1:8008", STRANGER),
        f"{at('net:10.0.0.1:8008')};{HOME}",
        at("unix:/run/socket"),
        tunnel_address(IDS[FOLLOWED], IDS[STRANGER]),
        "",
        7,
        [HOME],
    ],
)
def test_what_is_not_a_public_address_of_the_sender_is_dropped(probe: Any, address: Any) -> None:
    tell(probe, probe.connect(FRIEND), address, MOVED)
    assert book(probe) == {MOVED}


def test_a_list_waits_until_the_follow_is_mutual(probe: Any) -> None:
    for number in (FOLLOWED, FOLLOWER, STRANGER):
        tell(probe, probe.connect(number), at("net:11.0.0.1:8008", number))
    assert book(probe) == set()
    relate(probe, FOLLOWED, OWN, 1)
    assert book(probe) == {at("net:11.0.0.1:8008", FOLLOWED)}


@pytest.mark.parametrize("value", [-1, -2])
@pytest.mark.parametrize("pair", [(OWN, FRIEND), (FRIEND, OWN)])
def test_the_end_of_a_follow_forgets_them(probe: Any, pair: tuple[int, int], value: int) -> None:
    tell(probe, probe.connect(FRIEND), HOME)
    relate(probe, *pair, value)
    assert book(probe) == set()


def test_a_follow_that_ended_between_runs_is_not_dialled() -> None:
    node = Node(IDS[OWN], MemoryLog(IDS[OWN]), random.Random(1), parse_message)
    saved = (events.Address(HOME, IDS[FRIEND], source=events.FROM_FRIEND),)
    contacts = (Contact(IDS[FRIEND], IDS[OWN], 1, 1),)
    emitted = node.handle(events.Started(contacts, saved, hops_max=1, is_guarded=False), 1.0)
    assert effects.ForgetAddress(HOME) in emitted
    assert not any(isinstance(effect, effects.Dial) for effect in emitted)


def test_lists_are_short_and_rare_and_the_last_one_counts(probe: Any) -> None:
    for port in range(2000, 2050):
        addresses = [at(f"net:11.0.0.{host}:{port}") for host in range(1, 20)]
        tell(probe, probe.connect(FRIEND), *addresses)
    assert len(probe.of(effects.SaveAddress, probe.everything)) == BURST_MAX * ADDRESSES_MAX
    probe.wait(CHANGE_S)
    assert book(probe) == set(addresses[:ADDRESSES_MAX])
