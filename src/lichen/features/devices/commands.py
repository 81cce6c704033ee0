"""``devices``: use the web app from a phone or another computer.

To *pair* such a device, ``pair`` shows a code. The device enters it and shows a number, which the
owner confirms here, so that a stranger who saw the code gets nothing. Devices connect to the
*listener*, an HTTPS port that ``address`` configures, or to a public name that ``site`` sets up.

``list`` and ``remove`` also work while the peer is stopped. The others need the running web app, to
which ``web_client`` connects. The docstrings of the commands are their translated help.
"""

import asyncio
from pathlib import Path
from typing import TYPE_CHECKING

import click

from lichen.cli.command import DATA_EXITS, command, command_group, usage_error
from lichen.cli.exits import Exit
from lichen.cli.output import Output
from lichen.cli.rows import print_rows
from lichen.cli.session import Session
from lichen.cli.since import Since, since_option
from lichen.cli.terminal import safe_line
from lichen.cli.web_client import web_client
from lichen.cli.words import WORDS, _
from lichen.features.devices import api
from lichen.features.https.api import SiteAddress
from lichen.features.https.commands import print_site, site_options
from lichen.node.errors import ApiError
from lichen.words import parse_phrase

if TYPE_CHECKING:
    from lichen.api.client import Client

POLL_S = 0.3
"""The time between two requests for the pairing's state, while ``pair`` waits for the device."""
WEB_EXITS = (*DATA_EXITS, Exit.UNREACHABLE)
"""The exit statuses of a command that needs the web app, which may not be running."""
FILE = click.Path(dir_okay=False, path_type=Path)


@command(
    "pair",
    examples=("lichen devices pair", "lichen devices pair --json   # then: lichen devices confirm"),
    exits=(*WEB_EXITS, Exit.NOT_FOUND),
)
async def pair_command(session: Session) -> None:
    """Show a code with which a phone connects to this peer.

    The code works once, for five minutes. The phone then shows a number, which you confirm here.
    A paired device can read and write everything, but cannot get your secret key.
    """
    out = session.out
    async with web_client(session) as client:
        status = await api.PairDevice().call(client)
        # A script, or anybody without a terminal, cannot be asked. The pairing then stays open for
        # ``lichen devices confirm``.
        if out.is_json:
            out.line_of_json(status)
            return
        _print_code(out, status)
        if not out.can_ask():
            out.info(_("Then confirm the number that it shows: lichen devices confirm NUMBER"))
            return
        is_confirmed = False
        try:
            number, name = await _wait_for_device(client, out)
            question = _("“{name}” wants to connect. Does your device show {number}?")
            is_confirmed = out.confirm(question.format(name=WORDS.isolate(name), number=number))
        finally:
            # Also after Ctrl-C or an error, so that the code stops working.
            if not is_confirmed:
                await api.ConfirmDevice(number=False).call(client)
        if not is_confirmed:
            raise ApiError(Exit.REFUSED.slug, _("The device was refused."))
        await _confirm(client, out, number)


def _print_code(out: Output, status: api.ListenerStatus) -> None:
    """Print the QR code for the first address, all addresses, and the code to type."""
    from lichen.features.invites.qr import qr_lines  # noqa: PLC0415 (slow, and not for --help)

    assert status.pairing is not None, "a pairing has just begun"
    out.raw("\n".join([*qr_lines(status.pairing.links[0]), ""]).encode())
    out.text(_("Scan this with your phone. Or open an address below, and type the code."))
    _print_listener(out, status)
    out.text(f"{_('Code'):<14} {status.pairing.code}")
    listener = status.listener
    is_self_signed = not (status.site.is_open or listener.is_proxied or listener.certificate)
    if is_self_signed:
        out.info(
            _(
                "The browser will warn, because this computer made its own certificate. "
                "Compare the fingerprint, and continue."
            )
        )


def _print_listener(out: Output, status: api.ListenerStatus) -> None:
    """Print where devices connect, the certificate's fingerprint, and any problem."""
    for origin in status.origins:
        out.text(f"{_('Address'):<14} {origin}")
    if status.listener.is_proxied:
        out.text(f"{_('Proxy to'):<14} http://127.0.0.1:{status.listener.port}")
    if status.fingerprint:
        out.text(f"{'SHA-256':<14} {status.fingerprint}")
    # ``phrase`` is ``status.problem`` in a form that can be translated.
    if problem := parse_phrase(status.phrase):
        out.warning(WORDS.translate(problem))
    if status.site.error is not None:
        out.warning(WORDS.translate(status.site.error.message))


async def _wait_for_device(client: "Client", out: Output) -> tuple[str, str]:
    """Return the number and printable name of the device that uses the code.

    Raises ApiError if the pairing expires or is cancelled first.
    """
    out.info(_("Waiting for the device…"))
    while pairing := (await api.GetListener().call(client)).pairing:
        if pairing.number:
            return pairing.number, safe_line(pairing.name or "")
        await asyncio.sleep(POLL_S)
    raise ApiError(Exit.NOT_FOUND.slug, _("The code no longer works."))


async def _confirm(client: "Client", out: Output, number: str) -> None:
    device = await api.ConfirmDevice(number).call(client)
    assert device is not None, "a wrong number is an error"
    out.value(device, _("Paired: {name}").format(name=safe_line(device.name)))


@command("confirm", examples=("lichen devices confirm 4711",), exits=(*WEB_EXITS, Exit.NOT_FOUND))
@click.argument("number")
async def confirm_command(session: Session, number: str) -> None:
    """Pair the device that has used the code and shows this number."""
    async with web_client(session) as client:
        await _confirm(client, session.out, number)


@command("list", examples=("lichen devices list",))
@since_option
async def list_command(session: Session, since: Since) -> None:
    """List the paired devices."""
    await print_rows(
        session,
        api.ListDevices(),
        header=(_("Id"), _("Last used"), _("Name")),
        cells=lambda device, _names: (device.id, WORDS.moment(device.used_at), device.name),
        empty=since.if_empty(_("No devices. Pair one: lichen devices pair")),
        is_shown=lambda device: since.includes(device.paired_at * 1000),
    )


@command("remove", examples=("lichen devices remove iPhone",), exits=(*DATA_EXITS, Exit.NOT_FOUND))
@click.argument("device")
async def remove_command(session: Session, device: str) -> None:
    """Revoke a device by its name or id. Its open pages end at once."""
    revoked = await session.ask(api.RevokeDevice(device))
    session.out.value(revoked, _("The device can no longer connect."))


@command(
    "address",
    examples=(
        "lichen devices address",
        "lichen devices address --url https://anna.example.org --behind-proxy --listen-port 8992",
        "lichen devices address --url https://anna.example.org:8992 --certificate all.pem",
        "lichen devices address --reset",
    ),
    exits=WEB_EXITS,
)
@click.option("--url", metavar="URL", help=_("The only address that devices open."))
@click.option(
    "--listen-port",
    "port_number",
    type=click.IntRange(1, 65535),
    metavar="PORT",
    help=_("The port to listen on; default: 8992, or a free one."),
)
@click.option("--interface", metavar="IP", help=_("Listen on this address only."))
@click.option("--certificate", type=FILE, help=_("Your own certificate, as a PEM file."))
@click.option("--key", type=FILE, help=_("Its key, unless it is in the same file."))
@click.option(
    "--behind-proxy",
    is_flag=True,
    help=_("A reverse proxy provides HTTPS; listen for plain HTTP on 127.0.0.1."),
)
@click.option("--reset", is_flag=True, help=_("Return to the defaults, but keep the port."))
async def address_command(
    session: Session,
    *,
    url: str | None,
    port_number: int | None,
    interface: str | None,
    certificate: Path | None,
    key: Path | None,
    behind_proxy: bool,
    reset: bool,
) -> None:
    """Show or set where devices connect.

    The options replace all earlier ones. If the address changes, pair the devices again.
    """
    settings = api.SetListener(
        port=port_number or 0,
        host=interface or "",
        url=url or "",
        certificate=_absolute(certificate),
        key=_absolute(key),
        is_proxied=behind_proxy,
    )
    has_options = settings != api.SetListener()
    # Without options the command only shows the settings, so the defaults need ``--reset``.
    request = settings if has_options or reset else api.GetListener()
    async with web_client(session) as client:
        status = await request.call(client)
    if session.out.is_json:
        session.out.line_of_json(status)
    elif status.origins or status.problem:
        _print_listener(session.out, status)
    else:
        session.out.info(_("No devices. Pair one: lichen devices pair"))


@command(
    "site",
    examples=(
        "lichen devices site",
        "lichen devices site --domain anna.example.org",
        "lichen devices site --name anna-phone",
        "lichen devices site --off",
    ),
    exits=(*WEB_EXITS, Exit.NOT_FOUND, Exit.NOT_INSTALLED),
)
@site_options
@click.option("--off", is_flag=True, help=_("Stop using the public name."))
async def site_command(session: Session, *, address: SiteAddress, off: bool) -> None:
    """Show or set a public name with a real certificate for your devices.

    The options replace all earlier ones. Pair each device again under the new name.
    """
    out = session.out
    has_options = address != SiteAddress()
    if off and has_options:
        raise usage_error(_("--off takes no address."))
    async with web_client(session) as client:
        if address.uses_authority and address.agrees_to_terms:
            out.info(_("Getting the certificate can take a minute."))
        change = api.SetDeviceSite(None if off else address)
        request = change if off or has_options else api.GetListener()
        status = await request.call(client)
    if out.is_json:
        out.line_of_json(status.site)
    elif status.site.origin or status.site.problem:
        print_site(out, status.site)
    else:
        out.info(_("Your devices have no public name."))


def _absolute(file: Path | None) -> str:
    """Return a path for the peer, which may have another working directory; "" for none."""
    return str(file.absolute()) if file else ""


devices_command = command_group(
    "devices",
    _("Use the web app from a phone."),
    pair_command,
    confirm_command,
    list_command,
    remove_command,
    address_command,
    site_command,
    default="list",
    synonyms={"add": "pair", "delete": "remove"},
)
