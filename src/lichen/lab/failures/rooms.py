"""Simulated rooms, which the real core attends.

A room is a script that lists its attendants as Rooms 2 does. A tunnel is an ordinary link with
twice the delay. It needs both peers in the room and the consent of the one that is called, falls
silent with its room, and ends for a peer when that peer's link to the room ends.
"""

from collections.abc import Sequence

import orjson

from lichen.feed.message import FeedId
from lichen.feed.rooms import room_of
from lichen.gossip import events
from lichen.gossip.calls.rooms import METADATA
from lichen.gossip.effects import Dial, Effect, Notify, Send
from lichen.gossip.events import ConnectionId
from lichen.lab.world.links import End
from lichen.lab.world.peers import LabPeer
from lichen.lab.world.world import Watcher, World
from lichen.wire.events import Answer, BodyType, CallReceived, EndCall, SendItems


class _Room:
    """The core of a room. It refuses other calls, which also answers a probe."""

    def __init__(self, peer: LabPeer) -> None:
        self._ends = peer.ends
        self._listeners: dict[ConnectionId, tuple[FeedId, int]] = {}

    def may_connect(self, peer: FeedId) -> bool:
        return True

    def handle(self, event: events.Event, now: float) -> list[Effect]:
        match event:
            case events.FromPeer(link, CallReceived(call, ("room", "attendants"))):
                peer = self._ends[link].other.peer
                out = self._tell_all({"type": "joined", "id": peer})
                self._listeners[link] = peer, call
                ids = [attendant for attendant, _ in self._listeners.values()]
                return [*out, self._tell(link, {"type": "state", "ids": ids})]
            case events.FromPeer(link, CallReceived(call, name)):
                is_known = name == METADATA
                answer = Answer(call, BodyType.JSON, b"{}") if is_known else EndCall(call, "no")
                return [Send(link, answer)]
            case events.Disconnected(link) if link in self._listeners:
                return self._tell_all({"type": "left", "id": self._listeners.pop(link)[0]})
        return []

    def _tell(self, link: ConnectionId, notice: object) -> Effect:
        call = self._listeners[link][1]
        return Send(link, SendItems(call, BodyType.JSON, (orjson.dumps(notice),)))

    def _tell_all(self, notice: object) -> list[Effect]:
        return [self._tell(link, notice) for link in self._listeners]


class Rooms(Watcher):
    """The rooms of a world, and the tunnels through them."""

    def __init__(self, world: World, numbers: Sequence[int]) -> None:
        self._world = world
        self.servers = [world.admit(LabPeer(world, number, make_core=_Room)) for number in numbers]
        self._tunnels: dict[str, list[End]] = {room.id: [] for room in self.servers}
        world.watcher = self

    def join(self, peer: LabPeer, rooms: Sequence[LabPeer]) -> None:
        """Let a running peer join rooms."""
        self._world.dispatch(peer, events.RoomsChanged(tuple(room.id for room in rooms)))
        for room in rooms:
            self._world.connect(peer, room)

    def vanish(self, room: LabPeer) -> None:
        """Stop a room without notice."""
        room.vanish()
        for end in self._tunnels[room.id]:
            end.pipe.is_stuck = end.other.pipe.is_stuck = True

    def handled(self, peer: LabPeer, event: events.Event, answer: Sequence[Effect]) -> None:
        """Route the dials of tunnels, and follow the links that they depend on."""
        if type(event) is events.Connected and (room := room_of(event.address)):
            end = peer.ends[event.connection]
            self._tunnels[room].append(end)
            for pipe in (end.pipe, end.other.pipe):
                pipe.delay_s *= 2
        for effect in answer:
            if type(effect) is Dial and (room := room_of(effect.address)):
                self._route(peer, self._world.by_id[room], effect)
            elif (
                type(effect) is Notify
                and effect.topic == "disconnected"
                and effect.peer in self._tunnels
            ):
                self._world.after(0.0, self._leave, peer, effect.peer)

    def _route(self, caller: LabPeer, room: LabPeer, dial: Dial) -> None:
        routes = self._world.by_address
        target = self._world.by_id[dial.peer]
        routes.pop(dial.address, None)
        if not _is_linked(caller, room):
            return
        if room.is_silent:
            routes[dial.address] = room
        elif _is_linked(target, room) and target.node.may_tunnel(room.id, caller.id):
            routes[dial.address] = target

    def _leave(self, peer: LabPeer, room: FeedId) -> None:
        for tunnel in self._tunnels[room]:
            for end in (tunnel, tunnel.other):
                if end.owner is peer and end.is_alive:
                    self._world.close(end)


def _is_linked(peer: LabPeer, room: LabPeer) -> bool:
    return any(end.other.owner is room for end in peer.ends.values())
