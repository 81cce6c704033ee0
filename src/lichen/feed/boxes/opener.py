"""Decryption for one identity: boxes and envelopes addressed to it or to its groups.

Shared keys are cached, because deriving one costs as much as opening a box. The identity also
shares a key with itself, which lets it recover its group keys from only its secret and its feed.
JavaScript peers open such slots as well.
"""

from collections.abc import Iterable
from typing import Final

from nacl.bindings import crypto_box_seal_open
from nacl.exceptions import CryptoError

from lichen.feed.boxes.curves import curve_keys, curve_public, share_secret
from lichen.feed.boxes.envelope import unbox2
from lichen.feed.boxes.groups import Group, GroupId
from lichen.feed.boxes.hidden import BoxError, Hidden
from lichen.feed.boxes.later_keys import FIRST_KEY, LaterKey
from lichen.feed.boxes.private_box import unbox1
from lichen.feed.boxes.recipients import Recipient, direct_recipients
from lichen.feed.boxes.texts import BoxKind, Content, parse_boxed, read_content
from lichen.feed.identity import Identity
from lichen.feed.message import FeedId, MsgId

SHARED_KEYS_MAX: Final = 20_000
"""Feeds whose shared keys are cached: about 10 MB."""


class Unsealed(Hidden, frozen=True):
    """A decrypted content, and the key that opens only this message.

    ``group`` is the group whose key opened it; None if it was addressed to the identity itself.
    ``is_earlier``: only the key of an identity from which the owner has moved opened it.
    ``key_hash`` tells which key of the group it was.
    """

    content: Content
    key: bytes
    group: GroupId | None = None
    is_earlier: bool = False
    key_hash: str = FIRST_KEY


class Opener:
    """Decrypts messages for one identity. Thread-safe."""

    __slots__ = ("_groups", "_keys", "_shared")

    def __init__(self, identity: Identity) -> None:
        self._keys = curve_keys(identity)
        self._groups: dict[Recipient, tuple[GroupId, str]] = {}
        self._shared: dict[FeedId, tuple[Recipient, ...]] = {}

    def add_group(self, group: Group) -> None:
        """Add the first key of a group."""
        self._groups.setdefault(group.recipient, (group.id, FIRST_KEY))

    def add_later_key(self, key: LaterKey) -> None:
        """Add a later key of a group. It wins over another group that copies it as its first."""
        self._groups[key.recipient] = key.group, key.hash

    def shared_secret(self, feed: FeedId) -> bytes | None:
        """Return the Curve25519 secret shared with a feed; None if its id is not a usable key."""
        public = curve_public(feed)
        return None if public is None else share_secret(self._keys.secret, public)

    def slots(self, feeds: Iterable[FeedId]) -> list[Recipient]:
        """Return the keys with which to write to feeds, oneself included. Raises ``BoxError``."""
        keys_per_feed = [self._recipients(feed) for feed in feeds]
        if not all(keys_per_feed):
            raise BoxError("nobody can write to one of these feeds in private")
        return [recipients[0] for recipients in keys_per_feed]

    def open(self, text: bytes, author: FeedId, previous: MsgId | None) -> Unsealed | None:
        """Decrypt a content given as compact JSON; None if it is public or for others.

        ``author`` and ``previous`` are those of the message; a ``.box`` does not depend on them.
        """
        boxed = parse_boxed(text)
        if boxed is None:
            return None
        if boxed.kind is BoxKind.BOX1:
            opened1 = unbox1(boxed.data, self._keys)
            return None if opened1 is None else _read(opened1.plain, opened1.key)
        if boxed.kind is BoxKind.BOX2:
            groups = self._groups.copy()  # another thread may add a key
            keys = (*groups, *self._recipients(author))
            opened2 = unbox2(boxed.data, author, previous, keys)
            if opened2 is None:
                return None
            group, key_hash = groups.get(opened2.recipient, (None, FIRST_KEY))
            return _read(opened2.plain, opened2.read_key, group, key_hash)
        return None

    def open_sealed(self, box: bytes) -> bytes | None:
        """Open a sealed box of libsodium; None if it is for others, or damaged."""
        try:
            return crypto_box_seal_open(box, self._keys.public, self._keys.secret)
        except CryptoError:
            return None

    def _recipients(self, feed: FeedId) -> tuple[Recipient, ...]:
        """Return the keys that another feed, or this one, shares with this identity."""
        recipients = self._shared.get(feed)
        if recipients is None:
            if len(self._shared) >= SHARED_KEYS_MAX:
                self._shared.clear()
            recipients = self._shared[feed] = direct_recipients(self._keys, feed)
        return recipients


def _read(
    plain: bytes, key: bytes, group: GroupId | None = None, key_hash: str = FIRST_KEY
) -> Unsealed | None:
    content = read_content(plain)
    return None if content is None else Unsealed(content, key, group, key_hash=key_hash)
