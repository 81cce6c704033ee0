"""The core in a room: whom it dials and admits, and what a room that lies can cause."""

from typing import Any

import pytest

from lichen.feed.content import Contact
from lichen.feed.rooms import tunnel_address
from lichen.gossip import effects, events
from lichen.gossip.limits import (
    ATTENDANTS_MAX,
    CONNECTIONS_MAX,
    EBT_ANSWER_S_MAX,
    UNNAMED_HANDSHAKES_MAX,
)
from lichen.lab.world.peers import lab_feed_id
from lichen.wire.events import AnswerReceived, BodyType, CallKind

ROOM = 900
STRANGER = 901
LIKE_GO = b'{"name":"go","membership":true,"features":["tunnel","httpAuth","httpInvite"]}'


class Visit:
    def __init__(self, probe: Any) -> None:
        self.probe = probe
        self.room = probe.ids[ROOM]
        probe.dispatch(events.RoomsChanged((self.room,)))
        self.connection = probe.connect(ROOM)
        ping, metadata = probe.opened()
        assert (ping.name, metadata.name) == (("gossip", "ping"), ("room", "metadata"))
        probe.receive(self.connection, AnswerReceived(metadata.call, BodyType.JSON, LIKE_GO))
        (self.listing,) = probe.opened()
        assert self.listing.name == ("room", "attendants")

    def say(self, notice: object) -> list[str]:
        self.probe.say(self.connection, notice, call=self.listing.call)
        return [dial.address for dial in self.probe.of(effects.Dial)]


@pytest.fixture
def visit(make_probe: Any) -> Visit:
    return Visit(make_probe(follows=1))


def test_of_a_crowd_only_friends_are_dialled(visit: Visit) -> None:
    crowd = [lab_feed_id(number) for number in range(ATTENDANTS_MAX + 100)]
    assert visit.say({"type": "state", "ids": crowd}) == [tunnel_address(visit.room, crowd[1])]
    assert 10_000 < len(visit.probe.node.room(visit.room).attendants) <= ATTENDANTS_MAX
    assert len(visit.probe.node.snapshot().addresses) == 1


def test_a_friend_is_dialled_for_as_long_as_they_are_there(visit: Visit) -> None:
    probe = visit.probe
    joined = {"type": "joined", "id": visit.probe.ids[1]}
    (address,) = visit.say(joined)
    for _ in range(40):
        probe.dispatch(events.DialFailed(address, "no-answer"))
        while not visit.say(joined):
            assert probe.node.snapshot().addresses
            probe.now += 20
    probe.dispatch(events.DialFailed(address, "no-answer"))
    visit.say({"type": "left", "id": probe.ids[1]})
    assert probe.node.snapshot().addresses == ()


def test_following_an_attendant_admits_and_dials_them(visit: Visit) -> None:
    probe = visit.probe
    peer = visit.probe.ids[STRANGER]
    assert visit.say({"type": "joined", "id": peer}) == []
    assert not probe.node.may_tunnel(visit.room, peer)
    probe.dispatch(events.Ingested(None, 0, (), contacts=(Contact(probe.own, peer, 1, 9),)))
    assert probe.node.may_tunnel(visit.room, peer)
    assert [dial.peer for dial in probe.of(effects.Dial, probe.wait(2))] == [peer]


def test_nonsense_is_ignored_and_a_flood_ends_the_connection(visit: Visit) -> None:
    for notice in (b"\xff", b"[" * 9000, None, 7, [1], ["x"], {"type": "joined", "id": "@"}):
        assert visit.say(notice) == []
    assert visit.probe.node.room(visit.room).attendants == ()
    visit.probe.give(visit.connection, *[b"[]"] * 10_000, call=visit.listing.call)
    assert visit.probe.closed() == ["room-flood"]


def test_only_joined_rooms_open_tunnels(visit: Visit) -> None:
    probe = visit.probe
    args = f'[{{"target":"{probe.own}","origin":"{probe.ids[1]}"}}]'.encode()
    assert not probe.of(effects.Relay, probe.call(probe.connect(1), "tunnel", "connect", args=args))
    assert probe.of(effects.Relay, probe.call(visit.connection, "tunnel", "connect", args=args))
    probe.dispatch(events.RoomsChanged(()))
    assert visit.say([probe.ids[1]]) == []
    probe.call(visit.connection, "tunnel", "connect", args=args, number=-2)
    assert not probe.of(effects.Relay)


def test_a_silent_room_is_closed(visit: Visit) -> None:
    assert visit.probe.closed(visit.probe.wait(70)) == ["no-answer"]


def test_a_room_does_not_give_way(visit: Visit) -> None:
    for number in range(CONNECTIONS_MAX - 1):
        visit.probe.connect(100 + number, is_client=False)
    visit.probe.connect(1, is_client=False)
    (closed,) = visit.probe.of(effects.Close)
    assert closed.connection != visit.connection


@pytest.mark.parametrize("is_blocked", [True, False])
def test_a_fellow_is_welcome_until_blocked_or_gone(visit: Visit, is_blocked: bool) -> None:
    probe = visit.probe
    peer = visit.probe.ids[STRANGER]
    visit.say({"type": "joined", "id": peer})
    (dial,) = probe.of(effects.Dial, probe.dispatch(events.FellowsChanged({peer: False})))
    assert dial.peer == peer
    assert probe.node.may_tunnel(visit.room, peer)
    probe.dispatch(events.DialFailed(dial.address, "no-answer"))
    block = events.Ingested(None, 0, (), contacts=(Contact(probe.own, peer, -1, 9),))
    probe.dispatch(block if is_blocked else events.FellowsChanged({}))
    assert not probe.node.may_tunnel(visit.room, peer)
    assert probe.of(effects.Dial, probe.wait(5)) == []
    assert probe.node.snapshot().addresses == ()


def contact(probe: Any, author: int, target: int, value: int, sequence: int = 9) -> events.Event:
    edge = Contact(probe.ids[author], probe.ids[target], value, sequence)
    return events.Ingested(None, 0, (), contacts=(edge,))


def calls_after(probe: Any, event: events.Event) -> list[str]:
    emitted = probe.dispatch(event) + probe.wait(EBT_ANSWER_S_MAX + 2)
    return [call.name[0] for call in probe.opened(emitted) if call.name != ("whoami",)]


@pytest.mark.parametrize("is_client", [True, False])
@pytest.mark.parametrize("cause", ["follow", "hops", "group", "no room"])
def test_replication_with_a_room_starts_on_the_open_connection(
    make_probe: Any, cause: str, is_client: bool
) -> None:
    probe = make_probe(follows=1)
    probe.dispatch(events.RoomsChanged((probe.ids[ROOM],)))
    probe.connect(ROOM, is_client=is_client)
    assert calls_after(probe, contact(probe, 1, ROOM, 1)) == []
    event = {
        "follow": contact(probe, 0, ROOM, 1),
        "hops": events.HopsChanged(2),
        "group": events.MembersChanged((probe.ids[ROOM],)),
        "no room": events.RoomsChanged(()),
    }[cause]
    assert calls_after(probe, event)[0] == ("ebt" if is_client else "createHistoryStream")


@pytest.mark.parametrize("is_client", [True, False])
def test_a_room_that_replicates_keeps_its_session_until_blocked(
    make_probe: Any, is_client: bool
) -> None:
    probe = make_probe(follows=1)
    probe.dispatch(events.RoomsChanged((probe.ids[ROOM],)))
    connection = probe.connect(ROOM, is_client=is_client)
    probe.call(connection, "ebt", "replicate", args=b'[{"version":3}]')
    probe.say(connection, {probe.ids[ROOM]: 0, probe.own: 1}, call=-1)
    for sequence, (value, note) in enumerate([(1, 0), (-2, -1), (1, 0)], 9):
        emitted = probe.dispatch(contact(probe, 0, ROOM, value, sequence)) + probe.wait(2)
        assert probe.notes(emitted, call=-1) == {ROOM: note}
        assert not probe.opened(emitted)
    emitted = probe.dispatch(contact(probe, 0, ROOM, -1, 20)) + probe.wait(2)
    assert probe.closed(emitted) == ["blocked"]


def is_let_in(visit: Visit, number: int, origin: str = "", connection: int = 0) -> bool:
    probe = visit.probe
    portal = connection or visit.connection
    args = f'[{{"target":"{probe.own}"{origin}}}]'.encode()
    probe.call(portal, "tunnel", "connect", args=args, number=-number)
    return bool(probe.of(effects.Relay))


def test_an_origin_is_checked_if_the_room_names_one(visit: Visit) -> None:
    probe = visit.probe
    probe.dispatch(contact(probe, 0, STRANGER, -1))
    assert is_let_in(visit, 1)
    assert not is_let_in(visit, 2, f',"origin":"{probe.ids[STRANGER]}"')
    assert not is_let_in(visit, 3, ',"origin":[]')
    assert not is_let_in(visit, 1, connection=probe.connect(1))


def test_handshakes_without_an_origin_are_limited(visit: Visit) -> None:
    assert all(is_let_in(visit, 1 + number) for number in range(UNNAMED_HANDSHAKES_MAX))
    assert not is_let_in(visit, 100)
    visit.probe.dispatch(events.CallDropped(visit.connection, -1))
    friend = visit.probe.ids[1]
    connection = events.ConnectionId(9)
    address = tunnel_address(visit.room, friend)
    visit.probe.dispatch(events.Connected(connection, friend, False, address, {}))
    assert [is_let_in(visit, number) for number in (101, 102, 103)] == [True, True, False]


@pytest.mark.parametrize(
    ("target", "after_s", "is_learned"), [(2, 1, True), (2, 9, False), (1, 1, False)]
)
def test_a_room_that_hangs_up_is_not_asked_for_absent_peers_again(
    visit: Visit, target: int, after_s: int, is_learned: bool
) -> None:
    probe = visit.probe
    args = f'[{{"target":"{visit.probe.ids[target]}"}}]'.encode()
    visit.say([probe.ids[1]])
    probe.dispatch(events.CallRequested(visit.room, ("tunnel", "connect"), args, CallKind.DUPLEX))
    probe.dispatch(events.Disconnected(visit.connection, "connection-reset"), after_s=after_s)
    again = Visit(probe)
    assert probe.node.is_absent(visit.room, probe.ids[2]) == is_learned
    again.say([probe.ids[2]])
    assert not probe.node.is_absent(visit.room, probe.ids[2])
