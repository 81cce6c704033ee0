"""Replication with imitations of go-ssb: by EBT beside a feed's source, and feed by feed."""

from typing import Any

import orjson
import pytest
from go_ssb import GoPeer

from lichen.feed.message import FeedId
from lichen.gossip import effects, events
from lichen.wire.events import SendItems
from lichen.wire.muxrpc import Session

AUTHOR = 1
OTHER = 2
GO = 3
SETTLED_S = 15.0


class GoSsb:
    """Behaves as ``plugins/ebt`` and ``internal/statematrix`` of go-ssb do.

    It sends notes once, and leaves out feeds that it was ever last told not to send. At any notes,
    it sends every requested feed from the sequence that it remembers.
    """

    def __init__(self, probe: Any, ending: bytes) -> None:
        self.ending = ending
        self.lengths = {0: 0, AUTHOR: 2, GO: 0}
        self.remembered: dict[int, int] = {}
        self.sent: list[tuple[int, int]] = []
        self.probe = probe
        self.connection = self._seen = 0

    def connect(self, saved: dict[FeedId, int] | None = None) -> None:
        probe = self.probe
        self._seen = len(probe.everything)
        self.connection = probe.connect(GO, saved=saved)
        notes = {
            probe.ids[feed]: 2 * length + (feed == GO)
            for feed, length in self.lengths.items()
            if feed == 0 or self.remembered.get(feed, 0) % 2 == 0
        }
        probe.say(self.connection, orjson.dumps(notes) + self.ending)
        self.run(0)

    def disconnect(self) -> dict[FeedId, int]:
        self.probe.dispatch(events.Disconnected(self.connection, "gone"))
        self.connection = 0
        (saved,) = self.probe.of(effects.SaveClock)
        return dict(saved.clock)

    def grow(self, feed: int, count: int = 1) -> None:
        first = self.lengths[feed] + 1
        self.lengths[feed] += count
        if self.connection and self.remembered.get(feed, 1) % 2 == 0:
            self._send(feed, first)

    def run(self, seconds: float) -> None:
        self._read()
        for _ in range(int(seconds)):
            self.probe.wait(1.0)
            self._read()

    def _read(self) -> None:
        probe = self.probe
        while self._seen < len(probe.everything):
            effect = probe.everything[self._seen]
            self._seen += 1
            if getattr(effect, "connection", None) != self.connection:
                continue
            if isinstance(effect, effects.SendMessages):
                feed = probe.ids.index(effect.feed)
                if effect.first <= self.lengths[feed] + 1:
                    self.lengths[feed] = max(self.lengths[feed], effect.last)
                probe.sent()
            elif (
                isinstance(getattr(effect, "command", None), SendItems) and effect.command.call == 1
            ):
                self.remembered |= probe.notes([effect])
                for feed, note in self.remembered.items():
                    if note % 2 == 0:
                        self._send(feed, note // 2 + 1)

    def _send(self, feed: int, first: int) -> None:
        for sequence in range(first, self.lengths.get(feed, 0) + 1):
            self.sent.append((feed, sequence))
            self.probe.give(self.connection, self.probe.message(feed, sequence))
            self.probe.ingest()


def start(make_probe: Any, length: int = 2) -> Any:
    probe = make_probe(follows=3)
    probe.hold(AUTHOR, length)
    return probe


def held(go: GoSsb) -> int:
    count: int = go.probe.log.received(go.probe.ids[AUTHOR])
    return count


@pytest.fixture(params=[b"\n", b""], ids=["go-encoder", "other-encoder"])
def go(request: pytest.FixtureRequest, make_probe: Any) -> GoSsb:
    return GoSsb(start(make_probe), request.param)


@pytest.mark.parametrize("source_leaves", [False, True])
@pytest.mark.parametrize("quiet_s", [0, 60])
def test_news_come_from_it_though_another_was_the_source(
    go: GoSsb, source_leaves: bool, quiet_s: int
) -> None:
    source = go.probe.connect_ebt(OTHER, {AUTHOR: 5})
    go.connect()
    go.run(quiet_s)
    if source_leaves:
        go.probe.dispatch(events.Disconnected(source, "gone"))
    go.grow(AUTHOR)
    go.run(SETTLED_S)
    assert held(go) == 3


def test_a_feed_that_was_empty_comes_too(make_probe: Any) -> None:
    go = GoSsb(start(make_probe, 0), b"")
    go.lengths[AUTHOR] = 0
    go.probe.connect_ebt(OTHER, {AUTHOR: 1})
    go.connect()
    go.grow(AUTHOR)
    go.run(SETTLED_S)
    assert held(go) == 1


def test_it_stays_asked_after_its_copy_came_second_and_after_a_change_of_source(go: GoSsb) -> None:
    probe = go.probe
    source = probe.connect_ebt(OTHER, {AUTHOR: 5})
    go.connect()
    go.run(SETTLED_S)
    probe.give(source, probe.message(AUTHOR, 3))
    probe.ingest()
    go.grow(AUTHOR)
    assert go.remembered[AUTHOR] % 2 == 0
    probe.dispatch(events.Disconnected(source, "gone"))
    go.grow(AUTHOR)
    go.run(SETTLED_S)
    quicker = probe.connect_ebt(OTHER, {AUTHOR: 11})
    go.run(1)
    probe.give(quicker, probe.message(AUTHOR, 5))
    probe.ingest()
    go.grow(AUTHOR, 2)
    go.run(SETTLED_S)
    assert held(go) == 6


def test_after_a_short_visit_and_a_restart_the_first_notes_ask(go: GoSsb, make_probe: Any) -> None:
    go.probe.connect_ebt(OTHER, {AUTHOR: 5})
    go.connect()
    saved = go.disconnect()
    go.grow(AUTHOR)
    go.probe = start(make_probe)
    go.connect(saved)
    assert held(go) == 3


@pytest.mark.parametrize("has_source", [False, True])
def test_a_refusal_that_it_remembers_from_an_earlier_version_is_taken_back(
    go: GoSsb, has_source: bool
) -> None:
    go.remembered = {AUTHOR: 5}
    go.grow(AUTHOR)
    if has_source:
        go.probe.connect_ebt(OTHER, {AUTHOR: 5})
    go.connect({go.probe.ids[AUTHOR]: 2})
    go.run(SETTLED_S)
    assert held(go) == 3


def test_it_is_sent_a_feed_that_it_has_left_out(go: GoSsb) -> None:
    go.remembered = {AUTHOR: 5}
    go.probe.hold(AUTHOR, 4)
    go.connect({go.probe.ids[AUTHOR]: 2})
    go.run(SETTLED_S)
    assert go.lengths[AUTHOR] == 4


def test_a_backlog_is_left_to_its_source(go: GoSsb) -> None:
    probe = go.probe
    go.lengths[AUTHOR] = 30
    source = probe.connect_ebt(OTHER, {AUTHOR: 61})
    go.connect()
    for sequence in range(3, 31):
        probe.give(source, probe.message(AUTHOR, sequence))
        probe.ingest()
        go.run(1)
    go.grow(AUTHOR)
    go.run(SETTLED_S)
    assert go.sent == [(AUTHOR, 31)]


def test_further_notes_do_not_make_it_repeat_what_it_has_sent(make_probe: Any) -> None:
    go = GoSsb(start(make_probe), b"\n")
    go.lengths[AUTHOR] = 30
    go.connect()
    go.probe.grow(GO)
    go.run(SETTLED_S)
    assert go.remembered[GO] // 2 == 1, "there were further notes"
    assert go.sent == [(AUTHOR, sequence) for sequence in range(3, 31)]


def test_a_peer_that_answers_the_test_is_not_asked(make_probe: Any) -> None:
    probe = start(make_probe)
    probe.connect_ebt(OTHER, {AUTHOR: 5})
    second = probe.connect_ebt(GO, {AUTHOR: 4})
    assert probe.notes(probe.wait(5.0)) == {AUTHOR: 3}
    probe.say(second, {probe.ids[AUTHOR]: 4})
    assert probe.notes(probe.wait(60.0)) == {}


def test_without_ebt_it_may_ask_for_more_feeds_than_other_calls_allow(
    make_probe: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("lichen.gossip.connections.session.CALLS_BURST_MAX", 50)
    probe = make_probe(keeps_blobs=True)
    connection = probe.connect(GO, is_client=False)
    wire = Session(probe.node.calls_max(probe.ids[GO]))
    emitted = probe.out
    go = GoPeer()
    count = 100
    go.fetch([probe.ids[OTHER]] * count)
    while data := go.data_to_send():
        for event in wire.receive_data(data):
            emitted += probe.receive(connection, event)
        assert not probe.closed(emitted)
        for send in probe.of(effects.Send, emitted):
            wire.perform(send.command)
        emitted = []
        go.receive_data(wire.data_to_send())
    assert go.fetched_count == count
