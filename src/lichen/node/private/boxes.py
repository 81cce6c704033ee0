"""Decrypts stored messages.

The content of a private message is a base64 text that ends in ``.box`` (box1, for a few people) or
``.box2`` (for a group, for people, or for both). ``Stored.data`` is the whole message as compact
JSON, which these functions search and splice as bytes.

``decrypt`` returns whatever the owner's keys open, as the views of private.db need it. ``unseal``
also applies a group's rules, which hide messages such as those of a person who was removed for
good. The other functions return the format of ssb-db, the JavaScript database, for the local API.
"""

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

    An owner can move to a new identity, and ``keyring.earlier`` has the last sequence that they
    wrote with each old one. What such a feed says after that is not decrypted either: a thief may
    have its key. This runs for every private message in the log, so it parses as little as
    possible.
    """
    if BOXED_MARK not in stored.data or stored.sequence > keyring.earlier.get(stored.author, inf):
        return None
    # Only ids, numbers and their keys precede the content, so the first match is the real one.
    start = stored.data.index(_CONTENT) + len(_CONTENT)
    end = stored.data.index(b'"', start + 1)
    if stored.data[start : start + 1] != b'"':  # a public content, which only contains the mark
        return None
    text = stored.data[start + 1 : end].decode("utf-8", "replace")
    # Only box2 binds its encryption to the previous message, so only it needs the JSON parsed.
    previous = decode_value(stored.data).get("previous") if text.endswith(".box2") else None
    return keyring.unseal(
        text, stored.author, MsgId(previous) if isinstance(previous, str) else None
    )


def open_stored(keyring: Keyring, stored: Stored) -> Stored:
    """Return a private message decrypted in the format of ssb-db.

    A message that ``unseal`` does not open is returned unchanged.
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
    """Return a message in the format of ssb-db, given its decrypted content.

    The content replaces the ciphertext. The ciphertext is appended twice, under ``meta`` and at the
    top level, each time with ``unbox``: the key that decrypts only this message.
    """
    # From the opening quote of the ciphertext to just after its closing quote.
    start = stored.data.index(BOXED_MARK) + len(BOXED_MARK) - 1
    end = stored.data.index(b'"', start + 1) + 1
    ciphertext = stored.data[start:end]
    key = b2a_base64(unsealed.key, newline=False)
    # Leave out the message's closing brace, so that more fields can follow.
    data = b"%b%b%b" % (stored.data[:start], unsealed.content.data, stored.data[end:-1])
    data += b',"meta":{"original":{"content":%b},"private":true,"unbox":"%b"}' % (ciphertext, key)
    data += b',"cyphertext":%b,"private":true,"unbox":"%b"}' % (ciphertext, key)
    return msgspec.structs.replace(stored, data=data)
