"""The bills in the CSV file that Splitwise, another program for shared expenses, exports.

    Date,Description,Category,Cost,Currency,Ana,Ben,Cleo
    2027-01-03,Dinner,Dining out,90.00,EUR,60.00,-30.00,-30.00
    2027-01-09,Total balance, , ,EUR,60.00,-30.00,-30.00

``importer.py`` calls ``read_export``, gives each person's column to a member, and publishes the
bills. The file may have been saved again by a spreadsheet, so ``cells.py`` reads its values.

A person's cell is their *change*: what they paid, minus their share. So the changes of a row add up
to zero, whoever gains is a payer, and the rest of the cost is the payers' own share. A bill in
Lichen has one payer, so a row makes one for each. A row without a cost gives the *totals* of one
currency. Headers and labels are in the user's language.

A file is read whole or refused: the bills give exactly the file's totals. A bill's id survives
saving the file again and exporting it later, so that a second import can skip the bill. Amounts are
in thousandths until a bill is made, and then in *coins*: cents for euros, or a finer step if the
row needs one.
"""

import base64
import hashlib
import re
from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from decimal import Decimal
from fractions import Fraction
from typing import NamedTuple

from msgspec import Struct

from lichen.apps.market import units
from lichen.apps.market.expenses.cells import (
    PLACES,
    Cell,
    Row,
    excerpt,
    read_amounts,
    read_dates,
    read_rows,
    refusal,
)
from lichen.apps.market.expenses.content import NOTE_CHARACTERS_MAX
from lichen.feed.texts import TextError, decode_text
from lichen.sdk import ApiError
from lichen.text.lines import clean_line, match_key
from lichen.words import N_, Phrase

SIZE_MAX = 10_000_000
"""The largest file, in bytes or characters. 2,000 bills among 200 people take a quarter of it."""

_HEADERS = ("date", "description", "category", "cost", "currency")
_PAYMENT_CATEGORIES = frozenset(
    [
        "payment",
        "zahlung",
        "paiement",
        "pago",
        "pagamento",
        "betaling",
        "betalning",
        "płatność",
        "pembayaran",
        "支払い",
        "การชำระเงิน",
    ]
)
"""The category of repayments, in Splitwise's languages.

In a language that is missing here, a repayment becomes a bill with the same effect on balances.
"""
_SETTLEMENTS = frozenset({"settle all balances", "schulden ausgleichen"})
"""The descriptions of repayments that Splitwise files under the category General."""
_PAID = re.compile(r"(\S+)(?: \w\.)? paid (\S+)(?: \w\.)?")
"""How Splitwise describes a repayment: "Ana K. paid Ben". Old exports file these under General."""
_DIGIT = re.compile(r"\d")
_WORKBOOK_BEGINNINGS = (b"PK\x03\x04", b"\xd0\xcf\x11\xe0")
"""The first bytes of a ZIP file, as Excel, LibreOffice and Numbers save, and of old Excel files."""


class ImportedBill(Struct, frozen=True):
    """What one payer paid in one row."""

    id: str
    """Unique among the payer's bills. Bills of different payers can have the same id."""
    payer: int
    """An index into ``Export.names``."""
    date: str
    """As YYYY-MM-DD."""
    note: str
    unit: str
    total: Decimal
    """Negative for a refund. Its last place is the currency's coin, or finer if the row is."""
    shares: dict[int, int]
    """Each sharer's coins, by index into ``Export.names``. All are positive, also in a refund."""
    is_payment: bool
    """Whether this is a repayment: the payer gave the total to the one sharer."""
    line: int


class Export(Struct, frozen=True):
    """The content of a file whose rows add up to its totals."""

    names: tuple[str, ...]
    """The people, in the order of their columns. Equal names are numbered: ``Sam (1)``."""
    bills: tuple[ImportedBill, ...]
    balances: dict[str, tuple[Decimal, ...]]
    """By currency, a value for each name. Whoever has a positive one is owed money."""
    unshared_lines: tuple[int, ...]
    """The rows that change nobody's balance. They name no payer, and make no bill."""


class _Record(NamedTuple):
    """The texts of a row below the header."""

    line: int
    date: str
    description: str
    category: str
    cost: str
    currency: str
    changes: Mapping[int, str]
    """The filled cells of the people's columns, by index into ``Export.names``."""


class _Expense(NamedTuple):
    """A parsed row that has a cost."""

    record: _Record
    date: str
    cost: int
    changes: Mapping[int, int]
    """By index of the person, without zeros."""


def decode_export(data: bytes) -> str:
    """Return the text of a file in UTF-8, UTF-16 or Windows-1252. Raises ``ApiError``."""
    _check_size(len(data))
    hint = N_("Use the file as Splitwise exported it, or save it as CSV in UTF-8.")
    if data.startswith(_WORKBOOK_BEGINNINGS):
        raise ApiError("usage", N_("This is a workbook or an archive, not a CSV file."), hint)
    try:
        try:
            return decode_text(data)
        except TextError as error:
            # ``looks_like`` is the likely encoding of a file that is not in the expected one.
            if not error.looks_like:
                raise
            return decode_text(data, error.looks_like)
    except TextError:
        reason = N_("The file is not text, or its encoding is not known.")
        raise ApiError("usage", reason, hint) from None


def read_export(text: str) -> Export:
    """Return the bills of an export. Raises ``ApiError`` with the first cause for refusing it."""
    _check_size(len(text))
    names, records = _read_table(text)
    coin_places = _coin_places(records)

    amount_cells = [
        Cell(record.line, amount)
        for record in records
        for amount in (record.cost, *record.changes.values())
    ]
    amounts = read_amounts(amount_cells, expects_three_places=PLACES in coin_places.values())
    # The totals are dated too, with the day of the export, which helps to tell day from month.
    date_cells = [
        Cell(record.line, record.date) for record in records if record.cost or record.date
    ]
    dates = read_dates(date_cells, has_decimal_comma=amounts.has_decimal_comma)

    expenses = []
    totals = []
    for record in records:
        changes = _without_zeros(
            {person: amounts.thousandths[change] for person, change in record.changes.items()}
        )
        if record.cost:
            cost = amounts.thousandths[record.cost]
            expenses.append(_Expense(record, dates[record.date].isoformat(), cost, changes))
            _check_expense(expenses[-1])
        else:
            totals.append((record, changes))

    balances = _sum_changes(expenses)
    _check_totals(totals, balances, names)
    return Export(
        names=names,
        bills=tuple(_make_bills(expenses, names, coin_places)),
        balances={
            unit: tuple(
                _decimal(balances.get(unit, {}).get(person, 0), places)
                for person in range(len(names))
            )
            for unit, places in coin_places.items()
        },
        unshared_lines=tuple(expense.record.line for expense in expenses if not expense.changes),
    )


def _check_size(size: int) -> None:
    if size > SIZE_MAX:
        raise _no_export(N_("The file is larger than {most} MB.", most=SIZE_MAX // 1_000_000))


def _no_export(reason: Phrase) -> ApiError:
    hint = N_("In Splitwise, open the group's settings and choose “Export as spreadsheet”.")
    return ApiError("usage", reason, hint)


def _read_table(text: str) -> tuple[tuple[str, ...], list[_Record]]:
    """Return the people's names and the rows below the header."""
    if not text.strip():
        raise _no_export(N_("The file is empty."))
    wrong_columns = N_(
        "This is not an export of Splitwise, which has columns for the date, description, "
        "category, cost and currency, and one for each person."
    )
    rows = read_rows(text, columns_min=len(_HEADERS) + 1)
    if not rows:
        raise _no_export(wrong_columns)

    titles = {column: title for column, title in enumerate(rows[0].cells) if title}
    column_of_title = {title.casefold(): column for column, title in titles.items()}
    # English headers can come in any order. In another language, the first five columns are taken.
    if all(header in column_of_title for header in _HEADERS):
        fixed_columns = [column_of_title[header] for header in _HEADERS]
    else:
        fixed_columns = list(titles)[: len(_HEADERS)]
    # A column without any digit is somebody's addition, such as a mark for checked rows.
    number_columns = {
        column for row in rows[1:] for column, cell in enumerate(row.cells) if _DIGIT.search(cell)
    }
    person_columns = sorted((titles.keys() & number_columns) - set(fixed_columns))
    person_of_column = {column: person for person, column in enumerate(person_columns)}

    records = [_make_record(row, fixed_columns, person_of_column) for row in rows[1:]]
    has_currency = any(units.is_currency(record.currency) for record in records)
    # Without a header, the first row has a date where the title of that column belongs.
    has_header = any(character.isalpha() for character in titles[fixed_columns[0]])
    if not has_header or (records and not has_currency):
        raise _no_export(wrong_columns)

    # People add remarks between the rows, and sums below them. If a bill were taken for either,
    # the totals would not match.
    records = [record for record in records if record.currency or record.changes]
    while records and not records[-1].currency:
        records.pop()
    return _distinct_names([titles[column] for column in person_columns]), records


def _make_record(
    row: Row, fixed_columns: Sequence[int], person_of_column: Mapping[int, int]
) -> _Record:
    filled = {column: text for column, text in enumerate(row.cells) if text}
    date, description, category, cost, currency = (
        filled.get(column, "") for column in fixed_columns
    )
    changes = {
        person_of_column[column]: text
        for column, text in filled.items()
        if column in person_of_column
    }
    return _Record(
        line=row.line,
        date=date,
        description=description,
        category=category,
        cost=cost,
        currency=currency.upper(),
        changes=changes,
    )


def _distinct_names(titles: Sequence[str]) -> tuple[str, ...]:
    """Return the names without Splitwise's mark for former members, and number equal ones."""
    names = [excerpt(title.removesuffix(" (removed)")) for title in titles]
    counts = Counter(map(match_key, names))
    numbers: Counter[str] = Counter()
    distinct = []
    for name in names:
        key = match_key(name)
        numbers[key] += 1
        distinct.append(f"{name} ({numbers[key]})" if counts[key] > 1 else name)
    return tuple(distinct)


def _coin_places(records: Sequence[_Record]) -> dict[str, int]:
    """Return the decimal places of each currency's coin. Refuses an unknown currency."""
    places = {}
    for record in records:
        code = record.currency
        if code in places:
            continue
        # The first test is only for the form of a code. The second is that Lichen knows the
        # currency.
        if not units.is_currency(code) or units.measure_of(code) != (Fraction(1), code):
            reason = N_(
                "Line {line} has “{text}”, which is not a currency that Lichen knows.",
                line=str(record.line),
                text=excerpt(code),
            )
            hint = N_("Give the expense a currency such as EUR or USD, and export the file again.")
            raise ApiError("usage", reason, hint)
        places[code] = min(units.decimal_places(code), PLACES)
    return places


def _check_expense(expense: _Expense) -> None:
    """Raise ApiError unless a row's changes add up to zero, and people owe at most its cost."""
    record = expense.record
    if excess := sum(expense.changes.values()):
        reason = N_(
            "Line {line}, “{description}”, does not add up: "
            "the people's amounts come to {amount} instead of zero.",
            line=str(record.line),
            description=excerpt(record.description),
            amount=_as_exported(excess, record.currency),
        )
        raise refusal(reason)
    owed = sum(change for change in expense.changes.values() if change > 0)
    if owed > abs(expense.cost):
        reason = N_(
            "Line {line}, “{description}”, does not add up: "
            "people owe {amount}, which is more than its cost.",
            line=str(record.line),
            description=excerpt(record.description),
            amount=_as_exported(owed, record.currency),
        )
        raise refusal(reason)


def _sum_changes(expenses: Sequence[_Expense]) -> dict[str, dict[int, int]]:
    """Return the balances that are not zero, by currency and person."""
    sums: defaultdict[str, Counter[int]] = defaultdict(Counter)
    for expense in expenses:
        sums[expense.record.currency].update(expense.changes)
    return {unit: _without_zeros(balances) for unit, balances in sums.items()}


def _check_totals(
    totals: Sequence[tuple[_Record, Mapping[int, int]]],
    balances: Mapping[str, Mapping[int, int]],
    names: Sequence[str],
) -> None:
    """Raise ApiError unless the rows of totals agree with the ``balances`` that were summed.

    Totals are required, since nothing else shows that no row is missing. The file needs at least
    one such row, and one for each currency in which anybody has a balance.
    """
    if not totals:
        raise refusal(N_("The file has no row “Total balance”, so it may be incomplete."))
    for record, stated in totals:
        summed = balances.get(record.currency, {})
        if stated != summed:
            # The first person whose stated and summed totals differ.
            person = min(person for person, _ in stated.items() ^ summed.items())
            reason = N_(
                "Line {line} gives {name} a total of {stated}, but the rows add up to {summed}.",
                line=str(record.line),
                name=names[person],
                stated=_as_exported(stated.get(person, 0), record.currency),
                summed=_as_exported(summed.get(person, 0), record.currency),
            )
            raise refusal(reason)
    stated_units = {record.currency for record, _ in totals}
    for unit, summed in balances.items():
        if summed and unit not in stated_units:
            reason = N_(
                "The file has no row “Total balance” for {currency}, so it may be incomplete.",
                currency=unit,
            )
            raise refusal(reason)


def _make_bills(
    expenses: Sequence[_Expense], names: Sequence[str], coin_places: Mapping[str, int]
) -> Iterator[ImportedBill]:
    """Yield a bill for each payer of each row."""
    occurrences: Counter[tuple[int, str]] = Counter()
    for expense in expenses:
        record = expense.record
        places = _places_for(
            [expense.cost, *expense.changes.values()], coin_places[record.currency]
        )
        sign = -1 if expense.cost < 0 else 1
        # In a refund, the payer is who received the money. So all signs are turned around.
        coin = sign * 10 ** (PLACES - places)
        changes = {person: change // coin for person, change in expense.changes.items()}
        identity = _identity(expense)
        for payer, shares in _shares_by_payer(expense.cost // coin, changes, names).items():
            # Equal rows of one payer are numbered, so that they get different ids. The payer is not
            # in the id, which so survives new names and moved columns.
            occurrences[payer, identity] += 1
            digest = hashlib.sha256(f"{identity} {occurrences[payer, identity]}".encode()).digest()
            yield ImportedBill(
                id=base64.urlsafe_b64encode(digest[:18]).decode(),  # 24 characters, no padding
                payer=payer,
                date=expense.date,
                note=clean_line(record.description, NOTE_CHARACTERS_MAX),
                unit=record.currency,
                total=Decimal(sign * sum(shares.values())).scaleb(-places),
                shares=dict(sorted(shares.items())),
                is_payment=_is_payment(expense, names),
                line=record.line,
            )


def _identity(expense: _Expense) -> str:
    """Return the text from which the ids of a row's bills derive.

    Changing it would charge everybody again who imports a file for the second time. Of the
    description, only ASCII letters and digits count, since saving in another encoding can turn
    any other character into a question mark.
    """
    letters = re.sub("[^A-Za-z0-9]", "", expense.record.description).lower()
    return f"splitwise {expense.date} {letters} {expense.record.currency} {expense.cost}"


def _shares_by_payer(
    cost: int, changes: Mapping[int, int], names: Sequence[str]
) -> dict[int, dict[int, int]]:
    """Return the shares of each payer's bill, so that together they make the changes. In coins.

    With several payers, the file does not say who paid for whom. They get equal own shares, and
    the largest debts go to the largest payers. Names break ties, since columns can move.
    """
    people = sorted(changes, key=lambda person: (-changes[person], names[person]))
    payers = [person for person in people if changes[person] > 0]
    debtors = [person for person in people if changes[person] < 0]
    debts = {debtor: -changes[debtor] for debtor in debtors}
    own_shares = cost - sum(debts.values())

    bills = {}
    for rank, payer in enumerate(payers):
        own_share, spare_coins = divmod(own_shares, len(payers))
        # Coins that cannot be divided equally go to the first payers, one each.
        shares = {payer: own_share + (rank < spare_coins)}
        credit = changes[payer]
        while credit:
            debtor = debtors[-1]  # the list has the largest debts last
            shares[debtor] = min(credit, debts[debtor])
            credit -= shares[debtor]
            debts[debtor] -= shares[debtor]
            if not debts[debtor]:
                debtors.pop()
        bills[payer] = _without_zeros(shares)
    return bills


def _is_payment(expense: _Expense, names: Sequence[str]) -> bool:
    """Return whether the whole cost went from one person to another, as a repayment.

    A bill that one person paid for one other has the same amounts, so the category or the
    description must say so too.
    """
    if expense.cost <= 0 or len(expense.changes) != 2:
        return False
    recipient, payer = sorted(expense.changes, key=expense.changes.__getitem__)
    if expense.changes[payer] != expense.cost:
        return False
    description = expense.record.description
    if expense.record.category.casefold() in _PAYMENT_CATEGORIES:
        return True
    if description.casefold() in _SETTLEMENTS:
        return True
    # The names must be those of the two people: "Ana paid parking" is a bill.
    first_names = tuple(names[person].partition(" ")[0] for person in (payer, recipient))
    match = _PAID.fullmatch(description)
    return match is not None and match.groups() == first_names


def _without_zeros(amounts: Mapping[int, int]) -> dict[int, int]:
    return {person: amount for person, amount in amounts.items() if amount}


def _places_for(thousandths: Sequence[int], places_min: int) -> int:
    """Return the fewest decimal places, from ``places_min`` on, that show all amounts exactly."""
    places = places_min
    while any(amount % 10 ** (PLACES - places) for amount in thousandths):
        places += 1
    return places


def _decimal(thousandths: int, places_min: int) -> Decimal:
    """Return thousandths as an exact decimal with at least ``places_min`` places."""
    places = _places_for([thousandths], places_min)
    return Decimal(thousandths // 10 ** (PLACES - places)).scaleb(-places)


def _as_exported(thousandths: int, unit: str) -> str:
    """Return an amount for an error as an export has it: signed, with two places or more."""
    return f"{_decimal(thousandths, 2)} {unit}"
