"""Decrypts stored messages."""

from binascii import b2a_base64
from math import inf

import msgspec

from lichen.feed.boxes.opener import Unsealed
from lichen.feed.boxes.private_box import unbox1_with
from lichen.feed.boxes.texts import parse_boxed, read_content
from lichen.feed.message import MsgId
from lichen.node.runtime.keyring import Keyring
from lichen.store.log import Stored
from lichen.store.views.private import BOXED_MARK
from lichen.store.views.rows import decode_value

_CONTENT = b',"content":'


def unseal(keyring: Keyring, stored: Stored) -> Unsealed | None:
    """Like ``decrypt``, but return None also for a message that its group does not show."""
    unsealed = decrypt(keyring, stored)
    return unsealed if unsealed is not None and keyring.is_shown(stored, unsealed) else None


def decrypt(keyring: Keyring, stored: Stored) -> Unsealed | None:
    """Decrypt a stored message; return None if it is public or for others.

    What an earlier identity wrote after the owner moved is not decrypted either: a thief may have
    its key. This runs for every private message in the log, so it parses as little as possible.
    """
    if BOXED_MARK not in stored.data or stored.sequence > keyring.earlier.get(stored.author, inf):
        return None
    # Only ids, numbers and their keys precede the content.
    start = stored.data.index(_CONTENT) + len(_CONTENT)
    end = stored.data.index(b'"', start + 1)
    if stored.data[start : start + 1] != b'"':
        return None
    text = stored.data[start + 1 : end].decode("utf-8", "replace")
    previous = decode_value(stored.data).get("previous") if text.endswith(".box2") else None
    return keyring.unseal(
        text, stored.author, MsgId(previous) if isinstance(previous, str) else None
    )


def open_stored(keyring: Keyring, stored: Stored) -> Stored:
    """Return a private message decrypted in the format of ssb-db, and any other unchanged.

    The decrypted content replaces the ciphertext, which is appended twice, with the key that
    decrypts only this message.
    """
    unsealed = unseal(keyring, stored)
    return stored if unsealed is None else with_content(stored, unsealed)


def open_with(key: bytes, stored: Stored) -> Stored | None:
    """Like ``open_stored``, with the message's own box1 key; return None if that is wrong."""
    text = decode_value(stored.data).get("content")
    boxed = parse_boxed(f'"{text}"'.encode("utf-8", "replace")) if isinstance(text, str) else None
    plain = unbox1_with(boxed.data, key) if boxed else None
    content = read_content(plain) if plain else None
    return with_content(stored, Unsealed(content, key)) if content else None


def with_content(stored: Stored, unsealed: Unsealed) -> Stored:
    """Like ``open_stored``, with content that is already decrypted."""
    start = stored.data.index(BOXED_MARK) + len(BOXED_MARK) - 1
    end = stored.data.index(b'"', start + 1) + 1
    text = stored.data[start:end]
    key = b2a_base64(unsealed.key, newline=False)
    data = b"%b%b%b" % (stored.data[:start], unsealed.content.data, stored.data[end:-1])
    data += b',"meta":{"original":{"content":%b},"private":true,"unbox":"%b"}' % (text, key)
    data += b',"cyphertext":%b,"private":true,"unbox":"%b"}' % (text, key)
    return msgspec.structs.replace(stored, data=data)
