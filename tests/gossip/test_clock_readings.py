"""What pings tell about the clocks of other peers."""

from typing import Any

import pytest

from lichen.gossip import events
from lichen.wire.events import SendItems

OUR_PING = 2
THEIR_PING = -1
TOLD = b"1795355631500"
TOLD_S = 1_795_355_631.5


def readings(probe: Any) -> list[float]:
    return list(probe.node.clock_readings().values())


@pytest.mark.parametrize("call", [OUR_PING, THEIR_PING])
def test_a_jump_of_the_own_clock_asks_again_and_changes_no_reading(
    make_probe: Any, call: int
) -> None:
    probe = make_probe()
    connection = probe.connect(1, is_client=call == OUR_PING)
    if call == THEIR_PING:
        probe.call(connection, "gossip", "ping")
    probe.give(connection, TOLD, call=call)

    sent = probe.commands(SendItems, probe.dispatch(events.ClockSet(2e12)))
    assert [command.call for command in sent] == [call]
    assert readings(probe) == [TOLD_S]

    for corrected in b"3000", b"2000", b"1000":  # also those that come too fast to be answered
        probe.give(connection, corrected, call=call)
    probe.dispatch(events.Disconnected(connection, "reset"))
    assert readings(probe) == [1.0]


@pytest.mark.parametrize(
    "item", [b"", b"true", b'"1"', b"[1]", b"-1", b"0", b"1e300", b"1e999", b"NaN", b"9" * 400]
)
def test_what_is_no_time_is_ignored(make_probe: Any, item: bytes) -> None:
    probe = make_probe()
    connection = probe.connect(1)
    probe.give(connection, TOLD, call=OUR_PING)
    probe.give(connection, item, call=OUR_PING)
    assert readings(probe) == [TOLD_S]


def test_the_oldest_reading_is_dropped(make_probe: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("lichen.gossip.calls.ping.CLOCK_READINGS_MAX", 2)
    probe = make_probe()
    first, second, third = map(probe.connect, (1, 2, 3))
    for connection, item in (first, b"1000"), (second, b"2000"), (first, b"3000"), (third, b"4000"):
        probe.give(connection, item, call=OUR_PING)
    assert readings(probe) == [3.0, 4.0]
