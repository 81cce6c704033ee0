"""The command ``market account split``, which splits a bill within a mutual credit account.

The *owner*, this peer's user, has paid. Each other person's *share* becomes an entry in the
account, and counts once they confirm it. A share is *left out* if its person has declined the
account or would exceed its limit. The peer does all this; here the names are resolved and the
result is printed. ``expenses.py`` has the other kind of bill, which needs no account.
"""

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

import click
from msgspec.structs import replace

from lichen.appkit.commands.readers import anyway_option
from lichen.apps.market.accounts.api import GetStatement
from lichen.apps.market.amounts import Amount, format_amount
from lichen.apps.market.bills import wording
from lichen.apps.market.bills.api import Split, SplitBill
from lichen.feed.message import FeedId
from lichen.sdk import ApiError, cli
from lichen.sdk.cli import WORDS, AmbiguousId, Exit, Names, Output, Session, _
from lichen.words import Phrase

if TYPE_CHECKING:
    from lichen.sdk.cli import Client

NAMESAKES_MAX = 9
"""The most candidates among which a member is chosen.

``resolve_id`` reports at most ten, so a list of ten may lack a second member of that name.
"""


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
            without_owner=without_me,
            id=id_,
            limit=limit,
            language=WORDS.language,
            dry_run=is_dry_run,
        )
        # The request's account or circle helps to tell namesakes apart.
        request.people = [await _resolve_member(client, typed, request) for typed in people]
        names = Names(client)
        # At a terminal, a dry run finds the warnings, and the user is asked before anything is
        # published. Otherwise they are printed last.
        is_asked_first = session.out.can_ask() and not is_dry_run
        if is_asked_first:
            planned = await replace(request, dry_run=True).call(client)
            confirm_despite(session.out, await _replaced_key_warnings(planned, names))
        split = await request.call(client)
        await names.learn([*(share.person for share in split.shares), *split.left_out])
        warnings = [] if is_asked_first else await _replaced_key_warnings(split, names)
    _report(session, split, names, is_dry_run=is_dry_run)
    for warning in warnings:
        session.out.warning(WORDS.translate(warning))


def confirm_despite(out: Output, warnings: Sequence[Phrase]) -> None:
    """Print warnings, if any, and ask whether to go on. Raises ApiError unless the user says yes.

    Pass none unless ``out.can_ask()``, since a script cannot answer.
    """
    for warning in warnings:
        out.warning(WORDS.translate(warning))
    if warnings and not out.confirm(_("Go ahead?")):
        raise ApiError(Exit.REFUSED.slug, _("Nothing was published."))


async def _replaced_key_warnings(split: Split, names: Names) -> list[Phrase]:
    """Return a warning for each share that is asked of a key that has since been replaced.

    Only that old key can confirm the share.
    """
    await names.learn(split.replaced)
    return [wording.describe_replaced(names.name(feed)) for feed in split.replaced]


async def _resolve_member(client: "Client", typed: str, request: SplitBill) -> FeedId:
    """Return the person whom a name or id means. Raises ApiError.

    If it fits several people, and just one of them is in the request's account or circle, that one
    is meant.
    """
    try:
        return FeedId(await cli.resolve_id(client, typed, cli.PERSON))
    except AmbiguousId as error:
        people = await _people_of(client, request)
        members = [FeedId(feed) for feed in error.candidates if feed in people]
        if len(members) != 1 or len(error.candidates) > NAMESAKES_MAX:
            raise
        return members[0]


async def _people_of(client: "Client", request: SplitBill) -> Sequence[str]:
    """Return the people of the account or circle that a request names; none if it names neither."""
    if request.account:
        # No entries are needed, so the shortest page will do.
        return (await GetStatement(request.account, limit=1).call(client)).account.people
    if not request.circle:
        return []
    circle: Any = await client.call("circles.get", {"circle": request.circle})
    return [*circle["members"]]


def _report(session: Session, split: Split, names: Names, *, is_dry_run: bool) -> None:
    """Print the shares, who is left out, and what has become of the bill."""
    out = session.out
    limit = Amount(split.limit, split.unit)
    if out.is_json:
        out.line_of_json(split)
    else:
        # In a dry run, a new share has no entry.
        rows = [
            (share.entry and cli.short_id(share.entry), names.name(share.person), share.amount)
            for share in split.shares
        ]
        # The rest is the owner's share, what rounding leaves over, and the shares left out.
        rows.append((None, _("You"), split.rest))
        out.table(
            ("ID", _("Name"), _("Amount")),
            [
                (entry_id or "-", name, format_amount(Amount(value, split.unit), WORDS))
                for entry_id, name, value in rows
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
        sentence = _(
            "Each share counts once it is confirmed. The account is {id}, with a limit of {limit}."
        )
        out.info(
            sentence.format(id=cli.short_id(split.account or ""), limit=format_amount(limit, WORDS))
        )
