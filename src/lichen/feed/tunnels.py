"""The address of a peer behind a room: ``tunnel:@ROOM:@PEER~shs:KEY`` (ssb-tunnel)."""

from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id


def tunnel_address(room: FeedId, peer: FeedId) -> str:
    """Return the address of a peer in a room: ``tunnel:@ROOM:@PEER~shs:KEY``."""
    return f"tunnel:{room}:{peer}~shs:{peer[1:45]}"


def room_of(address: str) -> FeedId | None:
    """Return the room that an address leads through; None for any other address."""
    match address.partition("~")[0].split(":"):
        case ["tunnel", room, peer] if is_feed_id(room) and is_feed_id(peer):
            return room if address == tunnel_address(room, peer) else None
    return None
