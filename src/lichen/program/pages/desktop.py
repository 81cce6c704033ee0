"""Pages for the desktop: an ``ssb:`` link that the system has passed in, and quitting.

Any website can offer such a link, so opening one only shows a page. Invites are confirmed there,
and a file is not requested from anybody before the user asks for it.
"""

import asyncio
from urllib.parse import urlencode

from lichen.api.client import OfflineClient
from lichen.api.requests.health import Stop
from lichen.feed.pasted import PASTED_CHARACTERS_MAX
from lichen.feed.refs import RefError
from lichen.feed.uris import KeyUri, from_uri, parse_uri
from lichen.node.interface.page import Answer, Moved, OwnVisit, Page, Shown
from lichen.node.interface.paths import segment_of
from lichen.node.runtime.autostart import name_for
from lichen.system import shell

_PLACES = {"@": "people", "%": "thread"}


def path_for_link(link: str) -> str:
    """Return the path of the page that shows a link, whatever its text is."""
    text = link.encode("utf-8", "replace")[:PASTED_CHARACTERS_MAX]
    return f"/link?{urlencode({'uri': text})}"


async def show_link(visit: OwnVisit) -> Answer:
    """Lead to the page of what a link names, or say that there is none."""
    typed = visit.query.get("uri", "").strip()
    scheme, colon, rest = typed.partition(":")
    link = scheme.lower() + colon + rest.removesuffix("/")  # Windows may append a slash
    try:
        if not isinstance(parse_uri(link), KeyUri):
            return Moved(f"/network/connect?{urlencode({'address': link})}")
        ref = from_uri(link)
    except RefError:
        return Shown("web/link.html", {"link": typed, "blob": None}, 400)
    await visit.peer.circles.folded()
    if await asyncio.to_thread(visit.peer.circles.get, ref):
        return Moved(f"/circles/{segment_of(ref)}")
    if section := _PLACES.get(ref[0]):
        return Moved(f"/{section}/{segment_of(ref)}")
    return Shown("web/link.html", {"link": typed, "blob": ref})


async def ask_to_quit(_visit: OwnVisit) -> Answer:
    """Say what quitting means, and ask for a confirmation."""
    return Shown("web/settings/quit.html")


async def quit_lichen(visit: OwnVisit) -> Answer:
    """Stop the peer, and say how to start it again."""
    autostart = visit.service.autostart
    is_in_menu = autostart is not None and await asyncio.to_thread(autostart.is_in_menu)
    await Stop().call(OfflineClient(visit.service))
    directory = visit.service.home.directory
    home = [] if name_for(directory) == "lichen" else ["--home", str(directory)]
    command = shell.join(["lichen", "start", "--open", *home])
    return Shown("web/stopped.html", {"is_in_menu": is_in_menu, "command": command})


PAGES = (
    Page("/link", show_link),
    Page("/settings/quit", ask_to_quit),
    Page("/quit", quit_lichen, "POST"),
)
