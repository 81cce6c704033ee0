"""The guard of a public site."""

from starlette.datastructures import Headers, MutableHeaders
from starlette.types import ASGIApp, Scope

from lichen.web.guard import HTTPS_PORT, Guard, find_objection


class SiteGuard(Guard):
    """Accepts one origin. Other names under the same room count as foreign, although same-site."""

    __slots__ = ()

    def __init__(self, app: ASGIApp, origin: str) -> None:
        super().__init__(app, HTTPS_PORT)
        self._hosts = frozenset({origin.removeprefix("https://")})

    def _object_to(self, scope: Scope) -> str:
        return find_objection(scope["method"], Headers(scope=scope), self._hosts, "https")

    def _add_headers(self, sent: MutableHeaders) -> None:
        if not sent.get("cache-control", "").startswith("public"):  # all but static files
            sent["cache-control"] = "no-store"
        sent["x-robots-tag"] = "noindex"  # crawlers learn the name from its certificate
        super()._add_headers(sent)
