"""The public pages, health and metrics. Specs: SSB HTTP Invites; Rooms 2, "alias web endpoint"."""

import secrets
import time

import msgspec
import psutil
from starlette.responses import JSONResponse, PlainTextResponse, RedirectResponse, Response

from lichen.feed.links import find_alias
from lichen.feed.uris import ActionUri, encode_uri
from lichen.node.errors import ApiError
from lichen.rooms.database.invites import key_of
from lichen.rooms.database.settings import choose_notice
from lichen.rooms.policy import parse_feed
from lichen.rooms.site import ROOM
from lichen.rooms.website.visit import Visit, no_page, successful
from lichen.words import N_

CLAIM_PATH = "/invite/consume"


class _Claim(msgspec.Struct):
    id: str
    invite: str


class _LinkRequest(msgspec.Struct):
    key: str
    id: str = ""
    tag: str = ""
    """Asks for the helpers of a poster."""


def action_uri(action: str, **parameters: str) -> str:
    """Return a link that opens an SSB app."""
    return encode_uri(ActionUri(action, {"action": action, **parameters}))


async def home(visit: Visit) -> Response:
    """Show the server's description and how to join."""
    return await visit.show("home.html")


async def join(visit: Visit) -> Response:
    """Show an invite without using it."""
    code = visit.query.get("invite") or visit.query.get("token", "")
    visit.db.invites.check(key_of(code))
    facts = {"invite": code, "postTo": visit.site.url + CLAIM_PATH}
    if visit.wants_json:
        return successful(**facts)
    return await visit.show("join.html", code=code, uri=action_uri("claim-http-invite", **facts))


async def claim(visit: Visit) -> Response:
    """Add the sender of a valid code as a member."""
    try:
        sent = msgspec.json.decode(visit.body, type=_Claim)
    except (msgspec.MsgspecError, ValueError, RecursionError) as error:
        raise ApiError("usage", N_("Send a JSON object with id and invite.")) from error
    await visit.server.admit(key_of(sent.invite), parse_feed(sent.id))
    return successful(multiserverAddress=visit.site.address)


async def friend(visit: Visit) -> Response:
    """Show the page of short friend links. It is the same for all: browsers keep the fragment."""
    if visit.site.kind != ROOM:
        raise no_page()
    if visit.wants_json:
        message = N_("This link needs a newer Lichen. Update it, or ask for the long link.")
        raise ApiError("usage", message)
    return await visit.show("friend.html")


async def open_link(visit: Visit) -> Response:
    """Return an encrypted friend link; with an id, also let that peer connect as a guest."""
    try:
        sent = msgspec.json.decode(visit.body, type=_LinkRequest)
    except (msgspec.MsgspecError, ValueError, RecursionError) as error:
        raise ApiError("usage", N_("Send a JSON object with a key.")) from error
    box = visit.db.links.box(sent.key)
    if sent.id:
        await visit.db.write(visit.db.links.add_guest, sent.key, parse_feed(sent.id))
    if sent.tag:
        return successful(doors=visit.server.helpers(sent.tag))
    return successful(box=box)


async def create_invite(visit: Visit) -> Response:
    """Give an invite to a visitor of an open server."""
    link = visit.site.invite_link(await visit.db.write(visit.db.invites.create, None))
    return successful(url=link) if visit.wants_json else RedirectResponse(link, 303)


async def alias(visit: Visit) -> Response:
    """Show the owner of an alias and how to reach them."""
    registered = visit.db.aliases.find(find_alias(visit.request.scope["path"]))
    if registered is None:
        raise no_page()
    facts = {
        "multiserverAddress": visit.site.address,
        "roomId": visit.site.id,
        "userId": registered.owner,
        "alias": registered.name,
        "signature": registered.signature,
    }
    if visit.wants_json:
        return successful(**facts)
    return await visit.show(
        "alias.html", alias=registered, uri=action_uri("consume-alias", **facts)
    )


async def notice(visit: Visit) -> Response:
    """Show a notice in the language that was chosen, or that the browser prefers."""
    name = visit.request.path_params["name"]
    versions = [version for version in visit.db.notices.all() if version.name == name]
    if not versions:
        raise no_page()
    wanted = visit.query.get("language") or visit.request.headers.get("accept-language", "")
    return await visit.show("notice.html", notice=choose_notice(versions, wanted), others=versions)


async def health(visit: Visit) -> Response:
    """Return 200 while the server is healthy, otherwise 503."""
    if visit.server.is_healthy:
        return JSONResponse({"status": "ok"})
    return JSONResponse({"status": "failing"}, 503)


async def metrics(token: str | None, visit: Visit) -> Response:
    """Return the metrics in the text format of Prometheus. They identify no peer."""
    if not token:
        raise no_page()
    sent = visit.request.headers.get("authorization", "")
    if not secrets.compare_digest(sent.encode("latin-1"), f"Bearer {token}".encode()):
        return Response(status_code=401, headers={"www-authenticate": "Bearer"})
    prefix = f"lichen_{visit.site.kind}"
    figures = {"members": visit.db.members.count(), **visit.server.figures()}
    values: dict[str, float] = {f"{prefix}_{name}": value for name, value in figures.items()}
    values["process_resident_memory_bytes"] = psutil.Process().memory_info().rss
    values["process_cpu_seconds_total"] = time.process_time()
    lines = []
    for name, value in values.items():
        kind = "counter" if name.endswith("_total") else "gauge"
        lines += [f"# TYPE {name} {kind}", f"{name} {value}"]
    lines.append(f"# TYPE {prefix}_disconnections_total counter")
    lines += [
        f'{prefix}_disconnections_total{{reason="{reason}"}} {count}'
        for reason, count in visit.server.close_reasons().items()
    ]
    return PlainTextResponse("\n".join(lines) + "\n", media_type="text/plain; version=0.0.4")
