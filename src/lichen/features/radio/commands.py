"""``radio``: add and remove modems, consent to radio, and show what the stations do.

A *station* is a peer with a radio modem, which speaks the KISS protocol. Its *duty* is the
percentage of any hour in which it may send; 0 means listening only. No station sends an author's
messages without their *consent*, a public message in their feed. On amateur bands a station needs a
*call sign*, and then sends nothing encrypted.

Settings are passed on as the user typed them, because the peer reads and checks them, for the web
page too. The docstrings of the commands are their help texts.
"""

import time
from collections.abc import Iterator

import click

from lichen.cli.command import DATA_EXITS, command, command_group, usage_error
from lichen.cli.exits import Exit
from lichen.cli.ids import Names
from lichen.cli.output import Output
from lichen.cli.session import Session
from lichen.cli.terminal import safe_line
from lichen.cli.words import WORDS, _
from lichen.features.radio import api, texts


@command(
    "add",
    examples=(
        "lichen radio add /dev/ttyUSB0 --sf 9 --bandwidth 125 --coding-rate 4/5 --duty 1",
        "lichen radio add COM3 --meshcore --frequency 869.525 --sf 9 --bw 125 --cr 5 --duty 10",
        "lichen radio add localhost:8001 --bitrate 1200 --listen-only",
    ),
    exits=(*DATA_EXITS, Exit.NOT_INSTALLED),
)
@click.argument("device")
@click.option("--bitrate", default="", metavar="N", help=_("The speed on air, in bit/s."))
@click.option(
    "--spreading-factor",
    "--sf",
    default="",
    metavar="N",
    help=_("LoRa's spreading factor. With the next two, it replaces --bitrate."),
)
@click.option("--bandwidth", "--bw", default="", metavar="KHZ", help=_("LoRa's bandwidth."))
@click.option("--coding-rate", "--cr", default="", metavar="4/N", help=_("LoRa's coding rate."))
@click.option("--meshcore", is_flag=True, help=_("The board has MeshCore's KISS firmware."))
@click.option(
    "--frequency", default="", metavar="MHZ", help=_("The frequency to set on a MeshCore board.")
)
@click.option("--duty", metavar="PERCENT", help=_("The share of any hour in which it may send."))
@click.option("--listen-only", is_flag=True, help=_("Never send."))
@click.option("--call", metavar="SIGN", help=_("Your call sign, on amateur radio bands."))
@click.option(
    "--baud",
    metavar="N",
    default=str(api.BAUD),
    show_default=True,
    help=_("Speed of the serial port"),
)
@click.option(
    "--keying-ms",
    metavar="N",
    default=str(api.KEYING_MS),
    show_default=True,
    help=_("The milliseconds that each transmission takes besides its data."),
)
async def add_command(
    session: Session,
    *,
    device: str,
    bitrate: str,
    spreading_factor: str,
    bandwidth: str,
    coding_rate: str,
    meshcore: bool,
    frequency: str,
    duty: str | None,
    listen_only: bool,
    call: str | None,
    baud: str,
    keying_ms: str,
) -> None:
    """Add a KISS modem, or change its settings. DEVICE is a serial port or HOST:PORT."""
    request = api.AddRadio(
        device=device,
        bitrate=bitrate,
        spreading_factor=spreading_factor,
        bandwidth_khz=bandwidth,
        coding_rate=coding_rate,
        meshcore=meshcore,
        frequency_mhz=frequency,
        duty=duty or "",
        listen_only=listen_only,
        call_sign=call or "",
        baud=baud,
        keying_ms=keying_ms,
    )
    async with session.client() as client:
        added = await request.call(client)
        status = await api.GetRadio().call(client)
    out = session.out
    out.value(added, added.device)
    out.flush()
    # The warnings concern only a modem that sends.
    if added.duty:
        out.info(WORDS.translate(texts.CARRIES))
        if added.meshcore:
            out.info(WORDS.translate(texts.FULL_POWER))
        if added.call:
            count = texts.count_encrypted(added.encrypted)
            out.alert(f"{WORDS.translate(texts.WAITS_BEHIND)} {WORDS.translate(count)}")
        if not status.is_allowed:
            out.info(_not_allowed_text())
    out.info(_("To see whether the modem works: lichen radio status"))


@command("remove", examples=("lichen radio remove",), exits=(*DATA_EXITS, Exit.NOT_FOUND))
@click.argument("device", default="")
async def remove_command(session: Session, device: str) -> None:
    """Remove a modem. Your consent stays, so other stations still send your messages."""
    removed = await session.ask(api.RemoveRadio(device))
    session.out.value(removed, removed.device)


@command("allow", examples=("lichen radio allow", "lichen radio allow --withdraw"))
@click.option("--withdraw", is_flag=True, help=_("Withdraw your consent for later messages."))
@click.option("--yes", is_flag=True, help=_("Do not ask."))
async def allow_command(session: Session, withdraw: bool, yes: bool) -> Exit:
    """Publish your consent that any station may send your messages. You need no modem."""
    out = session.out
    # What was on air cannot be recalled, so consent needs an explicit yes.
    if not withdraw:
        show = out.info if yes else out.warning
        show("\n".join(map(WORDS.translate, texts.DISCLOSURES)))
        if not yes and not out.can_ask():
            raise usage_error(_("Nothing was published."), _("To agree, add --yes."))
        if not yes and not out.confirm(_("Allow your messages on air?")):
            out.info(_("Nothing was published."))
            return Exit.REFUSED
    answer = await session.ask(api.AllowRadio(not withdraw))
    out.value(answer, WORDS.translate(texts.WITHDRAWAL if withdraw else texts.ALLOWED))
    return Exit.DONE


@command("status", examples=("lichen radio status", "lichen radio status --json"))
async def status_command(session: Session) -> None:
    """Show each modem, the stations heard, the airtime used, and what is waiting."""
    out = session.out
    async with session.client() as client:
        status = await api.GetRadio().call(client)
        if out.is_json:
            out.line_of_json(status)
            return
        names = Names(client)
        await names.learn(
            backlog.feed for modem in status.modems for backlog in modem.outgoing + modem.incoming
        )
    out.text(WORDS.translate(texts.ALLOWED) if status.is_allowed else _not_allowed_text())
    for modem in status.modems:
        out.text("\n" + "\n  ".join(_modem_lines(modem, names, out)))
    if not status.modems:
        out.text(_("No modem. To add one: lichen radio add"))


def _not_allowed_text() -> str:
    return f"{WORDS.translate(texts.NOT_ALLOWED)} {_('See: lichen radio allow')}"


def _modem_lines(modem: api.ModemStatus, names: Names, out: Output) -> Iterator[str]:
    now = time.time()
    title = safe_line(f"{modem.device} {modem.call}")
    yield f"{out.style(title, 'bold')}  {modem.signal}  {modem.describe(WORDS)}"
    if modem.duty:
        yield modem.describe_airtime(WORDS)
    if modem.state != "stopped":
        heard = [
            f"{station.name} ({WORDS.ago(station.heard_at, now)})" for station in modem.stations
        ]
        yield f"{_('Stations heard')}: {safe_line(', '.join(heard)) or '-'}"
    for title, waiting in (_("To send"), modem.outgoing), (_("To receive"), modem.incoming):
        yield from (
            f"{title}: {names.name(backlog.feed)}: {backlog.describe(WORDS, now)}"
            for backlog in waiting
        )


radio_command = command_group(
    "radio",
    _("Exchange messages over a radio modem."),
    add_command,
    remove_command,
    allow_command,
    status_command,
    synonyms={"list": "status"},
)
