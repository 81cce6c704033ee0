"""The command ``market account split``."""

import click

from lichen.appkit.commands.readers import anyway_option
from lichen.apps.market.amounts import Amount, format_amount
from lichen.apps.market.bills import wording
from lichen.apps.market.bills.api import Split, SplitBill
from lichen.feed.message import FeedId
from lichen.sdk import cli
from lichen.sdk.cli import WORDS, Exit, Names, Session, _


@cli.command(
    "split",
    examples=(
        'lichen market account split "86 EUR" Dinner --circle "Mill Lane"',
        "lichen market account split 30 Taxi bert cleo --account %Kwa6Ey",
    ),
    exits=(*cli.DATA_EXITS, Exit.NOT_FOUND, Exit.INVALID, Exit.UNREACHABLE),
)
@click.argument("amount")
@click.argument("note")
@click.argument("people", metavar="[PERSON]...", nargs=-1)
@click.option(
    "--circle", metavar="CIRCLE", default="", help=_("Use or open this circle's account.")
)
@click.option("--account", metavar="ACCOUNT", default="", help=_("Or use this account."))
@click.option("--without-me", is_flag=True, help=_("You have no share yourself."))
@click.option(
    "--credit-limit", "limit", metavar="AMOUNT", default="", help=_("The limit of a new account.")
)
@click.option(
    "--id", "id_", metavar="TEXT", default="", help=_("Tells a repeated command from a new bill.")
)
@cli.dry_run_option
@anyway_option
async def split_command(
    session: Session,
    amount: str,
    note: str,
    people: tuple[str, ...],
    *,
    circle: str,
    account: str,
    without_me: bool,
    limit: str,
    id_: str,
    is_dry_run: bool,
) -> None:
    """Split a bill that you have paid, and ask the others for their shares.

    It is split among you and the PERSONs, or else among everybody. Repeating the command with the
    same --id, or without one within an hour, enters no share twice.
    """
    async with session.client() as client:
        request = SplitBill(
            amount=amount,
            note=note,
            circle=circle,
            account=await cli.resolve_id(client, account, cli.MESSAGE) if account else "",
            people=[FeedId(await cli.resolve_id(client, each, cli.PERSON)) for each in people],
            without_owner=without_me,
            id=id_,
            limit=limit,
            language=WORDS.language,
            dry_run=is_dry_run,
        )
        split = await request.call(client)
        names = Names(client)
        await names.learn([*(each.person for each in split.shares), *split.left_out])
    _report(session, split, names, is_dry_run)


def _report(session: Session, split: Split, names: Names, is_dry_run: bool) -> None:
    out = session.out
    limit = Amount(split.limit, split.unit)
    if out.is_json:
        out.line_of_json(split)
    else:
        rows = [
            (e.entry and cli.short_id(e.entry), names.name(e.person), e.amount)
            for e in split.shares
        ]
        rows.append((None, _("You"), split.rest))
        out.table(
            ("ID", _("Name"), _("Amount")),
            [
                (key or "-", name, format_amount(Amount(v, split.unit), WORDS))
                for key, name, v in rows
            ],
        )
    for feed in split.left_out:
        reason = WORDS.translate(wording.describe_left_out(split, feed, names.name(feed)))
        out.warning(f"{reason} {_('This share is left out.')}")
    if split.left_out and not is_dry_run:
        out.info(_("To enter it later, repeat the command with --id {id}").format(id=split.id))
    if is_dry_run:
        out.info(_("Nothing was published."))
    elif split.is_repeated:
        out.info(_("This bill was entered before. For a second one like it, give a new --id."))
    else:
        words = _(
            "Each share counts once it is confirmed. The account is {id}, with a limit of {limit}."
        )
        out.info(
            words.format(id=cli.short_id(split.account or ""), limit=format_amount(limit, WORDS))
        )
