"""Signs a browser in at the host's Wi-Fi address, with a ticket from its stored offline page.

A hosted member normally uses the host's public address. If the internet is down, the *local*
address on the host's Wi-Fi may still work, but the browser has no cookie there. So the offline
page, which the browser has stored in advance, links here with a ticket.

The ticket is ``MEMBER.SESSION.PROOF``, derived from a public session and the Wi-Fi's address. So it
needs no storage, outlasts a restart, and ends with that session. It travels in a link's fragment,
because a form would not get past the browser's warning about the certificate. The page's script
then puts it into a form.

Whoever poses as the Wi-Fi's address can steal the ticket. So it gives only a local session, one at
a time, which cannot be carried to the public address. Like a browser that was just added with a
code (``pair``), it cannot end other sessions or add browsers for some days.
"""

import secrets
from http import HTTPStatus

from lichen.features.hosting.host import Host
from lichen.features.hosting.member import Member
from lichen.features.hosting.site.sessions import Session, begin_session, new_secret, own_cookie
from lichen.features.hosting.site.visit import SitePage, SiteVisit
from lichen.node.interface.page import Answer, Moved
from lichen.node.runtime.devices import Device

PATH = "/on-wifi"


def wifi_link(host: Host, member: Member, session_id: str) -> str:
    """Return the link with the ticket of a public session, or "" if that has ended."""
    origin = host.addresses.wifi.origin
    ticket = _ticket_of(member, session_id, origin)
    return ticket and f"{origin}{PATH}#{ticket}"


def _ticket_of(member: Member, session_id: str, origin: str) -> str:
    """Return the ticket of a public session for the Wi-Fi's ``origin``; "" if it has ended."""
    proof = member.sessions.derive_secret(session_id, origin + PATH)
    return proof and f"{member.folder.name}.{session_id}.{proof}"


async def show_arrival(visit: SiteVisit) -> Answer:
    """Show the form for the ticket.

    It sends itself only if the visitor comes from one of the host's own sites (``is_expected``). A
    link from elsewhere may have somebody else's ticket, and would sign the visitor in as them.
    """
    if not visit.local_host:
        return Moved("/")
    sites = (visit.host.addresses.public, *visit.host.addresses.former)
    is_expected = visit.request.headers.get("referer") in {f"{site.origin}/" for site in sites}
    return visit.show("wifi_arrival", is_expected=is_expected)


async def take_ticket(visit: SiteVisit) -> Answer:
    """Sign the ticket's member in, with the session that the browser has here or a new one."""
    ticket_owner = _find_ticket_owner(visit)
    if ticket_owner is None:
        return visit.show("dead_link", HTTPStatus.FORBIDDEN)
    member, public_session = ticket_owner
    existing = (
        session for session in (visit.session, *visit.kept) if session and session.member is member
    )
    session = next(existing, None) or _begin_local_session(member, public_session, visit.local_host)
    if visit.session and visit.member is member:
        return Moved("/")
    # A link from elsewhere must not displace an active member who uses this browser. The new
    # session is only added to those between which the browser can switch.
    if visit.session and visit.member.record.state == "active" and "expected" not in visit.form:
        visit.cookies[own_cookie(session.secret)] = session.secret
        return Moved("/account#people")
    visit.switch_to(session)
    return Moved("/")


def _find_ticket_owner(visit: SiteVisit) -> tuple[Member, Device] | None:
    """Return the member and the public session whose ticket the form has, if it is valid here."""
    ticket = visit.form.get("ticket", "")
    member_id, _, rest = ticket.partition(".")
    member = visit.host.roster.members.get(member_id)
    # ``compare_digest`` raises for a text that is not ASCII.
    if member is None or not visit.local_host or not ticket.isascii():
        return None
    session_id = rest.partition(".")[0]
    if not secrets.compare_digest(ticket, _ticket_of(member, session_id, visit.origin)):
        return None
    return next(
        ((member, device) for device in member.sessions.all() if device.id == session_id), None
    )


def _begin_local_session(member: Member, public_session: Device, local_host: str) -> Session:
    """Begin the local session of a public one's browser, in place of any other. Raises ApiError.

    ``record.carried`` maps the id of each local session to that of the same browser's public one.
    With an entry there, signing out ends both, and the local one counts as carried already.
    """
    carried = {}
    for device in member.sessions.all():
        public_id = member.record.carried.get(device.id)
        if public_id == public_session.id:
            member.sessions.revoke(device)
        elif public_id is not None:
            carried[device.id] = public_id
    secret = new_secret(member, "pair", local_host)
    member.change(carried=carried | {member.sessions.id_of(secret): public_session.id})
    return begin_session(member, secret, f"{public_session.name} (https://{local_host})")


PAGE = SitePage(PATH, show_arrival, take_ticket, is_public=True)
