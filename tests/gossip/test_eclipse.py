"""One followed account follows many others, who call, hold the slots and claim everything."""

from typing import Any

import pytest

from lichen.feed.content import Contact
from lichen.gossip import effects, events
from lichen.gossip.exchange.notes import encode_note
from lichen.gossip.limits import CONNECTIONS_MAX, STALL_S
from lichen.lab.world.peers import lab_feed_id

ATTACKER = 1
FRIEND = 2
ACCOUNTS = range(100, 100 + CONNECTIONS_MAX)


@pytest.fixture
def victim(make_probe: Any) -> Any:
    attacker = lab_feed_id(ATTACKER)
    contacts = tuple(Contact(attacker, lab_feed_id(number), 1, number) for number in ACCOUNTS)
    return make_probe(follows=6, hops_max=2, contacts=contacts)


def call_with_claim(victim: Any, number: int, sequence: int) -> int:
    connection: int = victim.connect(number, is_client=False)
    victim.call(connection, "ebt", "replicate", args=b'[{"version":3}]')
    victim.say(connection, {victim.ids[FRIEND]: encode_note(sequence, receives=False)}, call=-1)
    return connection


def asked(victim: Any, wait_s: float) -> list[int]:
    """Return the connections that are asked for the friend's feed within some time."""
    request = f'"{victim.ids[FRIEND]}":0'.encode()
    sends = victim.of(effects.Send, victim.wait(wait_s))
    return [send.connection for send in sends if request in b"".join(send.command.items)]


@pytest.mark.parametrize("is_followed", [True, False])
def test_a_friend_or_a_dialled_peer_is_asked_before_more_callers(
    victim: Any, is_followed: bool
) -> None:
    for number in ACCOUNTS[:20]:
        call_with_claim(victim, number, 1000)
    if is_followed:
        honest = call_with_claim(victim, FRIEND, 1)
    else:
        honest = victim.connect_ebt(ACCOUNTS[-1], {FRIEND: encode_note(1, receives=False)})
    assert asked(victim, 2 * STALL_S)[0] == honest


@pytest.mark.parametrize("is_client", [True, False])
def test_replicated_callers_give_way_to_every_friend(victim: Any, is_client: bool) -> None:
    victim.connect(ATTACKER, is_client=False)
    for number in ACCOUNTS[1:]:
        victim.connect(number, is_client=False)
    assert not victim.node.may_connect(victim.ids[ACCOUNTS[0]])
    for friend in (FRIEND, FRIEND + 1):
        victim.connect(friend, is_client=is_client)
        assert victim.closed() == ["gave-way"]
    assert all(
        victim.node.is_reached(victim.ids[number]) for number in (ATTACKER, FRIEND, FRIEND + 1)
    )


def test_replicated_callers_give_way_to_a_room_and_a_requested_stranger(victim: Any) -> None:
    for number in ACCOUNTS:
        victim.connect(number, is_client=False)
    victim.dispatch(events.RoomsChanged((victim.ids[900],)))
    victim.dispatch(events.AddressAdded(events.Address("lab:901", victim.ids[901])))
    for number in (900, 901):
        victim.connect(number)
        assert victim.closed() == ["gave-way"]
