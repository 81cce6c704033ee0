"""The state of a joined room or an introducer: its metadata and attendants.

A room may lie about all of this. Its list only decides whom we try to reach; the handshake inside
the tunnel proves who answers.
"""

from enum import Enum
from math import inf

import msgspec

from lichen.feed.message import FeedId


class Presence(Enum):
    """Our presence in a room."""

    AWAY = "away"
    ENTERING = "entering"
    PRESENT = "present"
    NO_ROOM = "no-room"
    """The peer is connected, and says that it is not a room."""
    USED_UP = "used-up"
    """An introducer opens no more tunnels today."""


class Metadata(msgspec.Struct, frozen=True):
    """The answer to ``room.metadata``. Go writes an empty list as null."""

    name: str = ""
    membership: bool = False
    features: tuple[str, ...] | None = None


class RoomStatus(msgspec.Struct, frozen=True):
    """A snapshot of a room."""

    presence: Presence
    metadata: Metadata
    attendants: tuple[FeedId, ...]
    refused: tuple[FeedId, ...]
    """Strangers who tried to connect through the room, the latest last."""


class Room(msgspec.Struct, eq=False):
    """A room that the user has joined, or an introducer."""

    presence: Presence = Presence.AWAY
    metadata: Metadata = Metadata()
    has_alias: bool = False
    """An alias invites everybody, so strangers may connect."""
    attendants: dict[FeedId, None] = {}
    dialled: dict[FeedId, None] = {}
    """The attendants that the schedule dials."""
    refused: dict[FeedId, None] = {}
    call: int = 0
    """The open call for the room's metadata or attendants; 0 for none."""
    unlisted_at: float = -inf
    """When the room was last asked for a tunnel to a peer that it does not list."""
    hangs_up: bool = False
    """The connection has ended right after a request for an unlisted peer, as with erlbutt."""

    def is_absent(self, peer: FeedId) -> bool:
        """Return whether the room does not list a peer, and would hang up if asked for a tunnel.

        A room that does not hang up is asked anyway, since its list may be late.
        """
        has_list = self.metadata.membership and self.call != 0
        return self.hangs_up and has_list and peer not in self.attendants

    def status(self) -> RoomStatus:
        """Return the status of the room."""
        return RoomStatus(self.presence, self.metadata, tuple(self.attendants), tuple(self.refused))
