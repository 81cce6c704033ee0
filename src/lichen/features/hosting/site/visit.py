"""A request for one of the site's own pages, which need no running peer."""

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


class SiteVisit:
    """What a page gets. The response has the ``cookies`` and ``headers`` that the page has set."""

    def __init__(self, host: Host, tickets: Tickets, origin: str, request: Request) -> None:
        self.host = host
        self.tickets = tickets
        self.origin = origin
        """Which of the host's addresses was asked."""
        self.local_host = host.addresses.local_host(origin)
        """Its IP address if it is a local one, where words are neither shown nor asked for."""
        self.request = request
        self.session = self.find(request.cookies.get(COOKIE, ""))
        self.form: Mapping[str, str] = {}
        self.fault: ApiError | None = None
        """Why the form was refused."""
        self.cookies: dict[str, str] = {}
        """An empty value deletes one."""
        self.headers: dict[str, str] = {}
        self._end_delivery()

    @property
    def token(self) -> str:
        """The secret in the path."""
        return str(self.request.path_params.get("token", ""))

    @property
    def query(self) -> Mapping[str, str]:
        """The parameters in the URL."""
        return self.request.query_params

    @property
    def words(self) -> Words:
        """The browser's language."""
        return words_for_browser(self.request.headers.get("accept-language", "")).for_pages()

    @property
    def browser_name(self) -> str:
        """What the list of sessions calls this browser."""
        name = model_of(self.request) or self.words.gettext("Phone")
        return f"{name} (https://{self.local_host})" if self.local_host else name

    @property
    def onward(self) -> str:
        """The public origin, if this is another address and visitors should go there."""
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
        return [each for each in self.kept if each.member is not member]

    @cached_property
    def kept(self) -> list[Session]:
        """The sessions in the members' own cookies, also those that have just been carried here."""
        cookies = [
            value for name, value in self.request.cookies.items() if name == own_cookie(value)
        ]
        found: list[Session | None] = []
        for secret in cookies[-limits.PEOPLE_PER_BROWSER_MAX :]:
            with suppress(ApiError):  # the ticket stays valid
                found.append(self.find(secret) or self._redeem(secret))
        return [each for each in found if each is not None]

    def _redeem(self, secret: str) -> Session | None:
        return None if self.local_host else self.tickets.redeem(secret)

    def find(self, secret: str) -> Session | None:
        """Return the session of a cookie at this address."""
        return find_session(self.host.roster, secret, self.local_host)

    def knows(self, member: Member) -> bool:
        """Return whether a member is signed in on this browser, whoever uses it now."""
        return any(each and each.member is member for each in (self.session, *self.kept))

    @property
    def session_cookies(self) -> list[str]:
        """The browser's cookies for sessions, also for those that have ended or not yet begun."""
        cookies = self.request.cookies.items()
        return [value for name, value in cookies if name in (COOKIE, own_cookie(value))]

    def has_cookie(self, secret: str) -> bool:
        """Return whether the browser has sent this one of them."""
        return any(is_same(each, secret) for each in self.session_cookies)

    def give_cookie(self, secret: str) -> None:
        """Set the cookie of a session that may begin later. The browser's user stays signed in."""
        self.cookies[own_cookie(secret) if self.session else COOKIE] = secret

    def take_cookie(self, secret: str) -> None:
        """Delete the cookie of a session that will not begin."""
        self.cookies |= {name: "" for name, each in self.request.cookies.items() if each == secret}

    @property
    def mark(self) -> str:
        """The random text that an earlier page has given to this browser, or ""."""
        mark = self.request.cookies.get(MARK_COOKIE, "")
        return mark if len(mark) == MARK_CHARACTERS else ""

    def has_mark(self, mark: str) -> bool:
        """Return whether a mark is this browser's."""
        return bool(mark) and is_same(self.mark, mark)

    def _delivery_to_browser(self, member: Member) -> Delivery | None:
        held = member.record.delivery
        return held if held and is_same(held.mark_digest, token_digest(self.mark)) else None

    def _secret_of(self, member: Member, held: Delivery) -> str:
        random_part = held.random_part(self.mark, self.token)
        return secret_with(random_part, member, held.way, self.local_host)

    def _new_secret(self, member: Member, way: Way) -> str:
        """Return one that this browser can fetch again with this link, if there is one."""
        if not (self.token and self.mark):
            return new_secret(member, way, self.local_host)
        until_s = time.time() + limits.DELIVERY_S_MAX
        held = Delivery(token_digest(self.mark), secrets.token_hex(32), way, until_s)
        member.change(delivery=held)
        return self._secret_of(member, held)

    def _end_delivery(self) -> None:
        """Stop holding a session once it is used, or its browser has signed in another way."""
        if self.session and self._delivery_to_browser(self.member):
            with suppress(ApiError):  # the next request tries again
                self.member.change(delivery=None)

    def resume(self) -> bool:
        """Deliver the session that this link has begun for this browser, if its cookie was lost."""
        for member in self.host.roster.all():
            held = self._delivery_to_browser(member)
            if held is None or time.time() >= held.until_s:
                continue
            secret = self._secret_of(member, held)
            if not self.has_cookie(secret) and (session := self.find(secret)):
                if self.session_cookies:  # the lost response may have signed somebody out
                    self.headers["clear-site-data"] = '"cache"'
                self.switch_to(session)
                return True
        return False

    def _has_moved_away(self) -> bool:
        """Return whether a link has moved this browser's request to another."""
        secret = self.request.cookies.get(COOKIE, "")
        member = self.host.roster.members.get(secret.partition(".")[0])
        return member is not None and member.sessions.id_of(secret) in member.record.moved_from

    def _has_lost_session(self) -> bool:
        """Return whether a member's session here has ended without a sign-out, as in a restore."""
        member = self.host.roster.members.get(self.request.cookies.get(COOKIE, "").split(".")[0])
        if member is None or member.is_withdrawn:
            return False
        return member.record.state in ("asking", "active") and self.session is None

    def _was_deleted(self) -> bool:
        """Return whether the host has deleted the member who has used this browser."""
        name = self.request.cookies.get(COOKIE, "").partition(".")[0]
        return self.session is None and was_deleted(self.host.service.home.directory, name)

    def sign_in(self, member: Member, way: Way, *, keeps_former: bool = False) -> None:
        """Begin a session, and end the browser's former one unless it is kept. Raises ApiError."""
        former = self.session
        secret = self._new_secret(member, way)
        if way != "poster" and member.sessions.all() and not self.knows(member):
            added = member.sessions.id_of(secret)
            announce(member, self.browser_name, added, is_paired=False, has_words=way == "words")
        session = begin_session(member, secret, self.browser_name)
        if former is not None and former.member is member:
            carried = carried_notices(member, former.device.id, session.device.id)
            with suppress(ApiError):  # at worst, it is told of itself
                member.change(added_browsers=carried)
        if former is not None and (former.member is member or not keeps_former):
            with suppress(ApiError):
                self.sign_out()
        self.switch_to(session)

    def switch_to(self, session: Session) -> None:
        """Let a session use the browser. Whoever has used it can return."""
        former = self.session
        if former is not None:
            self.cookies[own_cookie(former.secret)] = former.secret
            self._forget(former)
        if former is not None or self.kept:
            self.cookies[own_cookie(session.secret)] = session.secret
        self.cookies[COOKIE] = session.secret
        self.session = session

    def sign_out(self) -> None:
        """End the session. Raises ApiError."""
        session = self.signed_in
        session.end()
        self._forget(session)
        self.cookies[COOKIE] = ""
        if own_cookie(session.secret) in self.request.cookies:
            self.cookies[own_cookie(session.secret)] = ""
        self.session = None
        for secret in self.session_cookies:
            member = self.host.roster.members.get(secret.partition(".")[0])
            if member and member.is_withdrawn:  # or the browser's next user could get that key
                self.take_cookie(secret)

    def _forget(self, session: Session) -> None:
        """Leave no picture or notification of a member for the browser's next user.

        The next page's scripts clear the storage, since the header would delete the outbox too.
        """
        self.headers["clear-site-data"] = '"cache"'
        with suppress(ApiError):
            session.member.sessions.set_subscription(session.device.id, None)

    def show(self, template: str, status: int = 200, **data: object) -> Shown:
        """Return a page, with the error of its form. A browser without a mark gets one."""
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
            "earlier": self.host.awaited_origins() if is_main else [],
            "signed_in_as": self.member.record.name if self.session else "",
            "is_asking": self.session is not None and self.member.record.state == "asking",
            "others": {each.member.folder.name: each.member.record.name for each in self.others},
            **data,
        }
        is_refused = self.fault is not None and status < 400
        return Shown(f"web/hosting/{template}.html", data, 400 if is_refused else status)


def own_path(text: str) -> str:
    """Return a path that a visitor has sent if it stays on this site, or else that of Home."""
    return text if _is_own_path(text) else "/"


Step = Callable[[SiteVisit], Awaitable[Answer]]


class SitePage(NamedTuple):
    """A page and its form. If ``submit`` raises ApiError, ``show`` answers with it."""

    path: str
    show: Step
    submit: Step | None = None
    is_public: bool = False
