"""The command ``lichen market bill import``, which enters a Splitwise file in a private circle.

Splitwise is a service for sharing expenses. Its export has a *column* for each person, and a line
for each expense. The peer reads the file and returns a *report*, with a *row* for each payer in
each line. A row has one of three states:

    new        it will be entered as a bill
    known      a member has imported it before, so it is skipped
    duplicate  it looks like another bill, such as one that was typed in; the user decides

The command repeats the request as a dry run until each column has a member and the duplicates are
decided. Then it prints the report, asks, and sends the request in earnest, which enters all new
bills or none. Without a terminal, or with ``--yes``, options must answer these questions.
"""

import base64
import gzip
from collections.abc import Sequence
from decimal import Decimal
from pathlib import Path
from typing import TYPE_CHECKING

import click
from msgspec.structs import replace

from lichen.appkit.commands.files import read_start
from lichen.appkit.commands.readers import anyway_option
from lichen.apps.market.commands import expense_lines as lines
from lichen.apps.market.commands.account import PUBLISHES
from lichen.apps.market.commands.expense_options import (
    circle_option,
    dry_run_option,
    duplicate_option,
    with_circle,
)
from lichen.apps.market.commands.expense_people import Members, members_of
from lichen.apps.market.expenses import api, wording
from lichen.feed.message import FeedId
from lichen.sdk import ApiError, cli
from lichen.sdk.cli import WORDS, Exit, Output, Session, _, ngettext

if TYPE_CHECKING:
    from lichen.sdk.cli import Client

_EXAMPLE = '--person "Beatriz Lima=Bea"'


@cli.command(
    "import",
    examples=(
        "lichen market bill import splitwise.csv",
        f"lichen market bill import splitwise.csv --circle Trip {_EXAMPLE} --yes",
    ),
    exits=PUBLISHES,
)
@click.argument("file", type=click.Path(path_type=Path, dir_okay=False))
@circle_option
@click.option(
    "--person",
    "people",
    metavar="COLUMN=MEMBER",
    multiple=True,
    help=_("Say who a column is, if the names differ."),
)
@click.option("--skip-duplicates", is_flag=True, help=_("Skip what looks like a duplicate."))
@duplicate_option
@click.option("--yes", is_flag=True, help=_("Do not ask."))
@dry_run_option
@anyway_option
async def import_command(
    session: Session,
    file: Path,
    *,
    circle: str,
    people: Sequence[str],
    skip_duplicates: bool,
    allow_duplicate: bool,
    yes: bool,
    is_dry_run: bool,
) -> Exit | None:
    """Enter the bills of a CSV file that Splitwise has exported.

    Everybody in the file must be a member. You see what will be entered, and are asked first.
    Rows that somebody has imported before are skipped.
    """
    out = session.out
    can_ask = out.can_ask() and not yes
    packed = _read_packed(file)
    async with session.client() as client:
        members = await members_of(client, circle)
        request = api.ImportBills(
            circle=members.circle,
            gzip=packed,
            people=_read_people(members, people),
            skip_duplicates=skip_duplicates,
            allow_duplicate=allow_duplicate,
            language=WORDS.language,
            dry_run=True,
        )
        report = await request.call(client)
        # The peer matches columns to members by name, and reports no rows while one is open.
        while open_columns := [column.name for column in report.columns if not column.person]:
            if not can_ask:
                reason = WORDS.translate(wording.describe_open_columns(open_columns))
                hint = _("Say who each is, like this: {example}").format(example=_EXAMPLE)
                raise cli.usage_error(reason, hint)
            answer = _ask_who(out, open_columns[0], report, members)
            request.people = {**request.people, open_columns[0]: answer}
            report = await request.call(client)

        duplicates = [row for row in report.rows if row.state == "duplicate"]
        is_undecided = bool(duplicates) and not skip_duplicates
        if is_undecided and can_ask and not is_dry_run:
            request.allowed_lines = await _ask_which_to_enter(out, client, duplicates, members)
            # The peer enters the allowed lines, and skips the other duplicates.
            request.skip_duplicates = True
            is_undecided = False
            report = await request.call(client)
        if not out.is_json:
            _print_report(out, report, members)
        _warn_of_differences(out, report)
        if is_undecided:
            reason = WORDS.translate(wording.describe_duplicates(row.line for row in duplicates))
            hint = _("Add --skip-duplicates, or --allow-duplicate to enter them too.")
            if not is_dry_run:
                raise ApiError(Exit.REFUSED.slug, reason, hint)
            out.warning(f"{reason}\n{hint}")

        is_entering = report.counts["new"] > 0 and not is_dry_run
        if is_entering:
            if not (yes or can_ask):
                hint = _("To enter these bills, add --yes.")
                raise ApiError(Exit.REFUSED.slug, _("Nothing was published."), hint)
            if not (yes or out.confirm(_("Go ahead?"))):
                out.info(_("Nothing was published."))
                return Exit.REFUSED
            # A name may have changed while the question was open. So the peer gets the members
            # that the user has seen, and does not match the columns again.
            confirmed = {column.name: column.person for column in report.columns if column.person}
            report = await replace(request, people=confirmed, dry_run=False).call(client)
    if out.is_json:
        out.line_of_json(report)
    elif is_entering:
        out.info(with_circle(_("Imported. See who pays whom: lichen market bill settle"), circle))
    else:
        out.info(_("Nothing was published."))
    return None


def _read_packed(file: Path) -> str:
    """Return a file with gzip and in base64, since a request can have only about 1 MB."""
    from lichen.apps.market.expenses.splitwise import SIZE_MAX  # noqa: PLC0415 (not for --help)

    # One byte more than is allowed lets the peer see that a file is too large, and refuse it.
    data = read_start(file, SIZE_MAX + 1)
    packed = base64.b64encode(gzip.compress(data, compresslevel=6)).decode()
    if len(packed) > api.GZIP_CHARACTERS_MAX:
        raise ApiError(Exit.LIMIT.slug, _("The file is too large to be imported."))
    return packed


def _read_people(members: Members, pairs: Sequence[str]) -> dict[str, FeedId]:
    """Return the member for each column in texts such as ``Beatriz Lima=Bea``. Raises ApiError."""
    people = {}
    for pair in pairs:
        # The member may be an id, which has a "=" of its own, so the first one separates.
        column, _sign, member = map(str.strip, pair.partition("="))
        if not (column and member):
            raise cli.usage_error(_("Write it like this: {example}").format(example=_EXAMPLE))
        if column in people:
            raise cli.usage_error(_("{name} is given twice.").format(name=column))
        people[column] = members.find(member)
    return people


def _ask_who(out: Output, column: str, report: api.ImportReport, members: Members) -> FeedId:
    """Ask until a column has a member that no other has. Raises ApiError without an answer."""
    taken = {other.person for other in report.columns}
    free = [person for person in members.everybody if person not in taken]
    if not free:
        reason = _("No member is left for the column {name}.").format(name=column)
        raise cli.usage_error(reason, _("Everybody in the file must join the circle first."))
    out.warning(_("Choose one of: {choices}").format(choices=members.labels(free)))
    while answer := out.ask(_("Who is {name}?").format(name=cli.safe_line(column))):
        try:
            person = members.find(answer)
        except ApiError as error:
            out.warning("\n".join(error.translate(WORDS)))
            continue
        if person in free:
            return person
        out.warning(_("{name} has a column already.").format(name=members.label(person)))
    raise ApiError(Exit.REFUSED.slug, _("Nothing was published."))


async def _ask_which_to_enter(
    out: Output, client: "Client", duplicates: Sequence[api.ImportRow], members: Members
) -> list[int]:
    """Ask about each row that looks like another bill, and return the lines to enter."""
    answers: dict[int, bool] = {}
    for row in duplicates:
        # A line with several payers has several rows, which are entered or skipped together.
        if row.line in answers or row.duplicate_of is None:
            continue
        similar_bill = await api.GetBill(row.duplicate_of).call(client)
        warning = _("Line {line}, “{description}”, looks like one that is entered already: {bill}")
        out.warning(
            warning.format(
                line=row.line, description=row.note, bill=lines.one_line(similar_bill, members)
            )
        )
        answers[row.line] = out.confirm(_("Enter it a second time?"))
    return [line for line, is_entered in answers.items() if is_entered]


def _print_report(out: Output, report: api.ImportReport, members: Members) -> None:
    """Print the bills, what is skipped, and last who is who, which is nearest to the question."""
    if rows := [row for row in report.rows if row.state != "known"]:
        header = (_("Line"), _("Date"), _("Amount"), _("Paid by"), _("What for"), _("State"))
        out.table(header, [_bill_row(row, members) for row in rows])
        # The report lists a limited number of rows, but counts them all.
        if unlisted := report.counts["new"] + report.counts["duplicate"] - len(rows):
            out.text(_("and {count} more").format(count=WORDS.number(unlisted)))
        out.text("")
    if report.columns:
        header_of_people = (_("Column"), _("Member"), _("Total in the file"), _("New balance"))
        out.table(header_of_people, _people_rows(report, members))
        out.text("")

    sentences = {
        "new": ngettext("{count} bill is new.", "{count} bills are new.", report.counts["new"]),
        "known": ngettext(
            "{count} is skipped, since it was imported before.",
            "{count} are skipped, since they were imported before.",
            report.counts["known"],
        ),
        "duplicate": ngettext(
            "{count} looks like a duplicate, and is left out.",
            "{count} look like duplicates, and are left out.",
            report.counts["duplicate"],
        ),
    }
    for state, count in report.counts.items():
        if count or state == "new":
            out.text(sentences[state].format(count=WORDS.number(count)))
    if report.unshared_lines:
        sentence = _("These lines change nobody's balance, and are skipped: {lines}")
        out.text(sentence.format(lines=", ".join(map(str, report.unshared_lines))))
    if report.awaited:
        out.text(lines.describe_awaited(report.awaited, members))


def _warn_of_differences(out: Output, report: api.ImportReport) -> None:
    """Warn of known rows whose bills differ from the file, or have been deleted.

    Such a row is skipped all the same, so the balances may not be the file's totals.
    """
    sentences = {
        "shares": _("Line {line}, “{description}”, has other shares than its bill {id}."),
        "payer": _("Line {line}, “{description}”, was imported with another payer, as {id}."),
        "deleted": _("Line {line}, “{description}”, was imported as {id}, which is deleted."),
    }
    for row in report.rows:
        if row.difference:
            bill_id = cli.short_id(row.imported_as or "")
            sentence = sentences[row.difference]
            out.warning(sentence.format(line=row.line, description=row.note, id=bill_id))
    differences = {row.difference for row in report.rows if row.difference}
    if differences:
        out.warning(_("These lines are skipped, so the balances may differ from the file."))
    if "shares" in differences:
        out.info(_("To correct the shares of a bill: lichen market bill edit ID"))
    if "payer" in differences:
        out.info(_("To correct a payer, import again after: lichen market bill remove ID"))


def _bill_row(row: api.ImportRow, members: Members) -> Sequence[str]:
    similar_id = cli.short_id(row.duplicate_of or "")
    state = _("new") if row.state == "new" else _("looks like {id}").format(id=similar_id)
    amount = lines.money(row.total, row.unit)
    return str(row.line), row.date, amount, members.label(row.payer), row.note, state


def _people_rows(report: api.ImportReport, members: Members) -> list[Sequence[str]]:
    """Return a row for each column and currency: the file's total, and the resulting balance."""
    rows: list[Sequence[str]] = []
    for column in report.columns:
        assert column.person is not None, "the command has asked about every open column"
        for unit, total in column.totals.items():
            balance = report.balances.get(unit, {}).get(column.person, Decimal(0))
            amounts = (lines.signed_money(value, unit) for value in (total, balance))
            rows.append((column.name, members.label(column.person), *amounts))
    return rows
