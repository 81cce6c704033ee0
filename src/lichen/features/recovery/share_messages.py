"""The private messages that carry a share, ask whether a friend has it, and prove that.

The owner splits their secret key into a *set* of *shares*, one for each *keeper*, a friend. Any
``threshold`` of them give the key back. A *drill* asks a keeper whether they can still open their
share, and their peer answers with a *proof*. ``shares.py`` reads these messages, and publishes
drills and proofs.

The author of a private message can read it, so the share is in a sealed box for the friend alone. A
proof is a signature by a key that is derived from the share. The owner knows only its public half,
the ``verifier``, and so checks a share without seeing it.
"""

import hmac
from base64 import b64decode, b64encode
from collections.abc import Collection, Sequence
from secrets import token_hex
from typing import Annotated, Final

import msgspec
from nacl.bindings import crypto_box_seal

from lichen.features.recovery.view import DRILL, PROOF, SHARE
from lichen.feed.boxes.curves import curve_public
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.canonical import JsonValue
from lichen.feed.identity import Identity, generate_identity
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_feed_id
from lichen.feed.rooms import encode_signature, is_signed
from lichen.node.errors import ApiError
from lichen.node.runtime.keyring import Keyring
from lichen.words import N_

KEEPERS_MAX: Final = 10
"""The most friends in one set. It is small, since recovery tries every subset of their answers."""
WARNINGS: Final = (
    N_("Shares cannot be taken back, even if a friendship ends."),
    N_("Enough of these friends together could act as you and read your private messages."),
    N_("New shares do not replace earlier ones: those still work."),
    N_("Your friends need a current version of Lichen to help you."),
)


class Share(Hidden, frozen=True, tag=SHARE):
    """A share for one friend. ``Hidden`` keeps its fields out of logs and tracebacks."""

    set: str
    """A random name that the shares which were given together have in common."""
    threshold: Annotated[int, msgspec.Meta(ge=2, le=16)]
    """How many shares give the key. SLIP-39, by which it is split, allows up to 16."""
    box: str
    """The share after its ``_label``, sealed for the friend's key, in base64."""
    verifier: FeedId


class Drill(msgspec.Struct, frozen=True, tag=DRILL):
    """The owner's question whether the friend can open the share in the message ``share``."""

    share: MsgId


class Proof(msgspec.Struct, frozen=True, tag=PROOF):
    """The answer to a drill. It signs the drill's id, so it cannot be made in advance."""

    drill: MsgId
    signature: str

    def fits(self, share: Share) -> bool:
        """Return whether the proof's author had this share in clear."""
        verifier = share.verifier
        return is_feed_id(verifier) and is_signed(_statement(self.drill), verifier, self.signature)


def encode_letter(content: Share | Drill | Proof, author: FeedId, reader: FeedId) -> JsonValue:
    """Return the content of a private message for ``reader``, which its author can read too."""
    return {**msgspec.to_builtins(content), "recps": [reader, author]}


def choose_threshold(keepers: Collection[str], friends: Collection[str], wanted: int | None) -> int:
    """Check a choice of keepers, and return the threshold: ``wanted``, or else a majority.

    ``friends`` are the mutual follows. Raises ApiError.
    """
    if not 2 <= len(keepers) <= KEEPERS_MAX:
        raise ApiError("usage", N_("Choose between 2 and {most} friends.", most=KEEPERS_MAX))
    if strangers := set(keepers).difference(friends):
        raise ApiError("refused", N_("You and {id} must follow each other.", id=min(strangers)))
    threshold = len(keepers) // 2 + 1 if wanted is None else wanted
    if not 2 <= threshold <= len(keepers):
        message = N_("The number of friends needed must be from 2 to {most}.", most=len(keepers))
        raise ApiError("usage", message)
    return threshold


def make_shares(identity: Identity, keepers: Sequence[FeedId], threshold: int) -> list[JsonValue]:
    """Return the contents of the messages of a new set, to be published together."""
    from lichen.features.recovery.slip39 import split  # noqa: PLC0415 (not at the peer's start)

    contents = []
    set_name = token_hex(8)
    for keeper, clear_share in zip(keepers, split(identity, threshold, len(keepers)), strict=True):
        keeper_key = curve_public(keeper)
        assert keeper_key is not None, "a friend has signed a follow, so the key is valid"
        box = crypto_box_seal(_label(identity.id) + clear_share.encode(), keeper_key)
        share = Share(set_name, threshold, b64encode(box).decode(), _prover(clear_share).id)
        contents.append(encode_letter(share, identity.id, keeper))
    return contents


def open_share(keyring: Keyring, owner: FeedId, box: str) -> str | None:
    """Return a share in clear; None if it is sealed for others, or is not this owner's."""
    try:
        plain = keyring.open_sealed(b64decode(box)) or b""
        label = _label(owner)
        return plain[len(label) :].decode() if plain.startswith(label) else None
    except ValueError:  # not base64, or not UTF-8
        return None


def prove(clear_share: str, drill: MsgId) -> Proof:
    """Return the answer to a drill."""
    return Proof(drill, encode_signature(_prover(clear_share).sign(_statement(drill))))


def _label(owner: FeedId) -> bytes:
    """Return the prefix that names a share's owner inside the box.

    Without it, somebody else could publish the box as their own share, and ask for it back.
    """
    return f"=lichen-share:{owner}:".encode()


def _statement(drill: MsgId) -> bytes:
    """Return the bytes that a proof signs."""
    return f"=lichen-share-proof:{drill}".encode()


def _prover(clear_share: str) -> Identity:
    """Return the key pair that is derived from a share. Its id is the share's ``verifier``."""
    return generate_identity(hmac.digest(clear_share.encode(), b"lichen key for proofs", "sha256"))
