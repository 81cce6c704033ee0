"""Encryption of own contents that have ``recps``, before they are signed.

People get a ``.box``, which every client can open. Groups and their invitations use a ``.box2``:
the holder of the keys makes a ``Letter``, which is encrypted once the previous message is known.
"""

import math
import re
from collections.abc import Callable, Sequence
from typing import Final

from lichen.feed.boxes.curves import KEY_BYTES
from lichen.feed.boxes.envelope import box2
from lichen.feed.boxes.hidden import BoxError, Hidden
from lichen.feed.boxes.private_box import NONCE_BYTES, box1
from lichen.feed.boxes.recipients import Recipient
from lichen.feed.boxes.texts import Boxed, BoxKind, encode_boxed
from lichen.feed.canonical import JsonError, JsonValue, encode_compact, parse_json
from lichen.feed.formats import ContentError
from lichen.feed.formats.publishable import (
    N_,
    NO_KEY,
    check_publishable,
    group_of,
    is_private,
    recipients_of,
)
from lichen.feed.message import FeedId, Message, MsgId, Reason

RECPS_MARK: Final = b'"recps"'
SEAL_BYTES: Final = NONCE_BYTES + 2 * KEY_BYTES
"""Random bytes that sealing one content takes."""
_NO_GROUP = N_("you are not in the private group that it is for")
_JSON_STRING = re.compile(rb'"((?:[^"\\]|\\.)*)"')


class Letter(Hidden, frozen=True):
    """A content as JSON text and its recipients' keys, a group's first."""

    content: bytes
    recipients: Sequence[Recipient]


type Sequel[Made] = Callable[[Sequence[Message]], Made]
"""Makes a content from the messages that were signed before it in the same transaction."""
OwnContent = bytes | Letter | Sequel[bytes | Letter]
"""What the store signs: a JSON text, a letter, or what makes one."""


def typed_characters(content: bytes, size: float) -> int:
    """Return how many characters of a content's longest text take ``size`` bytes.

    Encryption counts bytes, of which a Chinese character has three and an Arabic one two.
    """
    text = max(_JSON_STRING.findall(content), key=len, default=b"") or b" "
    return math.ceil(size * len(text.decode(errors="replace")) / len(text))


def seal_letter(letter: Letter, own: FeedId, previous: MsgId | None, message_key: bytes) -> bytes:
    """Return the encrypted content of a letter for the message after ``previous``.

    ``message_key``: ``KEY_BYTES`` random bytes, new for each letter. Raises ``ContentError``.
    """
    try:
        box = box2(letter.content, own, previous, letter.recipients, message_key=message_key)
    except BoxError as error:
        raise ContentError(Reason.CONTENT, str(error)) from None
    return encode_boxed(Boxed(BoxKind.BOX2, box))


def seal_content(content: bytes, own: FeedId, entropy: bytes) -> bytes:
    """Return the JSON content to sign, encrypted if it has ``recps``.

    ``entropy``: ``SEAL_BYTES`` random bytes, new for each content. Raises ``ContentError``. A
    ``recps`` key written with escapes is missed here, and refused by ``FeedFormat.create``.
    """
    assert len(entropy) == SEAL_BYTES, "keys are never made of less"
    if RECPS_MARK not in content:
        return content
    try:
        value = parse_json(content)
    except JsonError:
        raise ContentError(Reason.NOT_JSON) from None
    if not is_private(value) or not isinstance(value, dict):
        return content
    check_publishable(value, own)
    if group_of(value) is not None:
        raise ContentError(Reason.CONTENT, _NO_GROUP)
    try:
        box = box1(
            encode_compact(_naming_all(value, own)).encode(),
            recipients_of(value, own),
            nonce=entropy[:NONCE_BYTES],
            one_time_secret=entropy[NONCE_BYTES : NONCE_BYTES + KEY_BYTES],
            body_key=entropy[NONCE_BYTES + KEY_BYTES :],
        )
    except BoxError:
        raise ContentError(Reason.CONTENT, NO_KEY) from None
    return encode_boxed(Boxed(BoxKind.BOX1, box))


def _naming_all(content: dict[str, JsonValue], own: FeedId) -> JsonValue:
    """Add the author to the recipients, so that replies reach everybody."""
    recps = content["recps"]
    recp_list: list[JsonValue] = [*recps] if isinstance(recps, list) else [recps]
    if own not in [recp.get("link") if isinstance(recp, dict) else recp for recp in recp_list]:
        recp_list.append(own)
    return {**content, "recps": recp_list}
