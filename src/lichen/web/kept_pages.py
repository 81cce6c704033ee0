"""The pages that a device keeps if its user agrees, to show while the peer cannot be reached.

A *device* is a browser that is not on the peer's computer, such as a phone's. Its script
(``static/kept_renewal.js``) fetches ``LIST_PATH``, and then each listed page with the header
``VERSION``. ``application.py`` runs such a request with ``visit_for``, and answers with
``unless_held``.

Nobody is looking at a page while it is fetched, so it must not mark a chat as read. An app's page
therefore gets a peer that changes no read mark or note and has no drafts, and need not know about
any of this. The layout leaves out the menu's counters, or every message would change every page. It
also leaves out the key that encrypts the browser's unsent texts, since kept pages are stored
unencrypted.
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
"""The header with the digest of a page.

In a request it is the version that the device has, or any other text if it has none. In a response
it is the newest.
"""
LOCATION = "kept-location"
"""The header that says where a page redirects to. Scripts cannot read that from a redirect."""

_find_incidental = re.compile(
    rb'name="(?:once|draft|since)" value="[^"]*"|data-(?:version|since)="[^"]*"'
    rb"|data-(?:ago|now [^>]*)>[^<]*"
)
"""Matches what can differ between two renderings of the same content.

These are the random tokens of forms, the markers for live updates, and times such as "2 minutes
ago".
"""


class KeptList(msgspec.Struct, frozen=True):
    """What a device should keep."""

    paths: list[str]
    circles: list[str]
    """The ids of the owner's circles (groups of people).

    Once one is missing, the device deletes all its pages, since any may show something of that
    circle.
    """
    state: str
    """A digest of the peer's state. While it stays the same, the device asks for no page again."""


class _UnseenPeer(ScriptPeer):
    """The peer of a page that nobody is looking at yet. Like a script's, it marks nothing."""

    __slots__ = ()

    def has_public_network(self) -> bool:
        # A script is offered the public network whatever the setting. This page is for a person.
        return Peer.has_public_network(self)


def visit_for(visit: OwnVisit, app: App) -> Visit:
    """Return the visit for a page of an app. If the page is being kept, it leaves no trace.

    Lichen's own pages (``OWN_PAGES``) get the visit unchanged.
    """
    app_visit = visit.for_app(app.name)
    if not visit.is_kept or app.name == OWN_PAGES:
        return app_visit
    return msgspec.structs.replace(app_visit, peer=_UnseenPeer(visit.service, app))


async def send_list(run_id: str, visit: OwnVisit) -> Sent:
    """Answer with the ``KeptList``: Home, and the pages that the apps name.

    ``run_id`` is random for each run. A restart resets the store's counts of changes, so without it
    an earlier ``state`` could come back.
    """
    peer = visit.peer
    await peer.circles.folded()  # waits until their newest messages are indexed
    # Pages also change with the time, as when a deadline passes.
    state = digest_of(
        ascii((run_id, visit.service.store.changes(), visit.now // HOUR_S, visit.words.tag))
    )
    joined = await asyncio.to_thread(peer.circles.joined)
    paths_by_app = await collect(visit, lambda app: app.kept_pages)
    paths = dict.fromkeys(["/", *(path for app_paths in paths_by_app for path in app_paths)])
    kept_list = KeptList([*paths], [circle.id for circle in joined], state)
    return Sent(msgspec.json.encode(kept_list), "application/json")


def unless_held(response: Response, held_version: str) -> Response:
    """Return a page with its version, and without its text if the device has that version.

    A redirect becomes an empty response with the header ``LOCATION``. An error is returned
    unchanged.
    """
    if location := response.headers.get("location"):
        return Response(status_code=HTTPStatus.NO_CONTENT, headers={LOCATION: location})
    if response.status_code != HTTPStatus.OK:
        return response
    version = digest_of(_find_incidental.sub(b"", response.body))
    if version == held_version:
        response = Response(status_code=HTTPStatus.NO_CONTENT)
    response.headers[VERSION] = version
    return response
