"""The link that moves a waiting request to another browser.

    the first browser   asks for the link
    the other browser   opens it, which changes nothing, and sends its form to get a cookie
    its next request    brings that cookie, which becomes the member's only session

Until the last step the link and the first browser keep working, so neither a preview nor a lost
response locks anybody out. The link is never a QR code, since people show their waiting page.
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


class _Request(NamedTuple):
    member: Member
    link: RequestLink
    browser: Device
    """The one that has made the link."""


def _own_token(visit: SiteVisit) -> str:
    """Derive the token from the cookie, so that it can be shown again without being saved."""
    digest = hmac.digest(visit.signed_in.secret.encode(), visit.origin.encode(), "sha256")
    return digest.hex()[:TOKEN_CHARACTERS]


def _find_request(visit: SiteVisit, token: str) -> _Request | None:
    digest = token_digest(token)
    for member in visit.host.roster.all():
        link = member.record.request_link if member.record.state == "asking" else None
        if link and link.digest == digest and link.origin == visit.origin:
            makers = (each for each in member.sessions.all() if each.id == link.session)
            return next((_Request(member, link, each) for each in makers), None)
    return None


async def make_link(visit: SiteVisit) -> Answer:
    """Make the link of this browser's request."""
    session = visit.signed_in
    token = _own_token(visit)
    if visit.member.record.state == "asking" and _find_request(visit, token) is None:
        link = RequestLink(token_digest(token), visit.origin, session.device.id, session.way)
        visit.member.change(request_link=link)
    return Moved("/wait/link")


async def show_link(visit: SiteVisit) -> Answer:
    """Show the link, while it works."""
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
            _move(visit, request, cookie)
            return Moved("/wait")
    return visit.show(
        "request_arrival",
        link=f"{visit.origin}{PATH}/{visit.token}",
        is_here=visit.knows(request.member),
        lacks_cookie="sent" in visit.query,
    )


async def claim_request(visit: SiteVisit) -> Answer:
    """Give the browser a cookie, in place of any earlier one for this link."""
    request = _find_request(visit, visit.token)
    if request is None or visit.knows(request.member):
        return await open_link(visit)
    cookie = new_secret(request.member, request.link.way, visit.local_host)
    request.member.change(request_link=replace(request.link, claim=token_digest(cookie)))
    visit.give_cookie(cookie)
    return Moved(f"{PATH}/{visit.token}?sent")


def _move(visit: SiteVisit, request: _Request, cookie: str) -> None:
    """Replace the member's sessions. Raises ApiError.

    The new one has the way and the age of the link's maker, so a move neither begins nor ends a
    delay. One that was carried to a public address counts as new, or it could go there again.
    """
    member, link, browser = request
    since_s = None if link.session in member.record.carried else browser.paired_at
    session = begin_session(member, cookie, visit.browser_name, since_s)
    former = [each for each in member.sessions.all() if each.id != session.device.id]
    for each in former:
        member.sessions.revoke(each)
    moved_from = (*member.record.moved_from, *(each.id for each in former))
    with suppress(ApiError):  # the link has ended with its session
        member.change(request_link=None, moved_from=moved_from[-limits.SESSIONS_MAX :])
    visit.switch_to(session)


PAGES = (
    SitePage("/wait/link", show_link, make_link),
    SitePage(PATH + "/{token}", open_link, claim_request, is_public=True),
)
