"""The choice of a feed's source, successor and spares, as seen in the notes of one core."""

from typing import Any

import orjson
import pytest

from lichen.gossip import effects, events
from lichen.wire.events import SendItems


class Scene:
    """A core that has message 1 of a feed from neighbour 1. The neighbours count from 1."""

    def __init__(self, probe: Any, neighbours: int) -> None:
        self.probe = probe
        self.feed = probe.ids[1]
        for number in range(neighbours):
            probe.connect_ebt(number + 2, {1: 1})
        self.deliver(1, 1)

    def announce(self, neighbour: int, sequence: int) -> None:
        self.probe.now += 0.001
        self.probe.say(neighbour, {self.feed: 2 * sequence + 1})

    def deliver(self, neighbour: int, sequence: int) -> None:
        self.probe.now += 0.001
        self.probe.give(neighbour, self.probe.message(1, sequence))
        self.probe.ingest()

    def lose(self, *neighbours: Any) -> None:
        for neighbour in neighbours:
            self.probe.dispatch(events.Disconnected(neighbour, "gone"))

    def asked(self, after_s: float = 0.0) -> dict[int, int]:
        """Return whose last note was even, and after which message it asks."""
        self.probe.wait(after_s, step_s=max(0.02, after_s / 100))
        notes = {}
        for sent in self.probe.of(effects.Send, self.probe.everything):
            if isinstance(sent.command, SendItems) and sent.command.call == 1:
                note = orjson.loads(sent.command.items[0]).get(self.feed)
                if note is not None and sent.connection in self.probe.node._state.sessions:
                    notes[sent.connection] = note
        return {neighbour: note // 2 for neighbour, note in notes.items() if note % 2 == 0}


@pytest.fixture
def scene(make_probe: Any) -> Scene:
    return Scene(make_probe(follows=1), 6)


def test_the_first_announcer_is_the_source_from_the_next_message_on(scene: Scene) -> None:
    scene.announce(3, 2)
    scene.announce(2, 2)
    assert scene.asked(0.08) == {1: 0}
    scene.deliver(1, 2)
    assert scene.asked() == {3: 2}


def test_a_late_message_is_requested_from_the_first_announcer(scene: Scene) -> None:
    scene.announce(3, 2)
    assert scene.probe.of(effects.WakeAt)[-1].at == pytest.approx(scene.probe.now + 0.1)
    assert scene.asked(0.11) == {3: 1}
    scene.announce(2, 2)
    scene.deliver(3, 2)
    assert scene.asked(5.0) == {3: 1}


def test_many_messages_are_awaited_longer(scene: Scene) -> None:
    scene.announce(3, 51)
    assert scene.asked(1.0) == {1: 0}
    assert scene.asked(0.2) == {3: 1}


def test_a_message_that_waits_for_the_store_is_not_asked_for(scene: Scene) -> None:
    scene.announce(3, 2)
    scene.probe.give(1, scene.probe.message(1, 2))
    assert scene.asked(10.0) == {1: 0}


def test_the_second_announcer_is_the_successor(scene: Scene) -> None:
    for neighbour in (4, 2, 3):
        scene.announce(neighbour, 1)
    scene.lose(1)
    assert scene.asked() == {4: 1}


def test_an_announcer_that_never_delivers_delays_one_message(scene: Scene) -> None:
    scene.announce(6, 2)
    assert scene.asked(0.11) == {6: 1}
    scene.announce(1, 2)
    assert scene.asked(1.05) == {1: 1}
    scene.deliver(1, 2)
    for sequence in range(3, 12):
        scene.announce(6, sequence)
        scene.asked(0.11)
        scene.announce(1, sequence)
        assert scene.asked().keys() == {1}
        scene.deliver(1, sequence)
    scene.announce(6, 12)
    assert scene.asked(0.5).keys() == {1}


def test_an_announcer_that_is_silent_when_asked_is_chosen_three_times(scene: Scene) -> None:
    chosen = 0
    for sequence in range(2, 20):
        is_chosen = 6 in scene.asked()
        chosen += is_chosen
        scene.announce(1 if is_chosen else 6, sequence)
        assert scene.asked(0.11 if is_chosen else 0.0).keys() == {1}
        scene.deliver(1, sequence)
    assert chosen == 3


def test_the_only_neighbour_stays_the_source_however_late(make_probe: Any) -> None:
    scene = Scene(make_probe(follows=1), 1)
    scene.announce(1, 2)
    assert scene.asked(100.0).keys() == {1}
    scene.deliver(1, 2)
    assert scene.probe.log.received(scene.feed) == 2


def test_a_disconnected_announcer_is_not_asked(scene: Scene) -> None:
    scene.announce(3, 2)
    scene.lose(3)
    assert scene.asked(5.0) == {1: 0}


@pytest.mark.parametrize(("quiet_s", "lost"), [(0.0, (2,)), (100.0, (2, 3))])
def test_spares_are_asked_for_one_message(scene: Scene, quiet_s: float, lost: Any) -> None:
    for neighbour in (6, 5, 4, 3, 2):
        scene.announce(neighbour, 1)
    scene.asked(quiet_s)
    scene.lose(*lost)
    assert scene.asked(0.05) == {1: 0, 5: 1, 6: 1}
    scene.deliver(5, 2)
    assert scene.asked() == {5: 2}


def test_no_spares_for_a_link_without_news_or_for_one_link_and_a_quiet_feed(scene: Scene) -> None:
    scene.announce(2, 1)
    scene.lose(5, 6)
    assert scene.asked(100.0) == {1: 0}
    scene.lose(2)
    assert scene.asked(1.0) == {1: 0}
