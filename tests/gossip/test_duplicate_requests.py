"""A peer that was asked for a receipt calls for a feed that it had declined in EBT."""

from typing import Any

import orjson
import pytest

from lichen.gossip import events
from lichen.wire.events import CallKind

OWN = 0
DECLINED = 2


def ask_back(core: Any, *feeds: int) -> Any:
    core.hold(OWN, 3)
    connection = core.connect_ebt(1, {OWN: 1, DECLINED: -1})
    core.dispatch(events.ReceiptRecalled(connection, 0))
    core.wait(1)
    for call, feed in enumerate(feeds, 1):
        args = orjson.dumps([{"id": core.ids[feed], "seq": 1, "live": True}])
        core.call(connection, "createHistoryStream", args=args, kind=CallKind.SOURCE, number=-call)
    return connection


@pytest.mark.parametrize("held", [0, 1])
def test_a_peer_that_takes_feeds_both_ways_gets_it_once(make_probe: Any, held: int) -> None:
    core = make_probe()
    core.hold(DECLINED, held)
    connection = ask_back(core, OWN, DECLINED)
    if not held:
        core.grow(DECLINED)
    assert not core.runs(core.everything)
    assert core.notes()[DECLINED] // 2 == 1
    core.say(connection, {core.ids[DECLINED]: 0})
    core.sent()
    assert core.runs(core.everything) == [(DECLINED, 1, 1)]


def test_any_other_peer_gets_it_on_its_stream(make_probe: Any) -> None:
    core = make_probe()
    core.hold(DECLINED, 1)
    ask_back(core, DECLINED)
    assert core.runs() == [(DECLINED, 1, 1)]
