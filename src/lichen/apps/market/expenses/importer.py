"""Entering the bills of a Splitwise export: ``market.expenses.import``. Raises ApiError.

``splitwise.py`` reads the CSV file into bills, which name people by column. Here each column is
given to a member of the *book* (a circle's bills and members), and each bill becomes a *draft*, an
unsigned first version. The drafts, counted as every reader will count them, must give the file's
totals. A draft is then

- *known* if a bill has its id, even a deleted or edited one. The report says how they differ;
- a *duplicate* if it looks like a bill with another id, its *twin*, such as one that was typed in;
  or
- *new*. All new ones are published together, or none.

The ids come from the rows, so two members who import a file while apart enter the same bills. A
bill is identified by that id together with its payer's *tag*, the beginning of their key. A
*leaver* has left the circle and might not see new bills, so an import that charges one is refused.
"""

import asyncio
import base64
import datetime as dt
import zlib
from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from decimal import Decimal
from typing import NamedTuple

from msgspec.structs import replace

from lichen.apps.market.amounts import SCALE
from lichen.apps.market.expenses import actions, api, books, payments, signing, terms, wording
from lichen.apps.market.expenses.bills import TWIN_DAYS, Bill, divide, shares_of
from lichen.apps.market.expenses.books import Book
from lichen.apps.market.expenses.content import (
    BillName,
    Terms,
    Version,
    encode_message,
    parse_terms,
    tag_of,
)
from lichen.apps.market.expenses.member_names import bare_name, match_columns
from lichen.apps.market.expenses.queries import value_of
from lichen.apps.market.expenses.splitwise import (
    SIZE_MAX,
    Export,
    ImportedBill,
    decode_export,
    read_export,
)
from lichen.apps.market.members import names_in, plain_names_in
from lichen.sdk import ApiError, FeedId, Peer
from lichen.words import N_, words_for

_GZIP_FORMAT = 16 + zlib.MAX_WBITS
"""The ``wbits`` with which zlib expects a gzip header."""

People = Mapping[int, FeedId]
"""The member for each index into ``Export.names``."""
Names = Mapping[FeedId, str]


class _Row(NamedTuple):
    """One bill of the file. A line with several payers makes one for each."""

    line: int
    payer: FeedId
    draft: Version
    state: api.ImportState = "new"
    twin: Bill | None = None
    """The entered bill that the row looks like; None if there is none.

    A ``new`` row has one too if the request allows the duplicate.
    """
    imported_as: Bill | None = None
    """For a ``known`` row, the bill that an earlier import made of it."""


async def enter(peer: Peer, request: api.ImportBills, now_ms: float) -> api.ImportReport:
    """Enter the new bills of a file, and post once in the chat if there are any.

    A dry run publishes nothing. It reports unmatched columns and duplicates instead of refusing
    them, so that the command can ask about both.
    """
    if request.skip_duplicates and request.allow_duplicate:
        raise ApiError("usage", N_("Either skip the duplicates or enter them."))
    export = await asyncio.to_thread(_read_file, request)
    async with signing.locked(peer):
        book = await books.open_book(peer, request.circle)
        await signing.check_member(peer, book)
        # ``check_member`` lets a leaver settle up. New bills are for members.
        if peer.id not in book.roster.present:
            raise ApiError("refused", wording.HAS_LEFT)
        everybody = sorted({*book.roster.person_by_key.values()})
        # Errors use names with a mark that tells namesakes apart. Columns are matched without it.
        names = await names_in(peer, book.home.id, everybody)
        plain_names = await plain_names_in(peer, book.home.id, everybody)

        def prepare() -> tuple[api.ImportReport, list[Version]]:
            people = _choose_people(book, export, request.people, plain_names)
            report = api.ImportReport(circle=book.home.id, columns=_columns(export, people))
            if open_columns := [column.name for column in report.columns if not column.person]:
                if request.dry_run:
                    return report, []
                raise ApiError("usage", wording.describe_open_columns(open_columns))
            rows = _draft_rows(peer, book, export, people, now_ms)
            _check_totals(book, export, people, rows)
            rows = _with_states(book, rows, request)
            new_rows = [row for row in rows if row.state == "new"]
            _check_sizes(peer, book, new_rows)
            _check_leavers(book, new_rows, names)
            return _with_outcome(report, book, export, rows), [row.draft for row in new_rows]

        report, drafts = await asyncio.to_thread(prepare)
        if request.dry_run:
            return report
        if not request.skip_duplicates:
            _refuse_duplicates(report)
        if drafts:
            await signing.publish(peer, book, drafts)
            text = words_for(request.language).translate(wording.IMPORTED)
            await signing.announce(peer, book, text)
        return report


def _read_file(request: api.ImportBills) -> Export:
    """Return the content of the request's ``text`` or ``gzip``."""
    if not request.gzip:
        return read_export(request.text)
    reason = N_("Give the file either as text, or compressed with gzip and in base64.")
    if request.text:
        raise ApiError("usage", reason)
    try:
        packed = base64.b64decode(request.gzip)
        # A small file can unpack to any size. One byte too many makes ``decode_export`` refuse it.
        data = zlib.decompressobj(_GZIP_FORMAT).decompress(packed, SIZE_MAX + 1)
    except ValueError, zlib.error:
        raise ApiError("usage", reason) from None
    return read_export(decode_export(data))


def _used_columns(export: Export) -> list[int]:
    """Return the columns that pay or share any bill. The others need no member."""
    return sorted({column for bill in export.bills for column in (bill.payer, *bill.shares)})


def _choose_people(
    book: Book, export: Export, requested: Mapping[str, FeedId], names: Names
) -> People:
    """Return the member for each used column. A column whose member is unclear is left out.

    ``requested`` has the user's choices by column title. The other columns are matched by name.
    """
    index_of = {export.names[index]: index for index in _used_columns(export)}
    chosen: dict[str, FeedId] = {}
    column_of: dict[FeedId, str] = {}
    for typed, feed in requested.items():
        column = _column_named(export, typed)
        if column not in index_of:
            continue
        person = terms.person_of(book, feed)
        if column_of.setdefault(person, column) != column:
            reason = N_(
                "The columns {one} and {other} cannot both be {name}.",
                one=column_of[person],
                other=column,
                name=names[person],
            )
            raise ApiError("usage", reason)
        if chosen.setdefault(column, person) != person:
            raise ApiError("usage", N_("{name} is given twice.", name=column))
    matched = match_columns([*index_of], names, chosen)
    return {index_of[column]: person for column, person in matched.items()}


def _column_named(export: Export, typed: str) -> str:
    """Return the column title that a typed name means, ignoring case and accents if necessary."""
    if typed in export.names:
        return typed
    columns = [name for name in export.names if bare_name(name) == bare_name(typed)]
    if len(columns) != 1:
        hint = N_("Choose one of: {choices}", choices=", ".join(export.names))
        raise ApiError("usage", N_("The file has no column {name}.", name=typed), hint)
    return columns[0]


def _columns(export: Export, people: People) -> list[api.ImportColumn]:
    return [
        api.ImportColumn(
            export.names[index],
            people.get(index),
            {unit: totals[index] for unit, totals in export.balances.items()},
        )
        for index in _used_columns(export)
    ]


def _draft_rows(
    peer: Peer, book: Book, export: Export, people: People, now_ms: float
) -> list[_Row]:
    """Return a row for each bill of the file. Its state is ``new`` until ``_with_states``."""
    # A bill is named after its payer's first key. So it has the same name for a member who
    # imports it without having heard of the payer's new key.
    first_keys: dict[FeedId | None, FeedId] = {}
    for circle in book.circles:
        for old_key in circle.replaced:
            first_keys.setdefault(book.roster.person_by_key.get(old_key), old_key)

    envelope = signing.envelope(peer, now_ms)
    rows = []
    for bill in export.bills:
        payer = people[bill.payer]
        name = BillName(tag_of(first_keys.get(payer, payer)), bill.id)
        draft = Version(**envelope, name=name, number=1, terms=_terms_of(bill, people))
        rows.append(_Row(bill.line, payer, draft))
    return rows


def _terms_of(bill: ImportedBill, people: People) -> Terms:
    """Return a bill as split equally if that gives everybody the same coins, or else by amounts."""
    exact = Terms(
        unit=bill.unit,
        total=f"{bill.total:f}",
        date=bill.date,
        weights={tag_of(people[column]): coins for column, coins in bill.shares.items()},
        note=bill.note,
        kind="payment" if bill.is_payment else "bill",
    )
    equal = replace(exact, weights=dict.fromkeys(exact.weights, 1))
    return equal if divide(equal) == divide(exact) else exact


def _check_totals(book: Book, export: Export, people: People, rows: Iterable[_Row]) -> None:
    """Raise ApiError unless the drafts give each person the balance that the file states.

    The file has passed its own checks, so a mismatch is a fault of the conversion to drafts.
    """
    counted: Counter[tuple[str, FeedId]] = Counter()
    for row in rows:
        unit = row.draft.terms.unit
        for person, share in shares_of(row.draft.terms, book.roster).items():
            counted[unit, person] -= share
            counted[unit, row.payer] += share
    for unit, totals in export.balances.items():
        for column, person in people.items():
            if counted[unit, person] != totals[column] * SCALE:
                reason = N_(
                    "Lichen would count another total for {name} than the file has.",
                    name=export.names[column],
                )
                raise ApiError("failed", reason)


def _with_states(book: Book, rows: Sequence[_Row], request: api.ImportBills) -> list[_Row]:
    """Return the rows, each marked as known, duplicate or new."""

    def origin(name: BillName) -> tuple[FeedId, str]:
        # By person and not by tag, since a bill may be named after another key of its payer.
        return book.roster.person_by_tag[name.payer], name.id

    in_book = {origin(name): bill for name, bill in book.ledger.bills.items()}
    in_file = {origin(row.draft.name) for row in rows}
    twins = _OtherBills(
        bill for bill in book.ledger.newest_first if origin(bill.name) not in in_file
    )
    # An earlier import may have given the payer's column to another member.
    earlier_bills = [
        in_book.get(origin(row.draft.name)) or twins.take_by_id(row.draft.name.id) for row in rows
    ]
    unknown = [index for index, bill in enumerate(earlier_bills) if bill is None]
    twin_by_index: dict[int, Bill] = {}
    # Of two taxi rides for the same fare, a typed-in bill is the twin of the one with the same
    # people. So such pairs are made first, and the remaining rows take what is left.
    for needs_same_people in (True, False):
        for index in unknown:
            if index in twin_by_index:
                continue
            if twin := twins.take(book, rows[index], needs_same_people=needs_same_people):
                twin_by_index[index] = twin

    allowed_lines = set(request.allowed_lines)
    # All rows begin as known, and the loop below replaces those without an earlier bill.
    decided = [
        row._replace(state="known", imported_as=bill)
        for row, bill in zip(rows, earlier_bills, strict=True)
    ]
    for index in unknown:
        row = rows[index]
        twin = twin_by_index.get(index)
        is_new = twin is None or request.allow_duplicate or row.line in allowed_lines
        decided[index] = row._replace(state="new" if is_new else "duplicate", twin=twin)
    return decided


class _OtherBills:
    """The circle's bills that are neither deleted nor the file's own, as candidates for twins.

    Each can be taken by only one row: if a file has two equal rows and one was typed in, the other
    is new.
    """

    def __init__(self, bills: Iterable[Bill]) -> None:
        self._by_id: defaultdict[str, list[Bill]] = defaultdict(list)
        self._by_day: defaultdict[tuple[FeedId, Decimal, int], list[Bill]] = defaultdict(list)
        self._taken: set[BillName] = set()
        for bill in bills:
            self._by_id[bill.name.id].append(bill)
            self._by_day[bill.payer, bill.terms.value, _day_of(bill.terms)].append(bill)

    def take_by_id(self, bill_id: str) -> Bill | None:
        """Return an untaken bill with a row's id and another payer; None if there is none."""
        if not self._by_id.get(bill_id):
            return None
        bill = self._by_id[bill_id].pop()
        self._taken.add(bill.name)
        return bill

    def take(self, book: Book, row: _Row, *, needs_same_people: bool) -> Bill | None:
        """Return a bill that a row looks like, and that no other row has taken; or None.

        Both have the same payer and total. A bill must have the same date, and a repayment the same
        recipient and a date within ``TWIN_DAYS``.
        """
        new_terms = row.draft.terms
        sharers = {book.roster.person_by_tag[tag] for tag in new_terms.weights}
        day = _day_of(new_terms)
        if new_terms.kind == "bill":
            same_day = self._by_day.get((row.payer, new_terms.value, day), ())
            alike = [bill for bill in same_day if actions.is_twin(bill, new_terms)]
        else:
            (payee,) = sharers
            alike = [
                bill
                for near_day in range(day - TWIN_DAYS, day + TWIN_DAYS + 1)
                for bill in self._by_day.get((row.payer, new_terms.value, near_day), ())
                if payments.is_twin(bill, payee, new_terms)
            ]
        for bill in alike:
            if bill.name in self._taken or (needs_same_people and bill.shares.keys() != sharers):
                continue
            self._taken.add(bill.name)
            return bill
        return None


def _day_of(bill_terms: Terms) -> int:
    """Return a bill's date as a number of days."""
    return dt.date.fromisoformat(bill_terms.date).toordinal()


def _check_sizes(peer: Peer, book: Book, rows: Iterable[_Row]) -> None:
    """Raise ApiError if a row does not fit into a message, or exceeds what readers accept."""
    for row in rows:
        is_readable = parse_terms(encode_message(row.draft)) is not None
        if not is_readable or signing.is_too_large(peer, book, row.draft):
            reason = N_(
                "Line {line}, “{description}”, is too large for one message.",
                line=str(row.line),
                description=row.draft.terms.note,
            )
            hint = N_("Make two bills of it in Splitwise, and export the file again.")
            raise ApiError("limit", reason, hint)


def _check_leavers(book: Book, rows: Iterable[_Row], names: Names) -> None:
    """Raise ApiError if a row would raise the debt of somebody who has left."""
    present = {tag_of(person) for person in book.roster.present}
    uncounted: list[Version] = []
    for row in rows:
        new_terms = row.draft.terms
        # A leaver can be paid back only what they are owed after the rows above. Adding rows copies
        # the ledger, so that is put off until such a repayment needs the balance.
        if new_terms.kind != "bill" and not new_terms.weights.keys() <= present:
            book = replace(book, ledger=book.ledger.with_messages(uncounted))
            uncounted = []
        if harmed := signing.leavers_harmed_by(book, [row.draft]):
            reason = N_(
                "Line {line}, “{description}”, would charge {name}, "
                "who has left the circle and cannot object.",
                line=str(row.line),
                description=new_terms.note,
                name=names[harmed[0]],
            )
            raise ApiError("refused", reason, N_("Import the file once they are a member again."))
        uncounted.append(row.draft)


def _with_outcome(
    report: api.ImportReport, book: Book, export: Export, rows: Sequence[_Row]
) -> api.ImportReport:
    """Return the report with its rows, and the balances after entering the new ones."""
    ledger = signing.book_after(book, [row.draft for row in rows if row.state == "new"]).ledger
    counts: dict[api.ImportState, int] = {"new": 0, "known": 0, "duplicate": 0}
    listed = []
    count_by_group: Counter[tuple[api.ImportState, api.ImportDifference | None]] = Counter()
    for row in rows:
        counts[row.state] += 1
        difference = _difference_of(book, row)
        count_by_group[row.state, difference] += 1
        # Each group has its own limit, so that many new rows cannot hide a duplicate or a
        # difference.
        if count_by_group[row.state, difference] <= api.LISTED_MAX:
            listed.append(_report_row(row, difference))
    return replace(
        report,
        counts=counts,
        rows=listed,
        unshared_lines=export.unshared_lines[: api.LISTED_MAX],
        balances={
            unit: {person: value_of(owed, unit) for person, owed in ledger.balances(unit).items()}
            for unit in ledger.units
        },
        awaited=ledger.awaited,  # who must update Lichen before all shares count
    )


def _difference_of(book: Book, row: _Row) -> api.ImportDifference | None:
    """Return how the bill of a known row differs from it; None if it does not, or there is none."""
    bill = row.imported_as
    if bill is None:
        return None
    if bill.is_deleted:
        return "deleted"
    if bill.payer != row.payer:
        return "payer"
    new_terms = row.draft.terms
    is_same = bill.terms.unit == new_terms.unit and bill.shares == shares_of(new_terms, book.roster)
    return None if is_same else "shares"


def _report_row(row: _Row, difference: api.ImportDifference | None) -> api.ImportRow:
    new_terms = row.draft.terms
    return api.ImportRow(
        line=row.line,
        state=row.state,
        kind=new_terms.kind,
        payer=row.payer,
        unit=new_terms.unit,
        total=new_terms.value,
        date=new_terms.date,
        note=new_terms.note,
        duplicate_of=row.twin.first.key if row.twin else None,
        imported_as=row.imported_as.first.key if row.imported_as else None,
        difference=difference,
    )


def _refuse_duplicates(report: api.ImportReport) -> None:
    if lines := [row.line for row in report.rows if row.state == "duplicate"]:
        raise ApiError("refused", wording.describe_duplicates(lines))
