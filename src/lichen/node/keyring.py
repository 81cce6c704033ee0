"""The only owner of keys: nothing else of the running peer holds a secret.

It signs own messages and announcements, decrypts private messages, and sets up handshakes. Its repr
shows only the public id.
"""

import os
from collections.abc import Iterable

from lichen.feed.boxes.groups import Group
from lichen.feed.boxes.opener import Opener, Unsealed
from lichen.feed.boxes.recipients import Recipient
from lichen.feed.identity import Identity, generate_identity
from lichen.feed.message import FeedId, MsgId
from lichen.feed.rooms import alias_claim, encode_signature, sign_in_claim
from lichen.wire.connection import Connection
from lichen.wire.discovery import Announcement, encode_signed, parse_signed


class Keyring:
    """The identity and the network key of one running peer."""

    __slots__ = ("_identity", "_network_key", "_opener")

    def __init__(self, identity: Identity, network_key: bytes) -> None:
        self._identity = identity
        self._network_key = network_key
        self._opener = Opener(identity)

    def __repr__(self) -> str:
        return f"Keyring({self._identity.id})"

    @property
    def id(self) -> FeedId:
        """Return the own feed id."""
        return self._identity.id

    @property
    def identity(self) -> Identity:
        """Return the signer. Only the store's writer, which signs own messages, may use it."""
        return self._identity

    def unseal(self, text: str, author: FeedId, previous: MsgId | None) -> Unsealed | None:
        """Decrypt the content of a message; return None if it is for others. Thread-safe.

        ``author`` and ``previous`` are those of the message.
        """
        return self._opener.open(f'"{text}"'.encode("utf-8", "replace"), author, previous)

    def add_group(self, group: Group) -> None:
        """Add the key of a private group."""
        self._opener.add_group(group)

    def slots(self, feeds: Iterable[FeedId]) -> list[Recipient]:
        """Return the recipient keys for feeds, which may include the owner. Raises ``BoxError``."""
        return self._opener.slots(feeds)

    def open_connection(self, remote: FeedId | None) -> Connection:
        """Return a new connection: a client to ``remote``, or a server if that is None."""
        return Connection(
            identity=self._identity,
            network_key=self._network_key,
            ephemeral_seed=os.urandom(32),
            remote=remote,
        )

    def for_invite(self, seed: bytes) -> "Keyring":
        """Return the keys of an invite, for the same network."""
        return Keyring(generate_identity(seed), self._network_key)

    def sign_alias(self, room: FeedId, alias: str) -> str:
        """Return the signature that registers an alias."""
        return encode_signature(self._identity.sign(alias_claim(room, self.id, alias)))

    def sign_in(self, room: FeedId, room_challenge: str, own_challenge: str) -> str:
        """Return the signature that signs a browser in to a room's website."""
        claim = sign_in_claim(room, self.id, room_challenge, own_challenge)
        return encode_signature(self._identity.sign(claim))

    def sign_announcement(self, address: str) -> bytes:
        """Return the signed announcement of an address for the local network."""
        return encode_signed(address, self._identity, self._network_key)

    def read_announcement(self, data: bytes) -> Announcement | None:
        """Parse a signed announcement; return None if it is invalid or of another network."""
        return parse_signed(data, self._network_key)
