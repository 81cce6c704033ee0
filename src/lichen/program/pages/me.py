"""The tab Me, which stands for the rest of the menu while the public network is off."""

import asyncio

from lichen.feed.circles import Circle
from lichen.node.interface.page import Answer, OwnVisit, Shown
from lichen.node.interface.peer import Peer


async def show_me(visit: OwnVisit) -> Answer:
    """Show the owner's profile in each circle, and the ways to their account and settings."""
    peer = visit.peer
    await peer.circles.folded()
    circles = await asyncio.to_thread(_circles, peer)
    data = {
        "circles": [(each.id, each.name, each.profiles.get(peer.id)) for each in circles],
        "faces": await peer.faces([peer.id], circle=circles[0] if circles else None),
        "apps": [app.name for app in visit.service.apps],
        "installed": [
            place
            for app in visit.service.apps
            if not app.package.startswith("lichen.")
            for place in app.places
        ],
    }
    return Shown("web/me.html", data, is_private=True)


def _circles(peer: Peer) -> list[Circle]:
    """Return the private circles in which the owner can have a profile."""
    circles = peer.circles
    return [
        each
        for each in circles.joined()
        if each.group and peer.id in each.members
        if not (circles.is_continued(each) or circles.reverted_to(each))
    ]
