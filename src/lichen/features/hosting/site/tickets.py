"""Tickets, with which a browser's session is *carried* from another address to the public one.

A host's site answers at its public address, at *former* public names, and at a *local* address on
its Wi-Fi. A cookie belongs to one of them, so a member would have to sign in again after a change.
``forwarding.py`` has the pages that avoid this:

    the other address    ``issue``      a ticket, in a form that is sent to the public address
    the public address   ``exchange``   a cookie for it, which the other address never sees
    the next request     ``redeem``     the cookie has arrived, and becomes a session

Nothing is saved before the last step, so a lost response locks nobody out. Tickets are kept in
memory only.

Anybody on the Wi-Fi can pose as the local address and steal its cookies, so carrying one of these
is restricted; see ``can_carry``.
"""

import secrets
import time

import msgspec

from lichen.features.devices.listener.pairing import is_same
from lichen.features.hosting import limits
from lichen.features.hosting.host import Host
from lichen.features.hosting.site.pairing_notices import carried_notices
from lichen.features.hosting.site.sessions import Session, begin_session, find_session, new_secret


class _Ticket(msgspec.Struct):
    session: Session
    """The session at the other address."""
    token: str
    until_s: float
    cookie: str = ""
    """The secret that ``exchange`` has last given out for it; empty before that."""


class Tickets:
    """The open tickets. A session has at most one, which ends with it."""

    def __init__(self, host: Host) -> None:
        self._host = host
        self._by_secret: dict[str, _Ticket] = {}
        """The tickets, by the secret of their session."""

    def can_carry(self, session: Session) -> bool:
        """Return whether a session may go to the public address. That of a former name always may.

        A local cookie may have been stolen. So it goes only once, only within ``CARRY_S_MAX`` after
        the public address was set, and only if it is older than that address.
        """
        if not session.local_host:
            return True
        public_since_s = self._host.terms.public_since_s
        is_in_time = (
            session.device.paired_at
            < public_since_s
            <= time.time()
            < public_since_s + limits.CARRY_S_MAX
        )
        return is_in_time and session.device.id not in session.member.record.carried

    def issue(self, session: Session) -> str:
        """Return the token of a session's ticket.

        An open ticket keeps its token, and lasts longer.
        """
        self._by_secret = {ticket.session.secret: ticket for ticket in self._unexpired()}
        new_ticket = _Ticket(session, secrets.token_urlsafe(32), 0)
        ticket = self._by_secret.setdefault(session.secret, new_ticket)
        ticket.until_s = time.time() + limits.TICKET_S_MAX
        return ticket.token

    def exchange(self, token: str) -> str:
        """Return a new cookie for a ticket, in place of any earlier one; "" if it is not valid."""
        for ticket in self._unexpired():
            if is_same(token, ticket.token) and self._is_valid(ticket):
                session = ticket.session
                ticket.cookie = new_secret(session.member, session.way_when_carried)
                return ticket.cookie
        return ""

    def redeem(self, cookie: str) -> Session | None:
        """Make a session of a cookie from ``exchange``, and use its ticket up. Raises ApiError.

        Return None for any other cookie.
        """
        for ticket in self._unexpired():
            if ticket.cookie and is_same(cookie, ticket.cookie) and self._is_valid(ticket):
                arrived = _carry(ticket.session, cookie)
                del self._by_secret[ticket.session.secret]
                return arrived
        return None

    def _unexpired(self) -> list[_Ticket]:
        return [ticket for ticket in self._by_secret.values() if time.time() < ticket.until_s]

    def _is_valid(self, ticket: _Ticket) -> bool:
        """Return whether a ticket's session still exists, and may still be carried."""
        session = find_session(self._host.roster, ticket.session.secret, ticket.session.local_host)
        return session is not None and self.can_carry(session)


def _carry(old: Session, cookie: str) -> Session:
    """Begin the session at the public address that continues an old one. Raises ApiError.

    A local session stays, since the public address may be out of reach on the Wi-Fi. One at a
    former name is ended, since somebody else may get that name, and its cookie.
    """
    member = old.member
    # The name of a local session ends with its address.
    browser_name = old.device.name.removesuffix(f" (https://{old.local_host})")
    new = begin_session(member, cookie, browser_name)
    session_ids = {device.id for device in member.sessions.all()}
    # ``carried`` maps each local session to the same browser's public one. Drop those that have
    # ended, and let a link to the old session lead to the new one.
    carried = {
        local_id: new.device.id if public_id == old.device.id else public_id
        for local_id, public_id in member.record.carried.items()
        if local_id in session_ids
    }
    if old.local_host:
        carried[old.device.id] = new.device.id
    # The new session takes over the notices of added browsers that concern the old one. An empty
    # ``former_host`` says that the member has come to the main address.
    notices = carried_notices(member, old.device.id, new.device.id)
    member.change(carried=carried, former_host="", added_browsers=notices)
    if not old.local_host:
        # Push notifications go on with the new session.
        if subscription := member.sessions.subscriptions().get(old.device.id):
            member.sessions.set_subscription(new.device.id, subscription)
        member.sessions.revoke(old.device)
    return new
