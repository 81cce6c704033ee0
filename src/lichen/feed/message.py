"""The message types, one for each stage of validation.

A message arrives as bytes and is validated in three steps. Each step has its own type, so the type
says what was proved and nothing downstream checks again:

``RawMessage``      it parses and names an author and a sequence; nothing is proved
``ChainedMessage``  its text is canonical, its id is computed, it follows the message before it
``Message``         its signature is the author's as well

Failures are values, not exceptions: ``Rejected`` says why, and ``ForkProof`` holds two validly
signed messages that cannot both be part of one append-only feed.
"""

from enum import Enum
from typing import NewType

import msgspec

FeedId = NewType("FeedId", str)
"""``@`` + base64 of an Ed25519 public key + ``.ed25519``."""
MsgId = NewType("MsgId", str)
"""``%`` + base64 of a SHA-256 + ``.sha256``."""
BlobId = NewType("BlobId", str)
"""``&`` + base64 of a SHA-256 + ``.sha256``."""


class RawMessage(msgspec.Struct, frozen=True, gc=False):
    """A message as a peer or a file gave it; ``author`` and ``sequence`` are unverified."""

    author: FeedId
    sequence: int
    data: bytes
    format: str = "classic"


class FeedState(msgspec.Struct, frozen=True, gc=False):
    """The sequence and key of a feed's last message."""

    sequence: int
    key: MsgId


class ChainedMessage(msgspec.Struct, frozen=True, gc=False, array_like=True):
    """Canonical, with a computed key, following the feed's last message. Not yet verified.

    ``data`` is the compact JSON text of the value (what is stored and sent on), ``content`` the
    part of ``data`` that is the content.
    """

    key: MsgId
    previous: MsgId | None
    author: FeedId
    sequence: int
    timestamp: float
    content: bytes
    data: bytes
    format: str = "classic"


class Message(msgspec.Struct, frozen=True, gc=False):
    """A message whose text, id, position in its feed and signature are all valid."""

    key: MsgId
    previous: MsgId | None
    author: FeedId
    sequence: int
    timestamp: float
    content: bytes
    data: bytes
    format: str = "classic"


Candidate = RawMessage | ChainedMessage | Message
"""A message offered as the next of its feed. Its type says what was proved, except its position."""


class Reason(Enum):
    """Why a message is refused. The value is the sentence shown to a person."""

    NOT_JSON = "the text is not JSON"
    NOT_OBJECT = "a message must be an object"
    MEMBERS = "a message has seven members, in one of two orders"
    AUTHOR = "the author is not a classic feed id"
    SEQUENCE = "the sequence is not a positive integer"
    SEQUENCE_GAP = "the sequence does not follow the last message of the feed"
    PREVIOUS = "previous is not the id of the message before it"
    TIMESTAMP = "the timestamp is not a number"
    HASH = "hash must be sha256"
    CONTENT = "content must be an object or private text"
    TYPE = "content.type must be a text of 3 to 52 characters"
    PRIVATE_TEXT = "private content is not canonical base64 followed by .box"
    TOO_LONG = "the message is longer than 8192 characters"
    SIGNATURE_FORM = "the signature has an invalid format"
    SIGNATURE = "the signature does not match the author and the text"
    HMAC_KEY = "the network's HMAC key is not 32 bytes of canonical base64"
    FORMAT = "this feed format is not supported"
    FORKED = "the feed is forked; new messages are not accepted"
    DEPENDS = "an earlier message of the same feed was rejected"


class Rejected(msgspec.Struct, frozen=True):
    """A rejected message: the reason, and the claimed author and sequence if readable."""

    reason: Reason
    author: FeedId | None = None
    sequence: int = 0


class ForkProof(msgspec.Struct, frozen=True):
    """Two validly signed messages of one author that cannot both be part of one feed.

    Either they have the same sequence and differ, or ``second`` has the next sequence and names
    another message than ``first`` as the one before it.
    """

    first: Message
    second: Message


def as_verified(message: ChainedMessage) -> Message:
    """Convert a message whose signature was verified or just made."""
    return Message(
        message.key,
        message.previous,
        message.author,
        message.sequence,
        message.timestamp,
        message.content,
        message.data,
        message.format,
    )


def check_place[Placed: ChainedMessage | Message](
    message: Placed, state: FeedState | None
) -> Placed | Rejected:
    """Check that a message follows the last one of its feed; ``state`` is None if empty."""
    sequence, previous = (1, None) if state is None else (state.sequence + 1, state.key)
    if message.sequence != sequence:
        return Rejected(Reason.SEQUENCE_GAP, message.author, message.sequence)
    if message.previous != previous:
        return Rejected(Reason.PREVIOUS, message.author, message.sequence)
    return message


def prove_fork(first: Message, second: Message) -> ForkProof | None:
    """Return the proof if two verified messages fork their feed, else None.

    They do if they have the same sequence and differ, or if the second has the next sequence and
    names another previous message.
    """
    if first.author != second.author or first.format != second.format:
        return None
    if first.sequence == second.sequence:
        is_fork = first.key != second.key
    else:
        is_fork = second.sequence == first.sequence + 1 and second.previous != first.key
    return ForkProof(first, second) if is_fork else None
