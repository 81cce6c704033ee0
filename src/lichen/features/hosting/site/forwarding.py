"""Sends the visitors of a former or local address on to the host's public one.

One site answers at all addresses of a host, but a browser's cookie belongs to one of them. To stay
signed in, a session is *carried*: the old address gives the browser a ticket (``tickets.py``),
which the public address exchanges for a cookie.

    DEPARTURE at the old address          shows a form with the tickets
    ARRIVAL at the public address, POST   takes that form, and sets the cookies
    ARRIVAL at the public address, GET    gets the cookies, which become sessions

A *former* address, an earlier public name, forwards every page. The *local* address on the host's
Wi-Fi stays usable, since the public one may be out of reach there. It forwards posters (the links
for asking to join), and offers the way to whoever can still be carried.

The tickets travel in a form, so that they are in no URL and need no script. Each address has its
own outbox of unsent messages in the browser, so the page's script sends those before the form.
"""

import time
from contextlib import suppress
from http import HTTPStatus
from urllib.parse import urlencode

from lichen.features.hosting import limits
from lichen.features.hosting.addresses import ARRIVAL
from lichen.features.hosting.site.sessions import Session, own_cookie
from lichen.features.hosting.site.visit import SitePage, SiteVisit, own_path
from lichen.node.interface.page import Answer, Moved
from lichen.web.application import PAGE_OWNER, path_of
from lichen.web.guard import HEADERS

DEPARTURE = "/new-address"
POSTPONED_COOKIE = "__Host-postponed"
"""Holds the Unix time at which the visitor chose "Not now", which silences the offer for a while.
"""


def forward(visit: SiteVisit) -> Answer | None:
    """Return the answer that sends a request on, or None if it is answered at this address.

    ``router.py`` asks this before it routes a request. ``visit.onward`` is the public origin, or ""
    if this is that address or it does not work yet.
    """
    if not (visit.onward and _asks_for_page(visit)):
        return None
    path = path_of(visit.request)
    if not visit.local_host:
        return (
            _show_offer(visit, path) if _carriable_sessions(visit) else Moved(visit.onward + path)
        )
    is_poster = path.startswith("/join/")
    # The offer interrupts only somebody who comes from outside, and not one who follows a link
    # within the site. A sign-in link that was made for this address works nowhere else.
    is_arriving = "referer" not in visit.request.headers and not path.startswith("/sign-in/")
    if is_arriving and _carriable_sessions(visit) and not _has_postponed(visit):
        return _show_offer(visit, path)
    # Whoever has a session only at this address would join a second time at the public one. So a
    # poster is forwarded only for others, or if ``new`` says that the visitor is somebody else.
    is_known_here = any(not _was_carried(session) for session in _browser_sessions(visit))
    if is_poster and ("new" in visit.query or not is_known_here):
        return Moved(visit.onward + path)
    return None


def _has_postponed(visit: SiteVisit) -> bool:
    with suppress(ValueError):
        age_s = time.time() - float(visit.request.cookies.get(POSTPONED_COOKIE, ""))
        return 0 <= age_s < limits.POSTPONED_S
    return False


def _asks_for_page(visit: SiteVisit) -> bool:
    """Return whether the browser opens a page.

    Forms, scripts and pictures are not forwarded, so a page that is open already goes on working.
    """
    request = visit.request
    is_script = PAGE_OWNER in request.headers or PAGE_OWNER in request.query_params
    # Safari before 16.4 does not send the mode, so the other headers have to tell.
    accepts_html = "text/html" in request.headers.get("accept", "")
    is_subresource = "referer" in request.headers and not accepts_html
    mode = request.headers.get("sec-fetch-mode")
    is_navigation = mode == "navigate" if mode else not is_subresource
    is_page = not request.url.path.startswith(("/static/", DEPARTURE))
    return request.method == "GET" and is_navigation and is_page and not is_script


def _browser_sessions(visit: SiteVisit) -> list[Session]:
    """Return the sessions of everybody who shares this browser, the present user's first."""
    return [visit.session, *visit.others] if visit.session else visit.others


def _carriable_sessions(visit: SiteVisit) -> list[Session]:
    return [session for session in _browser_sessions(visit) if visit.tickets.can_carry(session)]


def _was_carried(session: Session) -> bool:
    """Return whether a local session has a counterpart at the public address already."""
    return session.device.id in session.member.record.carried


def _show_offer(visit: SiteVisit, path: str) -> Answer:
    """Show the form that carries everybody who uses this browser to a path at the public address.

    If nobody can be carried, the page only links there.
    """
    sessions = _carriable_sessions(visit)
    # The usual policy lets no form go to another origin.
    policy = HEADERS["content-security-policy"]
    visit.headers["content-security-policy"] = policy.replace(
        "form-action 'self'", f"form-action 'self' {visit.onward}"
    )
    # With this, the form names its origin in a header, which ``take_tickets`` checks.
    visit.headers["referrer-policy"] = "strict-origin"
    return visit.show(
        "new_address",
        action=visit.onward + ARRIVAL,
        tickets=" ".join(map(visit.tickets.issue, sessions)),
        path=own_path(path),
        departure=f"{DEPARTURE}?{urlencode({'to': own_path(path)})}",
        feeds={other.member.folder.name: other.member.record.feed for other in visit.others},
        was_carried=all(map(_was_carried, _browser_sessions(visit))),
    )


async def show_departure(visit: SiteVisit) -> Answer:
    """Offer the way to the path ``to`` at the public address. ``later`` is the button "Not now"."""
    path = visit.query.get("to", "/")
    if "later" in visit.query:
        visit.cookies[POSTPONED_COOKIE] = str(int(time.time()))
        return Moved(own_path(path))
    return _show_offer(visit, path) if visit.onward else Moved("/")


async def take_tickets(visit: SiteVisit) -> Answer:
    """Give cookies for the tickets in a form from one of the host's other addresses.

    Browsers send no cookies with another site's form, so it is unknown here who uses the browser.
    Each secret therefore goes into its member's own cookie, and ``arrive`` decides who is signed
    in.
    """
    sender_origin = visit.request.headers.get("origin", "")
    if (
        sender_origin not in {site.origin for site in visit.host.addresses.others()}
        or visit.local_host
    ):
        return visit.show("dead_link", HTTPStatus.FORBIDDEN)
    path = own_path(visit.form.get("to", ""))
    cookies = [*filter(None, map(visit.tickets.exchange, visit.form.get("tickets", "").split()))]
    if not cookies:  # the tickets have expired, so go back for new ones
        return Moved(f"{sender_origin}{DEPARTURE}?{urlencode({'to': path})}")
    visit.cookies |= {own_cookie(cookie): cookie for cookie in cookies}
    member_id = cookies[0].partition(".")[0]
    return Moved(f"{ARRIVAL}?{urlencode({'member': member_id, 'to': path})}")


async def arrive(visit: SiteVisit) -> Answer:
    """Sign in whoever was carried here, unless somebody uses this browser here already.

    In that case, go to the list of the people who share the browser.
    """
    member_id = visit.query.get("member")
    # Reading ``visit.kept`` turns the cookies from ``take_tickets`` into sessions.
    arrived = next(
        (session for session in visit.kept if session.member.folder.name == member_id), None
    )
    if arrived is not None and visit.session is None:
        visit.switch_to(arrived)
    elif arrived is not None and arrived.member is not visit.member:
        return Moved("/account#people")
    return Moved(own_path(visit.query.get("to", "")))


PAGES = (
    SitePage(DEPARTURE, show_departure, is_public=True),
    SitePage(ARRIVAL, arrive, take_tickets, is_public=True),
)
