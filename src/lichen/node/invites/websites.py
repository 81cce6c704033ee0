"""A client for the website of a room: resolves links, and claims and creates invites.

A *room* is a server that relays connections between peers. Claiming an invite makes a peer its
member, and an *open* room gives invites to anybody. An *alias* is a member's web address in a room.
``rooms.py`` and ``features/invites`` call this module, and its requests fail with ApiError.

It follows the SSB HTTP Invites and Rooms 2 specifications. Answers are recognised by their fields,
because go-ssb-room uses other paths than the specifications and writes the status ``success``.

Lichen's rooms also store invites of their members, encrypted. A *short link* has the secret of such
an invite, and the room is asked for it by ``ShortLink.key``, a hash of that secret.
"""

from itertools import islice
from urllib.parse import urljoin, urlsplit

from lichen.feed.canonical import JsonValue
from lichen.feed.helper_proofs import is_helper
from lichen.feed.invites import (
    Alias,
    Flaw,
    FriendLink,
    PeerAddress,
    RoomInvite,
    WebLink,
    parse_alias,
    parse_direct_address,
    parse_invite,
    parse_link,
)
from lichen.feed.links import find_alias, plain_host
from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id
from lichen.feed.short_links import PATH, ShortLink
from lichen.node.errors import ApiError
from lichen.node.invites.errors import ASK_FOR_NEW, TRY_LATER, flaw_error, quoted
from lichen.node.net.http import HttpClient
from lichen.node.runtime.limits import HELPERS_ASKED_MAX
from lichen.words import N_


def origin_of(url: str) -> str:
    """Return ``SCHEME://HOST[:PORT]`` of a valid link."""
    parts = urlsplit(url)
    return f"{parts.scheme}://{plain_host(parts.netloc)}"


def link_in(answer: JsonValue) -> str:
    """Return an answer if it is exactly an HTTPS link, otherwise ""."""
    return answer if isinstance(answer, str) and isinstance(parse_link(answer), WebLink) else ""


async def look_up(http_client: HttpClient, url: str) -> RoomInvite | Alias:
    """Resolve a link to an invite or alias. The home page of an open room gives a new invite."""
    parts = urlsplit(url)
    query = "&".join(filter(None, (parts.query, "encoding=json")))
    status, answer = await http_client.request_json(
        parts._replace(query=query, fragment="").geturl()
    )
    # A home page has no JSON form. The new invite's link has a query, so this does not repeat.
    if not isinstance(answer, dict) and not parts.path.strip("/") and not parts.query:
        return await look_up(http_client, await create_invite(http_client, url))
    # The link may have been given a final slash that the room does not know.
    if status == 404 and parts.path.endswith("/") and (path := parts.path.rstrip("/")):
        return await look_up(http_client, parts._replace(path=path).geturl())
    fields = _successful_fields(status, answer)
    if "alias" in fields:
        alias = parse_alias(fields)
        # The room must answer with the alias that the link names, in its subdomain or its path.
        last_segment = parts.path.rstrip("/").rpartition("/")[2]
        names_in_url = (parts.netloc.partition(".")[0], last_segment, find_alias(parts.path))
        if isinstance(alias, Flaw) or alias.name not in map(str.lower, names_in_url):
            raise flaw_error(Flaw.FORGED)
        return alias
    code = fields.get("invite")
    if not isinstance(code, str):
        raise _not_a_room()
    return RoomInvite(code, _same_origin_link(url, fields.get("postTo")))


async def claim(http_client: HttpClient, invite: RoomInvite, own: FeedId) -> PeerAddress:
    """Make the feed ``own`` a member of a room; return the address at which peers dial the room."""
    body: JsonValue = {"id": own, "invite": invite.code}
    fields = _successful_fields(
        *await http_client.request_json(invite.post_to, method="POST", body=body)
    )
    room = parse_direct_address(fields.get("multiserverAddress"))
    if room is None:
        raise _not_a_room()
    return room


async def open_link(http_client: HttpClient, short: ShortLink) -> FriendLink:
    """Fetch and decrypt the friend link behind a short link. The room does not get the secret."""
    box = (await _post_key(http_client, short)).get("box")
    link = parse_invite(short.unbox(box)) if isinstance(box, str) else None
    if not isinstance(link, FriendLink):
        raise ApiError("invalid", N_("The room has changed this invite."), ASK_FOR_NEW)
    return link


async def enter_with_link(http_client: HttpClient, short: ShortLink, own: FeedId) -> None:
    """Have a room admit this peer as a guest, which a restricted one otherwise would not."""
    await _post_key(http_client, short, id=own)


async def find_helpers(
    http_client: HttpClient, short: ShortLink, own: FeedId, tag: str
) -> list[FeedId]:
    """Like ``enter_with_link``, and return the helpers of a poster that are in the room.

    A poster is a reusable link for asking to join a circle, and a helper (``door`` in JSON) is a
    member who takes such requests. ``tag`` is the poster's public key. A helper counts only with
    a proof signed by that key, or the room could list itself and read or decline requests.
    """
    proofs = (await _post_key(http_client, short, id=own, tag=tag)).get("doors")
    listed = islice(proofs.items(), HELPERS_ASKED_MAX) if isinstance(proofs, dict) else ()
    return [
        helper for helper, proof in listed if is_feed_id(helper) and is_helper(tag, helper, proof)
    ]


async def _post_key(http_client: HttpClient, short: ShortLink, **more: str) -> dict[str, JsonValue]:
    """Ask a room about a short link, with further fields in the request; return its answer."""
    body: JsonValue = {"key": short.key, **more}
    return _successful_fields(
        *await http_client.request_json(short.website + PATH, method="POST", body=body)
    )


async def create_invite(http_client: HttpClient, website: str) -> str:
    """Return a new invite link of an open room."""
    _, answer = await http_client.request_json(urljoin(website, "/create-invite"), method="POST")
    link = link_in(answer.get("url")) if isinstance(answer, dict) else ""
    # An invite has its code in the query. ``look_up`` would take a bare link for a home page again.
    if not urlsplit(link).query:
        raise _not_a_room()
    return _same_origin_link(website, link)


def _successful_fields(status: int, answer: JsonValue) -> dict[str, JsonValue]:
    """Return the fields of a successful answer; raise the fitting ApiError for any other.

    Status 429 (too many requests) and errors of the server say nothing against the invite.
    """
    if isinstance(answer, dict) and answer.get("status") in ("successful", "success"):
        return answer
    if isinstance(answer, dict) and answer.get("error"):
        message = N_("The room refused: “{words}”.", words=quoted(answer["error"]))
        raise ApiError("refused", message, TRY_LATER if status == 429 else ASK_FOR_NEW)
    if status == 429 or status >= 500:
        message = N_("The website answered with error {status}.", status=str(status))
        raise ApiError("unreachable", message, TRY_LATER)
    raise _not_a_room()


def _same_origin_link(url: str, answer: JsonValue) -> str:
    """Return the link in an answer. Raises ApiError unless it has the origin of ``url``."""
    link = link_in(answer)
    if origin_of(link) != origin_of(url):
        raise ApiError(
            "refused",
            N_("The room refers to another website, which Lichen does not follow."),
            N_("Tell the operator of the room."),
        )
    return link


def _not_a_room() -> ApiError:
    return ApiError(
        "not-found",
        N_("This link leads to no invite, person or open room."),
        N_("Check that it is complete. If it is, ask for a new invite."),
    )
