"""Identities: Ed25519 key pairs, and the ``secret`` file that stores one.

Keys, signatures and the secret file are those of ssb-keys. Signing and verifying use libsodium,
through PyNaCl, because other libraries accept signatures that the network rejects. Text without a
key pair raises ``SecretError``, whose message says what to do next.
"""

import hmac
import re
from binascii import a2b_base64, b2a_base64
from contextlib import suppress

import msgspec
from nacl._sodium import ffi, lib  # type: ignore[import-not-found]
from nacl.bindings import crypto_sign, crypto_sign_seed_keypair

from lichen.feed.canonical import JsonError, JsonValue, parse_json
from lichen.feed.message import FeedId
from lichen.feed.refs import feed_id_from_bytes, is_canonical_base64
from lichen.feed.texts import MARK, TextError, decode_text

_COMMENT = re.compile(r"\s*#[^\n]*")
_OBJECT = re.compile(r"\{[^{}]*\}")
_AS_TYPED = str.maketrans("\u201c\u201d\u201e", '"""', ">\u200b")
"""Undoes what word processors and mail programs do to a text: curly quotes, and quoting."""
_OLD_FILE = re.compile(r"\s*[A-Za-z0-9+/]{86}==(?:\.ed25519)?\s*")

_WARNING = """\
# This is your SECRET. Whoever has it is you: they can read what was written
# to you and write in your name, and nobody can take that back.
#
# Show it to no one. Do not edit it. Use it on one machine only: two copies
# that both write break your feed for good.
#
# Instead, share your public name, which is at the end of this file.
"""


class SecretError(ValueError):
    """A secret file holds no usable key pair; the message says why and what to do."""


class Identity(msgspec.Struct, frozen=True):
    """A key pair. ``secret`` is the seed followed by the public key, as libsodium keeps it."""

    id: FeedId
    secret: bytes

    def __repr__(self) -> str:
        return f"Identity(id={self.id!r}, secret=...)"

    @property
    def public(self) -> bytes:
        """The public key, 32 bytes."""
        return self.secret[32:]

    @property
    def seed(self) -> bytes:
        """The 32 bytes from which the key pair is derived."""
        return self.secret[:32]

    def sign(self, data: bytes) -> bytes:
        """Return the detached signature, 64 bytes."""
        return bytes(crypto_sign(data, self.secret)[:64])


def generate_identity(seed: bytes) -> Identity:
    """Make the key pair of a seed: 32 random bytes that nobody else has."""
    if len(seed) != 32:
        raise SecretError(f"a seed has 32 bytes, not {len(seed)}")
    public, secret = crypto_sign_seed_keypair(seed)
    return Identity(feed_id_from_bytes(public), secret)


def verify_signature(public: bytes, signature: bytes, data: bytes) -> bool:
    """Return whether a detached signature fits a public key and the signed bytes."""
    if len(public) != 32 or len(signature) != 64:
        return False
    # Bypass PyNaCl's wrapper, which holds the GIL to copy the text out again.
    signed = signature + data
    return bool(lib.crypto_sign_open(ffi.NULL, ffi.NULL, signed, len(signed), public) == 0)


def bytes_to_sign(text: bytes, hmac_key: bytes | None) -> bytes:
    """Return what is signed for a text: itself, or its HMAC where the network has such a key."""
    if hmac_key is None:
        return text
    return hmac.digest(hmac_key, text, "sha512")[:32]


def parse_hmac_key(text: str) -> bytes:
    """Read a network's HMAC key: canonical base64 of 32 bytes. Raises ``ValueError``."""
    if not is_canonical_base64(text) or len(a2b_base64(text)) != 32:
        raise ValueError("an HMAC key is 32 bytes, written in canonical base64")
    return a2b_base64(text)


def parse_secret_file(text: str | bytes) -> Identity:
    """Read a ``secret`` file as ssb-keys does, or raise ``SecretError``.

    Only the private key is required; curve, public key and id must match it if present. An id
    without a sigil is ignored, as are line breaks, even inside a key. A file that was pasted on one
    line, or has lost its ``#`` signs, is accepted too.
    """
    if isinstance(text, bytes):
        try:
            text = decode_text(text)
        except TextError:
            raise SecretError(
                "this secret file is neither UTF-8 nor UTF-16; save it as UTF-8, or use a copy"
            ) from None
    bare = _COMMENT.sub("", text.removeprefix(MARK)).replace("\r", "").replace("\n", "")
    if _OLD_FILE.fullmatch(bare):
        raise SecretError(
            "this secret file has a very old format with only the private key; open it once "
            "with the program that created it, save it in the new format, and import that"
        )
    value = _parse_first(bare, _only_object(text))
    if not isinstance(value, dict):
        raise SecretError(
            "this secret file contains no object with a key pair; restore it from a copy"
        )
    if value.get("curve") not in (None, "ed25519"):
        raise SecretError("this secret file is for another curve than ed25519; use another one")
    secret = _key_of(value.get("private"), 64, "private")
    identity = generate_identity(secret[:32])
    public_text = value.get("public")
    public = identity.public if public_text is None else _key_of(public_text, 32, "public")
    if identity.secret != secret or public != identity.public:
        raise SecretError(
            "this secret file is damaged: its public key does not belong to its private key; "
            "restore it from a copy"
        )
    claimed_id = value.get("id")
    if (
        isinstance(claimed_id, str)
        and claimed_id.startswith(("@", "%", "&"))
        and claimed_id != identity.id
    ):
        raise SecretError(
            "this secret file is damaged: its id does not match its secret key; restore a copy"
        )
    return identity


def encode_secret_file(identity: Identity) -> str:
    """Write the text of a ``secret`` file, as the other peers read it too."""
    public = b2a_base64(identity.public, newline=False).decode("ascii")
    private = b2a_base64(identity.secret, newline=False).decode("ascii")
    return (
        f"{_WARNING}\n"
        "{\n"
        '  "curve": "ed25519",\n'
        f'  "public": "{public}.ed25519",\n'
        f'  "private": "{private}.ed25519",\n'
        f'  "id": "{identity.id}"\n'
        "}\n\n"
        "# The only part of this file that is safe to share is your public name:\n"
        "#\n"
        f"#   {identity.id}\n"
    )


def _only_object(text: str) -> str:
    """Return the object in a text without its white space; nothing if there are several."""
    objects = _OBJECT.findall("".join(text.translate(_AS_TYPED).split()))
    return objects[0] if len(objects) == text.count("{") == 1 else ""


def _parse_first(*readings: str) -> JsonValue:
    for reading in readings:
        with suppress(JsonError):
            return parse_json(reading.encode("utf-8", "surrogatepass"))
    raise SecretError(
        "this secret file cannot be read: apart from comments it must be one JSON object; "
        "restore it from a copy"
    )


def _key_of(text: object, size: int, name: str) -> bytes:
    if isinstance(text, str):
        base64 = text.removesuffix(".ed25519")
        if is_canonical_base64(base64):
            key = a2b_base64(base64)
            if len(key) == size:
                return key
    raise SecretError(
        f"this secret file is damaged: its {name} key is not {size} bytes; restore it from a copy"
    )
