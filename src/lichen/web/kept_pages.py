"""The pages that a device keeps if its user agrees, to show while the peer cannot be reached.

The device fetches ``LIST_PATH``, and then each listed page with the header ``VERSION``. Such a page
gets a peer that changes no read mark or note and has no drafts, so no page has to know about it.
Its frame has no counters, or every message would change every page, and not the browser's key.
"""

import asyncio
import re
from http import HTTPStatus

import msgspec
from starlette.responses import Response

from lichen.node.interface.app import App
from lichen.node.interface.page import OWN_PAGES, OwnVisit, Sent, Visit, digest_of
from lichen.node.interface.peer import Peer
from lichen.sdk.parts import collect
from lichen.web.data.readonly import ScriptPeer
from lichen.words.words import HOUR_S

LIST_PATH = "/-/kept"
VERSION = "kept-version"
"""In a request, the version that the device has, or any other text. In a response, the newest."""
LOCATION = "kept-location"
"""Where a page leads. Scripts cannot read that from a redirect."""

_find_incidental = re.compile(
    rb'name="(?:once|draft|since)" value="[^"]*"|data-(?:version|since)="[^"]*"'
    rb"|data-(?:ago|now [^>]*)>[^<]*"
)
"""What can differ between two renderings of the same content."""


class KeptList(msgspec.Struct, frozen=True):
    """What a device should keep."""

    paths: list[str]
    circles: list[str]
    """Those that the owner is in. Once one is missing, the device deletes all its pages."""
    state: str
    """While this stays the same, so do the pages."""


class _UnseenPeer(ScriptPeer):
    """The peer of a page that nobody is looking at yet."""

    __slots__ = ()

    def has_public_network(self) -> bool:
        return Peer.has_public_network(self)


def visit_for(visit: OwnVisit, app: App) -> Visit:
    """Return the visit for a page of an app. If the page is being kept, it leaves no trace."""
    seen = visit.for_app(app.name)
    if not visit.is_kept or app.name == OWN_PAGES:
        return seen
    return msgspec.structs.replace(seen, peer=_UnseenPeer(visit.service, app))


async def send_list(run: str, visit: OwnVisit) -> Sent:
    """Send the list. ``run`` differs after a restart, which resets the counts of changes."""
    peer = visit.peer
    await peer.circles.folded()
    # Pages also change with the time, as when a deadline passes.
    state = digest_of(
        ascii((run, visit.service.store.changes(), visit.now // HOUR_S, visit.words.tag))
    )
    joined = await asyncio.to_thread(peer.circles.joined)
    of_apps = await collect(visit, lambda app: app.kept_pages)
    paths = dict.fromkeys(["/", *(path for each in of_apps for path in each)])
    listed = KeptList([*paths], [each.id for each in joined], state)
    return Sent(msgspec.json.encode(listed), "application/json")


def unless_held(response: Response, held: str) -> Response:
    """Return a page with its version, and without its text if the device has that version."""
    if place := response.headers.get("location"):
        return Response(status_code=HTTPStatus.NO_CONTENT, headers={LOCATION: place})
    if response.status_code != HTTPStatus.OK:
        return response
    version = digest_of(_find_incidental.sub(b"", response.body))
    if version == held:
        response = Response(status_code=HTTPStatus.NO_CONTENT)
    response.headers[VERSION] = version
    return response
