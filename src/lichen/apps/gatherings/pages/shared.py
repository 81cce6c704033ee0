"""What the pages of gatherings have in common: their paths."""

from lichen.apps.gatherings.reading import Gathering, open_gathering
from lichen.feed.message import MsgId
from lichen.node.page import Visit
from lichen.node.paths import message_of, segment_of


def path_of(key: MsgId) -> str:
    """Return the path of a gathering."""
    return f"/gatherings/{segment_of(key)}"


def key_in(segment: str) -> MsgId | None:
    """Return the id that a part of an address stands for, if any."""
    try:
        return message_of(segment)
    except ValueError:
        return None


async def gathering_at(visit: Visit) -> Gathering:
    """Return the gathering that the path names. Raises ApiError."""
    return await open_gathering(visit.peer, key_in(visit.path["gathering"]))
