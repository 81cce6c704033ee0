"""``lichen host take-over``: host a circle's members after their host's computer is lost for good.

The owner has to be a *standby*: the circle's steward or deputy, with a computer of their own. They
have no member's key, so the members join again with new identities, by the poster (the link for
asking to join) that this prints. ``standby/service.py`` does the work.
"""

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
    # This changes nothing yet. ``plan.origin`` is the address at which the owner hosts already, or
    # "".
    plan = await session.ask(api.CheckTakeOver(circle))
    # The default ``SiteAddress`` means that no flag gave a public address.
    public_address = None if wifi or address == SiteAddress() else address
    wifi_request = terms.wifi_request(address) if wifi else None
    warnings = [*wording.objections(plan), *wording.losses(plan)]
    if wifi:
        warnings.append(WIFI_TERMS)
    for sentence in warnings:
        out.warning(WORDS.translate(sentence))
    if not yes:
        terms.require_consent(session, wording.PURPOSE)
    # Without a terminal to ask at, ``TakeOver`` refuses for lack of an address.
    if not (plan.origin or public_address or wifi) and out.can_ask():
        await choose_address(session, yes=yes)
    wifi_address = (
        api.WifiAddress(wifi_request.interface, wifi_request.port) if wifi_request else None
    )
    poster = await session.ask(api.TakeOver(plan.circle, public_address, wifi_address))
    await print_poster(session, await session.ask(ShowPoster(poster.circle)), qr=qr, svg=svg)
    out.info(WORDS.translate(wording.NEXT))
    # The advice for neighbours with their own computer is for a public site, not one on the Wi-Fi.
    if not local_host(poster.link):
        out.info(WORDS.translate(wording.NEXT_FOR_COMPUTERS))
    # This computer will hold the neighbours' keys, so it needs backups on another disk.
    backups = await session.ask(GetBackups())
    if backups.last_at is None or backups.is_same_disk:
        out.warning(WORDS.translate(NO_BACKUP))
        out.info(_("Run: {command}").format(command="lichen identity backups set FOLDER"))
