"""The only owner of keys: nothing else of the running peer holds a secret.

It signs own messages and announcements, decrypts private messages, and sets up handshakes. Its repr
shows only the public id.

An owner can *move* to a new identity, for example after a theft. The keys of the earlier identities
are kept, encrypted for the new one, so that old private messages stay readable. They sign no
messages.

An ``Opener`` decrypts for one identity, and a *seed* is the 32-byte secret from which an identity
is computed. A *claim* is the exact text that a signature covers.
"""

import hmac
import os
from binascii import a2b_base64, b2a_base64
from collections.abc import Callable, Iterable, Mapping, Sequence
from struct import Struct
from typing import Final

from msgspec.structs import replace
from nacl.exceptions import CryptoError
from nacl.secret import SecretBox

from lichen.feed.boxes.groups import Group
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.boxes.later_keys import LaterKey
from lichen.feed.boxes.opener import Opener, Unsealed
from lichen.feed.boxes.recipients import Recipient
from lichen.feed.canonical import JsonValue
from lichen.feed.identity import Identity, generate_identity
from lichen.feed.message import FeedId, MsgId
from lichen.feed.permits import Permit, permit_claim
from lichen.feed.posters import SignedRequest, request_claim
from lichen.feed.rooms import alias_claim, encode_signature, sign_in_claim
from lichen.feed.sites import caller_claim
from lichen.store.log import Stored
from lichen.wire.beeps import PairKeys, pair_keys
from lichen.wire.connection import Connection
from lichen.wire.discovery import Announcement, encode_signed, parse_signed
from lichen.wire.knocks import encode_knock, open_knock

_EARLIER_PURPOSE: Final = b"lichen key for earlier keys"
"""The purpose for which the key that encrypts the earlier keys is derived."""
_RECORD: Final = Struct(">32sQ")
"""An earlier key before encryption: its seed, and the last sequence that the owner wrote."""


class _EarlierKey(Hidden, frozen=True):
    """The secret of an earlier identity. ``Hidden`` keeps it out of every repr."""

    seed: bytes
    last_sequence: int
    opener: Opener


class Keyring:
    """The identity and the network key of one running peer."""

    __slots__ = ("_earlier", "_identity", "_network_key", "_opener", "earlier", "id", "is_shown")

    def __init__(self, identity: Identity, network_key: bytes) -> None:
        self.id = identity.id
        """The own feed id."""
        self._identity = identity
        self._network_key = network_key
        self._opener = Opener(identity)
        self._earlier: tuple[_EarlierKey, ...] = ()
        self.earlier: Mapping[FeedId, int] = {}
        """The owner's earlier ids, newest first, each with the last sequence that they wrote."""
        self.is_shown: Callable[[Stored, Unsealed], bool] = lambda _stored, _unsealed: True
        """Whether a decrypted message may be shown. Set by whoever adds the keys of groups."""

    def __repr__(self) -> str:
        return f"Keyring({self._identity.id})"

    @property
    def own_ids(self) -> tuple[FeedId, ...]:
        """Return the own feed id and then the earlier ones, newest first."""
        return (self._identity.id, *self.earlier)

    @property
    def identity(self) -> Identity:
        """Return the signer. Only the store's writer, which signs own messages, may use it."""
        return self._identity

    def unseal(self, text: str, author: FeedId, previous: MsgId | None) -> Unsealed | None:
        """Decrypt the content of a message; return None if it is for others. Thread-safe.

        ``author`` and ``previous`` are those of the message, to which a group's encryption is
        bound. The result has ``is_earlier`` if only an earlier identity could open it.
        """
        data = f'"{text}"'.encode("utf-8", "replace")  # an opener takes the content as JSON
        if (unsealed := self._opener.open(data, author, previous)) is not None:
            return unsealed
        for earlier in self._earlier:
            if (unsealed := earlier.opener.open(data, author, previous)) is not None:
                return replace(unsealed, is_earlier=True)
        return None

    def open_sealed(self, box: bytes) -> bytes | None:
        """Open a sealed box of libsodium for any of ``own_ids``; None if it is for others."""
        openers = (self._opener, *(earlier.opener for earlier in self._earlier))
        return next(filter(None, (opener.open_sealed(box) for opener in openers)), None)

    def derive_keys(self, purpose: bytes) -> list[bytes]:
        """Derive a 32-byte key for a purpose from the secret of each of ``own_ids``."""
        seeds = (self._identity.seed, *(earlier.seed for earlier in self._earlier))
        return [_derive(seed, purpose) for seed in seeds]

    def seal_keys(self, new: Identity, last_sequence: int) -> str:
        """Encrypt the own key and the earlier ones for ``add_earlier`` of a new identity.

        ``last_sequence`` is that of the last message that the owner has written with the own key.
        """
        earlier = ((key.seed, key.last_sequence) for key in self._earlier)
        records = (
            _RECORD.pack(*record) for record in [(self._identity.seed, last_sequence), *earlier]
        )
        box = box_for(new, _EARLIER_PURPOSE).encrypt(b"".join(records))
        return b2a_base64(box, newline=False).decode()

    def add_earlier(self, sealed: JsonValue) -> bool:
        """Take the keys from ``seal_keys``; return False if they are for others, or damaged."""
        if not isinstance(sealed, str):
            return False
        try:
            plain = box_for(self._identity, _EARLIER_PURPOSE).decrypt(a2b_base64(sealed))
        except ValueError, CryptoError:
            return False
        identities = [(generate_identity(seed), last) for seed, last in _RECORD.iter_unpack(plain)]
        self.earlier = {identity.id: last for identity, last in identities}
        self._earlier = tuple(
            _EarlierKey(identity.seed, last, Opener(identity)) for identity, last in identities
        )
        return True

    def add_group(self, group: Group) -> None:
        """Add the key of a private group."""
        self._opener.add_group(group)

    def add_later_key(self, key: LaterKey) -> None:
        """Add a key to which a private group has changed, as after a removal for good."""
        self._opener.add_later_key(key)

    def slots(self, feeds: Iterable[FeedId]) -> list[Recipient]:
        """Return the keys with which to encrypt a message for feeds, which may include the owner.

        Raises ``BoxError``.
        """
        return self._opener.slots(feeds)

    def open_connection(self, remote: FeedId | None) -> Connection:
        """Return a new connection: a client to ``remote``, or a server if that is None."""
        return Connection(
            identity=self._identity,
            network_key=self._network_key,
            ephemeral_seed=os.urandom(32),
            remote=remote,
        )

    def for_invite(self, seed: bytes) -> Keyring:
        """Return a keyring for the identity whose seed is in an invite, in the same network."""
        return Keyring(generate_identity(seed), self._network_key)

    def sign_alias(self, room: FeedId, alias: str) -> str:
        """Return the signature that registers an alias: a web address in a room, a relay server."""
        return encode_signature(self._identity.sign(alias_claim(room, self.id, alias)))

    def sign_request(
        self, poster: FeedId, name: str, note: str, *, agreed_code: str = ""
    ) -> SignedRequest:
        """Return the signed request to join a circle by a poster or an open invitation.

        A poster is a reusable link, and ``poster`` is the id of its key.
        """
        claim = request_claim(poster, self.id, name, note, agreed_code=agreed_code)
        signature = encode_signature(self._identity.sign(claim))
        return SignedRequest(poster, self.id, name, note, signature, agreed_code=agreed_code)

    def sign_permit(self, circle: MsgId, after: MsgId, newcomer: FeedId) -> str:
        """Return the signature that proves an admission by the entry that follows ``after``."""
        return encode_signature(self._identity.sign(permit_claim(circle, after, newcomer)))

    def sign_for_site(self, origin: str) -> str:
        """Return the signature that shows a host's website at ``origin`` who calls."""
        return encode_signature(self._identity.sign(caller_claim(origin, self.id)))

    def sign_in(self, room: FeedId, room_challenge: str, own_challenge: str) -> str:
        """Return the signature that signs a browser in to a room's website."""
        claim = sign_in_claim(room, self.id, room_challenge, own_challenge)
        return encode_signature(self._identity.sign(claim))

    def sign_announcement(self, address: str) -> bytes:
        """Return the signed announcement of an address for the local network."""
        return encode_signed(address, self._identity, self._network_key)

    def beep_keys(self, feed: FeedId) -> PairKeys | None:
        """Return the keys for beeps with a feed's computer; None if its id is not a usable key.

        A beep is a broadcast on the local network that only the computers of private circles
        recognise.
        """
        secret = self._opener.shared_secret(feed)
        return None if secret is None else pair_keys(secret, self._network_key, self.id, feed)

    def knock(self, permit: Permit | None, readers: Sequence[FeedId]) -> bytes:
        """Return the end of a beep, which shows a permit to some computers; None shows nothing."""
        return encode_knock(permit, readers, self._network_key, os.urandom)

    def open_knock(self, knock: bytes) -> Permit | None:
        """Return the unverified permit at the end of a beep; None unless it is for this peer."""
        return open_knock(knock, self._opener.shared_secret, self._network_key)

    def read_announcement(self, data: bytes) -> Announcement | None:
        """Parse a signed announcement; return None if it is invalid or of another network."""
        return parse_signed(data, self._network_key)


def box_for(identity: Identity, purpose: bytes) -> SecretBox:
    """Return a secret box whose key is derived from an identity for one purpose."""
    return SecretBox(_derive(identity.seed, purpose))


def _derive(seed: bytes, purpose: bytes) -> bytes:
    return hmac.digest(seed, purpose, "sha256")
