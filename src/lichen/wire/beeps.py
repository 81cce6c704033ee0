"""Beeps: how the computers of a private circle recognise each other on a local network.

A *beep* is a broadcast of fixed size: a random nonce, and ``SLOTS`` slots in sorted order. A slot
is for one other computer, under a key that only the two share, and unused slots are random. To
everybody else a beep looks like random bytes, whoever sends it and however many circles they have.

A slot has a *tag*, by which its receiver finds it, the sender's masked TCP port, and a *proof*:

- In a *greeting* the proof is worthless. A greeting may be a recording, so nothing that others can
  see may follow from it. It only turns the receiver's next slot for the sender into an answer.
- In an *answer* the proof covers the nonce of one of the receiver's last beeps. So the sender is
  on this network now, at the address that the beep came from, and the receiver may dial.

Many phones receive no broadcasts on a Wi-Fi, although they send them. So each beep is also sent
directly, as a *copy*, to the addresses that have beeped since the previous one. Strangers get
copies like members, or the copies would show who recognises whom.

On the network, a knock (``knocks.py``) follows the slots in the same datagram.

Freshness comes from nonces alone, so the computers' clocks need not agree. The bytes are specified
in ``docs/reference/beeps.md``.
"""

from collections import deque
from collections.abc import Callable, Mapping
from hashlib import blake2s
from hmac import compare_digest
from typing import Final

import msgspec

from lichen.feed.boxes.hidden import Hidden
from lichen.feed.message import FeedId
from lichen.wire import limits
from lichen.wire.knocks import KNOCK_BYTES

PORT: Final = 26831
"""Other SSB programs do not listen here, so none of them has to parse a beep."""
SLOTS: Final = 64
NONCE_BYTES: Final = 16
_TAG_BYTES: Final = 4
_PORT_BYTES: Final = 2
_PROOF_BYTES: Final = 4
SLOT_BYTES: Final = _TAG_BYTES + _PORT_BYTES + _PROOF_BYTES
BEEP_BYTES: Final = NONCE_BYTES + SLOTS * SLOT_BYTES
DATAGRAM_BYTES: Final = BEEP_BYTES + KNOCK_BYTES

FIRST_PAUSES_S: Final = (1.0, 2.0)
"""The pauses after the first beeps on a network, so that a newcomer is found quickly."""
_JITTER: Final = 0.25
"""The share by which a pause is shortened at random, so that computers do not beep in step."""


class PairKeys(Hidden, frozen=True):
    """The keys that this computer shares with one other computer."""

    sending: bytes
    receiving: bytes
    """Differs from ``sending``, so that an own beep cannot be sent back as the other's."""
    rank: bytes
    """Equal on both computers, so that both prefer the same pairs when too many are present."""


def pair_keys(shared_secret: bytes, network_key: bytes, own: FeedId, other: FeedId) -> PairKeys:
    """Derive the keys for beeps from the Curve25519 secret that two feeds share."""

    def derive(sender: str) -> bytes:
        material = network_key + sender.encode()
        return blake2s(material, key=shared_secret, person=b"beep-v1").digest()

    return PairKeys(sending=derive(own), receiving=derive(other), rank=derive(""))


class Beep(msgspec.Struct, frozen=True):
    """The nonce and slots of a beep. Nothing in it has been verified."""

    nonce: bytes
    slots: Mapping[bytes, bytes]
    """The masked port and the proof of each slot, by the slot's tag."""


def parse_beep(data: bytes) -> Beep | None:
    """Split a beep without its knock into nonce and slots; return None for another size."""
    if len(data) != BEEP_BYTES:
        return None
    slots = {
        data[start : start + _TAG_BYTES]: data[start + _TAG_BYTES : start + SLOT_BYTES]
        for start in range(NONCE_BYTES, BEEP_BYTES, SLOT_BYTES)
    }
    return Beep(data[:NONCE_BYTES], slots)


class Answer(msgspec.Struct, frozen=True):
    """A computer that has proved to be at the address from which its beep came."""

    peer: FeedId
    port: int
    """The TCP port at which the computer accepts peers."""
    lasts_s: float
    """How long the computer counts as present if it does not answer again."""


class _Greeting(msgspec.Struct, frozen=True):
    """The latest beep of a computer that had a slot for this one."""

    nonce: bytes
    heard_at: float


class Beeper:
    """Makes and reads the beeps of one computer on one network.

    Whenever ``due_at`` has come, the caller broadcasts ``next_beep`` and sends the same bytes to
    ``take_copy_receivers``. It passes every datagram from its subnet to ``hear``. On another
    network it must use a new ``Beeper``: a recorded answer would otherwise make this computer dial
    there, which shows whom it knows.
    """

    __slots__ = (
        "_awaiting_copy",
        "_beep_count",
        "_greetings",
        "_host",
        "_last_slot_in",
        "_nonces",
        "_random_bytes",
        "_senders",
        "due_at",
    )

    def __init__(self, host: str, random_bytes: Callable[[int], bytes]) -> None:
        """``host`` is the own IP address. ``random_bytes`` must be unpredictable."""
        self._host = host
        self._random_bytes = random_bytes
        self._nonces: deque[bytes] = deque(maxlen=limits.BEEP_NONCES_MAX)
        self._greetings: dict[FeedId, _Greeting] = {}
        self._senders: dict[str, float] = {}
        """When each IP address last beeped, whether or not this computer recognised it."""
        self._awaiting_copy: set[str] = set()
        """The IP addresses that have beeped since the last copies were sent."""
        self._beep_count = 0
        self._last_slot_in: dict[FeedId, int] = {}
        """The number of the last own beep that had a slot for each computer."""
        self.due_at = float("-inf")
        """When to send the next beep, on the clock that is passed as ``now``."""

    @property
    def pause_s(self) -> float:
        """The time between beeps, which grows with the number of senders on the network.

        Strangers count like members, or the rate of beeps would show who recognises whom.
        """
        fair_pause_s = limits.BEEP_PAUSE_S_PER_SENDER * len(self._senders)
        return min(max(limits.BEEP_PAUSE_S_MIN, fair_pause_s), limits.BEEP_PAUSE_S_MAX)

    def next_beep(self, keys: Mapping[FeedId, PairKeys], port: int, now: float) -> bytes:
        """Return a beep for the computers in ``keys`` that names a TCP port; advance ``due_at``."""
        self._forget_old(keys, now)
        by_rank = sorted(self._greetings, key=lambda peer: keys[peer].rank)
        answered = by_rank[: limits.BEEP_ANSWERS_MAX]
        # With more computers than slots, those that have waited longest are greeted first.
        greeted = sorted(
            keys.keys() - answered,
            key=lambda peer: (self._last_slot_in.get(peer, 0), keys[peer].rank),
        )
        nonce = self._random_bytes(NONCE_BYTES)
        self._nonces.append(nonce)
        self._beep_count += 1
        origin = nonce + self._host.encode()
        slots = []
        for peer in [*answered, *greeted][:SLOTS]:
            self._last_slot_in[peer] = self._beep_count
            if peer in answered:
                their_nonce = self._greetings[peer].nonce
            else:
                their_nonce = self._random_bytes(NONCE_BYTES)
            slots.append(_encode_slot(keys[peer].sending, origin, port, their_nonce))
        slots += [self._random_bytes(SLOT_BYTES) for _ in range(SLOTS - len(slots))]
        self.due_at = now + self._next_pause_s()
        return nonce + b"".join(sorted(slots))

    def take_copy_receivers(self) -> list[str]:
        """Return the IP addresses that get a copy of the latest beep. Each is returned once."""
        senders = self._awaiting_copy
        self._awaiting_copy = set()
        # The nonce shuffles them, so that on a busy network each gets a copy sooner or later.
        nonce = self._nonces[-1]
        shuffled = sorted(senders, key=lambda host: blake2s(nonce + host.encode()).digest())
        return shuffled[: limits.BEEP_COPIES_MAX]

    def hear(
        self, data: bytes, sender: str, keys: Mapping[FeedId, PairKeys], now: float
    ) -> Answer | None:
        """Read a datagram from an IP address; return None unless it answers an own beep."""
        beep = parse_beep(data)
        # A broadcast also reaches its sender.
        if beep is None or beep.nonce in self._nonces:
            return None
        if sender in self._senders or len(self._senders) < limits.BEEP_SENDERS_MAX:
            self._senders[sender] = now
        # Another peer on this computer hears the broadcast in any case.
        if sender != self._host and len(self._awaiting_copy) < limits.BEEP_SENDERS_MAX:
            self._awaiting_copy.add(sender)
        origin = beep.nonce + sender.encode()
        for peer, pair in keys.items():
            tag, port_mask = _tag_and_mask(pair.receiving, origin)
            if (slot := beep.slots.get(tag)) is None:
                continue
            self._greetings[peer] = _Greeting(beep.nonce, now)
            masked_port = slot[:_PORT_BYTES]
            proofs = (_proof(pair.receiving, origin, masked_port, own) for own in self._nonces)
            if not any(compare_digest(proof, slot[_PORT_BYTES:]) for proof in proofs):
                return None
            port = int.from_bytes(masked_port) ^ port_mask
            return Answer(peer, port, lasts_s=limits.BEEPS_MISSED_MAX * self.pause_s)
        return None

    def _forget_old(self, keys: Mapping[FeedId, PairKeys], now: float) -> None:
        """Drop silent senders, greetings that are too old to answer, and former members."""
        senders_since = now - 2 * limits.BEEP_PAUSE_S_MAX
        self._senders = {host: at for host, at in self._senders.items() if at > senders_since}
        greetings_since = now - limits.BEEP_NONCES_MAX * self.pause_s
        self._greetings = {
            peer: greeting
            for peer, greeting in self._greetings.items()
            if greeting.heard_at > greetings_since and peer in keys
        }
        for peer in self._last_slot_in.keys() - keys.keys():
            del self._last_slot_in[peer]

    def _next_pause_s(self) -> float:
        is_newcomer = self._beep_count <= len(FIRST_PAUSES_S)
        pause_s = FIRST_PAUSES_S[self._beep_count - 1] if is_newcomer else self.pause_s
        chance = self._random_bytes(1)[0] / 256
        return pause_s * (1 - _JITTER * chance)


def _encode_slot(key: bytes, origin: bytes, port: int, their_nonce: bytes) -> bytes:
    """Return one slot. ``origin`` is the beep's nonce, followed by its sender's IP address."""
    tag, port_mask = _tag_and_mask(key, origin)
    masked_port = (port ^ port_mask).to_bytes(_PORT_BYTES)
    return tag + masked_port + _proof(key, origin, masked_port, their_nonce)


def _tag_and_mask(key: bytes, origin: bytes) -> tuple[bytes, int]:
    digest = blake2s(b"t" + origin, key=key).digest()
    return digest[:_TAG_BYTES], int.from_bytes(digest[_TAG_BYTES : _TAG_BYTES + _PORT_BYTES])


def _proof(key: bytes, origin: bytes, masked_port: bytes, receiver_nonce: bytes) -> bytes:
    return blake2s(b"p" + masked_port + receiver_nonce + origin, key=key).digest()[:_PROOF_BYTES]
