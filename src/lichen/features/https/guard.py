"""The guard of a public site."""

from starlette.datastructures import Headers, MutableHeaders
from starlette.types import ASGIApp, Receive, Scope, Send

from lichen.web.caching import restrict_caching
from lichen.web.guard import HTTPS_PORT, Guard, find_objection


class SiteGuard(Guard):
    """Accepts one origin. Other names under the same room count as foreign, although same-site."""

    __slots__ = ("_foreign_form",)

    def __init__(self, app: ASGIApp, origin: str, foreign_form: str = "") -> None:
        """Forms of any origin reach the path ``foreign_form``, whose page must check them."""
        super().__init__(app, HTTPS_PORT)
        self._hosts = frozenset({origin.removeprefix("https://")})
        self._foreign_form = foreign_form

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Check a request, and pass it on without disguised cookies."""
        scope["headers"] = [
            (name, _plain_cookies(value) if name == b"cookie" else value)
            for name, value in scope["headers"]
        ]
        await super().__call__(scope, receive, send)

    def _object_to(self, scope: Scope) -> str:
        headers = Headers(scope=scope)
        is_exempt = scope["method"] == "POST" and scope["path"] == self._foreign_form
        if is_exempt and headers.get("host") in self._hosts:
            return ""
        return find_objection(scope["method"], headers, self._hosts, "https")

    def _add_headers(self, sent: MutableHeaders) -> None:
        restrict_caching(sent)
        sent["x-robots-tag"] = "noindex"  # crawlers learn the name from its certificate
        super()._add_headers(sent)


def _plain_cookies(header: bytes) -> bytes:
    """Keep only cookies of printable ASCII.

    Another name under the room can set a cookie whose name is a no-break space and ``__Host-``.
    Starlette would strip that space, and take the cookie for one of this site.
    """
    cookies = header.split(b";")
    return b";".join(each for each in cookies if each.isascii() and each.decode().isprintable())
