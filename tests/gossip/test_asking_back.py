"""A peer that was asked for a receipt calls for a feed that it had declined in EBT."""

from typing import Any

import orjson
import pytest

from lichen.gossip import events
from lichen.wire.events import CallKind

OWN, DECLINED = 0, 2


def ask_back(brain: Any, *feeds: int) -> Any:
    brain.hold(OWN, 3)
    connection = brain.connect_ebt(1, {OWN: 1, DECLINED: -1})
    brain.tell(events.ReceiptRecalled(connection, 0))
    brain.wait(1)
    for call, feed in enumerate(feeds, 1):
        args = orjson.dumps([{"id": brain.ids[feed], "seq": 1, "live": True}])
        brain.call(connection, "createHistoryStream", args=args, kind=CallKind.SOURCE, number=-call)
    return connection


@pytest.mark.parametrize("held", [0, 1])
def test_a_peer_that_takes_feeds_both_ways_gets_it_once(make_probe: Any, held: int) -> None:
    brain = make_probe()
    brain.hold(DECLINED, held)
    connection = ask_back(brain, OWN, DECLINED)
    if not held:
        brain.grow(DECLINED)
    assert not brain.runs(brain.everything)
    assert brain.notes()[DECLINED] // 2 == 1
    brain.say(connection, {brain.ids[DECLINED]: 0})
    brain.sent()
    assert brain.runs(brain.everything) == [(DECLINED, 1, 1)]


def test_any_other_peer_gets_it_on_its_stream(make_probe: Any) -> None:
    brain = make_probe()
    brain.hold(DECLINED, 1)
    ask_back(brain, DECLINED)
    assert brain.runs() == [(DECLINED, 1, 1)]
