"""The dialogue with a model of a MeshCore board, in virtual time."""

import random

import pytest
from meshcore_board import ModelBoard, reply

from lichen.wire import kiss, meshcore
from lichen.wire.lora import Lora

HZ = 915_000_000  # this frequency has a byte that needs escaping
LORA = Lora(12, 125_000, 5)


class Pair:
    """Both ends of a line that loses a share of what is written."""

    def __init__(self, seed: int = 0, loss: float = 0) -> None:
        self.ours, self.model = meshcore.Board(HZ, LORA), ModelBoard()
        self.rng = random.Random(seed)
        self.loss = loss
        self.now = 0.0

    def write(self, data: bytes) -> None:
        if data and self.rng.random() >= self.loss:
            self.read(self.model.receive(data))

    def read(self, data: bytes) -> None:
        for _, content in kiss.KissReader().receive_frames(data):
            if self.rng.random() >= self.loss:
                self.write(self.ours.receive(content, self.now))

    def wait(self, times: int = 1) -> None:
        for _ in range(times):
            self.now = self.ours.wake_at
            self.write(self.ours.wake(self.now))

    def send(self, frame: bytes) -> None:
        self.write(self.ours.send(frame, self.now))


@pytest.fixture
def pair() -> Pair:
    ready_pair = Pair()
    ready_pair.wait()
    assert ready_pair.ours.is_ready
    return ready_pair


def test_a_restarted_board_is_tuned_when_idle_and_before_a_frame(pair: Pair) -> None:
    pair.model.restart()
    pair.wait()
    assert (pair.model.frequency_hz, pair.model.lora) == (HZ, LORA)
    pair.model.restart()
    pair.send(b"one")
    pair.read(pair.model.finish())
    assert (pair.model.sent, pair.ours.outcome) == ([(HZ, b"one")], "sent")


@pytest.mark.parametrize("answer", [b"", b"\x01", b"\x0b", b"\x8b", b"\xf1\x05", b"TNC:DIREWOLF"])
def test_another_modem_gets_only_the_question(answer: bytes) -> None:
    board = meshcore.Board(HZ, LORA)
    written = {board.wake(now) + board.receive(answer, now) for now in range(0, 100, 10)}
    assert written == {b"\xc0\x06\x0b\xc0"}
    assert (board.is_ready, board.fault) == (False, "silent")


@pytest.mark.parametrize(("name", "value"), [("takes_settings", 0), ("spreading_factor_max", 11)])
def test_nothing_is_sent_while_settings_are_refused(pair: Pair, name: str, value: int) -> None:
    pair.model.restart()
    setattr(pair.model, name, value)
    pair.send(b"one")
    pair.wait(10)
    assert (pair.ours.is_ready, pair.ours.fault, pair.ours.outcome) == (False, "settings", "lost")
    assert not pair.model.held
    pair.model = ModelBoard()
    pair.wait()
    assert (pair.ours.is_ready, pair.ours.fault, pair.model.held) == (True, None, b"")


def test_a_refused_frame_ends_when_the_board_is_free(pair: Pair) -> None:
    pair.model.held = b"earlier"
    pair.send(b"one")
    before = pair.ours.outcome
    pair.read(pair.model.finish())
    assert (before, pair.ours.outcome, pair.model.held) == (None, "refused", b"")


@pytest.mark.parametrize("is_reported", [True, False])
def test_two_lost_frames_are_a_fault_until_one_is_sent(pair: Pair, is_reported: bool) -> None:
    seen = []
    for works in (False, False, True):
        pair.send(b"one")
        done = pair.model.finish(works)
        pair.read(done if works or is_reported else b"")
        pair.wait()
        seen.append((pair.ours.outcome, pair.ours.fault))
    assert seen == [("lost", None), ("lost", "transmitter"), ("sent", None)]


def test_despite_losses_and_restarts_no_frame_is_sent_twice_or_on_another_frequency() -> None:
    for seed in range(20):
        pair = Pair(seed, loss=0.15)
        for number in range(30):
            while not pair.ours.is_ready:
                pair.wait()
            pair.send(bytes([number]))
            while pair.ours.outcome is None:
                pair.read(reply(pair.rng.choice([b"\xf1\x07", b"\xf9ab", pair.rng.randbytes(5)])))
                if pair.rng.random() < 0.8:
                    pair.read(pair.model.finish())
                pair.wait()
                if pair.rng.random() < 0.2:
                    pair.model.restart()
        assert {hz for hz, _ in pair.model.sent} == {HZ}
        assert len(set(pair.model.sent)) == len(pair.model.sent) > 5
