"""Checks of the members of a request, and of whether a content fits into a message."""

import math
import re

from lichen.feed.boxes.curves import KEY_BYTES
from lichen.feed.boxes.envelope import box2
from lichen.feed.boxes.groups import Group, Tips, encode_for_group
from lichen.feed.boxes.texts import Boxed, BoxKind, encode_boxed
from lichen.feed.canonical import JsonValue, encode_compact
from lichen.feed.formats import ContentError
from lichen.feed.formats.classic import draft_units
from lichen.feed.formats.classic_rules import TEXT_UNITS_MAX
from lichen.feed.formats.publishable import check_publishable, group_of
from lichen.feed.formats.sealing import SEAL_BYTES, seal_content, typed_characters
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_blob_id, is_msg_id, msg_id_from_bytes
from lichen.node.errors import ApiError, too_long
from lichen.node.interface.peer import Peer
from lichen.words import N_, N_many, Phrase

_FILE_LINK = re.compile(r"\n{0,2}!?\[[^\[\]]*\]\(&[^()\s]*\)")


def check_message_id(given: JsonValue) -> MsgId:
    """Return a value as a message id. Raises ApiError if it is not one."""
    if not is_msg_id(given):
        hint = N_("Expected format: %…=.sha256")
        raise ApiError("usage", N_("{id} is not a message id.", id=repr(given)), hint)
    return given


def check_limit(limit: int, most: int, least: int = 1) -> int:
    """Return the ``limit`` of a request. Raises ApiError unless it is within the bounds."""
    if not least <= limit <= most:
        raise ApiError("usage", N_("limit must be a whole number up to {most}.", most=most))
    return limit


def check_size(peer: Peer, content: dict[str, JsonValue]) -> None:
    """Raise ApiError if a content is too long for the owner's next message, and say by how much.

    A content with ``recps`` is measured as encrypted, and refused if it cannot be encrypted.
    """
    excess = excess_of(peer, content)
    if excess <= 0:
        return
    if surplus := _surplus_files(peer, content, excess):
        hint = N_many(
            "Remove {n} file, and send it separately.",
            "Remove {n} files, and send them separately.",
            surplus,
        )
        raise ApiError("invalid", N_("These are too many files for one message."), hint)
    if content.get("recps") is not None:
        excess = typed_characters(encode_compact(content).encode("utf-8", "surrogatepass"), excess)
    raise too_long(excess, N_("Shorten it, or write it in two messages."))


def _surplus_files(peer: Peer, content: dict[str, JsonValue], excess: int) -> int:
    """Return how many files of average size must go, or 0 if the text is the larger cause."""
    text = content.get("text")
    mentions = content.get("mentions")
    if not isinstance(text, str) or not isinstance(mentions, list):
        return 0
    others = [
        mention
        for mention in mentions
        if not (isinstance(mention, dict) and is_blob_id(mention.get("link")))
    ]
    files_count = len(mentions) - len(others)
    text_without_files = _FILE_LINK.sub("", text)
    files_size = excess - excess_of(
        peer, {**content, "text": text_without_files, "mentions": others}
    )
    if files_size <= max(len(text_without_files), excess):
        return 0
    return math.ceil(excess * files_count / files_size)


def excess_of(peer: Peer, content: dict[str, JsonValue], messages_before: int = 0) -> int:
    """Return by how many characters a content is too long; 0 or less if it fits."""
    sequence = peer.log.received(peer.id) + 1 + messages_before
    if content.get("recps") is not None:
        return _encrypted_excess(content, peer.id, sequence)
    text = encode_compact(content).encode("utf-8", "surrogatepass")
    return draft_units(text, sequence) - TEXT_UNITS_MAX


def _encrypted_excess(content: dict[str, JsonValue], own: FeedId, sequence: int) -> int:
    """Return by how many bytes a private content is too long. Raises ApiError."""
    try:
        sealed = _sample_box(content, own)
    except ContentError as error:
        reason = Phrase(error.template, error.values)
        raise ApiError(
            "invalid", N_("This cannot be published: {reason}.", reason=reason)
        ) from error
    excess = draft_units(sealed, sequence) - TEXT_UNITS_MAX
    return math.ceil(excess * 3 / 4)  # four characters of base64 hold three bytes


def _sample_box(content: dict[str, JsonValue], own: FeedId) -> bytes:
    """Encrypt a content with dummy keys, only to measure it. Raises ``ContentError``."""
    group = group_of(content)
    if group is None:
        text = encode_compact(content).encode("utf-8", "surrogatepass")
        return seal_content(text, own, bytes(SEAL_BYTES))
    check_publishable(content, own)
    keyed = Group(group, bytes(KEY_BYTES), msg_id_from_bytes(bytes(KEY_BYTES)))
    plain = encode_for_group(content, keyed, Tips(()))
    box = box2(plain, own, None, [keyed.recipient], message_key=bytes([1]) * KEY_BYTES)
    return encode_boxed(Boxed(BoxKind.BOX2, box))
