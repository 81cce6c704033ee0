"""The lab's feed formats: classic with cheap signatures, and a stand-in without text rules.

``SealedFormat`` is exactly the classic format: canonical text, ids, chains and lengths. Only the
signature is replaced by a seal, a 64-byte hash keyed by the author's id, which costs a twentieth as
much. With ``is_sealed=False`` signatures are real. Results are cached by message bytes, so a
thousand peers that hold a message share one object and one check.

``StandInFormat`` is for tests of a single core. Its messages can be created without their
predecessors.
"""

from binascii import a2b_base64
from collections.abc import Mapping
from hashlib import blake2b, sha256
from typing import Final

import msgspec
import orjson

from lichen.feed.formats.classic import ClassicFormat
from lichen.feed.formats.classic_quick import SIGNATURE_FROM, SIGNATURE_TO
from lichen.feed.identity import Identity, generate_identity
from lichen.feed.message import (
    ChainedMessage,
    FeedId,
    FeedState,
    Message,
    MsgId,
    RawMessage,
    Reason,
    Rejected,
    as_verified,
)
from lichen.feed.refs import feed_key_bytes

CACHED_MAX = 2_000_000
"""The cache is cleared at this many messages: some 2 GB."""


def seal(public: bytes, signed: bytes) -> bytes:
    """Return the keyed hash that replaces a signature."""
    return blake2b(signed, digest_size=64, key=public).digest()


class SealedIdentity(Identity, frozen=True):
    """A key pair that seals instead of signing."""

    def sign(self, data: bytes) -> bytes:
        """Return a seal in place of a signature."""
        return seal(feed_key_bytes(self.id), data)


def lab_identity(number: int, *, is_sealed: bool = True) -> Identity:
    """Return the key pair of a peer number. The keys are real, even if they only seal."""
    identity = generate_identity(sha256(f"lichen lab peer {number}".encode()).digest())
    return SealedIdentity(identity.id, identity.secret) if is_sealed else identity


class _Known(msgspec.Struct):
    """The cached results for one message."""

    raw: RawMessage
    chained: ChainedMessage | Rejected | None = None
    verdict: Message | Rejected | None = None
    stamp: bytes | None = None


class SealedFormat(ClassicFormat):
    """The classic format with a cache, and with seals or signatures."""

    __slots__ = ("_is_sealed", "_known")

    def __init__(self, *, is_sealed: bool = True) -> None:
        super().__init__()
        self._is_sealed = is_sealed
        self._known: dict[bytes, _Known] = {}

    def parse(self, data: bytes) -> RawMessage | Rejected:
        """Read author and sequence."""
        known = self._known.get(data)
        if known is not None:
            return known.raw
        raw = super().parse(data)
        if isinstance(raw, RawMessage):
            self._remember(raw)
        return raw

    def _remember(self, raw: RawMessage) -> _Known:
        known = self._known.get(raw.data)
        if known is None:
            if len(self._known) >= CACHED_MAX:
                self._known.clear()
            known = self._known[raw.data] = _Known(raw)
        return known

    def chain_alone(self, raw: RawMessage) -> ChainedMessage | Rejected:
        """Check everything but the signature and the message before."""
        known = self._remember(raw)
        if known.chained is None:
            known.chained = super().chain_alone(raw)
        return known.chained

    def verify(self, message: ChainedMessage) -> Message | Rejected:
        """Check the signature, or the seal in its place."""
        known = self._known.get(message.data)
        if known is not None and known.verdict is not None:
            return known.verdict
        verdict = super().verify(message)
        if known is not None:
            known.verdict = verdict
        return verdict

    def is_signed(self, author: FeedId, data: bytes) -> bool:
        """Check the signature or the seal of a text alone."""
        known = self._known.get(data)
        if known is not None and known.verdict is not None:
            return isinstance(known.verdict, Message) and known.verdict.author == author
        if not self._is_sealed:
            return super().is_signed(author, data)
        try:
            signature = a2b_base64(data[SIGNATURE_FROM:SIGNATURE_TO])
            return seal(feed_key_bytes(author), self.signed_bytes(data)) == signature
        except ValueError:
            return False

    def stamp(self, data: bytes) -> bytes:
        """Return a hash of a message that does not depend on its signature."""
        raw = self.parse(data)
        if isinstance(raw, Rejected):
            return data
        known = self._remember(raw)
        if known.stamp is None:
            chained = self.chain_alone(raw)
            content = data if isinstance(chained, Rejected) else chained.content
            text = f"{raw.author} {raw.sequence} ".encode() + content
            known.stamp = blake2b(text, digest_size=16).digest()
        return known.stamp


class StandIn(msgspec.Struct, frozen=True, omit_defaults=True):
    """A stand-in message. ``valid`` False represents an invalid signature."""

    author: FeedId
    sequence: int
    content: dict[str, object]
    branch: int = 0
    valid: bool = True


_decode = msgspec.json.Decoder(StandIn).decode
_encode = msgspec.json.Encoder().encode


def encode_message(
    author: FeedId,
    sequence: int,
    content: Mapping[str, object],
    *,
    branch: int = 0,
    valid: bool = True,
) -> bytes:
    """Return the bytes of a stand-in message."""
    return _encode(StandIn(author, sequence, dict(content), branch, valid))


def parse_message(data: bytes) -> RawMessage | Rejected:
    """Parse the author and sequence of a stand-in message."""
    try:
        message = _decode(data)
    except msgspec.DecodeError, RecursionError:
        return Rejected(Reason.NOT_JSON)
    if message.sequence < 1:
        return Rejected(Reason.SEQUENCE, message.author)
    return RawMessage(message.author, message.sequence, data)


class StandInFormat:
    """A format of ``StandIn`` messages. A different ``branch`` represents a fork."""

    __slots__ = ()

    name: Final = "classic"

    def parse(self, data: bytes) -> RawMessage | Rejected:
        """Read author and sequence."""
        return parse_message(data)

    def chain(self, raw: RawMessage, state: FeedState | None) -> ChainedMessage | Rejected:
        """Check the sequence."""
        if raw.sequence != (1 if state is None else state.sequence + 1):
            return Rejected(Reason.SEQUENCE_GAP, raw.author, raw.sequence)
        return self.chain_alone(raw)

    def chain_alone(self, raw: RawMessage) -> ChainedMessage:
        """Compute the id."""
        message = _decode(raw.data)
        return ChainedMessage(
            key=MsgId("%" + sha256(raw.data).hexdigest()[:12]),
            previous=None,
            author=message.author,
            sequence=message.sequence,
            timestamp=0.0,
            content=orjson.dumps(message.content),
            data=raw.data,
        )

    def chain_text(self, data: bytes) -> ChainedMessage | Rejected:
        """Read a message and compute its id."""
        raw = self.parse(data)
        return raw if isinstance(raw, Rejected) else self.chain_alone(raw)

    def verify(self, message: ChainedMessage) -> Message | Rejected:
        """Check the ``valid`` flag."""
        if not self.is_signed(message.author, message.data):
            return Rejected(Reason.SIGNATURE, message.author, message.sequence)
        return as_verified(message)

    def is_signed(self, author: FeedId, data: bytes) -> bool:
        """Return the ``valid`` flag."""
        return _decode(data).valid

    def has_key(self, data: bytes, key: bytes) -> bool:
        """Return True: simulated disks do not corrupt data."""
        return True

    def create(
        self, content: bytes, identity: Identity, state: FeedState | None, timestamp: float
    ) -> Message:
        """Create the next message."""
        sequence = 1 if state is None else state.sequence + 1
        data = encode_message(identity.id, sequence, orjson.loads(content))
        return as_verified(self.chain_alone(RawMessage(identity.id, sequence, data)))

    def stamp(self, data: bytes) -> bytes:
        """Return the message itself as its entry in the trace."""
        return data


LabFormat = SealedFormat | StandInFormat
"""The formats that a world can use."""
