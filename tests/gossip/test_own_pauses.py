"""The core blames no peer for time in which we paused its connection, or held back a probe."""

from typing import Any

import pytest

from lichen.gossip import effects, events
from lichen.gossip.calls.history import HISTORY
from lichen.gossip.limits import (
    AFTER_PAUSE_S,
    CALLS_BURST_MAX,
    EBT_ANSWER_S_MAX,
    IDLE_S_MAX,
    PENDING_MESSAGES_HIGH,
    STALL_S,
    TEST_S_MAX,
)
from lichen.wire.events import CallKind, CallReceived


def pause_for_store(probe: Any, connection: events.ConnectionId) -> list[effects.Ingest]:
    """Send so many messages that reading pauses, and return the batches that wait."""
    sequences = range(1, PENDING_MESSAGES_HIGH + 2)
    probe.give(connection, *(probe.message(1, sequence) for sequence in sequences))
    assert probe.of(effects.PauseReading)
    return list(probe.of(effects.Ingest))


def test_a_probe_has_its_whole_time_after_a_pause_for_the_store(make_probe: Any) -> None:
    probe = make_probe(follows=1)
    connection = probe.connect_ebt(2, {1: PENDING_MESSAGES_HIGH + 1})
    batches = pause_for_store(probe, connection)
    probe.dispatch(events.Resumed())
    probe.wait(TEST_S_MAX - 0.5, step_s=TEST_S_MAX)
    for ingest in batches:
        probe.dispatch(probe.log.ingest(connection, ingest.batch))
    assert probe.closed(probe.wait(TEST_S_MAX - 0.5)) == []
    assert probe.closed(probe.wait(1.0)) == ["no-answer"]


@pytest.mark.parametrize(("timeout_s", "reason"), [(TEST_S_MAX, "no-answer"), (IDLE_S_MAX, "idle")])
def test_silence_counts_from_the_end_of_a_hold(
    make_probe: Any, timeout_s: float, reason: str
) -> None:
    probe = make_probe()
    connection = probe.connect_ebt(2)
    if reason == "no-answer":
        probe.dispatch(events.Resumed())
    probe.dispatch(events.ReadingHeld(connection, is_held=True))
    probe.wait(2.5 * timeout_s)
    probe.dispatch(events.ReadingHeld(connection, is_held=False))
    probe.wait(timeout_s - 1.0)
    assert probe.closed(probe.everything) == []
    assert probe.closed(probe.wait(2.0)) == [reason]


def test_first_notes_are_awaited_again_after_a_hold(make_probe: Any) -> None:
    probe = make_probe()
    connection = probe.connect(2)
    probe.dispatch(events.ReadingHeld(connection, is_held=True))
    waited = probe.wait(2 * EBT_ANSWER_S_MAX)
    probe.dispatch(events.ReadingHeld(connection, is_held=False))
    waited += probe.wait(AFTER_PAUSE_S - 1.0)
    assert HISTORY not in [call.name for call in probe.opened(waited)]
    assert HISTORY in [call.name for call in probe.opened(probe.wait(2.0))]


def test_a_source_that_is_not_read_keeps_its_feed(make_probe: Any) -> None:
    probe = make_probe()
    source = probe.connect_ebt(2, {1: 5})
    other = probe.connect_ebt(3, {1: 5})
    probe.dispatch(events.ReadingHeld(source, is_held=True))
    assert probe.notes(probe.wait(3 * STALL_S)) == {}
    probe.dispatch(events.ReadingHeld(source, is_held=False))
    sent = probe.of(effects.Send, probe.wait(2 * STALL_S))
    assert other in [send.connection for send in sent]


def test_a_probe_behind_our_own_reading_counts_from_when_it_leaves(make_probe: Any) -> None:
    probe = make_probe()
    probe.hold(1, 5)
    probe.connect_ebt(2, {1: 0})
    assert probe.runs(), "the shell reads these from the disk, and sends the probe after them"
    probe.dispatch(events.Resumed())
    probe.wait(2.5 * TEST_S_MAX)
    probe.sent()
    probe.wait(TEST_S_MAX - 1.0)
    assert probe.closed(probe.everything) == []
    assert probe.closed(probe.wait(2.0)) == ["no-answer"]


@pytest.mark.parametrize(("stalled_s", "reasons"), [(600.0, []), (0.0, ["call-flood"])])
def test_calls_that_gathered_during_a_stall_are_no_flood(
    make_probe: Any, stalled_s: float, reasons: list[str]
) -> None:
    probe = make_probe()
    connection = probe.connect(2)
    for number in range(1, CALLS_BURST_MAX + 10):
        if number == CALLS_BURST_MAX:
            probe.dispatch(events.Stalled(stalled_s))
        probe.receive(connection, CallReceived(-number, ("whoami",), b"[]", CallKind.ASYNC))
    assert probe.closed(probe.everything) == reasons
