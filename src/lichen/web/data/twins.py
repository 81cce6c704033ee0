"""The JSON twin of a page: its ``Shown.data``, at its path with ``.json``.

Values of any app are converted by their type. Anything without a JSON form becomes null: functions,
other objects, and bytes, which may be keys. Files have no twin.
"""

import asyncio
import dataclasses
import datetime as dt
import json
import math
from collections.abc import Collection, Mapping
from decimal import Decimal
from enum import Enum
from http import HTTPStatus
from pathlib import PurePath
from typing import NoReturn
from urllib.parse import urlencode, urlsplit

import msgspec
from starlette.requests import Request
from starlette.responses import Response

from lichen.api.requests import WithSecrets
from lichen.feed.circles import CIRCLE, MEMBER, Poster
from lichen.feed.hosts import HostOffer
from lichen.node.errors import ApiError
from lichen.node.interface.app import App
from lichen.node.interface.page import OWN_PAGES, Moved, OwnVisit, Page, Shown, Visit
from lichen.node.net.runs import encode_for_program
from lichen.store.log import Stored
from lichen.web.catch_up import needs_circles
from lichen.web.data.readonly import PublicScriptPeer, ScriptPeer, refuse_private
from lichen.words import N_

STATUSES = {
    "not-installed": 501,
    "usage": 400,
    "not-found": 404,
    "refused": 403,
    "invalid": 422,
    "limit": 507,
    "unreachable": 502,
}
"""The HTTP status for each error slug. Any other gives 500."""
OWN_PUBLIC_PAGES = frozenset({"/status"})
"""The web app's own pages see the whole peer, so all but these count as private."""
WITHOUT_TWIN = ("/settings/devices", "/recovery")
"""How the paths begin that show what no token may read: the code for pairing, words and shares."""
POSTER_SECRETS = {"link": None, "token": None}
"""These members of a poster become null, because they grant more than read access."""


async def _show_nothing(_visit: Visit) -> NoReturn:
    raise ApiError("not-found", N_("This page does not exist."))


NOWHERE = Page("/{path:path}", _show_nothing)
"""Its twin answers all other paths, so that a client without a token cannot discover pages."""


def has_twin(page: Page) -> bool:
    """Return whether a page has a twin. Forms, feeds and paths of files have none."""
    is_excluded = page.is_feed or page.is_fetch or page.path.startswith(WITHOUT_TWIN)
    return page.method == "GET" and not is_excluded and "." not in page.path.rpartition("/")[2]


def twin_path(path: str) -> str:
    """Return the path of a page's twin."""
    return "/index.json" if path == "/" else f"{path}.json"


async def answer_twin(page: Page, app: App, visit: OwnVisit, *, reads_private: bool) -> Response:
    """Run a page for a script. Raises what the page raises, and ApiError."""
    if not reads_private and _is_all_private(page, app):
        refuse_private()
    seen = msgspec.structs.replace(
        visit.for_app(app.name),
        peer=(ScriptPeer if reads_private else PublicScriptPeer)(visit.service, app),
        query={name: value for name, value in visit.query.items() if name != "token"},
        # The token of a feed would outlive that of the script.
        feed_url=lambda path: visit.origin + path,
        is_twin=True,
    )
    if needs_circles(page, seen):
        await visit.service.context.catch_up.require()
    answer = await page.function(seen)
    if isinstance(answer, Shown):
        return await asyncio.to_thread(json_response, _exported(answer), visit, answer.status)
    if not isinstance(answer, Moved):
        raise ApiError("not-found", N_("This page does not exist."))
    to = urlsplit(answer.to)
    token = urlencode({"token": visit.query["token"]}) if "token" in visit.query else ""
    query = "&".join(filter(None, (to.query, token)))
    place = twin_path(to.path) + (f"?{query}" if query else "")
    response = json_response({"location": place}, visit, HTTPStatus.SEE_OTHER)
    response.headers["location"] = place
    return response


def _is_all_private(page: Page, app: App) -> bool:
    """Return whether a page is refused up front. Others fail when they read private data."""
    if app.name == OWN_PAGES:
        return page.path not in OWN_PUBLIC_PAGES
    return app.private_pages is None and app.is_private(page)


def bearer_of(request: Request, otherwise: str | None = None) -> str | None:
    """Return the token in the header ``Authorization``."""
    scheme, _, token = request.headers.get("authorization", "").partition(" ")
    return token.strip() if scheme.lower() == "bearer" else otherwise


def error_response(error: ApiError, visit: Visit) -> Response:
    """Return an error as JSON."""
    return json_response(error, visit, STATUSES.get(error.slug, 500))


def ask_for_token(visit: Visit) -> Response:
    """Answer a script that has no valid token."""
    error = ApiError(
        "refused",
        N_("The token is missing, wrong, expired or revoked."),
        N_("Create a token under Settings, Storage, Your data."),
    )
    response = json_response(error, visit, HTTPStatus.UNAUTHORIZED)
    response.headers["www-authenticate"] = "Bearer"
    return response


def json_response(data: object, visit: Visit, status: int) -> Response:
    """Return a page's data, or an error, as JSON."""
    # Encode as ASCII: untrusted text may contain lone surrogates or terminal controls.
    body = json.dumps(_plain(data, visit), separators=(",", ":")) + "\n"
    headers = {} if isinstance(data, ApiError) else {"cache-control": "no-store"}
    return Response(body, status, headers, "application/json")


def _exported(shown: Shown) -> dict[str, object]:
    """Return a page's data. The template's own variables keep their keys, which releases had."""
    return {**shown.data, **dict.fromkeys(shown.template_only)}


def _plain(value: object, visit: Visit) -> object:
    if isinstance(value, Enum):
        return _plain(value.value, visit)
    if isinstance(value, Stored):
        return json.loads(encode_for_program(visit.peer.log, value))
    if isinstance(value, HostOffer):
        return [value.poster, None]  # without the poster's link
    if (members := _members(value)) is not None:
        return {str(_plain(name, visit)): _plain(each, visit) for name, each in members.items()}
    if isinstance(value, Collection) and not isinstance(value, str | bytes | bytearray):
        in_order = sorted(value, key=str) if isinstance(value, set | frozenset) else value
        return [_plain(each, visit) for each in in_order]
    return visit.words.translate(value) if isinstance(value, str) else _scalar(value)


def _members(value: object) -> Mapping[str, object] | None:
    """Return the members of a value that becomes a JSON object, or None for any other."""
    if isinstance(value, Shown):  # a part of the page
        members = {**msgspec.structs.asdict(value), "data": _exported(value)}
        del members["template_only"]
        return members
    if isinstance(value, msgspec.Struct):
        return {**msgspec.structs.asdict(value), **_secrets_of(value)}
    if dataclasses.is_dataclass(value) and not isinstance(value, type):
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    if isinstance(value, ApiError):
        return {"error": value.slug, "message": value.message, "hint": value.hint}
    if not isinstance(value, Mapping):
        return None
    if value.get("type") == CIRCLE and isinstance(poster := value.get("poster"), dict):
        return {**value, "poster": {**poster, **POSTER_SECRETS}}
    if value.get("type") == MEMBER and isinstance(offer := value.get("hosting"), dict):
        return {**value, "hosting": {**offer, "link": None}}
    return value


def _secrets_of(value: object) -> Mapping[str, None]:
    if isinstance(value, WithSecrets):
        return dict.fromkeys(value.secret_members())
    return POSTER_SECRETS if isinstance(value, Poster) else {}


def _scalar(value: object) -> object:
    if isinstance(value, dt.date | dt.time):
        return value.isoformat()
    if isinstance(value, PurePath | dt.tzinfo):
        return str(value)
    if isinstance(value, Decimal) and value.is_finite():
        return _decimal_text(value)
    is_number = isinstance(value, int) or (isinstance(value, float) and math.isfinite(value))
    return value if is_number else None


def _decimal_text(value: Decimal) -> str:
    """Return an exact number as text, as messages and methods have it. A float would round it."""
    return f"{value.normalize():f}" if value else "0"
