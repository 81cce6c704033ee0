"""The Host and Origin checks that every request must pass first.

Any website that the user has open can make their browser send requests here. It may point its own
name at 127.0.0.1 (DNS rebinding), which ``Host`` reveals. It may submit forms or load resources
from here, which ``Origin`` and ``Sec-Fetch-Site`` reveal. Every response also carries a policy that
forbids scripts, styles, images and frames from other origins.

``Guard`` wraps the application on loopback. The listeners for phones and for a host's site subclass
it with their own names. It does not check who is signed in; ``application.py`` does.
"""

from collections.abc import Iterable
from http import HTTPStatus

from starlette.datastructures import Headers, MutableHeaders
from starlette.responses import PlainTextResponse, RedirectResponse
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from lichen.feed.links import plain_host

HTTP_PORT = 80
HTTPS_PORT = 443
_DEFAULT_PORTS = {"http": f":{HTTP_PORT}", "https": f":{HTTPS_PORT}"}
SAFE_METHODS = frozenset({"GET", "HEAD"})
OWN_SITES = frozenset({"same-origin", "none"})
"""The ``Sec-Fetch-Site`` of requests from this peer's pages, or of an address that is typed in."""

HEADERS = {
    "content-security-policy": "default-src 'self'; script-src 'self'; style-src 'self'; "
    "img-src 'self'; object-src 'none'; base-uri 'none'; form-action 'self'; "
    "frame-ancestors 'none'",
    "x-content-type-options": "nosniff",
    "x-frame-options": "DENY",
    # Not "no-referrer": with it a browser sends forms with the origin "null".
    "referrer-policy": "same-origin",
    "cross-origin-opener-policy": "same-origin",
    "cross-origin-resource-policy": "same-origin",
    "permissions-policy": "camera=(), geolocation=(), microphone=(), payment=(), usb=()",
    "cache-control": "private, no-cache",
}
"""Added to every response, except where it already has a header of that name."""

OWN_FAULT = "answered-by"
"""Marks a response with a status from 500, so that scripts can tell it from a reverse proxy's."""

_RAW_HEADERS = Headers(HEADERS).raw


class Guard:
    """ASGI middleware that rejects requests that do not come from this peer's own pages."""

    __slots__ = ("_accepts_subdomains", "_app", "_hosts")

    def __init__(self, app: ASGIApp, port: int, *, accepts_subdomains: bool = False) -> None:
        """``accepts_subdomains`` adds every name directly under ``localhost``.

        That is for Android, where the browser signs in under a secret name of this kind.
        """
        self._app = app
        self._hosts = hosts_of(port)
        self._accepts_subdomains = accepts_subdomains

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Pass a request on, or reject it with the reason."""
        if scope["type"] == "lifespan":
            await self._app(scope, receive, send)
            return
        reason = self._object_to(scope) if scope["type"] == "http" else "Only HTTP is spoken here."
        app = self._app
        # The request may have been rejected only for an unusual spelling of ``Host``. So it is
        # checked again with the usual one, and a final dot is answered with a redirect.
        if reason and scope["type"] == "http":
            app = _respell_host(scope) or app
            reason = self._object_to(scope)
        if reason:
            refusal = PlainTextResponse(f"{reason}\n", 403, headers=HEADERS)
            await refusal(scope, receive, send)
            return

        async def send_with_headers(message: Message) -> None:
            if message["type"] == "http.response.start":
                headers = MutableHeaders(scope=message)
                self._add_headers(headers)
                if message["status"] >= HTTPStatus.INTERNAL_SERVER_ERROR:
                    headers[OWN_FAULT] = "lichen"
            await send(message)

        await app(scope, receive, send_with_headers)

    def _object_to(self, scope: Scope) -> str:
        """Return why a request is rejected, or "" if it is accepted. Subclasses replace it."""
        headers = Headers(scope=scope)
        host = headers.get("host", "")
        is_subdomain = self._accepts_subdomains and self._is_under_localhost(host)
        return find_objection(scope["method"], headers, {host} if is_subdomain else self._hosts)

    def _is_under_localhost(self, host: str) -> bool:
        """Return whether a ``Host`` is ``NAME.localhost``, with this server's port.

        No site can rebind such a name, because browsers resolve it without DNS.
        """
        _name, _dot, domain = host.partition(".")
        return domain.startswith("localhost") and domain in self._hosts

    def _add_headers(self, sent: MutableHeaders) -> None:
        """Add those of ``HEADERS`` that a response lacks."""
        present = {name for name, _ in sent.raw}
        sent.raw.extend(header for header in _RAW_HEADERS if header[0] not in present)


def _respell_host(scope: Scope) -> ASGIApp | None:
    """Give ``Host`` its usual spelling. If it had a final dot, return a redirect to that spelling.

    To a browser, the name with the dot is another site, with cookies of its own.
    """
    headers = MutableHeaders(scope=scope)
    sent_host = headers.get("host", "")
    headers["host"] = plain_host(sent_host)
    if not sent_host.partition(":")[0].endswith("."):
        return None
    target = b"?".join(filter(None, (scope["raw_path"], scope["query_string"]))).decode("latin-1")
    location = f"//{headers['host']}/{target.removeprefix('/')}"
    return RedirectResponse(location, HTTPStatus.TEMPORARY_REDIRECT)


def origin_of(name: str, port: int) -> str:
    """Return an HTTP origin as browsers write it in links and in the ``Origin`` header."""
    return f"http://{name}" if port == HTTP_PORT else f"http://{name}:{port}"


def hosts_of(port: int) -> frozenset[str]:
    """Return the accepted values of ``Host``. Browsers omit the default HTTP port."""
    names = ("127.0.0.1", "localhost")
    hosts = {f"{name}:{port}" for name in names}
    return frozenset(hosts.union(names) if port == HTTP_PORT else hosts)


def _is_from_program(method: str, headers: Headers) -> bool:
    """Return whether a POST comes from git or a script, which cannot name a page of origin.

    Such a request has no cookie, so it cannot use a browser's session, and needs a token instead.
    """
    is_git = headers.get("content-type") == "application/x-git-upload-pack-request"
    return (
        method == "POST"
        and (is_git or "authorization" in headers)
        and not any(name in headers for name in ("cookie", "origin", "sec-fetch-site"))
    )


def find_objection(
    method: str, headers: Headers, hosts: Iterable[str], scheme: str = "http"
) -> str:
    """Return why a request is rejected, or "" if it is accepted."""
    host = headers.get("host", "")
    if host not in hosts:
        return "This peer's pages are served under its own address only."
    origin = headers.get("origin")
    if origin is not None and origin != f"{scheme}://{host}".removesuffix(_DEFAULT_PORTS[scheme]):
        return "A page of another origin asked for this."
    fetch_site = headers.get("sec-fetch-site")
    # A browser's request that can change something must show, in ``Origin`` or ``Sec-Fetch-Site``,
    # that it is from one of this peer's pages.
    if method not in SAFE_METHODS and not _is_from_program(method, headers):
        if origin is None and fetch_site != "same-origin":
            return "This form does not say which page it was on. A script must send its token."
        return "" if fetch_site in {None, "same-origin"} else "A page elsewhere sent this form."
    # Programs and older browsers send no ``Sec-Fetch-Site``.
    if fetch_site is None or fetch_site in OWN_SITES:
        return ""
    # The only cross-site request allowed is a top-level navigation, so that links lead here.
    is_link = (
        headers.get("sec-fetch-mode") == "navigate"
        and headers.get("sec-fetch-dest") == "document"
        and method == "GET"
    )
    return "" if is_link else "A page elsewhere wanted a part of this one."
