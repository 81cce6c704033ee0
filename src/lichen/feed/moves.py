"""Moves: the message in which a new feed names the feed that it succeeds, and its acceptance.

``{type: "identity-move", from, signature}`` is a *claim*. The optional signature is the old key's,
over a statement of both ids, so it proves nothing in any other feed. Whoever has the old key can
make it, a thief too. ``{type: "identity-move-answer", from, to, accepted}`` says that its author
believes a claim, or no longer does.

The statement cannot be mistaken for anything else that a key signs. Messages and announcements
begin with ``{``, and claims in rooms with other labels. Its 129 bytes are neither the 32 of a
message's HMAC nor the 96 or 160 of a handshake, whatever the network's keys are.
"""

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.feed.identity import Identity
from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id
from lichen.feed.rooms import encode_signature, is_signed

MOVE = "identity-move"
ANSWER = "identity-move-answer"


class Move(msgspec.Struct, frozen=True):
    """The claim of ``new`` to succeed ``old``. ``is_signed``: the old key confirms it."""

    old: FeedId
    new: FeedId
    is_signed: bool


def move_statement(old: FeedId, new: FeedId) -> bytes:
    """Return what the old key signs."""
    return f"=lichen-identity-move:{old}:{new}".encode()


def encode_move(old: Identity | FeedId, new: FeedId) -> dict[str, JsonValue]:
    """Return the claim that ``new`` publishes. It is signed if the old key pair is given."""
    if not isinstance(old, Identity):
        return {"type": MOVE, "from": old}
    signature = old.sign(move_statement(old.id, new))
    return {"type": MOVE, "from": old.id, "signature": encode_signature(signature)}


def parse_move(author: FeedId, content: JsonValue) -> Move | None:
    """Read and verify a claim; None for any other content, or if a feed names itself.

    A wrong signature counts as none.
    """
    if not isinstance(content, dict) or content.get("type") != MOVE:
        return None
    old = content.get("from")
    if not is_feed_id(old) or old == author:
        return None
    return Move(old, author, is_signed(move_statement(old, author), old, content.get("signature")))


def encode_answer(old: FeedId, new: FeedId, *, is_accepted: bool) -> dict[str, JsonValue]:
    """Return the content that accepts a claim in public, or takes that back."""
    return {"type": ANSWER, "from": old, "to": new, "accepted": is_accepted}


def parse_answer(content: JsonValue) -> tuple[FeedId, FeedId, bool] | None:
    """Return the old id, the new id and whether the claim is accepted; None for other content."""
    if not isinstance(content, dict) or content.get("type") != ANSWER:
        return None
    old = content.get("from")
    new = content.get("to")
    if not is_feed_id(old) or not is_feed_id(new) or old == new:
        return None
    return old, new, content.get("accepted") is True
