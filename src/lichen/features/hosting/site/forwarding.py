"""Sends the visitors of a former or local address on to the public one.

A former name forwards every page. The local address stays usable, since the public one may be out
of reach on that Wi-Fi: it forwards posters, and offers the way to whoever can still be carried.

The tickets travel in a form, so that they are in no URL and need no script. Each address has an
outbox of its own in the browser, so the page's script sends that before the form.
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
"""The Unix time at which the visitor chose "Not now"."""


def forward(visit: SiteVisit) -> Answer | None:
    """Return the answer that sends a request on, or None if it is answered at this address."""
    if not (visit.onward and _asks_for_page(visit)):
        return None
    path = path_of(visit.request)
    if not visit.local_host:
        return _offer(visit, path) if _carriable(visit) else Moved(visit.onward + path)
    is_poster = path.startswith("/join/")
    is_arriving = "referer" not in visit.request.headers and not path.startswith("/sign-in/")
    if is_arriving and _carriable(visit) and not _has_postponed(visit):
        return _offer(visit, path)
    # Whoever has only this address would join a second time at the public one.
    is_known_here = any(not _was_carried(each) for each in _sessions(visit))
    if is_poster and ("new" in visit.query or not is_known_here):
        return Moved(visit.onward + path)
    return None


def _has_postponed(visit: SiteVisit) -> bool:
    with suppress(ValueError):
        age_s = time.time() - float(visit.request.cookies.get(POSTPONED_COOKIE, ""))
        return 0 <= age_s < limits.POSTPONED_S
    return False


def _asks_for_page(visit: SiteVisit) -> bool:
    """Return whether the browser opens a page. One that is open already goes on working."""
    request = visit.request
    is_script = PAGE_OWNER in request.headers or PAGE_OWNER in request.query_params
    # Safari before 16.4 does not send the mode.
    is_part = "referer" in request.headers and "text/html" not in request.headers.get("accept", "")
    mode = request.headers.get("sec-fetch-mode")
    is_navigation = mode == "navigate" if mode else not is_part
    is_page = not request.url.path.startswith(("/static/", DEPARTURE))
    return request.method == "GET" and is_navigation and is_page and not is_script


def _sessions(visit: SiteVisit) -> list[Session]:
    return [visit.session, *visit.others] if visit.session else visit.others


def _carriable(visit: SiteVisit) -> list[Session]:
    return [each for each in _sessions(visit) if visit.tickets.can_carry(each)]


def _was_carried(session: Session) -> bool:
    return session.device.id in session.member.record.carried


def _offer(visit: SiteVisit, path: str) -> Answer:
    """Show the form that carries everybody who uses this browser to a path at the new address."""
    sessions = _carriable(visit)
    policy = HEADERS["content-security-policy"]
    visit.headers["content-security-policy"] = policy.replace(
        "form-action 'self'", f"form-action 'self' {visit.onward}"
    )
    visit.headers["referrer-policy"] = "strict-origin"  # so that the form names its origin
    return visit.show(
        "new_address",
        action=visit.onward + ARRIVAL,
        tickets=" ".join(map(visit.tickets.issue, sessions)),
        path=own_path(path),
        departure=f"{DEPARTURE}?{urlencode({'to': own_path(path)})}",
        feeds={each.member.folder.name: each.member.record.feed for each in visit.others},
        was_carried=all(map(_was_carried, _sessions(visit))),
    )


async def show_departure(visit: SiteVisit) -> Answer:
    """Show the way to the public address, at another one, or note that it is to wait."""
    path = visit.query.get("to", "/")
    if "later" in visit.query:
        visit.cookies[POSTPONED_COOKIE] = str(int(time.time()))
        return Moved(own_path(path))
    return _offer(visit, path) if visit.onward else Moved("/")


async def take_tickets(visit: SiteVisit) -> Answer:
    """Give cookies for tickets. Browsers send none with this form, as it is another site's."""
    sender = visit.request.headers.get("origin", "")
    if sender not in {each.origin for each in visit.host.addresses.others()} or visit.local_host:
        return visit.show("dead_link", HTTPStatus.FORBIDDEN)
    path = own_path(visit.form.get("to", ""))
    cookies = [*filter(None, map(visit.tickets.exchange, visit.form.get("tickets", "").split()))]
    if not cookies:  # the page was open for too long
        return Moved(f"{sender}{DEPARTURE}?{urlencode({'to': path})}")
    visit.cookies |= {own_cookie(each): each for each in cookies}
    return Moved(f"{ARRIVAL}?{urlencode({'member': cookies[0].partition('.')[0], 'to': path})}")


async def arrive(visit: SiteVisit) -> Answer:
    """Sign in whoever was carried here, unless somebody uses this browser here already."""
    wanted = visit.query.get("member")
    arrived = next((each for each in visit.kept if each.member.folder.name == wanted), None)
    if arrived is not None and visit.session is None:
        visit.switch_to(arrived)
    elif arrived is not None and arrived.member is not visit.member:
        return Moved("/account#people")
    return Moved(own_path(visit.query.get("to", "")))


PAGES = (
    SitePage(DEPARTURE, show_departure, is_public=True),
    SitePage(ARRIVAL, arrive, take_tickets, is_public=True),
)
