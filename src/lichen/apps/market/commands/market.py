"""The ``market`` command, with ``export`` and the subcommands of the other parts."""

import os
from pathlib import Path

import click

from lichen.apps.market.accounts import commands as accounts
from lichen.apps.market.deals import commands as deals
from lichen.apps.market.export.api import ExportMarket
from lichen.apps.market.offers import commands as offers
from lichen.apps.market.offers.commands import FINDS
from lichen.cli.files import atomic_file, refuse_existing
from lichen.sdk.cli import (
    MESSAGE,
    WORDS,
    Session,
    _,
    command,
    command_group,
    resolve_id,
    warn_if_incomplete,
)


@command(
    "export",
    examples=(
        "lichen market export entries entries.csv",
        "lichen market export due due.ics",
        "lichen market export all",
    ),
    exits=FINDS,
)
@click.argument("what", type=click.Choice(["entries", "deals", "due", "all"], case_sensitive=False))
@click.argument("file", type=click.Path(path_type=Path, dir_okay=False), required=False)
@click.option("--account", metavar="ID", help=_("Only the entries of this account."))
@click.option("--force", is_flag=True, help=_("Replace the file if it exists."))
async def export_command(
    session: Session, what: str, file: Path | None, account: str | None, force: bool
) -> None:
    """Export your deals and accounts, also the private ones.

    "entries" and "deals" are CSV, "due" is iCalendar, "all" is JSON-LD. Without FILE, the text is
    written to standard output.
    """
    file = None if file == Path("-") else file
    if file and not force:
        refuse_existing(file, _("Choose another name, or replace it with --force."))
    async with session.client() as client:
        key = "" if account is None else await resolve_id(client, account, MESSAGE)
        pieces = ExportMarket(what, key, WORDS.language).stream(client)
        if file:
            with atomic_file(file) as opened:
                os.fchmod(opened.fileno(), 0o600)
                async for piece in pieces:
                    opened.write(piece.encode())
            session.out.value({"file": str(file)}, _("Saved."))
        elif session.out.is_json:
            session.out.line_of_json({"text": "".join([piece async for piece in pieces])})
        else:
            async for piece in pieces:
                session.out.document(piece)
        await warn_if_incomplete(session.out, client)


market_command = command_group(
    "market",
    _("Market: offers, needs, deals and accounts."),
    *(offers.nearby_command, offers.offer_command, offers.have_command, offers.need_command),
    *(offers.renew_command, offers.withdraw_command),
    *(deals.accept_command, deals.deal_command, deals.pay_command),
    *(deals.mine_command, deals.history_command),
    accounts.account_command,
    export_command,
)
