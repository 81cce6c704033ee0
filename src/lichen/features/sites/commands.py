"""``lichen host sites``; ``features/hosting/commands/host.py`` adds it to that group.

A *site* is a web address that a member of a circle offers, at which the other members' computers
connect. The texts come from ``wording.py``, which the page shares. The command's docstring is its
translated help.
"""

import click

from lichen.cli.command import DATA_EXITS, command
from lichen.cli.exits import Exit
from lichen.cli.rows import print_rows
from lichen.cli.session import Session
from lichen.cli.words import WORDS, _
from lichen.features.sites import api, wording


@command("sites", examples=("lichen host sites mill",), exits=(*DATA_EXITS, Exit.NOT_FOUND))
@click.argument("circle")
async def sites_command(session: Session, circle: str) -> None:
    """List who offers a site in a circle, and when this computer last reached each."""
    sites = await print_rows(
        session,
        api.ListSites(circle),
        header=(_("Name"), _("Address"), _("State")),
        cells=lambda site, names: (
            names.name(site.feed),
            site.origin,
            wording.describe(site, WORDS),
        ),
        empty=WORDS.translate(wording.NO_SITE),
        person=lambda site: site.feed,
    )
    if advice := wording.advice(sites):
        session.out.info(WORDS.translate(advice))
