"""The datagram with which a steward tells a local network that anybody there may ask to join.

It is a prefix and a JSON object; docs/reference/messages.md has the format. It names a port but no
host, so a receiver can be led only to the sender. Nothing in it is signed: the handshake proves
the steward's key, and six digits show whether that is the person whom the newcomer means.
"""

from typing import Annotated

import msgspec

from lichen.feed.boxes.hidden import Hidden
from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id
from lichen.wire.limits import INVITATION_BYTES_MAX, INVITATION_NAME_CHARS_MAX

PREFIX = b"lichen-invitation "
"""Tells an invitation from the other datagrams on its port."""
SEED_BYTES = 32

_Name = Annotated[str, msgspec.Meta(max_length=INVITATION_NAME_CHARS_MAX)]


class Invitation(Hidden, frozen=True):
    """What an open invitation claims. Anybody can send any of it."""

    steward: FeedId
    port: Annotated[int, msgspec.Meta(ge=1, le=65_535)]
    """The TCP port of the steward's peer."""
    seed: Annotated[bytes, msgspec.Meta(min_length=SEED_BYTES, max_length=SEED_BYTES)]
    """A newcomer dials with the key pair of this seed."""
    name: _Name
    """The steward's name; it may be empty."""
    title: _Name
    """The circle's name."""


def encode_invitation(invitation: Invitation) -> bytes:
    """Return the datagram of an invitation."""
    return PREFIX + msgspec.json.encode(invitation)


def parse_invitation(data: bytes) -> Invitation | None:
    """Return the invitation in a datagram; None if it is invalid or another kind of datagram."""
    if len(data) > INVITATION_BYTES_MAX or not data.startswith(PREFIX):
        return None
    try:
        invitation = msgspec.json.decode(data[len(PREFIX) :], type=Invitation)
    except ValueError, RecursionError:
        return None
    return invitation if is_feed_id(invitation.steward) else None
