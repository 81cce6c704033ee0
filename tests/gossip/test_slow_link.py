"""A first sync over a slow line: two cores and their connections, in virtual time."""

from typing import Any

import pytest

from lichen.feed.identity import generate_identity
from lichen.gossip import effects, events
from lichen.gossip.limits import EBT_ANSWER_S_MAX, EBT_NOTES_S_MAX
from lichen.wire.connection import Connection
from lichen.wire.events import (
    BodyType,
    FrameArriving,
    Identified,
    OpenCall,
    Ready,
    SendItems,
)

FEEDS = 200
HISTORY = ("createHistoryStream",)


class End:
    """One core with its connection, and the bytes that wait for the line."""

    def __init__(self, probe: Any, *, is_client: bool) -> None:
        self.probe = probe
        self.is_client = is_client
        self.waiting = bytearray()
        self.byte_count = self._seen = 0
        self.wire = Connection(
            identity=generate_identity(bytes([is_client]) * 32),
            network_key=bytes(32),
            ephemeral_seed=bytes([is_client]) * 32,
            remote=generate_identity(bytes(32)).id if is_client else None,
            calls_max=1000,
        )
        self.wire.report_arriving()

    def receive(self, data: bytes) -> None:
        wire_events = self.wire.receive_data(data)
        for event in wire_events:
            if isinstance(event, Identified):
                wire_events += [] if self.is_client else self.wire.accept()
            elif isinstance(event, Ready):
                self.probe.connect(1, is_client=self.is_client)
            else:
                self.probe.receive(1, event)

    def send(self, bytes_max: int) -> bytes:
        while self._seen < len(self.probe.everything):
            self._seen += 1
            self._perform(self.probe.everything[self._seen - 1])
        self.waiting += self.wire.data_to_send()
        data = bytes(self.waiting[:bytes_max])
        del self.waiting[:bytes_max]
        self.byte_count += len(data)
        return data

    def _perform(self, effect: effects.Effect) -> None:
        probe = self.probe
        if isinstance(effect, effects.Send):
            self.wire.perform(effect.command)
        elif isinstance(effect, effects.SendMessages):
            items = probe.log.feeds[effect.feed][effect.first - 1 : effect.last]
            self.wire.perform(SendItems(effect.call, BodyType.JSON, items))
            probe.sent()
        elif isinstance(effect, effects.AwaitDrain):
            probe.dispatch(events.Drained(effect.connection, 0))
        elif isinstance(effect, effects.Ingest):
            probe.dispatch(probe.log.ingest(effect.connection, effect.batch, effect.source))


def asks_by_history(probe: Any) -> bool:
    return any(call.name == HISTORY for call in probe.commands(OpenCall, probe.everything))


def sync(make_probe: Any, bytes_per_s: int, *, client_is_ahead: bool) -> int:
    """Return the bytes of a first session between peers that differ by a few messages."""
    client, server = (
        End(make_probe(follows=FEEDS), is_client=is_client) for is_client in (True, False)
    )
    ahead, behind = (client, server) if client_is_ahead else (server, client)
    for feed in range(1, FEEDS + 1):
        ahead.probe.hold(feed, 2 if feed % 40 == 0 else 1)
        behind.probe.hold(feed, 1)
    for _ in range(290):
        for sender, receiver in ((client, server), (server, client)):
            sender.probe.wait(1.0)
            receiver.receive(sender.send(bytes_per_s))
    assert behind.probe.log.feeds == ahead.probe.log.feeds
    assert not asks_by_history(client.probe)
    assert not asks_by_history(server.probe)
    return client.byte_count + server.byte_count


@pytest.mark.parametrize("client_is_ahead", [False, True])
@pytest.mark.parametrize("bytes_per_s", [120, 600])
def test_a_slow_line_carries_no_more_than_a_quick_one(
    make_probe: Any, bytes_per_s: int, client_is_ahead: bool
) -> None:
    quick = sync(make_probe, 1_000_000, client_is_ahead=client_is_ahead)
    assert sync(make_probe, bytes_per_s, client_is_ahead=client_is_ahead) <= 1.02 * quick


def trickle(probe: Any, call: int, seconds: float) -> None:
    for _ in range(int(seconds / 5)):
        probe.receive(1, FrameArriving(call))
        probe.wait(5.0, step_s=5.0)


@pytest.mark.parametrize("call", [1, 0])
def test_notes_that_never_end_are_waited_for_up_to_the_limit(make_probe: Any, call: int) -> None:
    probe = make_probe()
    probe.connect(1)
    trickle(probe, call, EBT_NOTES_S_MAX - 10)
    assert not asks_by_history(probe)
    trickle(probe, call, 10)
    assert asks_by_history(probe)


def test_notes_that_stop_coming_are_not_waited_for(make_probe: Any) -> None:
    probe = make_probe()
    probe.connect(1)
    trickle(probe, 1, 30)
    probe.wait(EBT_ANSWER_S_MAX)
    assert asks_by_history(probe)


def test_a_frame_of_another_call_does_not_extend_the_wait(make_probe: Any) -> None:
    probe = make_probe()
    probe.connect(1)
    trickle(probe, 2, EBT_ANSWER_S_MAX)
    assert asks_by_history(probe)
