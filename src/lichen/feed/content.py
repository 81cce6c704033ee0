"""The content types that replication itself needs: contacts and pubs.

All other content belongs to apps. Contacts follow ssb-friends: blocking or flagging overrides
following, whatever else the message says.
"""

from typing import Final

import msgspec

from lichen.feed.addresses import AddressError, NetAddress, make_net_address, parse_net_address
from lichen.feed.canonical import JsonError, JsonValue, parse_json
from lichen.feed.message import ChainedMessage, FeedId, Message
from lichen.feed.refs import is_feed_id


class Contact(msgspec.Struct, frozen=True):
    """The latest relation of ``source`` to ``target``: 1 follow, -1 block, -2 neither.

    ``sequence`` is that of the contact message; the highest one of a source and target counts.
    """

    source: FeedId
    target: FeedId
    value: int
    sequence: int
    is_private: bool = False


CRITICAL_TYPES: Final = (
    "contact",
    "group",
    "metafeed",
    "invite",
    "peer-invite",
    "circle",
    "poll",
    "position",
    "identity-move",
)
"""Prefixes of the types that decide who receives what, a vote or a move. Verified at once."""
_TYPE_FIRST = b'{"type":"'
_CRITICAL_FIRST = tuple(_TYPE_FIRST + kind.encode() for kind in CRITICAL_TYPES)
_CONTENT = b'"content":'
_CONTACT_FIRST = _CONTENT + _TYPE_FIRST + b'contact"'


class _TypeOnly(msgspec.Struct):
    type: str


_read_type = msgspec.json.Decoder(_TypeOnly).decode


def content_type(content: bytes) -> str | None:
    """Return the type of a message's content, None for private text."""
    if content.startswith(b'"'):
        return None
    try:
        return _read_type(content).type
    except ValueError:
        kind = _read_object(content).get("type")
        return kind if isinstance(kind, str) else None


def is_critical(content: bytes) -> bool:
    """Return whether a content has one of the ``CRITICAL_TYPES``."""
    if content.startswith(_TYPE_FIRST):
        return content.startswith(_CRITICAL_FIRST)
    kind = content_type(content)
    return kind is not None and kind.startswith(CRITICAL_TYPES)


def needs_immediate_check(message: ChainedMessage) -> bool:
    """Return whether a signature must be verified on receipt rather than by the audit.

    That holds for critical types, and for text beyond ASCII: an id hashes only the low byte of each
    UTF-16 unit, so the chain does not authenticate such text.
    """
    return not message.data.isascii() or is_critical(message.content)


def was_checked_on_receipt(data: bytes) -> bool:
    """Return whether a stored text is certain to have had an immediate check.

    An earlier release may have stored it, with fewer critical types. All had ``contact``, the only
    common one. The first ``"content":`` is the message's own: only ids and numbers precede it.
    """
    return not data.isascii() or data.startswith(_CONTACT_FIRST, data.find(_CONTENT))


def parse_contact(message: Message | ChainedMessage) -> Contact | None:
    """Read a contact message; None for any other message."""
    if b'"contact"' not in message.content:
        return None
    return contact_of(message.author, message.sequence, _read_object(message.content))


def contact_of(source: FeedId, sequence: int, content: dict[str, JsonValue]) -> Contact | None:
    """Read an already decoded contact content; None for any other content."""
    target = content.get("contact")
    if content.get("type") != "contact" or not is_feed_id(target):
        return None
    if _is_truthy(content.get("blocking")) or _is_truthy(content.get("flagged")):
        value = -1
    else:
        value = 1 if content.get("following") is True else -2
    return Contact(source, target, value, sequence)


def pub_address_of(content: dict[str, JsonValue]) -> NetAddress | None:
    """Read an already decoded pub content; None for any other content."""
    address = content.get("address")
    if content.get("type") != "pub":
        return None
    try:
        if isinstance(address, str):
            net_address = parse_net_address(address)
        elif isinstance(address, dict):
            net_address = make_net_address(
                address.get("host"), address.get("port"), address.get("key")
            )
        else:
            return None
    except AddressError:
        return None
    return net_address


def _read_object(content: bytes) -> dict[str, JsonValue]:
    try:
        value = parse_json(content)
    except JsonError:
        return {}
    return value if isinstance(value, dict) else {}


def _is_truthy(value: JsonValue) -> bool:
    """Apply JavaScript's truthiness: an empty list or object is true."""
    return isinstance(value, list | dict) or bool(value)
