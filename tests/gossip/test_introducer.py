"""The core as an introducer and as its friend: who is listed, connected and dialled."""

from typing import Any

import orjson
import pytest

from lichen.feed.content import Contact
from lichen.feed.rooms import tunnel_address
from lichen.gossip import effects, events, limits
from lichen.gossip.calls import introducer
from lichen.gossip.calls.introducer import BUSY, INTRODUCE, UNKNOWN, USED_UP
from lichen.gossip.connections.attendance import Presence
from lichen.wire.events import CallKind, SendItems

FOLLOW = 1
BLOCK = -1
NEITHER = -2
OFFER = -7
"""The number of an introducer's call to the core."""


class Scene:
    """A core that follows nobody yet. It has the number 0."""

    def __init__(self, probe: Any) -> None:
        self.probe = probe
        self.ids = probe.ids
        self.connections: dict[int, Any] = {}
        self._count = 100

    def edge(self, source: int, target: int, value: int = FOLLOW, **more: bool) -> None:
        self._count += 1
        contact = Contact(self.ids[source], self.ids[target], value, self._count, **more)
        self.probe.dispatch(events.Ingested(None, 0, (), contacts=(contact,)))

    def befriend(self, *pairs: tuple[int, int]) -> None:
        for first, second in pairs:
            self.edge(first, second)
            self.edge(second, first)

    def connect(self, number: int, address: str = "lab:1", *, is_client: bool = False) -> None:
        self._count += 1
        connection = self.connections[number] = events.ConnectionId(self._count)
        self.probe.dispatch(events.Connected(connection, self.ids[number], is_client, address, {}))

    def sent(self, number: int) -> list[Any]:
        sends = self.probe.of(effects.Send, self.probe.everything)
        return [send.command for send in sends if send.connection == self.connections[number]]

    def offers(self, number: int) -> list[int]:
        return [
            command.call
            for command in self.sent(number)
            if getattr(command, "name", 0) == INTRODUCE
        ]

    def attend(self, *numbers: int) -> None:
        for number in numbers:
            self.befriend((0, number))
            self.connect(number)
            self.probe.say(self.connections[number], [self.ids[99]], call=self.offers(number)[-1])

    def lists(self, number: int) -> list[list[int]]:
        items = [command for command in self.sent(number) if isinstance(command, SendItems)]
        listings = [
            orjson.loads(command.items[0])
            for command in items
            if command.call in self.offers(number)
        ]
        return [[self.ids.index(feed) for feed in listing["ids"]] for listing in listings]

    def tunnel(self, origin: int, target: int, /, **more: object) -> str | None:
        """Ask for a tunnel; return the refusal."""
        self._count += 1
        args = orjson.dumps([{"target": self.ids[target], **more}])
        probe = self.probe
        connection = self.connections[origin]
        probe.call(connection, "tunnel", "connect", args=args, number=-self._count)
        assert bool(probe.of(effects.JoinCalls)) != bool(probe.errors())
        return next(iter(probe.errors()), None)

    def be_offered(self, number: int) -> None:
        self.probe.call(self.connections[number], *INTRODUCE, number=OFFER)

    def be_told(self, number: int, *present: int, is_used_up: bool = False) -> list[str]:
        notice = {"type": "state", "ids": [self.ids[n] for n in present], "usedUp": is_used_up}
        self.probe.say(self.connections[number], notice, call=OFFER)
        return [dial.address for dial in self.probe.of(effects.Dial)]


@pytest.fixture
def scene(make_probe: Any) -> Scene:
    return Scene(make_probe(follows=0))


@pytest.fixture
def serving(scene: Scene) -> Scene:
    """Return an introducer with three friends, of whom 1 and 2 follow each other."""
    scene.probe.dispatch(events.IntroducingChanged(is_on=True))
    scene.befriend((1, 2))
    scene.attend(1, 2, 3)
    return scene


def test_nothing_is_offered_until_it_is_chosen(scene: Scene) -> None:
    scene.befriend((0, 1))
    scene.connect(1)
    assert scene.offers(1) == []
    scene.probe.dispatch(events.IntroducingChanged(is_on=True))
    assert len(scene.offers(1)) == 1


def test_only_public_mutual_follows_get_an_offer(serving: Scene) -> None:
    serving.edge(0, 4)
    serving.edge(5, 0)
    serving.edge(0, 6, is_private=True)
    serving.edge(6, 0)
    serving.befriend((0, 7), (6, 1))
    for number in (4, 5, 6, 8):
        serving.connect(number)
    serving.connect(7, tunnel_address(serving.ids[1], serving.ids[7]))
    for number in (4, 5, 6, 7, 8):
        assert serving.offers(number) == []
        assert "could not connect" in str(serving.tunnel(number, 1, invite=serving.ids[99]))
    serving.edge(0, 6)
    assert len(serving.offers(6)) == 1


def test_it_does_not_answer_as_a_room(serving: Scene) -> None:
    for name in (("room", "metadata"), ("tunnel", "isRoom")):
        serving.probe.call(serving.connections[1], *name, kind=CallKind.ASYNC)
        assert "not in list of allowed methods" in serving.probe.errors()[0]


def test_a_peer_that_does_not_know_the_call_is_left_alone(serving: Scene) -> None:
    serving.befriend((0, 4), (1, 4))
    serving.connect(4)
    serving.probe.end(serving.connections[4], serving.offers(4)[0], "muxrpc: no such command")
    before = len(serving.sent(4))
    serving.attend(5)
    assert len(serving.sent(4)) == before
    assert (serving.lists(1)[-1], serving.tunnel(1, 4)) == ([2], UNKNOWN)
    assert {peer.last_error for peer in serving.probe.node.snapshot().peers} == {None}


def test_only_those_who_follow_each_other_see_and_reach_each_other(serving: Scene) -> None:
    serving.edge(3, 1)
    assert [serving.lists(number) for number in (1, 2, 3)] == [[[], [2]], [[1]], [[]]]
    assert [serving.tunnel(*pair) for pair in ((3, 1), (1, 3), (3, 9), (3, 3))] == [UNKNOWN] * 4
    serving.edge(1, 3)
    assert (serving.lists(1)[-1], serving.lists(3)[-1]) == ([2, 3], [1])
    assert serving.tunnel(3, 1, origin=serving.ids[2]) is None
    assert orjson.loads(serving.sent(1)[-1].args)[0]["origin"] == serving.ids[3]
    serving.probe.dispatch(events.Disconnected(serving.connections[3], "closed-by-peer"))
    assert serving.lists(1)[-1] == [2]


@pytest.mark.parametrize("value", [NEITHER, BLOCK])
@pytest.mark.parametrize("edge", [(1, 2), (2, 1), (0, 2), (2, 0)])
def test_an_unfollow_or_a_block_ends_a_tunnel_at_once(
    serving: Scene, edge: tuple[int, int], value: int
) -> None:
    assert serving.tunnel(1, 2) is None
    serving.edge(*edge, value)
    ends = serving.probe.of(effects.Relay)
    assert {end.connection for end in ends} == {serving.connections[1], serving.connections[2]}
    assert (serving.lists(1)[-1], serving.tunnel(1, 2)) == ([], UNKNOWN)


def test_a_guest_needs_the_key_of_a_link_and_must_not_be_blocked(serving: Scene) -> None:
    for invented in (serving.ids[98], [], None):
        assert serving.tunnel(3, 1, invite=invented) == UNKNOWN
    assert serving.tunnel(3, 1, invite=serving.ids[99]) is None
    serving.edge(1, 3, BLOCK)
    assert serving.probe.errors() == [UNKNOWN] * 2
    assert serving.tunnel(3, 1, invite=serving.ids[99]) == UNKNOWN


def test_a_used_up_limit_ends_and_refuses_tunnels(serving: Scene) -> None:
    serving.tunnel(1, 2)
    serving.probe.dispatch(events.IntroducingChanged(is_on=True, is_used_up=True))
    assert serving.probe.errors() == [USED_UP] * 2
    assert serving.tunnel(1, 2) == USED_UP
    serving.probe.dispatch(events.IntroducingChanged(is_on=True))
    assert serving.tunnel(1, 2) is None


def test_open_tunnels_are_limited(serving: Scene) -> None:
    def fill(*pairs: tuple[int, int]) -> int:
        refusals = [serving.tunnel(*pair, invite=serving.ids[99]) for pair in pairs * 4]
        assert set(refusals) == {None, BUSY}
        return refusals.count(None)

    serving.attend(*range(4, 50))
    pair = fill((1, 2), (2, 1))
    assert pair == introducer.PAIR_TUNNELS_MAX
    friend = fill(*((3, number) for number in range(4, 50)))
    assert friend == introducer.FRIEND_TUNNELS_MAX
    assert pair + friend + fill(*((n, n + 1) for n in range(4, 49))) == introducer.TUNNELS_MAX
    last = serving.probe.of(effects.JoinCalls, serving.probe.everything)[-1]
    serving.probe.dispatch(events.CallDropped(last.connection, last.event.call))
    serving.probe.dispatch(events.CallDropped(last.target, last.call))
    assert serving.tunnel(2, 49, invite=serving.ids[99]) is None


def test_a_friend_cannot_flood_another_with_calls(serving: Scene) -> None:
    for _ in range(introducer.TUNNELS_BURST):
        assert serving.tunnel(1, 2) is None
        (joined,) = serving.probe.of(effects.JoinCalls)
        serving.probe.end(joined.connection, joined.event.call)
        serving.probe.end(joined.target, joined.call)
    assert (serving.tunnel(1, 2), serving.tunnel(2, 1)) == (BUSY, None)
    serving.probe.wait(introducer.TUNNEL_S)
    assert serving.tunnel(1, 2) is None


@pytest.mark.parametrize("item", [b"\xff", b"[" * 9000, b"[[1]]", b'{"name":"Error"}', b"true"])
def test_nonsense_is_no_acceptance(serving: Scene, item: bytes) -> None:
    serving.befriend((0, 4))
    serving.connect(4)
    serving.probe.say(serving.connections[4], item, call=serving.offers(4)[0])
    assert serving.lists(4) == []


@pytest.fixture
def friend(scene: Scene) -> Scene:
    """Return a core that has accepted 1 as its introducer, and follows 2."""
    scene.befriend((0, 1), (0, 2))
    scene.probe.wait(1)
    scene.connect(1, is_client=True)
    scene.be_offered(1)
    return scene


def test_friends_are_dialled_through_an_introducer_that_is_no_room(friend: Scene) -> None:
    node = friend.probe.node
    ids = friend.ids
    assert friend.be_told(1, 2, 9) == [tunnel_address(ids[1], ids[2])]
    assert node.introduced_addresses() == (tunnel_address(ids[1], ids[0]),)
    assert (node.may_tunnel(ids[1], ids[2]), node.may_tunnel(ids[1], ids[9])) == (True, False)
    assert node.room(ids[1]).presence is Presence.AWAY
    assert [entry.source for entry in node.snapshot().addresses] == ["introducer"]
    friend.be_told(1, 2, is_used_up=True)
    assert node.introduced_addresses() == ()


def test_offers_of_strangers_of_private_follows_and_in_tunnels_are_refused(friend: Scene) -> None:
    friend.edge(0, 3, is_private=True)
    friend.connect(2, tunnel_address(friend.ids[1], friend.ids[2]))
    friend.connect(3)
    friend.connect(4)
    for number in (2, 3, 4):
        friend.be_offered(number)
        assert friend.probe.errors() == [UNKNOWN]
    assert list(friend.probe.node.introducers()) == [friend.ids[1]]


def test_an_unfollowed_introducer_is_left(friend: Scene) -> None:
    (address,) = friend.be_told(1, 2)
    friend.probe.dispatch(events.DialFailed(address, UNKNOWN))
    friend.edge(0, 1, NEITHER, is_private=True)
    assert UNKNOWN in friend.probe.errors(friend.probe.wait(0.2))
    assert not friend.probe.node.introducers()
    assert friend.probe.node.snapshot().addresses == ()


def test_nonsense_of_an_introducer_is_ignored(friend: Scene) -> None:
    for item in (b"\xff", b"[" * 9000, b"7", b'{"type":"state","ids":["x"],"usedUp":3}'):
        friend.probe.say(friend.connections[1], item, call=OFFER)
        assert friend.probe.closed() == friend.probe.of(effects.Dial) == []


def test_a_direct_connection_replaces_the_tunnel(friend: Scene) -> None:
    probe = friend.probe
    peer = friend.ids[2]
    tunnel = tunnel_address(*friend.ids[1:3])
    probe.dispatch(events.AddressAdded(events.Address("lab:2", peer)))
    probe.dispatch(events.DialFailed("lab:2", "no-answer"))
    friend.connect(2, tunnel)
    assert probe.node.snapshot().peers[-1].source == "introducer"
    assert [dial.address for dial in probe.of(effects.Dial, probe.wait(2))] == ["lab:2"]
    friend.connect(2, "lab:2", is_client=True)
    assert probe.closed() == ["replaced"]
    friend.connect(2, tunnel)
    assert probe.closed() == ["duplicate-connection"]


@pytest.mark.parametrize("introduces", [True, False])
def test_the_link_to_an_introducer_is_kept(scene: Scene, introduces: bool) -> None:
    probe = scene.probe
    last = limits.LINKS_MAX
    for number in range(1, last + 1):
        scene.edge(0, number)
        offered = events.Address(f"lab:{number}", scene.ids[number], False, events.FROM_PUB)
        probe.dispatch(events.AddressesOffered((offered,)))
        scene.connect(number, offered.address, is_client=True)
    if introduces:
        scene.be_offered(last)
    probe.dispatch(events.LinksChanged(is_metered=True))
    closed = [close.connection for close in probe.of(effects.Close)]
    assert closed
    assert (scene.connections[last] not in closed) == introduces
