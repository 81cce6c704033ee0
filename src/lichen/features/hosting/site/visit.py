"""A request for one of the site's own pages, which need no running peer."""

from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from typing import NamedTuple

from lichen.features.hosting.host import Host
from lichen.features.hosting.member import Member
from lichen.features.hosting.site.sessions import Session, Way, begin_session
from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, Shown


class SiteVisit:
    """What a page gets. If it changes ``session``, the cookie follows."""

    def __init__(self, host: Host, session: Session | None, device_name: str) -> None:
        self.host = host
        self.session = session
        self.token = ""
        """The secret in the path."""
        self.query: Mapping[str, str] = {}
        self.form: Mapping[str, str] = {}
        self.fault: ApiError | None = None
        """Why the form was refused."""
        self._device_name = device_name

    @property
    def signed_in(self) -> Session:
        """The session, on a page that is not public."""
        assert self.session is not None, "the router has checked it"
        return self.session

    @property
    def member(self) -> Member:
        """The member, on a page that is not public."""
        return self.signed_in.member

    def sign_in(self, member: Member, way: Way) -> None:
        """Begin a session, and end the browser's former one. Raises ApiError."""
        former, self.session = self.session, begin_session(member, way, self._device_name)
        if former is not None:
            with suppress(ApiError):
                former.end()

    def show(self, template: str, status: int = 200, **data: object) -> Shown:
        """Return a page, with the error of its form."""
        data = {"fault": self.fault, "typed": self.form, "host": self.host.name, **data}
        is_refused = self.fault is not None and status < 400
        return Shown(f"web/hosting/{template}.html", data, 400 if is_refused else status)


Step = Callable[[SiteVisit], Awaitable[Answer]]


class SitePage(NamedTuple):
    """A page and its form. If ``submit`` raises ApiError, ``show`` answers with it."""

    path: str
    show: Step
    submit: Step | None = None
    is_public: bool = False
