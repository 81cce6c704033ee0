"""The tab Me, which stands for the rest of the menu while the public network is off."""

from msgspec.structs import replace

from lichen.appkit.own_circles import own_circles
from lichen.node.interface.app import App, NavItem
from lichen.node.interface.page import Answer, OwnVisit, Shown


async def show_me(visit: OwnVisit) -> Answer:
    """Show the owner's profile in each circle, and the ways to their account and settings."""
    peer = visit.peer
    circles = [circle for circle in await own_circles(peer) if peer.id in circle.members]
    data = {
        "circles": [(circle.id, circle.name, circle.profiles.get(peer.id)) for circle in circles],
        "faces": await peer.faces([peer.id], circle=circles[0] if circles else None),
        "apps": [app.name for app in visit.service.apps],
        "places": [
            place
            for app in visit.service.apps
            for place in app.places
            if await _is_listed(visit, app, place)
        ],
    }
    return Shown("web/me.html", data, is_private=True)


async def _is_listed(visit: OwnVisit, app: App, place: NavItem) -> bool:
    """Return whether a place is an installed app's, or optional and in use."""
    if not app.package.startswith("lichen."):
        return True
    if not place.used or app.name == "market":  # which has rows of its own
        return False
    used = next(watch for watch in app.watches if watch.name == place.used)
    return bool(await used.function(replace(visit, peer=visit.service.peer_for(app.name))))
