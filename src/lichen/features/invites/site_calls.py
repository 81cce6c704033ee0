"""A computer's calls to a host's site: open its poster, ask to join, or come back as a member.

A *host* runs the peers of a private circle's members who have only a phone, and its *site* is the
web address that they use. A neighbour with their own computer uses the same site, by HTTPS:

    GET /ssb            ``GREETING``, which shows that the website is a site
    POST /ssb           whether the site would accept the caller's connection; if so, the host's id
    POST /join/SECRET   the same, and the poster with that secret; or the state of a request to join

A *poster* is the circle's reusable link for asking to join. Every POST names the caller, so a link
is first opened with the GET. ``join.py`` opens links, and ``posters/applications.py`` repeats a
request until the circle's steward has decided.

The site's side is ``hosting/site/computers.py``. A site on a Wi-Fi has a certificate for which no
authority vouches, so it is recognised by the one that it showed first; see ``wifi_certificates``.
"""

from contextlib import suppress
from http import HTTPStatus
from typing import Annotated

import msgspec

from lichen.features.invites import wifi_certificates
from lichen.features.invites.posters.helper import HelperReply
from lichen.feed import sites
from lichen.feed.addresses import parse_net_address
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.hosts import local_host
from lichen.feed.invites import Flaw, FriendLink, LinkedCircle, LinkedPoster, PeerAddress
from lichen.feed.message import FeedId
from lichen.feed.posters import SignedRequest
from lichen.feed.refs import is_cloaked_id, is_feed_id, is_msg_id
from lichen.feed.short_links import SiteLink
from lichen.feed.sites import SiteRefusal
from lichen.gossip import events
from lichen.node.errors import ApiError
from lichen.node.invites.errors import flaw_error
from lichen.node.invites.pending_circles import STATES, Refusal
from lichen.node.neighbours.sites import caller_headers
from lichen.node.net.http import HttpClient, HttpResponse
from lichen.node.runtime.service import Service
from lichen.words import N_, Phrase

SCHEME = "Lichen"
"""The value of a call's header ``Authorization``. It tells the call from a browser's form."""
GREETING = b"Members connect here with Lichen. This address has no page.\n"
"""The answer to a request for ``/ssb`` that is no WebSocket. Computers know a site by it."""
_AT_HOSTS_HOME = N_("If you share the host's Wi-Fi, ask them for a personal link for that Wi-Fi.")
_ON_HOSTS_WIFI = N_("This poster works only on its host's Wi-Fi, while their computer is on.")
_ASK_FOR_NEW = N_("Ask a member for a new poster.")


class SiteCall(Hidden, frozen=True, omit_defaults=True):
    """The body of a call. ``Hidden`` keeps its fields out of logs."""

    feed: FeedId
    proof: str
    """The caller's signature of the site's origin and of ``feed``; see ``sites.caller_claim``."""
    request: dict[str, object] | None = None
    """The fields of a signed request to join; None if the caller only opens the link."""
    waits: bool = False
    """The site may hold its answer back for a while, until the steward has decided."""


class SitePoster(Hidden, frozen=True):
    """A poster with which the caller can ask to join."""

    id: FeedId
    until_ms: Annotated[int, msgspec.Meta(ge=0, le=10**13)]
    """When the poster expires, in Unix time."""
    circle: LinkedCircle


class SiteReply(Hidden, frozen=True, omit_defaults=True):
    """The answer to a call."""

    refusal: SiteRefusal | None
    """Why the site would refuse the caller's connection; None if it would accept it."""
    host: FeedId | None
    """The host's id. It is told only to a caller who is accepted, or together with a poster."""
    poster: SitePoster | None = None
    closed: Refusal | None = None
    """Why the poster of the link takes no requests."""
    request: HelperReply | None = None
    """The state of the caller's request to join, if the site has the link's poster."""


class ListedAsHostedError(ApiError):
    """The circle lists the owner at a host, but the site that says so does not run their peer.

    The site cannot know whether the owner has moved out. The error has a class of its own so that a
    page can let the owner say so.
    """


def refusal_error(refusal: SiteRefusal, origin: str) -> ApiError:
    """Return what the refusal of a site means for the owner.

    ``origin`` is what the owner would type to call that site again.
    """
    match refusal:
        case "site-hosted-here":
            message = N_("Your host still runs your Lichen. Leave that host first.")
            hint = N_("On your phone, open Me, then Account and phones, and choose “Change host”.")
            return ApiError("refused", message, hint)
        case "site-hosted-elsewhere":
            message = N_("Your circle lists you at a host. Leave that host first.")
            hint = N_(
                "If you have done that, run: {command}", command=f"lichen join {origin} --moved-out"
            )
            return ListedAsHostedError("refused", message, hint)
        case "site-removed":
            message = N_("A site of your circle says that you are no longer a member.")
            return ApiError("refused", message, N_("If that surprises you, ask the steward."))
        case "site-stranger":
            message = N_("This site accepts only the members of its circles.")
            return ApiError(
                "refused", message, N_("To ask to join, use the whole link on the poster.")
            )


async def is_site(http_client: HttpClient, origin: str) -> bool:
    """Return whether a website accepts members' computers. Raises ApiError if it is down."""
    response = await http_client.send("GET", origin + sites.PATH, b"", {})
    _require_site_up(response)
    return response.body == GREETING


async def open_site(service: Service, link: SiteLink) -> FriendLink | PeerAddress:
    """Return the poster of a link, or for a member the site's address. Raises ApiError.

    The poster has the form of a friend link without a seed or a room, with the host as the only one
    who takes its requests.
    """
    # A hosted member uses a site through the browser.
    if service.settings.hosted:
        raise flaw_error(Flaw.FOR_BROWSER)
    if local_host(link.website):
        reply = await _open_on_wifi(service, link)
    else:
        await _require_site(service, link)
        reply = await _call(service, link)
    if reply.host is None:
        raise _error_for(link, reply)
    host = PeerAddress(sites.site_address(link.website, reply.host), reply.host)
    if (poster := reply.poster) is None:
        return host
    # The host is the only helper (``doors``) that takes the request, so there is no ``tag``, the
    # key with which further helpers are checked.
    terms = LinkedPoster(until_ms=poster.until_ms, doors=(host.peer,), tag="", id=poster.id)
    return FriendLink(host, seed=b"", circle=poster.circle, poster=terms)


async def _require_site(service: Service, link: SiteLink) -> None:
    """Raise ApiError unless a link leads to a site. A mistyped name must not learn who calls."""
    try:
        is_found = await is_site(service.http_client, link.website)
    except ApiError as error:
        # Not every router lets its own network use its public address.
        error.hint = Phrase("{first} {second}", {"first": error.hint, "second": _AT_HOSTS_HOME})
        raise
    if not is_found:
        raise flaw_error(Flaw.FOR_BROWSER if link.secret else Flaw.UNKNOWN)


async def _open_on_wifi(service: Service, link: SiteLink) -> SiteReply:
    """Call a site on a Wi-Fi, and remember its certificate if it knows the link. Raises ApiError.

    While the link has no remembered certificate, the greeting accepts any. The call then goes only
    to a server with the certificate of the greeting.
    """
    fingerprint = wifi_certificates.fingerprint_for(service.context, link)
    url = link.website + sites.PATH
    try:
        greeting = await service.http_client.send_on_wifi(
            "GET", url, b"", {}, fingerprint=fingerprint
        )
    except ApiError as error:
        if error.slug == "unreachable" and not fingerprint:
            error.hint = _ON_HOSTS_WIFI
        raise
    _require_site_up(greeting)
    if greeting.body != GREETING:
        raise ApiError("not-found", N_("No host's Lichen answers at this address."), _ON_HOSTS_WIFI)
    reply = await _call(service, link, fingerprint=greeting.fingerprint)
    if reply.host is not None:
        await wifi_certificates.remember(service.context, link, greeting.fingerprint)
    return reply


def _error_for(link: SiteLink, reply: SiteReply) -> ApiError:
    """Return the error for a reply that gives the caller neither access nor a poster."""
    if reply.closed:
        return ApiError("refused", STATES[reply.closed], _ASK_FOR_NEW)
    if link.secret and reply.refusal == "site-stranger":
        hint = N_("Check it for typos, or ask a member for a new poster.")
        return ApiError("not-found", N_("This site has no poster with this link."), hint)
    # A site on a Wi-Fi is called only with the whole link of its poster.
    typed = link.text if local_host(link.website) else link.website
    return refusal_error(reply.refusal or "site-stranger", typed)


async def ask_at_site(
    service: Service, link: SiteLink, request: SignedRequest, *, waits: bool
) -> HelperReply | None:
    """Send a request to join, and return its state; None if a public host is off or cannot publish.

    With ``waits``, the site may hold its answer back until the steward has decided. Raises
    ApiError, also if a host on a Wi-Fi does not answer.
    """
    fingerprint = wifi_certificates.fingerprint_for(service.context, link)
    try:
        reply = await _call(service, link, request.fields(), waits=waits, fingerprint=fingerprint)
    except ApiError as error:
        if error.slug != "unreachable":
            raise
        if not local_host(link.website):
            return None
        # A router may have given the host another address, and then waiting does not help.
        hint = N_("If you are on its Wi-Fi and it is on, ask for its present poster.")
        raise ApiError("unreachable", N_("The host's computer does not answer."), hint) from error
    # A reply without a state means that the poster is gone, unless the site has refused the owner
    # for being hosted.
    if reply.request is None and reply.refusal not in (None, "site-stranger", "site-removed"):
        raise _error_for(link, reply)
    return reply.request or HelperReply("revoked")


def address_entry(service: Service, site: PeerAddress) -> events.Address:
    """Return the entry for the address book of a site that the owner has entered.

    The peer dials a private address, or a name through a proxy, only if it counts as the owner's
    choice. Such a site is therefore saved as coming from an invite.
    """
    is_on_wifi = bool(local_host(parse_net_address(site.address).host))
    needs_choice = is_on_wifi or service.route.proxy is not None
    source = events.FROM_INVITE if needs_choice else events.FROM_SITE
    return events.Address(site.address, site.peer, source=source)


async def _call(
    service: Service,
    link: SiteLink,
    request: dict[str, object] | None = None,
    *,
    waits: bool = False,
    fingerprint: str = "",
) -> SiteReply:
    """Post a signed call to a site, and return the reply. Raises ApiError.

    Without the ``fingerprint`` of its certificate, the site must be public.
    """
    keyring = service.keyring
    call = SiteCall(keyring.id, keyring.sign_for_site(link.website), request, waits)
    url = link.text if link.secret else link.website + sites.PATH
    headers = {"Authorization": SCHEME, **caller_headers(service.context)}
    body = msgspec.json.encode(call)
    http = service.http_client
    if fingerprint:
        response = await http.send_on_wifi("POST", url, body, headers, fingerprint=fingerprint)
    else:
        response = await http.send("POST", url, body, headers)
    _require_site_up(response)
    if response.status == HTTPStatus.TOO_MANY_REQUESTS:
        message = N_("There were too many attempts from your network.")
        raise ApiError("limit", message, N_("Try again in a few minutes."))
    with suppress(ValueError, RecursionError):
        reply = msgspec.json.decode(response.body, type=SiteReply)
        if _has_valid_ids(reply):
            return reply
    # This website does not answer as a site does for computers.
    raise flaw_error(Flaw.FOR_BROWSER)


def _require_site_up(response: HttpResponse) -> None:
    """Raise ApiError for a server error, as a proxy gives while the host behind it is off."""
    if response.status >= HTTPStatus.INTERNAL_SERVER_ERROR:
        message = N_("The website answered with error {status}.", status=str(response.status))
        raise ApiError(
            "unreachable", message, N_("The computer behind it may be off. Try again later.")
        )


def _has_valid_ids(reply: SiteReply) -> bool:
    """Return whether the ids in a reply are well-formed. A poster's circle must be private."""
    if reply.poster is None:
        return reply.host is None or is_feed_id(reply.host)
    circle = reply.poster.circle
    feeds = reply.host, reply.poster.id, circle.creator
    return all(map(is_feed_id, feeds)) and is_msg_id(circle.id) and is_cloaked_id(circle.group)
