"""Drafts of private messages: in local.db like others, but sealed with a key from the secret.

Neither the text nor for whom it is can be read there without the secret file. A draft has a place,
which only the key leads to, and is any JSON value. One that was sealed for another identity is
passed over, and makes room like all that nobody touches.
"""

import hmac
import os
from binascii import a2b_base64, b2a_base64
from concurrent.futures import Future
from typing import Final

from nacl.bindings import crypto_secretbox_easy, crypto_secretbox_open_easy
from nacl.exceptions import CryptoError

from lichen.feed.boxes.hidden import Hidden
from lichen.feed.canonical import JsonValue, encode_compact
from lichen.node.keyring import Keyring
from lichen.store.drafts import DRAFT_BYTES_MAX, Drafts
from lichen.store.errors import DraftRefused
from lichen.store.views.rows import decode_value

_PLACE_FIRST: Final = "sealed "
"""How the places of sealed drafts begin; no form names such a place."""
_NONCE_BYTES: Final = 24
_SEALED_BYTES_MAX: Final = DRAFT_BYTES_MAX * 3 // 4 - _NONCE_BYTES - 16
"""Bytes of a draft that still fit when they are sealed and written as text."""
_BROWSER = b"lichen key for browsers"
_DRAFTS = b"lichen key for drafts"


class PrivateDraft(Hidden, frozen=True):
    """What was kept at a place, and when."""

    place: str
    value: JsonValue
    saved_ms: float


class PrivateDrafts:
    """The private drafts of one peer. Reading is for any thread and never waits."""

    __slots__ = ("_drafts", "_keyring")

    def __init__(self, keyring: Keyring, drafts: Drafts) -> None:
        self._keyring = keyring
        self._drafts = drafts

    def all(self) -> list[PrivateDraft]:
        """Return all drafts, the one kept last first."""
        key = self._key(_DRAFTS)
        opened = [
            _open(key, kept.text, kept.saved_ms)
            for place, kept in self._drafts.all().items()
            if place.startswith(_PLACE_FIRST)
        ]
        return [draft for draft in opened if draft is not None]

    def get(self, place: str) -> PrivateDraft | None:
        """Return what was begun at a place; None for nothing."""
        kept = self._drafts.get(self._sealed_place(place))
        return None if kept is None else _open(self._key(_DRAFTS), kept.text, kept.saved_ms)

    def save(self, place: str, value: JsonValue, now_ms: float) -> Future[None]:
        """Keep what was begun at a place. Raises ``DraftRefused`` if it is too long."""
        plain = encode_compact({"place": place, "value": value}).encode()
        if len(plain) > _SEALED_BYTES_MAX:
            raise DraftRefused(_SEALED_BYTES_MAX)
        nonce = os.urandom(_NONCE_BYTES)
        box = nonce + crypto_secretbox_easy(plain, nonce, self._key(_DRAFTS))
        sealed = b2a_base64(box, newline=False).decode("ascii")
        return self._drafts.save(self._sealed_place(place), sealed, now_ms)

    def drop(self, place: str) -> Future[None]:
        """Forget what was begun at a place: it was sent, or given up."""
        return self._drafts.drop(self._sealed_place(place))

    def browser_key(self) -> bytes:
        """Return the key with which pages seal what a browser keeps while the peer is away.

        Only a browser that is let in may get it.
        """
        return self._key(_BROWSER)

    def _sealed_place(self, place: str) -> str:
        # A plain hash would tell whoever guesses the people for whom a draft is.
        return _PLACE_FIRST + hmac.digest(self._key(_DRAFTS), place.encode(), "sha256").hex()

    def _key(self, purpose: bytes) -> bytes:
        return derive_key(self._keyring, purpose)


def derive_key(keyring: Keyring, purpose: bytes) -> bytes:
    """Return a key of 32 bytes that only the owner's secret gives, another one for each purpose."""
    return hmac.digest(keyring.identity.secret[:32], purpose, "sha256")


def _open(key: bytes, text: str, saved_ms: float) -> PrivateDraft | None:
    try:
        box = a2b_base64(text)
        plain = crypto_secretbox_open_easy(box[_NONCE_BYTES:], box[:_NONCE_BYTES], key)
    except (ValueError, CryptoError):
        return None  # of another identity, or damaged
    kept = decode_value(plain)
    return PrivateDraft(str(kept["place"]), kept["value"], saved_ms)
