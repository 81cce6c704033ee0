"""The tab Me, which stands for the rest of the menu while the public network is off."""

from lichen.appkit.own_circles import own_circles
from lichen.node.interface.page import Answer, OwnVisit, Shown


async def show_me(visit: OwnVisit) -> Answer:
    """Show the owner's profile in each circle, and the ways to their account and settings."""
    peer = visit.peer
    circles = [each for each in await own_circles(peer) if peer.id in each.members]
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
