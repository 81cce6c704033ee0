"""A request for one of a host's own site pages, which need no running peer, and its cookies.

A host runs the peers of members who have only a phone. ``router.py`` makes a ``SiteVisit`` for each
request, and gives it to the ``SitePage``. A browser can have three kinds of cookie:

    COOKIE           the secret of its present user's session, which begins with the member's id
    COOKIE-MEMBER    a member's *own cookie*, which keeps their secret while others use the browser
    MARK_COOKIE      the *mark*: a random text by which the browser is recognised without a session

The mark is for a lost response. If a form at a link (a poster or a sign-in link) has begun a
session, and its cookie never arrived, the link is used up or would make a second member. So that
session's secret is derived from the mark, the link's token and a salt, which the member's record
keeps as a *delivery*. ``resume`` derives it again when the browser opens the link again.

A *local address* is the one on the host's Wi-Fi. Anybody there can pose as it, so its sessions work
nowhere else. ``sessions.py`` has the format of a secret.
"""

import re
import secrets
import time
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from functools import cached_property
from typing import NamedTuple

from starlette.requests import Request

from lichen.features.devices.listener.application import model_of
from lichen.features.devices.listener.pairing import is_same
from lichen.features.hosting import limits
from lichen.features.hosting.delivery import MARK_CHARACTERS, MARK_COOKIE, Delivery
from lichen.features.hosting.host import Host
from lichen.features.hosting.member import Member
from lichen.features.hosting.records import token_digest, was_deleted
from lichen.features.hosting.site.browsers import is_in_app
from lichen.features.hosting.site.pairing_notices import announce, carried_notices
from lichen.features.hosting.site.sessions import (
    COOKIE,
    Session,
    Way,
    begin_session,
    find_session,
    new_secret,
    own_cookie,
    secret_with,
)
from lichen.features.hosting.site.tickets import Tickets
from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, Shown
from lichen.node.interface.paths import segment_of
from lichen.web.application import PAGE_OWNER
from lichen.words import Words, words_for_browser

_is_own_path = re.compile(r"/(?!/)[\w/?&=%.~@+,-]*", re.ASCII).fullmatch
"""Matches a path on this site. One that begins with ``//`` would lead to another site."""


class SiteVisit:
    """One request, as a page gets it.

    A page sets ``cookies`` and ``headers``, and the router adds them to the response.
    """

    def __init__(self, host: Host, tickets: Tickets, origin: str, request: Request) -> None:
        self.host = host
        self.tickets = tickets
        self.origin = origin
        """Which of the host's addresses was asked."""
        self.local_host = host.addresses.local_host(origin)
        """The IP address of that origin if it is a local address, and otherwise "".

        Recovery words are neither shown nor asked for there.
        """
        self.request = request
        self.session = self.find(request.cookies.get(COOKIE, ""))
        """The session of the browser's present user, or None if nobody is signed in."""
        self.form: Mapping[str, str] = {}
        self.fault: ApiError | None = None
        """The error that the page shows, such as why its form was refused."""
        self.cookies: dict[str, str] = {}
        """The cookies to set, by name. An empty value deletes one."""
        self.headers: dict[str, str] = {}
        self._end_delivery()

    @property
    def token(self) -> str:
        """The secret of the link in the path, or "" for a page that has none."""
        return str(self.request.path_params.get("token", ""))

    @property
    def query(self) -> Mapping[str, str]:
        """The parameters in the URL."""
        return self.request.query_params

    @property
    def words(self) -> Words:
        """The translator for the browser's language."""
        return words_for_browser(self.request.headers.get("accept-language", "")).for_pages()

    @property
    def browser_name(self) -> str:
        """What the list of sessions calls this browser."""
        name = model_of(self.request) or self.words.gettext("Phone")
        return f"{name} (https://{self.local_host})" if self.local_host else name

    @property
    def onward(self) -> str:
        """The public origin if this is another address and visitors should go there, or else ""."""
        return self.host.addresses.onward(self.origin)

    @property
    def signed_in(self) -> Session:
        """The session, on a page that is not public."""
        assert self.session is not None, "the router has checked it"
        return self.session

    @property
    def member(self) -> Member:
        """The member, on a page that is not public."""
        return self.signed_in.member

    @property
    def is_of_another(self) -> bool:
        """Whether the form comes from a page that the browser's previous user left open."""
        owner = self.form.get(PAGE_OWNER)
        return bool(self.session and owner and owner != segment_of(self.member.record.feed))

    @property
    def others(self) -> list[Session]:
        """The sessions of the other people who share this browser."""
        member = self.session.member if self.session else None
        return [session for session in self.kept if session.member is not member]

    @cached_property
    def kept(self) -> list[Session]:
        """The sessions in the members' own cookies, which can include the present user's.

        Reading this has an effect: a cookie that was given for a ticket, to carry a session here
        from another address, becomes a session.
        """
        cookies = [
            value for name, value in self.request.cookies.items() if name == own_cookie(value)
        ]
        sessions: list[Session | None] = []
        for secret in cookies[-limits.PEOPLE_PER_BROWSER_MAX :]:
            with suppress(ApiError):  # the session could not be saved, and its ticket stays valid
                sessions.append(self.find(secret) or self._redeem(secret))
        return [session for session in sessions if session is not None]

    def _redeem(self, secret: str) -> Session | None:
        """Make a session of a cookie that was given for a ticket.

        Those work only at a public address.
        """
        return None if self.local_host else self.tickets.redeem(secret)

    def find(self, secret: str) -> Session | None:
        """Return the session of a secret, or None if it is not valid at this address."""
        return find_session(self.host.roster, secret, self.local_host)

    def knows(self, member: Member) -> bool:
        """Return whether a member is signed in on this browser, whoever uses it now."""
        return any(session and session.member is member for session in (self.session, *self.kept))

    @property
    def session_cookies(self) -> list[str]:
        """The browser's secrets, also those of sessions that have ended or not yet begun."""
        cookies = self.request.cookies.items()
        return [value for name, value in cookies if name in (COOKIE, own_cookie(value))]

    def has_cookie(self, secret: str) -> bool:
        """Return whether a secret is among ``session_cookies``."""
        return any(is_same(cookie, secret) for cookie in self.session_cookies)

    def give_cookie(self, secret: str) -> None:
        """Set the cookie of a session that may begin later. The browser's user stays signed in."""
        self.cookies[own_cookie(secret) if self.session else COOKIE] = secret

    def take_cookie(self, secret: str) -> None:
        """Delete the cookie of a session that will not begin."""
        self.cookies |= {
            name: "" for name, value in self.request.cookies.items() if value == secret
        }

    @property
    def mark(self) -> str:
        """The browser's mark, or "" if no earlier page has given it one."""
        mark = self.request.cookies.get(MARK_COOKIE, "")
        return mark if len(mark) == MARK_CHARACTERS else ""

    def has_mark(self, mark: str) -> bool:
        """Return whether a mark is this browser's."""
        return bool(mark) and is_same(self.mark, mark)

    def _delivery_to_browser(self, member: Member) -> Delivery | None:
        """Return a member's delivery if it is for this browser's mark, even if it has expired."""
        delivery = member.record.delivery
        return (
            delivery
            if delivery and is_same(delivery.mark_digest, token_digest(self.mark))
            else None
        )

    def _delivered_secret(self, member: Member, delivery: Delivery) -> str:
        random_part = delivery.random_part(self.mark, self.token)
        return secret_with(random_part, member, delivery.way, self.local_host)

    def _new_secret(self, member: Member, sign_in_method: Way) -> str:
        """Return the secret for a new session. Raises ApiError.

        At a link, and for a browser with a mark, save a delivery, so that ``resume`` can derive the
        secret again.
        """
        if not (self.token and self.mark):
            return new_secret(member, sign_in_method, self.local_host)
        until_s = time.time() + limits.DELIVERY_S_MAX
        delivery = Delivery(token_digest(self.mark), secrets.token_hex(32), sign_in_method, until_s)
        member.change(delivery=delivery)
        return self._delivered_secret(member, delivery)

    def _end_delivery(self) -> None:
        """Delete the delivery to this browser once it is signed in as that member.

        The cookie has arrived or is not needed, and the mark must be worthless from then on.
        """
        if self.session and self._delivery_to_browser(self.member):
            with suppress(ApiError):  # the next request tries again
                self.member.change(delivery=None)

    def resume(self) -> bool:
        """Sign the browser in again, if this link has begun a session whose cookie was lost.

        Return whether there was one. This begins no session, so it cannot bring back one that has
        ended.
        """
        for member in self.host.roster.all():
            delivery = self._delivery_to_browser(member)
            if delivery is None or time.time() >= delivery.until_s:
                continue
            secret = self._delivered_secret(member, delivery)
            if not self.has_cookie(secret) and (session := self.find(secret)):
                if self.session_cookies:  # the lost response may have signed somebody out
                    self.headers["clear-site-data"] = '"cache"'
                self.switch_to(session)
                return True
        return False

    def _has_moved_away(self) -> bool:
        """Return whether a link has moved this browser's request to join to another browser."""
        secret = self.request.cookies.get(COOKIE, "")
        member = self.host.roster.members.get(secret.partition(".")[0])
        return member is not None and member.sessions.id_of(secret) in member.record.moved_from

    def _has_lost_session(self) -> bool:
        """Return whether a member's session here has ended without a sign-out, as in a restore.

        Pages then advise signing in, so that the member does not join a second time.
        """
        member = self.host.roster.members.get(self.request.cookies.get(COOKIE, "").split(".")[0])
        if member is None or member.is_withdrawn:
            return False
        return member.record.state in ("asking", "active") and self.session is None

    def _was_deleted(self) -> bool:
        """Return whether the host has deleted the member who has used this browser."""
        member_id = self.request.cookies.get(COOKIE, "").partition(".")[0]
        return self.session is None and was_deleted(self.host.service.home.directory, member_id)

    def sign_in(self, member: Member, sign_in_method: Way, *, keeps_former: bool = False) -> None:
        """Begin a session, and make it the browser's present one. Raises ApiError.

        The present user is signed out, unless ``keeps_former`` is set and they are somebody else.
        """
        former = self.session
        secret = self._new_secret(member, sign_in_method)
        # The member's other browsers are told of a new one, in case the words or the link were
        # stolen. The notice is saved first, so that no session begins without it.
        if sign_in_method != "poster" and member.sessions.all() and not self.knows(member):
            added_id = member.sessions.id_of(secret)
            announce(
                member,
                self.browser_name,
                added_id,
                is_paired=False,
                has_words=sign_in_method == "words",
            )
        session = begin_session(member, secret, self.browser_name)
        if former is not None and former.member is member:
            notices = carried_notices(member, former.device.id, session.device.id)
            with suppress(ApiError):  # at worst, the browser gets a notice about itself
                member.change(added_browsers=notices)
        if former is not None and (former.member is member or not keeps_former):
            with suppress(ApiError):
                self.sign_out()
        self.switch_to(session)

    def switch_to(self, session: Session) -> None:
        """Make a session the browser's present one.

        The former user can return by their own cookie.
        """
        former = self.session
        if former is not None:
            self.cookies[own_cookie(former.secret)] = former.secret
            self._clear_traces(former)
        # The browser is shared, so the new user needs an own cookie too.
        if former is not None or self.kept:
            self.cookies[own_cookie(session.secret)] = session.secret
        self.cookies[COOKIE] = session.secret
        self.session = session

    def sign_out(self) -> None:
        """End the present session, and delete its cookies. Raises ApiError."""
        session = self.signed_in
        session.end()
        self._clear_traces(session)
        self.cookies[COOKIE] = ""
        if own_cookie(session.secret) in self.request.cookies:
            self.cookies[own_cookie(session.secret)] = ""
        self.session = None
        for secret in self.session_cookies:
            member = self.host.roster.members.get(secret.partition(".")[0])
            # The cookie of a withdrawn request works again if the steward admits it all the same.
            # The browser's next user would then get that key.
            if member and member.is_withdrawn:
                self.take_cookie(secret)

    def _clear_traces(self, session: Session) -> None:
        """Leave no cached picture or push notification of a member for the browser's next user.

        The header clears only the cache. Clearing the storage would delete the outbox of unsent
        messages too, so the next page's scripts clear the rest.
        """
        self.headers["clear-site-data"] = '"cache"'
        with suppress(ApiError):
            session.member.sessions.set_subscription(session.device.id, None)

    def show(self, template: str, status: int = 200, **data: object) -> Shown:
        """Return the page ``web/hosting/TEMPLATE.html``, with ``data`` and what all site pages get.

        If ``fault`` is set, the page shows it, and a status below 400 becomes 400. A browser
        without a mark gets one.
        """
        if self.request.method == "GET" and not self.mark:
            self.cookies[MARK_COOKIE] = secrets.token_hex(MARK_CHARACTERS // 2)
        is_main = self.origin == self.host.addresses.origin
        data = {
            "fault": self.fault,
            "typed": self.form,
            "host": self.host.name,
            "is_local": bool(self.local_host),
            "is_in_app": is_in_app(self.request.headers.get("user-agent", "")),
            "is_newly_paired": self.session is not None and self.session.is_newly_paired,
            "has_moved_away": self._has_moved_away(),
            "has_lost_session": self._has_lost_session(),
            "was_deleted": self._was_deleted(),
            "owner": segment_of(self.member.record.feed) if self.session else "",
            "site_origin": self.origin,
            "onward": self.onward,
            # The other addresses at which some member is still signed in, and can come here from.
            "earlier": self.host.awaited_origins() if is_main else [],
            "signed_in_as": self.member.record.name if self.session else "",
            "is_asking": self.session is not None and self.member.record.state == "asking",
            "others": {other.member.folder.name: other.member.record.name for other in self.others},
            **data,
        }
        is_refused = self.fault is not None and status < 400
        return Shown(f"web/hosting/{template}.html", data, 400 if is_refused else status)


def own_path(text: str) -> str:
    """Return a path that a visitor has sent if it stays on this site, or else that of Home."""
    return text if _is_own_path(text) else "/"


Step = Callable[[SiteVisit], Awaitable[Answer]]
"""A function that shows a page or handles its form."""


class SitePage(NamedTuple):
    """One of the site's own pages, with ``show`` for GET and ``submit`` for its form.

    If ``submit`` raises ApiError, ``show`` answers instead, with the error in ``visit.fault``.
    """

    path: str
    show: Step
    submit: Step | None = None
    is_public: bool = False
    """The page needs no session. Its forms count against the visitor's rate limit."""
