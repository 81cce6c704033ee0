"""Opens a demo. Its peers have one more app, whose page is the map."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path

from lichen.apps import all_apps
from lichen.demo.computer import OpenWeb
from lichen.demo.neighbourhood import Neighbourhood
from lichen.demo.pages import MapPages
from lichen.demo.script import VISITOR
from lichen.demo.tour import Tour
from lichen.web.navigation import PLACES


@asynccontextmanager
async def open_demo(folder: Path, open_web: OpenWeb, web_port: int = 0) -> AsyncIterator[Tour]:
    """Run the peers in an empty folder, and the visitor's web app. Raises ApiError."""
    pages = MapPages()
    apps = (*all_apps(), pages.app)
    peers = Neighbourhood(folder, apps, open_web)
    async with peers.running():
        optional_places = (place for app in apps for place in app.places if place.used)
        peers.visitor.store.local.set_setting(
            PLACES.name, {place.path: True for place in optional_places}
        )
        await peers[VISITOR].web_app(web_port)
        pages.tour = Tour(peers)
        yield pages.tour
