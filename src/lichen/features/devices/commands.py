"""``devices``: use the web app from a phone or another computer."""

import asyncio
from pathlib import Path
from typing import TYPE_CHECKING

import click

from lichen.cli.command import DATA_EXITS, command, command_group
from lichen.cli.commands.peer.browser import web_client
from lichen.cli.exits import Exit
from lichen.cli.members import list_member, member, number_member, text_member
from lichen.cli.output import Output
from lichen.cli.session import Session
from lichen.cli.since import Since, since_option
from lichen.cli.terminal import safe_line
from lichen.cli.words import WORDS, _
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError
from lichen.words import parse_phrase

if TYPE_CHECKING:
    from lichen.api.client import Client

POLL_S = 0.3
WEB_EXITS = (*DATA_EXITS, Exit.UNREACHABLE)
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
        status = await client.call("web.pairDevice")
        if out.is_json:
            out.line_of_json(status)
            return
        _print_code(out, status)
        if not out.can_ask():
            out.info(_("Then confirm the number that it shows: lichen devices confirm NUMBER"))
            return
        is_confirmed = False
        try:
            pairing = await _wait_for_device(client, out)
            number, name = text_member(pairing, "number"), safe_line(text_member(pairing, "name"))
            question = _("“{name}” wants to connect. Does your device show {number}?")
            is_confirmed = out.confirm(question.format(name=WORDS.isolate(name), number=number))
        finally:
            if not is_confirmed:
                await client.call("web.confirmDevice", False)
        if not is_confirmed:
            raise ApiError(Exit.REFUSED.slug, _("The device was refused."))
        _print_paired(out, await client.call("web.confirmDevice", number))


def _print_code(out: Output, status: JsonValue) -> None:
    from lichen.features.invites.qr import qr_lines  # noqa: PLC0415 (slow, and not for --help)

    link = str(list_member(status, "pairing", "links")[0])
    out.raw("\n".join([*qr_lines(link), ""]).encode())
    out.text(_("Scan this with your phone. Or open an address below, and type the code."))
    _print_listener(out, status)
    out.text(f"{_('Code'):<14} {text_member(status, 'pairing', 'code')}")
    if not member(status, "listener", "isProxied") and not member(
        status, "listener", "certificate"
    ):
        out.info(
            _(
                "The browser will warn, because this computer made its own certificate. "
                "Compare the fingerprint, and continue."
            )
        )


def _print_listener(out: Output, status: JsonValue) -> None:
    for origin in list_member(status, "origins"):
        out.text(f"{_('Address'):<14} {origin}")
    if member(status, "listener", "isProxied"):
        out.text(f"{_('Proxy to'):<14} http://127.0.0.1:{member(status, 'listener', 'port')}")
    if fingerprint := text_member(status, "fingerprint"):
        out.text(f"{'SHA-256':<14} {fingerprint}")
    if problem := parse_phrase(member(status, "phrase")):
        out.warning(WORDS.translate(problem))


async def _wait_for_device(client: "Client", out: Output) -> JsonValue:
    """Return the pairing once a device has used its code. Raises ApiError."""
    out.info(_("Waiting for the device…"))
    while pairing := member(await client.call("web.deviceStatus"), "pairing"):
        if member(pairing, "number"):
            return pairing
        await asyncio.sleep(POLL_S)
    raise ApiError(Exit.NOT_FOUND.slug, _("The code no longer works."))


def _print_paired(out: Output, device: JsonValue) -> None:
    out.value(device, _("Paired: {name}").format(name=safe_line(text_member(device, "name"))))


@command("confirm", examples=("lichen devices confirm 4711",), exits=(*WEB_EXITS, Exit.NOT_FOUND))
@click.argument("number")
async def confirm_command(session: Session, number: str) -> None:
    """Pair the device that has used the code and shows this number."""
    async with web_client(session) as client:
        _print_paired(session.out, await client.call("web.confirmDevice", number))


@command("list", examples=("lichen devices list",))
@since_option
async def list_command(session: Session, since: Since) -> None:
    """List the paired devices."""
    found = list_member(await session.call("lichen.devices"))
    devices = [each for each in found if since.includes(number_member(each, "pairedAt") * 1000)]
    if session.out.is_json:
        for device in devices:
            session.out.line_of_json(device)
    elif devices:
        session.out.table((_("Id"), _("Last used"), _("Name")), [*map(_row, devices)])
    else:
        session.out.info(since.if_empty(_("No devices. Pair one: lichen devices pair")))


def _row(device: JsonValue) -> tuple[str, str, str]:
    used = WORDS.moment(number_member(device, "usedAt"))
    return text_member(device, "id"), used, text_member(device, "name")


@command("revoke", examples=("lichen devices revoke iPhone",), exits=(*DATA_EXITS, Exit.NOT_FOUND))
@click.argument("device")
async def revoke_command(session: Session, device: str) -> None:
    """Revoke a device by its name or id. Its open pages end at once."""
    revoked = await session.call("lichen.revokeDevice", device)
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
async def address_command(session: Session, reset: bool, **given: str | int | Path | None) -> None:
    """Show or set where devices connect.

    The options replace all earlier ones. If the address changes, pair the devices again.
    """
    names = {"port_number": "port", "interface": "host", "behind_proxy": "isProxied"}
    options: dict[str, JsonValue] = {
        names.get(name, name): str(value.absolute()) if isinstance(value, Path) else value
        for name, value in given.items()
        if value
    }
    async with web_client(session) as client:
        method = "web.deviceListener" if options or reset else "web.deviceStatus"
        status = await client.call(method, options)
    if session.out.is_json:
        session.out.line_of_json(status)
    elif member(status, "isOpen") or member(status, "problem"):
        _print_listener(session.out, status)
    else:
        session.out.info(_("No devices. Pair one: lichen devices pair"))


devices_command = command_group(
    "devices",
    _("Use the web app from a phone."),
    pair_command,
    confirm_command,
    list_command,
    revoke_command,
    address_command,
)
