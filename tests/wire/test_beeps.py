"""Beeps between computers in memory: who is recognised, and what recordings and forgeries do."""

import random
from hashlib import blake2s

import pytest

from lichen.feed.message import FeedId
from lichen.wire import limits
from lichen.wire.beeps import (
    BEEP_BYTES,
    NONCE_BYTES,
    SLOT_BYTES,
    SLOTS,
    Answer,
    Beeper,
    PairKeys,
    pair_keys,
    parse_beep,
)

NETWORK_KEY = bytes(range(32))


class Computer:
    """A computer with a beeper. Its name stands for its feed id."""

    def __init__(self, name: str, number: int) -> None:
        self.id = FeedId(name)
        self.port = 8000 + number
        self.keys: dict[FeedId, PairKeys] = {}
        self._random = random.Random(name)
        self.arrive(f"10.0.{number // 250}.{number % 250 + 1}")

    def arrive(self, host: str) -> None:
        self.host = host
        self.beeper = Beeper(host, self._random.randbytes)

    def beep(self, now: float = 0.0) -> bytes:
        return self.beeper.next_beep(self.keys, self.port, now)

    def hear(self, data: bytes, sender: str, now: float = 0.0) -> Answer | None:
        return self.beeper.hear(data, sender, self.keys, now)


def introduce(computer: Computer, other: Computer) -> None:
    secret = blake2s("".join(sorted((computer.id, other.id))).encode()).digest()
    computer.keys[other.id] = pair_keys(secret, NETWORK_KEY, computer.id, other.id)
    other.keys[computer.id] = pair_keys(secret, NETWORK_KEY, other.id, computer.id)


@pytest.fixture
def pair() -> tuple[Computer, Computer]:
    ana = Computer("ana", 1)
    ben = Computer("ben", 2)
    introduce(ana, ben)
    return ana, ben


def answer_of(ben: Computer, ana: Computer) -> bytes:
    """Let Ana greet Ben, and return his next beep."""
    assert ben.hear(ana.beep(), ana.host) is None
    return ben.beep()


def test_a_greeting_is_answered_and_only_the_answer_names_a_port(
    pair: tuple[Computer, ...],
) -> None:
    ana, ben = pair
    lasts_s = limits.BEEPS_MISSED_MAX * limits.BEEP_PAUSE_S_MIN
    assert ana.hear(answer_of(ben, ana), ben.host) == Answer(ben.id, ben.port, lasts_s)
    assert ben.hear(ana.beep(), ana.host) == Answer(ana.id, ana.port, lasts_s)


def test_the_bytes_are_those_of_the_reference() -> None:
    """Builds an answer by ``docs/reference/beeps.md`` alone."""
    secret = b"s" * 32
    keys = {FeedId("@ben"): pair_keys(secret, NETWORK_KEY, FeedId("@ana"), FeedId("@ben"))}
    ana = Beeper("192.168.1.5", random.Random(1).randbytes)
    her_nonce = ana.next_beep(keys, 8008, 0.0)[:16]

    key = blake2s(NETWORK_KEY + b"@ben", key=secret, person=b"beep-v1").digest()
    nonce = b"n" * 16
    digest = blake2s(b"t" + nonce + b"192.168.1.7", key=key).digest()
    port = bytes(a ^ b for a, b in zip((8009).to_bytes(2, "big"), digest[4:6], strict=True))
    proof = blake2s(b"p" + port + her_nonce + nonce + b"192.168.1.7", key=key).digest()[:4]
    beep = nonce + bytes(630) + digest[:4] + port + proof

    answer = ana.hear(beep, "192.168.1.7", keys, 0.0)
    assert answer is not None
    assert (answer.peer, answer.port) == ("@ben", 8009)


@pytest.mark.parametrize("fellow_count", [1, 20, 200])
def test_every_beep_has_one_size_and_shares_nothing_with_another(fellow_count: int) -> None:
    ana = Computer("ana", 0)
    for number in range(1, fellow_count + 1):
        introduce(ana, Computer(f"fellow {number}", number))
    seen: set[bytes] = set()
    for _ in range(20):
        data = ana.beep()
        assert len(data) == BEEP_BYTES == 656
        slots = [data[at : at + SLOT_BYTES] for at in range(NONCE_BYTES, BEEP_BYTES, SLOT_BYTES)]
        assert slots == sorted(slots), "or a slot's position would tell real ones from padding"
        parts = {data[:NONCE_BYTES], *(slot[:4] for slot in slots), *(slot[4:] for slot in slots)}
        assert len(parts) == 1 + 2 * SLOTS
        assert not parts & seen
        seen |= parts


def test_a_greeting_changes_neither_the_time_nor_the_size_of_the_next_beep() -> None:
    def next_beep_after(is_fellow: bool) -> tuple[float, int]:
        ana = Computer("ana", 1)
        ben = Computer("ben", 2)
        introduce(ana, Computer("cleo", 3))
        introduce(ben, ana if is_fellow else Computer("dan", 4))
        ana.beep()
        ana.beeper.due_at = 7.0
        ana.hear(ben.beep(), ben.host)
        return ana.beeper.due_at + ana.beeper.pause_s, len(ana.beep())

    assert next_beep_after(is_fellow=True) == next_beep_after(is_fellow=False)


def test_a_recorded_answer_is_worthless_on_another_network(pair: tuple[Computer, ...]) -> None:
    ana, ben = pair
    recorded = answer_of(ben, ana)
    ana.arrive(ana.host)
    ana.beep()
    assert ana.hear(recorded, ben.host) is None


def test_a_recorded_answer_expires_with_its_nonce(pair: tuple[Computer, ...]) -> None:
    ana, ben = pair
    recorded = answer_of(ben, ana)
    for _ in range(limits.BEEP_NONCES_MAX - 1):
        ana.beep()
    assert ana.hear(recorded, ben.host) is not None
    ana.beep()
    assert ana.hear(recorded, ben.host) is None


def test_an_answer_counts_only_from_its_own_address(pair: tuple[Computer, ...]) -> None:
    ana, ben = pair
    assert ana.hear(answer_of(ben, ana), "10.0.0.66") is None


def test_an_own_beep_that_comes_back_is_nobody(pair: tuple[Computer, ...]) -> None:
    ana, ben = pair
    ana.hear(answer_of(ben, ana), ben.host)
    own = ana.beep()
    assert ana.hear(own, ana.host) is None
    ana.arrive(ben.host)
    ana.beep()
    assert ana.hear(own, "10.0.0.2") is None


def test_no_changed_byte_leads_to_another_port(pair: tuple[Computer, ...]) -> None:
    ana, ben = pair
    data = answer_of(ben, ana)
    ports = []
    for index in range(BEEP_BYTES):
        changed = data[:index] + bytes([data[index] ^ 1]) + data[index + 1 :]
        answer = ana.hear(changed, ben.host)
        ports.append(answer and answer.port)
    assert set(ports) == {None, ben.port}
    assert ports.count(None) == NONCE_BYTES + SLOT_BYTES


@pytest.mark.parametrize("size", [0, NONCE_BYTES, BEEP_BYTES - 1, BEEP_BYTES + 1])
def test_a_datagram_of_another_size_is_no_beep(pair: tuple[Computer, ...], size: int) -> None:
    ana, ben = pair
    data = (answer_of(ben, ana) + b"\0")[:size]
    assert parse_beep(data) is None
    assert ana.hear(data, ben.host) is None


def test_a_removed_member_is_neither_recognised_nor_answered(pair: tuple[Computer, ...]) -> None:
    ana, ben = pair
    assert ana.hear(answer_of(ben, ana), ben.host)
    del ana.keys[ben.id]
    assert ben.hear(ana.beep(), ana.host) is None
    assert ana.hear(ben.beep(), ben.host) is None


def test_another_ssb_network_has_other_keys() -> None:
    ana = FeedId("ana")
    ben = FeedId("ben")
    here = pair_keys(b"s" * 32, NETWORK_KEY, ana, ben)
    there = pair_keys(b"s" * 32, bytes(32), ana, ben)
    assert here.sending != there.sending
    assert repr(here.sending) not in repr(here)


def test_with_more_computers_than_slots_each_is_greeted_in_turn() -> None:
    ana = Computer("ana", 0)
    fellows = [Computer(f"fellow {number}", number) for number in range(1, 3 * SLOTS + 1)]
    for fellow in fellows:
        introduce(ana, fellow)
    for data in [ana.beep() for _ in range(3)]:
        for fellow in fellows:
            fellow.hear(data, ana.host)
    assert all(ana.hear(fellow.beep(), fellow.host) for fellow in fellows)

    data = ana.beep()
    answered = [fellow for fellow in fellows if fellow.hear(data, ana.host)]
    assert len(answered) == limits.BEEP_ANSWERS_MAX


def test_a_flood_of_senders_slows_beeps_down_within_limits_and_passes(
    pair: tuple[Computer, ...],
) -> None:
    ana, ben = pair
    noise = random.Random(0)
    for number in range(2_000):
        ana.hear(noise.randbytes(BEEP_BYTES), f"10.0.{number // 250 + 1}.{number % 250}")
    assert ana.beeper.pause_s == limits.BEEP_PAUSE_S_MAX
    assert len(ana.beeper._senders) == len(ana.beeper._awaiting_copy) == limits.BEEP_SENDERS_MAX
    assert ana.hear(answer_of(ben, ana), ben.host), "a fellow is still recognised"
    ana.beep(now=2 * limits.BEEP_PAUSE_S_MAX + 1)
    assert ana.beeper.pause_s == limits.BEEP_PAUSE_S_MIN


def test_a_newcomer_beeps_quickly_and_then_every_few_seconds(pair: tuple[Computer, ...]) -> None:
    ana, _ben = pair
    pauses = []
    for _ in range(10):
        ana.beep(now=100.0)
        pauses.append(ana.beeper.due_at - 100.0)
    assert pauses[0] <= 1.0 < pauses[1] <= 2.0
    assert all(3.75 <= pause <= 5.0 for pause in pauses[2:])
    assert len(set(pauses[2:])) > 1


def test_members_and_strangers_get_one_copy_each_for_their_beeps(
    pair: tuple[Computer, ...],
) -> None:
    ana, ben = pair
    stranger = Computer("stranger", 3)
    own = ana.beep()
    for sender in (ben, stranger, stranger):
        ana.hear(sender.beep(), sender.host)
    ana.hear(own, "10.0.0.4")
    ana.hear(b"no beep", "10.0.0.5")
    ana.hear(stranger.beep(), ana.host)
    ana.beep()
    assert sorted(ana.beeper.take_copy_receivers()) == [ben.host, stranger.host]
    ana.beep()
    assert ana.beeper.take_copy_receivers() == []


def test_in_a_crowd_few_get_a_copy_and_everybody_has_a_turn() -> None:
    ana = Computer("ana", 0)
    crowd = [Computer(f"stranger {number}", number) for number in range(1, 41)]
    served: set[str] = set()
    for _ in range(60):
        for sender in crowd:
            ana.hear(sender.beep(), sender.host)
        ana.beep()
        receivers = ana.beeper.take_copy_receivers()
        assert len(receivers) == limits.BEEP_COPIES_MAX
        served.update(receivers)
    assert served == {sender.host for sender in crowd}
