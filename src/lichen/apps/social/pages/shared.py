"""What the pages of this app have in common: the viewer, folded views, faces, arguments."""

from lichen.feed.message import FeedId
from lichen.node.page import Visit
from lichen.sdk.forms import feed_at as feed_at  # noqa: PLC0414 (released here)
from lichen.sdk.forms import message_at as message_at  # noqa: PLC0414 (released here)
from lichen.sdk.forms import query_number

number_in = query_number


def viewer_of(visit: Visit) -> FeedId:
    """Return whose peer this is."""
    return visit.peer.id


async def folded(visit: Visit) -> None:
    """Wait until the views hold what the log got last; the page's frame says what is not in yet."""
    await visit.peer.folded()
