"""Drafts of private messages, stored in local.db and encrypted with a key from the secret.

Neither text nor recipients can be read without the secret file, which has the owner's secret key. A
draft is any JSON value. Its name may say whom it is for, so it is stored under a keyed hash of the
name, in the same table as unencrypted drafts.

An owner can *move* to a new identity, and keeps the earlier keys. ``Keyring.derive_keys`` returns
one key for each identity, newest first. Drafts are saved with the newest, and read with any. A
draft of another identity is ignored, and evicted like any unused one.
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
from lichen.node.runtime.keyring import Keyring
from lichen.store.drafts import DRAFT_BYTES_MAX, Drafts
from lichen.store.errors import DraftRefused
from lichen.store.views.rows import decode_value

_PREFIX: Final = "sealed "
"""The prefix of the names of encrypted drafts; no form uses it."""
_NONCE_BYTES: Final = 24
_SEALED_BYTES_MAX: Final = DRAFT_BYTES_MAX * 3 // 4 - _NONCE_BYTES - 16
"""The largest draft that fits after base64, the nonce and the 16 bytes of authentication."""
# The purposes from which keys are derived. Changing one makes the existing drafts unreadable.
_BROWSER = b"lichen key for browsers"
_DRAFTS = b"lichen key for drafts"


class PrivateDraft(Hidden, frozen=True):
    """A decrypted draft: its name (``place``), its value, and when it was saved."""

    place: str
    value: JsonValue
    saved_ms: float


class PrivateDrafts:
    """Encrypted drafts on this machine, as ``peer.private.drafts``.

    A draft is any JSON value, under a name (``place``) that the app chooses. Reading is thread-safe
    and never blocks.
    """

    __slots__ = ("_drafts", "_keyring")

    def __init__(self, keyring: Keyring, drafts: Drafts) -> None:
        self._keyring = keyring
        self._drafts = drafts

    def all(self) -> list[PrivateDraft]:
        """Return all drafts, the most recently saved first."""
        keys = self._keyring.derive_keys(_DRAFTS)
        opened = [
            _open(key, saved.text, saved.saved_ms)
            for place, saved in self._drafts.all().items()
            if place.startswith(_PREFIX)
            for key in keys
        ]
        return [draft for draft in opened if draft is not None]

    def get(self, place: str) -> PrivateDraft | None:
        """Return the draft with this name, or None."""
        saved = self._drafts.get(self._storage_name(place))
        if saved is None:
            return None
        keys = self._keyring.derive_keys(_DRAFTS)
        return next(filter(None, (_open(key, saved.text, saved.saved_ms) for key in keys)), None)

    def save(self, place: str, value: JsonValue, now_ms: float) -> Future[None]:
        """Save a draft under a name, replacing any other of that name.

        The future is done once it is written. Raises ``DraftRefused`` if it is too long.
        """
        # The name is encrypted with the value, because ``all`` cannot recover it from its hash.
        plain = encode_compact({"place": place, "value": value}).encode()
        if len(plain) > _SEALED_BYTES_MAX:
            raise DraftRefused(_SEALED_BYTES_MAX)
        nonce = os.urandom(_NONCE_BYTES)
        box = nonce + crypto_secretbox_easy(plain, nonce, self._key(_DRAFTS))
        sealed = b2a_base64(box, newline=False).decode("ascii")
        return self._drafts.save(self._storage_name(place), sealed, now_ms)

    def drop(self, place: str) -> Future[None]:
        """Delete a draft."""
        return self._drafts.drop(self._storage_name(place))

    def browser_key(self) -> bytes:
        """Return the key with which pages encrypt drafts in the browser while the peer is down.

        Give it only to a browser that has a session.
        """
        return browser_key_of(self._keyring)

    def _storage_name(self, place: str) -> str:
        """Return the name under which local.db stores a draft."""
        # A plain hash would let anybody confirm a guess of the recipients.
        key = self._keyring.derive_keys(_DRAFTS)[-1]  # the oldest, so that a move renames nothing
        return _PREFIX + hmac.digest(key, place.encode(), "sha256").hex()

    def _key(self, purpose: bytes) -> bytes:
        return derive_key(self._keyring, purpose)


def browser_key_of(keyring: Keyring) -> bytes:
    """Return the key of a browser's drafts and unsent messages, even if no peer runs."""
    return derive_key(keyring, _BROWSER)


def derive_key(keyring: Keyring, purpose: bytes) -> bytes:
    """Derive a 32-byte key for a purpose from the secret of the owner's present identity."""
    return keyring.derive_keys(purpose)[0]


def _open(key: bytes, text: str, saved_ms: float) -> PrivateDraft | None:
    """Decrypt a stored draft, or return None if it is not under this key."""
    try:
        box = a2b_base64(text)
        plain = crypto_secretbox_open_easy(box[_NONCE_BYTES:], box[:_NONCE_BYTES], key)
    except ValueError, CryptoError:
        return None  # of another identity, or damaged
    saved = decode_value(plain)
    return PrivateDraft(str(saved["place"]), saved["value"], saved_ms)
