"""A computer's calls to a host's site: open its poster, ask to join, or come back as a member.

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
"""The header ``Authorization`` of a call. It tells the call from a browser's form."""
GREETING = b"Members connect here with Lichen. This address has no page.\n"
"""The answer to a request for ``/ssb`` that is no WebSocket. Computers know a site by it."""
_AT_HOSTS_HOME = N_("If you share the host's Wi-Fi, ask them for a personal link for that Wi-Fi.")
_ON_HOSTS_WIFI = N_("This poster works only on its host's Wi-Fi, while their computer is on.")
_ASK_FOR_NEW = N_("Ask a member for a new poster.")


class SiteCall(Hidden, frozen=True, omit_defaults=True):
    """The body of a call."""

    feed: FeedId
    proof: str
    """The signature of ``caller_claim``."""
    request: dict[str, object] | None = None
    """The fields of a signed request to join."""
    waits: bool = False
    """The site may hold its answer back for a while, until the steward has decided."""


class SitePoster(Hidden, frozen=True):
    """A poster with which the caller can ask to join."""

    id: FeedId
    until_ms: Annotated[int, msgspec.Meta(ge=0, le=10**13)]
    circle: LinkedCircle


class SiteReply(Hidden, frozen=True, omit_defaults=True):
    """The answer to a call."""

    refusal: SiteRefusal | None
    """Why the site would refuse the caller's connection."""
    host: FeedId | None
    """Only for a member, or with a poster."""
    poster: SitePoster | None = None
    closed: Refusal | None = None
    """Why the poster of the link takes no requests."""
    request: HelperReply | None = None


class ListedAsHostedError(ApiError):
    """A site that cannot know whether the owner has moved out asks them to do that."""


def refusal_error(refusal: SiteRefusal, origin: str) -> ApiError:
    """Return what the refusal of a site means for the owner."""
    match refusal:
        case "site-hosted-here":
            words = N_("Your host still runs your Lichen. Leave that host first.")
            hint = N_("On your phone, open Me, then Account and phones, and choose “Change host”.")
            return ApiError("refused", words, hint)
        case "site-hosted-elsewhere":
            words = N_("Your circle lists you at a host. Leave that host first.")
            hint = N_(
                "If you have done that, run: {command}", command=f"lichen join {origin} --moved-out"
            )
            return ListedAsHostedError("refused", words, hint)
        case "site-removed":
            words = N_("A site of your circle says that you are no longer a member.")
            return ApiError("refused", words, N_("If that surprises you, ask the steward."))
        case "site-stranger":
            words = N_("This site accepts only the members of its circles.")
            return ApiError(
                "refused", words, N_("To ask to join, use the whole link on the poster.")
            )


async def is_site(http_client: HttpClient, origin: str) -> bool:
    """Return whether a website accepts members' computers. Raises ApiError if it is down."""
    response = await http_client.send("GET", origin + sites.PATH, b"", {})
    _require_running(response)
    return response.body == GREETING


async def open_site(service: Service, link: SiteLink) -> FriendLink | PeerAddress:
    """Return the poster of a link, or for a member the site's address. Raises ApiError."""
    if service.settings.hosted:
        raise flaw_error(Flaw.FOR_BROWSER)
    if local_host(link.website):
        reply = await _open_on_wifi(service, link)
    else:
        await _require_site(service, link)
        reply = await _call(service, link)
    if reply.host is None:
        raise _why_not(link, reply)
    host = PeerAddress(sites.site_address(link.website, reply.host), reply.host)
    if (poster := reply.poster) is None:
        return host
    terms = LinkedPoster(poster.until_ms, (host.peer,), "", poster.id)
    return FriendLink(host, b"", circle=poster.circle, poster=terms)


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

    Only the first use of a link accepts any certificate.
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
    _require_running(greeting)
    if greeting.body != GREETING:
        raise ApiError("not-found", N_("No host's Lichen answers at this address."), _ON_HOSTS_WIFI)
    reply = await _call(service, link, fingerprint=greeting.fingerprint)
    if reply.host is not None:
        await wifi_certificates.remember(service.context, link, greeting.fingerprint)
    return reply


def _why_not(link: SiteLink, reply: SiteReply) -> ApiError:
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
    """Return the state of a request; None if a public host is off or cannot publish.

    Raises ApiError, also if a host on a Wi-Fi does not answer.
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
    if reply.request is None and reply.refusal not in (None, "site-stranger", "site-removed"):
        raise _why_not(link, reply)
    return reply.request or HelperReply("revoked")


def address_entry(service: Service, site: PeerAddress) -> events.Address:
    """Return a site that the owner has entered, for the address book.

    A private address, or a name through a proxy, is dialled only if it counts as the owner's
    choice.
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
    """Return a site's reply. Without the ``fingerprint`` of its certificate, it must be public."""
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
    _require_running(response)
    if response.status == HTTPStatus.TOO_MANY_REQUESTS:
        words = N_("There were too many attempts from your network.")
        raise ApiError("limit", words, N_("Try again in a few minutes."))
    with suppress(ValueError, RecursionError):
        reply = msgspec.json.decode(response.body, type=SiteReply)
        if _has_valid_ids(reply):
            return reply
    raise flaw_error(Flaw.FOR_BROWSER)


def _require_running(response: HttpResponse) -> None:
    if response.status >= HTTPStatus.INTERNAL_SERVER_ERROR:
        words = N_("The website answered with error {status}.", status=str(response.status))
        raise ApiError(
            "unreachable", words, N_("The computer behind it may be off. Try again later.")
        )


def _has_valid_ids(reply: SiteReply) -> bool:
    if reply.poster is None:
        return reply.host is None or is_feed_id(reply.host)
    circle = reply.poster.circle
    feeds = reply.host, reply.poster.id, circle.creator
    return all(map(is_feed_id, feeds)) and is_msg_id(circle.id) and is_cloaked_id(circle.group)
