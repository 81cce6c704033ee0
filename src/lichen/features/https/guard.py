"""The ASGI middleware that rejects requests to a public site from other origins' pages.

``website.Site`` wraps each site's application in it. The base class ``Guard`` protects the peer's
local pages: it checks ``Host``, ``Origin`` and ``Sec-Fetch-*``, and answers 403.

A site may have a name that a room (a relay server) lends, such as ``ana.room.example``. The other
names under that room belong to strangers, although browsers count them as the same site, and let
them set cookies for it.
"""

from starlette.datastructures import Headers, MutableHeaders
from starlette.types import ASGIApp, Receive, Scope, Send

from lichen.web.caching import restrict_caching
from lichen.web.guard import HTTPS_PORT, Guard, find_objection


class SiteGuard(Guard):
    """Accepts one HTTPS origin. Other origins, also under the same room, can only link to it."""

    __slots__ = ("_foreign_form",)

    def __init__(self, app: ASGIApp, origin: str, foreign_form: str = "") -> None:
        """Let a POST from any origin reach the path ``foreign_form``, whose page must check it.

        A host needs that for the form by which browsers arrive from its other addresses.
        """
        super().__init__(app, HTTPS_PORT)
        self._hosts = frozenset({origin.removeprefix("https://")})  # in place of the local names
        self._foreign_form = foreign_form

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Check a request, and pass it on without disguised cookies."""
        scope["headers"] = [
            (name, _plain_cookies(value) if name == b"cookie" else value)
            for name, value in scope["headers"]
        ]
        await super().__call__(scope, receive, send)

    def _object_to(self, scope: Scope) -> str:
        """Return why a request is rejected, or "" if it is accepted.

        ``find_objection`` requires the site's ``Host``, and allows another origin only a GET that
        opens a page. The ``foreign_form`` needs the ``Host`` alone; an empty one matches no path.
        """
        headers = Headers(scope=scope)
        is_exempt = scope["method"] == "POST" and scope["path"] == self._foreign_form
        if is_exempt and headers.get("host") in self._hosts:
            return ""
        return find_objection(scope["method"], headers, self._hosts, "https")

    def _add_headers(self, headers: MutableHeaders) -> None:
        restrict_caching(headers)  # "no-store", except for static files and responses with an ETag
        # Certificates are published, so crawlers learn the site's name.
        headers["x-robots-tag"] = "noindex"
        super()._add_headers(headers)  # the security headers that the local pages have too


def _plain_cookies(header: bytes) -> bytes:
    """Return a ``Cookie`` header with only the cookies that are printable ASCII.

    Browsers let only a site itself set its cookies whose names begin with ``__Host-``. But another
    name under the room can set one that has a no-break space before that prefix. Starlette would
    strip the space, and take the cookie for one of this site.
    """
    cookies = header.split(b";")
    return b";".join(
        cookie for cookie in cookies if cookie.isascii() and cookie.decode().isprintable()
    )
