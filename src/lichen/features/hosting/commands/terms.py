"""The commands of ``host`` that turn hosting on and off, and choose its addresses and posters."""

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
    if not session.out.confirm(question):
        hint = _("To do it without being asked, add: --yes")
        raise ApiError(Exit.REFUSED.slug, _("Nothing was changed."), hint)


async def host_on_wifi(
    session: Session, request: api.HostOnWifi, *, yes: bool
) -> api.HostingStatus:
    """Open the site on this Wi-Fi, after a warning for a new host or network. Raises ApiError."""
    refuse_on_phone()
    status = await session.ask(api.GetHosting())
    if status.wifi_state == "away" and not yes:
        require_consent(session, wording.OTHER_WIFI)
    elif not status.is_on and session.out.can_ask() and not yes:
        require_consent(session, wording.WIFI_TERMS)
    elif not status.is_on:
        session.out.warning(WORDS.translate(wording.WIFI_TERMS))
    status = await session.ask(request)
    if status.route_to_trust and session.out.can_ask() and not yes:  # --yes accepts no new risk
        _explain_trust(session, status.route_to_trust)
        if session.out.confirm(_("Trust this network?")):
            return await session.ask(api.TrustWifi(status.route_to_trust))
    return status


def _explain_trust(session: Session, route: str) -> None:
    session.out.warning(f"{WORDS.translate(wording.TRUST_OFFER)} {route}")
    session.out.warning(WORDS.translate(wording.TRUST_RISK))


def wifi_request(address: SiteAddress) -> api.HostOnWifi:
    """Return the request for ``--wifi`` with the options of a site. Raises ApiError."""
    if address != SiteAddress(interface=address.interface, port=address.port):
        raise usage_error(_("With --wifi, give at most --interface and --listen-port."))
    return api.HostOnWifi(address.interface, address.port)


def _parse_space(text: str) -> int:
    size = parse_size(text)
    if size is None or size < limits.QUOTA_BYTES_MIN:
        words = _("Give a size of at least 1 MB, such as 500MB.")
        raise click.BadParameter(words)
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
    chosen = None if wifi or address == SiteAddress() else address
    status = await session.ask(api.StartHosting(chosen, members, space))
    _print_status(session, status)
    if before.is_on:
        await tell_of_change(session, before, status)
    else:
        session.out.info(WORDS.translate(wording.KEYS))


async def tell_of_change(
    session: Session, before: api.HostingStatus, after: api.HostingStatus
) -> None:
    """Say what becomes of posters and phones, if the main address has changed."""
    old = before.site.origin
    if old in {each.origin for each in _other_sites(after)}:
        session.out.info(WORDS.translate(wording.NEW_ADDRESS))
    elif old and old != after.site.origin:
        session.out.warning(WORDS.translate(wording.LOST_ADDRESS))
        if _print_absent(session, await session.ask(api.ListMembers())):
            session.out.info(_("To sign a member in again: lichen host sign-in NAME --qr"))


async def warn_if_dead(session: Session, link: str) -> None:
    """Say why a link to this host's site does not work, now or after a restart."""
    with suppress(ApiError):  # no peer runs
        status = await session.ask(api.GetHosting())
        if status.site.origin and link.startswith(f"{status.site.origin}/"):
            for each in status.problems:
                is_closed = each.check == "certificate" and each.is_failure
                if is_closed or each.check in ("untried", "seats", "wifi"):
                    session.out.alert(" ".join(each.error.translate(WORDS)))


def _other_sites(status: api.HostingStatus) -> list[SiteStatus]:
    sites = [status.wifi, *status.former] if status.wifi else status.former
    return [each for each in sites if each.origin != status.site.origin]


@command(
    "close",
    examples=("lichen host close wifi", "lichen host close old.example.org --yes"),
    exits=EXITS,
)
@click.argument("address")
@yes_option
async def close_command(session: Session, address: str, *, yes: bool) -> None:
    """Close a former address, or the one on the Wi-Fi."""
    _print_absent(session, await session.ask(api.ListMembers()))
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
        _print_absent(session, members)
        _print_askers(session, members)


def _print_absent(session: Session, members: list[api.MemberRow]) -> bool:
    """Name the members who have not come to the main address, and return whether there are any."""
    if names := ", ".join(each.name for each in members if each.needs_address):
        session.out.info(_("Not signed in at the present address") + f": {names}")
    return bool(names)


def _print_askers(session: Session, members: list[api.MemberRow]) -> None:
    if names := ", ".join(each.name for each in members if each.asks_for_words):
        words = _("Waiting to see their words: {names}. Show them with: lichen host words NUMBER")
        session.out.info(words.format(names=names))


def _print_status(session: Session, status: api.HostingStatus) -> None:
    out = session.out
    if out.is_json or not status.is_on:
        out.value(status, _("Hosting is off."))
    else:
        _print_terms(session, status)
    for problem in status.problems:
        if problem.words != status.site.problem and not out.is_json:
            out.warning(" ".join(problem.error.translate(WORDS)).strip())


def _print_terms(session: Session, status: api.HostingStatus) -> None:
    out = session.out
    print_site(out, status.site)
    for each in _other_sites(status):
        label = _("Also on the Wi-Fi: {origin}") if each is status.wifi else _("Formerly: {origin}")
        out.text(label.format(origin=each.origin))
    if status.trusted_route:
        out.text(_("Trusted network") + f": {status.trusted_route}")
    words = _("Members and requests to join: {count} of {most}, with {size} each")
    size = WORDS.size(status.quota_bytes)
    out.text(words.format(count=status.members, most=status.members_max, size=size))
    for poster in status.posters:
        moved = _("This circle has moved since the poster was made.")
        out.text(f"{poster.name}: {moved if poster.has_moved else poster.link}")
    for standby in status.standbys:
        if sentence := last_sync(standby, WORDS):
            out.text(sentence)
    if status.ends_at is not None:
        out.text(wording.end_notice(status.ends_at, WORDS))
    elif not status.posters and all(each.check != "poster" for each in status.problems):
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
