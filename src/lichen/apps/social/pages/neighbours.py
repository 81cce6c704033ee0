"""Where profiles and Write lead while the public network is off.

With that setting off, the owner uses Lichen only in *private circles*: sets of people who decide
together, and have an encrypted *group* for their chat. A *fellow* is another member. A circle can
be continued by a new one, and a *community* is such a line of circles, which members see as one.
"""

import asyncio

from lichen.appkit.own_circles import own_circles
from lichen.feed.message import FeedId
from lichen.sdk import Circle, Peer
from lichen.sdk.web import segment_of


async def private_circles(peer: Peer) -> list[Circle]:
    """Return the private circles that the owner has joined."""
    await peer.circles.folded()
    return [circle for circle in await asyncio.to_thread(peer.circles.joined) if circle.group]


def fellow_members(peer: Peer) -> list[FeedId]:
    """Return everybody else who is in one of the owner's circles now. Thread-safe."""
    communities = map(peer.circles.community, peer.circles.current())
    feeds = (feed for community in communities for feed in community.here())
    return [feed for feed in dict.fromkeys(feeds) if feed != peer.id]


async def member_path(peer: Peer, feed: FeedId) -> str | None:
    """Return the path of a fellow's profile in the first private circle that they share.

    None if they share none, or a newer key has taken the place of ``feed`` there.
    """
    # ``own_circles`` has only the latest circle of each line, so those are tried first.
    circles = [*await own_circles(peer), *await private_circles(peer)]
    communities = await asyncio.to_thread(lambda: [*map(peer.circles.community, circles)])
    for community in communities:
        member = community.member(feed)
        if member.key == feed and member.circle is not None:
            return f"/circles/{segment_of(member.circle.id)}/people/{segment_of(feed)}"
    return None


async def chat_path(peer: Peer) -> str | None:
    """Return the path of the only circle's chat, or of all chats if there are several circles.

    None if the owner has no private circle, or its group is not known here.
    """
    circles = await own_circles(peer)
    if len(circles) > 1:
        return "/private"
    group = await asyncio.to_thread(peer.groups.get, circles[0].readers) if circles else None
    return f"/groups/{segment_of(group.root)}" if group else None
