"""A request as the website's pages see it, and helpers for responses."""

import asyncio
from concurrent.futures import ThreadPoolExecutor
from functools import cache, lru_cache
from pathlib import Path
from urllib.parse import parse_qsl, quote

import jinja2
from markupsafe import Markup
from starlette.requests import Request
from starlette.responses import HTMLResponse, JSONResponse, Response

from lichen import web
from lichen.features.invites.qr import qr_svg
from lichen.node.errors import ApiError
from lichen.rooms.database.sqlite import DatabaseFault
from lichen.rooms.policy import NOTICES, moderates
from lichen.rooms.server import Server
from lichen.store.errors import StoreError
from lichen.web.assets import Assets
from lichen.web.text.markdown import render
from lichen.words import N_, Words, choose_language, words_for

_HERE = Path(__file__).parent
ASSETS = Assets({"web": Path(web.__file__).with_name("static"), "rooms": _HERE / "static"})
SESSION = "session"
_STATUS = {"usage": 400, "refused": 403, "not-found": 404, "limit": 429}
"""The HTTP status for each error slug. Any other is a server error."""
OUT_OF_ORDER = N_("This server cannot do that at the moment. Try again later.")
_RENDERER = ThreadPoolExecutor(max_workers=1, thread_name_prefix="page")


class Visit:
    """A request with its language and its signed-in member."""

    def __init__(self, server: Server, request: Request) -> None:
        self.server = server
        self.db = server.db
        self.site = server.site
        self.request = request
        self.query = request.query_params
        self.body = b""
        self.words = words_for(
            choose_language(request.headers.get("accept-language", ""))
        ).for_pages()
        self._is_secure = self.site.url.startswith("https:")
        self.identify()

    def identify(self) -> None:
        """Look up who is signed in, and in which role."""
        self.member = self.db.sessions.owner(self.cookie(SESSION))
        self.role = None if self.member is None else self.db.members.role(self.member)

    @property
    def form(self) -> dict[str, str]:
        """Return the fields that were sent."""
        return dict(parse_qsl(self.body.decode("utf-8", "replace"), keep_blank_values=True))

    @property
    def wants_json(self) -> bool:
        """Return whether the client wants JSON."""
        return self.query.get("encoding") == "json" or any(
            "application/json" in self.request.headers.get(name, "")
            for name in ("accept", "content-type")
        )

    def _cookie_name(self, name: str) -> str:
        return f"{'__Host-' if self._is_secure else ''}{self.site.kind}-{name}"

    def cookie(self, name: str) -> str:
        """Return a cookie, empty if there is none."""
        # Starlette would strip a no-break space before "__Host-". To a browser that is an ordinary
        # name, which the site at a lent name can set for the whole domain.
        sent = ";".join(self.request.headers.getlist("cookie")).split(";")
        pairs = (cookie.strip(" ").partition("=") for cookie in sent)
        values = [value for key, _, value in pairs if key == self._cookie_name(name)]
        return values[-1] if values else ""

    def with_cookie(self, response: Response, name: str, value: str, lasts_s: float) -> Response:
        """Return a response that sets a cookie."""
        response.set_cookie(
            self._cookie_name(name), value, int(lasts_s), secure=self._is_secure, httponly=True
        )
        return response

    def describe(self, error: ApiError) -> str:
        """Return an error as text in the visitor's language."""
        if isinstance(error, DatabaseFault) and not moderates(self.role):
            return self.words.translate(OUT_OF_ORDER)
        return " ".join(error.translate(self.words)).strip()

    async def show(self, template: str, status: int = 200, **data: object) -> Response:
        """Render a page."""
        data |= {
            "site": self.site,
            "policy": self.db.settings.policy,
            "server_name": self.db.settings.name,
            "notice_names": self.db.notices.names(),
            "role": self.role,
            "moderates": moderates(self.role),
        }
        page = _RENDERER.submit(lambda: _templates(self.words).get_template(template).render(data))
        return HTMLResponse(await asyncio.wrap_future(page), status)


def successful(**members: object) -> Response:
    """Return a success response as the specs for invites and aliases define it."""
    return JSONResponse({"status": "successful", **members})


def status_of(error: ApiError) -> int:
    """Return the HTTP status for an error."""
    # A full disk has the slug "limit", but 429 would blame the visitor.
    is_of_disk = isinstance(error, DatabaseFault) or isinstance(error.__cause__, StoreError)
    return 503 if is_of_disk else _STATUS.get(error.slug, 503)


def no_page() -> ApiError:
    """Return the error for an unknown path."""
    return ApiError("not-found", N_("There is no such page or alias. Check the spelling."))


class _NoLinks:
    """Maps ids to links that the sanitiser removes, because a server has no pages for them."""

    def feed(self, *_target: str) -> str:
        return "ssb:"

    message = blob = channel = feed


@lru_cache(maxsize=32)
def _markdown(text: str) -> Markup:
    return Markup(render(text, _NoLinks()))  # noqa: S704 (sanitised by render)


@lru_cache(maxsize=32)
def _qr(text: str) -> str:
    return f"data:image/svg+xml,{quote(qr_svg(text))}"


@cache
def _templates(translator: Words) -> jinja2.Environment:
    environment = jinja2.Environment(
        loader=jinja2.FileSystemLoader(_HERE / "templates"),
        autoescape=True,
        undefined=jinja2.StrictUndefined,
        trim_blocks=True,
        auto_reload=False,
        extensions=["jinja2.ext.i18n"],
    )
    environment.install_gettext_callables(  # type: ignore[attr-defined]
        translator.gettext, translator.ngettext, newstyle=True
    )
    environment.globals |= {"words": translator, "static": ASSETS.path, "notice_titles": NOTICES}
    environment.filters |= {"markdown": _markdown, "qr": _qr}
    return environment
