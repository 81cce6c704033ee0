"""Any bytes as items and arguments between an introducer and its friends: nothing may be raised."""

import random

import orjson
from hypothesis import given
from hypothesis import strategies as st

from lichen.feed.content import Contact
from lichen.gossip import effects, events
from lichen.gossip.calls.introducer import INTRODUCE, TUNNEL_CONNECT
from lichen.gossip.node import Node
from lichen.lab.world.formats import parse_message
from lichen.lab.world.memory import MemoryLog
from lichen.lab.world.peers import lab_feed_id
from lichen.wire.events import BodyType, CallKind, CallReceived, ItemsReceived, OpenCall

IDS = [lab_feed_id(number) for number in range(3)]
KEYS = st.sampled_from(["type", "id", "ids", "usedUp", "target", "origin", "invite"])
VALUES = st.recursive(
    st.sampled_from([*IDS, "state", "joined", "left", "", True, None, 1]),
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(KEYS, inner, max_size=4),
    max_leaves=8,
)


@given(st.lists(st.binary(min_size=1, max_size=40) | VALUES.map(orjson.dumps), max_size=4))
def test_any_items_and_arguments(texts: list[bytes]) -> None:
    node = Node(IDS[0], MemoryLog(IDS[0]), random.Random(1), parse_message)
    follows = tuple(Contact(feed, other, 1, 1) for feed in IDS for other in IDS if feed != other)
    node.handle(events.Started(follows, (), 1, is_guarded=False), 0)
    node.handle(events.IntroducingChanged(is_on=True), 0)
    for number in (1, 2):
        connection = events.ConnectionId(number)
        out = node.handle(events.Connected(connection, IDS[number], False, "lab:1", {}), 0)
        sent = [effect.command for effect in out if isinstance(effect, effects.Send)]
        (offer,) = [
            command.call
            for command in sent
            if type(command) is OpenCall and command.name == INTRODUCE
        ]
        node.handle(
            events.FromPeer(connection, CallReceived(-1, INTRODUCE, b"[]", CallKind.DUPLEX)), 0
        )
        for at, text in enumerate([b"[]", *texts], 2):
            for event in (
                ItemsReceived(offer, BodyType.JSON, [text]),
                ItemsReceived(-1, BodyType.JSON, [text]),
                CallReceived(-at, TUNNEL_CONNECT, b"[%s]" % text, CallKind.DUPLEX),
            ):
                node.handle(events.FromPeer(connection, event), 0)
    assert len(node.introducers()) == 2
