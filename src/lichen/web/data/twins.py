"""The JSON *twin* of a page: the data that its template would get, at its path with ``.json``.

``web/application.py`` routes a twin for each page with ``has_twin``, and checks the script's token
or the browser's session. ``answer_twin`` then runs the page's own function with a restricted peer
from ``readonly.py``, and converts the ``Shown.data`` that it returns. Errors of the HTTP API are
also encoded here.

Values of any app are converted by their type. Anything without a JSON form becomes null: functions,
other objects, and bytes, which may be keys.

A token that reads twins must gain nothing but read access. So values that grant more become null
too, such as the link of a *poster*, with which anybody can ask to join a circle. It is removed both
from structs and from the content of messages.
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
"""The pages of Lichen itself, not of an app, that a public token may read.

Such pages get the whole ``Service``, which no restricted peer limits, so all others count as
private.
"""
WITHOUT_TWIN = ("/settings/devices", "/recovery")
"""Prefixes of the paths that no token may read.

Their pages show the code for pairing a device, and the secret key's recovery words and shares.
"""
POSTER_SECRETS = {"link": None, "token": None}
"""The members of a poster that become null, because they grant more than read access."""


async def _show_nothing(_visit: Visit) -> NoReturn:
    raise ApiError("not-found", N_("This page does not exist."))


NOWHERE = Page("/{path:path}", _show_nothing)
"""The page whose twin answers all unknown paths that end in ``.json``.

A client without a token thus gets the same 401 for each, and cannot discover pages.
"""


def has_twin(page: Page) -> bool:
    """Return whether a page has a twin. Forms, Atom feeds, git's pages and files have none."""
    is_excluded = page.is_feed or page.is_fetch or page.path.startswith(WITHOUT_TWIN)
    is_file = "." in page.path.rpartition("/")[2]
    return page.method == "GET" and not is_excluded and not is_file


def twin_path(path: str) -> str:
    """Return the path of a page's twin."""
    return "/index.json" if path == "/" else f"{path}.json"


async def answer_twin(page: Page, app: App, visit: OwnVisit, *, reads_private: bool) -> Response:
    """Run a page for a script, and return its data or its redirect as JSON.

    ``reads_private`` says that the caller may see private data. Raises what the page raises, and
    ApiError.
    """
    if not reads_private and _is_all_private(page, app):
        refuse_private()
    script_visit = msgspec.structs.replace(
        visit.for_app(app.name),
        peer=(ScriptPeer if reads_private else PublicScriptPeer)(visit.service, app),
        query={name: value for name, value in visit.query.items() if name != "token"},
        # Addresses of Atom feeds get no token here, since that would outlive the script's own.
        feed_url=lambda path: visit.origin + path,
        is_twin=True,
    )
    # While messages of the owner's circles are still arriving, such a page's counts would be too
    # low. A person would get a progress bar; a script waits or gets an error.
    if needs_circles(page, script_visit):
        await visit.service.context.catch_up.require()
    answer = await page.function(script_visit)
    if isinstance(answer, Shown):
        return await asyncio.to_thread(json_response, answer.data, visit, answer.status)
    # Bytes and downloads have no JSON form.
    if not isinstance(answer, Moved):
        raise ApiError("not-found", N_("This page does not exist."))
    # A redirect leads to the twin of its target, and keeps a token that came in the query.
    target = urlsplit(answer.to)
    token = urlencode({"token": visit.query["token"]}) if "token" in visit.query else ""
    query = "&".join(filter(None, (target.query, token)))
    location = twin_path(target.path) + (f"?{query}" if query else "")
    response = json_response({"location": location}, visit, HTTPStatus.SEE_OTHER)
    response.headers["location"] = location
    return response


def _is_all_private(page: Page, app: App) -> bool:
    """Return whether a page is refused to a public token before it runs.

    Any other page runs, and fails if it reads private data.
    """
    if app.name == OWN_PAGES:
        return page.path not in OWN_PUBLIC_PAGES
    # An app that has private indexes, and does not list its private pages, is private as a whole.
    return app.private_pages is None and app.is_private(page)


def bearer_of(request: Request, otherwise: str | None = None) -> str | None:
    """Return the Bearer token in the header ``Authorization``, or else ``otherwise``."""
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
    body = json.dumps(_to_json(data, visit), separators=(",", ":")) + "\n"
    headers = {} if isinstance(data, ApiError) else {"cache-control": "no-store"}
    return Response(body, status, headers, "application/json")


def _to_json(value: object, visit: Visit) -> object:
    """Convert any value to one that ``json`` can encode. Phrases are translated."""
    if isinstance(value, Enum):
        return _to_json(value.value, visit)
    if isinstance(value, Stored):
        return json.loads(encode_for_program(visit.peer.log, value))
    if isinstance(value, HostOffer):
        return [value.poster, None]  # a host's offer to serve a poster, without its link
    if (members := _members(value)) is not None:
        return {
            str(_to_json(name, visit)): _to_json(member, visit) for name, member in members.items()
        }
    if isinstance(value, Collection) and not isinstance(value, str | bytes | bytearray):
        # Sets are sorted, so that equal data gives equal JSON.
        in_order = sorted(value, key=str) if isinstance(value, set | frozenset) else value
        return [_to_json(element, visit) for element in in_order]
    return visit.words.translate(value) if isinstance(value, str) else _scalar(value)


def _members(value: object) -> Mapping[str, object] | None:
    """Return the members of a value that becomes a JSON object, or None for any other."""
    if isinstance(value, Shown):  # a part of the page
        members = msgspec.structs.asdict(value)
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
    # The content of a circle's messages can have the same secrets as the structs: a poster, or a
    # host's offer with its link.
    if value.get("type") == CIRCLE and isinstance(poster := value.get("poster"), dict):
        return {**value, "poster": {**poster, **POSTER_SECRETS}}
    if value.get("type") == MEMBER and isinstance(offer := value.get("hosting"), dict):
        return {**value, "hosting": {**offer, "link": None}}
    return value


def _secrets_of(value: object) -> Mapping[str, None]:
    """Return the members of a struct that must become null, each with None."""
    if isinstance(value, WithSecrets):
        return dict.fromkeys(value.secret_members())
    return POSTER_SECRETS if isinstance(value, Poster) else {}


def _scalar(value: object) -> object:
    """Return a date, path, time zone or decimal as text, a finite number as it is, or else None."""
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
