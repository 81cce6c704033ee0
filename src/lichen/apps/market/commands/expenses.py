"""The ``lichen market bill`` commands, for the expenses of a private circle.

One member, the *payer*, pays a bill, and the others owe their *shares*. A bill is one message and
counts at once, but anybody can object to their share. A repayment and a forgiven debt are bills
too. The *owner* is this peer's user. Bills that need confirming are split within an account
instead; see ``bills.py``.

The commands turn names into ids with ``Members``, send a request to the peer, which reads the
amounts and checks the rules, and print the result with ``expense_lines``. Their docstrings are
their translated help. A command that returns an ``Exit`` ends with that exit code.

A bill's ``key`` is the id of its message. It is None only in a dry run of a new bill.
"""

import unicodedata
from collections.abc import Sequence
from typing import TYPE_CHECKING

import click
from msgspec.structs import replace

from lichen.appkit.commands.readers import anyway_option
from lichen.apps.market.commands import expense_lines as lines
from lichen.apps.market.commands.account import FINDS, PUBLISHES
from lichen.apps.market.commands.expense_import import import_command
from lichen.apps.market.commands.expense_options import (
    circle_option,
    dry_run_option,
    duplicate_option,
    with_circle,
)
from lichen.apps.market.commands.expense_people import Members, members_of
from lichen.apps.market.currency_names import currencies_called
from lichen.apps.market.expenses import api, wording
from lichen.apps.market.expenses.weights import UNREADABLE, whole_weights
from lichen.feed.message import FeedId
from lichen.feed.pasted import clean_pasted
from lichen.sdk import ApiError, cli
from lichen.sdk.cli import WORDS, Exit, Output, Session, _

if TYPE_CHECKING:
    from lichen.sdk.cli import Client

_bill = click.argument("key", metavar="BILL")
_payer = click.option("--paid-by", metavar="PERSON", default="", help=_("Who has paid."))
_date = click.option(
    "--date", metavar="DATE", default="", help=_("Such as 2031-05-17 or yesterday.")
)
_weights = click.option(
    "--share",
    "weights",
    metavar="PERSON=N",
    multiple=True,
    help=_("Split by shares, such as 2 for a couple. Give it for each person who shares."),
)
_amounts = click.option(
    "--amount",
    "amounts",
    metavar="PERSON=AMOUNT",
    multiple=True,
    help=_("Split by exact amounts. Give it for each person who shares."),
)


@cli.command(
    "create",
    examples=(
        'lichen market bill create "86 EUR" Dinner',
        "lichen market bill create 30 Taxi me Bea --circle Trip --paid-by Bea --date yesterday",
        "lichen market bill create 300 Cabin --share me=1 --share Bea=2",
        "lichen market bill create 50 Lunch --amount me=19.50 --amount Bea=30.50",
        'lichen market bill create -40 "Deposit back"',
    ),
    exits=PUBLISHES,
)
@click.argument("total", metavar="AMOUNT")
@click.argument("note")
@click.argument("people", metavar="[PERSON]...", nargs=-1)
@circle_option
@_payer
@_date
@_weights
@_amounts
@click.option(
    "--id",
    "bill_id",
    metavar="TEXT",
    default="",
    help=_("Repeating the command with the same id enters nothing."),
)
@duplicate_option
@dry_run_option
@anyway_option
async def create_command(
    session: Session,
    total: str,
    note: str,
    people: Sequence[str],
    *,
    circle: str,
    paid_by: str,
    date: str,
    weights: Sequence[str],
    amounts: Sequence[str],
    bill_id: str,
    allow_duplicate: bool,
    is_dry_run: bool,
) -> Exit | None:
    """Enter a bill. It counts at once.

    The PERSONs share it equally, or else all members. Write "me" for yourself: whoever paid has a
    share only if they are named. By default you have paid it today.

    A bare AMOUNT is in the currency of your latest bill. A negative one is a refund.
    """
    # In ``create 86 EUR Dinner``, without quotes, the currency arrives as the note, and the note as
    # the first person.
    if _is_currency_of(total, note):
        if not people:
            example = f'lichen market bill create "{total} {note}" NOTE'
            raise cli.usage_error(_("Write it like this: {example}").format(example=example))
        total = f"{total} {note}"
        note, *people = people
    async with session.client() as client:
        members = await members_of(client, circle)
        request = api.CreateBill(
            circle=members.circle,
            amount=total.strip(),
            note=note,
            payer=members.find(paid_by) if paid_by else None,
            date=date,
            people=[*map(members.find, people)],
            weights=_read_weights(members, weights),
            amounts=_read_amounts(members, amounts),
            id=bill_id.strip(),
            allow_duplicate=allow_duplicate,
            language=WORDS.language,
            dry_run=is_dry_run,
        )
        bill = await _enter(session.out, client, request, members)
    if bill is None:
        return Exit.REFUSED
    _report(session.out, bill, members, is_dry_run=is_dry_run)
    return None


# So that "-40" is not taken for an option. It arrives with a space before it, hence ``strip``.
create_command.takes_negative_amounts = True


@cli.command(
    "list",
    examples=("lichen market bill list", "lichen market bill list --circle Trip --json"),
    exits=FINDS,
)
@circle_option
@cli.limit_option(50)
@click.option(
    "--offset", type=click.IntRange(min=0), metavar="N", default=0, help=_("Skip the N newest.")
)
async def list_command(session: Session, circle: str, limit: int, offset: int) -> None:
    """List the bills and repayments of a circle, the newest first."""
    out = session.out
    async with session.client() as client:
        members = await members_of(client, circle, prefer_bills=True)
        # One more than is printed shows whether there are more.
        bills = await api.ListBills(members.circle, limit + 1, offset).call(client)
        await cli.warn_if_incomplete(out, client)
    if out.is_json:
        for bill in bills[:limit]:
            out.line_of_json(bill)
    elif bills:
        lines.print_list(out, bills[:limit], members)
    else:
        out.info(with_circle(_("No bills here. Enter one: lichen market bill create"), circle))
    if len(bills) > limit:
        out.info(_("There are more. Add: --offset {count}").format(count=offset + limit))


@cli.command("show", examples=("lichen market bill show %Kwa6Ey",), exits=FINDS)
@_bill
async def show_command(session: Session, key: str) -> None:
    """Show a bill with its shares, objections and history."""
    async with session.client() as client:
        bill, members = await _open_bill(client, key)
    text = "\n".join([*lines.bill_lines(bill, members), *lines.history_lines(bill, members)])
    session.out.value(bill, text)


@cli.command(
    "edit",
    examples=(
        "lichen market bill edit %Kwa6Ey --total 68",
        "lichen market bill edit %Kwa6Ey --note Lunch --person me --person Bea",
    ),
    exits=PUBLISHES,
)
@_bill
@click.option("--total", metavar="AMOUNT", default="", help=_("The new total."))
@click.option("--note", metavar="TEXT", help=_("What it was for."))
@_payer
@_date
@click.option(
    "--person",
    "people",
    metavar="PERSON",
    multiple=True,
    help=_("Split equally. Give it for each person who shares."),
)
@_weights
@_amounts
@dry_run_option
@anyway_option
async def edit_command(
    session: Session,
    key: str,
    *,
    total: str,
    note: str | None,
    paid_by: str,
    date: str,
    people: Sequence[str],
    weights: Sequence[str],
    amounts: Sequence[str],
    is_dry_run: bool,
) -> None:
    """Change a bill, or bring back a deleted one. What you do not give stays.

    Once the person who paid has entered or changed it, only they can.
    """
    # ``--amount 68`` was probably meant as the total.
    if any("=" not in pair for pair in amounts):
        reason = _("Write it like this: {example}").format(example="--amount Bea=30.50")
        raise cli.usage_error(reason, _("To change the total, use --total."))
    async with session.client() as client:
        bill, members = await _open_bill(client, key)
        request = api.EditBill(
            bill=bill.key or key,
            amount=total,
            note=note,
            payer=members.find(paid_by) if paid_by else None,
            date=date,
            people=[*map(members.find, people)],
            weights=_read_weights(members, weights),
            amounts=_read_amounts(members, amounts),
            language=WORDS.language,
            dry_run=is_dry_run,
        )
        edited = await request.call(client)
    _report(session.out, edited, members, is_dry_run=is_dry_run)


@cli.command("remove", examples=("lichen market bill remove %Kwa6Ey",), exits=PUBLISHES)
@_bill
@anyway_option
async def remove_command(session: Session, key: str) -> None:
    """Delete a bill or a repayment. Its history stays."""
    async with session.client() as client:
        bill, members = await _open_bill(client, key)
        removed = await api.RemoveBill(bill.key or key).call(client)
    _report(session.out, removed, members)
    hint = _("To bring it back: lichen market bill edit {id}")
    session.out.info(hint.format(id=(removed.key or key)[:12]))


@cli.command(
    "dispute",
    examples=(
        'lichen market bill dispute %Kwa6Ey "I was not there"',
        "lichen market bill dispute %Kwa6Ey --take-back",
    ),
    exits=PUBLISHES,
)
@_bill
@click.argument("note", default="")
@click.option(
    "--for", "leaver", metavar="PERSON", default="", help=_("Object for somebody who has left.")
)
@click.option("--take-back", is_flag=True, help=_("Take your objection back."))
@anyway_option
async def dispute_command(
    session: Session, key: str, note: str, *, leaver: str, take_back: bool
) -> None:
    """Object to your share of a bill, so that it does not count.

    If the bill says that you have paid it, no share counts. An objection outlasts edits.
    """
    async with session.client() as client:
        bill, members = await _open_bill(client, key)
        person = members.find(leaver) if leaver else None
        disputed = await api.DisputeBill(bill.key or key, note, person, take_back).call(client)
    _report(session.out, disputed, members)


@cli.command("settle", examples=("lichen market bill settle --circle Trip",), exits=FINDS)
@circle_option
async def settle_command(session: Session, circle: str) -> None:
    """Show who pays whom, so that everybody is even. This publishes nothing."""
    out = session.out
    async with session.client() as client:
        members = await members_of(client, circle, prefer_bills=True)
        settlement = await api.GetSettlement(members.circle).call(client)
        await cli.warn_if_incomplete(out, client)
    for gap in settlement.gaps:
        other = members.label(gap.other) if gap.other else ""
        out.warning(WORDS.translate(wording.describe_gap(gap, members.label(gap.person), other)))
    out.value(settlement, "\n".join(lines.plan_lines(settlement, members)))
    if settlement.awaited:
        out.warning(lines.describe_awaited(settlement.awaited, members))
    payments = [payment for currency in settlement.currencies for payment in currency.payments]
    if any(payment.payer == members.owner for payment in payments):
        hint = _("Once you have paid, enter it: lichen market bill pay PERSON")
        out.info(
            with_circle(hint, circle) if members.may_write else WORDS.translate(wording.CANNOT_PAY)
        )


@cli.command(
    "pay",
    examples=(
        "lichen market bill pay Ana",
        'lichen market bill pay Bea "20 EUR" --received',
        "lichen market bill pay Bea --forgive",
    ),
    exits=PUBLISHES,
)
@click.argument("person")
@click.argument("amount", default="")
@click.argument("currency", default="")
@circle_option
@click.option("--received", is_flag=True, help=_("The PERSON has paid you."))
@click.option("--forgive", is_flag=True, help=_("The PERSON need not pay you this amount."))
@_date
@click.option("--note", metavar="TEXT", default="", help=_("Such as how it was paid."))
@duplicate_option
@dry_run_option
@anyway_option
async def pay_command(
    session: Session,
    person: str,
    amount: str,
    currency: str,
    *,
    circle: str,
    received: bool,
    forgive: bool,
    date: str,
    note: str,
    allow_duplicate: bool,
    is_dry_run: bool,
) -> Exit | None:
    """Enter that you have paid somebody back. Lichen moves no money.

    Without an AMOUNT, it is the one that "settle" shows. Only one of you needs to enter it.
    """
    if received and forgive:
        raise cli.usage_error(_("Give either --received or --forgive."))
    # ``pay Bea 20 EUR``, without quotes, has the currency as an argument of its own.
    if currency:
        if not _is_currency_of(amount, currency):
            raise cli.usage_error(_("Write the amount with its currency, such as 20 EUR."))
        amount = f"{amount} {currency}"
    async with session.client() as client:
        members = await members_of(client, circle, prefer_bills=True)
        other = members.find(person)
        is_owner_creditor = received or forgive
        # None stands for the owner.
        request = api.PayBack(
            circle=members.circle,
            payer=other if is_owner_creditor else None,
            payee=None if is_owner_creditor else other,
            amount=amount,
            forgive=forgive,
            date=date,
            note=note,
            allow_duplicate=allow_duplicate,
            language=WORDS.language,
            dry_run=is_dry_run,
        )
        payment = await _enter(session.out, client, request, members)
        if payment is None:
            return Exit.REFUSED
        _report(session.out, payment, members, is_dry_run=is_dry_run)
        if not (is_dry_run or session.out.is_json):
            settlement = await api.GetSettlement(members.circle).call(client)
            own_lines = lines.plan_lines(settlement, members, with_others=False)
            session.out.text("\n".join(["", *own_lines]))
    return None


def _is_currency_of(amount: str, word: str) -> bool:
    """Return whether the word after a bare number is a currency's code or sign."""

    def is_sign(character: str) -> bool:
        return unicodedata.category(character) == "Sc"

    if any(character.isalpha() or is_sign(character) for character in amount):
        return False
    if len(word) == 1:
        return is_sign(word)
    # "Mop" and "Gel" are notes, although MOP and GEL are codes. A currency's name, such as "euro",
    # is a note too, since it is not its own code.
    return not word.istitle() and word.upper() in currencies_called(word)


async def _open_bill(client: "Client", key: str) -> tuple[api.BillDetails, Members]:
    """Return a bill, given the id or id prefix of a message about it, and its circle's members."""
    bill = await api.GetBill(clean_pasted(key)).call(client)
    return bill, await members_of(client, bill.circle)


def _read_weights(members: Members, pairs: Sequence[str]) -> dict[FeedId, int]:
    """Return each person's weight, given texts such as ``Bea=1.5``. Raises ApiError."""
    weights = whole_weights(members.find_each(pairs, "--share Bea=2"))
    if weights is None:
        raise cli.usage_error(WORDS.translate(UNREADABLE))
    return weights


def _read_amounts(members: Members, pairs: Sequence[str]) -> dict[FeedId, str]:
    return members.find_each(pairs, "--amount Bea=30.50")


async def _enter(
    out: Output, client: "Client", request: api.CreateBill | api.PayBack, members: Members
) -> api.BillDetails | None:
    """Send a request and return its bill, or None if the owner declines a question.

    A dry run first finds out whether the bill looks like another, or a payment is more than is due.
    A terminal asks about both. Without one, the duplicate is refused and the payment is entered. If
    the request is itself a dry run, both are only warned of.
    """
    trial = await replace(request, dry_run=True).call(client)
    question = ""
    if trial.duplicate_of:
        similar_bill = await api.GetBill(trial.duplicate_of).call(client)
        warning = _("This looks like one that is entered already: {bill}")
        warning = warning.format(bill=lines.one_line(similar_bill, members))
        if not (request.dry_run or out.can_ask()):
            hint = _("If there were two, add --allow-duplicate.")
            raise ApiError(Exit.REFUSED.slug, warning, hint)
        out.warning(warning)
        question = _("Enter it a second time?")
        # The request is sent only if the question below is answered with yes.
        request.allow_duplicate = True
    # Only a payment has an amount that is due.
    if trial.due is not None and trial.total > trial.due:
        total, due = (lines.money(value, trial.unit) for value in (trial.total, trial.due))
        if trial.due:
            out.warning(_("This is {amount}, but only {due} is due.").format(amount=total, due=due))
        else:
            out.warning(_("Nothing is due in {unit}.").format(unit=trial.unit))
        question = question or _("Go ahead?")
    if request.dry_run:
        return trial
    if question and out.can_ask() and not out.confirm(question):
        out.info(_("Nothing was published."))
        return None
    return await request.call(client)


def _report(
    out: Output, bill: api.BillDetails, members: Members, *, is_dry_run: bool = False
) -> None:
    out.value(bill, "\n".join(lines.bill_lines(bill, members)))
    if bill.is_repeated:
        out.info(_("Nothing to change; nothing was published."))
    elif is_dry_run:
        out.info(_("Nothing was published."))


bill_command = cli.command_group(
    "bill",
    _("Share expenses in a private circle, and settle up."),
    create_command,
    settle_command,
    pay_command,
    import_command,
    list_command,
    show_command,
    edit_command,
    remove_command,
    dispute_command,
    default="list",
)
