"""``host take-over``."""

from pathlib import Path

import click

from lichen.cli.command import command
from lichen.cli.exits import Exit
from lichen.cli.session import Session
from lichen.cli.words import WORDS, _
from lichen.features.hosting import api
from lichen.features.hosting.commands import terms
from lichen.features.hosting.commands.poster_text import print_poster
from lichen.features.hosting.commands.where import choose_address
from lichen.features.hosting.standby import wording
from lichen.features.hosting.wording import NO_BACKUP, WIFI_TERMS
from lichen.features.https.api import SiteAddress
from lichen.features.https.commands import site_options
from lichen.features.invites.api import ShowPoster
from lichen.features.invites.commands.invites import qr_option, svg_option
from lichen.features.recovery.api.backups import GetBackups
from lichen.feed.hosts import local_host


@command(
    "take-over",
    examples=("lichen host take-over mill --qr", "lichen host take-over mill --wifi --yes"),
    exits=(*terms.EXITS, Exit.NOT_INSTALLED),
)
@click.argument("circle")
@terms.wifi_option
@terms.yes_option
@qr_option
@svg_option
@site_options
async def take_over_command(
    session: Session,
    circle: str,
    address: SiteAddress,
    *,
    wifi: bool,
    yes: bool,
    qr: bool,
    svg: Path | None,
) -> None:
    """Take the street over, if its host's computer is gone for good.

    As the deputy, you continue the circle. As the steward, you keep it. This computer then hosts,
    and the poster leads here. If that is interrupted, repeat the command.
    """
    out = session.out
    plan = await session.ask(api.CheckTakeOver(circle))
    chosen = None if wifi or address == SiteAddress() else address
    on_wifi = terms.wifi_request(address) if wifi else None
    warnings = wording.objections(plan)
    for sentence in (*warnings, *wording.losses(plan), *([WIFI_TERMS] if wifi else [])):
        out.warning(WORDS.translate(sentence))
    if not yes:
        terms.require_consent(session, wording.PURPOSE)
    if not (plan.origin or chosen or wifi) and out.can_ask():
        await choose_address(session, yes=yes)
    place = api.WifiAddress(on_wifi.interface, on_wifi.port) if on_wifi else None
    taken = await session.ask(api.TakeOver(plan.circle, chosen, place))
    await print_poster(session, await session.ask(ShowPoster(taken.circle)), qr=qr, svg=svg)
    out.info(WORDS.translate(wording.NEXT))
    if not local_host(taken.link):
        out.info(WORDS.translate(wording.NEXT_FOR_COMPUTERS))
    backups = await session.ask(GetBackups())
    if backups.last_at is None or backups.is_same_disk:
        out.warning(WORDS.translate(NO_BACKUP))
        out.info(_("Run: {command}").format(command="lichen identity backups set FOLDER"))
