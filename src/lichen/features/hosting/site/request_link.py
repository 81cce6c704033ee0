"""The link that moves a waiting request to join a circle to another browser.

A newcomer at a host's site is known only by a cookie. If they have asked in the window of a QR
scanner or messenger, that window may forget it. So while they wait for the steward (the state
``asking``), they can continue in their usual browser:

    the first browser   asks for the link
    the other browser   opens it, which changes nothing, and sends its form to get a cookie
    its next request    brings that cookie, which becomes the member's only session

Until the last step the link and the first browser keep working, so neither a preview nor a lost
response locks anybody out. The member's record has only digests: of the link's token, and as
``claim`` of the cookie. The link works at one address, and ends with the session that made it.

Whoever has the link can take the request over. So it is never a QR code, since people show their
waiting page to others.
"""

import hmac
from contextlib import suppress
from http import HTTPStatus
from typing import NamedTuple

from msgspec.structs import replace

from lichen.features.hosting import limits
from lichen.features.hosting.member import Member
from lichen.features.hosting.records import RequestLink, token_digest
from lichen.features.hosting.site.progress import version_of
from lichen.features.hosting.site.sessions import begin_session, new_secret
from lichen.features.hosting.site.visit import SitePage, SiteVisit
from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, Moved
from lichen.node.runtime.devices import Device

PATH = "/continue"
TOKEN_CHARACTERS = 32


class _LinkedRequest(NamedTuple):
    """A member who waits for admission, with their working link."""

    member: Member
    link: RequestLink
    browser: Device
    """The session that has made the link."""


def _own_token(visit: SiteVisit) -> str:
    """Return the token of this browser's link.

    It is derived from the cookie, so that it can be shown again without being saved.
    """
    digest = hmac.digest(visit.signed_in.secret.encode(), visit.origin.encode(), "sha256")
    return digest.hex()[:TOKEN_CHARACTERS]


def _find_request(visit: SiteVisit, token: str) -> _LinkedRequest | None:
    """Return the request that a link's token moves; None if the link does not work here and now."""
    digest = token_digest(token)
    for member in visit.host.roster.all():
        link = member.record.request_link if member.record.state == "asking" else None
        if link and link.digest == digest and link.origin == visit.origin:
            makers = (device for device in member.sessions.all() if device.id == link.session)
            return next((_LinkedRequest(member, link, device) for device in makers), None)
    return None


async def make_link(visit: SiteVisit) -> Answer:
    """Make the link of this browser's request, unless it exists or the member is admitted."""
    session = visit.signed_in
    token = _own_token(visit)
    if visit.member.record.state == "asking" and _find_request(visit, token) is None:
        link = RequestLink(token_digest(token), visit.origin, session.device.id, session.way)
        visit.member.change(request_link=link)
    return Moved("/wait/link")


async def show_link(visit: SiteVisit) -> Answer:
    """Show the link while it works, and otherwise the error of making it, or the waiting page."""
    # The page reloads when its version changes, as it does once the steward has answered.
    version = await version_of(visit)
    token = _own_token(visit)
    if _find_request(visit, token) is None:
        return visit.show("fault") if visit.fault else Moved("/wait")
    return visit.show("request_link", link=f"{visit.origin}{PATH}/{token}", version=version)


async def open_link(visit: SiteVisit) -> Answer:
    """Show the button, on a page that names nobody. With the button's cookie, move the request."""
    request = _find_request(visit, visit.token)
    if request is None:
        return Moved("/") if visit.session else visit.show("request_arrival", HTTPStatus.NOT_FOUND)
    for cookie in visit.session_cookies:
        if token_digest(cookie) == request.link.claim:
            _move_request(visit, request, cookie)
            return Moved("/wait")
    return visit.show(
        "request_arrival",
        link=f"{visit.origin}{PATH}/{visit.token}",
        is_here=visit.knows(request.member),
        # The button was pressed, but the browser has not sent its cookie back.
        lacks_cookie="sent" in visit.query,
    )


async def claim_request(visit: SiteVisit) -> Answer:
    """Give the browser a cookie that can move the request. Any earlier such cookie becomes void.

    A browser in which the member is signed in already gets none.
    """
    request = _find_request(visit, visit.token)
    if request is None or visit.knows(request.member):
        return await open_link(visit)
    cookie = new_secret(request.member, request.link.way, visit.local_host)
    request.member.change(request_link=replace(request.link, claim=token_digest(cookie)))
    visit.give_cookie(cookie)
    return Moved(f"{PATH}/{visit.token}?sent")


def _move_request(visit: SiteVisit, request: _LinkedRequest, cookie: str) -> None:
    """Make a cookie the member's only session, and sign this browser in with it. Raises ApiError.

    The member's recovery words, their secret key, are withheld for some days from a session that
    began with the host's sign-in link, or with a code from another browser. The new session has the
    sign-in method (``way``) and the age of the session that made the request's link, so a move
    neither begins nor ends that delay.
    """
    member, link, browser = request
    # A session at the host's Wi-Fi address can be *carried*: exchanged for one at the public
    # address (``tickets.py``). A cookie can be stolen on the Wi-Fi, so that works only once, and
    # only for a session that is older than the public address. If the link's maker was carried
    # already, the new session must count as new, or it could be carried a second time.
    since_s = None if link.session in member.record.carried else browser.paired_at
    session = begin_session(member, cookie, visit.browser_name, since_s)
    former_sessions = [device for device in member.sessions.all() if device.id != session.device.id]
    for device in former_sessions:
        member.sessions.revoke(device)
    moved_from = (*member.record.moved_from, *(device.id for device in former_sessions))
    # ``moved_from`` lets the former browsers say where the request has gone. If it cannot be saved,
    # the link has still ended with its session.
    with suppress(ApiError):
        member.change(request_link=None, moved_from=moved_from[-limits.SESSIONS_MAX :])
    visit.switch_to(session)


PAGES = (
    SitePage("/wait/link", show_link, make_link),
    SitePage(PATH + "/{token}", open_link, claim_request, is_public=True),
)
