"""The commands of ``lichen host`` that turn hosting on and off, and choose addresses and posters.

A host runs the peers of members who have only a phone. Its terms are its limits and its end date.
Members reach its site at a public address, at its private address on the Wi-Fi, or at a former
public address that is still open. The main address is the one to which posters (the links for
asking to join a circle) lead: the public one, or without it that on the Wi-Fi.

The other commands of ``host``, and ``lichen poster``, share this module's options and warnings.
"""

from contextlib import suppress

import click

from lichen.cli.command import DATA_EXITS, command, usage_error
from lichen.cli.exits import Exit
from lichen.cli.session import Session
from lichen.cli.words import WORDS, _
from lichen.features.hosting import api, limits, wording
from lichen.features.hosting.phone_refusal import refuse_on_phone
from lichen.features.hosting.standby.wording import last_sync
from lichen.features.https.api import SiteAddress, SiteStatus
from lichen.features.https.commands import print_site, site_options
from lichen.features.invites.commands.invites import print_link, qr_option
from lichen.node.errors import ApiError
from lichen.words.sizes import parse_size

EXITS = (*DATA_EXITS, Exit.NOT_FOUND, Exit.UNREACHABLE)
yes_option = click.option("--yes", is_flag=True, help=_("Do not ask."))
wifi_option = click.option(
    "--wifi", is_flag=True, help=_("Host the neighbours who are on this computer's Wi-Fi.")
)


def require_consent(session: Session, warning: str) -> None:
    """Print a warning, and raise ApiError unless somebody at a terminal agrees."""
    session.out.warning(WORDS.translate(warning))
    _require_yes(session, _("Go on?"))


def _require_yes(session: Session, question: str) -> None:
    """Raise ApiError unless somebody at a terminal answers a question with yes."""
    if not session.out.confirm(question):
        hint = _("To do it without being asked, add: --yes")
        raise ApiError(Exit.REFUSED.slug, _("Nothing was changed."), hint)


async def host_on_wifi(
    session: Session, request: api.HostOnWifi, *, yes: bool
) -> api.HostingStatus:
    """Open the site on this Wi-Fi, after a warning for a new host or network. Raises ApiError.

    ``yes`` skips the questions. Without a terminal, a new host only gets the warning, but a move to
    another network is refused.
    """
    refuse_on_phone()
    status = await session.ask(api.GetHosting())
    # "away": the owner hosts on a Wi-Fi already, but the computer is on another network now.
    if status.wifi_state == "away" and not yes:
        require_consent(session, wording.OTHER_WIFI)
    elif not status.is_on and session.out.can_ask() and not yes:
        require_consent(session, wording.WIFI_TERMS)
    elif not status.is_on:
        session.out.warning(WORDS.translate(wording.WIFI_TERMS))
    status = await session.ask(request)
    # ``route_to_trust`` is set if the router's hardware address cannot be read, so that Lichen
    # could recognise the Wi-Fi only by interface, subnet and gateway. Other networks can have the
    # same ones. That risk needs an answer of its own, which --yes does not give.
    if status.route_to_trust and session.out.can_ask() and not yes:
        _explain_trust(session, status.route_to_trust)
        if session.out.confirm(_("Trust this network?")):
            return await session.ask(api.TrustWifi(status.route_to_trust))
    return status


def _explain_trust(session: Session, route: str) -> None:
    session.out.warning(f"{WORDS.translate(wording.TRUST_OFFER)} {route}")
    session.out.warning(WORDS.translate(wording.TRUST_RISK))


def wifi_request(address: SiteAddress) -> api.HostOnWifi:
    """Return the request for ``--wifi``. Raises ApiError if ``address`` has public settings."""
    if address != SiteAddress(interface=address.interface, port=address.port):
        raise usage_error(_("With --wifi, give at most --interface and --listen-port."))
    return api.HostOnWifi(address.interface, address.port)


def _parse_space(text: str) -> int:
    """Return the bytes of ``--space``, the quota of each member."""
    size = parse_size(text)
    if size is None or size < limits.QUOTA_BYTES_MIN:
        message = _("Give a size of at least 1 MB, such as 500MB.")
        raise click.BadParameter(message)
    return size


@command(
    "start",
    examples=(
        "lichen host start --wifi",
        "lichen host start --domain street.example.org --agree-to-terms",
        "lichen host start --name ana --agree-to-terms    # a name that a room lends",
        "lichen host start --space 1GB",
    ),
    exits=(*EXITS, Exit.NOT_INSTALLED),
)
@click.option(
    "--members",
    type=click.IntRange(1, limits.MEMBERS_MAX),
    metavar="N",
    help=_("How many people to host at most; at first 50."),
)
@click.option(
    "--space",
    type=_parse_space,
    metavar="SIZE",
    help=_("What each may write and upload; at first 200MB."),
)
@wifi_option
@yes_option
@site_options
async def start_command(
    session: Session,
    address: SiteAddress,
    members: int | None,
    space: int | None,
    *,
    wifi: bool,
    yes: bool,
) -> None:
    """Turn hosting on in the running peer, or change it. It stays on after a restart."""
    refuse_on_phone()
    before = await session.ask(api.GetHosting())
    if wifi:
        await host_on_wifi(session, wifi_request(address), yes=yes)
    elif address.uses_authority and address.agrees_to_terms:
        session.out.info(_("Getting the certificate can take a minute."))
    # None leaves the public address as it is. The default ``SiteAddress`` means that no flag gave
    # one.
    new_address = None if wifi or address == SiteAddress() else address
    status = await session.ask(api.StartHosting(new_address, members, space))
    _print_status(session, status)
    if before.is_on:
        await tell_of_change(session, before, status)
    else:
        session.out.info(WORDS.translate(wording.KEYS))


async def tell_of_change(
    session: Session, before: api.HostingStatus, after: api.HostingStatus
) -> None:
    """Say what becomes of posters and phones, if the main address has changed.

    If the old address stays open, it sends phones on to the new one. Otherwise members need a
    sign-in link.
    """
    old_origin = before.site.origin
    if old_origin in {site.origin for site in _other_sites(after)}:
        session.out.info(WORDS.translate(wording.NEW_ADDRESS))
    elif old_origin and old_origin != after.site.origin:
        session.out.warning(WORDS.translate(wording.LOST_ADDRESS))
        if _print_members_left_behind(session, await session.ask(api.ListMembers())):
            session.out.info(_("To sign a member in again: lichen host sign-in NAME --qr"))


async def warn_if_dead(session: Session, link: str) -> None:
    """Say why a link to this host's site does not work, now or after a restart.

    Say nothing about a link to another site. The problems that concern a link are a main site that
    is closed or unusable (``certificate``), a public address that nobody has reached (``untried``),
    no room for more members (``seats``), and trouble with the Wi-Fi.
    """
    with suppress(ApiError):  # no peer runs
        status = await session.ask(api.GetHosting())
        if status.site.origin and link.startswith(f"{status.site.origin}/"):
            for problem in status.problems:
                is_closed = problem.check == "certificate" and problem.is_failure
                if is_closed or problem.check in ("untried", "seats", "wifi"):
                    session.out.alert(" ".join(problem.error.translate(WORDS)))


def _other_sites(status: api.HostingStatus) -> list[SiteStatus]:
    """Return the sites beside the main one: that on the Wi-Fi, and the former ones."""
    sites = [status.wifi, *status.former] if status.wifi else status.former
    return [site for site in sites if site.origin != status.site.origin]


@command(
    "close",
    examples=("lichen host close wifi", "lichen host close old.example.org --yes"),
    exits=EXITS,
)
@click.argument("address")
@yes_option
async def close_command(session: Session, address: str, *, yes: bool) -> None:
    """Close a former address, or the one on the Wi-Fi."""
    _print_members_left_behind(session, await session.ask(api.ListMembers()))
    if not yes:
        require_consent(session, wording.CLOSING)
    _print_status(session, await session.ask(api.CloseAddress(address)))


@command(
    "trust-wifi",
    examples=("lichen host trust-wifi", "lichen host trust-wifi --withdraw"),
    exits=EXITS,
)
@click.option("--withdraw", is_flag=True, help=_("Stop trusting it."))
@yes_option
async def trust_wifi_command(session: Session, *, withdraw: bool, yes: bool) -> None:
    """Recognise the Wi-Fi by interface, subnet and gateway, if its router cannot be identified."""
    status = await session.ask(api.GetHosting())
    if withdraw:
        status = await session.ask(api.TrustWifi(""))
    elif status.route_to_trust:
        _explain_trust(session, status.route_to_trust)
        if not yes:
            _require_yes(session, _("Trust this network?"))
        status = await session.ask(api.TrustWifi(status.route_to_trust))
    elif status.wifi_state == "open":
        session.out.info(_("Lichen recognises this Wi-Fi already."))
    else:
        hint = _("Run: {command}").format(command="lichen host start --wifi")
        raise ApiError(Exit.REFUSED.slug, _("You do not host on this Wi-Fi."), hint)
    _print_status(session, status)


@command("status", examples=("lichen host status",), exits=EXITS)
async def status_command(session: Session) -> None:
    """Show the address, the posters and any problems."""
    status = await session.ask(api.GetHosting())
    _print_status(session, status)
    if status.is_on and not session.out.is_json:
        members = await session.ask(api.ListMembers())
        _print_members_left_behind(session, members)
        _print_words_requests(session, members)


def _print_members_left_behind(session: Session, members: list[api.MemberRow]) -> bool:
    """Name the members who are not signed in at the main address. Return whether there are any."""
    if names := ", ".join(member.name for member in members if member.needs_address):
        session.out.info(_("Not signed in at the present address") + f": {names}")
    return bool(names)


def _print_words_requests(session: Session, members: list[api.MemberRow]) -> None:
    """Name the members who have asked to see their recovery words on the host's screen."""
    if names := ", ".join(member.name for member in members if member.asks_for_words):
        template = _(
            "Waiting to see their words: {names}. Show them with: lichen host words NUMBER"
        )
        session.out.info(template.format(names=names))


def _print_status(session: Session, status: api.HostingStatus) -> None:
    out = session.out
    if out.is_json or not status.is_on:
        out.value(status, _("Hosting is off."))
    else:
        _print_terms(session, status)
    for problem in status.problems:
        # ``print_site`` has printed the main site's own problem.
        if problem.words != status.site.problem and not out.is_json:
            out.warning(" ".join(problem.error.translate(WORDS)).strip())


def _print_terms(session: Session, status: api.HostingStatus) -> None:
    """Print the addresses, limits, posters, standbys and end date of a host.

    A standby is a member whose own computer could take over if this one were lost.
    """
    out = session.out
    print_site(out, status.site)
    for site in _other_sites(status):
        label = _("Also on the Wi-Fi: {origin}") if site is status.wifi else _("Formerly: {origin}")
        out.text(label.format(origin=site.origin))
    if status.trusted_route:
        out.text(_("Trusted network") + f": {status.trusted_route}")
    template = _("Members and requests to join: {count} of {most}, with {size} each")
    size = WORDS.size(status.quota_bytes)
    out.text(template.format(count=status.members, most=status.members_max, size=size))
    for poster in status.posters:
        # A deputy has continued the circle as a new one, so the old link takes no requests.
        moved = _("This circle has moved since the poster was made.")
        out.text(f"{poster.name}: {moved if poster.has_moved else poster.link}")
    for standby in status.standbys:
        if sentence := last_sync(standby, WORDS):
            out.text(sentence)
    has_poster_problem = any(problem.check == "poster" for problem in status.problems)
    if status.ends_at is not None:
        out.text(wording.end_notice(status.ends_at, WORDS))
    elif status.site.origin and not (status.posters or has_poster_problem):
        out.info(_("To let a poster lead here: lichen host agree CIRCLE"))


@command("agree", examples=("lichen host agree mill --qr",), exits=EXITS)
@click.argument("circle")
@click.option("--withdraw", is_flag=True, help=_("Take no more requests. Members stay."))
@qr_option
async def agree_command(session: Session, circle: str, *, withdraw: bool, qr: bool) -> None:
    """Agree to a circle's poster, whose QR code then leads to your site."""
    poster = await session.ask(api.HostPoster(circle, not withdraw))
    if withdraw:
        session.out.value(poster, _("The poster no longer leads here."))
    # The circle has no poster yet, so the request has only offered to host.
    elif not poster.link:
        session.out.value(poster, _("The steward can now make a poster. Agree to it afterwards."))
    else:
        print_link(session, poster, poster.link, qr=qr, svg=None)


@command("end", examples=("lichen host end --days 60", "lichen host end --cancel"), exits=EXITS)
@click.option(
    "--days",
    type=click.IntRange(0, 365),
    default=limits.NOTICE_DAYS_DEFAULT,
    metavar="N",
    help=_("Days of notice; default: 30."),
)
@click.option("--cancel", is_flag=True, help=_("Take the notice back."))
async def end_command(session: Session, days: int, *, cancel: bool) -> None:
    """End hosting with notice. After that, members can only move out."""
    _print_status(session, await session.ask(api.EndHosting(None if cancel else days)))
